//! Sorts the parts of a repository into environments: sets that can be deployed together.
//!
//! Two parts are *rivals* if they are versions of the same thing. A folder without rivals stays
//! together. Each such unit, with the units that it needs and those that refer to it, is an
//! environment.
//!
//! Files belong to different environments if they define the same workload, route or backend, or if
//! their paths say so, as `dev` and `prod` do. Namespaces are one system only if they call each
//! other, or if you name each with `--namespace`. Among files that you name one by one, and among
//! the routes of a single folder, a later object replaces an earlier one. Unrelated applications
//! that no name, image or path tells apart become one model.

use std::path::Path;

use hms_interop::repository::outline::Outline;
use hms_interop::settings::System;
use hms_interop::settings::names::same;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::layout::{self, folder_of};
use super::parts::Part;
use super::unrendered::Unrendered;

/// Parts, by their indices.
pub(super) type Set = SortedSet<usize>;

/// The environments of these parts; one if there are no rivals.
pub(super) fn find(parts: &[Part]) -> Vec<Set> {
    let sorter = Sorter { parts, rivals: rivals(parts) };
    let all = Set::from_iter(0..parts.len());
    if !sorter.clash(&all, &all) {
        return vec![all];
    }
    let has_services = |set: &Set| set.iter().any(|part| !parts[*part].outline.services.is_empty());
    let options = if has_services(&all) { sorter.optional_routes() } else { Set::new() };
    let required =
        all.difference(&options).copied().filter(|part| !parts[*part].outline.is_inert());
    let sets = sorter.split(required.collect(), 0);
    let units = Vec::from_iter(sets.into_iter().map(|set| sorter.unit(set)));
    let mut found: Vec<Set> = Vec::new();
    let mut starts = Vec::from_iter(&units);
    starts.shared_sort_by_key(|unit| !has_services(&unit.set));
    for start in starts {
        if !found.iter().any(|known| known.is_superset(&start.set)) {
            found.push(sorter.environment_around(start, &units));
        }
    }
    // A base that several environments use is not an environment.
    let is_shared = |set: &Set| {
        !sorter.clash(set, &all) && found.iter().any(|other| other != set && other.is_superset(set))
    };
    let is_whole = |set: &&Set| has_services(set) == has_services(&all) && !is_shared(set);
    found.iter().filter(is_whole).cloned().collect()
}

fn has_only_routes(part: &Part) -> bool {
    part.outline.has_routes && part.outline.services.is_empty()
}

/// The rivals of each part.
fn rivals(parts: &[Part]) -> Vec<Set> {
    let mut rivals = vec![Set::new(); parts.len()];
    let mut add = |part: usize, rival: usize| {
        rivals[part].insert(rival);
        rivals[rival].insert(part);
    };
    // As with `kubectl apply`, a file that the user names may replace an object.
    // So may a file of routes, if all files lie in a folder that the user names.
    let is_flat =
        parts.iter().all(|part| part.at.is_named() || folder_of(&part.at.path) == part.at.root);
    let is_exempt =
        |part: &Part| part.is_file() && (part.at.is_named() || (is_flat && has_only_routes(part)));
    let mut claimants: SortedMap<&str, Vec<usize>> = SortedMap::new();
    for (index, part) in parts.iter().enumerate().filter(|(_, part)| !is_exempt(part)) {
        for claim in part.outline.claims.keys() {
            let earlier = claimants.entry(claim).or_default();
            for other in earlier.iter() {
                if disagree_on(claim, part, &parts[*other]) {
                    add(index, *other);
                }
            }
            earlier.push(index);
        }
    }
    let manifests = parts.iter().filter(|part| !part.outline.images.is_empty());
    let workloads = manifests.flat_map(|part| &part.outline.services).map(String::as_str).collect();
    let names = parts.iter().flat_map(|part| &part.outline.names).collect();
    let unrendered: Vec<_> = parts.iter().flat_map(|part| &part.unknown_releases).collect();
    let signs =
        Vec::from_iter(parts.iter().map(|part| Signs::of(part, &workloads, &names, &unrendered)));
    for (index, ours) in signs.iter().enumerate() {
        if ours.environment.is_some() || ours.part.outline.is_proxy() || !ours.part.is_file() {
            let others =
                (0..parts.len()).filter(|other| *other != index && ours.excludes(&signs[*other]));
            for other in others {
                add(index, other);
            }
        }
    }
    rivals
}

