//! The page Results: all searches by system and method, and the charts of the ticked ones.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hms_machine::format::compact;
use hms_results::plots::Chart;
use hms_search::charts::{Method, Searched, Together, spread};
use hms_search::listing::{Listed, State};
use hms_search::{Objective, Variant};

use super::campaign::Outline;

/// The places of the colors of ticked methods. That of your settings is not among them.
pub const COLORS: [usize; 6] = [0, 3, 2, 4, 5, 6];

/// The state of the page.
#[derive(Default)]
pub struct Results {
    /// Every search, by its folder.
    pub listed: BTreeMap<PathBuf, Listed>,
    /// Those that were read for the charts; `None` if one has nothing to draw.
    pub searched: BTreeMap<PathBuf, Option<Searched>>,
    /// The rows of the list: system by system, the newest first.
    pub rows: Vec<Row>,
    /// The keys of the ticked rows, each with the place of its color. The last can be repeated.
    pub ticked: Vec<(String, usize)>,
    /// The charts of these, with what they improve.
    pub together: Option<(Objective, Together)>,
    /// The ticked rows that those charts lack, and why.
    pub left_out: Vec<String>,
    /// A comparison of methods, whose figures stand in their place.
    pub comparison: Option<Comparison>,
    /// The campaign of a comparison that can be started.
    pub campaign: Option<(PathBuf, Outline)>,
    /// The searches in progress.
    pub running: Option<Running>,
}

/// The searches of one method on one problem.
pub struct Row {
    /// What tells it from all others.
    pub key: String,
    /// The name of its system.
    pub system: String,
    /// Its algorithm.
    pub name: String,
    /// Its date, population and operators.
    pub note: String,
    /// The median of its gains, or else its state.
    pub gain: String,
    /// Its searches, the newest first.
    pub searches: Vec<Listed>,
    /// The folders of those that have not ended.
    pub unfinished: Vec<PathBuf>,
    /// All text by which it is found, in lower case.
    text: String,
}

/// The figures of a comparison that has ended.
pub struct Comparison {
    /// Its folder.
    pub folder: PathBuf,
    /// The headline of its report.
    pub headline: String,
    /// Convergence and winners.
    pub charts: Vec<Chart>,
}

/// A job of several searches.
#[derive(Default)]
pub struct Running {
    /// Its number.
    pub job: u64,
    /// How many have ended, and their total.
    pub progress: [u64; 2],
    /// What they will cost, if that is known.
    pub cost: String,
    /// The rows that were ticked because it has added to them.
    pub ticked: BTreeSet<String>,
}

/// What "Repeat with a change" starts.
#[derive(Clone, Debug, PartialEq)]
pub struct Repeat {
    /// The folder of the search that is repeated.
    pub folder: PathBuf,
    /// Each of these searches with each seed.
    pub methods: Vec<Variant>,
    /// The seeds run from 1 to this.
    pub seeds: u64,
}

/// The key of the row of a search.
pub fn key_of(search: &Listed) -> String {
    match (search.problem, &search.state) {
        (Some(problem), State::Ended(_) | State::Unfinished) => {
            format!("{problem} {}", search.method.text())
        }
        _ => search.folder.display().to_string(),
    }
}

