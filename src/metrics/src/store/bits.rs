//! Sequences of bits.
//!
//! The released format packs bits, so postcard, which writes whole bytes, cannot replace it.

/// Writes bits one after the other, the highest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct BitWriter {
    bytes: Vec<u8>,
    /// The last bits, in the lowest places.
    rest: u64,
    /// How many they are, below 8.
    pending: u32,
}

impl BitWriter {
    /// Writes the lowest `count` bits of a value, 0 to 64.
    pub(crate) fn write(&mut self, value: u64, count: u32) {
        if count > 56 {
            self.write(value >> 32, count - 32);
            return self.write(value, 32);
        }
        self.rest = (self.rest << count) | (value & !(u64::MAX << count));
        self.pending += count;
        while self.pending >= 8 {
            self.pending -= 8;
            self.bytes.push((self.rest >> self.pending) as u8);
        }
    }

    /// Writes a number in about twice as many bits as it has (Elias's gamma code of the number plus
    /// one).
    pub(crate) fn gamma(&mut self, number: u64) {
        let above = u128::from(number) + 1;
        let length = above.ilog2();
        if length <= 27 {
            self.write(above as u64, 2 * length + 1);
        } else {
            self.write(0, length);
            self.write(1, 1);
            self.write(above as u64, length);
        }
    }

    /// Writes a text.
    pub(crate) fn text(&mut self, text: &str) {
        self.gamma(text.len() as u64);
        text.bytes().for_each(|byte| self.write(u64::from(byte), 8));
    }

    /// Writes bytes, beginning with a whole byte.
    pub(crate) fn whole(&mut self, bytes: &[u8]) {
        self.gamma(bytes.len() as u64);
        self.align();
        self.bytes.extend_from_slice(bytes);
    }

    fn align(&mut self) {
        if self.pending > 0 {
            self.write(0, 8 - self.pending);
        }
    }

    /// Whether nothing was written.
    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.is_empty() && self.pending == 0
    }

    /// The bytes, filled up with zeros.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.align();
        self.bytes
    }
}

/// Reads what a [`BitWriter`] wrote. Beyond the end there are zeros, and [`BitReader::is_over`]
/// tells.
#[derive(Clone, Debug)]
pub(crate) struct BitReader<'a> {
    bytes: &'a [u8],
    /// The next bits, in the highest places. Below the first `ready` there may be more of the same
    /// sequence.
    bits: u64,
    ready: u32,
    /// Bits that were read beyond the end.
    beyond: u32,
}

