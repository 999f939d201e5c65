//! Random choices that a seed determines.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::ops::Rem;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// The type of the numbers that [`SeededDice`] take from their generator: `u32` or `u64`.
pub trait DrawWidth: Copy + Rem<Output = Self> + Into<u64> {
    /// Returns the next number of the generator.
    fn draw(generator: &mut ChaCha8Rng) -> Self;
}

impl DrawWidth for u32 {
    fn draw(generator: &mut ChaCha8Rng) -> Self {
        generator.next_u32()
    }
}

impl DrawWidth for u64 {
    fn draw(generator: &mut ChaCha8Rng) -> Self {
        generator.next_u64()
    }
}

/// A source of random choices that gives the same sequence for the same seed on every machine.
///
/// Each choice consumes one number of the type `N`, so the two widths give different sequences for the same seed.
pub struct SeededDice<N = u32> {
    generator: ChaCha8Rng,
    width: PhantomData<N>,
}

impl<N: DrawWidth> SeededDice<N> {
    fn from_seed(seed: u64) -> Self {
        Self { generator: ChaCha8Rng::seed_from_u64(seed), width: PhantomData }
    }

    /// Returns a number in `0..limit`.
    ///
    /// # Panics
    /// The limit is 0.
    pub fn below(&mut self, limit: N) -> N {
        N::draw(&mut self.generator) % limit
    }

    /// Returns one of the items.
    ///
    /// # Panics
    /// There are none.
    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        let index = N::draw(&mut self.generator).into() % items.len() as u64;
        items[index as usize].clone()
    }
}

impl SeededDice<u64> {
    /// Returns dice that draw numbers of 64 bits.
    #[must_use]
    pub fn new_wide(seed: u64) -> Self {
        Self::from_seed(seed)
    }
}

impl SeededDice<u32> {
    /// Returns dice that draw numbers of 32 bits.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::from_seed(seed)
    }

    /// Returns `count` of the items, or all if there are fewer.
    pub fn choose<T: Copy + Ord>(&mut self, items: &BTreeSet<T>, count: u32) -> BTreeSet<T> {
        let mut shuffled: Vec<T> = items.iter().copied().collect();
        shuffled.sort_by_cached_key(|_| self.generator.next_u32());
        shuffled.into_iter().take(count as usize).collect()
    }

    /// Returns between one and half of the items.
    pub fn choose_some<T: Copy + Ord>(&mut self, items: &BTreeSet<T>) -> BTreeSet<T> {
        let count = 1 + self.below((items.len() as u32 / 2).max(1));
        self.choose(items, count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_keeps_its_numbers() {
        let mut narrow = SeededDice::new(1);
        assert_eq!([1000; 4].map(|limit| narrow.below(limit)), [649, 762, 395, 400]);
        let mut wide = SeededDice::new_wide(1);
        assert_eq!([1000; 4].map(|limit| wide.below(limit)), [201, 795, 285, 466]);
    }

    #[test]
    fn a_pick_is_the_item_at_the_next_number() {
        let mut picking = SeededDice::new(7);
        let mut counting = SeededDice::new(7);
        for _ in 0..20 {
            assert_eq!(picking.pick(&[10, 11, 12]), 10 + counting.below(3));
        }
    }

    #[test]
    fn a_subset_has_the_size_that_was_asked_for() {
        let mut dice = SeededDice::new(7);
        let items: BTreeSet<u32> = (1..=7).collect();
        assert_eq!([0, 3, 9].map(|count| dice.choose(&items, count).len()), [0, 3, 7]);
        let sizes: BTreeSet<_> = (0..100).map(|_| dice.choose_some(&items).len()).collect();
        assert_eq!(sizes, [1, 2, 3].into());
        assert_eq!(dice.choose_some(&[5].into()), [5].into());
    }
}
