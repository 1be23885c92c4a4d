//! The only way to put a value into a shell script.

/// Quotes any text as one word for a POSIX shell. (No word can have a NUL character, so it is dropped.)
///
/// If the text may begin with `-`, the command still needs `--` or `./` before it.
pub fn sh_quote(text: &str) -> String {
    let mut word = String::with_capacity(text.len() + 2);
    word.push('\'');
    for c in text.chars() {
        match c {
            '\0' => {}
            '\'' => word.push_str(r"'\''"),
            c => word.push(c),
        }
    }
    word.push('\'');
    word
}

/// One word of a command for people to paste. It is quoted only if a shell needs that.
pub fn sh_word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "@%+=:,./_-".contains(c));
    if is_plain { text.to_owned() } else { sh_quote(text) }
}

#[cfg(test)]
mod tests {
    use super::sh_quote;

    #[test]
    fn a_quoted_text_stays_one_shell_word() {
        assert_eq!(sh_quote(""), "''");
        assert_eq!(sh_quote("-rf /"), "'-rf /'");
        assert_eq!(sh_quote("a'b\"c$d`e\\f\n*"), "'a'\\''b\"c$d`e\\f\n*'");
        assert_eq!(sh_quote("größe 水\u{1f642}"), "'größe 水\u{1f642}'");
        assert_eq!(sh_quote("a\0b"), "'ab'");
    }

    #[test]
    fn a_shell_reads_back_what_was_quoted() {
        for text in [
            "",
            "-n",
            "'",
            "''",
            "a b\tc\nd\n",
            "$(exit 3)`exit 4`",
            "\\",
            "!x",
            "\u{1b}[2J",
            "水 'x' \"y\"",
            "*?[a]~#;&|<>",
        ] {
            let script = format!("printf %s {}", sh_quote(text));
            let output = std::process::Command::new("/bin/sh").arg("-c").arg(script).output().expect("sh");
            assert_eq!(output.stdout, text.as_bytes(), "{text:?}");
        }
    }
}