impl Row {
    fn of(key: String, mut searches: Vec<Listed>) -> Row {
        searches.sort_by_key(|search| std::cmp::Reverse(search.date));
        let is_open = |search: &&Listed| {
            matches!(search.state, State::Unfinished | State::Comparison { has_ended: false })
        };
        let unfinished =
            searches.iter().filter(is_open).map(|search| search.folder.clone()).collect();

        // A seed counts once, and its search that has ended comes first.
        let ended = Vec::from_iter(
            searches
                .iter()
                .filter(|search| search.state != State::Unfinished)
                .map(|search| search.seed),
        );
        let mut seeds = BTreeSet::new();
        searches.retain(|search| {
            (search.state != State::Unfinished || !ended.contains(&search.seed))
                && seeds.insert(search.seed)
        });

        let newest = &searches[0];
        let folder = newest.folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let label = newest.method.label();
        let mut parts = label.split(", ").filter(|part| !part.is_empty()).map(str::to_owned);
        let name = match newest.state {
            State::Comparison { .. } => format!("comparison {folder}"),
            _ => parts.next().unwrap_or(folder),
        };

        let seed = newest
            .seed
            .filter(|seed| searches.len() == 1 && *seed < 1_000_000)
            .map(|seed| format!("seed {seed}"));
        let note = match &newest.state {
            State::Damaged(cause) => cause.clone(),
            _ => {
                Vec::from_iter(newest.date_text().into_iter().chain(parts).chain(seed)).join(" · ")
            }
        };

        let held_out = searches.iter().filter_map(|search| match &search.state {
            State::Ended(held_out) => held_out.as_ref(),
            _ => None,
        });
        let changes = held_out.clone().filter_map(|held_out| Some(held_out.percent()? - 100.0));
        let about = if held_out.clone().any(|held_out| held_out.censored.contains(&true)) {
            "≈ "
        } else {
            ""
        };
        let gain = match (&newest.state, spread(changes)) {
            (State::Damaged(_), _) => "damaged".to_owned(),
            (_, Some([_, median, _])) if median != 0.0 => {
                format!("{about}{median:+.0} %").replace('-', "−")
            }
            (_, Some(_)) => "no gain".to_owned(),
            _ => String::new(),
        };

        let objectives = held_out.take(1).map(|held_out| held_out.objective.phrase());
        let folders = searches.iter().map(|search| {
            search.folder.file_name().unwrap_or_default().to_string_lossy().into_owned()
        });
        let words = [newest.system.clone(), name.clone(), note.clone(), gain.clone()]
            .into_iter()
            .chain(objectives)
            .chain(folders);
        let text = Vec::from_iter(words).join(" ").to_lowercase();
        Row { key, system: newest.system.clone(), name, note, gain, text, searches, unfinished }
    }

    /// Whether it has all these words, which are in lower case.
    pub fn has(&self, words: &str) -> bool {
        words.split_whitespace().all(|word| self.text.contains(word))
    }
}

impl Results {
    /// The row with a key.
    pub fn row(&self, key: &str) -> Option<&Row> {
        self.rows.iter().find(|row| row.key == key)
    }

    /// The ticked rows, each with the place of its color.
    pub fn ticked_rows(&self) -> impl Iterator<Item = (&Row, usize)> {
        self.ticked.iter().filter_map(|(key, color)| Some((self.row(key)?, *color)))
    }

    /// Ticks a row, which keeps its color for as long as it is ticked; or takes the tick away.
    pub fn tick(&mut self, key: &str, is_on: bool) {
        let known = self
            .ticked
            .iter()
            .position(|(known, _)| known == key)
            .map(|place| self.ticked.remove(place));
        let is_free = |color: &usize| self.ticked.iter().all(|(_, taken)| taken != color);
        let color = known.map(|(_, color)| color).or(COLORS.into_iter().find(is_free));
        let color = color.unwrap_or(COLORS[self.ticked.len() % COLORS.len()]);
        self.ticked.extend(is_on.then(|| (key.to_owned(), color)));
    }

    /// Takes a new list. What has changed since it was read must be read again.
    pub fn take_list(&mut self, all: Vec<Listed>) {
        let all =
            BTreeMap::from_iter(all.into_iter().map(|search| (search.folder.clone(), search)));
        let is_same = |folder: &Path| {
            all.get(folder).is_some_and(|now| {
                now.state != State::Unfinished && self.listed.get(folder) == Some(now)
            })
        };
        self.searched.retain(|folder, _| is_same(folder));
        self.listed = all;
    }

    /// The ticked searches that have not been read.
    pub fn unread(&self) -> Vec<Listed> {
        let ticked = self.ticked_rows().flat_map(|(row, _)| &row.searches);
        ticked.filter(|search| !self.searched.contains_key(&search.folder)).cloned().collect()
    }

