//! Where and how a real system states a setting.

use crate::{Level, ON, Setting, System, Value};

/// The part of a system's files from which the path of a field starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// A workload of Kubernetes, its pod or its container.
    Deployment,
    /// The `spec` of a HorizontalPodAutoscaler.
    Autoscaler,
    /// The `spec` of a PodDisruptionBudget.
    DisruptionBudget,
    /// An HTTP route of Istio.
    VirtualService,
    /// A traffic policy of Istio.
    DestinationRule,
    /// A rule of the Gateway API.
    HttpRoute,
    /// The action of a route.
    EnvoyRoute,
    /// A retry policy.
    EnvoyRetries,
    /// A cluster.
    EnvoyCluster,
    /// The thresholds of a cluster's circuit breakers.
    EnvoyThresholds,
    /// A health check of a cluster.
    EnvoyCheck,
    /// The directives of a backend.
    HaproxyBackend,
    /// The options of a server.
    HaproxyServer,
    /// The options of a server that need `check`.
    HaproxyCheck,
    /// The directives of a location, without `proxy_` or `grpc_`.
    NginxLocation,
    /// The directives of an upstream.
    NginxUpstream,
    /// The parameters of a server.
    NginxServer,
    /// A path is a module and a property of its instances.
    Resilience4j,
    /// An entry of `methodConfig`.
    GrpcMethod,
    /// The top of a service config.
    GrpcChannel,
}

/// What the value of a field is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// True or false.
    Switch,
    /// A whole number.
    Count,
    /// A count whose 0 means that it is not stated.
    CountOrUnset,
    /// A number of failures whose 0 means that no number is enough.
    CountOrNever,
    /// A time whose 0 means no limit.
    Time,
    /// A time as a whole number of seconds.
    Seconds,
    /// A share from 0 to 100.
    Percent,
    /// The same without a fraction.
    WholePercent,
    /// A whole percentage whose 0 means that it is not stated.
    WholePercentOrUnset,
    /// The system's names with those of a stack.
    Choice(&'static [(&'static str, &'static str)]),
    /// The attempts without the first.
    Retries,
    /// A switch that is on if a list has these words.
    Words(&'static str),
    /// A switch that is on if the field is stated and not 0.
    Presence,
}

/// A setting in the files of one system.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The name of the setting, which it gets from its row.
    pub key: &'static str,
    /// Where the path starts.
    pub part: Part,
    /// The keys that lead to it; empty if its value is a whole directive.
    pub path: &'static [&'static str],
    /// What its value is.
    pub encoding: Encoding,
    pub(crate) position: u8,
    /// The row as a search of this system uses it; `None` if only import and export do.
    pub(crate) gene: Option<fn(Setting) -> Setting>,
    between: [&'static str; 2],
    exception: Option<(Value, &'static str)>,
}

impl Part {
    /// The system whose files have it.
    pub fn system(self) -> System {
        let (system, _) = self.system_and_prefix();
        system
    }

    /// How a line of advice begins.
    fn advice_prefix(self) -> &'static str {
        let (_, prefix) = self.system_and_prefix();
        prefix
    }

    fn system_and_prefix(self) -> (System, &'static str) {
        match self {
            Part::Deployment => (System::Kubernetes, "Deployment: "),
            Part::Autoscaler => (System::Kubernetes, "HorizontalPodAutoscaler: "),
            Part::DisruptionBudget => (System::Kubernetes, "PodDisruptionBudget: "),
            Part::VirtualService => (System::Istio, "VirtualService: "),
            Part::DestinationRule => (System::Istio, "DestinationRule: "),
            Part::HttpRoute => (System::GatewayApi, "HTTPRoute: "),
            Part::EnvoyRoute => (System::Envoy, "route: "),
            Part::EnvoyRetries => (System::Envoy, "route: retry_policy."),
            Part::EnvoyCluster => (System::Envoy, "cluster: "),
            Part::EnvoyThresholds => (System::Envoy, "cluster: circuit_breakers.thresholds."),
            Part::EnvoyCheck => (System::Envoy, "cluster: health_checks."),
            Part::HaproxyBackend => (System::Haproxy, "backend: "),
            Part::HaproxyServer => (System::Haproxy, "server: "),
            Part::HaproxyCheck => (System::Haproxy, "server: check "),
            Part::NginxLocation => (System::Nginx, "location: proxy_"),
            Part::NginxUpstream => (System::Nginx, "upstream: "),
            Part::NginxServer => (System::Nginx, "server: "),
            Part::Resilience4j => (System::Resilience4j, ""),
            Part::GrpcMethod => (System::Grpc, "methodConfig: "),
            Part::GrpcChannel => (System::Grpc, ""),
        }
    }

    /// The narrowest scope that it can stand for.
    pub(crate) fn level(self) -> Level {
        use Part::*;
        match self {
            Deployment | Autoscaler | DisruptionBudget => Level::Service,
            VirtualService | EnvoyRoute | EnvoyRetries | Resilience4j => Level::Call,
            GrpcMethod | NginxLocation => Level::Operation,
            DestinationRule | HttpRoute | EnvoyCluster | EnvoyThresholds | EnvoyCheck
            | HaproxyBackend | HaproxyServer | HaproxyCheck | NginxUpstream | NginxServer
            | GrpcChannel => Level::Callee,
        }
    }

    /// Declares a field.
    pub(crate) const fn at(self, path: &'static [&'static str], encoding: Encoding) -> Field {
        Field {
            key: "",
            part: self,
            path,
            encoding,
            position: u8::MAX,
            gene: Some(|row| row),
            between: ["", ""],
            exception: None,
        }
    }
}

