//! Writes requests field by field. The fields have the names of Kafka's message definitions (`clients/src/main/resources/common/message`).
//!
//! Newer versions of a request are *compact*: lengths are one higher and have a variable size, and each structure ends with a
//! count of tagged fields.

use super::CORRELATION;
use crate::probe::answer::ProbeError;

const CLIENT_ID: &str = "es_cluster";

/// The fields that are written so far.
#[must_use]
pub(super) struct Encoder {
    bytes: Vec<u8>,
    is_compact: bool,
    /// The first field whose length the protocol can't hold.
    too_long: Option<&'static str>,
}

impl Encoder {
    /// Without a header, for data inside a request.
    pub(super) const fn new() -> Self {
        Self { bytes: Vec::new(), is_compact: false, too_long: None }
    }

    /// Begins a request.
    pub(super) fn request(key: i16, version: i16) -> Self {
        let header = Self::new().int16("request_api_key", key).int16("request_api_version", version);
        header.int32("correlation_id", CORRELATION).text("client_id", CLIENT_ID)
    }

    /// Begins a request of a compact version.
    pub(super) fn compact_request(key: i16, version: i16) -> Self {
        Self { is_compact: true, ..Self::request(key, version) }.end_structure()
    }

    /// Ends a request, and puts its length in front.
    pub(super) fn framed(self) -> Result<Vec<u8>, ProbeError> {
        Self::new().bytes("request", &self.end_structure().into_bytes()?).into_bytes()
    }

    pub(super) fn into_bytes(self) -> Result<Vec<u8>, ProbeError> {
        match self.too_long {
            Some(field) => Err(ProbeError::Request(format!("its field `{field}` is too long for Kafka's protocol"))),
            None => Ok(self.bytes),
        }
    }

    /// Bytes without a length.
    pub(super) fn raw(mut self, _field: &'static str, bytes: &[u8]) -> Self {
        self.bytes.extend(bytes);
        self
    }

    pub(super) fn flag(self, field: &'static str, flag: bool) -> Self {
        self.int8(field, flag.into())
    }

    pub(super) fn int8(self, field: &'static str, number: i8) -> Self {
        self.raw(field, &number.to_be_bytes())
    }

    pub(super) fn int16(self, field: &'static str, number: i16) -> Self {
        self.raw(field, &number.to_be_bytes())
    }

    pub(super) fn int32(self, field: &'static str, number: i32) -> Self {
        self.raw(field, &number.to_be_bytes())
    }

    pub(super) fn int64(self, field: &'static str, number: i64) -> Self {
        self.raw(field, &number.to_be_bytes())
    }

    pub(super) fn text(self, field: &'static str, text: &str) -> Self {
        self.optional_text(field, Some(text))
    }

    pub(super) fn optional_text(self, field: &'static str, text: Option<&str>) -> Self {
        let length = text.map(str::len);
        let with_length = match length.map_or(Ok(-1), i16::try_from) {
            Err(_) => self.refusing(field),
            Ok(_) if self.is_compact => self.length(field, length),
            Ok(length) => self.int16(field, length),
        };
        with_length.raw(field, text.unwrap_or_default().as_bytes())
    }

    pub(super) fn bytes(self, field: &'static str, bytes: &[u8]) -> Self {
        self.length(field, Some(bytes.len())).raw(field, bytes)
    }

    /// An array without elements.
    pub(super) fn empty(self, field: &'static str) -> Self {
        self.length(field, Some(0))
    }

    /// In place of an array. It often stands for all topics, or all keys.
    pub(super) fn null(self, field: &'static str) -> Self {
        self.length(field, None)
    }

    pub(super) fn texts(self, field: &'static str, texts: &[&str]) -> Self {
        texts.iter().fold(self.length(field, Some(texts.len())), |array, text| array.text(field, text))
    }

    pub(super) fn numbers(self, field: &'static str, numbers: &[i32]) -> Self {
        numbers.iter().fold(self.length(field, Some(numbers.len())), |array, number| array.int32(field, *number))
    }

    /// An array with a structure for each item, whose fields `write` adds.
    pub(super) fn structures<T>(
        self,
        field: &'static str,
        items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator>,
        mut write: impl FnMut(Self, T) -> Self,
    ) -> Self {
        let items = items.into_iter();
        let array = self.length(field, Some(items.len()));
        items.fold(array, |array, item| write(array, item).end_structure())
    }

    /// The length of an array or of bytes; `None` for null.
    fn length(mut self, field: &'static str, length: Option<usize>) -> Self {
        let Ok(length) = length.map_or(Ok(-1), i32::try_from) else { return self.refusing(field) };
        if !self.is_compact {
            return self.int32(field, length);
        }
        let mut rest = length.cast_unsigned().wrapping_add(1);
        while rest >= 0x80 {
            self.bytes.push(rest.to_le_bytes()[0] | 0x80);
            rest >>= 7;
        }
        self.bytes.push(rest.to_le_bytes()[0]);
        self
    }

    fn end_structure(self) -> Self {
        if self.is_compact { self.int8("tagged_fields", 0) } else { self }
    }

    fn refusing(self, field: &'static str) -> Self {
        Self { too_long: self.too_long.or(Some(field)), ..self }
    }
}

/// Adds a text to an answer that a test makes up.
#[cfg(test)]
pub(super) fn add_text(answer: &mut Vec<u8>, text: Option<&str>) {
    answer.extend(Encoder::new().optional_text("text", text).bytes);
}

#[cfg(test)]
mod tests {
    use super::Encoder;
    use crate::probe::kafka::AnswerBytes;

    const HEADER: &[u8] = b"\0\x03\0\x09\0\0es\0\x0aes_cluster";

    fn request(begun: Encoder) -> Vec<u8> {
        let topic = |topic: Encoder, name| topic.text("name", name).numbers("partitions", &[7]);
        begun.structures("topics", ["ab"], topic).null("keys").optional_text("note", None).framed().unwrap()
    }

    #[test]
    fn the_same_fields_are_written_in_both_encodings() {
        let body = b"\0\0\0\x01\0\x02ab\0\0\0\x01\0\0\0\x07\xff\xff\xff\xff\xff\xff";
        assert_eq!(request(Encoder::request(3, 9)), [b"\0\0\0\x2a", HEADER, body].concat());
        let compact = b"\0\x02\x03ab\x02\0\0\0\x07\0\0\0\0";
        assert_eq!(request(Encoder::compact_request(3, 9)), [b"\0\0\0\x22", HEADER, compact].concat());
    }

    #[test]
    fn compact_lengths_of_several_bytes_are_read_back() {
        for length in [0, 126, 127, 128, 16_383, 16_384] {
            let text = "x".repeat(length);
            let written = Encoder { is_compact: true, ..Encoder::new() }.text("name", &text).bytes;
            let mut bytes = AnswerBytes(&written);
            assert_eq!((bytes.compact_text().unwrap(), bytes.0.len()), (text, 0));
        }
    }

    #[test]
    fn a_text_that_is_too_long_is_refused_by_its_field() {
        let error = Encoder::request(3, 1).text("value", &"x".repeat(40_000)).int32("after", 1).framed().unwrap_err();
        assert!(error.to_string().contains("`value` is too long"), "{error}");
    }
}
