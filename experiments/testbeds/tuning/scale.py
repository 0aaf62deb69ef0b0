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
from collections.abc import Callable
from pathlib import Path
from typing import Any

import large_systems
import uniform

#: The share of all requests that the traces stand for: 2,370 and 263 a second.
SAMPLING, SMALL_SAMPLING = 0.01, 0.09
#: The search trials of both sides at the small size.
SMALL_TRIALS = 600
#: The first seed of the fresh cases, and their number at full and at the small size.
FRESH, CASES, SMALL_CASES = 9001, 48, 100
#: The uniform policies compete in one of so many fresh cases.
GRID_ONE_IN = 3
#: A case is harmed if its error rate doubles, and rises by more than this.
RISE_MAX = 0.03
COLUMNS = (
    "system services search cpu_minutes whole_runs mib verdict cases error_percent gain "
    "reference_gain reference harmed_cases"
)


def measured(file: Path, command: list[str]) -> dict[str, Any]:
    """The JSON that a command prints, with its CPU seconds and its peak memory in MiB."""
    if not file.exists():
        with subprocess.Popen([*command, "--json"], stdout=subprocess.PIPE) as process:
            assert process.stdout
            answer = json.load(process.stdout)
            usage = os.wait4(process.pid, 0)[2]
        answer.update(cpu=usage.ru_utime + usage.ru_stime, memory=usage.ru_maxrss / 1024)
        file.write_text(json.dumps(answer))
    return dict(json.loads(file.read_text()))


def fresh(hms: str, scenario: Path, stack: Path, cases: int) -> tuple[list[float], float]:
    """The error rate of each fresh case, run whole, and the CPU seconds of one."""
    folder = stack.with_name(f"{stack.name}-fresh")
    folder.mkdir(exist_ok=True)
    runs = []
    for seed in range(FRESH, FRESH + cases):
        flags = ["--stack", str(stack), "--seed", str(seed), "--out", str(folder / str(seed))]
        runs.append(measured(folder / f"{seed}.json", [hms, "run", str(scenario), *flags]))
    rates = [run["objectives"]["client_loss"]["value"] for run in runs]
    return rates, sum(run["cpu"] for run in runs) / cases


def reference(hms: str, scenario: Path, cases: int) -> tuple[str, list[float]]:
    """The uniform policy with the fewest errors in the first fresh cases, and its rates in all."""
    first = {
        stack: sum(fresh(hms, scenario, stack, cases // GRID_ONE_IN)[0])
        for stack in uniform.grid(scenario)
    }
    best = min(first, key=first.__getitem__)
    return best.stem.removeprefix(f"{scenario.stem}-"), fresh(hms, scenario, best, cases)[0]


def row(hms: str, scenario: Path, side: str, flags: list[str], cases: int) -> list[object]:
    """Finds the reference, searches, and judges the recommendation on the same fresh cases."""
    before, run = fresh(hms, scenario, scenario.with_suffix(".stack.toml"), cases)
    policy, by_hand = reference(hms, scenario, cases)

    out = scenario.with_name(f"{scenario.stem}-{side}")
    command = [hms, "evolve", str(scenario), "--out", str(out), *flags]
    search = measured(out.with_suffix(".json"), command)
    is_confirmed = search["verdict"].startswith("confirmed")
    after = fresh(hms, scenario, out, cases)[0] if is_confirmed else before
    return [
        scenario.stem,
        len(uniform.Graph(scenario).operations),
        side,
        f"{search['cpu'] / 60:.1f}",
        f"{search['cpu'] / run:.0f}",
        f"{search['memory']:.0f}",
        search["verdict"],
        cases,
        f"{100 * sum(before) / cases:.2f}",
        f"{100 * (1 - sum(after) / sum(before)):.1f}",
        f"{100 * (1 - sum(by_hand) / sum(before)):.1f}",
        policy,
        sum(new - old > max(RISE_MAX, old) for old, new in zip(before, after, strict=True)),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("traces", type=Path, help="load-25.json.gz of the media service")
    parser.add_argument("folder", type=Path)
    parser.add_argument("systems", nargs="*", help="NAME, or NAME.toml in the folder; default: all")
    parser.add_argument("--hms", default="hms")
    parser.add_argument("--seed", default="21")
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
        flags, cases = ["--seed", given.seed, "--jobs", "1"], given.cases
        if name.endswith("small"):
            flags, cases = [*flags, "--trials", str(SMALL_TRIALS)], SMALL_CASES
            table.writerow(row(given.hms, scenario, "whole", [*flags, "--full-size"], cases))
        table.writerow(row(given.hms, scenario, f"seed-{given.seed}", flags, cases))
        sys.stdout.flush()


if __name__ == "__main__":
    main()
