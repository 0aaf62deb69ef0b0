"""The client of the example `testbed`, which runs the trials for every method."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

EXPERIMENTS = Path(__file__).resolve().parent.parent
#: The file and the baseline of each scenario.
SCENARIOS = {
    "three-tiers": ("tuning/three-tiers.toml", "tuning/stacks/envoy-on-kubernetes.toml"),
    "page": ("tuning/page.toml", "stacks/istio.toml"),
    "payments": ("tuning/payments.toml", "tuning/stacks/resilience4j-on-kubernetes.toml"),
    "retry-storm": ("scenarios/retry-storm.toml", "stacks/istio-retries.toml"),
    "boutique": ("scenarios/boutique.toml", "stacks/istio.toml"),
}
#: The same with two objectives.
FRONTS = {
    "self-healing": (
        *("scenarios/self-healing.toml", "stacks/full.toml"),
        *("time_to_restore", "overhead_cpu"),
    ),
    "three-tiers": (*SCENARIOS["three-tiers"], "error_rate", "replica_seconds"),
}

#: For each changed gene, the position of its value.
Genome = dict[int, int]


@dataclass(frozen=True)
class Gene:
    """One setting in one place."""

    #: The positions of its values, with None for the baseline's.
    levels: list[int | None]
    #: Whether the levels are numbers in ascending order.
    is_ordered: bool

    @staticmethod
    def parse(data: dict[str, Any]) -> Gene:
        levels: list[int | None] = list(range(len(data["numbers"])))
        is_ordered = None not in data["numbers"] and len(levels) > 1
        # A limit that is not set acts like a very high one.
        if is_ordered and data["baseline"] is not None:
            levels.insert(sum(number < data["baseline"] for number in data["numbers"]), None)
        else:
            levels.append(None)
        return Gene(levels, is_ordered)


class Testbed:
    """One scenario with the seeds of one repetition."""

    def __init__(self, program: Path, problem: tuple[str, ...], seed: int, trials: int) -> None:
        paths = [EXPERIMENTS / path for path in problem[:2]]
        self._process = subprocess.Popen(
            [program, *paths, str(seed), str(trials), *problem[2:]],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self.genes = [Gene.parse(gene) for gene in self._read()]

    def close(self) -> None:
        self._process.communicate()

    def losses(self, genome: Genome, seed: int) -> list[float] | None:
        """The losses on one search seed, about 1 for the baseline; None if there is no result."""
        losses: list[float] | None = self._ask({"loss": [genome, seed]})
        return losses

    def loss(self, genome: Genome, seed: int) -> float | None:
        """The first of them."""
        losses = self.losses(genome, seed)
        return losses[0] if losses else None

    def search(self) -> list[tuple[int, list[Genome]]]:
        """HMS's best candidate, or its front, after each generation, with the trials so far."""
        return [
            (trials, [{int(gene): at for gene, at in genome.items()} for genome in best])
            for trials, best in self._ask("search")
        ]

    def fresh_losses(self, genome: Genome) -> list[float]:
        """The objectives on fresh seeds, without any prices."""
        return list(self._ask({"judge": genome})[1])

    def judge(self, genome: Genome) -> dict[str, float]:
        """The figures on fresh seeds."""
        figures, _, is_feasible = self._ask({"judge": genome})
        return {
            "error_rate": figures["error_rate"],
            "replica_seconds": figures["replica_seconds"],
            "changes": len(genome),
            "feasible": int(is_feasible),
        }

    def _ask(self, request: object) -> Any:
        assert self._process.stdin
        self._process.stdin.write(json.dumps(request).encode() + b"\n")
        self._process.stdin.flush()
        return self._read()

    def _read(self) -> Any:
        assert self._process.stdout
        return json.loads(self._process.stdout.readline())
