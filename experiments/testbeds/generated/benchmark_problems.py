"""Draws a problem of the search benchmark: a scenario for HMS's own stack, or generated traces and
settings, imported.

    python benchmark_problems.py HMS NAME FOLDER

The problems in ../benchmark/problems are frozen. A later import gives other files, and so a new
version of the problem.
"""

from __future__ import annotations

import itertools
import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import shops
from shops import Service

#: Few requests keep a trial short.
RATE = 5.0
PATIENCE = "4s"

#: The files of the settings of some services, by name.
Settings = Callable[[random.Random, list[Service]], dict[str, str]]


def istio(rng: random.Random, services: list[Service]) -> dict[str, str]:
    objects = []
    for service in services:
        objects += shops.workload(rng, service.name) + shops.mesh_rules(rng, service.name)
    return {"k8s.yaml": shops.documents(objects)}


def addresses(rng: random.Random, number: int) -> list[str]:
    return [f"127.0.0.1:{9100 + 10 * number + replica}" for replica in range(rng.randint(2, 4))]


def haproxy(rng: random.Random, services: list[Service]) -> dict[str, str]:
    lines = ["defaults", "  mode http", "  timeout connect 5s", "  timeout client 50s"]
    for number, service in enumerate(services):
        name = service.name
        lines += [f"frontend to_{name}", f"  bind :{9000 + number}", f"  default_backend {name}"]
        lines += [f"backend {name}", "  balance roundrobin", "  option httpchk GET /health"]
        lines.append(f"  timeout server {rng.choice([3, 10, 50])}s")
        for replica, address in enumerate(addresses(rng, number)):
            lines.append(f"  server {name}{replica} {address} check")
    return {"haproxy.cfg": "\n".join(lines) + "\n"}


def nginx(rng: random.Random, services: list[Service]) -> dict[str, str]:
    lines = []
    for number, service in enumerate(services):
        servers = " ".join(f"server {address};" for address in addresses(rng, number))
        timeout = f"proxy_read_timeout {rng.choice([3, 10, 60])}s;"
        lines.append(f"upstream {service.name} {{ {servers} }}")
        lines.append(f"server {{ listen {9000 + number};")
        lines.append(f"  location / {{ proxy_pass http://{service.name}; {timeout} }} }}")
    return {"nginx.conf": "\n".join(lines) + "\n"}


def envoy(rng: random.Random, services: list[Service]) -> dict[str, str]:
    manager = "envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager"
    listeners = []
    clusters = []
    for number, service in enumerate(services):
        name = service.name
        route = {"cluster": name, "timeout": f"{rng.choice([3, 5, 15])}s"}
        routes = [{"match": {"prefix": "/"}, "route": route}]
        hosts = {"virtual_hosts": [{"name": name, "domains": ["*"], "routes": routes}]}
        config = {"@type": f"type.googleapis.com/{manager}", "route_config": hosts}
        filters = [
            {"name": "envoy.filters.network.http_connection_manager", "typed_config": config}
        ]
        listeners.append({"name": f"to_{name}", "filter_chains": [{"filters": filters}]})
        endpoints = []
        for address in addresses(rng, number):
            host, port = address.split(":")
            socket = {"socket_address": {"address": host, "port_value": int(port)}}
            endpoints.append({"endpoint": {"address": socket}})
        assignment = {"cluster_name": name, "endpoints": [{"lb_endpoints": endpoints}]}
        clusters.append({"name": name, "load_assignment": assignment})
    resources = {"static_resources": {"listeners": listeners, "clusters": clusters}}
    return {"envoy.json": json.dumps(resources, indent=1)}


@dataclass(frozen=True)
class System:
    """What decides an imported problem."""

    number: int
    services: int
    settings: Settings


SYSTEMS = {
    "mesh-small-v1": System(1, 3, istio),
    "mesh-wide-v1": System(2, 6, istio),
    "haproxy-v1": System(3, 3, haproxy),
    "mesh-medium-v1": System(4, 5, istio),
    "nginx-v1": System(5, 3, nginx),
    "envoy-v1": System(6, 4, envoy),
    "mesh-9-v1": System(9, 4, istio),
    "haproxy-10-v1": System(10, 4, haproxy),
    "nginx-11-v1": System(11, 4, nginx),
    "envoy-12-v1": System(12, 3, envoy),
    "mesh-15-v1": System(15, 3, istio),
    "haproxy-16-v1": System(16, 4, haproxy),
    "nginx-17-v1": System(17, 3, nginx),
    "envoy-18-v1": System(18, 4, envoy),
    "mesh-21-v1": System(21, 3, istio),
    "haproxy-22-v1": System(22, 3, haproxy),
    "nginx-23-v1": System(23, 3, nginx),
    "envoy-24-v1": System(24, 3, envoy),
}
#: The problems on HMS's own stack, each with its number and its objective.
STACKS = {
    "stack-7-v1": (7, "error_rate"),
    "stack-8-v1": (8, "time_to_restore"),
    "stack-13-v1": (13, "error_rate"),
    "stack-14-v1": (14, "time_to_restore"),
    "stack-19-v1": (19, "error_rate"),
    "stack-20-v1": (20, "time_to_restore"),
}


