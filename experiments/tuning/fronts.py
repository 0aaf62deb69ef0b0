"""Compares the Pareto fronts of `hms evolve` and Optuna's NSGA-II; see docs/search-benchmark.md."""

from __future__ import annotations

import argparse
from contextlib import closing
from pathlib import Path
from statistics import fmean

import optuna

from methods import INVALID, STARTS, decode, distributions, starts
from report import interval
from testbed import FRONTS, Genome, Testbed

#: The trials of NSGA-II. HMS gets half of them.
BUDGET = 400
#: Seeds of a candidate of NSGA-II, and the most points of a front that are judged.
SEEDS, POINTS = 3, 8
#: The reference point in both objectives, as a multiple of the baseline's losses.
REFERENCE = 2.0


def nsga2(testbed: Testbed, seed: int) -> list[Genome]:
    optuna.logging.set_verbosity(optuna.logging.ERROR)
    sampler = optuna.samplers.NSGAIISampler(population_size=STARTS + 1, seed=seed)
    study = optuna.create_study(directions=["minimize"] * 2, sampler=sampler)
    for values in starts(testbed, seed):
        study.enqueue_trial(values)
    # As in HMS, a candidate that is known or not valid costs nothing.
    paid: set[str] = set()
    while SEEDS * len(paid) < BUDGET:
        trial = study.ask(distributions(testbed))
        genome = decode(testbed, trial.params)
        rows = [row for index in range(SEEDS) if (row := testbed.losses(genome, index))]
        if len(rows) == SEEDS:
            paid.add(str(genome))
            study.tell(trial, list(map(fmean, zip(*rows, strict=True))))
        else:
            study.tell(trial, [INVALID] * 2)
    front = sorted({tuple(best.values): best.params for best in study.best_trials}.items())
    places = {at * (len(front) - 1) // (POINTS - 1) for at in range(POINTS)}
    return [decode(testbed, front[at][1]) for at in places]


def hypervolume(testbed: Testbed, front: list[Genome]) -> float:
    """The area that a front and the baseline dominate on fresh seeds; the baseline alone has 1."""
    losses = [testbed.fresh_losses(genome) for genome in [{}, *front]]
    area, ceiling = 0.0, REFERENCE
    for x, y in sorted((x / losses[0][0], y / losses[0][1]) for x, y in losses):
        if x < REFERENCE and y < ceiling:
            area, ceiling = area + (REFERENCE - x) * (ceiling - y), y
    return area


def measure(program: Path, scenario: str, seed: int) -> tuple[float, float]:
    with closing(Testbed(program, FRONTS[scenario], seed, BUDGET // 2)) as testbed:
        ours = [front for used, front in testbed.search() if used <= BUDGET // 2][-1]
        return hypervolume(testbed, ours), hypervolume(testbed, nsga2(testbed, seed))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("testbed", type=Path, help="the program of the example `testbed`")
    parser.add_argument("--first-seed", type=int, default=1001)
    options = parser.parse_args()
    for scenario in FRONTS:
        pairs = [measure(options.testbed, scenario, options.first_seed + at) for at in range(5)]
        ours, theirs = [pair[0] for pair in pairs], [pair[1] for pair in pairs]
        low, high = interval(ours, theirs)
        ratio = f"{fmean(ours) / fmean(theirs):.2f} [{low:.2f}, {high:.2f}]"
        print(f"| `{scenario}` | {fmean(theirs):.2f} | {fmean(ours):.2f} | {ratio} |", flush=True)


if __name__ == "__main__":
    main()
