//! Pairwise testing: generates few cases in which every value of each dimension meets every value of each
//! other dimension.
//!
//! Most defects need only one or two unusual things at once (D. R. Kuhn et al., NIST SP 800-142, §1). Trying
//! all pairs one by one is expensive. A case that is unusual in several ways covers many pairs at once, but
//! one of them may hide what another would show.
//!
//! So the generator is greedy but moderate. It takes a pair that is still open, leaves most other dimensions
//! at their usual value, and keeps the one of a few random candidates that covers the most open pairs.

use std::collections::BTreeSet;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::Rng;

/// The number of random candidates for each case.
const CANDIDATES: usize = 8;

/// The number of values at the front of the first dimension that are preferred in half of the cases.
const PREFERRED_STARTS: usize = 3;

/// A generator of cases that cover all pairs. A case is the index of a value for each dimension.
pub(crate) struct PairwiseGenerator {
    sizes: Vec<usize>,
    open: BTreeSet<ValuePair>,
    /// Whether the last two dimensions have the same values, so that their order does not matter.
    twins: bool,
    /// The *blocks*, each of which is a pair of dimensions. Those with the fewest pairs of values come first.
    blocks: Vec<(usize, usize)>,
    /// The number of cases that have been asked for.
    given: u64,
}

/// The index of a dimension, and the index of one of its values.
type DimensionValue = (usize, usize);

/// Two values of two dimensions, the lower dimension first.
type ValuePair = (DimensionValue, DimensionValue);

impl PairwiseGenerator {
    /// Creates a generator for dimensions with these numbers of values. Value 0 is the usual one, and pairs
    /// with it need no case. The first dimension is the start of a case. It is in no pair, and mostly has one
    /// of its first few values.
    ///
    /// If `twins` is set, the last two dimensions have the same values in the same order. A pair of them then
    /// counts once for both orders, and a value is not paired with itself.
    pub(crate) fn new(sizes: Vec<usize>, twins: bool) -> Self {
        let mut open = BTreeSet::new();
        let mut blocks = Vec::new();
        for (low, low_size) in sizes.iter().enumerate().skip(1) {
            for (high, high_size) in sizes.iter().enumerate().skip(low + 1) {
                let are_twins = twins && high + 1 == sizes.len() && low + 2 == sizes.len();
                let pairs = (1..*low_size).flat_map(|low_value| {
                    (1..*high_size).map(move |high_value| ((low, low_value), (high, high_value)))
                });
                open.extend(
                    pairs.filter(|((_, low_value), (_, high_value))| !are_twins || low_value < high_value),
                );
                blocks.push((low_size * high_size, (low, high)));
            }
        }
        blocks.sort_unstable();
        let blocks = blocks.into_iter().map(|(_, block)| block).collect();
        PairwiseGenerator { sizes, open, twins, blocks, given: 0 }
    }

    /// Returns the number of pairs that no case has covered yet.
    pub(crate) fn open_count(&self) -> usize {
        self.open.len()
    }

    /// Returns the next case, or `None` when all pairs are covered.
    pub(crate) fn next(&mut self, random: &mut ChaCha8Rng) -> Option<Vec<usize>> {
        self.given += 1;
        // The case must cover one open pair, which comes in turn from a random position and from the smallest block.
        let required_pair = if self.given.is_multiple_of(2) { self.smallest() } else { self.pick(random) }?;
        let best = (0..CANDIDATES)
            .map(|_| self.draw(required_pair, random))
            .max_by_key(|case| self.count_covered(case))?;
        self.close(&best);
        Some(best)
    }

    /// Returns an open pair of the smallest block, so that small blocks are finished before large ones take
    /// many cases.
    fn smallest(&mut self) -> Option<ValuePair> {
        loop {
            let (low, high) = *self.blocks.first()?;
            let mut pairs_of_low = self.open.range(((low, 0), (0, 0))..((low + 1, 0), (0, 0)));
            if let Some(pair) = pairs_of_low.find(|((_, _), (dimension, _))| *dimension == high) {
                return Some(*pair);
            }
            self.blocks.remove(0);
        }
    }

    /// Returns an open pair from a random position, which spreads the early cases over all dimensions.
    fn pick(&self, random: &mut ChaCha8Rng) -> Option<ValuePair> {
        let dimension = 1 + random_below(random, self.sizes.len().saturating_sub(1));
        let value = random_below(random, self.sizes.get(dimension).copied().unwrap_or(1));
        self.open.range(((dimension, value), (0, 0))..).next().or_else(|| self.open.first()).copied()
    }

