"""The bookshop's predicted and real error rates, and the verdict."""

from dataclasses import asdict, dataclass
from typing import Any

from app_plan import FAULTS
from app_testbed import LAG_MAX, Measurement
from report import RISE_MAX, Advice, Prediction, table
from system import Fault

GAIN_MIN = 0.2
"""The share by which a patch must lower the errors of the replica faults."""
REPLICA_FAULTS = tuple(fault for fault in FAULTS if fault.kind in ("down", "hang", "cut-off"))


@dataclass(frozen=True)
class Run:
    """One run of a configuration under one fault."""

    version: str
    fault: Fault
    predicted: Prediction
    real: Measurement


def real_rate(runs: list[Run]) -> float:
    return sum(run.real.failed for run in runs) / sum(run.real.requests for run in runs)


def predicted_rate(runs: list[Run]) -> float:
    failed = sum(run.predicted.error_rate * run.real.requests for run in runs)
    return failed / sum(run.real.requests for run in runs)


def each_rate(runs: list[Run]) -> str:
    rates = (
        f"{100 * real_rate([run]):.1f}{'†' if run.real.is_disturbed() else ''}" for run in runs
    )
    return f"{', '.join(rates)} ({100 * predicted_rate(runs):.1f})"


def pooled_rate(runs: list[Run]) -> str:
    return f"{100 * real_rate(runs):.1f} ({100 * predicted_rate(runs):.1f})"


@dataclass(frozen=True)
class Comparison:
    """All runs behind one proxy. Without a patch, no run has the version `patched`."""

    proxy: str
    advice: Advice
    runs: list[Run]

    def select(self, version: str, *faults: Fault) -> list[Run]:
        return [run for run in self.runs if run.version == version and run.fault in faults]

    def rise(self, *faults: Fault) -> float:
        before = real_rate(self.select("original", *faults))
        return real_rate(self.select("patched", *faults)) - before

    def replica_gain(self) -> float:
        before = real_rate(self.select("original", *REPLICA_FAULTS))
        return -self.rise(*REPLICA_FAULTS) / before if before else 0

    def is_met(self) -> bool:
        if not self.advice.patch:
            return False
        return max(map(self.rise, FAULTS)) <= RISE_MAX and self.replica_gain() >= GAIN_MIN

    def verdict(self) -> str:
        if not self.advice.patch:
            return f"Target missed. HMS recommends nothing: {self.advice.verdict}"
        worst = max(FAULTS, key=self.rise)
        return (
            f"Target {'met' if self.is_met() else 'missed'}. The patch changes the errors of the "
            f"replica faults by {-100 * self.replica_gain():+.0f} %, and the error rate of its "
            f"worst fault ({worst}) by {100 * self.rise(worst):+.1f} points."
            f"\n\n```diff\n{self.advice.patch}```"
        )

    def column(self, version: str) -> list[str]:
        runs = self.select(version, *FAULTS)
        return [
            version.replace("_", " "),
            *(each_rate(self.select(version, fault)) for fault in FAULTS),
            pooled_rate(self.select(version, *REPLICA_FAULTS)),
            pooled_rate(runs),
            str(sum(run.real.written_twice for run in runs)),
        ]

    def to_markdown(self) -> str:
        labels = ["fault", *map(str, FAULTS), "replica faults", "all faults"]
        labels.append("number of writes executed twice")
        versions = dict.fromkeys(run.version for run in self.runs)
        header, *rows = map(list, zip(labels, *map(self.column, versions), strict=True))
        text = (
            f"## The bookshop behind {self.proxy}\n\n{self.verdict()}\n\n"
            f"Real error rates in %, with the prediction in brackets:\n\n{table(header, rows)}\n"
        )
        if any(run.real.is_disturbed() for run in self.runs):
            text += (
                f"\n† The machine was busy: over 1 % of the requests were sent {1000 * LAG_MAX:.0f} "
                "ms late or more. Run the command again to repeat such runs.\n"
            )
        return text

    def to_json(self) -> dict[str, Any]:
        return asdict(self) | {"met": self.is_met()}
