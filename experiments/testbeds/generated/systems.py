"""Generates ordinary systems with ordinary faults. The number of a system decides all of it."""

import json
import math
import random
from dataclasses import dataclass, field
from typing import Any

Table = dict[str, Any]

SIGMA = 0.5
# The mean of a lognormal time with this sigma, as a multiple of its median.
MEAN = math.exp(SIGMA**2 / 2)
# Faults begin within this many seconds after the warm-up.
FAULT_WINDOW = 30
# The share of the systems whose requests take from half a second to a minute.
SLOW_SHARE = 0.25
FAULTS = [
    "crash",
    "agent_crash",
    "replica_down",
    "pause",
    "hang",
    "slow_cpu",
    "slow_replica",
    "slow_service",
    "gray",
    "errors",
]
FAULTS += ["delay", "surge", "herd", "loss", "latency", "partition"]


@dataclass
class Service:
    """A service, with its times in seconds."""

    name: str
    nodes: list[int]
    weight: float
    callees: list["Service"] = field(default_factory=list)
    own_time: float = 0.0

    def response_time(self) -> float:
        """Its mean time without queues. Callees are called in parallel, so the slowest counts, with a margin for the spread."""
        slowest = max((callee.response_time() for callee in self.callees), default=0.0)
        return self.own_time + slowest * (1 + 0.15 * max(len(self.callees) - 1, 0))


@dataclass
class System:
    """A scenario, and the longest time in seconds that one of its replicas takes to start."""

    scenario: Table
    startup: float

    def text(self) -> str:
        """The scenario as TOML."""
        lines = []
        for key, value in self.scenario.items():
            items = (
                "".join(f"    {inline(item)},\n" for item in value)
                if isinstance(value, list)
                else None
            )
            lines.append(f"{key} = [\n{items}]" if items else f"{key} = {inline(value)}")
        return "\n".join(lines) + "\n"