/// Whether two parts that both define `claim` are versions of each other, and do not just repeat it.
fn disagree_on(claim: &str, first: &Part, second: &Part) -> bool {
    // Each version of an application brings its own Service, even if that is the same in all.
    let is_application = |part: &Part| !part.is_file() || !part.outline.services.is_empty();
    if claim.starts_with("Service ") && is_application(first) && is_application(second) {
        return true;
    }
    let content = &first.outline.claims[claim];
    content.is_none() || *content != second.outline.claims[claim]
}

/// What shows that parts are versions of each other although their names differ.
struct Signs<'a> {
    part: &'a Part,
    environment: Option<&'static str>,
    project: Option<&'a Path>,
    /// The workload in whose folder it lies.
    owner: Option<&'a str>,
    /// Whether it is a proxy outside the cluster: Docker Compose runs it, or it leads to nothing
    /// that a manifest has.
    is_outside: bool,
    /// The namespaces into which ApplicationSets install it, if it states none itself.
    destinations: Vec<&'a String>,
}

impl<'a> Signs<'a> {
    fn of(
        part: &'a Part,
        workloads: &SortedSet<&str>,
        names: &SortedSet<&String>,
        unrendered: &[&'a Unrendered],
    ) -> Signs<'a> {
        let mut folders = part.at.path.ancestors().skip(1).map(layout::file_name);
        let is_proxy = part.outline.is_proxy();
        let matters = is_proxy || !part.outline.claims.is_empty();
        let owner = folders.find(|name| workloads.contains(name));
        let is_linked = || {
            part.outline
                .references
                .iter()
                .any(|backend| names.iter().any(|name| same(name, backend)))
        };
        let is_outside = is_proxy
            && owner.is_none()
            && !part.outline.services.is_empty()
            && (layout::is_mounted_by_compose(&part.at.path)
                || (folder_of(&part.at.path) != part.at.root && !is_linked()));
        let is_movable = !part.is_file()
            && !part.outline.services.is_empty()
            && part.outline.namespaces().next().is_none();
        let installers = unrendered.iter().filter(|set| {
            is_movable
                && set
                    .charts
                    .as_ref()
                    .is_some_and(|folder| layout::canonical(&part.at.path).starts_with(folder))
        });
        Signs {
            destinations: installers.filter_map(|set| set.namespace.as_ref()).collect(),
            part,
            owner,
            is_outside,
            environment: if matters { part.environment() } else { None },
            project: if is_proxy { layout::compose_project(&part.at.path) } else { None },
        }
    }

    fn excludes(&self, other: &Signs<'_>) -> bool {
        // By naming both, the user says that they belong together.
        if self.part.at.root != other.part.at.root || self.part.at.is_named() {
            return false;
        }
        // Each of two services may run a proxy of its own.
        let are_peers = known_to_differ(self.owner, other.owner);
        if known_to_differ(self.environment, other.environment)
            || (!are_peers && known_to_differ(self.project, other.project))
        {
            return true;
        }
        let ours = &self.part.outline;
        let theirs = &other.part.outline;
        // The chart for previews, say, has the same host names as production.
        if !self.destinations.is_empty()
            && theirs.namespaces().next().is_some()
            && theirs.namespaces().all(|name| !self.destinations.contains(&name))
        {
            return true;
        }
        if ours.is_proxy() && theirs.is_proxy() {
            // A baseline has the defaults of only one of these.
            if [ours.system, theirs.system] == [Some(System::Haproxy), Some(System::Nginx)]
                && !ours.services.is_empty()
                && !theirs.services.is_empty()
            {
                return true;
            }
            let are_two_proxies = (ours.is_main && theirs.is_main)
                || ours.system != theirs.system
                || self.part.at.path.file_name() == other.part.at.path.file_name();
            return are_two_proxies && !are_peers && !ours.services.is_disjoint(&theirs.services);
        }
        if ours.is_proxy() {
            // The file is for Docker Compose, say, and the cluster has its own.
            let has_copy = ours.has_routes
                && ours.system.is_some_and(|system| theirs.embedded.contains(&system));
            return has_copy || (self.is_outside && !theirs.images.is_empty());
        }
        let are_defaults = self.part.at.path == other.part.at.path && self.part.values().is_empty();
        let runs_the_same = !theirs.images.is_empty() && theirs.images.is_subset(&ours.images);
        !self.part.is_file() && (are_defaults || (runs_the_same && !are_tiers(ours, theirs)))
    }
}

