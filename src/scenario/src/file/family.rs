//! Assumed ranges, `traced` and `[episodes]`.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::{Abandoned, DistributionTable};
use crate::quantity::{Rate, Time};

/// In the schema, this key marks the list that may stand for a value, and says what it is called.
pub(crate) const ASSUMED_KEY: &str = "x-assumed";

/// A value, or a list from which the seed draws it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Assumable<Value, Item = Value> {
    /// The same under every seed.
    Fixed(Value),
    /// The two ends of a range, or the words to choose from.
    Assumed(Vec<Item>),
}

fn list_of(item: &Schema, name: &str) -> Schema {
    json_schema!({ "type": "array", "items": item, ASSUMED_KEY: name })
}

/// The schema of a whole number from `MIN` to `MAX`, or of a range of them.
pub(super) fn count_schema<const MIN: u32, const MAX: u32>(_: &mut SchemaGenerator) -> Schema {
    let mut count = json_schema!({ "type": "integer", "format": "uint32", "minimum": MIN });
    if MAX < u32::MAX {
        count.insert("maximum".to_owned(), MAX.into());
    }
    json_schema!({ "anyOf": [count, list_of(&count, "range")] })
}

pub(super) fn factor_schema(_: &mut SchemaGenerator) -> Schema {
    let factor = json_schema!({ "type": "number", "minimum": 0.01, "maximum": 100 });
    json_schema!({ "anyOf": [factor, list_of(&factor, "range")] })
}

pub(super) fn time_schema(generator: &mut SchemaGenerator) -> Schema {
    let time = generator.subschema_for::<Time>();
    let distribution = generator.subschema_for::<DistributionTable<Time>>();
    json_schema!({ "anyOf": [time, distribution, list_of(&time, "range")] })
}

pub(super) fn abandoned_schema(generator: &mut SchemaGenerator) -> Schema {
    let word = generator.subschema_for::<Abandoned>();
    json_schema!({ "anyOf": [word, list_of(&word, "list of these")] })
}

/// What calm traces showed of a service. Its waits then include the time in its queue: a run takes
/// the queueing that its `workers` cause at this rate out of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "traced service")]
pub struct TracedService {
    /// Requests to all its replicas together.
    pub rate: Rate,
    /// The replicas that shared them.
    #[schemars(range(min = 1))]
    pub replicas: u32,
    /// Most requests in progress at once in the whole service, as its callers saw them.
    pub peak: u32,
    /// The `work` for which the waits are stated; more work is taken out of them. Default: the
    /// service's `work`, or the low end of its range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work: Option<Time>,
    /// The CPU limit during the traces, if the service has another one now; 0 for none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub cpu_limit: Option<f64>,
    /// The workers during the traces, if the service has another number now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub workers: Option<u32>,
    /// Whether the traced times include the wait for a worker. They do not if a span begins only when a
    /// worker takes its request, and no caller has a span. Default: true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub includes_queue: Option<bool>,
}

/// WebSockets, long polls and other requests that stay open. A run lacks them, but they hold
/// connections. So a search gives the calls to their service no new or lower limit, and no balancer
/// that counts connections. An empty table states that the service has none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "streams")]
pub struct OpenStreams {
    /// Most that the traces show open at once. There may be more, since a span is written only when
    /// its stream ends. 0: only the settings show that there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open: Option<u32>,
    /// The longest WebSocket that the timeout of the other calls can cut. Default: they have a
    /// timeout of their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest: Option<Time>,
    /// The longest of each other kind, by the name of its operation, such as `GET /poll`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub polls: BTreeMap<String, Time>,
}

/// What calm traces showed of an operation. It has no effect on a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "traced calls")]
pub struct TracedCalls {
    /// Number of traced calls.
    pub requests: u64,
    /// Latencies of the slowest ones, as their callers saw them.
    pub slowest: Vec<Time>,
}

/// Each seed draws one episode: a kind of fault, its service, strength and length. The values are
/// relative rates. A kind that is 0 or not stated is left out; an empty table has the kinds from
/// `down` to `pair`. The kinds from `outage` on are rare: a change is judged under them unless they
/// are 0. All ranges are assumed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "episodes")]
pub struct Episodes {
    /// A replica is down.
    pub down: Option<f64>,
    /// A replica hangs.
    pub hang: Option<f64>,
    /// A replica fails 30 to 100 % of its requests, and passes its probes.
    pub gray: Option<f64>,
    /// A replica is 4 to 15 times slower.
    pub slow_replica: Option<f64>,
    /// All replicas of a service are 1.5 to 5 times slower.
    pub slow_service: Option<f64>,
    /// 2 to 20 % of the calls to a service fail.
    pub errors: Option<f64>,
    /// 1 to 5 % of the calls to a service are delayed for as long as users wait.
    pub stuck: Option<f64>,
    /// All loads rise 1.5 to 3 times.
    pub surge: Option<f64>,
    /// Two of the other kinds overlap.
    pub pair: Option<f64>,
    /// A service is updated to a good version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<f64>,
    /// A replica stalls for 5 to 50 % of the time that users wait, as in a garbage collection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stall: Option<f64>,
    /// A whole service stalls for 20 to 80 % of that time, as a database does under a lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_stall: Option<f64>,
    /// A replica crashes, and its start takes 50 to 95 % of `slowest_start`, or of half the run if
    /// that is less.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_start: Option<f64>,
    /// The health checks of a service take 50 to 95 % of `slowest_check`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_check: Option<f64>,
    /// A replica fails all requests at once and passes its probes, as when it has lost its database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fail_fast: Option<f64>,
    /// The hosts of one or two replicas are drained, as in an upgrade. Only Kubernetes acts on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drain: Option<f64>,
    /// All replicas of a service are down, or a dependency refuses all connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<f64>,
    /// All calls to a service or dependency fail at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken_service: Option<f64>,
    /// All replicas of a service or dependency hang.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_hang: Option<f64>,
    /// One route fails at once at all replicas, as after a bad migration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken_route: Option<f64>,
    /// 20 to 80 % of the calls to one route fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flaky_route: Option<f64>,
    /// One route is late by 2 to 10 % of the time that users wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_route: Option<f64>,
    /// One route does not respond while users wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stuck_route: Option<f64>,
    /// A host or zone crashes, and boots again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_down: Option<f64>,
    /// A host or zone loses 2 to 20 % of its packets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lossy_host: Option<f64>,
    /// The cores of a host or zone run at 10 to 50 % of their speed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_host: Option<f64>,
    /// A host or zone pauses, and loses nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_pause: Option<f64>,
    /// A replica fails all requests at once with a status that is not retried, such as 403, and
    /// passes its probes, as when it has a wrong key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rejects: Option<f64>,
    /// All loads rise to 100 to 110 % of the capacity that the case has drawn, but at most 4 times.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overload: Option<f64>,
    /// How long each fault lasts. Default: drawn, for most kinds 15 to 40 % of the run.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub length: Option<Time>,
    /// The only service that has faults. Default: any that gets requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
}
