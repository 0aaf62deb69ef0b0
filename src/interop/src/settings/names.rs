//! When two names mean one service.
//!
//! A name is looked up in four steps, and the first that finds anything decides:
//!
//! 1. as it is;
//! 2. without case, `-`, `_`, spaces, a port and the cluster's domain (`Cart-Store`,
//!    `cartstore.shop.svc.cluster.local:80`);
//! 3. without a namespace (`cartstore.shop`);
//! 4. without a last word for the kind of thing (`cart-service`, `cart_cluster`).
//!
//! If that step finds two services, the name means neither.
//!
//! A proxy's file in the folder of a service, such as `web/nginx.conf`, gives the calls of that
//! service, and so do addresses in Spring's `application.yml` or `.properties`.

use hms_machine::sorted::SortedMap;

const STEPS: usize = 4;

/// Words that end the name of a service in one source and not in another.
const KINDS: [&str; 7] =
    ["service", "svc", "cluster", "backend", "upstream", "deployment", "servers"];

/// Services, to be found by any spelling of their names.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// For each step, the service of a spelling; `None` if several have it.
    steps: [SortedMap<String, Option<String>>; STEPS],
}

impl Names {
    /// The index of these services.
    pub fn new<'a>(services: impl IntoIterator<Item = &'a str>) -> Names {
        let mut names = Names::default();
        for service in services {
            names.add(service, service);
        }
        names
    }

    /// Makes `name` a name of `service`.
    pub fn add(&mut self, name: &str, service: &str) {
        for (known, spelling) in self.steps.iter_mut().zip(spellings(name)) {
            let owner = known.entry(spelling).or_insert_with(|| Some(service.to_owned()));
            if owner.as_deref() != Some(service) {
                *owner = None;
            }
        }
    }

    /// The one service that a name means.
    pub fn find(&self, name: &str) -> Option<&str> {
        let mut steps = self.steps.iter().zip(spellings(name));
        steps.find_map(|(known, spelling)| known.get(&spelling))?.as_deref()
    }
}

/// Whether two names can mean one service. Among several services use [`Names`], which prefers the
/// closest spelling.
pub fn same(one: &str, other: &str) -> bool {
    spellings(one).into_iter().zip(spellings(other)).any(|(spelling, other)| spelling == other)
}

/// A host without its port and, in a cluster, without namespace and domain:
/// `cart.shop.svc.cluster.local:80` is `cart`. Other hosts keep their domain.
pub fn short(host: &str) -> &str {
    let host = match host.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => host,
    };
    let labels: Vec<&str> = host.split('.').collect();
    match labels[..] {
        // The second form is one pod of a headless Service.
        [service, _, "svc", ..] | [_, service, _, "svc", ..] => service,
        _ => host,
    }
}

fn spellings(name: &str) -> [String; STEPS] {
    let plain = short(name).to_lowercase().replace(['-', '_', ' '], "");
    let local = match plain.split_once('.') {
        Some((service, namespace)) if !namespace.contains('.') => service,
        _ => &plain,
    };
    let stem = KINDS.iter().find_map(|kind| local.strip_suffix(kind));
    let stem = stem.filter(|stem| !stem.is_empty()).unwrap_or(local);
    [name.to_owned(), plain.clone(), local.to_owned(), stem.to_owned()]
}

/// Whether a service of traces is the gateway of a cluster, such as `istio-ingressgateway`.
pub fn is_ingress(name: &str) -> bool {
    name.to_ascii_lowercase().contains("ingress")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_service_are_the_same() {
        for (one, other) in [
            ("frontend-proxy", "frontendproxy"),
            ("cart", "cart.shop.svc.cluster.local"),
            ("cart", "cart.shop:7070"),
            ("db", "db-0.db.shop.svc"),
            ("CartService", "cart"),
            ("cart_cluster", "cart-service"),
        ] {
            assert!(same(one, other), "{one} {other}");
        }
    }

    #[test]
    fn other_services_and_hosts_are_not() {
        for (one, other) in [
            ("cart", "cart-db"),
            ("api", "api.example.com"),
            ("10.0.0.1", "10.0.0.2"),
            ("service", "backend"),
        ] {
            assert!(!same(one, other), "{one} {other}");
        }
    }

    #[test]
    fn the_closest_spelling_wins_and_a_tie_finds_nothing() {
        let names = Names::new(["user", "user-service", "cart"]);
        assert_eq!(names.find("UserService"), Some("user-service"));
        assert_eq!(names.find("user.shop"), Some("user"));
        assert_eq!(names.find("cartservice"), Some("cart"));
        assert_eq!(names.find("user_cluster"), None);
    }
}
