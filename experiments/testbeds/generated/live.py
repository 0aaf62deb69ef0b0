"""Compares the stack's decisions in live runs with those in the simulator, fault by fault.

Each drawn scenario has three faults in a row, and drawn settings. The kinds of fault take turns,
and their lengths lie on both sides of the time after which the stack acts. A fault agrees if the
same hosts and replicas are suspected, restarted and moved before the next one begins.

Use an idle machine. `--record live.jsonl` stores the live side for the tests of `hms-trial`.
"""

import argparse
import json
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from systems import System, Table, inline, log_uniform, time

# The share of the faults that has to agree.
AGREEMENT_MIN = 0.9
# Values that a search offers, without those that would need long runs. Times are in seconds.
TIMES = {
    "supervisor.probe_every": [0.1, 0.25, 0.5, 1.0],
    "supervisor.backoff": [0.01, 0.1, 0.25],
    "supervisor.disk_patience": [0.5, 1.0, 3.0],
    "placement.patience": [0.2, 0.5, 1.0, 2.0],
    "health.heartbeat": [0.05, 0.1, 0.2],
    "health.pause": [0.2, 0.5, 1.0],
    "checks.every": [0.1, 0.2, 0.5],
}
NUMBERS: dict[str, list[float]] = {
    "supervisor.probe_failures": [1, 2, 3],
    "supervisor.start_patience": [0.1, 0.5, 1.0, 2.0],
    "checks.bad_in_a_row": [2, 3, 5],
}
# The other two faults of a scenario are of the kinds whose length decides most.
TIMED_KINDS = ["hang", "hang", "pause", "crash", "partition"]
MOMENTARY_KINDS = ["agent_crash", "clock_step", "herd"]
# For errors to be noticed and waited out, at the default settings.
ERRORS_SECONDS = 4.0
# For the recovery from a fault, besides a start.
REST_SECONDS = 3.0


@dataclass
class Case:
    """A scenario with its stack. Its number is also its seed."""

    number: int
    scenario: str
    baseline: str
    settings: str
    kinds: list[str]


def fault_keys(rng: random.Random, node: int, service: str) -> dict[str, Table]:
    """The keys of a fault at this host or service, for every kind that can run live."""
    host = {"target": {"node": node}}
    replica = {"target": {"service": service, "replica": 0}}
    share = round(rng.uniform(0.1, 0.9), 2)
    delay = time(log_uniform(rng, 0.05, 2))
    factor = round(log_uniform(rng, 2, 20), 1)
    return {
        "crash": host,
        "agent_crash": replica,
        "crash_loop": {**replica, "after": delay},
        "pause": host,
        "hang": replica,
        "slow_cpu": {**host, "speed": round(1 / factor, 2)},
        "slow_disk": {**host, "factor": 10 * factor},
        "slow_nic": {**host, "delay": delay},
        "latency": {**host, "delay": delay},
        "loss": {**host, "share": share},
        "duplicate": {**host, "share": share},
        "reorder": {**host, "share": share, "hold": delay},
        "corrupt": {**host, "share": share},
        "clog": host,
        "throttle": {**host, "bandwidth": f"{round(4 * factor)} KiB/s"},
        "partition": {"shape": "isolate", "node": node},
        "clock_step": {**host, "by": delay},
        "clock_drift": {**host, "ppm": round(10_000 * factor)},
        "clock_strobe": {**host, "by": delay, "period": "300ms"},
        "disk_stall": host,
        "disk_full": host,
        "disk_errors": {**host, "share": share},
        "surge": {"factor": round(1 + factor / 2, 1)},
        "herd": {"requests": round(10 * factor)},
        "regression": {**replica, "factor": factor, "errors": share},
        "poison": {"share": round(share / 10, 2)},
        "gray": {**replica, "errors": share},
        "outage": {"target": {"service": service}, "severity": share},
    }


def thresholds(kind: str, settings: dict[str, float], startup: float) -> list[float]:
    """About how many seconds a fault has to last for each decision about it."""
    if kind == "hang":
        probes = settings["supervisor.probe_every"] * settings["supervisor.probe_failures"]
        return [probes, probes + settings["supervisor.start_patience"] * startup]
    if "disk" in kind:
        return [1 + settings["supervisor.disk_patience"]]
    if kind in ("gray", "regression"):
        return [ERRORS_SECONDS]

    silence = settings["health.pause"] + 2 * settings["health.heartbeat"]
    return [silence, silence + settings["placement.patience"]]