impl<'a> BitReader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        BitReader { bytes, bits: 0, ready: 0, beyond: 0 }
    }

    /// Makes at least 56 bits ready, or all that there are.
    #[inline]
    fn fill(&mut self) {
        if let Some(next) = self.bytes.first_chunk::<8>() {
            self.bits |= u64::from_be_bytes(*next) >> self.ready;
            let taken = (63 - self.ready) / 8;
            self.bytes = &self.bytes[taken as usize..];
            self.ready += taken * 8;
            return;
        }
        while self.ready <= 56 {
            let Some((next, rest)) = self.bytes.split_first() else { return };
            self.bits |= u64::from(*next) << (56 - self.ready);
            self.ready += 8;
            self.bytes = rest;
        }
    }

    /// Reads so many bits, 0 to 64.
    #[inline]
    pub(crate) fn read(&mut self, count: u32) -> u64 {
        if count > 56 { (self.short(count - 32) << 32) | self.short(32) } else { self.short(count) }
    }

    /// Reads up to 56 bits.
    #[inline]
    fn short(&mut self, count: u32) -> u64 {
        if self.ready < count {
            self.fill();
        }
        if count == 0 {
            return 0;
        }
        let value = self.bits >> (64 - count);
        self.skip(count);
        value
    }

    #[inline]
    fn skip(&mut self, count: u32) {
        self.bits <<= count;
        self.beyond += count.saturating_sub(self.ready);
        self.ready = self.ready.saturating_sub(count);
    }

    /// Reads one bit.
    #[inline]
    pub(crate) fn flag(&mut self) -> bool {
        self.read(1) == 1
    }

    /// Reads what [`BitWriter::gamma`] wrote.
    #[inline]
    pub(crate) fn gamma(&mut self) -> u64 {
        if self.ready < 56 {
            self.fill();
        }
        let length = self.bits.leading_zeros();
        if length <= 27 {
            return self.read(2 * length + 1) - 1;
        }
        self.long_gamma()
    }

    /// Fills `codes`. Each was written as the gamma code of its high bits, followed by its `low`
    /// bits.
    pub(crate) fn codes(&mut self, low: u32, codes: &mut [i64]) {
        let mut done = 0;
        while done < codes.len() {
            self.fill();
            // Most of the time of a long query is spent here, so the bits that are ready stay in
            // registers.
            let (mut bits, mut ready, begun) = (self.bits, self.ready, done);
            for code in &mut codes[begun..] {
                let length = 2 * bits.leading_zeros() + 1 + low;
                if length >= ready {
                    break;
                }
                *code = ((bits >> (64 - length)) - (1 << low)) as i64;
                (bits, ready, done) = (bits << length, ready - length, done + 1);
            }
            (self.bits, self.ready) = (bits, ready);
            if done == begun {
                codes[done] = ((self.gamma() << low) | self.read(low)) as i64;
                done += 1;
            }
        }
    }

    #[cold]
    fn long_gamma(&mut self) -> u64 {
        let mut length = 0;
        while !self.flag() {
            length += 1;
            if length > 64 || self.is_over() {
                return 0;
            }
        }
        let low = self.read(length);
        if length == 64 { u64::MAX } else { ((1 << length) | low) - 1 }
    }

    /// Reads what [`BitWriter::text`] wrote. `None` if it is no text.
    pub(crate) fn text(&mut self) -> Option<String> {
        let length = self.gamma();
        // Damaged lengths must not take memory.
        let length = (length <= self.bytes.len() as u64 + 8).then_some(length)?;
        String::from_utf8((0..length).map(|_| self.read(8) as u8).collect()).ok()
    }

    /// Reads what [`BitWriter::whole`] wrote. `None` if it ends before.
    pub(crate) fn whole(&mut self) -> Option<Vec<u8>> {
        let length = self.gamma();
        self.skip(self.ready % 8);
        let mut length =
            usize::try_from(length).ok().filter(|length| *length <= self.bytes.len() + 8)?;
        let mut bytes = Vec::with_capacity(length);
        while self.ready > 0 && length > 0 {
            bytes.push(self.read(8) as u8);
            length -= 1;
        }
        if length > 0 {
            let (taken, rest) = self.bytes.split_at_checked(length)?;
            bytes.extend_from_slice(taken);
            (self.bytes, self.bits) = (rest, 0);
        }
        Some(bytes)
    }

    /// Whether more was read than there is.
    pub(crate) fn is_over(&self) -> bool {
        self.beyond > 0
    }

    #[cfg(test)]
    /// Whether everything was read, but for what fills the last byte.
    pub(crate) fn is_at_end(&self) -> bool {
        self.bytes.is_empty() && self.ready < 8
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn what_was_written_is_read_in_every_mixture(
            items in prop::collection::vec((any::<u64>(), 0..=64u32, 0..4u8), 0..60),
        ) {
            let mut writer = BitWriter::default();
            for (value, count, kind) in &items {
                match kind {
                    0 => writer.write(*value, *count),
                    1 => writer.gamma(value >> (count % 64)),
                    2 => writer.text(&value.to_string()),
                    _ => writer.whole(&value.to_le_bytes()[..(count % 9) as usize]),
                }
            }
            let bytes = writer.finish();
            let mut reader = BitReader::new(&bytes);
            for (value, count, kind) in items {
                match kind {
                    0 => prop_assert_eq!(reader.read(count), if count == 0 { 0 } else { value & (u64::MAX >> (64 - count)) }),
                    1 => prop_assert_eq!(reader.gamma(), value >> (count % 64)),
                    2 => prop_assert_eq!(reader.text(), Some(value.to_string())),
                    _ => prop_assert_eq!(reader.whole(), Some(value.to_le_bytes()[..(count % 9) as usize].to_vec())),
                }
            }
            prop_assert!(reader.is_at_end() && !reader.is_over());
            reader.read(8);
            prop_assert!(reader.is_over());
        }
    }

    #[test]
    fn the_greatest_number_has_a_code() {
        let mut writer = BitWriter::default();
        writer.gamma(u64::MAX);
        writer.gamma(0);
        let bytes = writer.finish();
        let mut reader = BitReader::new(&bytes);
        assert_eq!((reader.gamma(), reader.gamma()), (u64::MAX, 0));
    }
}
