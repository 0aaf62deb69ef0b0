"""The importance of a sampled sweep's settings agrees with SALib on the same sample."""

import json
from pathlib import Path

import numpy as np
import polars as pl
import pytest
from conftest import command
from SALib.analyze import sobol

NAMES = ["a", "b", "c", "d"]
SMOOTH = "record(value, abs(4.0 * a - 2.0) * (1.0 + 2.0 * b) + 3.0 * c * c + 0.1 * d);"
FUNCTIONS = {
    "smooth": SMOOTH,
    "step": "record(value, if a < 0.2 { 3.0 + b } else { 0.5 * c });",
    "with gaps": f"if c + d < 1.7 {{ {SMOOTH} }}",
}
SCRIPT = """
const value = figure("A known function.", "lower");
fn admit(request) { FUNCTION true }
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


@pytest.mark.parametrize(
    ("function", "method"), [("smooth", "sobol"), ("smooth", "latin"), ("step", "sobol"), ("with gaps", "sobol")]
)
def test_the_effects_are_those_of_salib(function: str, method: str) -> None:
    parameters = "".join(f'const {name} = parameter(0.5, 0.0, 1.0, "A value.");\n' for name in NAMES)
    Path("known.rhai").write_text(parameters + SCRIPT.replace("FUNCTION", FUNCTIONS[function]))
    Path("known.toml").write_text('script.file = "known.rhai"')
    axes = "".join(f'"stack.script.{name}" = {{ low = 0.0, high = 1.0 }}\n' for name in NAMES)
    Path("study.toml").write_text(CAMPAIGN.replace("METHOD", method) + axes)
    swept = json.loads(command("sweep study.toml --out out --json"))

    # SALib takes no gaps, so it gets the blocks that have none.
    runs = pl.read_parquet("out/runs.parquet")
    blocks = runs["script.value"].to_numpy().reshape(-1, len(NAMES) + 2)
    missing = np.isnan(blocks).sum()
    assert swept["missing_points"] == {"script.value": missing}
    assert (missing > 0) == (function == "with gaps")
    problem = {"num_vars": len(NAMES), "names": NAMES, "bounds": [[0, 1]] * len(NAMES)}
    salib = sobol.analyze(problem, blocks[~np.isnan(blocks).any(axis=1)].ravel(), calc_second_order=False, seed=1)

    found = {row["setting"]: row for row in swept["importance"]["script.value"]}
    for at, stored in enumerate(pl.read_parquet("out/effects.parquet").rows(named=True)):
        assert (stored["setting"], stored["points_left_out"]) == (f"stack.script.{NAMES[at]}", missing)
        for ours, theirs in [("first_order", "S1"), ("total", "ST")]:
            share = found[stored["setting"]][ours]
            assert [share["estimate"], share["low"], share["high"]] == [stored[ours + end] for end in ("", "_low", "_high")]
            assert share["estimate"] == pytest.approx(np.clip(salib[theirs][at], 0, 1), abs=1e-6)
            half = max(share["high"] - share["estimate"], share["estimate"] - share["low"])
            assert half == pytest.approx(salib[f"{theirs}_conf"][at], rel=0.6, abs=0.03)
