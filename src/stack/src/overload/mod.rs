//! Overload protection: limits how much is retried, admitted, and worked on at the same time.
//!
//! A call passes these policies. At the caller, the throttle, the rate limit, the bulkhead and the
//! concurrency limit may each refuse it before it costs anything. At the server, the bulkhead and
//! shedding may refuse it before it wastes time in the queue. When an attempt has failed, the retry
//! policy says whether another could help, and the budget whether it is allowed. While a call is
//! unanswered, the hedger says whether to send a hedged request.
//!
//! All are policies: they take events with their times and return verdicts. None sends or
//! waits. When one policy refuses a call, the tickets of those that had already
//! admitted it must be given back.

mod backpressure;
mod budget;
mod bulkhead;
mod concurrency;
mod hedge;
mod limits;
mod quantile;
mod rate;
mod retry;
mod sampling;
mod server;
mod shared_errors;
mod shedding;
mod slowdown;
mod throttle;
mod tickets;
mod window;

pub(crate) use backpressure::WaitingRetries;
pub use budget::{Attempt, BudgetConfiguration, BudgetKind, RetryBudget};
pub use bulkhead::{Bulkhead, BulkheadConfiguration};
pub use concurrency::{ConcurrencyAlgorithm, ConcurrencyConfiguration, Limiter};
pub use hedge::{HedgeConfiguration, HedgeDelay, Hedger};
pub(crate) use limits::{Limits, Places};
pub use rate::{RateConfiguration, RateLimit};
pub use retry::{Attempts, Failed, GiveUp, Prospect, RetryAdvice, RetryConfiguration};
pub(crate) use server::{RequestEnd, Server};
pub(crate) use shared_errors::SharedErrors;
pub use shedding::{Admission, Arrival, Load, Shed, Shedder, SheddingConfiguration};
pub use throttle::{Throttle, ThrottleConfiguration};
pub use tickets::Ticket;
