"""Measures `hms evolve` on large systems; see README.md.

Each step leaves its result in the folder, and is not repeated.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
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
#: A case whose error rate rises by more than this is harmed.
RISE_MAX = 0.03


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


def row(hms: str, scenario: Path, side: str, flags: list[str], cases: int) -> str:
    """Searches, and judges the recommendation and the uniform policies on fresh cases."""
    out = scenario.with_name(f"{scenario.stem}-{side}")
    command = [hms, "evolve", str(scenario), "--out", str(out), *flags]
    search = measured(out.with_suffix(".json"), command)
    before, run = fresh(hms, scenario, scenario.with_suffix(".stack.toml"), cases)
    is_confirmed = search["verdict"].startswith("confirmed")
    after = fresh(hms, scenario, out, cases)[0] if is_confirmed else before
    harmed = sum(new - old > RISE_MAX for old, new in zip(before, after, strict=True))
    by_hand = {
        stack.stem: sum(fresh(hms, scenario, stack, cases)[0]) for stack in uniform.grid(scenario)
    }
    best = min(by_hand, key=by_hand.__getitem__)
    cells = [
        out.name,
        f"{search['cpu'] / 60:.1f}",
        f"{search['cpu'] / run:.0f}",
        f"{search['memory']:.0f}",
        search["verdict"],
        f"{100 * sum(before) / cases:.2f} → {100 * sum(after) / cases:.2f}",
        f"{1 - sum(after) / sum(before):.0%}",
        f"{1 - by_hand[best] / sum(before):.0%} ({best.removeprefix(scenario.stem + '-')})",
        f"{harmed} of {cases}",
    ]
    return f"| {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("traces", type=Path, help="load-25.json.gz of the media service")
    parser.add_argument("folder", type=Path)
    parser.add_argument("systems", nargs="*", help="NAME, or NAME.toml in the folder; default: all")
    parser.add_argument("--hms", default="hms")
    parser.add_argument("--seed", default="21")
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
    print("| search | CPU min | whole runs | MiB | verdict | errors, % | gain | by hand | harmed |")
    for name in given.systems or systems:
        scenario = given.folder / f"{name}.toml"
        if not scenario.exists():
            systems[name](scenario)
        flags, cases = ["--seed", given.seed, "--jobs", "1"], CASES
        if name.endswith("small"):
            flags, cases = [*flags, "--trials", str(SMALL_TRIALS)], SMALL_CASES
            print(row(given.hms, scenario, "plain", [*flags, "--full-size"], cases), flush=True)
        print(row(given.hms, scenario, f"seed-{given.seed}", flags, cases), flush=True)


if __name__ == "__main__":
    main()
