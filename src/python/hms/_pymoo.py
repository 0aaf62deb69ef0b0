"""The adapter for pymoo, which is imported only when it is asked for."""

from collections.abc import Callable
from typing import Any

import numpy
from pymoo.core.problem import Problem

from hms.optimizer import Score


class PymooProblem(Problem):  # type: ignore[misc]
    """Evaluates a whole population at a time."""

    def __init__(self, score: Callable[[Any], list[Score]], genes: int, objectives: int, constraints: int) -> None:
        super().__init__(n_var=genes, n_obj=objectives, n_ieq_constr=constraints, xl=0.0, xu=1.0)
        self._score = score

    def _evaluate(self, x: Any, out: dict[str, Any], *args: Any, **kwargs: Any) -> None:
        scores = self._score(x)
        out["F"] = numpy.array([score.objectives for score in scores])
        if self.n_ieq_constr:
            out["G"] = numpy.array([score.constraints for score in scores])
