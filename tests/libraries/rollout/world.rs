//! Hosts that serve requests, lose orders and have documents.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::{Duration, Instant, NodeId, Purpose, Seed, Streams};
use hms_rollout::{
    Effect, History, Holding, Note, Parameter, Range, Releases, RollbackCause, RolloutPlan, Sample,
    Schema, Value, Values, Version,
};

const LATENCY: Purpose = Purpose::named("rollout-tests/latency");

/// Time between the requests of a host.
const STEP: Duration = Duration::from_millis(25);

pub(crate) fn note() -> Note {
    Note { at: Instant::ZERO, author: "ann".to_owned(), reason: "test".to_owned() }
}

pub(crate) fn delay(delay: i64) -> BTreeMap<String, Option<Value>> {
    BTreeMap::from([("delay".to_owned(), Some(Value::Integer(delay)))])
}

/// Six hosts in two zones. Requests take as many ms as the document's `delay`, and up to twice
/// that.
pub(crate) struct World {
    pub(crate) now: Instant,
    pub(crate) releases: Releases,
    pub(crate) holding: BTreeMap<NodeId, Holding>,
    /// Hosts that no order reaches.
    pub(crate) cut: BTreeSet<NodeId>,
    /// Hosts that get no requests.
    pub(crate) idle: BTreeSet<NodeId>,
    /// Hosts on which the service does not start with a delay of 13.
    pub(crate) superstitious: bool,
    /// Added to the latency of version 2, for each second since the start.
    pub(crate) poison: f64,
    pub(crate) orders: Vec<Effect>,
    pub(crate) requests: u64,
}

impl World {
    /// Every host has version 1, with a delay of 10. Version 2 has `next`.
    pub(crate) fn new(next: i64) -> World {
        let parameter = Parameter {
            name: "delay".to_owned(),
            range: Range::Integer(1, 1_000),
            default: Value::Integer(10),
            critical: false,
        };
        let schema = Schema::new([parameter], vec![]).unwrap();
        let mut releases =
            Releases::new(History::begin(schema, Values::new(), note()).unwrap(), Version(1))
                .unwrap();
        releases.edit(Version(1), delay(next), note()).unwrap();
        World {
            now: Instant::ZERO,
            releases,
            holding: (0..6).map(|host| (NodeId(host), Holding(Version(1)))).collect(),
            cut: BTreeSet::new(),
            idle: BTreeSet::new(),
            superstitious: false,
            poison: 0.0,
            orders: Vec::new(),
            requests: 0,
        }
    }

    /// From the deployed version to `to`: a minute for each wave, two after the last.
    pub(crate) fn plan(&self, to: Version) -> RolloutPlan {
        let zones = [
            ("west".to_owned(), [0, 1, 2].map(NodeId).to_vec()),
            ("east".to_owned(), [3, 4, 5].map(NodeId).to_vec()),
        ];
        let plan = RolloutPlan::across_zones(
            self.releases.deployed(),
            to,
            &zones,
            Duration::from_secs(60),
        )
        .unwrap();
        RolloutPlan { watch: Duration::from_secs(120), patience: Duration::from_secs(60), ..plan }
    }

    pub(crate) fn delay_of(&self, version: Version) -> i64 {
        World::delay_in(&self.releases, version)
    }

    pub(crate) fn delay_in(releases: &Releases, version: Version) -> i64 {
        let history = releases.history();
        let values = history.schema().complete(&history.get(version).unwrap().values);
        let Value::Integer(delay) = values["delay"] else { unreachable!() };
        delay
    }

    /// Carries out what is ordered.
    pub(crate) fn carry_out_effects(&mut self) {
        while let Some(effect) = self.releases.poll() {
            self.orders.push(effect.clone());
            let (Effect::Apply { host, version } | Effect::Restart { host, version }) = effect
            else {
                continue;
            };
            if self.cut.contains(&host) {
                continue;
            }
            self.holding.get_mut(&host).unwrap().accept(version).unwrap();
            if self.superstitious && self.delay_of(version) == 13 {
                self.releases.failed(self.now, host, "the service exits with 1");
            } else {
                self.releases.confirmed(self.now, host, version);
            }
        }
    }

    /// Serves requests and does what is due, until the rollout has ended or `limit` is over.
    pub(crate) fn run(&mut self, limit: Duration) {
        let until = self.now + limit;
        let streams = Streams::new(Seed(3));
        self.carry_out_effects();
        while self.releases.stage().is_some() && self.now < until {
            self.now += STEP;
            for (host, holding) in self.holding.clone() {
                if self.idle.contains(&host) {
                    continue;
                }
                self.requests += 1;
                let poison = if holding.0 == Version(2) {
                    self.poison * self.now.as_secs_f64()
                } else {
                    0.0
                };
                let uniform = streams.draw(LATENCY, u64::from(host.0), self.requests).uniform();
                let latency = self.delay_of(holding.0) as f64 * (1.0 + uniform) + poison;
                self.releases.observe(self.now, host, Sample::Value(latency));
            }
            if self.releases.deadline().is_some_and(|deadline| deadline <= self.now) {
                self.releases.tick(self.now);
            }
            self.carry_out_effects();
        }
    }

    /// The delay of every host, in order.
    pub(crate) fn delays(&self) -> Vec<i64> {
        self.holding.values().map(|holding| self.delay_of(holding.0)).collect()
    }

    /// Why the last rollout was undone.
    #[track_caller]
    pub(crate) fn cause(&self) -> &RollbackCause {
        match self.orders.last() {
            Some(Effect::RolledBack(_, cause)) => cause,
            other => panic!("not rolled back: {other:?}"),
        }
    }
}
