//! How many platforms, changes and faults the tests try. `./test accept` tries all, every other run a sample.

use proptest::prelude::ProptestConfig;
use proptest::test_runner::RngSeed;

pub(crate) fn is_tier(name: &str) -> bool {
    std::env::var("ES_CLUSTER_TIER").is_ok_and(|tier| tier == name)
}

/// `./test quick` tries a third of the sample of CI.
fn thinning() -> u8 {
    if is_tier("quick") { 3 } else { 1 }
}

/// The size of an input: the large one for `./test accept`.
pub(crate) fn size<T>(usual: T, large: T) -> T {
    if is_tier("accept") { large } else { usual }
}

/// The operations of a run at which a test interrupts it: all of them for `./test accept`, and in CI every seventh, up to
/// the last one.
pub(crate) fn interrupted_operations(operations: usize) -> impl Iterator<Item = usize> {
    (0..operations).rev().step_by(size(7 * usize::from(thinning()), 1))
}

/// So many cases of a property for `./test accept`, and in CI a tenth of them. They are the same ones in each run: a test
/// never fails because of a case that only this run tried. `PROPTEST_CASES=N` tries more of them, `PROPTEST_RNG_SEED=N` tries
/// others.
pub(crate) fn cases(count: u32) -> ProptestConfig {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let usual = size((count / 10).div_ceil(thinning().into()), count);
    let cases = number("PROPTEST_CASES").and_then(|cases| u32::try_from(cases).ok()).unwrap_or(usual);
    let rng_seed = RngSeed::Fixed(number("PROPTEST_RNG_SEED").unwrap_or(3));
    ProptestConfig { cases, rng_seed, max_shrink_iters: 300, ..ProptestConfig::default() }
}
