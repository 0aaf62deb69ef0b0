//! Pacing: how many hosts change or restart at a time, and how long each may take.

use std::collections::VecDeque;

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, NodeId};

/// A queue of orders to hosts, of which only a few are under way at a time.
///
/// An order waits until [`Pacer::release`] starts it. Its host then counts as unavailable until the
/// order is confirmed or abandoned. `T` is what the owner has to remember of an order.
#[derive(Clone, Debug)]
pub struct Pacer<T> {
    waiting: VecDeque<(NodeId, T)>,
    /// Orders that are not confirmed, with their deadlines.
    under_way: SortedMap<NodeId, (T, Instant)>,
}

impl<T> Default for Pacer<T> {
    fn default() -> Self {
        Pacer { waiting: VecDeque::new(), under_way: SortedMap::new() }
    }
}

impl<T> Pacer<T> {
    /// Takes over the orders that an earlier owner has started.
    pub fn resume(started: impl IntoIterator<Item = (NodeId, T)>, deadline: Instant) -> Self {
        let under_way = started.into_iter().map(|(host, order)| (host, (order, deadline)));
        Pacer { waiting: VecDeque::new(), under_way: under_way.collect() }
    }

    /// Adds an order at the end of the queue.
    pub fn push(&mut self, host: NodeId, order: T) {
        self.waiting.push_back((host, order));
    }

    /// Replaces the queue, for example by a rollback. Orders under way stay, unless their host gets
    /// a new one.
    pub fn replace(&mut self, orders: impl IntoIterator<Item = (NodeId, T)>) {
        // Hosts that are unavailable already come first. Otherwise as many others would restart
        // beside them.
        let (unavailable, others): (Vec<_>, Vec<_>) =
            orders.into_iter().partition(|(host, _)| self.under_way.remove(host).is_some());
        self.waiting = unavailable.into_iter().chain(others).collect();
    }

    /// Starts waiting orders, in their order, until `max_unavailable` are under way. Each is handed
    /// to `start`, and is late at `deadline`. A host for which `may_start` is false keeps its place
    /// in the queue, and later ones may pass it.
    pub fn release(
        &mut self,
        max_unavailable: usize,
        deadline: Instant,
        may_start: impl Fn(NodeId, &Self) -> bool,
        mut start: impl FnMut(NodeId, &mut T),
    ) {
        let mut place = 0;
        while self.under_way.len() < max_unavailable
            && let Some(&(host, _)) = self.waiting.get(place)
        {
            if may_start(host, self) {
                let (_, mut order) = self.waiting.remove(place).expect("the place was just read");
                start(host, &mut order);
                self.under_way.insert(host, (order, deadline));
            } else {
                place += 1;
            }
        }
    }

    /// Ends the host's order if `is_fulfilled` accepts it, and tells whether it did.
    pub fn confirm(&mut self, host: NodeId, is_fulfilled: impl FnOnce(&T) -> bool) -> bool {
        let is_confirmed = self.order(host).is_some_and(is_fulfilled);
        if is_confirmed {
            self.under_way.remove(&host);
        }
        is_confirmed
    }

    /// Sets a new deadline for the host's order, if one is under way.
    pub fn extend(&mut self, host: NodeId, deadline: Instant) {
        if let Some((_, old)) = self.under_way.get_mut(&host) {
            *old = deadline;
        }
    }

    /// Stops waiting for the orders under way whose hosts `is_abandoned` names.
    pub fn abandon(&mut self, is_abandoned: impl Fn(NodeId) -> bool) {
        self.under_way.retain(|host, _| !is_abandoned(*host));
    }

    /// Drops all orders of a host, also those that wait.
    pub fn forget(&mut self, host: NodeId) {
        self.waiting.retain(|(other, _)| *other != host);
        self.under_way.remove(&host);
    }

    /// The order that is under way at a host.
    pub fn order(&self, host: NodeId) -> Option<&T> {
        self.under_way.get(&host).map(|(order, _)| order)
    }

    /// All orders that are under way, by host.
    pub fn under_way(&self) -> impl Iterator<Item = (NodeId, &T)> {
        self.under_way.iter().map(|(host, (order, _))| (*host, order))
    }

    /// The hosts whose deadlines have passed.
    pub fn late(&self, now: Instant) -> Vec<NodeId> {
        let late = self.under_way.iter().filter(|(_, (_, deadline))| *deadline <= now);
        late.map(|(host, _)| *host).collect()
    }

    /// The earliest deadline.
    pub fn deadline(&self) -> Option<Instant> {
        self.under_way.values().map(|(_, deadline)| *deadline).min()
    }

    /// Whether no order waits and none is under way.
    pub fn is_done(&self) -> bool {
        self.waiting.is_empty() && self.under_way.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn orders(hosts: &[u32]) -> impl Iterator<Item = (NodeId, ())> {
        hosts.iter().map(|host| (NodeId(*host), ()))
    }

    /// The hosts that start if two may be unavailable.
    fn release(pacer: &mut Pacer<()>, may_start: fn(NodeId) -> bool) -> Vec<u32> {
        let mut started = Vec::new();
        pacer.release(2, Instant::MAX, |host, _| may_start(host), |host, ()| started.push(host.0));
        started
    }

    #[test]
    fn a_host_that_may_not_start_keeps_its_place() {
        let mut pacer = Pacer::default();
        pacer.replace(orders(&[0, 1, 2, 3]));
        assert_eq!(release(&mut pacer, |host| host != NodeId(0)), [1, 2]);
        assert!(release(&mut pacer, |_| true).is_empty());
        assert!(pacer.confirm(NodeId(2), |()| true));
        assert_eq!(release(&mut pacer, |_| true), [0]);
    }

    #[test]
    fn unavailable_hosts_get_their_new_orders_first_and_the_others_still_count() {
        let mut pacer = Pacer::resume(orders(&[2, 7]), Instant::MAX);
        pacer.replace(orders(&[0, 1, 2]));
        assert_eq!(release(&mut pacer, |_| true), [2]);
    }
}
