"""HMS simulates self-healing clusters: deterministic, measured, replayable.

    import hms
    run = hms.run("quickstart", seed=7)
    run.objectives["availability"]
    run.table("incidents").to_polars()

`hms.plots` (matplotlib), `hms.control` (Gymnasium) and `hms.cluster` (Ray) are imported by name.
"""

import atexit

from hms import _native, statistics
from hms._native import simulator_version
from hms.benchmark import Benchmark
from hms.campaigns import Plan, SliceReport, confirm, evolve, plan, sweep
from hms.env import Decision, Env
from hms.errors import ConflictError, HmsError, IncompleteError, InputError
from hms.exports import Export, export
from hms.optimizer import Candidate, Optimizer, Score, hypervolume
from hms.problem import Problem
from hms.reviews import Review, review
from hms.runs import Picture, Run, run
from hms.systems import Import, ModelCheck, check, import_system
from hms.tables import Results, Table

__version__ = simulator_version().partition("+")[0]
__all__ = [
    "Benchmark",
    "Candidate",
    "ConflictError",
    "Decision",
    "Env",
    "Export",
    "HmsError",
    "Import",
    "IncompleteError",
    "InputError",
    "ModelCheck",
    "Optimizer",
    "Picture",
    "Plan",
    "Problem",
    "Results",
    "Review",
    "Run",
    "Score",
    "SliceReport",
    "Table",
    "check",
    "confirm",
    "evolve",
    "export",
    "hypervolume",
    "import_system",
    "plan",
    "review",
    "run",
    "simulator_version",
    "statistics",
    "sweep",
]

atexit.register(_native.clean_up)
