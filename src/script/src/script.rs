//! A script with the values of its parameters, and one call of it.

use std::fmt;
use std::sync::{Arc, Mutex};

use hms_machine::scripting::ScriptLog;
use hms_machine::{Context, Draw, Instant, NodeId, Purpose};
use rhai::{CallFnOptions, Dynamic, Map, Scope};

use crate::invocation::{Constants, Invocation};
use crate::language::FOR_DECISIONS;
use crate::program::Program;
use crate::window::Window;
use crate::{Decision, Figure, Number, Parameter, ParseTime, ScriptError, output};

/// The values of one [`State`], with the samples of its windows.
const STATE_MAX: usize = 5_000;

/// A compiled script with a value for each of its parameters. A clone is cheap.
#[derive(Clone)]
pub struct Script {
    program: Arc<Program>,
    constants: Arc<Constants>,
    /// Why the constants cannot be computed from these values. The first decision reports it.
    mistake: Option<Arc<ScriptError>>,
    /// What its stack file has to tell about it.
    remarks: Option<Arc<[String]>>,
}

/// What the node that asks brings to one decision.
pub struct Asker<'a> {
    draw: Draw,
    log: Option<(&'a mut ScriptLog, Instant, Option<NodeId>)>,
}

impl<'a> Asker<'a> {
    /// The node of a context, with the next draw for this purpose.
    pub fn of<M>(cx: &'a mut Context<'_, M>, purpose: Purpose) -> Asker<'a> {
        let draw = cx.draw(purpose);
        Asker { draw, log: cx.script_log().map(|(log, at, node)| (log, at, Some(node))) }
    }

    /// The driver itself, which asks a controller.
    pub fn outside(draw: Draw, log: &'a mut ScriptLog, now: Instant) -> Asker<'a> {
        Asker { draw, log: Some((log, now, None)) }
    }
}

/// What a function keeps from call to call, as `this`. A clone shares nothing that can change.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// The script that has made it. A fork may bring another one.
    owner: Option<Script>,
    this: Dynamic,
}

impl Script {
    /// The script of a text, with the defaults of its parameters. Messages call it `name`.
    ///
    /// # Errors
    /// The first mistake that shows without a run.
    pub fn compile(name: &str, text: &str, parse_time: ParseTime) -> Result<Script, ScriptError> {
        let program = Program::compile(name, text, parse_time)?;
        let constants = Arc::new(program.constants.clone());
        Ok(Script { constants, program: Arc::new(program), mistake: None, remarks: None })
    }

    /// The name of its file.
    pub fn name(&self) -> &str {
        &self.program.name
    }

    /// Its text.
    pub fn source(&self) -> &str {
        &self.program.source
    }

    /// Whether it has a function for a decision.
    pub fn takes(&self, decision: Decision) -> bool {
        self.program.decisions.contains(&decision)
    }

    /// The figures that it declares.
    pub fn figures(&self) -> &[Figure] {
        &self.program.constants.figures
    }

    /// The same with further [warnings](Script::warnings).
    #[must_use]
    pub fn with_remarks(self, remarks: Vec<String>) -> Script {
        Script { remarks: Some(remarks.into()), ..self }
    }

    /// What is probably not meant, although the script runs.
    pub fn warnings(&self) -> Vec<String> {
        let unused = self.program.unused.iter();
        let unused =
            unused.map(|(name, cause)| self.program.error_at("fn", name, cause).to_string());
        unused.chain(self.remarks.iter().flat_map(|remarks| remarks.iter().cloned())).collect()
    }

    /// Gives each parameter the value that `change` makes of its present one.
    pub fn change_values(&mut self, change: &mut dyn FnMut(&Parameter, Number) -> Number) {
        let mut parameters = self.constants.parameters.clone();
        for (parameter, value) in &mut parameters {
            *value = change(parameter, *value);
        }
        if parameters == self.constants.parameters {
            return;
        }

        let computed = self.program.constants_with(parameters.clone());
        self.mistake = computed.as_ref().err().cloned().map(Arc::new);
        self.constants =
            Arc::new(computed.unwrap_or(Constants { parameters, ..Constants::default() }));
    }

    pub(crate) fn constants(&self) -> &Constants {
        &self.constants
    }

    fn has_text_of(&self, other: &Script) -> bool {
        Arc::ptr_eq(&self.program, &other.program) || self.source() == other.source()
    }

    /// Calls the function of a decision. Its argument has these fields, and `first`.
    pub(crate) fn call(
        &self,
        decision: Decision,
        mut fields: Map,
        state: &mut State,
        Asker { draw, log }: Asker<'_>,
    ) -> Result<Dynamic, ScriptError> {
        if let Some(mistake) = &self.mistake {
            return Err(ScriptError::clone(mistake));
        }

        let is_first = !state.owner.as_ref().is_some_and(|owner| owner.has_text_of(self));
        if is_first {
            *state = State { owner: Some(self.clone()), this: Dynamic::from_map(Map::new()) };
        }
        fields.insert("first".into(), is_first.into());
        let invocation =
            Arc::new(Invocation { constants: Arc::clone(&self.constants), draw: Mutex::new(draw) });
        let options = CallFnOptions::new()
            .eval_ast(false)
            .bind_this_ptr(&mut state.this)
            .with_tag(invocation);
        let name = decision.function();
        let program = &self.program;
        let result = FOR_DECISIONS.call_fn_with_options(
            options,
            &mut Scope::new(),
            &program.functions,
            name,
            [Dynamic::from_map(fields)],
        );
        output::flush(name, log);

        let result = result.map_err(|error| {
            ScriptError::of_run(self.name(), program.line_of("fn", name), *error)
        })?;
        if count_values(&state.this) > STATE_MAX {
            let cause = format!("keeps more than {STATE_MAX} values in `this`: drop old ones");
            return Err(self.mistake_of(decision, &cause));
        }
        Ok(result)
    }

    /// A mistake in one of its lines.
    pub fn mistake_at(&self, line: usize, cause: &str) -> ScriptError {
        ScriptError::new(self.name(), line, cause)
    }

    /// A mistake of a whole function. `cause` follows its name.
    pub fn mistake_of(&self, decision: Decision, cause: &str) -> ScriptError {
        let name = decision.function();
        self.program.error_at("fn", name, &format!("`{name}` {cause}"))
    }
}

fn count_values(value: &Dynamic) -> usize {
    if let Ok(map) = value.as_map_ref() {
        return 1 + map.values().map(count_values).sum::<usize>();
    }
    if let Ok(array) = value.as_array_ref() {
        return 1 + array.iter().map(count_values).sum::<usize>();
    }
    1 + value.read_lock::<Window>().map_or(0, |window| window.len())
}

impl PartialEq for Script {
    fn eq(&self, other: &Script) -> bool {
        self.name() == other.name()
            && self.has_text_of(other)
            && self.constants.parameters == other.constants.parameters
    }
}

impl fmt::Debug for Script {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_tuple("Script")
            .field(&self.source())
            .field(&self.constants.parameters)
            .finish()
    }
}
