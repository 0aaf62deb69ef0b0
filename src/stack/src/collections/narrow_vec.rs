//! Numbers in as few bytes as the largest of them needs.

/// Bytes behind the last number, so that every number can be read as a whole word.
const PADDING: usize = size_of::<u64>();

/// A fixed number of numbers. Its width grows with the first one that needs it.
#[derive(Clone, Debug, Default)]
pub(crate) struct NarrowVec {
    /// Little-endian; empty while all numbers are 0.
    bytes: Vec<u8>,
    len: usize,
    /// Bytes per number.
    width: usize,
}

impl NarrowVec {
    pub(crate) fn zeros(len: usize) -> Self {
        NarrowVec { bytes: Vec::new(), len, width: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(crate) fn get(&self, index: usize) -> u64 {
        assert!(index < self.len, "number {index} of {}", self.len);
        let word = self.bytes[index * self.width..].first_chunk();
        word.map_or(0, |word| u64::from_le_bytes(*word) & self.mask())
    }

    /// Brings numbers into the processor's cache. In this short loop the reads wait for memory
    /// together; between other work, each would wait by itself. Indices beyond the end are ignored.
    #[inline]
    pub(crate) fn preload(&self, indices: impl Iterator<Item = usize>) {
        let bytes = indices.filter_map(|index| self.bytes.get(index.checked_mul(self.width)?));
        std::hint::black_box(bytes.fold(0, |all, byte| all | byte));
    }

    #[inline]
    pub(crate) fn set(&mut self, index: usize, value: u64) {
        assert!(index < self.len, "number {index} of {}", self.len);
        if value > self.mask() {
            self.widen(value.ilog2() as usize / 8 + 1);
        }
        let mask = self.mask();
        if let Some(word) = self.bytes[index * self.width..].first_chunk_mut() {
            *word = (u64::from_le_bytes(*word) & !mask | value).to_le_bytes();
        }
    }

    /// The largest number that fits.
    fn mask(&self) -> u64 {
        u64::MAX.checked_shr(64 - 8 * self.width as u32).unwrap_or(0)
    }

    #[cold]
    fn widen(&mut self, width: usize) {
        let mut wider =
            NarrowVec { bytes: vec![0; self.len * width + PADDING], len: self.len, width };
        if self.width > 0 {
            (0..self.len).for_each(|index| wider.set(index, self.get(index)));
        }
        *self = wider;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_keeps_numbers_of_every_width(
            steps in prop::collection::vec((0usize..9, any::<u64>(), 0u32..=64), 0..30),
        ) {
            let (mut narrow, mut plain) = (NarrowVec::zeros(9), [0; 9]);
            for (index, value, shift) in steps {
                plain[index] = value.checked_shr(shift).unwrap_or(0);
                narrow.set(index, plain[index]);
                prop_assert!((0..9).map(|index| narrow.get(index)).eq(plain));
            }
        }
    }
}
