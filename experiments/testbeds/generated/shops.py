"""Generates small systems as their owners have them: traces, and manifests for Kubernetes and Istio.

The number of a system decides all of it.
"""

from __future__ import annotations

import json
import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Table = dict[str, Any]

HEADER = "trace_id,span_id,parent_id,service,name,start_us,duration_us"
TRACES = 600
#: The share of the systems that run in a mesh.
MESH_SHARE = 0.85
FIRST_START_US = 1_700_000_000_000_000


@dataclass
class Service:
    """A service, with its own time in microseconds."""

    name: str
    own_time: float
    #: Whether the requests that write reach it.
    takes_writes: bool
    #: Each callee, with the share of the requests that call it.
    calls: list[tuple[Service, float]] = field(default_factory=list)


def call_tree(rng: random.Random, prefix: str, count: int) -> list[Service]:
    """So many services. Users call the first, and each other one has one caller."""
    services = [Service(f"{prefix}web", rng.uniform(2_000, 10_000), True)]
    for number in range(1, count):
        caller = services[rng.randrange((len(services) + 1) // 2)]
        takes_writes = caller.takes_writes and rng.random() < 0.4
        service = Service(f"{prefix}api{number}", rng.uniform(3_000, 60_000), takes_writes)
        # A service with many callees does not call them all for each request.
        caller.calls.append((service, 1.0 if len(caller.calls) < 2 else 0.5))
        services.append(service)
    return services


def spans(rng: random.Random, entry: Service, rate: float | None = None) -> list[str]:
    """The rows of calm traces, at a drawn number of requests a second unless `rate` states it."""
    rows: list[str] = []

    def serve(service: Service, trace: str, parent: str, start: int, writes: bool) -> int:
        span = str(len(rows) + 1)
        rows.append("")
        writes = writes and service.takes_writes
        now = start + round(service.own_time * rng.lognormvariate(0, 0.4))
        for callee, share in service.calls:
            if rng.random() < share:
                now = serve(callee, trace, span, now, writes) + 300
        name = "POST /order" if writes else "GET /item"
        rows[int(span) - 1] = f"{trace},{span},{parent},{service.name},{name},{start},{now - start}"
        return now

    rate = rate or rng.uniform(5, 20)
    start = FIRST_START_US
    for number in range(TRACES):
        start += round(1e6 * rng.expovariate(rate))
        serve(entry, f"{entry.name}{number}", "", start, rng.random() < 0.2)
    return rows


def workload(rng: random.Random, name: str) -> list[Table]:
    """A Deployment and its Service."""
    probe = {"httpGet": {"path": "/health", "port": 8080}}
    container: Table = {"name": name, "image": f"{name}:1"}
    container["readinessProbe"] = {**probe, "periodSeconds": rng.choice([5, 10, 15])}
    if rng.random() < 0.5:
        container["livenessProbe"] = {**probe, "initialDelaySeconds": 30}
    if rng.random() < 0.3:
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": 5}}}
    labels = {"app": name}
    deployment = {
        "replicas": rng.randint(2, 4),
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
    }
    service = {"selector": labels, "ports": [{"name": "http", "port": 8080}]}
    return [
        manifest("apps/v1", "Deployment", name, deployment),
        manifest("v1", "Service", name, service),
    ]


def mesh_rules(rng: random.Random, name: str) -> list[Table]:
    """A VirtualService, and sometimes a DestinationRule."""
    route: Table = {"route": [{"destination": {"host": name}}]}
    if rng.random() < 0.5:
        route["timeout"] = f"{rng.choice([3, 5, 10, 15])}s"
    if rng.random() < 0.4:
        route["retries"] = {"attempts": rng.randint(0, 3)}
    version = "networking.istio.io/v1"
    rules = [manifest(version, "VirtualService", name, {"hosts": [name], "http": [route]})]
    if rng.random() < 0.25:
        policy = {"outlierDetection": {"consecutive5xxErrors": rng.choice([5, 10, 20])}}
        rule = {"host": name, "trafficPolicy": policy}
        rules.append(manifest(version, "DestinationRule", name, rule))
    return rules


def manifest(version: str, kind: str, name: str, spec: Table) -> Table:
    """An object of Kubernetes."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def block_lines(value: object) -> list[str]:
    """A value as lines of YAML in block style."""
    lines = []
    if isinstance(value, dict):
        for key, item in value.items():
            if isinstance(item, dict | list):
                lines += [f"{key}:", *(f"  {line}" for line in block_lines(item))]
            else:
                lines.append(f"{key}: {json.dumps(item)}")
    elif isinstance(value, list):
        for item in value:
            first, *rest = block_lines(item)
            lines += [f"- {first}", *(f"  {line}" for line in rest)]
    else:
        lines.append(json.dumps(value))
    return lines


def documents(objects: list[Table]) -> str:
    """The text of a YAML file."""
    return "---\n".join("\n".join(block_lines(each)) + "\n" for each in objects)


def write(number: int, folder: Path, sizes: list[int] | None = None) -> None:
    """Writes `spans.csv` and `k8s/`. `sizes` has the services of parts that share nothing."""
    rng = random.Random(number)
    has_mesh = rng.random() < MESH_SHARE
    rows = [HEADER]
    (folder / "k8s").mkdir(parents=True)
    for part, size in enumerate(sizes or [rng.randint(2, 6)]):
        services = call_tree(rng, f"part{part}-" if part else "", size)
        rows += spans(rng, services[0])
        for service in services:
            objects = workload(rng, service.name)
            if has_mesh and (service is services[0] or rng.random() < 0.6):
                objects += mesh_rules(rng, service.name)
            (folder / "k8s" / f"{service.name}.yaml").write_text(documents(objects))
    (folder / "spans.csv").write_text("\n".join(rows) + "\n")
