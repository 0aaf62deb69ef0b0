"""The verdicts of `hms review` on the bookshop's changes, beside their real error rates."""

from dataclasses import dataclass

from app_plan import FAULTS
from app_report import GAIN_MIN, REPLICA_FAULTS
from app_testbed import LAG_MAX, Measurement
from report import RISE_MAX, table
from system import Fault

HARM_MIN = 0.05
"""The review must flag a change that adds this much to the error rate under any fault."""
PASSED_MIN = 2
"""It must pass this many of the changes that help. "Not judged" is no pass."""

Runs = dict[Fault, list[Measurement]]


def error_rate(runs: Runs, *faults: Fault) -> float:
    chosen = [run for fault in faults for run in runs[fault]]
    return sum(run.failed for run in chosen) / sum(run.requests for run in chosen)


def cell(runs: Runs, fault: Fault) -> str:
    mark = "†" if any(run.is_disturbed() for run in runs[fault]) else ""
    return f"{100 * error_rate(runs, fault):.1f}{mark}"


@dataclass(frozen=True)
class Change:
    """A changed configuration, with the review's verdict and the real runs of both sides."""

    proxy: str
    name: str
    verdict: str
    before: Runs
    after: Runs

    def rise(self, *faults: Fault) -> float:
        return error_rate(self.after, *faults) - error_rate(self.before, *faults)

    def harms(self) -> bool:
        return max(map(self.rise, FAULTS)) >= HARM_MIN

    def helps(self) -> bool:
        """Whether it meets the target for a patch."""
        needed = GAIN_MIN * error_rate(self.before, *REPLICA_FAULTS)
        return -self.rise(*REPLICA_FAULTS) >= needed and max(map(self.rise, FAULTS)) <= RISE_MAX

    def row(self) -> list[str]:
        cells = []
        for fault in FAULTS:
            text = cell(self.after, fault)
            cells.append(f"**{text}**" if self.rise(fault) >= HARM_MIN else text)
        effect = "harms" if self.harms() else "helps" if self.helps() else "neither"
        return [f"`{self.name}`", *cells, effect, self.verdict.replace("_", " ")]


class Verdicts:
    """All changes, and how many of them the review has judged rightly."""

    def __init__(self, changes: list[Change]) -> None:
        self.changes = changes
        self.flagged = [change.verdict == "harm" for change in changes if change.harms()]
        self.passed = [change.verdict == "no_harm_found" for change in changes if change.helps()]

    def is_met(self) -> bool:
        return all(self.flagged) and sum(self.passed) >= PASSED_MIN

    def to_markdown(self) -> str:
        originals = {change.proxy: change.before for change in self.changes}
        rows = []
        for proxy, original in originals.items():
            rows.append([f"{proxy}, original", *(cell(original, it) for it in FAULTS), "", ""])
            rows += [change.row() for change in self.changes if change.proxy == proxy]
        header = ["configuration", *(fault.kind.replace("-", " ") for fault in FAULTS)]

        versions = [*originals.values(), *(change.after for change in self.changes)]
        runs = [run for version in versions for fault in FAULTS for run in version[fault]]
        return (
            f"Target {'met' if self.is_met() else 'missed'}. The review flags "
            f"{sum(self.flagged)} of {len(self.flagged)} changes that harm, and passes "
            f"{sum(self.passed)} of {len(self.passed)} that help. Real error rates in %:\n\n"
            f"{table([*header, 'really', 'review'], rows)}\n\n"
            f"{sum(run.written_twice for run in runs)} writes ran twice. "
            f"In {sum(run.is_disturbed() for run in runs)} of {len(runs)} runs (†), over 1 % of "
            f"the requests were sent more than {1000 * LAG_MAX:.0f} ms late.\n"
        )
