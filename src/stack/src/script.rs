//! A user's script as a part of the configuration. Each component asks it in place of its own
//! rule.

pub use hms_script::{Asker, Decision, PREFIX, Script, ScriptError, State};
use hms_script::{Number, Parameter};

use crate::{Scale, Tunable, Value, Visitor};

/// The key that names the file of a script.
pub const FILE: &str = "script.file";

/// The parameters of a script with their values.
pub fn parameters(script: &Script) -> Vec<(Tunable, Value)> {
    let mut all = Vec::new();
    script.clone().change_values(&mut |parameter, number| {
        all.push((tunable_of(parameter), value_of(number)));
        number
    });
    all
}

/// Shows the parameters of a script to `visitor`.
pub(crate) fn walk(script: &mut Script, visitor: &mut dyn Visitor) {
    script.change_values(&mut |parameter, number| {
        let tunable = tunable_of(parameter);
        let mut value = value_of(number);
        visitor.visit(&tunable, &mut value);
        match value {
            // A preset's script may have a parameter of the same name and of another kind.
            _ if !value.same_kind(tunable.default) => number,
            Value::Duration(time) => Number::Time(time),
            Value::Integer(count) => Number::Count(count),
            Value::Real(real) => Number::Real(real),
            Value::Switch(_) | Value::Choice(_) => number,
        }
    });
}

fn value_of(number: Number) -> Value {
    match number {
        Number::Time(time) => Value::Duration(time),
        Number::Count(count) => Value::Integer(count),
        Number::Real(real) => Value::Real(real),
    }
}

fn tunable_of(parameter: &Parameter) -> Tunable {
    let is_real = matches!(parameter.default, Number::Real(_));
    Tunable {
        name: parameter.key,
        help: parameter.help,
        low: value_of(parameter.low),
        high: value_of(parameter.high),
        default: value_of(parameter.default),
        scale: if is_real { Scale::Linear } else { Scale::Logarithmic },
        choices: &[],
    }
}