fn known_to_differ<T: PartialEq>(first: Option<T>, second: Option<T>) -> bool {
    first.is_some() && second.is_some() && first != second
}

/// Whether these are two services of which one calls the other. Such tiers may run the same image
/// without being versions of each other.
fn are_tiers(first: &Outline, second: &Outline) -> bool {
    first.services.len() == 1
        && second.services.len() == 1
        && (calls(first, second) || calls(second, first))
}

fn calls(caller: &Outline, callee: &Outline) -> bool {
    callee
        .services
        .iter()
        .any(|service| caller.references.contains(service) && !caller.names.contains(service))
}

/// Whether two workloads have the same place in the folders of different services, as
/// `web/k8s/app.yaml` and `cart/k8s/app.yaml` do.
fn are_siblings(first: &Part, second: &Part) -> bool {
    let [ours, theirs] = [first, second].map(|part| Vec::from_iter(part.at.path.iter().rev()));
    let differences = ours.iter().zip(&theirs).filter(|(ours, theirs)| ours != theirs).count();
    [first, second].iter().all(|part| !part.outline.images.is_empty())
        && ours.len() == theirs.len()
        && differences == 1
        && ours.iter().take(2).eq(theirs.iter().take(2))
}

/// Parts without rivals among them.
struct Unit<'a> {
    set: Set,
    names: SortedSet<&'a String>,
    /// The references that it does not resolve itself.
    needs: SortedSet<&'a String>,
    environment: Option<&'static str>,
}

struct Sorter<'a> {
    parts: &'a [Part],
    rivals: Vec<Set>,
}

impl<'a> Sorter<'a> {
    /// Whether a part of one set has a rival in the other.
    fn clash(&self, first: &Set, second: &Set) -> bool {
        first.iter().any(|part| !self.rivals[*part].is_disjoint(second))
    }

    /// The files of routes in folders that offer several versions of a route, as tutorials do.
    /// Only the user knows which of them are applied.
    fn optional_routes(&self) -> Set {
        let mut folders: SortedMap<&Path, Set> = SortedMap::new();
        for (index, part) in self.parts.iter().enumerate() {
            if has_only_routes(part) && part.is_file() && part.environment().is_none() {
                folders.entry(folder_of(&part.at.path)).or_default().insert(index);
            }
        }
        folders.into_values().filter(|routes| self.clash(routes, routes)).flatten().collect()
    }

    /// Whether a unit defines something that a set lacks.
    fn adds_to(&self, unit: &Set, set: &Set) -> bool {
        let claims = |index: &usize| &self.parts[*index].outline.claims;
        let is_new = |claim| set.iter().all(|other| !claims(other).contains_key(claim));
        unit.iter().any(|part| claims(part).is_empty() || claims(part).keys().any(is_new))
    }

