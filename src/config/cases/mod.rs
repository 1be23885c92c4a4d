//! The language of the test cases of modules: `modules/NAME/tests/*.kdl`.

mod answers;
mod case;
mod expectations;
pub(super) mod reading;
mod scope;

pub use answers::{AnswerContent, CaseAnswer, GivenMetadata, GivenPartition, GivenQuorum};
pub use case::ModuleCase;
pub use expectations::{CaseGate, Expectation, Expected, ExpectedText, ExpectedVerdict};
