"""Takes generated systems through import, search, export and review; see README.md.

Each patch is reviewed twice: with the seed of its search, and with another one.
"""

from __future__ import annotations

import argparse
import json
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import shops

REVIEW_SEEDS = ("1", "2")
#: The exit code of a review that finds harm.
HARM = 7


@dataclass
class Shop:
    """The command, and the folder of one system."""

    hms: str
    folder: Path

    def run(self, *arguments: str) -> Any:
        """The JSON object that a command prints."""
        command = [self.hms, *arguments, "--json", "--quiet"]
        ended = subprocess.run(command, cwd=self.folder, capture_output=True, check=False)
        if ended.returncode != 0 and (ended.returncode, arguments[0]) != (HARM, "review"):
            raise RuntimeError(f"{self.folder}: hms {arguments[0]}: {ended.stderr.decode()}")
        (self.folder / f"{'-'.join(arguments[::5])}.json").write_bytes(ended.stdout)
        return json.loads(ended.stdout)

    def examine(self, flags: list[str]) -> tuple[str, list[str]]:
        """The result of the search in words, and the verdict of each review of its patch."""
        self.run("import", "spans.csv", "k8s", "--out", "shop.toml")
        answer = self.run("evolve", "shop.toml", "--out", "evolved", *flags)
        if not answer["verdict"].startswith("confirmed"):
            return answer["verdict"], []
        export = self.run("export", "evolved", "--to", answer["systems"][0], "--patch", "k8s")
        subprocess.run(
            ["git", "apply", "-"], input=export["text"].encode(), cwd=self.folder, check=True
        )
        reviews = [
            self.run("review", "shop.toml", "--with", "k8s", "--seed", seed)["verdict"]
            for seed in REVIEW_SEEDS
        ]
        rates = [answer["objectives"][0][side] for side in ("baseline", "optimized")]
        errors = " → ".join(f"{100 * rate:.2f}" for rate in rates)
        return f"{answer['verdict']}, {len(answer['changes'])} changes, {errors} %", reviews


def main() -> None:
    """Prints a line for each system, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="a new folder outside any repository")
    parser.add_argument("--first", type=int, default=1001, help="number of the first system")
    parser.add_argument("--count", type=int, default=20, help="number of systems")
    parser.add_argument("--trials", help="of each search; by default that of `hms evolve`")
    parser.add_argument("--hms", default="hms", help="the command")
    arguments = parser.parse_args()
    flags = ["--trials", arguments.trials] if arguments.trials else []
    totals: Counter[str] = Counter()
    for number in range(arguments.first, arguments.first + arguments.count):
        folder = arguments.out / str(number)
        shops.write(number, folder)
        result, reviews = Shop(arguments.hms, folder).examine(flags)
        print(number, result, *reviews, sep="  ", flush=True)
        totals["recommendations"] += bool(reviews)
        for seed, verdict in zip(REVIEW_SEEDS, reviews, strict=False):
            totals[f"{verdict} with seed {seed}"] += 1
    for name, count in totals.items():
        print(f"{name}: {count}")


if __name__ == "__main__":
    main()
