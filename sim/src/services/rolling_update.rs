//! The decisions of Kubernetes' controllers during a release: which pods to delete and to create.
//!
//! Sources: `rolling.go`, `recreate.go` and `stateful_set_control.go` in `pkg/controller`.
//! Terminating pods count neither as available nor towards the surge, and nothing is rolled back.

use hms_machine::sort::SharedSort;
use hms_scenario::model::Strategy;

/// The state of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Absent,
    Unready,
    /// It has also been so for `minReadySeconds`.
    Ready,
}

/// The pods of one replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    pub(crate) old: Status,
    pub(crate) new: Status,
    /// Whether a deleted pod that the strategy waits for has not ended, as far as is known.
    pub(crate) is_terminating: bool,
}

/// Positions of slots.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) delete_old: Vec<usize>,
    pub(crate) create_new: Vec<usize>,
}

/// What the controller does next.
pub(crate) fn step(strategy: Strategy, slots: &[Slot]) -> Step {
    if let Strategy::StatefulSet { is_ordered, .. } = strategy {
        return stateful_step(is_ordered, slots);
    }
    let (surge, unavailable) = strategy.limits(slots.len());
    let those =
        |is: fn(&Slot) -> bool| Vec::from_iter((0..slots.len()).filter(|at| is(&slots[*at])));

    let mut delete_old = those(|slot| slot.old != Status::Absent);
    let old = delete_old.len();
    let ready = those(|slot| slot.new == Status::Ready).len();
    delete_old.shared_sort_by_key(|at| (slots[*at].old, slots[*at].new == Status::Absent));
    delete_old.truncate((old + ready + unavailable).saturating_sub(slots.len()));

    let mut create_new = those(|slot| slot.new == Status::Absent);
    let room = (create_new.len() + surge + delete_old.len()).saturating_sub(old);
    create_new.shared_sort_by_key(|at| (!delete_old.contains(at), slots[*at].old));
    create_new.truncate(room);
    let has_ended = |slot: &Slot| slot.old == Status::Absent && !slot.is_terminating;
    if strategy == Strategy::Recreate && !slots.iter().all(has_ended) {
        create_new.clear();
    }
    Step { delete_old, create_new }
}

/// Missing pods are created from the first on, and old ones are replaced from the last on.
fn stateful_step(is_ordered: bool, slots: &[Slot]) -> Step {
    let mut step = Step::default();
    for (at, slot) in slots.iter().enumerate() {
        let status = slot.old.max(slot.new);
        if status == Status::Absent && !slot.is_terminating {
            step.create_new.push(at);
        }
        if is_ordered && status != Status::Ready {
            return step;
        }
    }
    let last = slots.iter().rposition(|slot| slot.new != Status::Ready);
    step.delete_old.extend(last.filter(|at| slots[*at].old != Status::Absent));
    step
}

#[cfg(test)]
mod tests {
    use hms_scenario::model::Amount;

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
        assert_eq!([1, 3, 4].map(|replicas| DEFAULT.limits(replicas)), [(1, 0), (1, 0), (1, 1)]);
    }
}
