//! State of the alerts: which fire, which groups are waiting, and when each receiver may be
//! notified again.

use std::cmp::Reverse;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId, Severity};

use super::alert::Firing;
use super::member::{Happening, Member, Sent};
use super::quiet::Inhibitors;
use super::{
    Alert, AlertConfiguration, Fingerprint, Inhibition, Labels, Receiver, Route, Signal, Source,
};
use crate::health::checks::Change;

/// A policy that turns signals into notifications.
#[derive(Clone, Debug)]
pub struct Alerts {
    enabled: bool,
    rate_max: u32,
    rate_period: Duration,
    routes: Route,
    inhibitions: Vec<Inhibition>,
    firing: SortedMap<Fingerprint, Firing>,
    groups: SortedMap<GroupKey, Group>,
    rates: SortedMap<Receiver, Rate>,
    counts: Counts,
    due: Option<Instant>,
}

/// A notification to one receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// The receiver.
    pub receiver: Receiver,
    /// What the alerts have in common.
    pub group: Labels,
    /// New, worse, or still firing after the repeat interval.
    pub firing: Vec<Alert>,
    /// Ended, and sent before.
    pub resolved: Vec<Alert>,
    /// Times that notifications to this receiver had to wait for its rate since the one before.
    pub withheld: u64,
}

/// Counters: every alert that was held back is counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Alerts that have begun.
    pub raised: u64,
    /// Signals that repeated a known alert.
    pub duplicates: u64,
    /// Alerts in notifications, firing.
    pub notified: u64,
    /// Alerts in notifications, ended.
    pub resolved: u64,
    /// Alerts that ended before their group was sent.
    pub passed: u64,
    /// Times that an alert was held back because another explains it.
    pub inhibited: u64,
    /// Times that a notification waited for its receiver's rate.
    pub withheld: u64,
}

/// Alerts that are held back are checked again after this, or after the group's interval if that is
/// longer.
const QUIET: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey {
    route: u32,
    labels: Labels,
}

#[derive(Clone, Debug)]
struct Group {
    receiver: Receiver,
    wait: Duration,
    interval: Duration,
    repeat: Duration,
    members: SortedMap<Fingerprint, (Member, Alert)>,
    /// Since when there is something new to send.
    news: Option<Instant>,
    spoken: Option<Instant>,
    /// Nothing is sent before this: the receiver's rate is used up, or all alerts are held back.
    barred: Instant,
}

#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    since: Instant,
    sent: u32,
    withheld: u64,
}

impl Group {
    fn new(route: &Route) -> Self {
        let Route { receiver, wait, interval, repeat, .. } = *route;
        Group {
            receiver,
            wait,
            interval,
            repeat,
            members: SortedMap::new(),
            news: None,
            spoken: None,
            barred: Instant::ZERO,
        }
    }

    /// When the next notification is due.
    fn due(&self) -> Option<Instant> {
        let news = self.news.map(|since| match self.spoken {
            None => since.saturating_add(self.wait),
            Some(spoken) => since.max(spoken.saturating_add(self.interval)),
        });
        let notified = self.members.values().filter_map(|(member, _)| match member {
            Member::Notified { at } => Some(at.saturating_add(self.repeat)),
            Member::Pending { .. } | Member::Ended { .. } => None,
        });
        news.into_iter().chain(notified).min().map(|due| due.max(self.barred))
    }

    fn happen(&mut self, alert: &Alert, happening: Happening, now: Instant) -> Sent {
        let member =
            self.members.get(&alert.fingerprint).map_or(Member::NEW, |(member, _)| *member);
        let (next, sent) = member.next(happening);
        match next {
            Some(next) => {
                self.members.insert(alert.fingerprint, (next, *alert));
            }
            None => {
                self.members.remove(&alert.fingerprint);
            }
        }
        let news = self.members.values().any(|(member, _)| member.is_news());
        self.news = news.then(|| self.news.unwrap_or(now));
        sent
    }

    fn worst(&self) -> Option<Severity> {
        self.members
            .values()
            .filter(|(member, _)| member.is_news())
            .map(|(_, alert)| alert.severity)
            .max()
    }
}

