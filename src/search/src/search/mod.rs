//! The steps of a search, without its folder. `tuning` runs them, and `analysis` repeats some.
//!
//! | module | job |
//! |---|---|
//! | `request`, `stated`, `problem` | flags or a campaign, and the problem that both state |
//! | `conditions`, `seeds` | the scenario without faults, with a few errors, and at higher load; the sample of episodes |
//! | `criteria`, `scoring`, `trials`, `rating` | what is measured, the constraints and prices, and the ranking of candidates |
//! | `blame`, `variation`, `generations` | the evolutionary search, on search seeds |
//! | `attack` | other faults under which the leader is worse than the baseline |
//! | `choice`, `front` | the winner, its fewest changes and the Pareto front, on validation seeds |
//! | `survivors` | after a search on a scaled model: the race at a larger size, and the number of held-out cases |
//! | `verdict`, `recovery` | the comparison with the baseline, on held-out seeds |
//! | `family`, `sensitivity`, `weak_points`, `evidence` | what the result adds where values and faults are assumed |

pub(crate) mod attack;
pub(crate) mod blame;
pub(crate) mod choice;
pub(crate) mod conditions;
pub(crate) mod criteria;
pub(crate) mod evidence;
pub(crate) mod family;
pub(crate) mod front;
pub(crate) mod generations;
pub(crate) mod problem;
pub(crate) mod rating;
pub(crate) mod recovery;
pub(crate) mod request;
pub(crate) mod scoring;
pub(crate) mod seeds;
pub(crate) mod sensitivity;
pub(crate) mod stated;
pub(crate) mod survivors;
pub(crate) mod trials;
pub(crate) mod variation;
pub(crate) mod verdict;
pub(crate) mod weak_points;
