//! The protocol of a service, and the statuses, methods and paths that fit it.

use hms_machine::protocol::{ErrorStatus, METHODS, Protocol};

use super::Resolver;
use crate::file::{self, Reference};
use crate::model;
use crate::place::Place;
use crate::problem::Problem;

impl Resolver<'_> {
    pub(super) fn server(&mut self, service: &file::Service, place: &Place) -> model::Server {
        let protocol = service.protocol.map(|protocol| match protocol {
            file::Protocol::Http1 => Protocol::Http1,
            file::Protocol::Http2 => Protocol::Http2,
            file::Protocol::Grpc => Protocol::Grpc,
            file::Protocol::Tcp => Protocol::Tcp,
        });
        let spoken = protocol.unwrap_or_default();
        for (index, operation) in service.operation.iter().enumerate() {
            self.check_method_and_path(operation, spoken, &place.key("operation").index(index));
        }
        if service.max_connection_age.is_some_and(|age| !age.0.is_zero())
            && spoken != Protocol::Grpc
        {
            self.reject_key("max_connection_age", spoken, place);
        }
        let status = service.error_status.as_ref();
        model::Server {
            protocol,
            max_connection_age: service.max_connection_age.map(|age| age.0),
            error_status: status.and_then(|status| self.error_status(status, spoken, place)),
            abandoned: service.abandoned.as_ref().and_then(super::family::first),
            health: service.health,
            slowest_start: service.slowest_start.map(|time| time.0),
            slowest_check: service.slowest_check.map(|time| time.0),
            node_pool: service.node_pool.as_ref().and_then(super::family::first),
            deployment: model::Deployment::default(),
        }
    }

    fn error_status(
        &mut self,
        status: &Reference,
        protocol: Protocol,
        service: &Place,
    ) -> Option<ErrorStatus> {
        let known: &[(&str, ErrorStatus)] = match protocol {
            Protocol::Http1 | Protocol::Http2 => {
                &[("500", ErrorStatus::Internal), ("503", ErrorStatus::Unavailable)]
            }
            Protocol::Grpc => &[
                ("unknown", ErrorStatus::Unknown),
                ("internal", ErrorStatus::Internal),
                ("unavailable", ErrorStatus::Unavailable),
            ],
            Protocol::Tcp => {
                self.reject_key("error_status", protocol, service);
                return None;
            }
        };
        let found = known.iter().find(|(name, _)| name.eq_ignore_ascii_case(&status.to_string()));
        if found.is_none() {
            let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
            let message = format!("the model has no status `{status}` in {}", protocol.name());
            let problem = Problem::new("", message)
                .expected(format!("one of {}", names.join(", ")))
                .help("state the one that your proxy retries alike, or correct `protocol`");
            self.blame(&service.key("error_status"), problem);
        }
        found.map(|(_, status)| *status)
    }

    fn check_method_and_path(
        &mut self,
        operation: &file::Operation,
        protocol: Protocol,
        place: &Place,
    ) {
        if let Some(method) = &operation.method {
            if matches!(protocol, Protocol::Grpc | Protocol::Tcp) {
                self.reject_key("method", protocol, place);
            } else if !METHODS.contains(&method.as_str()) {
                let problem = Problem::new("", format!("`{method}` is no method of HTTP"))
                    .expected(format!("one of {}", METHODS.join(", ")))
                    .nearest(&method.to_uppercase(), METHODS);
                self.blame(&place.key("method"), problem);
            }
        }
        if let Some(path) = &operation.path {
            let is_odd =
                |letter: char| letter.is_whitespace() || letter.is_control() || letter == '?';
            if protocol == Protocol::Tcp {
                self.reject_key("path", protocol, place);
            } else if !path.starts_with('/') || path.contains(is_odd) {
                let problem = Problem::new("", format!("{path:?} is no path"))
                    .help("begin it with `/`, and leave out spaces and the query: \"/cart/{id}\"");
                self.blame(&place.key("path"), problem);
            }
        }
    }

    fn reject_key(&mut self, key: &'static str, protocol: Protocol, owner: &Place) {
        let message = format!("`{key}` has no effect: the service speaks {}", protocol.name());
        let problem = Problem::new("", message).help("remove it, or correct `protocol`");
        self.blame(&owner.key(key), problem);
    }
}