def inline(value: object) -> str:
    """A value as TOML on one line."""
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {inline(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(inline, value)) + "]"
    return json.dumps(value)


def time(seconds: float) -> str:
    """A duration of a scenario."""
    return f"{seconds:.1f}s" if seconds >= 2 else f"{seconds * 1000:.2f}ms"


def log_uniform(rng: random.Random, low: float, high: float) -> float:
    """A draw for which every order of magnitude is equally likely."""
    return math.exp(rng.uniform(math.log(low), math.log(high)))


def topology(rng: random.Random, hosts: int) -> list[Service]:
    """One service, a chain of two or three, or a fan-out to two or three. The first receives the load."""
    shape = rng.choice(["single", "chain", "chain", "fan-out", "fan-out"])
    count = {"single": 1, "chain": rng.randint(2, 3), "fan-out": rng.randint(3, 4)}[shape]
    services, next_host = [], 0
    for name in ["front", "orders", "stock", "prices"][:count]:
        replicas = rng.randint(2, min(hosts, 4))
        services.append(
            Service(
                name,
                [(next_host + step) % hosts for step in range(replicas)],
                log_uniform(rng, 1, 5),
            )
        )
        next_host += replicas
    for position, callee in enumerate(services[1:]):
        services[position if shape == "chain" else 0].callees.append(callee)
    return services


def fault(
    rng: random.Random,
    start: float,
    services: list[Service],
    hosts: int,
    rate: float,
    longest: float,
) -> Table:
    """A fault of 1 to `longest` seconds. The seed of a run chooses the host or replica."""
    kind, service = rng.choice(FAULTS), {"service": rng.choice(services).name}
    replica, host = {**service, "replica": "random"}, {"random_nodes": 1}
    factor, share = round(rng.uniform(1.5, 4), 1), round(rng.uniform(0.1, 0.9), 2)
    keys: dict[str, Table] = {
        "crash": {"target": host},
        "agent_crash": {"target": replica},
        "replica_down": {"target": replica},
        "pause": {"target": host},
        "hang": {"target": replica},
        "slow_cpu": {"target": host, "speed": round(1 / factor, 2)},
        "slow_replica": {"kind": "regression", "target": replica, "factor": 2 * factor},
        "slow_service": {"kind": "regression", "target": service, "factor": factor},
        "gray": {"target": replica, "errors": share},
        "errors": {"target": service, "share": share},
        "delay": {"target": service, "delay": time(log_uniform(rng, 0.05, 2))},
        "surge": {"factor": factor},
        "herd": {"requests": round(rate * log_uniform(rng, 1, 30))},
        "loss": {"target": host, "share": round(share / 3, 2)},
        "latency": {"target": host, "delay": time(log_uniform(rng, 0.01, 0.5))},
        "partition": {"shape": "isolate", "node": rng.randrange(hosts)},
    }
    duration = (
        {} if kind in ("agent_crash", "herd") else {"for": time(log_uniform(rng, 1, longest))}
    )
    return {
        "kind": kind,
        "at": time(start + rng.uniform(2, FAULT_WINDOW)),
        **duration,
        **keys[kind],
    }


def generate(number: int) -> System:
    """Start-up from 0.1 s to 10 min, load from 10 to 85 %, requests of up to a minute, and one to three faults."""
    rng = random.Random(number)
    hosts, cores = rng.randint(3, 6), rng.randint(1, 2)
    load, rate, timeout = (
        rng.uniform(0.10, 0.85),
        log_uniform(rng, 20, 100),
        log_uniform(rng, 0.1, 30),
    )
    startup = log_uniform(rng, 0.1, 600)
    services = topology(rng, hosts)
    # The busiest host has this share of its cores in use, unless the timeout has no room for that much work.
    busiest = max(
        sum(one.weight / len(one.nodes) for one in services if host in one.nodes)
        for host in range(hosts)
    )
    for service in services:
        service.own_time = service.weight * load * cores / (busiest * rate)
    room = timeout * (1 - load) / 5 / services[0].response_time()
    # Where the cores are not the limit, the workers are: they wait for I/O.
    is_cpu_bound = room >= 1 and rng.random() < 0.7
    for service in services:
        service.own_time *= min(room, 1)
    if rng.random() < SLOW_SHARE:
        is_cpu_bound, rate = False, rate / 10
        stretch = log_uniform(rng, 0.5, 60) / services[0].response_time()
        for service in services:
            service.own_time *= stretch
        timeout = services[0].response_time() * log_uniform(rng, 5, 10)
    request = services[0].response_time()
    queue = rng.choice([32, 128, 128, 1000])

    def attempts(callee: Service, outer: float) -> Table:
        retries = rng.randint(0, 2)
        limit = min(outer, max(outer / (retries + 1), callee.response_time() * 4 / (1 - load)))
        return {"timeout": time(limit), "retries": retries}

    def table(service: Service) -> Table:
        in_progress = rate / len(service.nodes) * service.response_time()
        workers = math.ceil(
            8 + 4 * in_progress / (1 - load)
            if is_cpu_bound or service.callees
            else in_progress / load
        )
        spent = {"kind": "lognormal", "median": time(service.own_time / MEAN), "sigma": SIGMA}
        own_startup = (
            startup if service is services[-1] else log_uniform(rng, max(0.1, startup / 5), startup)
        )
        return {
            "name": service.name,
            "replicas": len(service.nodes),
            "nodes": service.nodes,
            "workers": workers,
            "queue": queue,
            "startup": {
                "kind": "uniform",
                "low": time(0.8 * own_startup),
                "high": time(own_startup),
            },
            **({"work": spent} if is_cpu_bound else {"work": "100us", "wait": spent}),
            "fan_out": "parallel",
            "call": [
                {"service": callee.name, **attempts(callee, timeout)} for callee in service.callees
            ],
        }

    # The load begins early enough to fill the workers.
    lead = 8 + math.floor(2 * request)
    warmup = math.ceil(startup) + 4 + lead
    # Some faults outlast a start or a request; otherwise waiting would always be right.
    longest = max(30, 1.5 * startup, 3 * request)
    faults = [fault(rng, warmup, services, hosts, rate, longest) for _ in range(rng.randint(1, 3))]
    arrivals = {"kind": "steps", "steps": [{"at": time(warmup - lead), "rate": f"{rate:.1f}/s"}]}
    scenario = {
        "version": 1,
        "name": f"system-{number}",
        # The last fault, a boot and a start fit into the run.
        "run": {
            "duration": time(
                warmup + FAULT_WINDOW + 20 + math.ceil(longest + startup + 2 * request)
            ),
            "warmup": time(warmup),
        },
        "cluster": {
            "nodes": hosts,
            "zones": rng.choice([1, 3]),
            "host": {"cores": cores, "boot": "10s"},
        },
        "service": [table(service) for service in services],
        "load": [
            {
                "service": "front",
                "arrivals": arrivals,
                "timeout": time(timeout),
                "retries": rng.randint(0, 2),
            }
        ],
        "fault": faults,
    }
    return System(scenario, startup)


def add_stalls(system: System, number: int) -> None:
    """Gives every second system three stalls of 0.3 to 5 s, of one replica or of a whole service."""
    rng = random.Random(f"stalls-{number}")
    if rng.random() < 0.5:
        return

    scenario = system.scenario
    target = {"service": rng.choice(scenario["service"])["name"]}
    if rng.random() < 0.5:
        target["replica"] = "random"
    warmup = float(scenario["run"]["warmup"].removesuffix("s"))
    starts = [time(warmup + 10 * turn + rng.uniform(1, 5)) for turn in range(3)]
    length = time(log_uniform(rng, 0.3, 5))
    scenario["fault"].append({"kind": "hang", "at": starts, "for": length, "target": target})


def generate_stateful(number: int) -> System:
    """The same system, with a journal in its last service. Every second one also has a disk fault of 1 to 30 s."""
    system, rng = generate(number), random.Random(f"state-{number}")
    scenario = system.scenario
    store = scenario["service"][-1]
    store["journal"] = {"writes": round(rng.uniform(0.05, 0.5), 2)}
    faults: list[Table] = [
        {"kind": "slow_disk", "factor": round(log_uniform(rng, 3, 200))},
        {"kind": "disk_errors", "share": round(log_uniform(rng, 0.02, 0.5), 2)},
        {"kind": "disk_stall"},
        {"kind": "disk_full"},
    ]
    if number % 2:
        start = float(scenario["run"]["warmup"].removesuffix("s")) + rng.uniform(2, FAULT_WINDOW)
        times = {"at": time(start), "for": time(log_uniform(rng, 1, 30))}
        target = {"node": rng.choice(store["nodes"])}
        scenario["fault"].append({**rng.choice(faults), **times, "target": target})
    return system
