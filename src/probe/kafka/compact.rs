//! Reads answers in the compact encoding, which `encoder.rs` describes.

use super::{AnswerBytes, garbage};
use crate::probe::answer::ProbeError;

impl<'a> AnswerBytes<'a> {
    /// An answer in this encoding, after its header.
    pub(super) fn of_compact_answer(bytes: &'a [u8]) -> Result<Self, ProbeError> {
        let mut bytes = Self::of_answer(bytes)?;
        bytes.skip_tagged()?;
        Ok(bytes)
    }

    pub(super) fn int64(&mut self) -> Result<i64, ProbeError> {
        self.take().map(i64::from_be_bytes)
    }

    /// A number of variable size: seven bits in each byte, the lowest first.
    fn varint(&mut self) -> Result<u32, ProbeError> {
        let mut number = 0u32;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.take::<1>()?;
            number |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(garbage("a number is too long"))
    }

    /// An array; a missing one is empty. Nothing is allocated ahead.
    pub(super) fn compact_array<T>(
        &mut self,
        mut element: impl FnMut(&mut Self) -> Result<T, ProbeError>,
    ) -> Result<Vec<T>, ProbeError> {
        let length = self.varint()?.saturating_sub(1);
        (0..length).map(|_| element(self)).collect()
    }

    /// An array of structures, whose tagged fields are skipped.
    pub(super) fn structures<T>(
        &mut self,
        mut fields: impl FnMut(&mut Self) -> Result<T, ProbeError>,
    ) -> Result<Vec<T>, ProbeError> {
        self.compact_array(|bytes| {
            let structure = fields(bytes)?;
            bytes.skip_tagged()?;
            Ok(structure)
        })
    }

    /// A text; a missing one is empty.
    pub(super) fn compact_text(&mut self) -> Result<String, ProbeError> {
        let length = self.varint()?.saturating_sub(1);
        Ok(String::from_utf8_lossy(self.slice(length)?).into_owned())
    }

    fn skip_tagged(&mut self) -> Result<(), ProbeError> {
        for _ in 0..self.varint()? {
            let (_tag, length) = (self.varint()?, self.varint()?);
            self.slice(length)?;
        }
        Ok(())
    }

    fn slice(&mut self, length: u32) -> Result<&'a [u8], ProbeError> {
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        let (first, rest) = self.0.split_at_checked(length).ok_or_else(|| garbage("it ends inside a field"))?;
        self.0 = rest;
        Ok(first)
    }
}
