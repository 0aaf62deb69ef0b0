//! What a function tells besides its result: lines for debugging, and values of its own figures.

use std::cell::RefCell;

use hms_machine::scripting::{Printed, ScriptLog};
use hms_machine::{Instant, NodeId};
use rhai::{Dynamic, Engine};

use crate::value::{Fallible, number};

/// The figures that one script may declare.
pub(crate) const FIGURES_MAX: usize = 32;
/// Larger values could add up to infinity.
const VALUE_MAX: f64 = 1e100;

/// A figure that a script declares: `const refused = figure("Share of requests turned away.");`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Figure {
    /// [`PREFIX`](crate::PREFIX) and the name of its constant.
    pub key: &'static str,
    /// What it says, on one line.
    pub help: &'static str,
    /// Whether more is better.
    pub maximise: bool,
}

/// What `figure` returns, before a constant gives it a name.
#[derive(Clone)]
pub(crate) struct Unnamed {
    pub(crate) help: String,
    pub(crate) maximise: bool,
}

/// The function `figure` of scripts. `better` is `"lower"` or `"higher"`.
pub(crate) fn declare(help: &str, better: &str) -> Fallible<Unnamed> {
    if !matches!(better, "lower" | "higher") {
        return Err(format!(
            "{better:?} does not say what is better: write \"lower\" or \"higher\""
        )
        .into());
    }
    Ok(Unnamed { help: help.replace(char::is_control, " "), maximise: better == "higher" })
}

enum Output {
    Line(String),
    Value(Figure, f64),
}

thread_local! {
    /// Of the call in progress. The interpreter tells `print` nothing about its caller.
    static PENDING: RefCell<Vec<Output>> = const { RefCell::new(Vec::new()) };
}

/// Gives the functions of a script `print` and `record`.
pub(crate) fn register(engine: &mut Engine) {
    engine.on_print(|text| {
        let line = text.replace(char::is_control, " ");
        PENDING.with_borrow_mut(|pending| pending.push(Output::Line(line)));
    });

    engine.register_type_with_name::<Figure>("figure");
    engine.register_fn("record", |figure: Figure, value: Dynamic| -> Fallible<()> {
        let value = value.as_bool().map(f64::from).or_else(|_| number(&value))?;
        if !(-VALUE_MAX..=VALUE_MAX).contains(&value) {
            return Err(format!("{value:e} cannot be recorded: look for a division by zero").into());
        }
        PENDING.with_borrow_mut(|pending| pending.push(Output::Value(figure, value)));
        Ok(())
    });
}

/// Ends a call of `function`, and moves what it has told into the log.
pub(crate) fn flush(function: &str, log: Option<(&mut ScriptLog, Instant, Option<NodeId>)>) {
    PENDING.with_borrow_mut(|pending| {
        let Some((log, at, node)) = log else { return pending.clear() };
        log.count(function);
        // A controller's values belong to the period that ends with its call.
        let measured = node.map_or(Instant::from_nanos(at.as_nanos().saturating_sub(1)), |_| at);
        for output in pending.drain(..) {
            match output {
                Output::Line(text) => log.print(Printed { at, node, text }),
                Output::Value(figure, value) => log.record(figure.key, value, measured),
            }
        }
    });
}
