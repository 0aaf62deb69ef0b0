//! Continues the unfinished search of an earlier release.
//!
//! Its trials are those of another simulator, and its decisions those of another method. So the
//! search begins again, but its first candidates are the best one so far and the parts of that.

use std::fs;
use std::path::Path;

use hms_inputs::files::{self, FileError};
use hms_inputs::input_files::read_stack;
use hms_study::sources;

use crate::genes::space::Changes;
use crate::plan::{METHOD, SearchError, SearchPlan};
use crate::result::files::best_so_far;
use crate::result::launch::Launch;
use crate::stages::answer::study::BEST;
use crate::storage::tables::{FRONT, GENERATIONS, HISTORY, LEADERS};
use crate::storage::{
    CAMPAIGN, EvolveError, FORMER_STATE, Folder, Opening, RESULT_FILE, SCENARIO_SEARCH,
};

/// The copy of the earlier search's best candidate, in the folder `best`.
const INHERITED: &str = "inherited.toml";

/// Makes the folder that of this plan, if it is resumed and holds the same search of an earlier
/// release, unfinished. The tables of that search stay, under other names.
pub(crate) fn take_over(path: &Path, plan: &SearchPlan, opening: Opening) -> Result<(), FileError> {
    if opening != Opening::Resume || !holds_earlier_form(path, plan) {
        return Ok(());
    }
    let Some(_folder) = Folder::if_free(path) else { return Ok(()) };

    let copy = |from: &Path, to: &Path| {
        files::replace(to, &fs::read(from).map_err(FileError::new("read", from))?)
    };
    if let Some(best) = best_so_far(path) {
        copy(&best, &path.join(BEST).join(INHERITED))?;
    }
    for table in [HISTORY, GENERATIONS].into_iter().filter(|table| path.join(table).is_file()) {
        copy(&path.join(table), &path.join(format!("{table}.old")))?;
    }

    // This comes after the copies, so that an interruption leaves the earlier search.
    files::replace(&path.join(SCENARIO_SEARCH), plan.identity().as_bytes())?;
    FORMER_STATE.iter().try_for_each(|file| files::remove(&path.join(file)))
}

fn holds_earlier_form(path: &Path, plan: &SearchPlan) -> bool {
    let identity = fs::read_to_string(path.join(SCENARIO_SEARCH)).unwrap_or_default();
    let keys = identity.parse::<toml::Table>().unwrap_or_default();
    let method = keys.get("method").and_then(toml::Value::as_integer);
    let simulator = keys.get("simulator").and_then(toml::Value::as_str);
    let has = |file: &str| path.join(file).exists();

    // A release may change the simulator and keep the method.
    let has_other_simulator = simulator.is_some_and(|stored| stored != sources::OF_TRIAL);
    let is_earlier = method.map_or(has(FORMER_STATE[0]), |method| {
        method < i64::from(METHOD) || (method == i64::from(METHOD) && has_other_simulator)
    });
    if !is_earlier || has(RESULT_FILE) {
        return false;
    }
    if let Some(text) = plan.text() {
        // The first releases wrote no answer, and a comparison has none.
        let has_ended = has(LEADERS) || (method.is_none() && has(FRONT));
        return !has_ended
            && fs::read_to_string(path.join(CAMPAIGN))
                .is_ok_and(|stored| keys_of(&super::campaign_text(stored)) == keys_of(text));
    }

    // The run id in the identity covers every parameter, so it changes with each release.
    let launch = Launch::read(path).ok().flatten();
    launch.is_some_and(|launch| {
        launch.request == plan.request && launch.inputs.run_id() == plan.inputs().run_id()
    })
}

/// What a campaign states, but for its `window`: earlier releases took that for any algorithm.
fn keys_of(text: &str) -> toml::Table {
    let mut keys: toml::Table = text.parse().unwrap_or_default();
    if let Some(toml::Value::Table(search)) = keys.get_mut("search") {
        search.remove("window");
    }
    keys
}

/// The changes that a folder has inherited, as far as the plan's genes can make them. A search that
/// starts afresh drops them.
pub(crate) fn inherited(
    path: &Path,
    plan: &SearchPlan,
    opening: Opening,
) -> Result<Option<Changes>, SearchError> {
    let file = path.join(BEST).join(INHERITED);
    if opening != Opening::Resume {
        files::remove(&file).map_err(EvolveError::from)?;
    }
    if !file.is_file() {
        return Ok(None);
    }
    Ok(Some(plan.space.changes_towards(&read_stack(&file)?)))
}