    /// Makes rows and charts of what is known.
    pub fn arrange(&mut self) {
        let mut groups: BTreeMap<String, Vec<Listed>> = BTreeMap::new();
        for search in self.listed.values() {
            groups.entry(key_of(search)).or_default().push(search.clone());
        }
        self.rows = groups.into_iter().map(|(key, searches)| Row::of(key, searches)).collect();

        let mut newest = BTreeMap::new();
        for row in &self.rows {
            let date = newest.entry(row.system.clone()).or_insert(None);
            *date = row.searches[0].date.max(*date);
        }
        self.rows.sort_by_cached_key(|row| {
            let method = &row.searches[0].method;
            (
                std::cmp::Reverse((newest[&row.system], row.system.clone(), row.searches[0].date)),
                method.population,
                method.label(),
            )
        });
        (self.together, self.left_out) = self.draw();
    }

    fn draw(&self) -> (Option<(Objective, Together)>, Vec<String>) {
        let ticked = Vec::from_iter(self.ticked_rows());
        let (mut methods, mut left_out, mut objective) = (Vec::new(), Vec::new(), None);
        for (row, color) in &ticked {
            let name = name_among(row, &ticked);
            let read = row.searches.iter().filter_map(|search| self.searched.get(&search.folder));
            let mut searches = Vec::from_iter(read.clone().flatten());
            searches.sort_by_key(|search| &search.folder);

            match searches.first().map(|search| &search.objective) {
                Some(first) if *objective.get_or_insert(first) == first => {
                    methods.push(Method { name, color: *color, searches })
                }
                Some(first) => left_out.push(format!(
                    "{name} improves the {}, so it cannot share these charts.",
                    first.phrase()
                )),
                None if self.running.is_none() && read.count() > 0 => {
                    left_out.push(format!(
                        "{name} has no curve against your settings. Its name opens it."
                    ));
                }
                None => {}
            }
        }
        (
            objective.map(|objective| (objective.clone(), Together::of(objective, &methods))),
            left_out,
        )
    }

    /// What the page shows, in a sentence.
    pub fn sentence(&self) -> String {
        if let Some(Running { progress: [done, all], cost, .. }) = &self.running {
            return if *all == 0 {
                "Starting…".to_owned()
            } else {
                format!("{done} of {all} searches have ended. {cost}")
            };
        }
        if let Some(comparison) = &self.comparison {
            return comparison.headline.clone();
        }
        let Some((objective, Together { ranking, wins: [won, all], .. })) = &self.together else {
            let empty = "No search is stored yet. Start one under Optimize.";
            let other = if self.campaign.is_some() {
                "The comparison is ready to start."
            } else {
                "Tick searches to compare them."
            };
            return if self.rows.is_empty() && self.campaign.is_none() { empty } else { other }
                .to_owned();
        };

        let figure = |percent: &f64| {
            format!("{} at {} % of yours on held-out seeds", objective.phrase(), compact(*percent))
        };
        match &ranking[..] {
            [] => "None of these searches has ended.".to_owned(),
            [(name, percent)] => format!("{name}: {}.", figure(percent)),
            [(name, percent), (second, next), ..] if compact(*percent) == compact(*next) => {
                format!("{name} and {second} are equal: {}.", figure(percent))
            }
            [(name, percent), (second, next), ..] => {
                let wins = if *all > 1 {
                    format!(" It is ahead on {won} of {all} search seeds.")
                } else {
                    String::new()
                };
                let next = compact(*next);
                format!("{name}: {}, against {next} % for {second}.{wins}", figure(percent))
            }
        }
    }
}

/// What tells a row from the other ticked ones.
fn name_among(row: &Row, ticked: &[(&Row, usize)]) -> String {
    let parts = |row: &Row| {
        let label = row.searches[0].method.label();
        let method = label.split(", ").skip(1).map(str::to_owned);
        Vec::from_iter([row.system.clone(), row.name.clone()].into_iter().chain(method))
    };
    let all = Vec::from_iter(ticked.iter().map(|(other, _)| parts(other)));
    let own = parts(row);

    let mut telling = own.clone();
    telling.retain(|part| !all.iter().all(|other| other.contains(part)));
    if all.iter().filter(|other| **other == own).count() > 1 {
        telling.extend(
            row.searches[0].folder.file_name().map(|name| name.to_string_lossy().into_owned()),
        );
    }
    if telling.is_empty() { row.name.clone() } else { telling.join(", ") }
}
