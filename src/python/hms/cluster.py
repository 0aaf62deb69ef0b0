"""Plans and searches on Ray.

Workers get the plan as text and return the results of a batch, which the driver stores. So they share no files with it.
"""

from __future__ import annotations

import functools
import math
import os
import signal
import site
import socket
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent import futures
from contextlib import ExitStack
from pathlib import Path
from typing import Any, ParamSpec, TypeVar
from unittest import mock
from urllib.parse import urlsplit

from hms import _native
from hms._arguments import optional, whole
from hms.campaigns import Plan
from hms.errors import IncompleteError, InputError

with optional("ray"):
    import ray
    from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

_P = ParamSpec("_P")
_T = TypeVar("_T")
# Batches under way for each core: enough to keep it busy, and for an autoscaler to see demand.
_BATCHES_PER_CORE = 4
# A search has this many trials at most that do not depend on each other.
_TRIALS_AT_ONCE = 64
_CONNECT_SECONDS = 10
_PATIENCE_SECONDS = 60


class Cluster(futures.Executor):
    """Ray as an executor, for use in a `with` block. Every node must have the same simulator; this is checked first.

    Args:
        address: That of a running cluster, or "auto"; by default RAY_ADDRESS. Without either, the connection that this
            process has is used, or Ray is started on the loopback address.
        cores: Cores of a Ray that is started; by default all.
        retries: How often a task is tried again after its worker has died.
    """

    def __init__(self, address: str | None = None, *, cores: int | None = None, retries: int = 3) -> None:
        self._task = ray.remote(num_cpus=1, max_retries=whole("retries", retries, 0, 65_535))(_call)
        self._pending: set[futures.Future[Any]] = set()
        with ExitStack() as cleanup:
            if not ray.is_initialized():
                address = address or os.environ.get("RAY_ADDRESS") or "local"
                if address != "local":
                    _connect(address)
                else:
                    home = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="hms-ray-"))
                    # Ray keeps its token in that home, and remembers it. It must not reach another cluster.
                    tokens = ray._raylet.AuthenticationTokenLoader.instance()
                    tokens.reset_cache()
                    cleanup.callback(tokens.reset_cache)
                    _start(Path(home), None if cores is None else whole("cores", cores, 1, 4096))
                cleanup.callback(ray.shutdown)
            _check_versions()
            self._cleanup = cleanup.pop_all()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.shutdown(wait=error is None)

    def submit(self, fn: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs) -> futures.Future[_T]:
        """Call a function on one core of the cluster. It may be called again if its worker dies."""
        future: futures.Future[_T] = self._task.remote(functools.partial(fn, *args, **kwargs)).future()
        self._pending.add(future)
        future.add_done_callback(self._pending.discard)
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Leave the cluster, and end it if it was started here."""
        if wait and not cancel_futures:
            futures.wait(self._pending.copy())
        self._cleanup.close()

    def run(self, plan: Plan, progress: Callable[[int, int], None] | None = None) -> None:
        """Run the missing batches of a plan, and call `progress(stored, batches)` after each.

        Raises:
            IncompleteError: A batch has used up its retries, or its worker refused it. What was stored is kept.
            ConflictError: Another process has stored other results for a batch.
        """
        text, missing = ray.put(plan._native.text()), plan.missing()[::-1]
        running: dict[Any, int] = {}
        try:
            while missing or running:
                room = _BATCHES_PER_CORE * max(ray.cluster_resources().get("CPU", 0), 1)
                while missing and len(running) < room:
                    batch = missing.pop()
                    running[self._task.remote(_run_batch, text, batch)] = batch
                (ended,), _ = ray.wait(list(running))
                batch = running.pop(ended)
                try:
                    plan._native.commit(batch, ray.get(ended))
                except ray.exceptions.RayError as error:
                    raise IncompleteError(f"batch {batch} was not run: {error}\nSubmit again to run what is missing.") from None
                if progress:
                    progress(plan.batches - len(missing) - len(running), plan.batches)
        finally:
            for task in running:
                ray.cancel(task)


class _Workers:
    """The trials of `hms evolve --engine ray`, which calls `start` and `wait` from `slots` threads."""

    slots = _TRIALS_AT_ONCE

    def __init__(self, address: str | None, cores: int | None) -> None:
        signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            self._cluster = Cluster(address, cores=cores)
        finally:
            # From here on the command handles the signals. Ray would end the process without cleaning up.
            for number in (signal.SIGINT, signal.SIGTERM):
                signal.signal(number, signal.SIG_DFL)
        self._warn_at = time.monotonic() + _PATIENCE_SECONDS

    def start(self, job: str) -> futures.Future[str]:
        return self._cluster.submit(_run_job, job)

    def wait(self, task: futures.Future[str], seconds: float) -> str | None:
        if not futures.wait([task], seconds).done:
            if time.monotonic() > self._warn_at:
                self._warn_at = math.inf
                print("note: no trial has ended yet; `ray status` shows whether a core is free", file=sys.stderr, flush=True)
            return None
        self._warn_at = math.inf
        try:
            return task.result()
        except ray.exceptions.RayError as error:
            raise IncompleteError(f"Ray could not run a trial: {error}") from None

    def close(self) -> None:
        self._cluster.shutdown(wait=False)


def _connect(address: str) -> None:
    """Connect to a running cluster. Ray itself would try for many minutes where nothing listens."""
    try:
        place = urlsplit(address if "://" in address else f"//{address}")
        if place.scheme not in ("", "ray"):
            raise ValueError(
                f"that may be its dashboard. Give HOST:PORT as `ray start` prints it, or ray://{place.hostname}:10001"
            )
        if place.port is not None:
            socket.create_connection((place.hostname, place.port), _CONNECT_SECONDS).close()
        ray.init(address=address, logging_level="error")
    except ray.exceptions.AuthenticationError as error:
        raise InputError(f"cannot use Ray at {address}: {error}") from None
    except RuntimeError as error:
        # Ray refuses another version of Python or of itself in this way.
        ray.shutdown()
        raise InputError(
            f"cannot use Ray at {address}: {str(error).strip()}\nUse the cluster's versions of Python and Ray here."
        ) from None
    except (OSError, ValueError) as error:
        raise InputError(
            f"cannot reach Ray at {address}: {error}\nCheck it with `ray status`, or give no address to start Ray here."
        ) from None


def _start(home: Path, cores: int | None) -> None:
    """Start a Ray that only this machine can reach, and that contacts no other."""
    # Unless this file is in its home, Ray asks the metadata services of three clouds where it is, even without usage statistics.
    (home / "ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
    variables = {
        "HOME": str(home),
        "USERPROFILE": str(home),
        "PYTHONUSERBASE": site.getuserbase(),
        "RAY_USAGE_STATS_ENABLED": "0",
        # On Linux too. Otherwise Ray replaces the loopback address by the public one. It reads this when it is imported.
        "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
    }
    with mock.patch.dict(os.environ, variables), mock.patch("ray._private.ray_constants.ENABLE_RAY_CLUSTER", False):
        ray.init(
            address="local",
            num_cpus=cores,
            num_gpus=0,
            resources={"TPU": 0},
            include_dashboard=False,
            logging_level="error",
            _node_ip_address="127.0.0.1",
        )


def _check_versions() -> None:
    # A local function is sent as code, so that it also runs where hms is missing.
    def version() -> str:
        try:
            from hms import simulator_version
        except ImportError:
            return "no hms"
        return f"hms {simulator_version()}"

    here, ask = f"hms {_native.simulator_version()}", ray.remote(num_cpus=0)(version)
    nodes = [node for node in ray.nodes() if node["Alive"] and node["Resources"].get("CPU")]
    asked = [
        ask.options(scheduling_strategy=NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)).remote() for node in nodes
    ]
    for node, there in zip(nodes, ray.get(asked), strict=True):
        if there != here:
            raise InputError(f"node {node['NodeManagerAddress']} has {there}, and this is {here}: install the same wheel there")


def _call(function: Callable[..., _T], *arguments: object) -> _T:
    # A worker has one core; polars would start a thread for every core of the machine.
    os.environ.setdefault("POLARS_MAX_THREADS", "1")
    return function(*arguments)


_parse = functools.lru_cache(maxsize=1)(_native.Plan)


def _run_job(job: str) -> str:
    return _native.run_job(job)


def _run_batch(text: str, batch: int) -> bytes:
    return _parse(text).run_batch(batch)


def _submit(location: str, address: str | None, cores: int | None, retries: int) -> None:
    """`hms submit --engine ray`."""

    def show(stored: int, batches: int) -> None:
        print(f"{stored} of {batches} batches", end="\r" if stored < batches else "\n", file=sys.stderr, flush=True)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    plan = Plan(location)
    if plan.missing():
        with Cluster(address, cores=cores, retries=retries) as cluster:
            cluster.run(plan, show if sys.stderr.isatty() else None)