impl Alerts {
    /// With the standard routes and inhibitions.
    pub fn new(configuration: &AlertConfiguration) -> Self {
        Alerts::with(configuration, Route::standard(configuration), Inhibition::standard())
    }

    /// With these routes and inhibitions.
    pub fn with(
        configuration: &AlertConfiguration,
        routes: Route,
        inhibitions: Vec<Inhibition>,
    ) -> Self {
        Alerts {
            enabled: configuration.enabled,
            rate_max: configuration.rate_max.max(1),
            rate_period: configuration.rate_period,
            routes,
            inhibitions: if configuration.inhibition { inhibitions } else { Vec::new() },
            firing: SortedMap::new(),
            groups: SortedMap::new(),
            rates: SortedMap::new(),
            counts: Counts::default(),
            due: None,
        }
    }

    /// A source reports that something is wrong, still wrong, or worse.
    pub fn raise(&mut self, signal: Signal, now: Instant) {
        if !self.enabled {
            return;
        }
        let Signal { fingerprint, severity, labels, source } = signal;
        let known = self.firing.get(&fingerprint).map(|firing| firing.alert.severity);
        let new = Firing {
            alert: Alert { fingerprint, severity, labels, since: now },
            sources: SortedMap::new(),
        };
        let firing = self.firing.entry(fingerprint).or_insert(new);
        firing.sources.insert(source, severity);
        firing.alert.severity = firing.sources.values().copied().max().unwrap_or(severity);
        firing.alert.labels = labels;
        let alert = firing.alert;
        if let Some(known) = known {
            self.reroute(&alert, known, now);
        }

        let happening = match known {
            None => {
                self.counts.raised += 1;
                Happening::Raised
            }
            Some(known) if alert.severity > known => Happening::Worse,
            Some(_) => {
                self.counts.duplicates += 1;
                return;
            }
        };
        self.happen(&alert, happening, now);
    }

    /// A source reports that a fault is over; the alert ends with the last source.
    pub fn resolve(&mut self, fingerprint: Fingerprint, source: Source, now: Instant) {
        let Some(firing) = self.firing.get_mut(&fingerprint) else { return };
        firing.sources.remove(&source);
        if let Some(severity) = firing.sources.values().copied().max() {
            let before = std::mem::replace(&mut firing.alert.severity, severity);
            let alert = firing.alert;
            return self.reroute(&alert, before, now);
        }
        let alert = firing.alert;
        self.firing.remove(&fingerprint);
        for group in
            self.groups.values_mut().filter(|group| group.members.contains_key(&fingerprint))
        {
            if group.happen(&alert, Happening::Resolved, now) == Sent::Passed {
                self.counts.passed += 1;
            }
            self.due = earlier(self.due, group.due());
        }
    }

    /// Takes a change of a check on `node`: ends the alert of its old status and raises that of its
    /// new one.
    pub fn change(&mut self, change: &Change, node: NodeId, labels: Labels, now: Instant) {
        let Change { subject, from, to, name: check, .. } = *change;
        let source = Source { node, check };
        if let (Some(cause), Some(severity)) = (to.cause(), to.severity()) {
            self.raise(
                Signal { fingerprint: Fingerprint { subject, cause }, severity, labels, source },
                now,
            );
        }
        if let Some(cause) = from.cause().filter(|cause| to.cause() != Some(*cause)) {
            self.resolve(Fingerprint { subject, cause }, source, now);
        }
    }

    /// When to call [`Alerts::flush`] next.
    pub fn deadline(&self) -> Option<Instant> {
        self.due
    }

