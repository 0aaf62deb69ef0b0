"""What a seed draws: a shop of three tiers, its faults and its load. Times are in seconds."""

import math
import random
from dataclasses import dataclass

TIERS = ("web", "orders", "ledger")
"""Users call the first, and each calls the next."""
FAULTS = ("down", "hang", "gray", "slow-replica", "slow-tier", "surge")
PATIENCE = 5
"""A request has failed if its user has no response after this time."""
SIGMA = 0.4
"""Of the lognormal time for which a request sleeps."""
BUSY = 0.6
"""The share of workers that are taken without a fault."""
QUEUEING = 1.1
"""About so much longer than it holds a worker does a request take, at that share."""


@dataclass(frozen=True)
class Tier:
    """A service. `workers` and `queue` are those of one replica."""

    name: str
    replicas: int
    workers: int
    queue: int
    read_median: float
    write_median: float


@dataclass(frozen=True)
class Traffic:
    """The requests per second, and the share of them that write."""

    seed: int
    rate: float
    writes: float


@dataclass(frozen=True)
class System(Traffic):
    """The tiers, with their traffic."""

    tiers: tuple[Tier, ...]


@dataclass(frozen=True)
class Fault:
    """`strength` is a share of errors, a factor or a delay. No `replica` means all."""

    kind: str
    tier: str
    replica: int | None
    strength: float
    at: float
    length: float
    route: str | None = None

    def __str__(self) -> str:
        target = f"`{self.tier}`" if self.replica is None else f"a replica of `{self.tier}`"
        slower = f"{target} is {self.strength:g} times slower"
        return {
            "down": f"{target} is down",
            "hang": f"{target} hangs",
            "gray": f"{target} fails {100 * self.strength:.0f} %",
            "slow-replica": slower,
            "slow-tier": slower,
            "cut-off": f"{target} is cut off from the database",
            "lock": f"a table is locked for {self.length:g} s",
            "stall": f"{target} stalls for {self.length:g} s",
            "slow-queries": f"queries take {1000 * self.strength:g} ms longer",
            "broken-route": f"one route of {target} is broken",
            "broken-main-route": f"the busiest route of {target} is broken",
            "broken-storefront": f"{target} fails at once",
            "rejects": f"{target} returns status 403",
            "cache-down": f"{target} is down for {self.length:g} s",
            "surge": f"{self.strength:g} times the load",
        }[self.kind]


@dataclass(frozen=True)
class Request:
    """A user's request, on its way through the tiers. `parent` is the span of its caller."""

    trace: str
    is_write: bool
    parent: str = ""


def draw_system(seed: int) -> System:
    draws = random.Random(f"system {seed}")
    rate = draws.randint(10, 15)
    writes = draws.randint(10, 40) / 100
    tiers: list[Tier] = []
    call = 0.0
    for name in reversed(TIERS):
        replicas = draws.randint(2, 4)
        # Workers are whole numbers, so the drawn time grows until they are as busy as they should.
        least = call + draws.uniform(0.04, 0.12)
        workers = max(2, math.ceil(rate * least / (BUSY * replicas)))
        held = BUSY * replicas * workers / rate
        write_factor = draws.uniform(1, 1.8)
        read = (held - call) / (1 - writes + writes * write_factor) / math.exp(SIGMA**2 / 2)
        queue = draws.choice((32, 64, 128))
        tiers.insert(0, Tier(name, replicas, workers, queue, read, read * write_factor))
        call = held * QUEUEING
    return System(seed, rate, writes, tuple(tiers))


def draw_fault(system: System, kind: str, seconds: int) -> Fault:
    """A fault for a load of this length, which leaves time to recover."""
    draws = random.Random(f"fault {kind} {system.seed}")
    tier = system.tiers[0] if kind == "surge" else draws.choice(system.tiers)
    replica = None if kind in ("slow-tier", "surge") else draws.randrange(tier.replicas)
    strengths = {
        "gray": (0.3, 1),
        "slow-replica": (5, 12),
        "slow-tier": (2, 4),
        "surge": (1.8, 2.6),
    }
    strength = round(draws.uniform(*strengths.get(kind, (1, 1))), 1)
    at = round(seconds * draws.uniform(0.1, 0.2), 2)
    length = round(seconds * draws.uniform(0.3, 0.45), 2)
    return Fault(kind, tier.name, replica, strength, at, length)


def draw_load(
    traffic: Traffic, seconds: int, fault: Fault | None = None, pair: int = 0
) -> list[tuple[float, Request]]:
    """Requests with their times, of a Poisson process."""
    draws = random.Random(f"load {traffic.seed} {fault and fault.kind} {pair}")
    periods: list[tuple[float, float, float]] = [(0, seconds, traffic.rate)]
    if fault and fault.kind == "surge":
        periods.append((fault.at, fault.at + fault.length, traffic.rate * (fault.strength - 1)))
    load = []
    for now, end, rate in periods:
        while (now := now + draws.expovariate(rate)) < end:
            load.append((now, Request(draws.randbytes(16).hex(), draws.random() < traffic.writes)))
    return sorted(load, key=lambda each: each[0])
