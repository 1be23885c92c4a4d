//! Deliberate mistakes of the executor, which the tests must notice. Only the test suite enables them, with the feature
//! `mutants`.

/// A deliberate mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(feature = "mutants"), expect(unreachable_pub, reason = "only tests can name it"))]
pub enum Mutation {
    /// The canary is not watched.
    SoakSkipped,
    /// What a gate answers is ignored.
    GateIgnored,
    /// A question without an answer counts as one that holds.
    UnknownIsGood,
    /// A question without an answer counts as one that fails.
    UnknownIsDead,
    /// Steps do not wait for those that they need.
    EdgeDropped,
    /// A batch is one instance larger than planned.
    BatchTooLarge,
    /// A setting is changed without a record of what it was.
    UndoForgotten,
    /// A saved setting is not put back.
    RestoreForgotten,
    /// The leader is taken like any other.
    LeaderNotLast,
    /// A failed instance is not rolled back.
    RollbackSkipped,
    /// The rest goes on after a failure.
    GoesOnAfterFailure,
    /// An instance is started twice.
    RestartsTwice,
    /// A lock that another run holds is ignored.
    LockIgnored,
    /// The journal is written after the effect.
    JournalAfterEffect,
    /// Instances are stopped without a safety check.
    SafetyIgnored,
    /// A wave is taken to be safe because its instances are in one zone.
    ZonesTrusted,
    /// Hosts are not looked at again.
    StaleIgnored,
    /// The rules before a phase are not checked.
    BeforeIgnored,
    /// An instance is removed without a drain.
    DrainSkipped,
    /// A hold is not recorded.
    HoldForgotten,
    /// The run does not wait for the other instances after a stop.
    OthersIgnored,
    /// Violations that the independent check finds are ignored.
    CheckIgnored,
}