impl Field {
    /// How this system differs from the row.
    pub(crate) const fn with(self, gene: fn(Setting) -> Setting) -> Field {
        Field { gene: Some(gene), ..self }
    }

    /// Keeps it out of searches, although its row has candidate values.
    pub(crate) const fn no_gene(self) -> Field {
        Field { gene: None, ..self }
    }

    /// Its place in its block, where the system's usual order is not that of the table.
    pub(crate) const fn position(self, position: u8) -> Field {
        Field { position, ..self }
    }

    /// Words that advice puts before and after it.
    pub(crate) const fn between(self, before: &'static str, after: &'static str) -> Field {
        Field { between: [before, after], ..self }
    }

    /// The advice for a value that is not simply written into the field.
    pub(crate) const fn except(self, value: Value, advice: &'static str) -> Field {
        Field { exception: Some((value, advice)), ..self }
    }

    /// The last key of its path.
    pub fn name(&self) -> &'static str {
        self.path.last().copied().unwrap_or("")
    }

    /// The system's word for one of a stack's choices, if it has one.
    pub fn word_for(&self, choice: &str) -> Option<&'static str> {
        let Encoding::Choice(names) = self.encoding else { return None };
        names.iter().find(|(_, ours)| *ours == choice).map(|(theirs, _)| *theirs)
    }

    /// Its part and its path, as advice names them.
    pub(crate) fn place(&self) -> String {
        let path = self.path.join(if self.part == Part::Resilience4j { ": " } else { "." });
        format!("{}{}{path}", self.part.advice_prefix(), self.between[0])
    }

    /// What a person has to write to give it this value.
    pub(crate) fn advice(&self, value: Value) -> String {
        if let Some((_, advice)) = self.exception.filter(|(special, _)| *special == value) {
            return format!("{}{advice}", self.part.advice_prefix());
        }
        let place = self.place();
        if let Encoding::Words(words) = self.encoding {
            return format!("{place}: {} {words}", if value == ON { "add" } else { "remove" });
        }
        let (separator, end) = match self.part.system() {
            System::Nginx if self.part == Part::NginxServer => ("=", ""),
            System::Nginx => (" ", ";"),
            System::Haproxy => (" ", ""),
            System::Kubernetes
            | System::Istio
            | System::GatewayApi
            | System::Envoy
            | System::Resilience4j
            | System::Grpc => (": ", ""),
        };
        let separator = if self.path.is_empty() { "" } else { separator };
        format!("{place}{separator}{}{}{end}", self.text(value), self.between[1])
    }

    fn text(&self, value: Value) -> String {
        match value {
            Value::Duration(time) if self.encoding == Encoding::Seconds => {
                format!("{:.0}", time.as_secs_f64())
            }
            // Protobuf's JSON form has only seconds. The others also read `ms`, and none `min`.
            Value::Duration(time) => match time.as_millis_f64().round() as u64 {
                millis if self.part.system() == System::Envoy || millis.is_multiple_of(1_000) => {
                    format!("{}s", time.as_secs_f64())
                }
                millis => format!("{millis}ms"),
            },
            Value::Integer(attempts) if self.encoding == Encoding::Retries => {
                attempts.saturating_sub(1).to_string()
            }
            Value::Switch(on) if self.encoding == Encoding::Presence => u8::from(on).to_string(),
            Value::Real(share) => format!("{:.0}", 100.0 * share),
            Value::Choice(choice) => self.word_for(choice).unwrap_or(choice).to_owned(),
            Value::Integer(_) | Value::Switch(_) => value.to_string(),
        }
    }
}
