"""Many trials: sweeps, searches, and plans for many machines."""

import warnings
from collections.abc import Sequence
from typing import NamedTuple

from hms import _native
from hms._arguments import Location, as_seed, threads, whole
from hms.runs import Run
from hms.tables import Results


class SliceReport(NamedTuple):
    """Batches that were stored, batches that were equal to stored ones, their trials, and those that failed."""

    stored: int
    confirmed: int
    trials: int
    failed: int


class Plan:
    """A frozen campaign in a folder or at s3://BUCKET/PREFIX; `hms.plan` makes one.

    Attributes:
        id: Digest of everything that decides its results.
        trials: Number of trials.
        batches: Number of batches, which are run and stored as a whole.
        estimated_seconds: Rough time for all trials on one core.
    """

    def __init__(self, location: Location) -> None:
        self._native = _native.PlanFolder(location)
        self.id, self.trials, self.batches, self.estimated_seconds = self._native.identity()

    def __repr__(self) -> str:
        return f"<hms.Plan {self.id}, {self.trials} trials in {self.batches} batches>"

    def missing(self) -> list[int]:
        """The batches that are not stored yet."""
        return self._native.missing()

    def trial(self, number: int) -> Run:
        """Run one trial alone, with all its tables. Nothing is stored."""
        return Run(self._native.trial(whole("number", number, 0, self.trials - 1)))

    def run(self, slice: str = "1/1", *, jobs: int = 0, audit: bool = False) -> SliceReport:
        """Run the missing batches of a slice on `jobs` threads (0: one per core).

        With `audit` the stored ones are run instead, and ConflictError is raised if a result differs.
        """
        return SliceReport(*self._native.run(slice, threads(jobs), audit))

    def merge(self, out: Location) -> Results:
        """Write the tables of the sweep. Raises IncompleteError while batches are missing."""
        self._native.merge(out)
        return Results(out)


def plan(campaign: Location, out: Location, *, batch: int | None = None) -> Plan:
    """Freeze a campaign file or a built-in campaign at `out`, as `hms plan` does, with `batch` trials in a batch."""
    _native.PlanFolder.create(campaign, out, None if batch is None else whole("batch", batch, 1, 10_000))
    return Plan(out)


def sweep(campaign: Location, out: Location, *, jobs: int = 0) -> Results:
    """Run `hms sweep` on a campaign file or a built-in campaign. Trials that `out` has are not run again."""
    warning = _native.sweep(campaign, out, threads(jobs))
    if warning is not None:
        # Trials have failed, but the results are complete all the same.
        warnings.warn(warning, stacklevel=2)
    return Results(out)


def evolve(
    campaign: Location,
    out: Location,
    *,
    stack: Location | None = None,
    objectives: str | Sequence[str] = (),
    genes: str | Sequence[str] = (),
    algorithm: str | None = None,
    trials: int | None = None,
    seed: int | None = None,
    jobs: int = 0,
) -> Results:
    """Run `hms evolve` on a scenario or an optimization campaign, with its report. A search in `out` is continued.

    The keywords are the command's flags; `stack` is `--from`. Several objectives give a Pareto front, the table `front`.
    """
    asked: dict[str, object] = {
        "stack": stack,
        "objectives": [objectives] if isinstance(objectives, str) else list(objectives),
        "genes": genes.split(",") if isinstance(genes, str) else list(genes),
        "algorithm": algorithm,
        "trials": None if trials is None else whole("trials", trials, 1, 1_000_000),
        "seed": None if seed is None else as_seed(seed),
    }
    _native.evolve(campaign, out, threads(jobs), asked)
    return Results(out)


def confirm(folder: Location, point: int, *, jobs: int = 0) -> Results:
    """Confirm a point of a finished search's front on held-out seeds, and make it the result that is run and exported."""
    _native.confirm(folder, whole("point", point, 1, 1_000), threads(jobs))
    return Results(folder)
