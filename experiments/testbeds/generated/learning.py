"""Measures what the online optimizer gains where faults change, and whether it does harm.

`phases` takes scenarios whose two faults fill one half of the run each. In the last third of each
half it compares the optimizer with the same stack without it, and with the winner of a search on
that fault alone. `shifts` compares the first two in each half of generated systems.
"""

import argparse
import json
import math
import statistics
import subprocess
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import shifts
import systems

OFF = ["--set", "stack.optimizer.enabled=false"]
FIRST_SEED = 101
SEEDS = 10
# A search sees this many seconds of its half.
SEARCHED = 300
SYSTEMS = 30
# The optimizer has so many seconds to notice a change, and may then cost so many points.
GRACE = 30
TOLERATED = 1.0
SCREENING_SEEDS = 2
TEST_SEEDS = 6
# Of a one-sided paired t-test at the level 0.025, with these seeds.
T_LIMIT = 2.571


@dataclass
class Study:
    """The command that simulates, and the folder for scenarios and results."""

    hms: str
    folder: Path
    pool: ThreadPoolExecutor

    def call(self, *arguments: object) -> str:
        """The output of a command that must succeed."""
        command = [self.hms, *map(str, arguments), "--quiet"]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout

    def run(self, scenario: Path, label: str, options: list[str], seeds: range) -> list[Path]:
        """The folders of runs on these seeds. Those that exist are not run again."""

        def one(seed: int) -> Path:
            out = self.folder / f"{scenario.stem}-{label}-{seed}"
            if not out.exists():
                self.call("run", scenario, *options, "--seed", seed, "--out", out)
            return out

        return list(self.pool.map(one, seeds))

    def error_rate(self, run: Path, start: float, end: float) -> float:
        """The percentage of failed requests between two seconds of a run."""
        where = ["--where", f"time_ns>{start * 1e9:.0f}", "--where", f"time_ns<={end * 1e9:.0f}"]
        columns = ["--mean", "failed,succeeded,degraded", "--format", "jsonl"]
        lines = self.call("query", run, "--table", "series", *where, *columns).splitlines()
        failed, *served = (float(json.loads(line)["mean"]) for line in lines)
        return 100 * failed / max(failed + sum(served), 1e-9)

    def steps(self, run: Path) -> int:
        """The number of changes that stayed."""
        where = ["--where", "state=finished", "--format", "jsonl"]
        lines = self.call("query", run, "--table", "changes", *where).splitlines()
        return sum(int(json.loads(line)["rows"]) for line in lines)

    def search(self, scenario: Path, phase: int, half: float) -> list[str]:
        """The options that run the winner of a search on the fault of one half."""
        alone = tomllib.loads(scenario.read_text())
        fault = alone["fault"][phase]
        times = [seconds(at) - phase * half for at in fault["at"]]
        alone["fault"] = [{**fault, "at": [f"{at}s" for at in times if at < SEARCHED]}]
        alone["run"]["duration"] = f"{SEARCHED}s"

        file = self.folder / f"{scenario.stem}-{phase + 1}.toml"
        file.write_text(systems.System(alone, 0).text())
        out = file.with_suffix("")
        if not (out / "report.md").exists():
            self.call("evolve", file, *OFF, "--no-stress", "--out", out)
        winner = out / "best" / "recommended.toml"
        return ["--stack", str(winner), *OFF] if winner.exists() else OFF


def seconds(time: str) -> float:
    """A time of a scenario that is stated in seconds or minutes."""
    return 60 * float(time[:-3]) if time.endswith("min") else float(time.removesuffix("s"))


def report_phases(study: Study, scenario: Path) -> None:
    """Prints how much of the gap to the searched stack the optimizer closes in each half."""
    half = seconds(tomllib.loads(scenario.read_text())["run"]["duration"]) / 2
    seeds = range(FIRST_SEED, FIRST_SEED + SEEDS)
    runs = {
        "off": study.run(scenario, "off", OFF, seeds),
        "learning": study.run(scenario, "learning", [], seeds),
    }
    for phase in (0, 1):
        label = f"searched-{phase + 1}"
        runs[label] = study.run(scenario, label, study.search(scenario, phase, half), seeds)
        last_third = ((phase + 2 / 3) * half, (phase + 1) * half)
        off, learning, searched = (
            statistics.mean(study.error_rate(run, *last_third) for run in runs[name])
            for name in ("off", "learning", label)
        )
        closed = f"{(off - learning) / (off - searched):.0%}" if off > searched else "no gap"
        rates = f"off {off:.2f} %, learning {learning:.2f} %, searched {searched:.2f} %"
        print(f"{scenario.stem}, half {phase + 1}: {rates}; closed: {closed}", flush=True)

    for label, folders in runs.items():
        whole = statistics.mean(study.error_rate(run, 0, 2 * half) for run in folders)
        print(f"{scenario.stem}, whole run: {label} {whole:.2f} %", flush=True)


def rises(study: Study, file: Path, seeds: range) -> tuple[list[list[float]], int]:
    """By how many points the optimizer raises the error rate, by half and seed, and its changes."""
    off, learning = study.run(file, "off", OFF, seeds), study.run(file, "learning", [], seeds)

    def of_half(begins: int) -> list[float]:
        period = (begins + GRACE, begins + shifts.HALF)
        pairs = zip(off, learning, strict=True)
        return [
            study.error_rate(new, *period) - study.error_rate(old, *period) for old, new in pairs
        ]

    return [of_half(0), of_half(shifts.HALF)], sum(map(study.steps, learning))


def report_shifts(study: Study, numbers: range) -> None:
    """Prints the effect in each half of each system. Where a seed looks harmful, others decide."""
    screening = range(FIRST_SEED, FIRST_SEED + SCREENING_SEEDS)
    worse = 0
    for number in numbers:
        system, file = shifts.generate(number), study.folder / f"system-{number}.toml"
        file.write_text(f'stack = "full"\n{system.text()}')
        halves, steps = rises(study, file, screening)
        kinds = " then ".join(fault["kind"] for fault in system.scenario["fault"][:2])
        means = ", ".join(f"{statistics.mean(half):+.2f}" for half in halves)
        line = f"{number}, {kinds}: {means} points, {steps} changes"

        if max(map(max, halves)) > TOLERATED:
            halves, _ = rises(study, file, range(screening.stop, screening.stop + TEST_SEEDS))
            for half in halves:
                mean = statistics.mean(half)
                margin = T_LIMIT * statistics.stdev(half) / math.sqrt(TEST_SEEDS)
                line += f"; tested: {mean:+.2f} ± {margin:.2f}"
                worse += mean > max(margin, TOLERATED)
        print(line, flush=True)
    print(
        f"significantly worse by over {TOLERATED:g} point in {worse} of {2 * len(numbers)} halves"
    )


def main() -> None:
    """Runs one of the studies. The same command continues one that was interrupted."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("study", choices=["phases", "shifts"])
    parser.add_argument("scenarios", type=Path, nargs="*", help="for `phases`")
    parser.add_argument("--first", type=int, default=240_001, help="first system of `shifts`")
    parser.add_argument("--hms", default="hms", help="the command")
    parser.add_argument("--out", type=Path, default=Path("results/learning"))
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)

    with ThreadPoolExecutor(2) as pool:
        study = Study(arguments.hms, arguments.out, pool)
        if arguments.study == "shifts":
            report_shifts(study, range(arguments.first, arguments.first + SYSTEMS))
        for scenario in arguments.scenarios:
            report_phases(study, scenario)


if __name__ == "__main__":
    main()
