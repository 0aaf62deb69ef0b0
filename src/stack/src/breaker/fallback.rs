//! Fallbacks: what a caller tries when its call failed or was refused.
//!
//! A [`Chain`] is an ordered list of steps, for example another replica, then another zone, then a
//! cached response. A [`FallbackProgress`] is the position of one call in it. A step that fails or
//! is not possible leads to the next, and every step is taken at most once, so that a call ends.
//!
//! The chain only says *what* is next. The code that carries out a step knows whether it is
//! possible (is there another zone, is the cached response fresh).

use hms_machine::{FallbackResponse, ServicePlace};

use crate::tunables::{Conflict, choices, parameters};

choices! {
    /// A way to serve a call without the replica that was meant to.
    pub enum Fallback {
        /// Nothing: the step is left out.
        None = "none",
        /// Another replica, of any zone.
        OtherReplica = "other-replica",
        /// A replica in another zone.
        OtherZone = "other-zone",
        /// The last good response, from a cache before the callee; possible for services that have
        /// one.
        Cache = "cache",
        /// The application's fallback response: the service's fixed one, or else one from its
        /// cache.
        Default = "default",
        /// A poorer response of the caller's own making, without the callee; possible for services
        /// that have a fixed response.
        Degrade = "degrade",
        /// The call waits a little and is tried again, in the hope that the callee is back.
        Queue = "queue",
    }
}

impl Fallback {
    /// The fallback response that this step gives for a service, if the service has it.
    pub(crate) fn response(self, place: &ServicePlace) -> Option<FallbackResponse> {
        if matches!(self, Fallback::Default | Fallback::Degrade) && place.defaulted {
            Some(FallbackResponse::Default)
        } else if matches!(self, Fallback::Default | Fallback::Cache) && place.cached {
            Some(FallbackResponse::Cache)
        } else {
            None
        }
    }

    /// Whether the step sends a call to the same service again, which adds load where a service may
    /// be failing for lack of capacity.
    pub const fn calls_again(self) -> bool {
        match self {
            Fallback::OtherReplica | Fallback::OtherZone => true,
            Fallback::None
            | Fallback::Cache
            | Fallback::Default
            | Fallback::Degrade
            | Fallback::Queue => false,
        }
    }
}

parameters! {
    /// Parameters of fallbacks: the chain of every service that has none of its own. Another zone
    /// comes after another replica because it costs latency. The application's fallback response
    /// comes last, and only where a service has one (`default_answer`, `cache`): a page without
    /// recommendations is better than none.
    pub struct FallbackConfiguration("fallback") {
        enabled: bool = switch(true),
            "Tries other ways when a call fails or is turned away; off: the failure goes back to \
             the caller at once.";
        first: Fallback = choice(Fallback::NAMES, "other-replica"),
            "What is tried first. Replicas and zones keep responses accurate and add load; cache, \
             default and degrade spare the callee and give poorer responses.";
        second: Fallback = choice(Fallback::NAMES, "other-zone"),
            "What is tried when the first failed.";
        third: Fallback = choice(Fallback::NAMES, "default"),
            "What is tried when the second failed. `default` is the fallback response of the \
             application: the `default_answer` of the service, or else its `cache`.";
    }
}

impl FallbackConfiguration {
    /// The chain that these parameters describe; empty if fallbacks are off.
    pub fn chain(&self) -> Chain {
        if self.enabled {
            Chain::new([self.first, self.second, self.third])
        } else {
            Chain::default()
        }
    }

    /// Rules that concern more than one parameter.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let steps = [
            ("fallback.first", self.first),
            ("fallback.second", self.second),
            ("fallback.third", self.third),
        ];
        let mut conflicts = Vec::new();
        for (later, (later_name, later_step)) in
            steps.iter().enumerate().filter(|(_, (_, step))| *step != Fallback::None)
        {
            for (name, step) in &steps[..later] {
                if step != later_step {
                    continue;
                }
                let message = format!(
                    "{name} and {later_name} are both \"{}\": a step that failed is not tried \
                     again",
                    step.name()
                );
                conflicts.push(Conflict { names: [name, later_name], message });
            }
        }
        conflicts
    }
}

/// What to try, in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chain {
    steps: [Fallback; Chain::LONGEST],
}

/// Nothing to try.
impl Default for Chain {
    fn default() -> Self {
        Chain { steps: [Fallback::None; Chain::LONGEST] }
    }
}

