//! A judge that watches a canary while requests arrive.
//!
//! The judge is a sequential rank test: it multiplies likelihood ratios in blocks of 100 samples
//! per side, and Ville's inequality bounds its error. It compares only simultaneous requests, so
//! load changes do not mislead it, and it discounts requests that are correlated in the baseline.
//! The usual Mann-Whitney rule (Kayenta's) passes a canary of which 7 samples in 10 are a hundred
//! times worse.
//!
//! # Limits
//!
//! - A pause of one host that outlasts a block looks like a difference. Use larger blocks, or
//!   several hosts per side.
//! - One failed or very slow request delays a good canary by up to 10 blocks.
//! - Harm below `harm` can pass if the baseline has the same kind, or if it has not occurred yet.

use std::collections::VecDeque;
use std::fmt;

use crate::evidence::{Growing, Pooled, Statistics, ln_mean, reduced, total};
use crate::extremes::Extremes;
use crate::noise::Noise;
use crate::reasons::{Reason, explain};
use crate::settings::{Sample, Settings, Unsuitable};

/// Blocks of one side's samples that may wait for the other side. The oldest are dropped, so that
/// only simultaneous requests are compared.
const WAITING_BLOCKS: usize = 10;

/// Newest samples of each side that figures in reasons, and the noise of the baseline, are taken
/// from, in blocks.
const RECENT_BLOCKS: usize = 10;

/// How many times as strong, in logarithms, the expected evidence of harm must be as what decides.
/// With four, harm of that size is missed in about 1 % of all cases.
const POWER: f64 = 4.0;

/// Whose sample it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// A host without the change.
    Baseline,
    /// A host with it.
    Canary,
}

/// The result of canary analysis so far.
#[derive(Clone, Debug, PartialEq)]
pub enum CanaryVerdict {
    /// There was too little traffic, or the canary looks worse and more traffic has to tell.
    /// Failures and far worse values of which the baseline has none look worse, however rare they
    /// are.
    Inconclusive {
        /// Share of the required traffic that has arrived, from 0 to 1. At 1, traffic suffices, but
        /// the canary looks worse and needs more samples.
        traffic: f64,
    },
    /// It is not worse, and harm would have been noticed. Later samples can still show that it is.
    Sound,
    /// It is worse in these things. This is final.
    Worse(Vec<Reason>),
}

/// Compares the samples of a canary with those of a baseline that was started at the same time.
///
/// Samples of both sides are compared block by block, each with those that arrived at the same
/// time, so a load that changes misleads nobody. The promise holds for the whole life of the judge,
/// however often its verdict is read: a canary that is no worse than tolerated is called worse with
/// a probability of at most [`Settings::error`]. That is exact for independent samples. Where
/// samples in a row of the baseline share their fate, as during a pause, they count as fewer; a
/// pause of one side that lasts for whole blocks still looks like a difference.
#[derive(Clone, Debug)]
pub struct Judge {
    settings: Settings,
    waiting: [VecDeque<f64>; 2],
    recent: [VecDeque<f64>; 2],
    /// For each direction that is judged.
    growing: Vec<Growing>,
    /// For each direction, too: what is known of the baseline's past.
    noise: Vec<Noise>,
    blocks: f64,
    /// What would be known if [`Settings::harm`] of the canary's requests failed beside those that
    /// fail anyway.
    if_harmed: Growing,
    /// Failures of that kind which make up less than one request of the last block.
    owed: f64,
    extremes: Extremes,
    worse: Option<Vec<Reason>>,
}

impl Judge {
    /// A judge that has seen nothing.
    ///
    /// # Errors
    /// If a setting is out of its range.
    pub fn new(settings: Settings) -> Result<Judge, Unsuitable> {
        settings.check()?;
        let growing = settings.signs().iter().map(|_| Growing::new()).collect();
        let noise = settings.signs().iter().map(|_| Noise::UNKNOWN).collect();
        let queues = || [VecDeque::new(), VecDeque::new()];
        let (waiting, recent) = (queues(), queues());
        let extremes = Extremes::new(&settings);
        Ok(Judge {
            settings,
            waiting,
            recent,
            growing,
            noise,
            blocks: 0.0,
            if_harmed: Growing::new(),
            owed: 0.0,
            extremes,
            worse: None,
        })
    }

