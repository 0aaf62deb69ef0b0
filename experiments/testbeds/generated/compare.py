"""Compares the default stack with `off`, two kinds of Istio and `full` on generated systems.

All stacks run every system on the same seeds, with the attempts that the system states. `istio`
retries only refusals; `istio-retrying` retries what the default stack does. Where a stack looks
worse than its rival on these seeds, a test on further ones decides. Needs polars and scipy.
"""

import argparse
import json
import math
import statistics
import subprocess
from dataclasses import dataclass
from pathlib import Path

import polars as pl
from scipy import stats

import systems

SCREENING_SEEDS = 3
TEST_SEEDS = 12
# Of a one-sided paired t-test, for each system.
LEVEL = 0.025
# What each kind of Istio adds to the preset.
ISTIOS = {
    "istio": "",
    "istio-retrying": "retry = { errors = true, timeouts = true, resets = true }\n",
}


@dataclass
class Study:
    """The command that simulates, and the folder for scenarios and results."""

    hms: str
    folder: Path

    def write_system(self, number: int, system: systems.System) -> None:
        """Writes a scenario for each Istio, with a liveness probe that allows its start."""
        delay = math.ceil(1.5 * system.startup)
        stack = f'extends = "istio"\nprobes.liveness_initial_delay_seconds = {delay}\n'
        for istio, settings in ISTIOS.items():
            folder = self.folder / istio
            folder.mkdir(exist_ok=True)
            (folder / f"stack-{number}.toml").write_text(stack + settings)
            scenario = f'stack = "stack-{number}.toml"\n{system.text()}'
            (folder / f"system-{number}.toml").write_text(scenario)

    def run(self, stack: str, names: list[str], purpose: str) -> pl.DataFrame:
        """The error rate in %, in a column named after the stack, by scenario and seed."""
        seed, count = (1, SCREENING_SEEDS) if purpose == "screening" else (2, TEST_SEEDS)
        folder = stack if stack in ISTIOS else "istio"
        files = json.dumps([f"{folder}/{name}.toml" for name in names])
        lines = ["version = 1", f"scenarios = {files}", f"seed = {seed}", f"replicates = {count}"]
        lines += [] if stack in ISTIOS else [f'stack = "{stack}"']
        campaign = self.folder / f"{purpose}-{stack}.toml"
        campaign.write_text("\n".join(lines) + "\n")
        out = campaign.with_suffix("")
        command = [self.hms, "sweep", str(campaign), "--out", str(out), "--quiet"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        runs = pl.read_parquet(out / "runs.parquet")
        return runs.select("scenario", "seed", (100 * pl.col("client_loss")).alias(stack))

    def report_harm(self, means: pl.DataFrame, stack: str, rival: str) -> None:
        """Prints the systems in which a stack is significantly worse than its rival."""
        names = means.filter(pl.col(stack) > pl.col(rival))["scenario"].sort().to_list()
        found, largest = [], 0.0
        if names:
            runs = [self.run(one, names, f"{stack}-against-{rival}") for one in (stack, rival)]
            pairs = runs[0].join(runs[1], on=["scenario", "seed"]).sort("scenario")
            for system in pairs.partition_by("scenario"):
                rises = (system[stack] - system[rival]).to_numpy()
                largest = max(largest, rises.mean())
                if rises.mean() > stats.t.ppf(1 - LEVEL, len(rises) - 1) * stats.sem(rises):
                    found.append(f"  {system['scenario'][0]}: +{rises.mean():.3f} points")
        print(
            f"{stack} is significantly worse than {rival} in {len(found)} of {len(means)}", end=""
        )
        print(
            f" ({len(names)} were tested; largest rise {largest:.2f} points)",
            *found,
            sep="\n",
            flush=True,
        )


def main() -> None:
    """Runs the study. The same command continues one that was interrupted."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=180_001, help="number of the first system")
    parser.add_argument("--count", type=int, default=200, help="number of systems")
    parser.add_argument("--stateful", action="store_true", help="add a journal and disk faults")
    parser.add_argument("--hms", default="hms", help="the command")
    parser.add_argument("--out", type=Path, default=Path("results/generated"))
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    study = Study(arguments.hms, arguments.out)
    numbers = range(arguments.first, arguments.first + arguments.count)
    generate = systems.generate_stateful if arguments.stateful else systems.generate
    for number in numbers:
        system = generate(number)
        systems.add_stalls(system, number)
        study.write_system(number, system)
    names, stacks = [f"system-{number}" for number in numbers], ["off", *ISTIOS, "default", "full"]
    runs = pl.concat([study.run(stack, names, "screening") for stack in stacks], how="align")
    means = runs.group_by("scenario").agg(pl.col(stacks).mean())
    rates = [f"{stack} {means[stack].to_numpy().mean():.2f} %" for stack in stacks]
    print("mean error rate:", ", ".join(rates))
    for istio in ISTIOS:
        failing = means.filter(pl.col(istio) + pl.col("default") > 0)
        ratio = statistics.median(failing["default"] / failing[istio])
        print(f"errors of default / {istio}, median of the {len(failing)} with any: {ratio:.2f}")
    for rival in ["off", *ISTIOS]:
        study.report_harm(means, "default", rival)
    study.report_harm(means, "full", "default")
    # Between two equal stacks, chance gives as many findings in either direction.
    study.report_harm(means, "default", "full")
    rises = (means["full"] - means["default"]).to_numpy()
    margin = stats.t.ppf(1 - LEVEL, len(rises) - 1) * stats.sem(rises)
    print(f"full - default, mean of all systems: {rises.mean():+.3f} ± {margin:.3f} points")


if __name__ == "__main__":
    main()
