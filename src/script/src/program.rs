//! Compiles a script, and finds what it declares.

use std::sync::Arc;

use hms_machine::sorted::SortedSet;
use rhai::{AST, Dynamic, Scope};

use crate::control::{PERIOD, period_of};
use crate::invocation::Constants;
use crate::language::{FOR_DECISIONS, FOR_DECLARATIONS};
use crate::output::{FIGURES_MAX, Unnamed};
use crate::parameter::{Declaration, GIVEN, Given, ParseTime, intern};
use crate::tokens::Tokens;
use crate::{Decision, Figure, Number, PREFIX, Parameter, ScriptError};

/// Every configuration of a campaign holds a copy of the text.
const BYTES_MAX: usize = 64 * 1024;

/// A script apart from the values of its parameters.
pub(crate) struct Program {
    pub(crate) name: String,
    pub(crate) source: String,
    declarations: AST,
    pub(crate) functions: AST,
    pub(crate) decisions: Vec<Decision>,
    /// The functions that the stack does not call although they seem meant for it, each with why.
    pub(crate) unused: Vec<(String, String)>,
    /// With the defaults.
    pub(crate) constants: Constants,
    parse_time: ParseTime,
}

impl Program {
    pub(crate) fn compile(
        name: &str,
        text: &str,
        parse_time: ParseTime,
    ) -> Result<Program, ScriptError> {
        if text.len() > BYTES_MAX {
            let message = format!("a script may have {BYTES_MAX} bytes at most: shorten it");
            return Err(ScriptError::new(name, 1, &message));
        }

        // Line endings must not change the id of a run.
        let source = text.trim_end().replace("\r\n", "\n").replace('\r', "\n");
        let of_syntax = |error| ScriptError::of_syntax(name, &error);
        let mut program = Program {
            name: name.to_owned(),
            declarations: FOR_DECLARATIONS.compile(&source).map_err(of_syntax)?,
            source,
            functions: AST::empty(),
            decisions: Vec::new(),
            unused: Vec::new(),
            constants: Constants::default(),
            parse_time,
        };
        let tokens = Tokens::of(&program.source);
        program.check_words(&tokens)?;

        // Once the constants are known, any other name is a mistake.
        let scope = program.run_top(&[])?;
        program.functions =
            FOR_DECISIONS.compile_with_scope(&scope, &program.source).map_err(of_syntax)?;
        program.constants = program.find_constants(&scope)?;
        program.find_decisions(&tokens)?;
        program.check_period(&program.constants)?;
        Ok(program)
    }

    fn check_words(&self, tokens: &Tokens) -> Result<(), ScriptError> {
        // As a method, a function could let a part of a value grow without any check of the whole.
        for (method, line) in tokens.method_calls() {
            if self.declarations.iter_functions().any(|function| function.name == method) {
                let message =
                    format!("your own function `{method}` is no method: write {method}(value)");
                return Err(ScriptError::new(&self.name, line, &message));
            }
        }

        // Rhai compares a number with a text as false.
        if let Some((text, line)) = tokens.compared_time(self.parse_time) {
            let seconds = (self.parse_time)(text).unwrap_or_default().as_secs_f64();
            let message = format!("a script has times in seconds: write {seconds:?} for {text:?}");
            return Err(ScriptError::new(&self.name, line, &message));
        }
        Ok(())
    }