    /// Passes on the notifications that are due by `now`: the most urgent first, then those that
    /// have waited longest.
    pub fn flush(&mut self, now: Instant, mut report: impl FnMut(Notification)) {
        if self.due.is_none_or(|due| due > now) {
            return;
        }
        let Alerts { inhibitions, firing, groups, rates, counts, rate_max, rate_period, .. } = self;
        let inhibitors = Inhibitors::new(inhibitions, firing.values().map(|firing| &firing.alert));
        let due = groups.iter().filter(|(_, group)| group.due().is_some_and(|due| due <= now));
        let mut order: Vec<_> =
            due.map(|(key, group)| (Reverse(group.worst()), group.news, *key)).collect();
        order.shared_sort();
        for (_, _, key) in order {
            let group = groups.get_mut(&key).expect("the order names groups that are there");
            let rate = rates.entry(group.receiver).or_default();
            if now.saturating_since(rate.since) >= *rate_period {
                (rate.since, rate.sent) = (now, 0);
            }
            if rate.sent >= *rate_max {
                group.barred = rate.since.saturating_add(*rate_period);
                rate.withheld += 1;
                counts.withheld += 1;
                continue;
            }
            let mut quiet = |alert: &Alert| {
                let is_inhibited = inhibitors.cover(alert);
                counts.inhibited += u64::from(is_inhibited);
                is_inhibited
            };
            let (fires, ended) = group.speak(firing, now, &mut quiet);
            if fires.is_empty() && ended.is_empty() {
                continue;
            }
            counts.notified += fires.len() as u64;
            counts.resolved += ended.len() as u64;
            rate.sent += 1;
            let withheld = std::mem::take(&mut rate.withheld);
            report(Notification {
                receiver: group.receiver,
                group: key.labels,
                firing: fires,
                resolved: ended,
                withheld,
            });
        }
        self.tidy();
    }

    /// All alerts that fire.
    pub fn firing(&self) -> impl Iterator<Item = &Alert> + '_ {
        self.firing.values().map(|firing| &firing.alert)
    }

    /// The counters.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    fn happen(&mut self, alert: &Alert, happening: Happening, now: Instant) {
        let Alerts { groups, routes, due, .. } = self;
        routes.walk(alert, &mut |number, route| {
            let key = GroupKey { route: number, labels: alert.labels.only(&route.group_by) };
            let group = groups.entry(key).or_insert_with(|| Group::new(route));
            group.happen(alert, happening, now);
            *due = earlier(*due, group.due());
        });
    }

    /// An alert has had the severity `before`. It ends on the routes that no longer take it, and
    /// begins on those that do now.
    fn reroute(&mut self, alert: &Alert, before: Severity, now: Instant) {
        if alert.severity == before {
            return;
        }
        let [old, new] = [before, alert.severity].map(|severity| {
            let mut numbers = Vec::new();
            self.routes.walk(&Alert { severity, ..*alert }, &mut |number, _| numbers.push(number));
            numbers
        });
        if old == new {
            return;
        }

        for (key, group) in self.groups.iter_mut() {
            if !new.contains(&key.route) && group.members.contains_key(&alert.fingerprint) {
                group.happen(alert, Happening::Resolved, now);
                self.due = earlier(self.due, group.due());
            }
        }
        self.happen(alert, Happening::Raised, now);
    }

    /// Forgets groups without members, and finds the next due time.
    fn tidy(&mut self) {
        self.groups.retain(|_, group| !group.members.is_empty());
        self.due = self.groups.values().filter_map(Group::due).min();
    }
}

fn earlier(a: Option<Instant>, b: Option<Instant>) -> Option<Instant> {
    a.into_iter().chain(b).min()
}

impl Group {
    /// The alerts to send now: those that fire, and those that have ended.
    fn speak(
        &mut self,
        firing: &SortedMap<Fingerprint, Firing>,
        now: Instant,
        quiet: &mut impl FnMut(&Alert) -> bool,
    ) -> (Vec<Alert>, Vec<Alert>) {
        let (mut fires, mut ended) = (Vec::new(), Vec::new());
        let repeat = now.as_nanos().checked_sub(self.repeat.as_nanos()).map(Instant::from_nanos);
        let members: Vec<Alert> = self.members.values().map(|(_, alert)| *alert).collect();
        for known in members {
            // Its severity follows its sources.
            let alert = firing.get(&known.fingerprint).map_or(known, |firing| firing.alert);
            match self.happen(&alert, Happening::Flushed { quiet: quiet(&alert), now, repeat }, now)
            {
                Sent::Fires => fires.push(alert),
                Sent::Ended => ended.push(alert),
                Sent::Nothing | Sent::Passed => {}
            }
        }
        let sent = !fires.is_empty() || !ended.is_empty();
        if sent {
            self.spoken = Some(now);
        }
        if !sent || self.news.is_some() {
            self.barred = now.saturating_add(self.interval.max(QUIET));
        }
        (fires, ended)
    }
}
