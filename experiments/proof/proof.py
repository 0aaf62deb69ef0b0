"""Imports a real proxy's configuration, optimizes it, and tries the patch under real faults.

It prints predicted beside real figures. Exit codes: 0 all targets are met, 1 one is missed, 2 a
program is missing or has failed. README.md describes the method.
"""

import argparse
import asyncio
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import astuple, dataclass, replace
from pathlib import Path
from typing import Any

import backend
from testbed import CONFIGURATIONS, FAULTS, PATIENCE_SECONDS, Figures, Schedule, Testbed

SIMULATED_FAULTS: dict[str, dict[str, Any]] = {
    "killed": {"kind": "replica_down"},
    "frozen": {"kind": "hang"},
    "errors": {"kind": "gray", "errors": 1.0},
    "slower": {"kind": "regression", "factor": backend.SLOWDOWN},
}
VERSIONS = ("original", "patched")
LATENESS_MAX = 0.25
"""A run in which a request is sent so many seconds late measures the machine, and is repeated."""
CHECK_SECONDS = 2
"""Between two health checks of the original HAProxy."""


@dataclass(frozen=True)
class Plan:
    """How long and how often everything runs."""

    calm_seconds: int
    schedule: Schedule
    real_runs: int
    repeats: int
    simulated_runs: int
    evolve_flags: tuple[str, ...]


FULL = Plan(40, Schedule(load=40, warmup=5, fault_at=10, fault_for=15), 6, 2, 40, ())
SHORT = Plan(6, Schedule(load=9, warmup=1, fault_at=1, fault_for=8), 1, 0, 1, ("--trials", "300"))


@dataclass(frozen=True)
class Row:
    """One configuration under one fault."""

    version: str
    fault: str
    predicted: Figures
    real: Figures

    def is_within_tolerances(self) -> tuple[bool, bool, bool]:
        """For the error rate (3 points or 15 %), p99 (25 %) and attempts (0.08)."""
        predicted, real = self.predicted, self.real
        return (
            abs(predicted.error_rate - real.error_rate) <= max(0.03, 0.15 * real.error_rate),
            abs(predicted.p99 - real.p99) <= 0.25 * real.p99,
            abs(predicted.attempts - real.attempts) <= 0.08,
        )


def run(folder: Path, *command: str) -> str:
    """The output of a command that must succeed."""
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout


def toml_value(value: Any) -> str:
    if isinstance(value, dict):
        pairs = (f"{json.dumps(key)} = {toml_value(item)}" for key, item in value.items())
        return f"{{ {', '.join(pairs)} }}"
    if isinstance(value, list):
        return f"[{', '.join(map(toml_value, value))}]"
    return json.dumps(value)


def write_scenario(path: Path, scenario: dict[str, Any]) -> None:
    path.write_text("".join(f"{key} = {toml_value(value)}\n" for key, value in scenario.items()))


def import_system(hms: str, folder: Path, configuration: str, out: str) -> dict[str, Any]:
    """The imported scenario, with the three facts that neither spans nor configuration show."""
    flags = ("--patience", f"{PATIENCE_SECONDS}s", "--out", out)
    run(folder, hms, "import", "spans.jsonl", configuration, *flags)
    scenario = tomllib.loads((folder / out).read_text())
    (service,) = scenario["service"]
    service.update(workers=backend.WORKERS, queue=backend.QUEUE)
    return scenario


def with_fault(scenario: dict[str, Any], fault: str, schedule: Schedule) -> dict[str, Any]:
    """The scenario with the times and the fault of a real run."""
    (load,) = scenario["load"]
    steps = [{"at": "0s", "rate": load["arrivals"]}, {"at": f"{schedule.load}s", "rate": "0/s"}]
    times = {"at": f"{schedule.fault_at}s", "for": f"{schedule.fault_for}s"}
    target = {"service": backend.SERVICE, "replica": 0}
    return scenario | {
        "run": {
            "duration": f"{schedule.load + PATIENCE_SECONDS + 1}s",
            "warmup": f"{schedule.warmup}s",
        },
        "load": [load | {"arrivals": {"kind": "steps", "steps": steps}}],
        "fault": [SIMULATED_FAULTS[fault] | times | {"target": target}],
    }


def mean(runs: list[Figures]) -> Figures:
    return Figures(*map(statistics.fmean, zip(*map(astuple, runs), strict=True)))


def predict(hms: str, folder: Path, scenario: str, stack: str, seeds: range) -> Figures:
    runs = []
    for seed in seeds:
        flags = ["--stack", stack, "--seed", str(seed), "--out", "run", "--force", "--json", "-q"]
        objectives = json.loads(run(folder, hms, "run", scenario, *flags))["objectives"]
        names = ("client_loss", "latency_p99", "attempts_per_request")
        runs.append(Figures(*(objectives[name]["value"] for name in names)))
    return mean(runs)


async def measure(
    folder: Path, proxy: str, texts: dict[str, str], schedule: Schedule, seed: int
) -> tuple[dict[tuple[str, str], Figures], float]:
    """Runs each configuration under each fault, all at once and each with its own processes.

    It also returns the most seconds by which a request was late.
    """
    tasks, testbeds = {}, []
    started = asyncio.Barrier(len(texts) * len(FAULTS))
    async with asyncio.TaskGroup() as group:
        for version, text in texts.items():
            for fault in FAULTS:
                testbed = Testbed(folder / f"{version}-{fault}", seed)
                testbeds.append(testbed)
                running = testbed.run(proxy, text, fault, schedule, started)
                tasks[version, fault] = group.create_task(running)
    lateness = max(testbed.lateness for testbed in testbeds)
    return {cell: task.result() for cell, task in tasks.items()}, lateness


