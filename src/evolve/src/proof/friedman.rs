//! Friedman's rank test (1937): whether several methods differ on the same blocks.

use crate::Rng;
use hms_machine::Seed;

/// With so many shuffles, a p-value of 0.05 has a standard error of 0.0015.
const SHUFFLES: u32 = 20_000;

/// The result of the test.
#[derive(Clone, Debug, PartialEq)]
pub struct Friedman {
    /// For each method, from 1 for the lowest value. Equal values share their ranks.
    pub mean_ranks: Vec<f64>,
    /// From shuffles within the blocks, since the usual chi-squared distribution needs many blocks.
    pub p: f64,
}

impl Friedman {
    /// Tests blocks, each of which has a value for every method.
    pub fn of(blocks: &[Vec<f64>]) -> Friedman {
        let mut ranks = Vec::from_iter(blocks.iter().map(|block| ranks_of(block)));
        let mean_ranks = sums(&ranks).map(|sum| sum / blocks.len() as f64).collect();
        let spread = |ranks: &[Vec<f64>]| sums(ranks).map(|sum| sum * sum).sum::<f64>();
        let observed = spread(&ranks);
        let mut rng = Rng::new(Seed(0), 0);
        // The observed order counts as one of them.
        let mut as_large = 1;
        for _ in 1..SHUFFLES {
            ranks.iter_mut().for_each(|block| rng.shuffle(block));
            as_large += u32::from(spread(&ranks) >= observed);
        }
        Friedman { mean_ranks, p: f64::from(as_large) / f64::from(SHUFFLES) }
    }
}

fn ranks_of(values: &[f64]) -> Vec<f64> {
    let rank = |value: &f64| {
        let lower = values.iter().filter(|other| *other < value).count();
        let equal = values.iter().filter(|other| *other == value).count();
        lower as f64 + (equal + 1) as f64 / 2.0
    };
    values.iter().map(rank).collect()
}

fn sums(ranks: &[Vec<f64>]) -> impl Iterator<Item = f64> {
    let methods = ranks.first().map_or(0, Vec::len);
    (0..methods).map(|method| ranks.iter().map(|block| block[method]).sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_methods_on_five_blocks_have_the_p_value_of_friedmans_table() {
        // The rank sums 6, 10 and 14 give a chi-squared of 6.4, whose exact p-value is 0.039.
        let mut blocks = vec![vec![0.1, 0.2, 0.3]; 3];
        blocks.extend([vec![5.0, 4.0, 9.0], vec![1.0, 8.0, 7.0]]);
        let test = Friedman::of(&blocks);
        assert_eq!(test.mean_ranks, [1.2, 2.0, 2.8]);
        assert!((test.p - 0.039).abs() < 0.004, "{}", test.p);
    }

    #[test]
    fn equal_methods_share_their_ranks_and_do_not_differ() {
        let test = Friedman::of(&vec![vec![1.0; 3]; 5]);
        assert_eq!(test, Friedman { mean_ranks: vec![2.0; 3], p: 1.0 });
    }
}
