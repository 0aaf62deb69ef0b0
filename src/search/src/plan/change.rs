//! One change of a result: in words, and as its folder keeps it.

use hms_inputs::parameters::number;
use hms_settings::{Key, Setting};
use hms_stack::{Configuration, Value};
use hms_trial::genes::scoped_text;
use hms_trial::settings::Scope;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::SearchPlan;
use crate::genes::space::{Changes, Gene};

/// The evidence for a change whose own gain the held-out cases do not show.
pub(crate) const DOUBT: &str = "The held-out cases do not confirm that this change cuts errors.";

/// A parameter that the winner has otherwise than the baseline.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Changed {
    /// Its name.
    pub name: String,
    /// The baseline's value.
    pub from: String,
    /// The winner's.
    pub to: String,
}

/// One change to the baseline.
#[derive(Clone, Debug)]
pub struct Change {
    /// What is changed, and where.
    pub gene: Gene,
    /// The new value.
    pub value: Value,
    /// Its share of the gain, from 0 to 1: what is lost without it on the validation seeds, scaled
    /// so that all shares add up to 1.
    pub share: f64,
    /// Whether the search has kept it without asking if it is needed.
    pub(crate) may_be_idle: bool,
    /// Why it helps, and what it would have done to the traced requests.
    pub evidence: Vec<String>,
    /// The position of its gene.
    pub(crate) position: usize,
    /// The places of the other changes that win over it on some of its calls or services; `None` if
    /// they do on all.
    except: Option<Vec<String>>,
    along: Vec<Along>,
}

/// A further value that a change brings along.
#[derive(Clone, Debug)]
struct Along {
    setting: &'static Setting,
    value: Value,
    /// The places of the other changes that win over it.
    except: Vec<String>,
}

/// A candidate in the three forms that a search gives it.
#[derive(Clone, Debug)]
pub struct Applied {
    /// The configuration that is simulated.
    pub stack: Configuration,
    /// The changes that are printed, without shares and evidence.
    pub changes: Vec<StoredChange>,
    /// The text that follows `extends` in its stack file.
    pub overrides: String,
}

/// A change of a stored result.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredChange {
    /// Why it helps, and what it would have done to the traced requests.
    #[serde(default)]
    pub evidence: Vec<String>,
    /// Where it applies, such as `checkout → orders-db`.
    pub place: String,
    /// The name of the setting.
    pub label: String,
    /// The baseline's value, for people to read.
    pub before: String,
    /// The new value.
    pub after: String,
    /// The whole change in words.
    pub text: String,
    /// Its share of the gain, from 0 to 1.
    pub share: f64,
    /// Whether the search has kept it without asking if it is needed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_be_idle: bool,
    /// The line for the configuration of the user's own system.
    pub native: Option<String>,
    /// The key of the setting. Like the next fields it is empty in fronts of releases up to 0.4.
    setting: String,
    scope: serde_json::Value,
    /// The services to which a scope of all calls is narrowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    callees: Option<Vec<String>>,
    reads_only: bool,
    baseline: serde_json::Value,
    value: serde_json::Value,
    /// The further values that it brings along, by the keys of their settings.
    #[serde(skip_serializing_if = "serde_json::Map::is_empty")]
    along: serde_json::Map<String, serde_json::Value>,
}

impl Change {
    /// The change in words: `checkout → orders-db: timeout 1 s → 250 ms`.
    pub fn sentence(&self) -> String {
        let before = self.gene.today();
        let after = self.gene.text(Some(self.value));
        let sentence =
            format!("{}: {} {before} → {after}", self.gene.place(), self.gene.setting.label);

        let mut remarks = Vec::new();
        match &self.except {
            Some(places) => remarks.extend(except_for(places)),
            None => remarks.push("other changes replace it everywhere".to_owned()),
        }
        let switch = self.gene.setting.switches_on.first().and_then(|name| Key::named(name));
        match (self.gene.baseline, switch) {
            (None, Some(Key::OutlierEnabled)) => remarks.push("turns outlier detection on".into()),
            (None, Some(Key::ActiveCheckEnabled)) => remarks.push("turns health checks on".into()),
            _ => {}
        }
        for Along { setting, value, except } in &self.along {
            let with = format!("with {} {}", setting.label, scoped_text(*value));
            remarks
                .push([with].into_iter().chain(except_for(except)).collect::<Vec<_>>().join(" "));
        }
        if remarks.is_empty() { sentence } else { format!("{sentence} ({})", remarks.join("; ")) }
    }

    /// What to write in the configuration of the user's own system, if the baseline stands for one.
    pub fn native(&self) -> Option<String> {
        let own = self.gene.setting.native_line(self.value)?;
        let along = self.along.iter().filter_map(|along| along.setting.native_line(along.value));
        let line = [own].into_iter().chain(along).collect::<Vec<_>>().join("; ");
        Some(if self.gene.reads_only {
            format!("{line}, for requests that only read")
        } else {
            line
        })
    }

    /// Its share of the gain as text. A change without one keeps the winner within a constraint.
    pub fn share_text(&self) -> String {
        share_text(self.share, self.may_be_idle)
    }

