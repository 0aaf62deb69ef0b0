//! Decides what is one service, and how many replicas it has.
//!
//! A service in several namespaces or environments stops the import: choose one with `--namespace`.
//! If one trace passes both, they are two services, `api.shop` and `api.bank`. Untraced databases
//! of one kind are numbered by their addresses: `postgresql-1`, `postgresql-2`. A service that is
//! not traced is known only if its callers' spans name it. The nodes of one database count as
//! several services, unless `peer.service` names it.

use std::collections::{BTreeMap, BTreeSet};

use super::concurrency::Concurrency;
use super::requests::{Origin, Requests};
use super::times::quantile;
use super::visits::Visit;
use crate::note::{Note, NoteKind};
use crate::traces::{Address, Location, Spans, Symbol};

/// What the parts of a [`Location`] are called.
const LEVELS: [&str; 3] = ["namespaces", "environments", "service namespaces"];

/// More addresses of one callee are taken for the nodes of a cluster.
const ADDRESSES_MAX: usize = 50;

/// A pod is taken to run for this many of its usual pauses before its first request and after its
/// last. Under random balancing, one pause in twenty is longer.
const PAUSES_UNSEEN: usize = 3;

/// The spans are those of several systems.
#[derive(Debug, thiserror::Error)]
#[error("the traces have the service `{service}` in several {level}: {}", places.join(", "))]
pub(super) struct SeveralSystems {
    service: String,
    level: &'static str,
    places: Vec<String>,
}

/// The location of each symbol of a service that has one.
type Located = BTreeMap<Symbol, Location>;

/// Keeps the traces of the chosen namespaces, and gives each service one symbol.
pub(super) fn name_services(spans: &mut Spans) -> Result<Vec<Note>, SeveralSystems> {
    let mut located: Located =
        spans.located.iter().map(|((_, location), symbol)| (*symbol, *location)).collect();
    let mut notes =
        Vec::from_iter((0..LEVELS.len()).filter_map(|level| keep_chosen(spans, &located, level)));
    // `collect` would sort a copy of the whole list.
    let mut symbols = BTreeSet::new();
    symbols.extend(spans.list.iter().map(|span| span.service));
    located.retain(|symbol, _| symbols.contains(symbol));
    let mut names: BTreeMap<Symbol, String> =
        symbols.iter().map(|symbol| (*symbol, spans.name(*symbol).to_owned())).collect();
    join_sidecars(&mut names);
    for (level, heading) in LEVELS.into_iter().enumerate() {
        let stated = located.iter().map(|(symbol, location)| (*symbol, location[level]));
        let places: BTreeMap<Symbol, Symbol> =
            stated.filter(|(_, place)| *place != Symbol::default()).collect();
        keep_apart(&mut names, &places, heading, spans)?;
        let places: BTreeSet<&str> = places.values().map(|place| spans.name(*place)).collect();
        notes.extend(Note::listing(
            NoteKind::Measured,
            &format!("{heading} of the traces"),
            places,
        ));
    }
    let intern = |(symbol, name): (Symbol, String)| {
        (symbol, spans.intern(if name.is_empty() { "unknown" } else { &name }))
    };
    let renamed: BTreeMap<Symbol, Symbol> = names.into_iter().map(intern).collect();
    for span in &mut spans.list {
        span.service = renamed[&span.service];
    }
    Ok(notes)
}

/// Drops the traces that pass only other places of a level than the chosen ones.
fn keep_chosen(spans: &mut Spans, located: &Located, level: usize) -> Option<Note> {
    let places: BTreeSet<Symbol> = located.values().map(|location| location[level]).collect();
    let chosen = &places & &spans.chosen_namespaces;
    if chosen.is_empty() {
        return None;
    }
    let mut passes: BTreeMap<u128, bool> = BTreeMap::new();
    for span in &spans.list {
        if let Some(location) = located.get(&span.service)
            && location[level] != Symbol::default()
        {
            *passes.entry(span.trace).or_default() |= chosen.contains(&location[level]);
        }
    }
    spans.list.retain(|span| passes.get(&span.trace) != Some(&false));
    let dropped = passes.values().filter(|passes| !**passes).count();
    let chosen: Vec<&str> = chosen.iter().map(|place| spans.name(*place)).collect();
    let heading = format!("traces outside {}", chosen.join(", "));
    Note::listing(NoteKind::Ignored, &heading, (dropped > 0).then_some(dropped))
}

/// Gives a sidecar (`cart.shop`) the name of its application (`cart`), if that is traced as well
/// and has no other.
fn join_sidecars(names: &mut BTreeMap<Symbol, String>) {
    let all: BTreeSet<String> = names.values().cloned().collect();
    for name in names.values_mut() {
        let Some((application, namespace)) = name.split_once('.') else { continue };
        let prefix = format!("{application}.");
        let mut sidecars =
            all.range(prefix.clone()..).take_while(|other| other.starts_with(&prefix));
        if all.contains(application) && !namespace.contains('.') && sidecars.nth(1).is_none() {
            *name = application.to_owned();
        }
    }
}

