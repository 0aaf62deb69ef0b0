"""Trials and their tables."""

import _thread
import ast
import inspect
import os
import signal
import subprocess
import threading
from datetime import timedelta
from pathlib import Path
from typing import Any

import duckdb
import numpy as np
import polars as pl
import pyarrow as pa
import pytest
from conftest import command, files

import hms


def test_module_wheel_and_program_write_the_same_bytes() -> None:
    settings = {
        "run.duration": timedelta(seconds=13),
        "stack.breaker.enabled": False,
        "cluster.nodes": np.int64(4),
        "fault[1]": None,
    }
    hms.run("small.toml", seed=7, stack="envoy", set=settings | {"run.duration": "13s"}).save("module")
    line = "run small.toml --seed 7 --stack envoy --set run.duration=13s --set stack.breaker.enabled=false"
    line += " --set cluster.nodes=4 --set fault[1]= --out"
    command(f"{line} wheel")
    assert files("module") == files("wheel")
    same = hms.run("small.toml", seed=7, stack="envoy", set=settings)
    assert same.table("runs").to_polars().equals(hms.Results("wheel").table("runs").to_polars())
    subprocess.run([os.environ["HMS_COMMAND"], *line.split(), "program"], check=True)
    assert files("module") == files("program")


def test_four_libraries_read_a_table_and_buffers_are_shared() -> None:
    run = hms.run("small.toml")
    series = run.table("series")
    stored = pl.read_parquet(run.save("out").folder / "series.parquet")
    assert series.to_polars().equals(stored)
    assert series.to_arrow().sort_by("run_id").to_pylist() == stored.to_dicts()
    assert duckdb.sql("select sum(started) from series").fetchall() == [(series.to_pandas()["started"].sum(),)]
    in_arrow, in_polars = pa.table(series)["time_s"].chunk(0), series.to_polars()["time_s"].to_numpy(allow_copy=False)
    assert in_arrow.buffers()[1].address == in_polars.ctypes.data
    assert run.table("slos").to_polars().height == 0


def test_another_thread_runs_meanwhile_and_can_interrupt() -> None:
    # A process that a shell starts in the background ignores the signal.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Timer(0.5, _thread.interrupt_main).start()
    with pytest.raises(KeyboardInterrupt):
        hms.run("small.toml", set={"run.duration": "5d"})


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        ({"scenario": "quikstart"}, "did you mean `quickstart`"),
        ({"seed": -1}, "seed is -1"),
        ({"trace": "all"}, "changes, full"),
        ({"set": {"run.durration": "1s"}}, "duration"),
        ({"set": {"run.duration": object()}}, "expected text"),
    ],
)
def test_wrong_input_is_explained(arguments: dict[str, Any], told: str) -> None:
    with pytest.raises(hms.InputError, match=told):
        hms.run(**{"scenario": "small.toml"} | arguments)


def test_text_stays_text() -> None:
    name = 'a" = 1 \\ [ü] # $x$'
    assert hms.run("small.toml", set={"fault[0].name": name}).table("incidents").to_polars()["name"][0] == name


def test_other_results_are_not_replaced() -> None:
    hms.run("small.toml").save("out")
    with pytest.raises(hms.InputError, match="other results"):
        hms.run("small.toml", seed=2).save("out")


def test_the_stub_names_what_the_native_module_has() -> None:
    def compare(declared: ast.Module | ast.ClassDef, real: object) -> None:
        nodes = {node.name: node for node in declared.body if isinstance(node, ast.ClassDef | ast.FunctionDef)}
        assert set(nodes) - {"__new__"} == {name for name in dir(real) if not name.startswith("_")}
        for name, node in nodes.items():
            if isinstance(node, ast.ClassDef):
                compare(node, getattr(real, name))
            else:
                parameters = inspect.signature(real if name == "__new__" else getattr(real, name)).parameters
                assert [argument.arg for argument in node.args.args if argument.arg != "cls"] == list(parameters)

    compare(ast.parse(Path(hms.__file__).with_name("_native.pyi").read_text()), hms._native)


def test_a_seed_may_be_its_digits_as_text() -> None:
    assert hms.run("small.toml", seed="16153448157156476413").seed == 16153448157156476413
    with pytest.raises(hms.InputError, match="seed is"):
        hms.run("small.toml", seed="1.6e19")
