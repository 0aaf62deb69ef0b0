//! Takes out elements and values, and what a shorter run has no time for.

use hms_machine::Duration;
use toml_edit::{DocumentMut, Item};

use super::{Step, elements, name_of, named};
use crate::file::defaults;
use crate::{Problem, parse_time};

/// The place that a path stands for, with positions in place of the names of elements: these stay
/// right while others are taken out from the end.
pub(super) fn place(root: &Item, steps: Vec<Step>, path: &str) -> Result<Vec<Step>, Box<Problem>> {
    let mut found = Some(root);
    let mut place = Vec::with_capacity(steps.len());
    for step in steps {
        let step = match (step, found) {
            (Step::Key(key), Some(item)) if elements(item) > 0 => {
                Step::Index(named(item, &key, path)?)
            }
            (step, _) => step,
        };
        found = found.and_then(|item| match &step {
            Step::Key(key) => item.get(key.as_str()),
            Step::Index(index) => item.get(*index),
        });
        place.push(step);
    }
    match found {
        Some(_) => Ok(place),
        None => {
            let problem = Problem::new(path, format!("there is no `{path}` to take out"));
            Err(Box::new(problem.help("an empty value takes something out; an empty text is \"\"")))
        }
    }
}

/// Removes the value at a place.
pub(super) fn take_out(document: &mut DocumentMut, place: &[Step]) {
    let Some((last, way)) = place.split_last() else { return };
    let holder = way.iter().try_fold(document.as_item_mut(), |item, step| match step {
        Step::Key(key) => item.get_mut(key.as_str()),
        Step::Index(index) => item.get_mut(*index),
    });
    let Some(holder) = holder else { return };
    match last {
        Step::Key(key) => {
            if let Some(table) = holder.as_table_like_mut() {
                table.remove(key);
            }
        }
        Step::Index(index) => {
            if matches!(way, [Step::Key(key)] if key == "fault") {
                keep_names(holder, index + 1);
            }
            if let Some(tables) = holder.as_array_of_tables_mut() {
                tables.remove(*index);
            } else if let Some(values) = holder.as_array_mut() {
                values.remove(*index);
            }
        }
    }
}

/// Names the faults from a position on as they are called without a name: by kind and position.
/// Their random draws depend on that, and have to stay as they are when another fault is taken out.
fn keep_names(faults: &mut Item, first: usize) {
    for position in first..elements(faults) {
        let Some(name) = name_of(&faults[position], position) else { continue };
        if let Some(table) =
            faults[position].as_table_like_mut().filter(|table| !table.contains_key("name"))
        {
            table.insert("name", toml_edit::value(name));
        }
    }
}

/// The places of faults and of steps of rates that begin after the end of a run because an override
/// has made it shorter. What an override itself has put there stays, and is reported as a mistake.
pub(super) fn too_late(before: &Item, after: &Item) -> Vec<Vec<Step>> {
    let duration = |root: &Item| {
        let stated = root.get("run").and_then(|run| run.get("duration"));
        stated.map_or(Some(defaults::run().duration.0), time)
    };
    let Some((old, new)) = duration(before).zip(duration(after)).filter(|(old, new)| new < old)
    else {
        return Vec::new();
    };
    let is_late = |at: &Item| time(at).is_some_and(|at| (new..old).contains(&at));
    let key = |key: &str| Step::Key(key.to_owned());
    let mut places = Vec::new();
    let mut look = |way: Vec<Step>, list: Option<(&Item, &Item)>| {
        let Some((before, after)) = list else { return };
        for position in 0..elements(after) {
            let at =
                |list: &Item| list.get(position).and_then(|element| element.get("at")).cloned();
            let (Some(at), Some(was)) = (at(after), at(before)) else { continue };
            if at.to_string().trim() != was.to_string().trim() {
                continue;
            }
            let here = || way.iter().cloned().chain([Step::Index(position)]);
            let times = elements(&at);
            let late: Vec<usize> = (0..times).filter(|place| is_late(&at[*place])).collect();
            if is_late(&at) || times > 0 && late.len() == times {
                places.push(here().collect());
            } else {
                places.extend(late.into_iter().map(|place| {
                    here().chain([key("at"), Step::Index(place)]).collect::<Vec<Step>>()
                }));
            }
        }
    };
    look(vec![key("fault")], before.get("fault").zip(after.get("fault")));
    let loads = |root: &Item| root.get("load").map_or(0, elements);
    for load in 0..loads(before).min(loads(after)) {
        let steps =
            |root: &Item| root.get("load")?.get(load)?.get("arrivals")?.get("steps").cloned();
        let before = steps(before);
        let after = steps(after);
        look(
            vec![key("load"), Step::Index(load), key("arrivals"), key("steps")],
            before.as_ref().zip(after.as_ref()),
        );
    }
    places.extend(late_swarm(before, after, old, new));
    places
}

/// The place of a swarm's end that the shorter run does not reach, so that its default stands for
/// it; or of the whole swarm, if none of its faults would begin.
fn late_swarm(before: &Item, after: &Item, old: Duration, new: Duration) -> Option<Vec<Step>> {
    let swarm = after.get("swarm")?;
    let stated = |root: &Item, name: &str| time(root.get("swarm")?.get(name)?);
    let unchanged =
        |name: &str| stated(after, name).filter(|now| stated(before, name) == Some(*now));
    let is_late = unchanged("until").is_some_and(|until| until > new && until <= old);
    let usual_end = Duration::from_nanos_f64(new.as_nanos() as f64 * defaults::SWARM_UNTIL);
    let has_usual_end = is_late || swarm.get("until").is_none();
    let key = |key: &str| Step::Key(key.to_owned());
    if has_usual_end && unchanged("from").is_some_and(|from| from >= usual_end) {
        return Some(vec![key("swarm")]);
    }
    is_late.then(|| vec![key("swarm"), key("until")])
}

fn time(item: &Item) -> Option<Duration> {
    parse_time(item.as_str()?).ok()
}
