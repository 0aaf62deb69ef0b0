//! The real systems whose settings HMS knows.

/// A system whose settings can be imported and exported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    /// Deployments, StatefulSets, Services and autoscalers.
    Kubernetes,
    /// VirtualServices and DestinationRules.
    Istio,
    /// HTTPRoutes of the Kubernetes Gateway API.
    GatewayApi,
    /// A static configuration of Envoy.
    Envoy,
    /// A configuration of HAProxy.
    Haproxy,
    /// A configuration of nginx.
    Nginx,
    /// Spring properties of resilience4j, also as YAML.
    Resilience4j,
    /// A gRPC service config.
    Grpc,
}

impl System {
    /// Every system.
    pub const ALL: [System; 8] = [
        System::Kubernetes,
        System::Istio,
        System::GatewayApi,
        System::Envoy,
        System::Haproxy,
        System::Nginx,
        System::Resilience4j,
        System::Grpc,
    ];

    /// Its name in a stack file and on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            System::Kubernetes => "kubernetes",
            System::Istio => "istio",
            System::GatewayApi => "gateway-api",
            System::Envoy => "envoy",
            System::Haproxy => "haproxy",
            System::Nginx => "nginx",
            System::Resilience4j => "resilience4j",
            System::Grpc => "grpc",
        }
    }

    /// Whether it is a proxy with a file of its own.
    pub fn is_proxy(self) -> bool {
        matches!(self, System::Envoy | System::Haproxy | System::Nginx)
    }

    /// The system of this name.
    pub fn named(name: &str) -> Option<System> {
        System::ALL.into_iter().find(|system| system.name() == name)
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
