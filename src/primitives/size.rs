//! Sizes as people write them.

/// A size: `512 B`, `1.5 KiB`, `240 MiB`.
pub fn size_in_words(value: u64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
    let (mut whole, mut rest, mut unit) = (value, 0, 0);
    while whole >= 1024 && unit + 1 < units.len() {
        (whole, rest, unit) = (whole / 1024, whole % 1024, unit + 1);
    }
    let tenth = rest * 10 / 1024;
    let name = units.get(unit).copied().unwrap_or_default();
    if whole < 10 && tenth > 0 { format!("{whole}.{tenth} {name}") } else { format!("{whole} {name}") }
}
