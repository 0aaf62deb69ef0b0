//! The decisions of Kubernetes' controllers during a release: which pods to delete and to create.
//!
//! Sources: `rolling.go`, `recreate.go` and `ResolveFenceposts` in `pkg/controller/deployment`.
//! Terminating pods count neither as available nor towards the surge, and nothing is rolled back.

use hms_scenario::model::{Amount, Strategy};

/// The state of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Absent,
    Unready,
    Ready,
}

/// The pods of one replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    pub(crate) old: Status,
    pub(crate) new: Status,
    /// Whether a deleted pod still has its process.
    pub(crate) is_terminating: bool,
}

/// Positions of slots.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) delete_old: Vec<usize>,
    pub(crate) create_new: Vec<usize>,
}

/// The surge and the unavailable pods that a strategy allows.
fn limits(strategy: Strategy, replicas: usize) -> (usize, usize) {
    let hundredths = |amount| match amount {
        Amount::Pods(pods) => 100 * pods as usize,
        Amount::Percent(percent) => percent as usize * replicas,
    };
    match strategy {
        Strategy::Recreate => (0, replicas),
        Strategy::StatefulSet => (0, 1),
        Strategy::RollingUpdate { max_surge, max_unavailable } => {
            match (hundredths(max_surge).div_ceil(100), hundredths(max_unavailable) / 100) {
                (0, 0) => (0, 1),
                limits => limits,
            }
        }
    }
}

/// What the controller does next.
pub(crate) fn step(strategy: Strategy, slots: &[Slot]) -> Step {
    let (surge, unavailable) = limits(strategy, slots.len());
    let those =
        |is: fn(&Slot) -> bool| Vec::from_iter((0..slots.len()).filter(|at| is(&slots[*at])));

    let mut delete_old = those(|slot| slot.old != Status::Absent);
    let old = delete_old.len();
    let ready = those(|slot| slot.new == Status::Ready).len();
    delete_old.sort_by_key(|at| (slots[*at].old, slots[*at].new == Status::Absent));
    delete_old.truncate((old + ready + unavailable).saturating_sub(slots.len()));

    let mut create_new = those(|slot| slot.new == Status::Absent);
    let room = (create_new.len() + surge + delete_old.len()).saturating_sub(old);
    create_new.sort_by_key(|at| (!delete_old.contains(at), slots[*at].old));
    create_new.truncate(room);
    let has_ended = |slot: &Slot| slot.old == Status::Absent && !slot.is_terminating;
    match strategy {
        Strategy::Recreate if !slots.iter().all(has_ended) => create_new.clear(),
        Strategy::StatefulSet => create_new.retain(|at| has_ended(&slots[*at])),
        Strategy::Recreate | Strategy::RollingUpdate { .. } => {}
    }
    Step { delete_old, create_new }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: Strategy = Strategy::RollingUpdate {
        max_surge: Amount::Percent(25),
        max_unavailable: Amount::Percent(25),
    };
    const OLD: Slot = Slot { old: Status::Ready, new: Status::Absent, is_terminating: false };

    /// The example in `reconcileOldReplicaSets`.
    #[test]
    fn ten_replicas_become_eight_old_and_five_new_and_stay_so_while_none_gets_ready() {
        let mut slots = [OLD; 10];
        let Step { delete_old, create_new } = step(DEFAULT, &slots);
        assert_eq!((delete_old.len(), create_new.len()), (2, 5));
        delete_old.iter().for_each(|at| slots[*at].old = Status::Absent);
        create_new.iter().for_each(|at| slots[*at].new = Status::Unready);
        slots[9].old = Status::Unready;
        assert_eq!(step(DEFAULT, &slots), Step { delete_old: vec![], create_new: vec![] });
        slots[0].new = Status::Ready;
        assert_eq!(step(DEFAULT, &slots), Step { delete_old: vec![9], create_new: vec![9] });
    }

    #[test]
    fn up_to_three_replicas_keep_their_capacity() {
        assert_eq!([1, 3, 4].map(|replicas| limits(DEFAULT, replicas)), [(1, 0), (1, 0), (1, 1)]);
    }
}
