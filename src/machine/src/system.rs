//! The real systems whose settings HMS knows.

use crate::listed;

listed! {
    /// A system whose settings can be imported and exported.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum System {
        /// Deployments, StatefulSets, Services and autoscalers.
        Kubernetes = "kubernetes",
        /// VirtualServices and DestinationRules.
        Istio = "istio",
        /// HTTPRoutes of the Kubernetes Gateway API.
        GatewayApi = "gateway-api",
        /// A static configuration of Envoy.
        Envoy = "envoy",
        /// A configuration of HAProxy.
        Haproxy = "haproxy",
        /// A configuration of nginx.
        Nginx = "nginx",
        /// Spring properties of resilience4j, also as YAML.
        Resilience4j = "resilience4j",
        /// A gRPC service config.
        Grpc = "grpc",
    }
}

impl System {
    /// Whether it is a proxy with a file of its own.
    pub fn is_proxy(self) -> bool {
        matches!(self, System::Envoy | System::Haproxy | System::Nginx)
    }

    /// Those that a stack's `systems` name, in their order; none for HMS's own stack.
    pub fn all_named(names: &[String]) -> Vec<System> {
        names.iter().filter_map(|name| System::named(name)).collect()
    }

    /// Whether its calls pass through Envoy.
    pub fn is_envoy(self) -> bool {
        match self {
            System::Istio | System::GatewayApi | System::Envoy => true,
            System::Kubernetes
            | System::Haproxy
            | System::Nginx
            | System::Resilience4j
            | System::Grpc => false,
        }
    }
}
