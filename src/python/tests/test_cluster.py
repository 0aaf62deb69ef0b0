"""A real Ray on the loopback address."""

import os
import signal
from pathlib import Path

import pytest
from conftest import command, files

import hms

ray = pytest.importorskip("ray", reason="Ray is not installed")
from hms import cluster  # noqa: E402


def test_killed_workers_searches_and_versions(monkeypatch: pytest.MonkeyPatch) -> None:
    """In one test, since Ray takes seconds to start."""
    plan, alive = hms.plan("grid.toml", "plan", batch=4), Path("alive").absolute()

    def run_and_die_once(text: str, batch: int) -> bytes:
        shard = hms._native.Plan(text).run_batch(batch)
        if batch == 2 and alive.exists():
            alive.unlink()
            os.kill(os.getpid(), signal.SIGKILL)
        return shard

    def search(executor: cluster.Cluster | None) -> list[hms.Score]:
        problem = hms.Problem("search.toml")
        optimizer = hms.Optimizer(problem.bounds, objectives=2, algorithm="nsga2", population=4, budget=12)
        return [score for _, score in optimizer.minimize(problem, executor=executor, window=3)]

    monkeypatch.setattr(cluster, "_run_batch", run_and_die_once)
    with cluster.Cluster(cores=2) as retrying:
        assert [node["NodeManagerAddress"] for node in ray.nodes()] == ["127.0.0.1"]
        alive.touch()
        with pytest.raises(hms.IncompleteError, match="batch 2"):
            cluster.Cluster(retries=0).run(plan)
        alive.touch()
        retrying.run(plan)
        assert not alive.exists()

        assert search(retrying) == search(None)

        monkeypatch.setattr(hms._native, "simulator_version", lambda: "0.0.0")
        with pytest.raises(hms.InputError, match="install the same wheel"):
            cluster.Cluster()
    plan.merge("merged")
    hms.sweep("grid.toml", "plain")
    assert files("merged") == files("plain")


def test_the_command_submits_what_is_missing() -> None:
    plan = hms.plan("grid.toml", "plan", batch=4)
    plan.run("1/2")
    assert "100 %" in command("submit plan --engine ray --jobs 1")
    assert plan.run(audit=True).confirmed == 5
