//! `*` in the name or address of a vendor's file: the build number, which a declared version does not have.

/// Whether the text is the pattern, with a build number or the like for each `*`. A `*` can't leave its part of a path.
pub(super) fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, rest_of_pattern)) = pattern.split_once('*') else { return pattern == text };
    let Some(rest) = text.strip_prefix(start) else { return false };
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"._+-%".contains(byte);
    let longest = rest.bytes().take(MAX_LENGTH).take_while(is_plain).count();
    rest.starts_with(|c: char| c.is_ascii_alphanumeric())
        && (1..=longest).any(|length| matches(rest_of_pattern, &rest[length..]))
}

/// Most characters for one `*`.
const MAX_LENGTH: usize = 40;

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_star_stays_inside_its_part_of_the_path() {
        let pattern = "https://vendor.example/*/tool_1.2_*.tgz";
        assert!(matches(pattern, "https://vendor.example/v1.2%2B7/tool_1.2_7.tgz"));
        for other in [
            "https://vendor.example/v1.2/tool_1.2.1_7.tgz",
            "https://vendor.example/v1.2/tool_1.2_7.tgz.sig",
            "https://vendor.example/a/b/tool_1.2_7.tgz",
            "https://vendor.example/../tool_1.2_7.tgz",
            "https://vendor.example/%2e%2e/tool_1.2_7.tgz",
            "https://vendor.example/a?/tool_1.2_7.tgz",
        ] {
            assert!(!matches(pattern, other), "{other}");
        }
    }
}
