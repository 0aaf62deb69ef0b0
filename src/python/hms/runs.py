"""Single trials."""

from pathlib import Path
from typing import Literal

from hms import _native
from hms._arguments import Location, Settings, as_seed, overrides
from hms.errors import InputError
from hms.tables import Results, Table


class Picture:
    """A chart of `hms plot`. A notebook shows it."""

    def __init__(self, run: _native.Run, kind: str) -> None:
        self._run, self._kind = run, kind
        self._svg = run.plot(kind, "svg").decode()

    def _repr_svg_(self) -> str:
        return self._svg

    def save(self, path: Location) -> None:
        """Write it to a file whose name ends in .svg, .png or .pdf."""
        Path(path).write_bytes(self._run.plot(self._kind, Path(path).suffix[1:].lower()))


class Run:
    """The results of a trial.

    Attributes:
        name: Name of the scenario.
        seed: Seed of every random draw.
        run_id: Digest of scenario, stack and seed.
        trace_hash: Hash over every event; equal runs have equal hashes on any machine.
        events: Number of events.
        objectives: Every objective by name, with times in seconds; None where there was nothing to measure.
        figures: Those of a script, such as "script.utility", and those of each of several loads.
    """

    def __init__(self, native: _native.Run, *, replayable: bool = True) -> None:
        self._native, self._replayable = native, replayable
        self.name, self.seed, self.run_id, self.trace_hash, self.events = native.identity()
        self.objectives = dict(native.objectives())
        self.figures = native.figures()

    def __repr__(self) -> str:
        return f"<hms.Run {self.name!r}, seed {self.seed}, {self.events} events, hash {self.trace_hash}>"

    def table(
        self,
        name: Literal[
            "runs",
            "loads",
            "latencies",
            "incidents",
            "series",
            "events",
            "reasons",
            "slos",
            "outages",
            "alerts",
            "changes",
            "control",
            "figures",
        ],
    ) -> Table:
        """One of its tables."""
        return Table(self._native.table(name))

    def plot(self, kind: Literal["timeline", "goodput", "latency", "learning", "control"] = "timeline") -> Picture:
        """One of the charts of `hms plot`."""
        return Picture(self._native, kind)

    def save(self, folder: Location) -> Results:
        """Write the folder that `hms run --out` writes. The results of another run are not replaced."""
        if not self._replayable:
            raise InputError("a folder does not hold the actions of an Env, so it could not be replayed: keep its tables instead")
        self._native.save(folder)
        return Results(folder)


def run(
    scenario: Location,
    *,
    stack: Location | None = None,
    seed: int | str = 1,
    set: Settings | None = None,
    trace: Literal["changes", "full"] = "changes",
) -> Run:
    """Simulate a scenario, as `hms run` does. Other threads go on meanwhile, so a thread pool uses all cores.

    Args:
        scenario: A file, or the name of a built-in scenario.
        stack: A stack file, a built-in name, or the folder of a search; by default the one that the scenario names.
        seed: Seed of every random draw.
        set: Values to change, such as `{"run.duration": "10min", "stack.breaker.enabled": False}`. None removes one.
        trace: "full" also records every message.

    Raises:
        InputError: A file or value is wrong.
        HmsError: The run has used up its budget of events or memory.
    """
    return Run(_native.Inputs(scenario, stack, overrides(set), trace).run(as_seed(seed)))