    /// Runs what stands outside the functions, and returns its variables.
    fn run_top(&self, values: &[(Parameter, Number)]) -> Result<Scope<'static>, ScriptError> {
        let mut scope = Scope::new();
        scope.push_constant(GIVEN, Given { values: values.to_vec(), parse_time: self.parse_time });
        FOR_DECLARATIONS
            .run_ast_with_scope(&mut scope, &self.declarations)
            .map_err(|error| ScriptError::of_run(&self.name, 1, *error))?;
        Ok(scope)
    }

    /// The constants under other values of the parameters.
    pub(crate) fn constants_with(
        &self,
        parameters: Vec<(Parameter, Number)>,
    ) -> Result<Constants, ScriptError> {
        let computed = self.find_constants(&self.run_top(&parameters)?)?;
        let constants = Constants { parameters, ..computed };
        self.check_period(&constants).map(|()| constants)
    }

    fn check_period(&self, constants: &Constants) -> Result<(), ScriptError> {
        match period_of(constants) {
            Err(cause) if self.decisions.contains(&Decision::Control) => {
                Err(self.error_at("const", PERIOD, &cause))
            }
            _ => Ok(()),
        }
    }

    fn find_constants(&self, scope: &Scope<'_>) -> Result<Constants, ScriptError> {
        let mut constants = Constants::default();
        for (name, is_constant, mut value) in scope.iter().filter(|(name, ..)| *name != GIVEN) {
            if !is_constant {
                let message = "only constants stand outside functions: write `const`, or keep \
                    what changes in `this`";
                return Err(self.error_at("let", name, message));
            }
            if scope.iter_raw().filter(|(other, ..)| *other == name).count() > 1 {
                let message = format!("`{name}` is defined twice: remove one");
                return Err(self.error_at("const", name, &message));
            }

            if let Some(declaration) = value.read_lock::<Declaration>() {
                let parameter = declaration.check(name, self.parse_time).map_err(|error| {
                    ScriptError::of_run(&self.name, self.line_of("const", name), *error)
                })?;
                constants.parameters.push((parameter, parameter.default));
                continue;
            }

            if let Some(Unnamed { help, maximise }) = value.clone().try_cast() {
                if constants.figures.len() == FIGURES_MAX {
                    let message = format!("a script may have {FIGURES_MAX} figures: remove some");
                    return Err(self.error_at("const", name, &message));
                }
                let figure = Figure {
                    key: intern(&format!("{PREFIX}{name}")),
                    help: intern(&help),
                    maximise,
                };
                constants.figures.push(figure);
                value = Dynamic::from(figure);
            }
            Arc::make_mut(&mut constants.others).push((name.to_owned(), value));
        }
        Ok(constants)
    }

    fn find_decisions(&mut self, tokens: &Tokens) -> Result<(), ScriptError> {
        let called = SortedSet::from_iter(tokens.called());
        for decision in Decision::ALL {
            let name = decision.function();
            for function in self.functions.iter_functions().filter(|found| found.name == name) {
                if decision.may_name_helper()
                    && (called.contains(&name) || function.params.len() != 1)
                {
                    let cause = format!(
                        "`{name}` decides nothing: for that it has to take one argument, and the \
                         script must not call it. Rename it if it is a helper"
                    );
                    self.unused.push((name.to_owned(), cause));
                    continue;
                }
                if function.params.len() != 1 {
                    return Err(self.error_at("fn", name, &format!("`{name}` takes one argument")));
                }
                self.decisions.push(decision);
            }
        }
        if self.decisions.is_empty() {
            let names = Decision::ALL.map(Decision::function).join(", ");
            let message =
                format!("the script decides nothing: define one of the functions {names}");
            return Err(ScriptError::new(&self.name, 1, &message));
        }

        let names = Decision::ALL.map(Decision::function);
        for name in SortedSet::from_iter(self.functions.iter_functions().map(|one| one.name)) {
            if !called.contains(&name) && !names.contains(&name) {
                let cause = format!(
                    "nothing calls `{name}`: remove it, or give it one of the names {}",
                    names.join(", ")
                );
                self.unused.push((name.to_owned(), cause));
            }
        }
        Ok(())
    }

    /// The line on which a keyword defines a name. The interpreter does not keep it.
    pub(crate) fn line_of(&self, keyword: &str, name: &str) -> usize {
        let defines_it = |line: &str| {
            let mut words = line.split([' ', '\t', '(', '=']).filter(|word| !word.is_empty());
            words.next() == Some(keyword) && words.next() == Some(name)
        };
        1 + self.source.lines().position(defines_it).unwrap_or(0)
    }

    pub(crate) fn error_at(&self, keyword: &str, name: &str, message: &str) -> ScriptError {
        ScriptError::new(&self.name, self.line_of(keyword, name), message)
    }
}
