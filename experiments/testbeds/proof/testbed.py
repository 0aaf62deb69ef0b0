"""Runs the shop on loopback, behind a real proxy or with gRPC, under a load and one fault.

Replicas and users of all runs share one event loop. Each run has its own ports and proxy.
"""

import asyncio
import contextlib
import gc
import os
import re
import resource
import signal
import socket
import statistics
import subprocess
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from backend import Records, Replica, Transport
from over_http import Http
from system import PATIENCE, TIERS, Fault, Request, System

CONFIGURATIONS = {
    "haproxy": "haproxy.cfg",
    "nginx": "nginx.conf",
    "grpc": "grpc.json",
    "envoy": "envoy.yaml",
}
COMMANDS = {
    "haproxy": "haproxy -db -f haproxy.cfg",
    "nginx": "nginx -e stderr -p . -c main.conf",
    "envoy": "envoy -c envoy.yaml --disable-hot-restart --concurrency 1 --log-level warn",
}
ADDRESS = re.compile(r"(127\.0\.0\.1(?::|, port_value: ))(\d+)")
START_SECONDS = 60
"""The most that a proxy may take to start, on a busy machine."""
LATENESS_MAX = 0.0025
"""A run whose requests are on average so many seconds late measures the machine, not the shop."""
DRAIN_SECONDS = 15
"""For so long after the load at most, abandoned requests go on, and their writes are counted."""
LATE_SECONDS = 10
"""The end of the load, which shows whether the shop has recovered."""

# What /etc/nginx/nginx.conf is to a site: it keeps nginx within the folder of the run.
NGINX_MAIN = """\
daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 2000; }
http {
    log_format attempts '$msec "$request" $status $upstream_addr $upstream_status';
    access_log access.log attempts;
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    uwsgi_temp_path temp;
    scgi_temp_path temp;
    include nginx.conf;
}
"""


class RunError(Exception):
    """A run has measured nothing."""


@dataclass(frozen=True)
class Outcome:
    """Counts of users' requests, and the mean of the seconds by which they were sent late."""

    requests: int
    failed: int
    written_twice: int
    """Those whose write any tier has executed more than once."""
    charged_twice: int
    """Those whose write the ledger has executed more than once."""
    late_error_rate: float
    """That of the requests of the last `LATE_SECONDS`."""
    lateness: float


@dataclass(frozen=True)
class Response:
    """What a user got, how long that took, and by how many seconds the request was sent late."""

    is_success: bool
    seconds: float
    lateness: float


async def send_load(
    load: list[tuple[float, Request]], call: Callable[[Request], Awaitable[bool]]
) -> list[Response]:
    """Sends each request at its time, however many are still waiting."""

    async def send(request: Request, lateness: float) -> Response:
        sent_at = time.monotonic()
        is_success = await call(request)
        return Response(is_success, time.monotonic() - sent_at, lateness)

    start = time.monotonic()
    sent = []
    async with asyncio.TaskGroup() as tasks:
        for at, request in load:
            # Even a sleep of no time waits for a turn of the loop, which would throttle a surge.
            if (wait := start + at - time.monotonic()) > 0:
                await asyncio.sleep(wait)
            sent.append(tasks.create_task(send(request, time.monotonic() - start - at)))
    return [task.result() for task in sent]


class Process:
    """A server in a process group of its own, so that signals reach its workers too."""

    def __init__(self, command: list[str], log: Path, **options: Any) -> None:
        self.log = log
        with log.open("ab") as output:
            self.leader = subprocess.Popen(
                command, stdout=output, stderr=output, process_group=0, **options
            )

    def send(self, number: signal.Signals) -> None:
        if self.leader.returncode is None:
            os.killpg(self.leader.pid, number)

    def end(self, number: signal.Signals = signal.SIGKILL) -> None:
        self.send(number)
        self.leader.wait()

    def check(self) -> None:
        if self.leader.poll() is not None:
            raise RunError(f"a server has ended. {self.log}:\n{self.log.read_text()[-2000:]}")


def start_proxy(
    proxy: str, configuration: str, folder: Path, cleanup: contextlib.AsyncExitStack
) -> Process:
    folder.mkdir(parents=True, exist_ok=True)
    (folder / CONFIGURATIONS[proxy]).write_text(configuration)
    if proxy == "nginx":
        (folder / "main.conf").write_text(NGINX_MAIN)
    log = folder / "proxy.log"
    log.unlink(missing_ok=True)
    process = Process(COMMANDS[proxy].split(), log, cwd=folder)
    cleanup.callback(process.end)
    return process


def reserve_port(cleanup: contextlib.AsyncExitStack) -> int:
    """A port that no other program gets, not even while its replica is down."""
    holder = cleanup.enter_context(socket.socket())
    holder.bind(("127.0.0.1", 0))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    return int(holder.getsockname()[1])


def move_ports(configuration: str, ports: dict[int, int]) -> str:
    return ADDRESS.sub(lambda address: f"{address[1]}{ports[int(address[2])]}", configuration)


def prepare_process() -> None:
    """Sets the signals and limits of a program that runs servers."""
    # The servers must be ended whatever ends this program, and asyncio cleans up after SIGINT.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: signal.raise_signal(signal.SIGINT))
    # Every waiting request holds sockets: more than the usual limit of 1,024 in all.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files_max, 16_384), files_max))


def stated_port(tier: str, replica: int | None = None) -> int:
    """A port in the configurations: that of a replica, or the proxy's for the tier."""
    return 9100 + 100 * TIERS.index(tier) + (0 if replica is None else replica + 1)


def stated_ports(system: System) -> list[int]:
    return [
        stated_port(tier.name, replica)
        for tier in system.tiers
        for replica in (None, *range(tier.replicas))
    ]


