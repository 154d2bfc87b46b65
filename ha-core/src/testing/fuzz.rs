//! Seeded fuzzing for the unit tests of this workspace. Not part of the public API.
//!
//! A fuzz target is a test in a module `fuzz_test` that calls [`run`]. It writes a random value,
//! checks that the parser reads it back, and then gives the parser a [mutated](Random::mutate)
//! copy.

use std::ops::Range;
use std::process::Command;
use std::{env, thread};

/// The variable that names the seeds to run, such as `0..100000`.
const SEEDS: &str = "HA_FUZZ_SEEDS";
const DEFAULT_SEEDS: Range<u64> = 0..5_000;

/// The variable that is set in a process with limits.
const LIMITED: &str = "HA_TEST_LIMITED";
/// 1 GiB of memory, five minutes of processor time, and no core dump.
const WITH_LIMITS: &str = "ulimit -d 1048576 && ulimit -t 300 && ulimit -c 0 && exec \"$0\" \"$@\"";

/// Calls `target` once for each seed, [with limits](passed_with_limits) on memory and time.
///
/// # Panics
/// If the target does. The output names the seed.
pub fn run(mut target: impl FnMut(&mut Random)) {
    if passed_with_limits() {
        return;
    }
    let seeds = env::var(SEEDS).map_or(Some(DEFAULT_SEEDS), |text| parse_seeds(&text));
    for seed in seeds.expect("HA_FUZZ_SEEDS is a range that is not empty, such as 0..100000") {
        let _report = SeedReport(seed);
        target(&mut Random(seed));
    }
}

/// Runs the calling test in a child process with limits on memory and processor time. Returns
/// `true` once the child has passed, and `false` in the child, which then runs the test.
///
/// A parser that asks for gigabytes then fails one test, and leaves the machine alone.
///
/// # Panics
/// If the child fails, or if the caller is not the thread of a test.
#[must_use]
pub fn passed_with_limits() -> bool {
    if env::var_os(LIMITED).is_some() {
        return false;
    }
    let mut child = Command::new("sh");
    child.args(["-c", WITH_LIMITS]).arg(env::current_exe().expect("the test program has a path"));
    child.arg(thread::current().name().expect("a thread of a test has the name of that test"));
    let output = child.args(["--exact", "--nocapture"]).env(LIMITED, "1").output().expect("sh starts");
    let (out, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && out.contains(" 1 passed"), "{}\n{errors}{out}", output.status);
    true
}

fn parse_seeds(text: &str) -> Option<Range<u64>> {
    let (start, end) = text.split_once("..")?;
    Some(start.parse().ok()?..end.parse().ok()?).filter(|seeds| !seeds.is_empty())
}

/// Prints its seed if a panic drops it.
struct SeedReport(u64);

impl Drop for SeedReport {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("repeat it with {SEEDS}={}..{}", self.0, self.0 + 1);
        }
    }
}

/// Characters that are special to a parser or a terminal, and some of each length in UTF-8.
const CHARACTERS: &[char] = &[
    'a', 'Z', 's', 'm', '0', '9', '.', '-', '+', ' ', '/', ':', '@', '?', '&', '=', '%', ',', '#', '[', ']',
    '"', '\\', '*', '$', '\r', '\n', '\0', '\x1b', 'ä', '\u{feff}', '🚒',
];

/// Numbers at the limits of their types: as varints, in big-endian order, and as digits.
const EXTREMES: &[&[u8]] = &[
    b"\0",
    b"\xff\xff\x3f",
    b"\xff\xff\xff\xff\x0f",
    b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
    b"\x7f\xff\xff\xff",
    b"\x80\0\0\0",
    b"-1",
    b"4294967295",
    b"9223372036854775807",
    b"18446744073709551615",
];

/// Random values that follow from a seed.
#[derive(Debug)]
pub struct Random(pub(crate) u64);

impl Random {
    /// The generator SplitMix64.
    fn bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    /// A number below `bound`, which is not 0.
    pub fn below(&mut self, bound: usize) -> usize {
        (self.bits() % bound as u64) as usize
    }

    /// True or false.
    pub fn flag(&mut self) -> bool {
        self.below(2) == 0
    }

    /// A number of any magnitude, often at the limit of a type.
    pub fn number(&mut self) -> u64 {
        if self.below(4) == 0 {
            return self.pick(&[0, 127, 128, u32::MAX.into(), u64::MAX >> 1, 1 << 63, u64::MAX]);
        }
        self.bits() >> self.below(64)
    }

    /// One of `choices`, which is not empty.
    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    /// Up to `most` items.
    pub fn list<T>(&mut self, most: usize, mut item: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.below(most + 1)).map(|_| item(self)).collect()
    }

    /// Up to 40 bytes.
    pub fn bytes(&mut self) -> Vec<u8> {
        self.list(40, |random| random.bits() as u8)
    }

    /// One to twelve characters.
    pub fn text(&mut self) -> String {
        (0..=self.below(12)).map(|_| self.pick(CHARACTERS)).collect()
    }

    /// A copy of `input` with one to three changes.
    pub fn mutate(&mut self, input: &[u8]) -> Vec<u8> {
        let mut bytes = input.to_vec();
        for _ in 0..=self.below(3) {
            let at = self.below(bytes.len() + 1);
            let (removed, inserted) = match self.below(7) {
                0 => (bytes.len(), Vec::new()),
                1 => (1 + self.below(4), Vec::new()),
                2 => (1, vec![self.bits() as u8]),
                3 => (self.below(2), self.pick(CHARACTERS).to_string().into_bytes()),
                4 => (1, vec![self.pick(b"0123456789")]),
                5 => (self.pick(&[0, 1, 4]), self.pick(EXTREMES).to_vec()),
                _ => (0, bytes[self.below(at + 1)..at].to_vec()),
            };
            bytes.splice(at..bytes.len().min(at + removed), inserted);
        }
        bytes
    }

    /// A copy of `input` with one to three changes, as valid UTF-8.
    pub fn mutate_text(&mut self, input: &str) -> String {
        String::from_utf8_lossy(&self.mutate(input.as_bytes())).into_owned()
    }
}

/// An entry with this value, for the parsers of records.
#[cfg(test)]
pub(crate) fn entry(value: impl Into<bytes::Bytes>) -> crate::spi::Entry {
    use crate::spi::{Collection, Entry, Name, Revision, Stamp};
    let key = Collection::parse(&["c"]).unwrap().key(Name::internal("e"));
    Entry::new(Stamp::new(key, Revision::new(1), Revision::new(1), bytes::Bytes::new()), value.into(), None)
}

#[cfg(test)]
mod tests {
    use super::{parse_seeds, passed_with_limits};

    #[test]
    fn a_test_with_limits_gets_no_gigabytes() {
        if passed_with_limits() {
            return;
        }
        let mut memory = Vec::<u8>::new();
        assert!(std::hint::black_box(&mut memory).try_reserve(3 << 29).is_err());
    }

    #[test]
    fn a_range_without_seeds_is_refused() {
        assert_eq!(["7..9", "7..7", "7", "a..b"].map(parse_seeds), [Some(7..9), None, None, None]);
    }
}
