"""A real Ray on the loopback address."""

import os
import secrets
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest
import ray
from conftest import command, files

import hms
from hms import cluster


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


def test_a_search_on_ray_gives_the_same_bytes_although_a_worker_is_killed() -> None:
    command("init balancer")
    search = "evolve small.toml --from istio --set stack.script.file=balancer.rhai --trials 100 --out"
    command(f"{search} here")
    line = [sys.executable, "-m", "hms", *f"{search} there --engine ray --jobs 2".split()]
    with subprocess.Popen(line, stdout=subprocess.PIPE) as process:
        killed = False
        while not killed:
            assert process.poll() is None, "the search ended before a worker was killed"
            # The first generation has ended, so the workers are at work.
            if Path("there/best/so-far.toml").exists():
                killed = kill_a_busy_worker(process.pid)
            time.sleep(0.005)
        process.communicate(timeout=300)
    assert process.returncode == 0
    here, there = files("here"), files("there")
    # The log has the trials in the order in which they ended.
    assert len(here.pop(Path("cells.bin"))) == len(there.pop(Path("cells.bin")))
    assert here.pop(Path("started.txt")) <= there.pop(Path("started.txt"))
    assert here == there


def kill_a_busy_worker(parent: int) -> bool:
    # Ray brings this package with it.
    import psutil

    for child in psutil.Process(parent).children(recursive=True):
        try:
            if "".join(child.cmdline()).startswith("ray::_call"):
                child.kill()
                return True
        except psutil.NoSuchProcess:
            continue
    return False


def test_an_unreachable_ray_is_reported_before_a_stored_search_is_touched() -> None:
    search = "evolve small.toml --from istio --trials 1 --no-stress --out stored"
    command(search)
    before = files("stored")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        message = command(f"{search} --fresh --engine ray --address 127.0.0.1:{closed.getsockname()[1]}", 2)
    assert "cannot reach Ray" in message
    assert files("stored") == before


def test_the_address_of_a_dashboard_is_refused() -> None:
    message = command("evolve small.toml --from istio --engine ray --address http://127.0.0.1:8265", 2)
    assert "dashboard" in message
    assert "ray://127.0.0.1:10001" in message


def test_a_process_starts_one_cluster_after_another() -> None:
    for number in (1, 2):
        with cluster.Cluster(cores=1) as executor:
            assert executor.submit(abs, -number).result() == number


def test_a_cluster_with_another_python_or_token_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAY_USAGE_STATS_ENABLED", "0")
    monkeypatch.setenv("RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER", "0")
    monkeypatch.setenv("RAY_AUTH_TOKEN", secrets.token_hex())
    as_older = "import sys, ray, ray._private.utils as u; u.compute_version_info = lambda: (ray.__version__, '3.8.0')"
    program = f"{as_older}; from hms.__main__ import main; sys.exit(main())"
    with cluster.Cluster(cores=1):
        line = f"evolve small.toml --from istio --engine ray --address {ray.get_runtime_context().gcs_address}"
        ended = subprocess.run([sys.executable, "-c", program, *line.split()], capture_output=True, text=True, check=False)
        monkeypatch.setenv("RAY_AUTH_TOKEN", secrets.token_hex())
        assert "token" in command(line, 2)
    assert ended.returncode == 2, ended.stderr
    assert "Python: 3.8.0" in ended.stderr
    assert "Traceback" not in ended.stderr