def fault(kind: str, every: int, lasts: str, target: str) -> list[str]:
    period = f'{{ kind = "uniform", low = "{every}s", high = "{2 * every}s" }}'
    keys = [f'kind = "{kind}"', f"every = {period}", 'until = "17s"', f"for = {lasts}"]
    return ["", "[[fault]]", *keys, f"target = {{ {target} }}"]


def on_own_stack(name: str) -> dict[str, str]:
    """A chain of services with faults that last, which need a cure, and one that passes by itself."""
    number, objective = STACKS[name]
    rng = random.Random(number)
    services = ["web", "api", "store"][: rng.randint(2, 3)]
    lines = [f"# Drawn by {Path(__file__).name}. All times are assumed.", "version = 1"]
    lines += [f'name = "{name}"', f'stack = "{name}.stack.toml"', f'objectives = ["{objective}"]']
    lines.append('run = { duration = "24s", warmup = "2s", running = true }')
    lines.append(f"cluster = {{ nodes = {rng.randint(3, 4)}, zones = {rng.randint(1, 3)} }}")
    latency = f'{{ kind = "lognormal", median = "{rng.choice([1, 2, 5])}ms", sigma = 0.6 }}'
    lines.append(f"network = {{ latency = {latency}, loss = {rng.choice([0.0, 0.002, 0.005])} }}")

    for service, callee in itertools.zip_longest(services, services[1:]):
        lines += ["", "[[service]]", f'name = "{service}"']
        lines.append(f'startup = "{rng.randrange(500, 3_500, 250)}ms"')
        lines += [f'call = [{{ service = "{callee}" }}]'] if callee else []
    lines += ["", "[[load]]", 'name = "users"', 'service = "web"']
    lines += [
        f'arrivals = "{rng.randint(6, 10)}/s"',
        f'timeout = "{rng.randrange(200, 550, 50)}ms"',
    ]
    lines.append(f"retries = {rng.randint(0, 2)}")

    host = "random_nodes = 1"
    short = f'{{ kind = "uniform", low = "300ms", high = "{rng.randrange(700, 1_300, 100)}ms" }}'
    lines += fault("crash", rng.randint(7, 10), f'"{rng.randint(7, 14)}s"', host)
    lines += fault("hang", rng.randint(7, 10), '"20s"', f'service = "{rng.choice(services)}"')
    kind, target = rng.choice([("pause", host), ("hang", f'service = "{rng.choice(services)}"')])
    lines += fault(kind, rng.randint(4, 7), short, target)

    stack = ["version = 1", 'extends = "default"']
    stack.append(f'supervisor.probe_every = "{rng.choice([250, 500, 1_000])}ms"')
    stack.append(f'supervisor.backoff = "{rng.choice([100, 250, 500])}ms"')
    stack.append(f'placement.patience = "{rng.choice([1, 2])}s"')
    files = {f"{name}.toml": lines, f"{name}.stack.toml": stack}
    return {file: "\n".join(text) + "\n" for file, text in files.items()}


def main() -> None:
    hms, name, out = sys.argv[1:]
    if name in STACKS:
        for file, text in on_own_stack(name).items():
            (Path(out) / file).write_text(text)
        return

    system = SYSTEMS[name]
    rng = random.Random(system.number)
    services = shops.call_tree(rng, "", system.services)
    files = system.settings(rng, services)
    files["spans.csv"] = "\n".join([shops.HEADER, *shops.spans(rng, services[0], RATE)]) + "\n"
    with tempfile.TemporaryDirectory() as folder:
        for file, text in files.items():
            (Path(folder) / file).write_text(text)
        command = [hms, "import", *files, "--patience", PATIENCE, "--out", f"{name}.toml"]
        subprocess.run(command, cwd=folder, check=True)
        for file in (f"{name}.toml", f"{name}.stack.toml"):
            (Path(out) / file).write_text((Path(folder) / file).read_text())


if __name__ == "__main__":
    main()