    /// Splits parts whose paths share `depth` components into units.
    fn split(&self, set: Set, depth: usize) -> Vec<Set> {
        if !self.clash(&set, &set) {
            return vec![set];
        }
        let mut folders: SortedMap<_, Set> = SortedMap::new();
        let mut files = Set::new();
        let mut units = Vec::new();
        for index in set {
            match folder_of(&self.parts[index].at.path).iter().nth(depth) {
                Some(folder) => folders.entry(folder).or_default().extend([index]),
                None if self.parts[index].is_file() => files.extend([index]),
                None => units.push(Set::from([index])),
            }
        }
        // Each version of a file goes with as many of its neighbours as it can.
        let mut left = files.clone();
        while let Some(first) = left.pop_first() {
            let mut unit = Set::from([first]);
            for file in left.iter().chain(&files) {
                if self.rivals[*file].is_disjoint(&unit) {
                    unit.insert(*file);
                }
            }
            left.retain(|file| !unit.contains(file));
            units.push(unit);
        }
        units.extend(folders.into_values().flat_map(|inner| self.split(inner, depth + 1)));
        units
    }

    fn unit(&self, set: Set) -> Unit<'a> {
        let all = self.parts;
        let parts = || set.iter().map(|index| &all[*index]);
        let names = SortedSet::from_iter(parts().flat_map(|part| &part.outline.names));
        let references = parts().flat_map(|part| &part.outline.references);
        let needs = references.filter(|name| !names.contains(name)).collect();
        let environment = parts().find_map(Part::environment);
        Unit { set, names, needs, environment }
    }

    /// A unit with all that belongs to it.
    fn environment_around(&self, start: &Unit<'a>, units: &[Unit<'a>]) -> Set {
        let mut nearest_first = Vec::from_iter(units);
        nearest_first.sort_by_cached_key(|unit| {
            let is_alike = unit.environment == start.environment;
            std::cmp::Reverse((is_alike, self.shared_depth(&start.set, &unit.set)))
        });
        // Add the units of the same named environment in one pass. The loop below would find them
        // too, but more slowly.
        let mut set = start.set.clone();
        for unit in nearest_first.iter().filter(|unit| unit.environment.is_some()) {
            if unit.environment == start.environment && !self.clash(&unit.set, &set) {
                set.extend(&unit.set);
            }
        }
        let mut whole = self.unit(set);
        loop {
            let mut open = nearest_first.clone();
            open.retain(|unit| {
                !unit.set.is_subset(&whole.set) && !self.clash(&unit.set, &whole.set)
            });
            let needed = open.iter().copied().find(|unit| {
                (unit.environment.is_some() && unit.environment == whole.environment)
                    || !whole.needs.is_disjoint(&unit.names)
                    || unit.set.iter().any(|part| self.goes_with(*part, &whole.set))
            });
            // Of additions that exclude each other, each makes an environment of its own.
            open.retain(|unit| !unit.needs.is_disjoint(&whole.names));
            open.retain(|unit| self.adds_to(&unit.set, &whole.set));
            let is_undisputed =
                |unit: &&Unit<'_>| open.iter().all(|other| !self.clash(&unit.set, &other.set));
            match needed.or_else(|| open.iter().copied().find(is_undisputed)) {
                Some(unit) => {
                    whole = self.unit(whole.set.iter().chain(&unit.set).copied().collect())
                }
                None => return whole.set,
            }
        }
    }

    /// Whether a part belongs to others although no name links them: the user has named it, it is
    /// another release of their chart or a sibling, or one file of a proxy may include the other.
    fn goes_with(&self, index: usize, set: &Set) -> bool {
        let part = &self.parts[index];
        let includes = |main: &Part, other: &Part| {
            main.outline.is_main
                && !other.outline.is_main
                && main.outline.system == other.outline.system
                && other.at.path.starts_with(folder_of(&main.at.path))
        };
        let mut others = set.iter().map(|other| &self.parts[*other]);
        others.clone().all(|other| other.at.root != part.at.root)
            || others.any(|other| {
                other.at.path == part.at.path
                    || are_siblings(other, part)
                    || includes(other, part)
                    || includes(part, other)
            })
    }

    /// How many leading components the paths of the first parts of two sets have in common.
    fn shared_depth(&self, first: &Set, second: &Set) -> usize {
        let steps =
            |set: &Set| set.first().map(|part| &self.parts[*part].at.path).into_iter().flatten();
        steps(first).zip(steps(second)).take_while(|(ours, theirs)| ours == theirs).count()
    }
}
