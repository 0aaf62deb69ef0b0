"""Real systems: their import, and the check of a scenario against their traces."""

import json
import os
import warnings
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any

from hms import _native
from hms._arguments import Location, whole
from hms.errors import InputError


class ModelCheck:
    """A scenario beside traces. A notebook shows its plot.

    Attributes:
        verdict: "matches", "differs", "too_few_traces" or "damaged_traces".
        end_to_end: `measured` and `simulated` rate, p50, p95, p99 (in seconds) and errors, and in which it `differs`.
        services: The same for each service, by name.
        calls: `from`, `to`, the `measured` and `simulated` calls for each request, and whether that `differs`.
    """

    def __init__(self, native: _native.ModelCheck) -> None:
        self._native = native
        found = json.loads(native.json())
        self.verdict: str = found["verdict"]
        self.end_to_end: dict[str, Any] = found["end_to_end"]
        self.services: dict[str, dict[str, Any]] = {row["name"]: row for row in found["services"]}
        self.calls: list[dict[str, Any]] = found["calls"]

    def __repr__(self) -> str:
        return f"<hms.ModelCheck: {self._native.sentence()}>"

    def _repr_svg_(self) -> str:
        return self._native.plot("svg").decode()

    def save(self, path: Location) -> None:
        """Write the plot to a file whose name ends in .svg, .png or .pdf."""
        Path(path).write_bytes(self._native.plot(Path(path).suffix[1:].lower()))


@dataclass(frozen=True)
class Import:
    """What `import_system` has written.

    Attributes:
        scenario: The scenario's file.
        stack: The file of its baseline.
        services: The names of its services.
        notes: Each "warning", and what is "measured", "read", "inferred", "assumed", "unknown" and "ignored",
            with `text`, `file`, `line`.
        check: The scenario beside the traces; None without traces.
    """

    scenario: Path
    stack: Path
    services: list[str]
    notes: dict[str, list[dict[str, Any]]]
    check: ModelCheck | None


def import_system(
    *files: Location,
    out: Location,
    sampling: float | None = None,
    clients: int | None = None,
    patience: timedelta | None = None,
    faults: bool = True,
    force: bool = False,
    namespace: str | Iterable[str] = (),
    backends: Mapping[str, str] | None = None,
) -> Import:
    """Build a scenario from traces, manifests and proxy settings, as `hms import` does.

    Args:
        files: Files and folders, which are recognized by their content. Overlays and charts are rendered.
        out: The scenario to write. Its baseline stack is written beside it.
        sampling: The share of all requests that were traced. While that is unknown, a search sets no limit.
        clients: The users of a closed load, each of whom waits for a response. By default the load is open.
        patience: How long users wait; by default 10 s, or three times the slowest traced request.
        faults: Whether the scenario gets episodes of faults.
        force: Replace the scenario and its baseline if they exist.
        namespace: Read only the manifests and traces of this namespace, or of these.
        backends: The traced service of each backend of a proxy, where neither name nor ports show it.

    Raises:
        InputError: A file or value is wrong, there are several environments, or `out` exists. Nothing was written.
    """
    clients = None if clients is None else whole("clients", clients, 1, 1_000_000)
    seconds = None if patience is None else max(patience.total_seconds(), 0.0)
    namespaces = [namespace] if isinstance(namespace, str) else list(namespace)
    pairs = [f"{backend}={service}" for backend, service in (backends or {}).items()]
    text, checked, problem = _native.import_system(list(files), out, force, sampling, clients, seconds, faults, namespaces, pairs)
    if problem is not None:
        warnings.warn(f"the model could not be checked: {problem}", stacklevel=2)
    found = json.loads(text)
    kinds = ("warning", "measured", "read", "inferred", "assumed", "unknown", "ignored")
    notes = {kind: found[kind] for kind in kinds}
    check = None if checked is None else ModelCheck(checked)
    return Import(Path(found["scenario"]), Path(found["stack"]), found["services"], notes, check)


def check(scenario: Location, *, against: Location | Iterable[Location], sampling: float = 1.0) -> ModelCheck:
    """Run a scenario without its faults and compare it with traces, as `hms check --against` does.

    Args:
        scenario: A file, or the name of a built-in scenario.
        against: Files and folders of traces.
        sampling: The share of all requests that were traced.

    Raises:
        InputError: A file or value is wrong. A model that differs raises nothing: see `verdict`.
    """
    traces = [against] if isinstance(against, str | os.PathLike) else list(against)
    if not traces:
        raise InputError("against is empty: name files or folders of traces")
    return ModelCheck(_native.ModelCheck(_native.Inputs(scenario, None, [], "changes"), traces, sampling))
