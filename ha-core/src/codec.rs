//! The binary encoding of records: variable-length numbers, byte strings, and sets of partitions.
//!
//! A number takes seven bits in each byte, the lowest bits first (LEB128). A byte string follows
//! its length. A set is the number of its form, followed by a byte string in that form. The writer
//! chooses the shortest of three forms.

/// For each partition, the number of partitions that are skipped before it.
const GAPS: u64 = 0;
/// For each run of consecutive partitions, the gap before it and its length less one.
const RUNS: u64 = 1;
/// The first partition, then one bit for each partition from that one on.
const BITMAP: u64 = 2;

/// Builds the bytes of a record.
#[derive(Debug, Default)]
pub(crate) struct Writer(Vec<u8>);

impl Writer {
    pub(crate) fn with_capacity(bytes: usize) -> Self {
        Self(Vec::with_capacity(bytes))
    }

    /// Appends `bytes` without a length, as the last field of a record.
    pub(crate) fn raw(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    /// How many bytes [`number`](Self::number) writes for `value`.
    pub(crate) fn length_of(value: u64) -> usize {
        (64 - (value | 1).leading_zeros()).div_ceil(7) as usize
    }

    pub(crate) fn number(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push(low_bits(value) | 0x80);
            value >>= 7;
        }
        self.0.push(low_bits(value));
    }

    /// Writes a number with its sign in the lowest bit, which keeps small negative numbers short.
    pub(crate) fn signed(&mut self, value: i64) {
        self.number(((value << 1) ^ (value >> 63)).cast_unsigned());
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.number(bytes.len() as u64);
        self.0.extend_from_slice(bytes);
    }

    /// Appends a set of partitions, which must be in ascending order.
    pub(crate) fn set(&mut self, set: &[u32]) {
        let forms = [(GAPS, gaps(set)), (RUNS, runs(set)), (BITMAP, bitmap(set))];
        let shortest = forms.into_iter().min_by_key(|(_, body)| body.0.len());
        let Some((form, body)) = shortest else { return };
        self.number(form);
        self.bytes(&body.0);
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        self.0
    }
}

fn low_bits(value: u64) -> u8 {
    (value & 0x7f) as u8
}

fn gaps(set: &[u32]) -> Writer {
    let mut form = Writer::default();
    let mut next = 0;
    for partition in set {
        form.number(u64::from(partition - next));
        next = partition + 1;
    }
    form
}

fn runs(set: &[u32]) -> Writer {
    let mut form = Writer::default();
    let mut next = 0;
    for run in set.chunk_by(|a, b| a + 1 == *b) {
        form.number(u64::from(run[0] - next));
        form.number(run.len() as u64 - 1);
        next = run[run.len() - 1] + 1;
    }
    form
}

fn bitmap(set: &[u32]) -> Writer {
    let mut form = Writer::default();
    let Some(first) = set.first() else { return form };
    let Some(last) = set.last() else { return form };
    form.number(u64::from(*first));
    let mut bits = vec![0_u8; ((last - first) / 8 + 1) as usize];
    for partition in set {
        let at = partition - first;
        bits[(at / 8) as usize] |= 1 << (at % 8);
    }
    form.0.extend_from_slice(&bits);
    form
}

