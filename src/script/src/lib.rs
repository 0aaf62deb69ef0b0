//! A user's own policies for the self-healing stack, as a script in [Rhai](https://rhai.rs).
//!
//! A script declares [`Parameter`]s, and has a function for each [`Decision`] that it takes.
//!
//! **Contract.** A function's result depends only on its argument, its [`State`], the parameters and
//! its draw, with the same bits on every machine. It can reach nothing else, and its time and memory
//! are bounded.

mod asking;
mod call_path;
mod control;
mod decisions;
mod error;
mod invocation;
mod language;
mod output;
mod parameter;
mod program;
mod script;
mod tokens;
mod value;
mod window;

pub use call_path::{Attempt, Request, Response};
pub use decisions::{Call, Decision, Failure, Heartbeat, Recovery, Replica};
pub use error::ScriptError;
pub use output::Figure;
pub use parameter::{Number, PREFIX, Parameter, ParseTime};
pub use script::{Asker, Script, State};