    /// The part of its evidence that speaks against its share.
    pub fn doubt(&self) -> Option<&'static str> {
        doubt_in(&self.evidence, self.share)
    }

    /// The change with the key and the values of a stack file.
    pub fn parameter(&self) -> Changed {
        let from =
            self.gene.baseline.map_or_else(|| self.gene.text(None), |value| value.to_string());
        Changed { name: self.gene.name(), from, to: self.value.to_string() }
    }

    pub(crate) fn stored(&self) -> StoredChange {
        let gene = &self.gene;
        let along = |along: &Along| (along.setting.name.to_owned(), as_json(along.value));
        StoredChange {
            evidence: self.evidence.clone(),
            place: gene.place(),
            label: gene.setting.label.to_owned(),
            before: gene.today(),
            after: gene.text(Some(self.value)),
            text: self.sentence(),
            share: self.share,
            may_be_idle: self.may_be_idle,
            native: self.native(),
            setting: gene.setting.name.to_owned(),
            scope: scope_as_json(gene),
            callees: Some(gene.only_callees().into_iter().map(str::to_owned).collect()),
            reads_only: gene.reads_only,
            baseline: gene.baseline.map(as_json).unwrap_or_default(),
            value: as_json(self.value),
            along: self.along.iter().map(along).collect(),
        }
    }
}

impl StoredChange {
    /// See [`Change::share_text`].
    pub fn share_text(&self) -> String {
        share_text(self.share, self.may_be_idle)
    }

    /// See [`Change::doubt`].
    pub fn doubt(&self) -> Option<&'static str> {
        doubt_in(&self.evidence, self.share)
    }

    /// The position of its value in a gene, if it is a change of that gene.
    pub(crate) fn position_in(&self, gene: &Gene) -> Option<usize> {
        let mut values = gene.values.iter();
        if self.setting.is_empty() {
            let is_of_gene = gene.setting.label == self.label && gene.place() == self.place;
            return values.position(|value| is_of_gene && gene.text(Some(*value)) == self.after);
        }
        let has_place = || match &self.callees {
            Some(callees) => gene.only_callees().iter().eq(callees),
            None => gene.place() == self.place,
        };
        let is_of_gene = gene.setting.name == self.setting
            && gene.reads_only == self.reads_only
            && scope_as_json(gene) == self.scope
            && has_place();
        values.position(|value| is_of_gene && is_same(&as_json(*value), &self.value))
    }
}

impl SearchPlan {
    /// Applies those of a candidate's changes that are valid together.
    pub fn apply(&self, candidate: &Changes) -> Applied {
        let changes = self.space.valid_part(candidate);
        Applied {
            stack: self.space.apply(&changes),
            changes: stored_changes(self, &changes),
            overrides: self.space.difference(&changes).text(),
        }
    }
}

/// A candidate's changes as its difference from the baseline has them, without shares and evidence.
pub(crate) fn describe(plan: &SearchPlan, changes: &Changes) -> Vec<Change> {
    let difference = plan.space.difference(changes);
    let exceptions = |gene, assignment| {
        let winners = plan.space.exceptions((changes, &difference), gene, assignment)?;
        Some(winners.into_iter().map(Gene::place).collect())
    };

    let mut described = Vec::new();
    for (&position, &value) in changes {
        let gene = &plan.space.genes[position];
        let value = gene.values[value];

        let mut along = Vec::new();
        for (name, value) in gene.brings(value) {
            let setting = row_of(plan.inputs().stack(), name);
            // Its switches are on already unless it was `off`, and that word tells of its own mechanism.
            let is_implied = gene.setting.switches_on.contains(&name)
                && (gene.baseline.is_some() || !setting.is_retry_condition());
            if !is_implied && let Some(except) = exceptions(gene, (name, value)) {
                along.push(Along { setting, value, except });
            }
        }

        described.push(Change {
            gene: gene.clone(),
            value,
            share: 0.0,
            may_be_idle: !plan.method.simplifies,
            evidence: Vec::new(),
            position,
            except: exceptions(gene, (gene.setting.name, value)),
            along,
        });
    }
    described
}

/// The same as a folder keeps them.
pub(crate) fn stored_changes(plan: &SearchPlan, changes: &Changes) -> Vec<StoredChange> {
    describe(plan, changes).iter().map(Change::stored).collect()
}

/// A setting as the baseline's system has it, or else as HMS's own stack does.
fn row_of(baseline: &Configuration, name: &str) -> &'static Setting {
    let native = hms_settings::settings_of(baseline).into_iter().find(|row| row.name == name);
    native.or(hms_settings::setting(name)).expect("every parameter has a row")
}

/// A safeguard claims no share that could be doubted.
fn doubt_in(evidence: &[String], share: f64) -> Option<&'static str> {
    (share > 0.0 && evidence.iter().any(|sentence| sentence == DOUBT)).then_some(DOUBT)
}

fn except_for(places: &[String]) -> Option<String> {
    (!places.is_empty()).then(|| format!("except for {}", places.join(" and ")))
}

/// The value of an override for people to read.
fn as_json(value: Value) -> serde_json::Value {
    match value {
        Value::Switch(on) => json!(on),
        Value::Choice(name) => json!(name),
        Value::Integer(count) => json!(count),
        Value::Duration(_) | Value::Real(_) => json!(number(value)),
    }
}

/// A number may lose its last digit in JSON.
fn is_same(first: &serde_json::Value, second: &serde_json::Value) -> bool {
    match first.as_f64().zip(second.as_f64()) {
        Some((first, second)) => (first - second).abs() <= 1e-12 * first.abs(),
        None => first == second,
    }
}

fn scope_as_json(gene: &Gene) -> serde_json::Value {
    match &gene.scope {
        None => json!({}),
        Some(Scope::Service(_)) if !gene.group().is_empty() => json!({ "services": gene.group() }),
        Some(Scope::Service(service)) => json!({ "service": service }),
        Some(Scope::Calls { from, to, operation }) => {
            json!({ "from": from, "to": to, "operation": operation })
        }
    }
}

fn share_text(share: f64, may_be_idle: bool) -> String {
    match share {
        ..0.001 if may_be_idle => "no gain".to_owned(),
        ..0.001 => "safeguard".to_owned(),
        0.001..0.005 => "< 1 %".to_owned(),
        _ => format!("{:.0} %", 100.0 * share),
    }
}