/// Reads the fields of a record in order. Each read returns `None` for malformed or missing bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    pub(crate) fn number(&mut self) -> Option<u64> {
        let mut value = 0_u64;
        for index in 0..10 {
            let (byte, rest) = self.0.split_first()?;
            self.0 = rest;
            value |= u64::from(byte & 0x7f).checked_shl(7 * index)?;
            if byte & 0x80 == 0 {
                return Some(value);
            }
        }
        None
    }

    pub(crate) fn signed(&mut self) -> Option<i64> {
        self.number().map(|number| (number >> 1).cast_signed() ^ -(number & 1).cast_signed())
    }

    /// Reads a number that fits into 32 bits.
    pub(crate) fn small(&mut self) -> Option<u32> {
        self.number()?.try_into().ok()
    }

    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.number()?).ok()?;
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(bytes)
    }

    /// Reads a set of partitions below `limit`, in ascending order.
    ///
    /// A few bytes can stand for very many partitions. So `left` limits the size of this set and of
    /// all later sets together, and the call subtracts the size of this one.
    pub(crate) fn set(&mut self, limit: u32, left: &mut usize) -> Option<Vec<u32>> {
        let form = self.number()?;
        let mut body = Self(self.bytes()?);
        let mut set = Vec::new();
        match form {
            BITMAP => body.bits(&mut set, *left)?,
            GAPS | RUNS => {
                let mut next = 0_u32;
                while !body.is_empty() {
                    let from = next.checked_add(body.small()?)?;
                    let more = if form == RUNS { body.small()? } else { 0 };
                    next = from.checked_add(more)?.checked_add(1)?;
                    if next > limit || set.len() + (next - from) as usize > *left {
                        return None;
                    }
                    set.extend(from..next);
                }
            }
            _ => return None,
        }
        *left = left.checked_sub(set.len())?;
        set.last().is_none_or(|last| *last < limit).then_some(set)
    }

    /// Unpacks a bitmap into `set`, and fails as soon as that has more than `most` partitions.
    fn bits(&mut self, set: &mut Vec<u32>, most: usize) -> Option<()> {
        if self.is_empty() {
            return Some(());
        }
        let first = self.small()?;
        for (at, byte) in (0_u32..).zip(self.0) {
            let bits = (0..8).filter(|bit| byte & 1 << bit != 0);
            for bit in bits {
                set.push(first.checked_add(at.checked_mul(8)?)?.checked_add(bit)?);
            }
            if set.len() > most {
                return None;
            }
        }
        self.0 = &[];
        Some(())
    }

    /// The bytes that have not been read.
    pub(crate) fn rest(self) -> &'a [u8] {
        self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::{Reader, Writer};

    fn written(set: &[u32]) -> Vec<u8> {
        let mut writer = Writer::default();
        writer.set(set);
        writer.finish()
    }

    #[test]
    fn sets_are_read_as_they_were_written_and_are_short() {
        let every_third: Vec<u32> = (0..100_000).filter(|at| at % 3 == 0).collect();
        let all: Vec<u32> = (0..100_000).collect();
        let sparse: Vec<u32> = (0..100).map(|at| at * 997 + at % 7).collect();
        for (set, limit) in
            [(&all, 10), (&every_third, 12_600), (&sparse, 210), (&vec![], 2), (&vec![99_999], 6)]
        {
            let bytes = written(set);
            assert!(bytes.len() <= limit, "{} bytes for {} partitions", bytes.len(), set.len());
            let mut reader = Reader::new(&bytes);
            assert_eq!(reader.set(100_000, &mut 100_000).as_ref(), Some(set));
            assert!(reader.is_empty());
        }
    }

    #[test]
    fn malformed_input_is_refused() {
        let bytes = written(&[1, 5, 70_000]);
        for end in 0..bytes.len() {
            assert_eq!(Reader::new(&bytes[..end]).set(100_000, &mut 100_000), None, "cut after {end} bytes");
        }
        assert_eq!(
            Reader::new(&bytes).set(70_000, &mut 100_000),
            None,
            "a partition beyond the number of partitions"
        );
        assert_eq!(Reader::new(&[3, 0]).set(9, &mut 100_000), None, "an unknown form");
        assert_eq!(Reader::new(&[0xff; 20]).number(), None);
        let mut huge = Writer::default();
        huge.number(1);
        huge.bytes(&[0, 0xff, 0xff, 0xff, 0xff, 0x0f]);
        assert_eq!(
            Reader::new(&huge.finish()).set(1_000, &mut 100_000),
            None,
            "a run that would not fit into memory"
        );
    }

    #[test]
    fn a_long_bitmap_is_refused_before_it_is_unpacked() {
        if crate::fuzz::passed_with_limits() {
            return;
        }
        // Unpacked, it takes 2 GiB.
        let mut bitmap = vec![0xff; 64 << 20];
        bitmap[0] = 0;
        let mut writer = Writer::default();
        writer.number(2);
        writer.bytes(&bitmap);
        assert_eq!(Reader::new(&writer.finish()).set(1_000, &mut 1_000), None);
    }
}
