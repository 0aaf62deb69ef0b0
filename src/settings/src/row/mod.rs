//! A row of the table, and how it is declared.

pub(crate) mod counter_case;
pub(crate) mod field;
pub(crate) mod trigger;
pub(crate) mod values;

use hms_stack::Configuration;

use crate::{Cost, Costs, Field, Healing, ON, Symptom, TUNABLES, Tunable, Unit, Value, Values};
use crate::{System, Trigger};

/// The narrowest scope in which a system can set something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// The calls of one caller to one service.
    Call,
    /// All calls to one operation.
    Operation,
    /// All calls to one service.
    Callee,
    /// The replicas of one service.
    Service,
    /// One value for the whole stack.
    Stack,
}

/// A setting, as HMS's own stack or one real system has it.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// Its key in a stack file.
    pub name: &'static str,
    /// Its name in a sentence.
    pub label: &'static str,
    /// Where a search sets it.
    pub level: Level,
    /// What a search tries.
    pub values: Values,
    /// Its field, if this is the setting of a real system.
    pub native: Option<Field>,
    /// What else a user must know to set that field.
    pub note: Option<&'static str>,
    /// Switches that the system turns on when this setting is given.
    pub switches_on: &'static [&'static str],
    /// Switches that are turned off when this setting turns its mechanism on.
    pub starts_without: &'static [&'static str],
    /// Parameters of the stack that the system sets to the same value.
    pub also_sets: &'static [&'static str],
    /// Other settings that it often needs in order to help. A search tries it with them and
    /// without.
    pub goes_with: &'static [(&'static str, Value)],
    /// How often it is tried, relative to others.
    pub weight: f64,
    /// How likely it cures each [`Symptom`], from 0 to 3.
    pub cures: [f64; Symptom::COUNT],
    /// The same for each symptom of [`Healing`].
    pub heals: [f64; Healing::COUNT],
    /// What punishes the ends of its range; `None` if no search changes it unasked.
    pub costs: Option<Costs>,
    /// `None` for times, switches, choices, and numbers such as a likelihood ratio.
    pub unit: Option<Unit>,
    /// The event without which it cannot act, if one is known.
    pub trigger: Option<Trigger>,
    /// Whether a search from this stack of HMS's own changes it unasked.
    pub(crate) is_main: Option<fn(&Configuration) -> bool>,
    /// Its range and default, if a script declares it.
    pub(crate) declared: Option<&'static Tunable>,
    fields: &'static [Field],
}

/// A setting with candidate values.
pub(crate) const fn row(
    name: &'static str,
    label: &'static str,
    level: Level,
    values: Values,
) -> Setting {
    Setting {
        name,
        label,
        level,
        values,
        native: None,
        note: None,
        switches_on: &[],
        starts_without: &[],
        also_sets: &[],
        goes_with: &[],
        weight: 1.0,
        cures: [0.0; Symptom::COUNT],
        heals: [0.0; Healing::COUNT],
        costs: None,
        unit: None,
        trigger: None,
        is_main: None,
        declared: None,
        fields: &[],
    }
}

/// A setting that a search changes only if it is asked to. It might cure anything.
pub(crate) const fn plain(name: &'static str) -> Setting {
    Setting {
        cures: [0.5; Symptom::COUNT],
        heals: [0.5; Healing::COUNT],
        ..row(name, "", Level::Stack, Values::Around)
    }
}

impl Setting {
    pub(crate) const fn label(self, label: &'static str) -> Setting {
        Setting { label, ..self }
    }

    pub(crate) const fn values(self, values: Values) -> Setting {
        Setting { values, ..self }
    }

    pub(crate) const fn unit(self, unit: Unit) -> Setting {
        Setting { unit: Some(unit), ..self }
    }

    pub(crate) const fn note(self, note: &'static str) -> Setting {
        Setting { note: Some(note), ..self }
    }