def prove(hms: str, folder: Path, proxy: str, plan: Plan, seed: int) -> list[Row]:
    name = CONFIGURATIONS[proxy]
    folder.mkdir(parents=True)
    original = Path(__file__).with_name(name).read_text()
    (folder / name).write_text(original)

    print(f"{proxy}: recording {plan.calm_seconds} calm seconds", file=sys.stderr)
    calm = Testbed(folder / "real/calm", seed, spans=folder / "spans.jsonl")
    asyncio.run(calm.run(proxy, original, None, Schedule(plan.calm_seconds, 0, 0, 0)))
    scenario = import_system(hms, folder, name, "imported.toml")
    write_scenario(folder / "shop.toml", scenario)

    print(f"{proxy}: searching", file=sys.stderr)
    flags = ("--seed", str(seed), "--out", "evolved", "--quiet", *plan.evolve_flags)
    run(folder, hms, "evolve", "shop.toml", *flags)
    diff = run(folder, hms, "export", "evolved", "--to", proxy, "--patch", name)
    print(diff)
    (folder / "changes.diff").write_text(diff)
    run(folder, "git", "apply", "changes.diff")
    # The prediction is for the patched file as it is, not for what the search had in mind.
    stacks = {
        "original": scenario["stack"],
        "patched": import_system(hms, folder, name, "patched.toml")["stack"],
    }
    texts = {"original": original, "patched": (folder / name).read_text()}

    real = []
    for number in range(1, plan.real_runs + 1):
        print(f"{proxy}: real faults, run {number} of {plan.real_runs}", file=sys.stderr)
        # A fault costs more the later a check sees it, so the runs cover a whole interval evenly.
        phase = (number - 0.5) / plan.real_runs
        schedule = replace(plan.schedule, lead=CHECK_SECONDS * (1 + phase))
        for repeat in range(1 + plan.repeats):
            logs = folder / f"real/{number}-{repeat}"
            figures, late = asyncio.run(measure(logs, proxy, texts, schedule, seed + number))
            load = f"load average {os.getloadavg()[0]:.1f}"
            print(f"  requests were up to {1000 * late:.0f} ms late; {load}", file=sys.stderr)
            if late <= LATENESS_MAX:
                break
            print("  the machine was too busy for reliable times", file=sys.stderr)
        real.append(figures)
    rows = []
    seeds = range(seed + 1, seed + 1 + plan.simulated_runs)
    for fault in FAULTS:
        write_scenario(folder / f"{fault}.toml", with_fault(scenario, fault, plan.schedule))
        for version in VERSIONS:
            predicted = predict(hms, folder, f"{fault}.toml", stacks[version], seeds)
            rows.append(Row(version, fault, predicted, mean([it[version, fault] for it in real])))
    return rows


def report(proxy: str, rows: list[Row], judges_prediction: bool) -> bool:
    """Prints a table, with misses in bold. Returns whether the targets are met."""
    print(f"{proxy}, predicted / real:\n")
    print("| fault | configuration | error rate | p99 | attempts |\n|---|---|---|---|---|")
    for row in rows:
        cells = (
            f"{100 * row.predicted.error_rate:.1f} / {100 * row.real.error_rate:.1f} %",
            f"{1000 * row.predicted.p99:.0f} / {1000 * row.real.p99:.0f} ms",
            f"{row.predicted.attempts:.2f} / {row.real.attempts:.2f}",
        )
        judged = zip(cells, row.is_within_tolerances(), strict=True)
        marked = (it if ok else f"**{it}**" for it, ok in judged)
        print(f"| {row.fault} | {row.version} | {' | '.join(marked)} |")
    before, after = (
        statistics.fmean(row.real.error_rate for row in rows if row.version == version)
        for version in VERSIONS
    )
    is_halved = before > 0 and after <= before / 2
    print(f"\nReal error rate: {100 * before:.1f} % original, {100 * after:.1f} % patched", end="")
    print(f" (target: at most half; {'met' if is_halved else 'missed'}).")
    within = [ok for row in rows for ok in row.is_within_tolerances()]
    print(f"{sum(within)} of {len(within)} figures are within the tolerances", end="")
    print(" (error rate 3 points or 15 %, p99 25 %, attempts 0.08).\n")
    return is_halved and (all(within) or not judges_prediction)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--proxy", choices=CONFIGURATIONS, help="default: both")
    parser.add_argument("--hms", default="hms", help="the command; default: hms")
    parser.add_argument("--seed", type=int, default=1, help="of load and search; default: 1")
    parser.add_argument("--out", type=Path, help="a folder for the files; default: a new one")
    parser.add_argument("--short", action="store_true", help="judges only the real error rates")
    arguments = parser.parse_args()
    # The servers must be ended whatever ends this program.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    proxies = [arguments.proxy] if arguments.proxy else list(CONFIGURATIONS)
    for program in (arguments.hms, "git", *proxies):
        if shutil.which(program) is None:
            parser.error(f"{program} is not installed, or not in PATH")
    hms = str(Path(shutil.which(arguments.hms) or "").resolve())
    out = arguments.out or Path(tempfile.mkdtemp(prefix="hms-proof-"))
    print(f"The files are in {out}", file=sys.stderr)
    verdicts = []
    for proxy in proxies:
        if (out / proxy).exists():
            parser.error(f"{out / proxy} exists: name another folder with --out")
        try:
            rows = prove(
                hms, out / proxy, proxy, SHORT if arguments.short else FULL, arguments.seed
            )
        except subprocess.CalledProcessError as error:
            print(f"{' '.join(error.cmd)} failed:\n{error.stderr}", file=sys.stderr)
            return 2
        verdicts.append(report(proxy, rows, judges_prediction=not arguments.short))
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
