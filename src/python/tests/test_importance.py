"""The importance of a sampled sweep's settings agrees with SALib on the same sample."""

import json
from pathlib import Path

import numpy as np
import pytest
from conftest import command
from SALib.analyze import delta, sobol

NAMES = ["a", "b", "c", "d"]
SCRIPT = """
const value = figure("A function with curves, a kink and an interaction.", "lower");
fn admit(request) {
    record(value, abs(4.0 * a - 2.0) * (1.0 + 2.0 * b) + 3.0 * c * c + 0.1 * d);
    true
}
"""
CAMPAIGN = """version = 1
stack = "known.toml"
replicates = 1
objectives = ["script.value"]
sample = { points = 3072, method = "METHOD" }

[set]
"scenario.run" = { duration = "3s", warmup = "0s", running = true }
"scenario.cluster" = { nodes = 1 }
"scenario.service" = [{ name = "api" }]
"scenario.load" = [{ service = "api", arrivals = "20/s" }]

[axes]
"""


@pytest.mark.parametrize("method", ["sobol", "latin"])
def test_the_effects_are_those_of_salib(method: str) -> None:
    parameters = "".join(f'const {name} = parameter(0.5, 0.0, 1.0, "A value.");\n' for name in NAMES)
    Path("known.rhai").write_text(parameters + SCRIPT)
    Path("known.toml").write_text('script.file = "known.rhai"')
    axes = "".join(f'"stack.script.{name}" = {{ low = 0.0, high = 1.0 }}\n' for name in NAMES)
    Path("study.toml").write_text(CAMPAIGN.replace("METHOD", method) + axes)
    swept = json.loads(command("sweep study.toml --json"))

    rows = swept["configurations"]
    points = np.array([[row["settings"][f"stack.script.{name}"] for name in NAMES] for row in rows])
    values = np.array([row["objectives"]["script.value"]["mean"] for row in rows])
    problem = {"num_vars": len(NAMES), "names": NAMES, "bounds": [[0, 1]] * len(NAMES)}
    of_blocks = sobol.analyze(problem, values, calc_second_order=False, seed=1)
    is_independent = np.isin(np.arange(len(rows)) % (len(NAMES) + 2), [0, len(NAMES) + 1])

    found = {row["setting"][-1]: row for row in swept["importance"]["script.value"]}
    for at, name in enumerate(NAMES):
        first_order, total = found[name]["first_order"], found[name]["total"]
        assert total["estimate"] == pytest.approx(of_blocks["ST"][at], abs=1e-6)
        assert total["high"] - total["estimate"] == pytest.approx(of_blocks["ST_conf"][at], rel=0.6, abs=0.03)
        assert first_order["estimate"] == pytest.approx(of_blocks["S1"][at], abs=of_blocks["S1_conf"][at] + 0.02)

        classes = np.linspace(0, is_independent.sum(), 16)
        given = delta.sobol_first(values[is_independent], points[is_independent, at], classes)
        assert first_order["estimate"] == pytest.approx(given, abs=0.02)