    pub(crate) const fn switches_on(self, switches_on: &'static [&'static str]) -> Setting {
        Setting { switches_on, ..self }
    }

    pub(crate) const fn also_sets(self, also_sets: &'static [&'static str]) -> Setting {
        Setting { also_sets, ..self }
    }

    pub(crate) const fn goes_with(self, goes_with: &'static [(&'static str, Value)]) -> Setting {
        Setting { goes_with, ..self }
    }

    pub(crate) const fn weight(self, weight: f64) -> Setting {
        Setting { weight, ..self }
    }

    pub(crate) const fn costs(self, low: Cost, high: Cost) -> Setting {
        Setting { costs: Some(Costs { low, high }), ..self }
    }

    pub(crate) const fn acts_on(self, trigger: Trigger) -> Setting {
        Setting { trigger: Some(trigger), ..self }
    }

    pub(crate) const fn fields(self, fields: &'static [Field]) -> Setting {
        Setting { fields, ..self }
    }

    pub(crate) const fn cures(mut self, mut cures: &[(Symptom, f64)]) -> Setting {
        while let [(symptom, likelihood), rest @ ..] = cures {
            self.cures[*symptom as usize] = *likelihood;
            cures = rest;
        }
        self
    }

    pub(crate) const fn heals(mut self, mut heals: &[(Healing, f64)]) -> Setting {
        while let [(symptom, likelihood), rest @ ..] = heals {
            self.heals[*symptom as usize] = *likelihood;
            heals = rest;
        }
        self
    }

    /// Makes it a gene of HMS's own stacks, wherever its component lets it act.
    pub(crate) const fn main(self) -> Setting {
        self.main_if(|_| true)
    }

    /// The same under a further condition.
    pub(crate) const fn main_if(self, condition: fn(&Configuration) -> bool) -> Setting {
        Setting { is_main: Some(condition), ..self }
    }

    /// In HMS's own stack, no value switches its mechanism on. Call this once for each row: a label
    /// that it makes is never freed.
    pub(crate) fn in_own_stack(mut self) -> Setting {
        if self.label.is_empty() {
            self.label = self.name.replace(['.', '_'], " ").leak();
        }
        self.switches_on(&[])
    }

    /// The row as each system has it in which a search may change it.
    pub(crate) fn in_systems(&self) -> impl Iterator<Item = Setting> {
        let rows = self.keyed_fields().filter_map(|field| {
            Some(field.gene?(Setting { level: field.part.level(), native: Some(field), ..*self }))
        });
        rows.filter(|row| !matches!(row.values, Values::Around))
    }

    pub(crate) fn keyed_fields(&self) -> impl Iterator<Item = Field> {
        self.fields.iter().copied().map(|mut field| {
            field.key = self.name;
            field
        })
    }

    pub(crate) fn system(&self) -> Option<System> {
        self.native.map(|field| field.part.system())
    }

    /// Its range, default and description.
    pub fn tunable(&self) -> Tunable {
        *self.declared.unwrap_or_else(|| &TUNABLES[self.name])
    }

    /// The line that gives it a value in its system's own configuration.
    pub fn native_line(&self, value: Value) -> Option<String> {
        self.native.map(|field| field.advice(value))
    }

    /// Whether it decides when and how often a call is sent again.
    pub fn decides_retries(&self) -> bool {
        matches!(self.name, "timeout" | "retry.attempts") || self.is_retry_condition()
    }

    /// Whether it says which failures are retried.
    pub fn is_retry_condition(&self) -> bool {
        matches!(self.name, "retry.errors" | "retry.timeouts" | "retry.resets")
    }

    /// Whether a system can give it to some operations of a service only.
    pub fn is_per_route_in(&self, system: System) -> bool {
        match system {
            // By `http-request disable-l7-retry`, and by a location.
            System::Haproxy | System::Nginx => self.is_retry_condition(),
            System::Resilience4j => false,
            System::Kubernetes
            | System::Istio
            | System::GatewayApi
            | System::Envoy
            | System::Grpc => self.decides_retries(),
        }
    }

    /// The keys and values of an override that gives the setting this value.
    pub fn assignments(&self, value: Value) -> impl Iterator<Item = (&'static str, Value)> {
        let switches = self.switches_on.iter().map(|name| (*name, ON));
        switches.chain(
            [self.name]
                .into_iter()
                .chain(self.also_sets.iter().copied())
                .map(move |name| (name, value)),
        )
    }
}
