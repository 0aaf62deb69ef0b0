"""Measures `hms evolve` on large systems; see README.md.

Each step leaves its result in the folder, and is not repeated.
"""

from __future__ import annotations

import argparse
import csv
import json
import os
import subprocess
import sys
import tomllib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import large_systems

#: The share of all requests that the traces stand for: 2,370 and 263 a second.
SAMPLING, SMALL_SAMPLING = 0.01, 0.09
#: The search trials of both sides at the small size.
SMALL_TRIALS = 600
#: The fresh cases at full and at the small size.
CASES, SMALL_CASES = 60, 100
#: A case is harmed if its error rate doubles, and rises by more than this.
RISE_MAX = 0.03
COLUMNS = (
    "system services search cpu_minutes whole_runs mib verdict cases error_percent gain "
    "reference_gain reference harmed_cases"
)


def measured(file: Path, command: list[str]) -> dict[str, Any]:
    """The JSON that a command prints, with its CPU seconds and its peak memory in MiB."""
    if not file.exists():
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout
            answer = json.load(process.stdout)
            usage = os.wait4(process.pid, 0)[2]
        answer.update(cpu=usage.ru_utime + usage.ru_stime, memory=usage.ru_maxrss / 1024)
        file.write_text(json.dumps(answer))
    return dict(json.loads(file.read_text()))


def fresh(hms: str, scenario: Path, stack: Path, seeds: list[int]) -> tuple[list[float], float]:
    """The error rate of each fresh case, run whole, and the CPU seconds of one."""
    folder = stack.with_name(f"{stack.name}-fresh")
    folder.mkdir(exist_ok=True)
    runs = []
    for seed in seeds:
        flags = ["--stack", str(stack), "--seed", str(seed), "--out", str(folder / str(seed))]
        command = [hms, "run", str(scenario), *flags, "--json"]
        runs.append(measured(folder / f"{seed}.json", command))
    rates = [run["objectives"]["client_loss"]["value"] for run in runs]
    return rates, sum(run["cpu"] for run in runs) / len(seeds)


@dataclass
class Reference:
    """The best uniform policy that passes the gate, and the fresh cases."""

    name: str
    stack: Path
    seeds: list[int]


def reference(by_hand: str, scenario: Path, cases: int) -> Reference:
    """Asks the example `by_hand`, and writes the policy's stack file. Without any, the baseline's."""
    file = scenario.with_name(f"{scenario.stem}-by-hand-{cases}.json")
    found = measured(file, [by_hand, str(scenario), str(cases)])
    baseline = scenario.with_suffix(".stack.toml")
    for policy in found["policies"]:
        if policy["objection"] is None:
            stack = file.with_suffix(".toml")
            stack.write_text(f'version = 1\nextends = "{baseline.name}"\n{policy["overrides"]}')
            return Reference(policy["name"], stack, found["seeds"])
    return Reference("none passes", baseline, found["seeds"])


def row(hms: str, scenario: Path, side: str, flags: list[str], hand: Reference) -> list[object]:
    """Searches, and judges the recommendation and the reference on the same fresh cases."""
    out = scenario.with_name(f"{scenario.stem}-{side}")
    command = [hms, "evolve", str(scenario), "--out", str(out), *flags, "--json"]
    search = measured(out.with_suffix(".json"), command)

    before, run = fresh(hms, scenario, scenario.with_suffix(".stack.toml"), hand.seeds)
    by_hand, _ = fresh(hms, scenario, hand.stack, hand.seeds)
    is_confirmed = search["verdict"].startswith("confirmed")
    after = fresh(hms, scenario, out, hand.seeds)[0] if is_confirmed else before
    return [
        scenario.stem,
        len(tomllib.loads(scenario.read_text())["service"]),
        side,
        f"{search['cpu'] / 60:.1f}",
        f"{search['cpu'] / run:.0f}",
        f"{search['memory']:.0f}",
        search["verdict"],
        len(before),
        f"{100 * sum(before) / len(before):.2f}",
        f"{100 * (1 - sum(after) / sum(before)):.1f}",
        f"{100 * (1 - sum(by_hand) / sum(before)):.1f}",
        hand.name,
        sum(new - old > max(RISE_MAX, old) for old, new in zip(before, after, strict=True)),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("traces", type=Path, help="load-25.json.gz of the media service")
    parser.add_argument("folder", type=Path)
    parser.add_argument("systems", nargs="*", help="NAME, or NAME.toml in the folder; default: all")
    parser.add_argument("--hms", default="hms")
    parser.add_argument("--by-hand", default="target/debug/examples/by_hand")
    parser.add_argument("--seeds", nargs="+", default=["21"], help="those of the searches")
    parser.add_argument("--cases", type=int, default=CASES, help="the fresh cases")
    given = parser.parse_args()
    source = (given.hms, given.traces)
    systems: dict[str, Callable[[Path], None]] = {
        "media": lambda file: large_systems.media(*source, SAMPLING, file),
        "bottleneck": lambda file: large_systems.bottleneck(*source, SAMPLING, file),
        "generated": lambda file: large_systems.generated(200, file),
        "generated-10": lambda file: large_systems.generated(10, file),
        "generated-25": lambda file: large_systems.generated(25, file),
        "generated-50": lambda file: large_systems.generated(50, file),
        "media-small": lambda file: large_systems.media(*source, SMALL_SAMPLING, file),
        "bottleneck-small": lambda file: large_systems.bottleneck(*source, SMALL_SAMPLING, file),
    }
    given.folder.mkdir(parents=True, exist_ok=True)
    table = csv.writer(sys.stdout, lineterminator="\n")
    table.writerow(COLUMNS.split())
    for name in given.systems or systems:
        scenario = given.folder / f"{name}.toml"
        if not scenario.exists():
            systems[name](scenario)
        is_small = name.endswith("small")
        hand = reference(given.by_hand, scenario, SMALL_CASES if is_small else given.cases)
        for seed in given.seeds:
            flags = ["--seed", seed, "--jobs", "1"]
            if is_small:
                flags += ["--trials", str(SMALL_TRIALS)]
                whole = [*flags, "--full-size"]
                table.writerow(row(given.hms, scenario, f"whole-{seed}", whole, hand))
            table.writerow(row(given.hms, scenario, f"seed-{seed}", flags, hand))
            sys.stdout.flush()


if __name__ == "__main__":
    main()
