//! Look-aside caches, and the pairs of calls that read through them.

use std::collections::BTreeSet;

use hms_machine::Ratio;

use super::Resolver;
use crate::file::{self, FanOut};
use crate::model::family::times::{callees_first, operation_rates};
use crate::model::{self, Arrivals, CacheStep, CallMode, Scenario};
use crate::place::Place;
use crate::problem::Problem;

/// Assumed response time for the rate of a closed load, in s.
const RESPONSE_TIME: f64 = 0.01;

impl Resolver<'_> {
    pub(super) fn look_aside(
        &mut self,
        cache: &file::LookAside,
        place: &Place,
    ) -> model::LookAside {
        self.positive(cache.ttl, &place.key("ttl"));
        model::LookAside { keys: cache.keys, ttl: cache.ttl.0, warm_share: 0.0 }
    }

    /// Each call with `on_miss` needs a cache, and each cache such a call.
    pub(super) fn check_caches(&mut self, services: &[file::Service], list: &Place) {
        let caches = services.iter().filter(|service| service.look_aside.is_some());
        let caches: BTreeSet<_> = caches.map(|cache| &cache.name).collect();
        let mut unread = caches.clone();
        for (index, service) in services.iter().enumerate() {
            let place = list.index(index);
            let of_operations = service.operation.iter().enumerate().map(|(index, operation)| {
                (&operation.call, operation.fan_out, place.key("operation").index(index))
            });
            for (calls, fan_out, owner) in
                of_operations.chain([(&service.call, None, place.clone())])
            {
                let fan_out = fan_out.unwrap_or(service.fan_out);
                for (index, fill) in calls.iter().enumerate().filter(|(_, call)| call.on_miss) {
                    let lookup =
                        calls[..index].last().filter(|call| caches.contains(&call.service));
                    if let Some(lookup) = lookup {
                        unread.remove(&lookup.service);
                    }
                    if let Some(problem) = problem_of_read(lookup, fill, fan_out) {
                        self.blame(&owner.key("call").index(index).key("on_miss"), problem);
                    }
                }
            }
        }
        for (index, service) in services.iter().enumerate() {
            if unread.contains(&service.name) {
                let problem =
                    Problem::new("", "`look_aside` has no effect: no call follows a miss")
                        .help("below the call to this cache, add one with `on_miss = true`");
                self.blame(&list.index(index).key("look_aside"), problem);
            }
        }
    }
}

fn problem_of_read(
    lookup: Option<&file::Call>,
    fill: &file::Call,
    fan_out: FanOut,
) -> Option<Problem> {
    let is_single = |call: &file::Call| call.stage.is_none() && !call.r#async && call.count == 1;
    let (message, help) = match lookup {
        None => (
            "`on_miss` needs a call to a cache directly above it",
            "call a service with `look_aside = { keys = 10000, ttl = \"60s\" }` first",
        ),
        Some(lookup) if lookup.on_miss => (
            "the call above has `on_miss` too",
            "let a service of its own read through the second cache",
        ),
        Some(lookup) if !is_single(lookup) || !is_single(fill) || fan_out == FanOut::Parallel => (
            "a lookup and the call after its miss are made once, one after the other",
            "remove `stage`, `async` and `count` from both calls, and `fan_out` from their caller",
        ),
        Some(_) if fill.chance.0 != Ratio::ONE => (
            "`chance` has no effect: the call is made after each miss",
            "move `chance` to the call to the cache",
        ),
        Some(_) => return None,
    };
    Some(Problem::new("", message).help(help))
}

/// Marks the lookups of a valid scenario, and estimates the hit rates.
pub(super) fn complete(scenario: &mut Scenario) {
    // A cache can stand behind the misses of another, so each round settles at least one more.
    for _ in 0..scenario.services.iter().filter(|service| service.look_aside.is_some()).count() {
        let lookups = lookup_rates(scenario);
        for index in callees_first(&scenario.services) {
            if let Some(cache) = &mut scenario.services[index].look_aside {
                cache.warm_share = cache.hit_rate(lookups[index]);
            }
            let mut operations = std::mem::take(&mut scenario.services[index].operations);
            for calls in
                operations.iter_mut().flat_map(|operation| operation.calls.chunk_by_mut(is_read))
            {
                let [lookup, fill] = calls else { continue };
                let cache = scenario.services[lookup.service.index()].look_aside;
                let misses = cache.map_or(1.0, |cache| 1.0 - cache.warm_share);
                lookup.cache_step = Some(CacheStep::Lookup);
                lookup.mode = CallMode::Optional;
                fill.chance = Ratio::new(lookup.chance.get() * misses).unwrap_or(Ratio::ONE);
            }
            scenario.services[index].operations = operations;
        }
    }
}

fn is_read(_lookup: &model::Call, next: &model::Call) -> bool {
    next.cache_step == Some(CacheStep::Fill)
}

/// Lookups per second at each service, averaged over the run.
fn lookup_rates(scenario: &Scenario) -> Vec<f64> {
    let rates = operation_rates(scenario, |load| {
        let Arrivals::Closed { clients, think } = &load.arrivals else { return 0.0 };
        f64::from(*clients) / (think.mean() / 1e9 + RESPONSE_TIME)
    });
    let mut lookups = vec![0.0; rates.len()];
    let operations = scenario.services.iter().flat_map(|service| &service.operations);
    for (operation, rate) in operations.zip(rates.iter().flatten()) {
        for calls in operation.calls.chunk_by(is_read) {
            if let [lookup, _] = calls {
                lookups[lookup.service.index()] += rate * lookup.chance.get();
            }
        }
    }
    lookups
}
