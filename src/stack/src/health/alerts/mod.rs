//! Alerts: turn signals of the checks into notifications to receivers.
//!
//! Signals with the same content from several sources become one alert (de-duplication). A routing
//! tree assigns alerts to receivers and groups, and a new group waits a little for more alerts.
//! Alerts that another alert explains (inhibition) are held back.
//! A receiver is notified of new, worse, lasting and ended alerts, and never more often than its rate
//! allows: the rest waits, and the next notification counts what has waited. All alerts that were
//! held back are counted: see [`Counts`]. After Prometheus' Alertmanager.

mod alert;
mod book;
mod configuration;
mod member;
mod quiet;
mod routing;
#[cfg(test)]
mod tests;

pub use alert::{Alert, Fingerprint, Label, Labels, Matcher, Signal, Source};
pub use book::{Alerts, Counts, Notification};
pub use configuration::AlertConfiguration;
pub use quiet::Inhibition;
pub use routing::{AlertRoute, Receiver, Route};
