//! The table of settings, from which genes, advice, import, export and forms derive.
//!
//! A *setting* is a parameter of the stack, or a value of a scenario such as `timeout` or
//! `replicas`. The code that acts on it declares its type, range and default, as a [`Tunable`]. Its
//! row in `table` says the rest: label, unit, candidate values, what it cures, and its [`Field`] in
//! each real system.

mod component;
pub mod effects;
mod key;
pub mod parameters;
mod row;
mod script;
mod symptom;
mod table;
#[cfg(test)]
mod tests;
mod unit;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use hms_stack::Configuration;
use hms_stack::overrides::SCENARIO_SETTINGS;
pub use hms_stack::{Tunable, Value};

pub use component::Group;
pub use hms_machine::system::System;
pub use key::Key;
pub use row::counter_case::{Cost, Costs, CounterCase};
pub use row::field::{Encoding, Field, Part};
pub use row::trigger::Trigger;
pub use row::values::Values;
pub use row::{Level, Setting};
pub use symptom::{Healing, Symptom};
pub use table::remedies::remedy_of;
pub use unit::{Unit, value_text};

pub(crate) const ON: Value = Value::Switch(true);
pub(crate) const OFF: Value = Value::Switch(false);

static TUNABLES: LazyLock<BTreeMap<&str, Tunable>> = LazyLock::new(|| {
    let of_stack = parameters::parameters(&Configuration::default());
    let all = of_stack.into_iter().map(|(tunable, _)| tunable).chain(SCENARIO_SETTINGS);
    all.map(|tunable| (tunable.name, tunable)).collect()
});

/// Every setting as HMS's own stack has it: the rows of the table, then a plain row for each other
/// parameter.
pub fn all() -> &'static [Setting] {
    static ALL: LazyLock<Vec<Setting>> = LazyLock::new(|| {
        let others = TUNABLES.keys().filter(|name| table::rows().all(|row| row.name != **name));
        let rows = table::rows().copied().chain(others.map(|name| row::plain(name)));
        rows.map(Setting::in_own_stack).collect()
    });
    &ALL
}

/// The one of [`all`] settings that has this key.
pub fn setting(name: &str) -> Option<&'static Setting> {
    all().iter().find(|setting| setting.name == name)
}

/// The same, or a parameter of this stack's script.
pub fn setting_in(stack: &Configuration, name: &str) -> Option<&'static Setting> {
    setting(name).or_else(|| script::settings(stack).find(|setting| setting.name == name))
}

/// The range, default and description of a setting.
pub fn tunable(name: &str) -> Option<&'static Tunable> {
    TUNABLES.get(name)
}

/// The settings of a real system that a search may change.
fn of_system(system: System) -> impl Iterator<Item = &'static Setting> {
    static OF_SYSTEMS: LazyLock<Vec<Setting>> =
        LazyLock::new(|| table::rows().flat_map(Setting::in_systems).collect());
    OF_SYSTEMS.iter().filter(move |setting| setting.system() == Some(system))
}

/// The settings of the baseline's systems. A baseline that names none gets the main settings of its
/// components that are on, as far as they have an effect. The parameters of its script come on top.
pub fn settings_of(baseline: &Configuration) -> Vec<&'static Setting> {
    let mut settings: Vec<&'static Setting> = Vec::new();
    // Where two systems have a setting, it is that of the one that was named last.
    for setting in System::all_named(&baseline.systems).into_iter().rev().flat_map(of_system) {
        if settings.iter().all(|known| known.name != setting.name) {
            settings.push(setting);
        }
    }
    if settings.is_empty() {
        let baseline = &baseline.clone().with_prerequisites();
        let values = parameters::parameters(baseline);
        settings.extend(all().iter().filter(|setting| {
            setting.is_main.is_some_and(|is_main| is_main(baseline))
                && effects::by_stack(&values, setting.name).is_none()
        }));
    }
    settings.retain(|setting| !script::replaces(baseline, setting));
    settings.extend(script::settings(baseline));
    settings
}

/// The system of the baseline whose files have a setting.
pub fn system_of(baseline: &Configuration, setting: &Setting) -> Option<System> {
    let mut known = System::all_named(&baseline.systems).into_iter().rev().flat_map(of_system);
    known.find(|known| known.name == setting.name)?.system()
}