def original_configuration(proxy: str, system: System) -> str:
    """The file in this folder, without the lines of replicas that the system lacks."""
    lines = Path(__file__).with_name(CONFIGURATIONS[proxy]).read_text().splitlines(keepends=True)
    ports = stated_ports(system)
    return "".join(
        line for line in lines if all(int(port) in ports for _, port in ADDRESS.findall(line))
    )


@dataclass(frozen=True)
class Case:
    """One run. The proxy's files go into `folder`, and its spans replace those in `spans`."""

    folder: Path
    configuration: str
    load: list[tuple[float, Request]]
    fault: Fault | None = None
    spans: list[str] | None = None


class Testbed:
    """The servers of one run, which `cleanup` ends."""

    def __init__(
        self, proxy: str, system: System, case: Case, cleanup: contextlib.AsyncExitStack
    ) -> None:
        self.proxy = proxy
        self.system = system
        self.case = case
        self.cleanup = cleanup
        if case.spans:
            case.spans.clear()
        self.records = Records(case.spans)
        self.ports = {port: reserve_port(cleanup) for port in stated_ports(system)}
        self.users = self.transport()
        self.servers = {
            Replica(tier, number, self.transport(), self.records): contextlib.AsyncExitStack()
            for tier in system.tiers
            for number in range(tier.replicas)
        }
        self.process: Process | None = None

    def port(self, tier: str, replica: int | None = None) -> int:
        return self.ports[stated_port(tier, replica)]

    def transport(self) -> Transport:
        if self.proxy != "grpc":
            return Http({tier: self.port(tier) for tier in TIERS})
        # The proxies run without grpcio.
        from over_grpc import Grpc

        ports = {
            tier.name: [self.port(tier.name, number) for number in range(tier.replicas)]
            for tier in self.system.tiers
        }
        transport = Grpc(ports, self.case.configuration)
        self.cleanup.push_async_callback(transport.close)
        return transport

    async def start_replica(self, replica: Replica) -> None:
        server = replica.transport.serve(replica, self.port(replica.tier.name, replica.number))
        await self.servers[replica].enter_async_context(server)

    async def start_proxy(self) -> None:
        folder = self.case.folder
        text = move_ports(self.case.configuration, self.ports)
        self.process = start_proxy(self.proxy, text, folder, self.cleanup)
        end = time.monotonic() + START_SECONDS
        for tier in TIERS:
            # Without a trace it is a health check, which leaves no record.
            while not await self.users.call(tier, Request("", is_write=False), PATIENCE):
                self.check_proxy()
                if time.monotonic() > end:
                    raise RunError(f"{self.proxy} does not reach `{tier}`: see {folder}")
                await asyncio.sleep(0.1)

    def check_proxy(self) -> None:
        if self.process:
            self.process.check()

    async def inject(self, fault: Fault) -> None:
        targets = [
            replica
            for replica in self.servers
            if replica.tier.name == fault.tier and fault.replica in (None, replica.number)
        ]
        for delay, is_on in ((fault.at, True), (fault.length, False)):
            await asyncio.sleep(delay)
            for replica in targets:
                match fault.kind:
                    case "down" if is_on:
                        await self.servers[replica].aclose()
                    case "down":
                        await self.start_replica(replica)
                    case "hang" if is_on:
                        replica.running.clear()
                    case "hang":
                        replica.running.set()
                    case "gray":
                        replica.errors = fault.strength if is_on else 0
                    case "slow-replica" | "slow-tier":
                        replica.slowdown = fault.strength if is_on else 1
                    case kind:
                        assert kind == "surge", "only a surge is part of the load"

    async def run(self, started: asyncio.Barrier) -> Outcome:
        """Starts everything, waits for the other runs, and sends the load."""
        for replica, server in self.servers.items():
            self.cleanup.push_async_exit(server)
            await self.start_replica(replica)
        if self.proxy in COMMANDS:
            await self.start_proxy()
        await started.wait()
        start = time.monotonic()
        async with asyncio.TaskGroup() as tasks:
            if self.case.fault:
                tasks.create_task(self.inject(self.case.fault))
            sent = await send_load(
                self.case.load, lambda request: self.users.call(TIERS[0], request, PATIENCE)
            )
        end = start + self.case.load[-1][0] + DRAIN_SECONDS
        while time.monotonic() < end and any(replica.admitted for replica in self.servers):
            await asyncio.sleep(0.1)
        self.check_proxy()
        repeated = [key for key, count in self.records.writes.items() if count > 1]
        late = sent[sum(at < self.case.load[-1][0] - LATE_SECONDS for at, _ in self.case.load) :]
        return Outcome(
            requests=len(sent),
            failed=sum(not response.is_success for response in sent),
            written_twice=len({trace for _, trace in repeated}),
            charged_twice=sum(tier == TIERS[-1] for tier, _ in repeated),
            late_error_rate=sum(not response.is_success for response in late) / len(late),
            lateness=statistics.fmean(response.lateness for response in sent),
        )


async def run_all(proxy: str, system: System, cases: list[Case]) -> list[Outcome]:
    """Runs the cases at the same time, so that a busy machine slows all of them alike."""
    started = asyncio.Barrier(len(cases))
    # A collection would stop all replicas at once, for 100 ms or more.
    gc.disable()
    try:
        async with contextlib.AsyncExitStack() as cleanup, asyncio.TaskGroup() as group:
            testbeds = [Testbed(proxy, system, case, cleanup) for case in cases]
            runs = [group.create_task(testbed.run(started)) for testbed in testbeds]
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None
    finally:
        gc.enable()
        gc.collect()
    return [run.result() for run in runs]
