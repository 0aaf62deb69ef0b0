//! The sizes at which a search of a large system runs its steps.
//!
//! | step | size |
//! |---|---|
//! | generations (2,000 trials), stress test, `Find out`, weak points | A *scaled model* with as few as 20 requests a second and about the same utilization: requests and timeouts take longer, and there are fewer workers. |
//! | the choice, the shares of the gain, the tests of the gate, the figures of a front | Up to five times that load. Counts and limits are tried at other values, since they scale badly. |
//! | the verdict, and collapses that a scaled model has shown | Full size: 15 to 144 episodes, or 12 to 48 seeds of your own faults, and two seeds of each other condition. |
//!
//! The gain in the choice decides how many cases the verdict gets; the time estimate assumes the
//! fewest. `--minutes` may lower them to 12. At least 36 held-out episodes are watched for harm:
//! those that the verdict leaves run at the size of the choice.

use hms_inputs::Inputs;
use hms_study::outcomes::Size;

/// The survivors meet at most so many times the requests of the generations.
const GROWTH_MAX: u32 = 5;

/// The size of each step. By default all are whole.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Sizes {
    /// Of the generations, the attacks and the choice.
    pub(crate) search: Size,
    /// Of the race of the survivors.
    pub(crate) survivors: Size,
    /// Of the verdict, which has all requests.
    pub(crate) verdict: Size,
}

impl Sizes {
    pub(crate) fn of(inputs: &Inputs) -> Sizes {
        let Size::OneIn(divisor) = Size::for_screening(inputs) else { return Sizes::default() };
        // The square root, rounded up, lies halfway to the full size on a logarithmic scale.
        let halfway = (divisor - 1).isqrt() + 1;
        Sizes {
            search: Size::OneIn(divisor),
            survivors: Size::OneIn(halfway.max(divisor.div_ceil(GROWTH_MAX))),
            verdict: Size::OneIn(1),
        }
    }

    /// In their order.
    pub(crate) fn all(self) -> [Size; 3] {
        [self.search, self.survivors, self.verdict]
    }

    pub(crate) fn are_scaled(self) -> bool {
        self != Sizes::default()
    }

    /// What a reader of the result must know.
    pub(crate) fn note(self) -> Option<String> {
        self.are_scaled().then(|| {
            format!(
                "The verdict and its table are from the full size. All else, also the stress test, is \
                 from scaled models with 1/{} and 1/{} of the requests; --full-size does without them.",
                self.search.divisor(),
                self.survivors.divisor()
            )
        })
    }
}