    /// Returns a random case that has this pair.
    fn draw(&self, (first, second): ValuePair, random: &mut ChaCha8Rng) -> Vec<usize> {
        // Most values stay usual, because a value that makes the device refuse the agent hides the effect of
        // all others.
        let mut value = |(dimension, size): (usize, &usize)| match dimension {
            0 if random_below(random, 2) == 0 => random_below(random, PREFERRED_STARTS.min(*size)),
            0 => random_below(random, *size),
            _ if random_below(random, 4) == 0 => random_below(random, *size),
            _ => 0,
        };
        let mut case: Vec<usize> = self.sizes.iter().enumerate().map(&mut value).collect();
        for (dimension, value) in [first, second] {
            if let Some(slot) = case.get_mut(dimension) {
                *slot = value;
            }
        }
        case
    }

    /// Returns all pairs of values in a case.
    fn pairs(&self, case: &[usize]) -> impl Iterator<Item = ValuePair> {
        let twins = self.twins;
        let dimension_count = self.sizes.len();
        let values = case.iter().copied().enumerate();
        let pairs = values.clone().flat_map(move |(low, low_value)| {
            values.clone().skip(low + 1).map(move |later| ((low, low_value), later))
        });
        pairs.map(move |((low, low_value), (high, high_value))| {
            // A pair of the twins is stored with the smaller value first.
            let are_twins = twins && high + 1 == dimension_count && low + 1 == high;
            if are_twins && low_value > high_value {
                ((low, high_value), (high, low_value))
            } else {
                ((low, low_value), (high, high_value))
            }
        })
    }

    fn count_covered(&self, case: &[usize]) -> usize {
        self.pairs(case).filter(|pair| self.open.contains(pair)).count()
    }

    fn close(&mut self, case: &[usize]) {
        let covered: Vec<ValuePair> = self.pairs(case).collect();
        for pair in &covered {
            self.open.remove(pair);
        }
    }
}

/// Returns a random number below `limit`, or 0 if `limit` is 0.
pub(crate) fn random_below(random: &mut ChaCha8Rng, limit: usize) -> usize {
    let limit = u64::try_from(limit).unwrap_or(u64::MAX);
    let number = random.next_u64().checked_rem(limit).unwrap_or_default();
    usize::try_from(number).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use chacha20::rand_core::SeedableRng;

    use super::*;

    #[test]
    fn every_pair_is_in_a_case_and_few_cases_do() {
        let sizes = vec![5, 4, 12, 3, 30];
        let mut cover = PairwiseGenerator::new(sizes.clone(), false);
        let all = cover.open_count();
        let mut random = ChaCha8Rng::seed_from_u64(7);
        let mut seen = BTreeSet::new();
        let mut cases = 0;
        while let Some(case) = cover.next(&mut random) {
            assert!(case.iter().zip(&sizes).all(|(value, size)| value < size));
            seen.extend(cover.pairs(&case).filter(|((one, a), (_, b))| *one > 0 && *a > 0 && *b > 0));
            cases += 1;
        }
        assert_eq!((seen.len(), cover.open_count()), (all, 0));
        // One by one it would be as many cases as pairs.
        assert!(cases < all, "{cases} cases for {all} pairs");
    }

    #[test]
    fn a_pair_of_twins_is_the_same_either_way() {
        let mut cover = PairwiseGenerator::new(vec![1, 2, 6, 6], true);
        // 1 × 5 twice, and 4 + 3 + 2 + 1.
        assert_eq!(cover.open_count(), 20);
        let mut random = ChaCha8Rng::seed_from_u64(7);
        while cover.next(&mut random).is_some() {}
        assert_eq!(cover.open_count(), 0);
    }

    #[test]
    fn the_smallest_block_is_covered_soon() {
        let mut cover = PairwiseGenerator::new(vec![1, 4, 4, 100, 100], false);
        let mut random = ChaCha8Rng::seed_from_u64(7);
        for _ in 0..18 {
            cover.next(&mut random);
        }
        assert!(cover.open.iter().all(|((one, _), (two, _))| (*one, *two) != (1, 2)), "all nine pairs");
    }

    #[test]
    fn the_seed_decides() {
        let cases = |seed| {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let mut cover = PairwiseGenerator::new(vec![3, 3, 3], false);
            std::iter::from_fn(|| cover.next(&mut random)).collect::<Vec<_>>()
        };
        assert_eq!(cases(1), cases(1));
        assert_ne!(cases(1), cases(2));
        assert!(cases(1).len() >= 2);
    }
}
