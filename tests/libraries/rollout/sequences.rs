//! Random sequences of changes, while orders get lost or late, hosts fail and somebody cleans up.

use std::collections::BTreeMap;

use hms_machine::{Draw, Duration, Instant, NodeId, Purpose, Seed, Streams};
use hms_rollout::{Effect, Holding, Releases, RolloutPlan, Silence, Version};

use crate::rollout::world::{World, delay, note};

const SEQUENCES: Purpose = Purpose::named("rollout-tests/sequences");

/// What is known outside of the crate.
struct Sequence {
    now: Instant,
    releases: Releases,
    /// The document of every version, also of those forgotten.
    documents: BTreeMap<Version, i64>,
    hosts: BTreeMap<NodeId, Holding>,
    /// Orders under way, which arrive in any order.
    orders: Vec<(NodeId, Version)>,
    /// Hosts that change and have not confirmed.
    changing: BTreeMap<NodeId, Version>,
    /// How many may do so at a time.
    max_unavailable: usize,
    rolled_back: u32,
}

impl Sequence {
    fn take_effects(&mut self) {
        for revision in self.releases.history().revisions() {
            self.documents
                .entry(revision.version)
                .or_insert_with(|| World::delay_in(&self.releases, revision.version));
        }
        while let Some(effect) = self.releases.poll() {
            match effect {
                Effect::Apply { host, version } => {
                    self.changing.insert(host, version);
                    self.orders.push((host, version));
                    assert!(
                        self.changing.len() <= self.max_unavailable,
                        "{:?} change at a time",
                        self.changing
                    );
                }
                Effect::Restart { host, version } => self.orders.push((host, version)),
                Effect::Finished(_) => self.max_unavailable = 2,
                Effect::RolledBack(..) => {
                    (self.max_unavailable, self.rolled_back) = (2, self.rolled_back + 1)
                }
            }
        }
    }

    fn deliver(&mut self, draw: &mut Draw) {
        if self.orders.is_empty() {
            return;
        }
        let (host, version) =
            self.orders.swap_remove(draw.below(self.orders.len() as u64) as usize);
        if self.hosts.get_mut(&host).unwrap().accept(version).is_ok() {
            if self.changing.get(&host) == Some(&version) {
                self.changing.remove(&host);
            }
            self.releases.confirmed(self.now, host, version);
        }
    }

    fn act(&mut self, draw: &mut Draw, plan: &RolloutPlan) {
        let newest = self.releases.history().newest().version;
        match draw.below(20) {
            0..8 => self.deliver(draw),
            8 if !self.orders.is_empty() => drop(self.orders.pop()),
            9 => self.releases.failed(self.now, NodeId(draw.below(6) as u32), "it does not start"),
            10 if draw.below(4) == 0 => self.releases.stop(self.now),
            11 => drop(self.releases.clean_up(draw.below(3) as usize)),
            12 => drop(self.releases.edit(newest, delay(1 + draw.below(900) as i64), note())),
            13 | 14 => {
                let silence = if draw.below(2) == 0 { Silence::GoOn } else { Silence::RollBack };
                drop(self.releases.start(
                    self.now,
                    RolloutPlan {
                        from: self.releases.deployed(),
                        to: newest,
                        silence,
                        ..plan.clone()
                    },
                ));
            }
            15 if draw.below(10) == 0 => {
                // The owner is lost. What it had on its disk is the history and the deployed
                // version.
                self.releases =
                    Releases::new(self.releases.history().clone(), self.releases.deployed())
                        .unwrap();
                self.changing.clear();
                self.max_unavailable = 10;
                self.releases.recover(self.now, self.hosts.keys().copied()).unwrap();
            }
            _ => self.wait(),
        }
        self.take_effects();
    }

    fn wait(&mut self) {
        if let Some(deadline) = self.releases.deadline() {
            self.now = self.now.max(deadline);
            self.releases.tick(self.now);
        }
    }
}

#[test]
fn after_any_sequence_of_changes_and_faults_all_hosts_have_one_document_and_every_rollback_succeeded()
 {
    let streams = Streams::new(Seed(4));
    let mut rolled_back = 0;
    for number in 0..1_000 {
        let mut draw = streams.draw(SEQUENCES, number, 0);
        let world = World::new(9);
        let plan = RolloutPlan {
            abreast: 2,
            confirmation: Duration::from_secs(5),
            ..world.plan(Version(2))
        };
        let (documents, orders, changing) = (BTreeMap::new(), Vec::new(), BTreeMap::new());
        let hosts = world.holding;
        let mut sequence = Sequence {
            now: Instant::ZERO,
            releases: world.releases,
            documents,
            hosts,
            orders,
            changing,
            max_unavailable: 2,
            rolled_back: 0,
        };
        for _ in 0..150 {
            sequence.act(&mut draw, &plan);
        }
        // From here on nothing gets lost, and nobody wants anything new.
        for _ in 0..2_000 {
            if sequence.releases.stage().is_none() && sequence.orders.is_empty() {
                break;
            }
            if sequence.orders.is_empty() {
                sequence.wait()
            } else {
                sequence.deliver(&mut draw)
            }
            sequence.take_effects();
        }
        assert_eq!(sequence.releases.stage(), None, "sequence {number} does not end");
        let deployed = sequence.documents[&sequence.releases.deployed()];
        let delays: Vec<i64> =
            sequence.hosts.values().map(|holding| sequence.documents[&holding.0]).collect();
        assert_eq!(delays, [deployed; 6], "sequence {number}");
        rolled_back += sequence.rolled_back;
    }
    println!("{rolled_back} rollbacks in 1,000 sequences");
    assert!(rolled_back > 500, "{rolled_back}");
}