    /// Adds a sample, and returns whether the verdict may have changed. Samples of the two sides
    /// may arrive in any order and number.
    pub fn observe(&mut self, side: Side, sample: Sample) -> bool {
        if self.worse.is_some() {
            return false;
        }

        let block = self.settings.block;
        let index = match side {
            Side::Baseline => 0,
            Side::Canary => 1,
        };
        push(&mut self.waiting[index], sample.number(), WAITING_BLOCKS * block);
        push(&mut self.recent[index], sample.number(), RECENT_BLOCKS * block);

        // When a block is complete depends on numbers of samples only, never on their values:
        // anything else would bias it.
        let complete = self.waiting.iter().all(|waiting| waiting.len() >= block);
        if complete {
            let [baseline, canary] =
                [0, 1].map(|side| self.waiting[side].drain(..).collect::<Vec<_>>());
            self.compare(&baseline, &canary);
        }
        complete
    }

    /// The verdict on the samples so far.
    pub fn verdict(&self) -> CanaryVerdict {
        if let Some(reasons) = &self.worse {
            return CanaryVerdict::Worse(reasons.clone());
        }

        // Traffic suffices once a canary with the stated harm would most likely have been caught.
        let traffic = (total(&self.if_harmed.evidence()) / (POWER * self.needed())).clamp(0.0, 1.0);
        let looks_worse = self.evidence() >= self.needed() / 2.0 || self.extremes.are_suspicious();
        if traffic >= 1.0 && !looks_worse {
            CanaryVerdict::Sound
        } else {
            CanaryVerdict::Inconclusive { traffic }
        }
    }

    /// Whether the canary was found to be worse.
    pub fn is_worse(&self) -> bool {
        self.worse.is_some()
    }

    /// The threshold of the test: the log evidence at which the canary is called worse.
    fn needed(&self) -> f64 {
        -libm::log(self.settings.error.get())
    }

    fn evidence(&self) -> f64 {
        ln_mean(self.growing.iter().map(|growing| total(&growing.evidence())))
    }

    /// Adds one block to the evidence, and calls the canary worse if that reaches the threshold.
    fn compare(&mut self, baseline: &[f64], canary: &[f64]) {
        for ((growing, noise), sign) in
            self.growing.iter_mut().zip(&self.noise).zip(self.settings.signs())
        {
            let pooled = Pooled::new(baseline, canary, *sign, self.settings.tolerance);
            let statistics =
                Statistics::new(baseline.len(), canary.len(), pooled.failed(), &self.settings);
            growing.add(&reduced(statistics.of(&pooled.order()), *noise));
        }

        self.add_hypothetical_harm(baseline, canary.len());
        self.extremes.add(baseline, canary, &self.settings);
        self.blocks += 1.0;

        let past = self.recent[0].make_contiguous();
        for (noise, sign) in self.noise.iter_mut().zip(self.settings.signs()) {
            *noise = Noise::of(past, *sign, self.settings.block, self.blocks);
        }

        let needed = self.needed();
        if self.evidence() >= needed {
            let strongest = self
                .growing
                .iter()
                .map(Growing::evidence)
                .max_by(|one, other| total(one).total_cmp(&total(other)));
            let evidence = strongest.expect("at least one direction is judged");
            let [baseline, canary] =
                self.recent.each_mut().map(|recent| &*recent.make_contiguous());
            self.worse = Some(explain(baseline, canary, &evidence, needed, &self.settings));
        }
    }

    /// Adds a block in which the canary fails as often as the baseline, and beyond that as often as
    /// [`Settings::harm`] says.
    fn add_hypothetical_harm(&mut self, baseline: &[f64], canary: usize) {
        let failed = baseline.iter().filter(|value| value.is_infinite()).count();
        self.owed +=
            canary as f64 * (self.settings.harm.get() + failed as f64 / baseline.len() as f64);
        let whole = (self.owed as usize).min(canary);
        self.owed = (self.owed - whole as f64).min(canary as f64);
        let statistics = Statistics::new(baseline.len(), canary, failed + whole, &self.settings);
        self.if_harmed.add(&reduced(statistics.of_failures(whole), self.noise[0]));
    }
}

fn push(queue: &mut VecDeque<f64>, value: f64, most: usize) {
    if queue.len() == most {
        queue.pop_front();
    }
    queue.push_back(value);
}

impl fmt::Display for CanaryVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CanaryVerdict::Inconclusive { traffic } if *traffic < 1.0 => {
                write!(
                    f,
                    "inconclusive: {:.0} % of the traffic needed",
                    libm::floor(100.0 * traffic)
                )
            }
            CanaryVerdict::Inconclusive { .. } => {
                f.write_str("inconclusive: it looks worse, and more traffic has to tell")
            }
            CanaryVerdict::Sound => f.write_str("sound"),
            CanaryVerdict::Worse(reasons) => {
                let reasons: Vec<String> = reasons.iter().map(ToString::to_string).collect();
                write!(f, "worse: {}", reasons.join("; "))
            }
        }
    }
}
