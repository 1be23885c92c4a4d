//! Bytes of a service's own file → text, as the service decodes them.

use crate::model::FileFormat;

/// The text of a file. A byte-order mark decides the encoding. Without one, Java's properties are Latin-1 and all other
/// files are UTF-8, but their comments can have any encoding. Line ends become `\n`.
///
/// # Errors
/// Why the file can't be decoded.
pub fn decode(format: FileFormat, bytes: &[u8]) -> Result<String, String> {
    let text = match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => utf8(format, rest)?,
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes)?,
        _ if bytes.contains(&0) => return Err("it has NUL characters: save it as UTF-8".to_owned()),
        _ if format == FileFormat::Properties => bytes.iter().map(|byte| char::from(*byte)).collect(),
        _ => utf8(format, bytes)?,
    };
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

fn utf8(format: FileFormat, bytes: &[u8]) -> Result<String, String> {
    let Err(error) = std::str::from_utf8(bytes) else { return Ok(String::from_utf8_lossy(bytes).into_owned()) };
    let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
    let wrong = || format!("line {line} is not UTF-8: save the file as UTF-8");
    // YAML parsers refuse the whole file. Services that read line by line skip comments.
    if format == FileFormat::Yaml {
        return Err(wrong());
    }
    let mut text = String::new();
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        match std::str::from_utf8(line) {
            Ok(line) => text.push_str(line),
            Err(_) if line.trim_ascii_start().starts_with(b"#") => text.push_str(&String::from_utf8_lossy(line)),
            Err(_) => return Err(wrong()),
        }
    }
    Ok(text)
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let wrong = || "it has a UTF-16 mark but is not valid UTF-16: save it as UTF-8".to_owned();
    let (pairs, []) = bytes.as_chunks() else { return Err(wrong()) };
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    String::from_utf16(&units).map_err(|_| wrong())
}
