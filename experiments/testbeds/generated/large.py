"""Draws a system of 25 to 60 services with uneven traffic and writes, for a search at real size.

The number decides all of it. The system is written as a scenario, or goes through an import.
"""

from __future__ import annotations

import argparse
import random
import subprocess
from collections.abc import Callable
from pathlib import Path

import shops
from shops import Service

SERVICES_MIN = 25
SERVICES_MAX = 60
#: The requests of users a second. Their logarithm is uniform.
RATE_MIN = 100.0
RATE_MAX = 600.0
WRITE_SHARE = 0.2
#: The calls that a request makes at one service are about so many, however many callees it has.
CALLS_MEAN = 2.0
#: What an import lists.
EPISODES = (
    "down hang gray slow_replica slow_service errors stuck surge pair release "
    "stall service_stall slow_start slow_check fail_fast"
)

#: Gives the positions of a service's callers, which are all before its own, among so many services.
Shape = Callable[[random.Random, int, int], set[int]]


def tiers(rng: random.Random, position: int, count: int) -> set[int]:
    """Three tiers behind the entry, each larger than the last. A few services have two callers."""
    ends = [0, 1, 1 + count // 7, count // 2, count]
    tier = next(tier for tier in range(1, 4) if position < ends[tier + 1])
    above = range(ends[tier - 1], ends[tier])
    return {rng.choice(above) for _ in range(2 if rng.random() < 0.25 else 1)}


def fan_out(rng: random.Random, position: int, count: int) -> set[int]:
    """Three aggregators behind the entry, which share all other services among them."""
    return {0} if position <= 3 else set(rng.sample([1, 2, 3], rng.choice([1, 1, 2])))


def chains(rng: random.Random, position: int, count: int) -> set[int]:
    """Chains of about eight services, which all begin at the entry."""
    return {max(0, position - count // 8)}


SHAPES: dict[str, Shape] = {"tiers": tiers, "fan-out": fan_out, "chains": chains}


def draw(rng: random.Random, shape: Shape) -> list[Service]:
    """The services, callers before their callees. Users call the first."""
    count = rng.randint(SERVICES_MIN, SERVICES_MAX)
    services = [Service("web", rng.uniform(2_000, 10_000), takes_writes=True)]
    for position in range(1, count):
        callers = [services[at] for at in sorted(shape(rng, position, count))]
        takes_writes = any(caller.takes_writes for caller in callers) and rng.random() < 0.5
        service = Service(f"api{position}", rng.uniform(2_000, 15_000), takes_writes)
        for caller in callers:
            caller.calls.append((service, rng.lognormvariate(0, 1)))
        services.append(service)

    for service in services:
        total = sum(weight for _, weight in service.calls)
        service.calls = [
            (callee, round(min(1, max(0.01, CALLS_MEAN * weight / total)), 2))
            for callee, weight in service.calls
        ]
    return services


def service_table(service: Service, replicas: int, busy: float) -> list[str]:
    """The lines of a service that keeps so many workers busy. Its own are 10 to 50 % busy."""
    each = busy / replicas
    lines = [
        f'[[service]]\nname = "{service.name}"\nreplicas = {replicas}\nwork = "50us"',
        f"workers = [{max(4, round(each / 0.5))}, {max(16, round(each / 0.1))}]",
        'queue = [32, 1000]\nstartup = ["2s", "20s"]',
    ]
    wait = f'{{ kind = "lognormal", median = "{service.own_time:.0f}us", sigma = 0.5 }}'
    for name in ["read", "write"] if service.takes_writes else ["read"]:
        method = "GET" if name == "read" else "POST"
        lines.append(f'[[service.operation]]\nname = "{name}"\nmethod = "{method}"\nwait = {wait}')
        lines.append(f"idempotent = {str(name == 'read').lower()}")
        for callee, share in service.calls:
            operation = name if callee.takes_writes else "read"
            lines.append(f'[[service.operation.call]]\nservice = "{callee.name}"')
            lines.append(f'operation = "{operation}"\nchance = {share:.2f}\ntimeout = "10s"')
    return lines


def write_scenario(rng: random.Random, services: list[Service], rate: float, file: Path) -> None:
    """Writes the scenario, and Istio's defaults as its baseline."""
    rates = {service.name: 0.0 for service in services} | {"web": rate}
    for service in services:
        for callee, share in service.calls:
            rates[callee.name] += share * rates[service.name]
    seconds: dict[str, float] = {}
    for service in reversed(services):
        in_calls = sum(share * seconds[callee.name] for callee, share in service.calls)
        seconds[service.name] = 1.13 * service.own_time / 1e6 + 0.0005 + in_calls

    lines = [
        f'version = 1\nname = "{file.stem}"\nstack = "{file.stem}.stack.toml"',
        'run = { duration = "63s", warmup = "3s", running = true }',
        "cluster = { zones = 3, nodes = 18 }\n[episodes]",
        *(f"{kind} = 1" for kind in EPISODES.split()),
        f'[[load]]\nname = "users"\nservice = "web"\ngateways = 2\narrivals = "{rate:.0f}/s"',
        f"mix = {{ read = {1 - WRITE_SHARE}, write = {WRITE_SHARE} }}",
        'timeout = "10s"\ndeadline = "10s"',
    ]
    for service in services:
        busy = rates[service.name] * seconds[service.name]
        lines += service_table(service, rng.randint(2, 4), busy)
    file.write_text("\n".join(lines) + "\n")
    file.with_suffix(".stack.toml").write_text('version = 1\nextends = "istio"\n')


def import_scenario(
    hms: str, rng: random.Random, services: list[Service], rate: float, file: Path
) -> None:
    """Writes traces and manifests into a folder beside the scenario, and imports them."""
    folder = file.with_suffix("")
    (folder / "k8s").mkdir(parents=True)
    for service in services:
        objects = shops.workload(rng, service.name)
        if service is services[0] or rng.random() < 0.6:
            objects += shops.mesh_rules(rng, service.name)
        (folder / "k8s" / f"{service.name}.yaml").write_text(shops.documents(objects))
    rows = [shops.HEADER, *shops.spans(rng, services[0], rate)]
    (folder / "spans.csv").write_text("\n".join(rows) + "\n")

    sources = [str(folder / "spans.csv"), str(folder / "k8s")]
    command = [hms, "import", *sources, "--sampling", "1", "--out", str(file)]
    subprocess.run(command, check=True, capture_output=True)


def main() -> None:
    """Writes one system, and prints its size."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shape", choices=SHAPES)
    parser.add_argument("number", type=int)
    parser.add_argument("file", type=Path, help="the scenario")
    parser.add_argument("--imported", action="store_true", help="goes through `hms import`")
    parser.add_argument("--hms", default="hms", help="the command")
    arguments = parser.parse_args()

    rng = random.Random(f"{arguments.shape}/{arguments.number}")
    services = draw(rng, SHAPES[arguments.shape])
    rate = RATE_MIN * (RATE_MAX / RATE_MIN) ** rng.random()
    if arguments.imported:
        import_scenario(arguments.hms, rng, services, rate, arguments.file)
    else:
        write_scenario(rng, services, rate, arguments.file)
    print(f"{arguments.file}: {len(services)} services, {rate:.0f} requests a second")


if __name__ == "__main__":
    main()