/// Adds the place to a name that is in several, as in `api.billing`. Only a trace that passes two
/// of them shows that they belong to one system.
fn keep_apart(
    names: &mut BTreeMap<Symbol, String>,
    places: &BTreeMap<Symbol, Symbol>,
    level: &'static str,
    spans: &Spans,
) -> Result<(), SeveralSystems> {
    let mut by_name: BTreeMap<String, BTreeMap<Symbol, &str>> = BTreeMap::new();
    for (symbol, place) in places {
        by_name.entry(names[symbol].clone()).or_default().insert(*symbol, spans.name(*place));
    }
    for (service, own) in by_name {
        let distinct: BTreeSet<&str> = own.values().copied().collect();
        if distinct.len() == 1 {
            continue;
        }
        let mut first_places = BTreeMap::new();
        let mut visited =
            spans.list.iter().filter_map(|span| Some((span.trace, own.get(&span.service)?)));
        if visited.all(|(trace, place)| *first_places.entry(trace).or_insert(place) == place) {
            let places = distinct.into_iter().map(str::to_owned).collect();
            return Err(SeveralSystems { service, level, places });
        }
        names.extend(own.iter().map(|(symbol, place)| (*symbol, format!("{service}.{place}"))));
    }
    Ok(())
}

/// Numbers the untraced callees that share a name and not an address: `postgresql-1`,
/// `postgresql-2`. A host's name may be a customer's, and so is not used.
pub(super) fn number_callees(
    requests: &Requests,
    names: &mut Spans,
) -> BTreeMap<(Symbol, Address), Symbol> {
    let mut by_peer: BTreeMap<Symbol, BTreeSet<Address>> = BTreeMap::new();
    for leaf in requests.list.iter().filter(|request| request.origin == Origin::Leaf) {
        let exchange = names.exchange(requests.span(leaf));
        by_peer.entry(exchange.peer).or_default().insert(exchange.address);
    }
    let mut taken: BTreeSet<Symbol> = by_peer.keys().copied().collect();
    by_peer.retain(|_, addresses| (2..=ADDRESSES_MAX).contains(&addresses.len()));
    if !by_peer.is_empty() {
        taken.extend(requests.spans.iter().map(|span| span.service));
    }
    let mut numbered = BTreeMap::new();
    for (peer, addresses) in by_peer {
        let is_whole = |address: &&Address| {
            !addresses.iter().any(|other| other != *address && may_mean(address, other))
        };
        let servers: Vec<&Address> = addresses.iter().filter(is_whole).collect();
        if servers.len() < 2 {
            continue;
        }
        // Cut, so that the number is not.
        let stem: String = names.name(peer).chars().take(100).collect();
        let free = (1_u32..).map(|number| names.intern(&format!("{stem}-{number}")));
        let servers: Vec<_> =
            servers.into_iter().zip(free.filter(|name| taken.insert(*name))).collect();
        for address in &addresses {
            let mut meant = servers.iter().filter(|(server, _)| may_mean(address, server));
            if let (Some((_, name)), None) = (meant.next(), meant.next()) {
                numbered.insert((peer, *address), *name);
            }
        }
    }
    numbered
}

/// Whether an address states nothing but what `server` does. Any host may have a database.
fn may_mean(address: &Address, server: &Address) -> bool {
    [0, server.host].contains(&address.host)
        && [0, server.port].contains(&address.port)
        && ([0, server.database].contains(&address.database) || server.host != 0)
}

/// The replicas of a service; `None` if no span names any. Processes that each serve one request at
/// a time are the workers of one replica if they name no pod, and share a host and their only port.
pub(super) fn replicas(visits: &[Visit], concurrency: &Concurrency) -> Option<u32> {
    let named = running(visits, |visit| visit.instance.replica.into())?;
    let address = |visit: &Visit| u32::from(visit.instance.host) << 16 | u32::from(visit.port);
    let mut addresses = BTreeMap::new();
    let may_be_worker = |visit: &Visit| {
        let has_pod = visit.instance.replica != visit.instance.process;
        !has_pod
            && *addresses.entry(visit.instance.process).or_insert(address(visit)) == address(visit)
    };
    let may_be_workers = concurrency.most_in_one == 1 && visits.iter().all(may_be_worker);
    let are_replicas = |count: &u32| may_be_workers && *count > 1 && named.is_multiple_of(*count);
    Some(running(visits, address).filter(are_replicas).unwrap_or(named))
}

/// The pods or processes that run at one time, for the median of a service's requests; `None` if
/// all have the name 0. A rollout thus adds none.
pub(super) fn running(visits: &[Visit], name: impl Fn(&Visit) -> u32) -> Option<u32> {
    let named = visits.iter().filter(|visit| name(visit) > 0);
    let mut requests: Vec<(u64, u32)> = named.map(|visit| (visit.sent, name(visit))).collect();
    requests.sort_unstable();
    // Time is counted in requests, so that gaps in the recording do not matter.
    let mut pods: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (turn, (_, pod)) in requests.iter().enumerate() {
        pods.entry(*pod).or_default().push(turn);
    }
    let length = |turns: &Vec<usize>| turns[turns.len() - 1] - turns[0];
    let pauses = requests.len() - pods.len();
    if pauses < 2 * pods.len() {
        // So few requests do not show when a pod ran.
        return Some(pods.len() as u32);
    }
    let usual = pods.values().map(length).sum::<usize>().checked_div(pauses)?;
    let mut running = vec![0.0; requests.len() + 1];
    for turns in pods.values() {
        let unseen = PAUSES_UNSEEN * usual.max(length(turns) / turns.len());
        running[turns[0].saturating_sub(unseen)] += 1.0;
        running[(turns[0] + length(turns) + unseen + 1).min(requests.len())] -= 1.0;
    }
    for turn in 1..requests.len() {
        running[turn] += running[turn - 1];
    }
    Some(quantile(&mut running[..requests.len()], 0.5) as u32)
}
