"""A case: one workload, its nodes, and what happens to them."""

from dataclasses import dataclass, field

from control_plane import Object

LABELS = {"app": "api"}
SELECTOR = {"matchLabels": LABELS}
TOPOLOGY = {"node": "kubernetes.io/hostname", "zone": "topology.kubernetes.io/zone"}
# Cores that the pods of a case use together, until a step changes that.
DEMAND = 0.08


@dataclass
class Step:
    at: int
    # release, broken (a release that never gets ready), crash, cut, drain or demand
    kind: str
    nodes: list[int] = field(default_factory=list)
    cores: float = 0


@dataclass
class Case:
    name: str
    steps: list[Step]
    seconds: int = 180
    replicas: int = 3
    nodes: int = 3
    zones: int = 1
    startup: int = 10
    kind: str = "Deployment"
    pre_stop: int = 0
    toleration: int | None = None
    cpu_limit: float | None = None
    # Keys of TOPOLOGY.
    apart: str | None = None
    spread: str | None = None
    # Parts of the `spec` of the workload, its budget and its autoscaler.
    spec: Object = field(default_factory=dict)
    budget: Object | None = None
    autoscaler: Object | None = None

    def zone_of(self, node: int) -> int:
        return sorted(index % self.zones for index in range(self.nodes))[node]

    def first_node(self, replica: int) -> int:
        """Pods begin where a scenario has them: in the zones in turn, and on their nodes in turn."""
        nodes = [node for node in range(self.nodes) if self.zone_of(node) == replica % self.zones]
        return nodes[replica // self.zones % len(nodes)]

    def pod(self) -> Object:
        container: Object = {
            "name": "api",
            "image": "api:1",
            "readinessProbe": {"httpGet": {"path": "/ready", "port": 80}, "periodSeconds": 1},
            "resources": {"requests": {"cpu": "100m"}},
        }
        pod: Object = {"containers": [container]}
        if self.cpu_limit:
            container["resources"]["limits"] = {"cpu": str(self.cpu_limit)}
        if self.pre_stop:
            container["lifecycle"] = {"preStop": {"sleep": {"seconds": self.pre_stop}}}
        if self.toleration is not None:
            taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}
            pod["tolerations"] = [
                {**taint, "operator": "Exists", "tolerationSeconds": self.toleration}
            ]
        if self.apart:
            term = {"labelSelector": SELECTOR, "topologyKey": TOPOLOGY[self.apart]}
            required = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
            pod["affinity"] = {"podAntiAffinity": required}
        if self.spread:
            term = {"labelSelector": SELECTOR, "topologyKey": TOPOLOGY[self.spread]}
            pod["topologySpreadConstraints"] = [
                {**term, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
            ]
        return pod

    def manifests(self) -> list[Object]:
        """The workload comes first."""
        template = {"metadata": {"labels": LABELS}, "spec": self.pod()}
        workload = {"replicas": self.replicas, "selector": SELECTOR, "template": template}
        items = [
            named("apps/v1", self.kind, workload | self.spec),
            named("v1", "Service", {"selector": LABELS, "ports": [{"name": "http", "port": 80}]}),
        ]
        if self.budget:
            budget = {"selector": SELECTOR, **self.budget}
            items.append(named("policy/v1", "PodDisruptionBudget", budget))
        if self.autoscaler is not None:
            cpu = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}
            autoscaler = {
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": self.kind, "name": "api"},
                "minReplicas": 2,
                "maxReplicas": 20,
                "metrics": [{"type": "Resource", "resource": cpu}],
                **self.autoscaler,
            }
            items.append(named("autoscaling/v2", "HorizontalPodAutoscaler", autoscaler))
        return items


def named(version: str, kind: str, spec: Object, name: str = "api") -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
