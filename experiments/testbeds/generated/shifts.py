"""Generates systems in which one kind of fault gives way to another halfway."""

import random

import systems
from systems import Table, log_uniform, time

HALF = 300
WARMUP = 10
RATE_MAX = 30.0
# In every so many systems, the second fault is a service that grows slower.
GROWING_EVERY = 3
ORDINARY_EVERY = 4
REPLAYED = ["loss", "crash", "pause", "hang", "agent_crash"]
MOMENTARY = ["agent_crash", "herd", "clock_step", "bit_flips"]
# These would leave nothing to compare if they lasted for a whole half.
RECURRING = ["crash", "replica_down", "pause", "hang", "partition", "clog", "outage", "crash_loop"]


def kinds(rng: random.Random, scenario: Table) -> dict[str, Table]:
    """The keys of every kind of fault but pushes, with a drawn target and strength."""
    victim = rng.choice(scenario["service"])
    service, node = {"service": victim["name"]}, victim["nodes"][0]
    replica, host = {**service, "replica": 0}, {"node": node}
    factor, share = round(rng.uniform(1.5, 4), 1), round(rng.uniform(0.05, 0.5), 2)
    delay = time(log_uniform(rng, 0.02, 1))
    of_host = {
        "crash": {},
        "pause": {},
        "slow_cpu": {"speed": round(1 / factor, 2)},
        "slow_disk": {"factor": 10 * factor},
        "slow_nic": {"delay": delay},
        "latency": {"delay": delay},
        "duplicate": {"share": share},
        "reorder": {"share": share, "hold": delay},
        "corrupt": {"share": share},
        "clog": {},
        "throttle": {"bandwidth": "100 kB/s"},
        "clock_step": {"by": "5s"},
        "clock_drift": {"ppm": 5000},
        "clock_strobe": {"by": "1s", "period": "1s"},
        "monitor_late": {"delay": "2s"},
        "monitor_blind": {},
        "metrics_lost": {},
        "supervisor_dead": {},
        "alert_storm": {"rate": "100/s"},
        "disk_stall": {},
        "disk_full": {},
        "disk_errors": {"share": share},
        "bit_flips": {"bits": 4},
        "misdirected": {"share": share},
        "store_cut_off": {},
    }
    of_replica = {
        "agent_crash": {},
        "replica_down": {},
        "crash_loop": {"after": "2s"},
        "hang": {},
        "gray": {"errors": share},
        "memory_leak": {"rate": "100 MB/s"},
        "handle_leak": {"rate": "20/s"},
    }
    of_service = {
        "regression": {"factor": factor},
        "outage": {"severity": share},
        "delay": {"delay": delay, "share": share},
        "errors": {"share": share},
        "slow_start": {"startup": "30s"},
        "slow_check": {"delay": delay},
    }
    groups: list[tuple[Table, Table]] = [
        (of_host, host),
        (of_replica, replica),
        (of_service, service),
    ]
    return {
        **{kind: {**keys, "target": on} for group, on in groups for kind, keys in group.items()},
        "loss": {"share": round(share / 3, 2)},
        "partition": {"shape": "isolate", "node": node},
        "elections_stuck": {},
        "surge": {"factor": factor},
        "herd": {"requests": 300},
        "poison": {"share": 0.002},
    }


def fault(rng: random.Random, kind: str, keys: Table, begins: int) -> Table:
    """A fault that lasts for one half, or comes again and again in it."""
    if kind not in MOMENTARY + RECURRING and rng.random() < 0.7:
        return {"kind": kind, "at": f"{begins}s", "for": f"{HALF - WARMUP}s", **keys}

    gap = rng.uniform(20, 50)
    starts = [time(begins + gap * (turn + rng.random() / 3)) for turn in range(int(270 / gap))]
    length = {} if kind in MOMENTARY else {"for": time(rng.uniform(1, gap / 2))}
    return {"kind": kind, "at": starts, **length, **keys}


def growing(rng: random.Random, scenario: Table) -> list[Table]:
    """A service that is 3 to 30 times slower after three steps, and stays so."""
    target = {"service": rng.choice(scenario["service"])["name"]}
    step = round(log_uniform(rng, 3, 30) ** (1 / 3), 2)
    starts = [HALF + turn * rng.randint(1, 60) for turn in range(3)]
    return [
        {"kind": "regression", "at": f"{at}s", "factor": step, "target": target} for at in starts
    ]


def fragile(rng: random.Random, number: int) -> Table:
    """A chain of one to three single replicas, whose users wait for 0.3 to 3 s."""
    names = ["front", "orders", "stock"][: rng.randint(1, 3)]
    timeout = log_uniform(rng, 0.3, 3)
    services = [
        {
            "name": name,
            "nodes": [position],
            "workers": 64,
            "wait": time(timeout * log_uniform(rng, 0.01, 0.1)),
            "startup": time(rng.uniform(0.5, 4)),
            "call": [{"service": callee} for callee in names[position + 1 : position + 2]],
        }
        for position, name in enumerate(names)
    ]
    load = {"service": "front", "arrivals": f"{rng.randint(8, 15)}/s", "timeout": time(timeout)}
    return {
        "version": 1,
        "name": f"system-{number}",
        "cluster": {"zones": 3, "nodes": rng.randint(3, 5), "host": {"boot": "4s"}},
        "service": services,
        "load": [load],
    }


def generate(number: int) -> systems.System:
    """A system that is running already.

    The ordinary systems of `systems` hide most faults, so their optimizer seldom acts and can do no
    harm. Three in four are therefore fragile, with a first fault that a twin can replay.
    """
    rng = random.Random(f"shift-{number}")
    if number % ORDINARY_EVERY:
        scenario, first = fragile(rng, number), REPLAYED
    else:
        scenario = systems.generate(number).scenario
        load = scenario["load"][0]
        rate = float(load["arrivals"]["steps"][0]["rate"].removesuffix("/s"))
        load["arrivals"] = f"{min(rate, RATE_MAX)}/s"
        first = list(kinds(rng, scenario))
    scenario["run"] = {"duration": f"{2 * HALF}s", "warmup": f"{WARMUP}s", "running": True}

    kind = rng.choice(first)
    scenario["fault"] = [fault(rng, kind, kinds(rng, scenario)[kind], WARMUP)]
    if number % GROWING_EVERY == 0:
        scenario["fault"] += growing(rng, scenario)
    else:
        kind = rng.choice([other for other in kinds(rng, scenario) if other != kind])
        scenario["fault"].append(fault(rng, kind, kinds(rng, scenario)[kind], HALF))
    return systems.System(scenario, 0)
