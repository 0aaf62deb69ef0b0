"""Predicted beside real figures, and the verdict, as Markdown and JSON."""

from dataclasses import asdict, dataclass, replace
from typing import Any

from system import Fault, System
from testbed import LATENESS_MAX, Outcome

VERSIONS = ("original", "patched")
RISE_MAX = 0.03
"""A patch does harm if it raises the error rate under a fault by more."""
COLLAPSED = 0.5
RECOVERED = 0.1
"""Error rates at the end of a run."""


@dataclass(frozen=True)
class Advice:
    """What HMS says. Without a patch, `verdict` says why."""

    verdict: str
    patch: str = ""
    gains: list[float] | None = None
    """The range that it states for the share by which errors fall."""


@dataclass(frozen=True)
class Prediction:
    """Shares of the users' requests."""

    error_rate: float
    duplicate_writes: float


@dataclass(frozen=True)
class Row:
    """One run of a configuration under one fault."""

    version: str
    fault: Fault
    predicted: Prediction
    real: Outcome

    def is_within_tolerance(self) -> bool:
        real = self.real.failed / self.real.requests
        return abs(self.predicted.error_rate - real) <= max(0.03, 0.25 * real)


@dataclass(frozen=True)
class Result:
    """Of one proxy and seed. Without a patch there are no rows."""

    proxy: str
    system: System
    advice: Advice
    rows: list[Row]

    def totals(self, count: str) -> list[int]:
        """A count of `Outcome` over all faults, for each version."""
        return [
            sum(getattr(row.real, count) for row in self.rows if row.version == version)
            for version in VERSIONS
        ]

    def gain(self) -> float:
        """The share by which fewer requests fail."""
        before, after = self.totals("failed")
        return (before - after) / max(before, 1)

    def worst_rise(self) -> float:
        """The greatest rise of the error rate under one fault, over all its runs."""
        rises = []
        for fault in {row.fault for row in self.rows}:
            part = replace(self, rows=[row for row in self.rows if row.fault == fault])
            before, after = part.totals("failed")
            rises.append((after - before) / part.totals("requests")[0])
        return max(rises, default=0)

    def collapses(self) -> int:
        """The pairs of runs in which only the original recovers."""
        sides = (
            [row.real.late_error_rate for row in self.rows if row.version == version]
            for version in VERSIONS
        )
        return sum(old < RECOVERED and new > COLLAPSED for old, new in zip(*sides, strict=True))

    def is_met(self) -> bool:
        """Whether the patched system fails fewer requests, and suffers no harm."""
        duplicates = map(self.totals, ("written_twice", "charged_twice"))
        repeats_writes = any(patched > original for original, patched in duplicates)
        is_harmed = repeats_writes or self.collapses() > 0 or self.worst_rise() > RISE_MAX
        return self.gain() > 0 and not is_harmed

    def within_tolerance(self) -> int:
        return sum(row.is_within_tolerance() for row in self.rows)

    def to_json(self) -> dict[str, Any]:
        return asdict(self) | {
            "met": self.is_met(),
            "gain": self.gain(),
            "worst_rise": self.worst_rise(),
            "collapses": self.collapses(),
            "within_tolerance": self.within_tolerance(),
        }


def table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(cells)} |" for cells in (header, ["---"] * len(header), *rows))


def details(result: Result) -> str:
    system = result.system
    tiers = ", ".join(f"`{it.name}` {it.replicas} × {it.workers}" for it in system.tiers)
    head = f"## {result.proxy}, seed {system.seed}\n\nReplicas × workers: {tiers}. "
    head += f"{system.rate} requests/s, of which {100 * system.writes:.0f} % write.\n\n"
    if not result.advice.patch:
        return f"{head}HMS recommends nothing: {result.advice.verdict}\n"
    rows = []
    for row in result.rows:
        percent = 100 / row.real.requests
        errors = f"{100 * row.predicted.error_rate:.1f} / {percent * row.real.failed:.1f}"
        marked = errors if row.is_within_tolerance() else f"**{errors}**"
        twice = (
            f"{100 * row.predicted.duplicate_writes:.1f} / {percent * row.real.written_twice:.1f}"
        )
        charged = f"{percent * row.real.charged_twice:.1f}"
        rows.append([str(row.fault), row.version, marked, twice, charged])
    header = ["fault", "configuration", "error rate", "writes executed twice", "real, at `ledger`"]
    return (
        f"{head}```diff\n{result.advice.patch}```\n\n"
        f"Predicted / real, in % of the requests; misses are bold:\n\n{table(header, rows)}\n"
    )


def summary_cells(result: Result) -> list[str]:
    if not result.advice.patch:
        return ["no patch", *[""] * 7, "missed"]
    requests, _ = result.totals("requests")
    predicted = [
        sum(it.predicted.error_rate * it.real.requests for it in result.rows if it.version == name)
        for name in VERSIONS
    ]
    return [
        " → ".join(f"{100 * failed / requests:.1f}" for failed in predicted),
        " → ".join(f"{100 * failed / requests:.1f}" for failed in result.totals("failed")),
        f"{-100 * result.gain():+.0f}",
        " to ".join(f"{-100 * gain:+.0f}" for gain in result.advice.gains or ()),
        f"{100 * result.worst_rise():+.1f}",
        str(result.collapses()),
        " → ".join(map(str, result.totals("written_twice"))),
        f"{result.within_tolerance()} of {len(result.rows)}",
        "met" if result.is_met() else "missed",
    ]


def summary(results: list[Result]) -> str:
    header = ["system", "seed", "predicted errors, %", "real errors, %"]
    header += ["real change, %", "stated range, %", "worst fault, points", "new collapses"]
    header += ["real writes executed twice", "within tolerance", "target"]
    rows = [[it.proxy, str(it.system.seed), *summary_cells(it)] for it in results]
    return (
        f"## Original → patched, over all faults\n\n{table(header, rows)}\n\n"
        "Target (fewer failed requests, and no harm): "
        f"met in {sum(it.is_met() for it in results)} of {len(results)}. "
        f"The real errors fall by a fifth in {sum(it.gain() >= 0.2 for it in results)}, "
        f"and by half in {sum(it.gain() >= 0.5 for it in results)}. "
        f"{sum(it.within_tolerance() for it in results)} of {sum(len(it.rows) for it in results)} "
        "predicted error rates are within 3 points or 25 % of the real ones.\n"
    ) + "".join(
        f"\n**The machine was too busy to measure {it.proxy}, seed {it.system.seed}, reliably.**\n"
        for it in results
        if any(row.real.lateness > LATENESS_MAX for row in it.rows)
    )
