"""Measures methods on the benchmark, and appends their runs to a CSV file.

Runs that the file has are not measured again. See README.md.
"""

from __future__ import annotations

import argparse
import csv
import json
import os
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import hms

from report import UNSEEN
from rivals import RIVALS, optimize

COLUMNS = ["problem", "method", "seed", "trials", *hms.benchmark.Answer._fields]
FIRST_SEED = 1001
#: A long search only looks for the reference of a problem. It has so many times the budget.
LONG = 5
SEARCHES = ("guided", "guided-without-crossover", "guided-long")
RULES = ("rule-of-thumb", "checklist", "shortest-waits", "halved-waits")

Row = dict[str, object]


def run_rival(name: str, method: str, seed: int) -> list[Row]:
    problem = hms.Benchmark(name, seed, trials=None)
    best = optimize(problem, RIVALS[method], seed)
    run = {"problem": name, "method": method, "seed": seed, "trials": problem.budget}
    return [{**run, **problem.answer(best)._asdict()}]


def run_own(name: str, method: str, repetitions: int) -> list[Row]:
    """A method of `hms bench search`, such as `guided-without-focus` or `guided-long`."""
    algorithm, *parts = method.removesuffix("-long").split("-without-")
    command = [sys.executable, "-m", "hms", "bench", "search", name, "--json", "--jobs", "1"]
    command += ["--algorithm", algorithm, "--repetitions", str(repetitions)]
    command += [f"--without={part}" for part in parts]
    if method.endswith("-long"):
        command += ["--trials", str(LONG * hms.Benchmark(name, trials=None).budget)]
    rows: list[Row] = json.loads(subprocess.check_output(command))["rows"]
    return [{**row, "method": method} for row in rows]


def shortened(row: Row) -> Row:
    return {
        key: f"{value:.5g}" if isinstance(value, float) else value for key, value in row.items()
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("runs", type=Path, help="the CSV file")
    parser.add_argument("--problems", nargs="+", default=UNSEEN)
    parser.add_argument("--methods", nargs="+", default=[*SEARCHES, *RIVALS, *RULES])
    parser.add_argument("--repetitions", type=int, default=3)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    options = parser.parse_args()
    seeds = range(FIRST_SEED, FIRST_SEED + options.repetitions)

    with options.runs.open("a+", newline="") as file, ProcessPoolExecutor(options.jobs) as pool:
        file.seek(0)
        known = {(row["problem"], row["method"], int(row["seed"])) for row in csv.DictReader(file)}
        writer = csv.DictWriter(file, COLUMNS, lineterminator="\n")
        if not file.tell():
            writer.writeheader()
        futures = []
        for name in options.problems:
            for method in options.methods:
                # Rules and long searches run one seed.
                own = seeds[:1] if method in RULES or method.endswith("-long") else seeds
                missing = [seed for seed in own if (name, method, seed) not in known]
                if method in RIVALS:
                    futures += [pool.submit(run_rival, name, method, seed) for seed in missing]
                elif missing:
                    futures.append(pool.submit(run_own, name, method, len(own)))
        for future in futures:
            for row in future.result():
                if (row["problem"], row["method"], row["seed"]) not in known:
                    writer.writerow(shortened(row))
            file.flush()


if __name__ == "__main__":
    main()
