//! The language of the test cases of modules: `modules/NAME/tests/*.kdl`.

mod answers;
mod case;
mod expectations;
mod platform;
pub(super) mod reading;
mod scope;

pub use answers::{
    AnswerContent, CaseAnswer, GivenAccount, GivenFolder, GivenGroup, GivenMetadata, GivenPartition, GivenQuorum,
};
pub use case::{KnownFault, ModuleCase};
pub use expectations::{CaseGate, Expectation, Expected, ExpectedText, ExpectedVerdict};
