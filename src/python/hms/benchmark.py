"""The problems of the search benchmark, for any optimizer. `hms bench search` runs ours on them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from hms import _native
from hms._arguments import as_seed, whole

#: For each changed gene, by its position in `Benchmark.genes`, the position of its value. The baseline is {}.
Changes = Mapping[int, int]


class Value(NamedTuple):
    """A value in words, and as a number if it is one. Times are in seconds."""

    text: str
    number: float | None


class Gene(NamedTuple):
    """One setting in one place, with the baseline's value and the others that it may take, numbers in ascending order."""

    name: str
    baseline: Value
    values: list[Value]


class Measurement(NamedTuple):
    """The loss is 1 for the baseline and lower for a gain. The violation is 0 if the limits hold."""

    loss: float
    violation: float


class Judgement(NamedTuple):
    """The objective on fresh seeds, and the baseline's. The loss is their ratio, but at least 1 unless the limits hold."""

    loss: float
    value: float
    baseline: float
    feasible: bool
    changes: int


class Answer(NamedTuple):
    """What is recommended in the end, on fresh seeds. The loss is at least 1 if it does `harm` there.

    `trials_used` counts those of `measure`, of the gate and of the verdict. `advice` has the changes in words.
    """

    loss: float
    value: float
    baseline: float
    feasible: bool
    changes: int
    harm: str | None
    trials_used: int
    advice: str


class Benchmark:
    """One of `Benchmark.problems()`, with the search seeds of one repetition. The stored runs have the seeds 1001 to 1003.

    Attributes:
        genes: What a candidate may change.
        budget: The trials that a method may take with `measure`. With `trials=None`, it is the default of `hms evolve`.
        cases: The number of search seeds.
        usual_cases: How many of them a leader of HMS's own search has run at least.
    """

    def __init__(self, problem: str, seed: int = 1001, *, trials: int | None = 400) -> None:
        budget = None if trials is None else whole("trials", trials, 1, 1_000_000)
        self._native = _native.Benchmark(problem, as_seed(seed), budget)
        self.budget = self._native.budget()
        self._name = problem
        self.genes = [
            Gene(name, Value(*baseline), [Value(*value) for value in values]) for name, baseline, values in self._native.genes()
        ]
        self.cases, self.usual_cases = self._native.cases()

    def __repr__(self) -> str:
        return f"<hms.Benchmark {self._name} of {len(self.genes)} genes, after {self.trials} trials>"

    @staticmethod
    def problems() -> list[str]:
        """The names of the problems."""
        return _native.Benchmark.problems()

    @property
    def trials(self) -> int:
        """The trials that `measure` has taken, those of the baseline included. None counts twice."""
        return self._native.trials()

    def is_valid(self, changes: Changes) -> bool:
        """Whether the values go together, and are safe for writes and traced requests. That takes no trial."""
        return self._native.is_valid(_positions(changes))

    def repair(self, changes: Changes) -> dict[int, int]:
        """The changes without each that is not valid beside the earlier ones."""
        if self.is_valid(changes):
            return dict(changes)
        kept: dict[int, int] = {}
        for gene, value in changes.items():
            if self.is_valid({**kept, gene: value}):
                kept[gene] = value
        return kept

    def measure(
        self, changes: Changes, cases: Iterable[int], *, other_conditions: bool = False, priced: bool = False
    ) -> Measurement:
        """Run a candidate and the baseline in some cases, numbered from 0.

        With `other_conditions` the limits also have to hold without the scenario's faults, as they do in `judge`,
        and the candidate has to pass the hazards that `gate` has found. If it is `priced`, the loss includes the
        prices of its changes and of what it uses, as in HMS's own search.
        """
        numbers = [whole("case", case) for case in cases]
        loss, price, violation = self._native.measure(_positions(changes), numbers, other_conditions)
        return Measurement(loss + price if priced else loss, violation)

    def gate(self, changes: Changes) -> dict[int, int]:
        """Check the best candidate so far for harm, as `hms evolve` does once, halfway. Return it, or else its repair.

        That takes none of the `budget`, and neither do the hazards in `measure`.
        """
        return self._native.gate(_positions(changes))

    def judge(self, changes: Changes) -> Judgement:
        """Run a result on the fresh seeds, which are the same for all methods. Do not choose among candidates by it."""
        return Judgement(*self._native.judge(_positions(changes)), len(changes))

    def answer(self, changes: Changes) -> Answer:
        """Polish, repair and confirm a method's best candidate as `hms evolve` does, and judge what is then recommended."""
        judged, details = self._native.answer(_positions(changes))
        return Answer(*judged, *details)


def _positions(changes: Changes) -> dict[int, int]:
    return {whole("gene", gene): whole("value", value) for gene, value in changes.items()}