def draw(number: int) -> Case:
    """The case of a number. Any 28 numbers in a row have every kind of fault."""
    rng = random.Random(number)
    settings = {key: rng.choice(values) for key, values in (TIMES | NUMBERS).items()}
    baseline = rng.choice(["default", "full"])
    stack = ""
    for key, value in settings.items():
        stack += f"{key} = {inline(time(value) if key in TIMES else value)}\n"

    all_kinds = list(fault_keys(rng, 0, ""))
    kinds = [all_kinds[number % len(all_kinds)], *rng.choices(TIMED_KINDS, k=2)]
    hosts = rng.randint(3, 4)
    startup = round(log_uniform(rng, 0.3, 2.5), 1)
    services: list[Table] = []
    for name, nodes in [("web", [0, 1]), ("store", [2, 0])]:
        replicas = rng.randint(1, 2)
        place = {"replicas": replicas, "nodes": nodes[:replicas]}
        services.append({"name": name, **place, "startup": time(startup)})
    services[0]["call"] = [{"service": "store"}]
    if "disk" in kinds[0] or rng.random() < 0.25:
        services[1]["journal"] = {"snapshot": "1 KiB"}

    warmup = startup + REST_SECONDS
    now = warmup
    faults = []
    for kind in kinds:
        node = services[1]["nodes"][0] if "disk" in kind else rng.randrange(hosts)
        now += rng.uniform(0, 1)
        fault = {"kind": kind, "at": f"{now:.3f}s"}
        if kind not in MOMENTARY_KINDS:
            length = rng.choice(thresholds(kind, settings, startup)) * log_uniform(rng, 0.5, 2.5)
            fault["for"] = f"{length:.3f}s"
            now += length
        faults.append(fault | fault_keys(rng, node, rng.choice(services)["name"])[kind])
        now += startup + REST_SECONDS

    scenario = {
        "version": 1,
        "name": f"drawn-{number}",
        "run": {"duration": time(now), "warmup": time(warmup)},
        "cluster": {"nodes": hosts, "zones": 3, "host": {"boot": "200ms"}},
        "service": services,
        "load": [{"service": "web", "arrivals": "15/s", "timeout": "500ms", "retries": 1}],
        "fault": faults,
    }
    return Case(number, System(scenario, startup).text(), baseline, stack, kinds)


def decision(event: dict[str, Any]) -> str | None:
    """What a row of the table `events` decides, if anything."""
    match event["kind"], event["rung"]:
        case "suspected", _:
            return f"suspected host {event['peer']}"
        case "agent_failed", _:
            return f"suspected replica {event['agent']}"
        case "recovery_started", "restart" | "restore" | "rebuild":
            return f"restarted replica {event['agent']}"
        case "recovery_started", "relocate":
            return f"moved replica {event['agent']}"
    return None


def run(hms: str, command: str, case: Case, out: Path) -> list[list[str]]:
    """The decisions for each fault, by the command `run` or `live`. A live run is made only once."""
    folder = out / str(case.number)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "scenario.toml").write_text(case.scenario)
    (folder / "stack.toml").write_text(f'extends = "{case.baseline}"\n{case.settings}')

    results = str(folder / command)
    if command == "run" or not Path(results).exists():
        inputs = [str(folder / "scenario.toml"), "--stack", str(folder / "stack.toml")]
        options = ["--seed", str(case.number), "--out", results, "--force", "--quiet"]
        subprocess.run([hms, command, *inputs, *options], check=True, stdout=subprocess.DEVNULL)

    export = [hms, "export", results, "--table", "events", "--format", "jsonl", "--quiet"]
    by_fault: list[set[str]] = []
    for event in map(json.loads, subprocess.check_output(export).splitlines()):
        if event["kind"] == "fault_began":
            by_fault.append(set())
        elif by_fault and (decided := decision(event)):
            by_fault[-1].add(decided)
    return [sorted(decisions) for decisions in by_fault]


def main() -> None:
    """Prints the faults that differ, and fails if they are too many."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=1001, help="number of the first scenario")
    parser.add_argument("--count", type=int, default=40, help="number of scenarios")
    parser.add_argument("--jobs", type=int, default=4, help="live runs at a time")
    parser.add_argument("--hms", default="hms", help="the command")
    parser.add_argument("--out", type=Path, default=Path("results/live"))
    parser.add_argument("--record", type=Path, help="file for the live decisions")
    arguments = parser.parse_args()

    cases = [draw(arguments.first + offset) for offset in range(arguments.count)]
    simulated = [run(arguments.hms, "run", case, arguments.out) for case in cases]
    with ThreadPoolExecutor(arguments.jobs) as pool:
        live = list(pool.map(lambda case: run(arguments.hms, "live", case, arguments.out), cases))

    if arguments.record:
        rows = [vars(case) | {"live": found} for case, found in zip(cases, live, strict=True)]
        arguments.record.write_text("".join(json.dumps(row) + "\n" for row in rows))

    faults = agreed = idle = 0
    for case, *sides in zip(cases, simulated, live, strict=True):
        for fault, (expected, seen) in enumerate(zip(*sides, strict=True)):
            faults += 1
            agreed += expected == seen
            idle += not expected and not seen
            if expected != seen:
                print(f"scenario {case.number}, fault {fault} ({case.kinds[fault]})")
                print("  simulated:", ", ".join(expected) or "nothing")
                print("  live:     ", ", ".join(seen) or "nothing")
    print(
        f"{agreed} of {faults} faults get the same decisions; for {idle} of these, there is none."
    )
    sys.exit(agreed < AGREEMENT_MIN * faults)


if __name__ == "__main__":
    main()
