"""Compares the search of `hms evolve` with other optimizers; see docs/search-benchmark.md.

Results are appended to a CSV file, and those that it has are not measured again.

- All methods get the same genes and values, and minimize the error rate with the prices of
  attempts and replicas. Only HMS pays for each change, is limited to six, and spends trials on the
  constraints.
- Every rival begins with the baseline and nine random candidates of up to six changes. Random
  search draws only such candidates.
- TPE and random search run 6 seeds for each candidate. TPE with the Wilcoxon pruner, and SMAC3,
  race on up to 12; HMS races on 10 to 30. SMAC3's acquisition search is shortened, and still needs
  minutes for 400 trials.
- Each method is judged by its best candidate at the budget. For HMS that leaves out the choice on
  validation seeds and the stress test.
- The scenarios were fixed before the search was tuned. It was tuned on all five, with seeds below
  10; the repetitions have seeds from 1001. Results on other scenarios may be worse.
"""

from __future__ import annotations

import argparse
import csv
import os
import time
from concurrent.futures import ProcessPoolExecutor, as_completed
from contextlib import closing
from pathlib import Path

from methods import METHODS
from testbed import SCENARIOS, Genome, Testbed

COLUMNS = [
    *("scenario", "method", "seed", "trials"),
    *("error_rate", "replica_seconds", "changes", "feasible"),
]
#: The budgets at which methods are compared. HMS is also judged at half of each.
BUDGETS = (400, 2000)


def measure(
    program: Path, scenario: str, method: str, seed: int, budget: int
) -> list[dict[str, object]]:
    """Run one method once, and judge its best candidate at each budget."""
    budgets = [each for each in BUDGETS if each <= budget]
    if method == "hms":
        budgets = [0, *(each // 2 for each in budgets), *budgets]
    best: dict[int, Genome] = {each: {} for each in budgets}
    with closing(Testbed(program, SCENARIOS[scenario], seed, budget)) as testbed:
        for used, genome in METHODS[method](testbed, seed, budget):
            best.update({each: genome for each in budgets if used <= each})
        run = {"scenario": scenario, "method": method, "seed": seed}
        return [{**run, "trials": each, **testbed.judge(best[each])} for each in budgets]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("testbed", type=Path, help="the program of the example `testbed`")
    parser.add_argument("results", type=Path, help="the CSV file")
    parser.add_argument("--scenarios", nargs="+", choices=SCENARIOS, default=list(SCENARIOS))
    parser.add_argument("--methods", nargs="+", choices=METHODS, default=list(METHODS))
    parser.add_argument("--budget", type=int, choices=BUDGETS, default=max(BUDGETS))
    parser.add_argument("--repetitions", type=int, default=20)
    parser.add_argument("--first-seed", type=int, default=1001)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    options = parser.parse_args()

    with options.results.open("a+", newline="") as file:
        file.seek(0)
        keys = ("scenario", "method", "seed", "trials")
        known = {tuple(row[key] for key in keys) for row in csv.DictReader(file)}
        writer = csv.DictWriter(file, COLUMNS, lineterminator="\n")
        if not file.tell():
            writer.writeheader()
        runs = [
            (scenario, method, seed, options.budget)
            for seed in range(options.first_seed, options.first_seed + options.repetitions)
            for scenario in options.scenarios
            for method in options.methods
            if (scenario, method, str(seed), str(options.budget)) not in known
        ]
        began = time.monotonic()
        with ProcessPoolExecutor(options.jobs) as pool:
            futures = {pool.submit(measure, options.testbed, *run): run for run in runs}
            for future in as_completed(futures):
                rows = future.result()
                writer.writerows(r for r in rows if tuple(str(r[k]) for k in keys) not in known)
                file.flush()
                print(f"{time.monotonic() - began:5.0f} s", *futures[future], flush=True)


if __name__ == "__main__":
    main()