impl Chain {
    /// Most steps of a chain. More ways than three to serve one call multiply the load of a
    /// failing service.
    pub const LONGEST: usize = 3;

    /// A chain of these steps; what is left out or comes twice is dropped.
    pub fn new(steps: [Fallback; Chain::LONGEST]) -> Self {
        let mut chain = Chain::default();
        let mut kept = 0;
        for step in steps {
            if step != Fallback::None && !chain.steps[..kept].contains(&step) {
                chain.steps[kept] = step;
                kept += 1;
            }
        }
        chain
    }

    /// The steps.
    pub fn steps(&self) -> impl Iterator<Item = Fallback> + '_ {
        self.steps.iter().copied().take_while(|step| *step != Fallback::None)
    }
}

/// Where a call stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FallbackProgress {
    /// The call itself, as it was meant.
    #[default]
    Call,
    /// The step at this position of the chain.
    Step(usize),
    /// All has failed.
    Exhausted,
}

impl FallbackProgress {
    /// What is under way failed, or cannot be done: what to try next. `None` once everything has
    /// failed, and from then on.
    pub fn next(&mut self, chain: &Chain) -> Option<Fallback> {
        let position = match *self {
            FallbackProgress::Call => 0,
            FallbackProgress::Step(position) => position + 1,
            FallbackProgress::Exhausted => return None,
        };
        let step = chain.steps().nth(position);
        *self = if step.is_some() {
            FallbackProgress::Step(position)
        } else {
            FallbackProgress::Exhausted
        };
        step
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn any_step() -> impl Strategy<Value = Fallback> {
        proptest::sample::select(Fallback::NAMES)
            .prop_map(|name| Fallback::named(name).expect("one of the names"))
    }

    fn pursued(chain: &Chain) -> Vec<Fallback> {
        let mut progress = FallbackProgress::default();
        std::iter::from_fn(|| progress.next(chain)).collect()
    }

    #[test]
    fn steps_are_tried_in_order_and_then_nothing_ever_again() {
        let chain =
            FallbackConfiguration { third: Fallback::Degrade, ..FallbackConfiguration::default() }
                .chain();
        let mut progress = FallbackProgress::default();
        let tried = [(); 5].map(|()| progress.next(&chain));
        let expected = [Fallback::OtherReplica, Fallback::OtherZone, Fallback::Degrade].map(Some);
        assert_eq!(tried[..3], expected);
        assert_eq!(tried[3..], [None, None]);
        assert_eq!(progress, FallbackProgress::Exhausted);
    }

    #[test]
    fn nothing_is_tried_when_fallbacks_are_off() {
        let on = FallbackConfiguration::default();
        let off = FallbackConfiguration { enabled: false, ..on };
        assert_eq!((pursued(&on.chain()).len(), pursued(&off.chain()).len()), (3, 0));
    }

    #[test]
    fn a_step_that_comes_twice_is_a_conflict_and_one_behind_a_fallback_that_not_every_service_has_is_none()
     {
        let conflicts = |first, second, third| -> Vec<[&'static str; 2]> {
            let configuration =
                FallbackConfiguration { first, second, third, ..FallbackConfiguration::default() };
            configuration.conflicts().into_iter().map(|conflict| conflict.names).collect()
        };
        assert!(FallbackConfiguration::default().conflicts().is_empty());
        assert!(conflicts(Fallback::None, Fallback::None, Fallback::None).is_empty());
        assert!(conflicts(Fallback::Default, Fallback::None, Fallback::Queue).is_empty());
        assert_eq!(
            conflicts(Fallback::Default, Fallback::None, Fallback::Default),
            [["fallback.first", "fallback.third"]]
        );
        assert_eq!(
            conflicts(Fallback::None, Fallback::Cache, Fallback::Cache),
            [["fallback.second", "fallback.third"]]
        );
    }

    proptest! {
        #[test]
        fn a_pursuit_takes_each_step_once(steps in [any_step(), any_step(), any_step()]) {
            let tried = pursued(&Chain::new(steps));
            for (position, step) in tried.iter().enumerate() {
                prop_assert!(steps.contains(step) && *step != Fallback::None);
                prop_assert!(!tried[..position].contains(step));
            }
            // What adds load to a failing service stays bounded.
            prop_assert!(tried.iter().filter(|step| step.calls_again()).count() <= 2);
            let wanted = steps.iter().any(|step| *step != Fallback::None);
            prop_assert_eq!(wanted, !tried.is_empty());
        }
    }
}
