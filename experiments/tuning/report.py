"""Prints the tables of a benchmark's results, and draws its plot."""

from __future__ import annotations

import argparse
import csv
import random
from collections import defaultdict
from pathlib import Path
from statistics import fmean

import matplotlib
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter

from benchmark import BUDGETS
from testbed import SCENARIOS

RIVALS = {"tpe": "TPE", "tpe-wilcoxon": "TPE, Wilcoxon", "smac": "SMAC3", "random": "random"}
#: With fewer repetitions, a bootstrap says nothing.
REPETITIONS_MIN = 5
DRAWS = 4000
#: What stands for a divisor of 0.
ZERO = 1e-9

#: The error rates in percent, by scenario, method and trials.
Results = dict[tuple[str, str, int], list[float]]


def read(path: Path) -> Results:
    results: Results = defaultdict(list)
    with path.open(newline="") as file:
        for row in sorted(csv.DictReader(file), key=lambda row: int(row["seed"])):
            key = (row["scenario"], row["method"], int(row["trials"]))
            results[key].append(100 * float(row["error_rate"]))
    return results


def interval(values: list[float], per: list[float] | None = None) -> tuple[float, float]:
    """The 95 % percentile bootstrap interval of a mean, or of a ratio of two independent means."""
    rng, others = random.Random(1), per or [1.0]
    draws = sorted(
        fmean(rng.choices(values, k=len(values)))
        / max(fmean(rng.choices(others, k=len(others))), ZERO)
        for _ in range(DRAWS)
    )
    return draws[DRAWS // 40], draws[-DRAWS // 40]


def cell(values: list[float]) -> str:
    return f"{fmean(values):.2f} ({len(values)})" if values else "–"


def ratio(ours: list[float], theirs: list[float]) -> str:
    text = f"{fmean(ours) / max(fmean(theirs), ZERO):.2f}"
    if min(len(ours), len(theirs)) < REPETITIONS_MIN:
        return text
    return text + " [{:.2f}, {:.2f}]".format(*interval(ours, theirs))


def table(results: Results, budget: int) -> str:
    head = ["scenario", "baseline", *RIVALS.values(), f"HMS, {budget // 2}", f"HMS, {budget}"]
    head.append(f"HMS, {budget // 2} / best rival")
    rows = [head, ["---"] * len(head)]
    for scenario in SCENARIOS:
        rivals = [results[scenario, method, budget] for method in RIVALS]
        half, full = (results[scenario, "hms", trials] for trials in (budget // 2, budget))
        if half:
            best = min(filter(None, rivals), key=fmean, default=None)
            baseline = f"{fmean(results[scenario, 'hms', 0]):.1f}"
            cells = map(cell, [*rivals, half, full])
            rows.append([f"`{scenario}`", baseline, *cells, ratio(half, best) if best else "–"])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def plot(results: Results, path: Path) -> None:
    figure = Figure(figsize=(12, 3.4), layout="constrained")
    panels = figure.subplots(1, len(SCENARIOS), squeeze=False)[0]
    methods = {"hms": "HMS", **RIVALS}
    for axes, scenario in zip(panels, SCENARIOS, strict=True):
        axes.axhline(fmean(results[scenario, "hms", 0]), color="gray", ls=":", label="baseline")
        for position, (method, name) in enumerate(methods.items()):
            steps = sorted(trials for budget in BUDGETS for trials in (budget // 2, budget))
            found = {t: results[scenario, method, t] for t in steps if results[scenario, method, t]}
            # Side by side, so that the intervals do not cover each other.
            across = [trials * 1.05**position for trials in found]
            color = f"C{position}"
            axes.plot(across, list(map(fmean, found.values())), "o-", color=color, label=name, ms=4)
            for x, values in zip(across, found.values(), strict=True):
                if len(values) >= REPETITIONS_MIN:
                    axes.vlines(x, *interval(values), color=color)
        axes.set(title=scenario, xscale="log", yscale="log", xlabel="trials", xlim=(160, 2800))
        axes.set_xticks([200, 400, 1000, 2000])
        axes.yaxis.set_major_locator(LogLocator(subs=(1, 3)))
        for axis in (axes.xaxis, axes.yaxis):
            axis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:g}"))
            axis.set_minor_formatter(NullFormatter())
    panels[0].set_ylabel("error rate on fresh seeds (%)")
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside upper center", ncols=6)
    with matplotlib.rc_context({"svg.fonttype": "none", "svg.hashsalt": "hms"}):
        figure.savefig(path, metadata={"Date": None})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, help="the CSV file of benchmark.py")
    parser.add_argument("plot", type=Path, help="the SVG or PNG file to write")
    options = parser.parse_args()
    results = read(options.results)
    print(*(table(results, budget) for budget in BUDGETS), sep="\n\n")
    plot(results, options.plot)


if __name__ == "__main__":
    main()
