"""Runs instances of the bookshop on loopback, and injects their faults.

An instance has its own replicas, proxy, cache and database. All share one PostgreSQL server.
"""

import asyncio
import contextlib
import os
import pwd
import random
import secrets
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from app_plan import CATALOG, PATIENCE, QUERY_DELAY, SERVICES, STOREFRONT, Service
from over_http import exchange, read_message
from system import Fault, Request
from testbed import (
    START_SECONDS,
    Case,
    Process,
    RunError,
    move_ports,
    reserve_port,
    send_load,
    start_proxy,
)
from workbench import run

SOURCE = Path(__file__).resolve().with_name("bookshop")
BOOKS = 500
PAGES = 50
LIST_SHARE = 0.3
"""Of the reads. The others show one book."""
LAG_MAX = 0.035
"""A run whose `lag` is longer measures the machine. This is about a third of a calm response."""
UNSAMPLED = f"traceparent: 00-{'1' * 32}-{'1' * 16}-00\r\n"
"""Keeps a request out of the traces."""

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass(frozen=True)
class Measurement:
    """Counts of the users' requests in one run, and times in seconds."""

    requests: int
    failed: int
    written_twice: int
    p99: float
    lag: float
    """The p99 of the time by which requests were sent late."""

    def is_disturbed(self) -> bool:
        return self.lag > LAG_MAX


def p99(values: list[float]) -> float:
    return statistics.quantiles(values, n=100, method="inclusive")[-1]


def install_packages(venv: Path) -> None:
    if not (venv / "bin/pip").exists():
        run(SOURCE, sys.executable, "-m", "venv", str(venv))
    run(SOURCE, str(venv / "bin/pip"), "install", "--no-deps", "-r", "requirements.txt")


def find_postgres(prefix: Path) -> Path:
    """The folder of PostgreSQL's programs. If there is none, they are installed in `prefix`."""
    debian = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if initdb := shutil.which("initdb") or debian:
        return Path(initdb).resolve().parent
    if not shutil.which("micromamba"):
        raise RunError("PostgreSQL is missing: put its initdb, or micromamba, into PATH")
    flags = ("--yes", "--prefix", str(prefix), "--channel", "conda-forge")
    run(SOURCE, "micromamba", "create", *flags, "postgresql=15")
    return prefix / "bin"


async def output_of(*command: str, **options: Any) -> str:
    """Runs a command that must succeed, while the load of other instances goes on."""
    ended = await asyncio.to_thread(
        lambda: subprocess.run(command, check=True, capture_output=True, text=True, **options)
    )
    return str(ended.stdout)


async def wait_until_ready(process: Process, probe: Callable[[], Awaitable[bool]]) -> None:
    end = time.monotonic() + START_SECONDS
    while not await probe():
        process.check()
        if time.monotonic() > end:
            raise RunError(f"a server does not become ready: see {process.log}")
        await asyncio.sleep(0.1)


async def listen(handler: Handler, cleanup: contextlib.AsyncExitStack) -> int:
    """Serves connections on a free port, which it returns."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # Python 3.11 logs an error for each handler that ends by cancellation.
        endings = (ConnectionError, EOFError, asyncio.CancelledError)
        with contextlib.closing(writer), contextlib.suppress(*endings):
            await handler(reader, writer)

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    cleanup.callback(server.close)
    return int(server.sockets[0].getsockname()[1])


def page_request(request: Request) -> str:
    """The HTTP message. A review's text is the request's id, which reveals repeated writes."""
    draws = random.Random(request.trace)
    book = draws.randint(1, BOOKS)
    head = "HTTP/1.1\r\nHost: 127.0.0.1\r\n"
    if request.is_write:
        form = f"text={request.trace}"
        head += "Content-Type: application/x-www-form-urlencoded\r\n"
        return f"POST /books/{book}/reviews {head}Content-Length: {len(form)}\r\n\r\n{form}"
    if draws.random() < LIST_SHARE:
        return f"GET /books?page={draws.randint(1, PAGES)} {head}\r\n"
    return f"GET /books/{book} {head}\r\n"


class Postgres:
    """A server in a temporary folder. Its database `postgres` is the template of the others."""

    def __init__(self, cleanup: contextlib.AsyncExitStack) -> None:
        self.cleanup = cleanup
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="hms-pg-")))
        self.programs = find_postgres(self.folder / "programs")
        self.port = reserve_port(cleanup)
        # Nothing is inherited, since a user's variables could name other databases or collectors.
        self.environment = {
            "PGHOST": "127.0.0.1",
            "PGPORT": str(self.port),
            "PGUSER": "bookshop",
            "PGPASSWORD": secrets.token_hex(),
            "PGDATABASE": "postgres",
            "PGSSLMODE": "disable",
            "PGGSSENCMODE": "disable",
        }

    async def start(self, log: Path) -> None:
        password = self.folder / "password"
        password.write_text(self.environment["PGPASSWORD"])
        options: dict[str, Any] = {"cwd": self.folder, "env": self.environment}
        if os.geteuid() == 0:
            # PostgreSQL refuses to run as root.
            nobody = pwd.getpwnam("nobody")
            options.update(user=nobody.pw_uid, group=nobody.pw_gid, extra_groups=[])
            for path in (self.folder, password):
                os.chown(path, nobody.pw_uid, nobody.pw_gid)
        flags = "-D data -U bookshop -E UTF8 --auth scram-sha-256 --pwfile password --no-sync"
        await output_of(str(self.programs / "initdb"), *flags.split(), **options)
        # With fsync, other users of the disk would add stalls of their own.
        flags = "-D data -h 127.0.0.1 --unix_socket_directories= --fsync=off --timezone=UTC"
        server = Process([str(self.programs / "postgres"), *flags.split()], log, **options)
        self.cleanup.callback(server.end, signal.SIGQUIT)
        await wait_until_ready(server, self.is_ready)

    async def is_ready(self) -> bool:
        with contextlib.suppress(subprocess.CalledProcessError):
            return bool(await self.sql("SELECT 1"))
        return False

    async def create_tables(self, venv: Path) -> None:
        command = "-B -m django migrate --run-syncdb --settings catalog.settings"
        await output_of(
            str(venv / "bin/python"), *command.split(), cwd=SOURCE, env=self.environment
        )
        await self.sql((SOURCE / "catalog/rows.sql").read_text())

    async def sql(self, statements: str, database: str = "postgres") -> str:
        """Runs the statements as one transaction."""
        flags = ("--no-psqlrc", "--tuples-only", "--dbname", database, "--command", statements)
        return await output_of(str(self.programs / "psql"), *flags, env=self.environment)


class Redis:
    """A server that stores nothing on disk, so it is empty after each start."""

    process: Process

    def __init__(self, folder: Path, cleanup: contextlib.AsyncExitStack) -> None:
        self.folder = folder
        self.cleanup = cleanup
        self.port = reserve_port(cleanup)
        # Django unpickles what it reads, so no other user of the machine may write.
        self.password = secrets.token_hex()
        self.url = f"redis://:{self.password}@127.0.0.1:{self.port}"

    async def start(self) -> None:
        settings = f'bind 127.0.0.1\nport {self.port}\nsave ""\nrequirepass {self.password}\n'
        log = self.folder / "redis.log"
        self.process = Process(["redis-server", "-"], log, cwd=self.folder, stdin=subprocess.PIPE)
        self.cleanup.callback(self.process.end)
        assert self.process.leader.stdin
        with self.process.leader.stdin as pipe:
            pipe.write(settings.encode())
        await wait_until_ready(self.process, self.is_ready)

    async def is_ready(self) -> bool:
        with contextlib.suppress(ConnectionError):
            _, writer = await asyncio.open_connection("127.0.0.1", self.port)
            writer.close()
            return True
        return False


class Relay:
    """The network between the catalog and PostgreSQL: it delays queries and cuts replicas off."""

    def __init__(self, database_port: int) -> None:
        self.database_port = database_port
        self.delay = QUERY_DELAY
        self.cut_off: str | None = None
        """The `application_name` whose connections are closed as soon as they are used."""

    async def serve(self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        length = await client.readexactly(4)
        startup = length + await client.readexactly(int.from_bytes(length) - len(length))
        if self.is_cut_off(startup):
            return
        server, to_server = await asyncio.open_connection("127.0.0.1", self.database_port)
        results = asyncio.create_task(self.forward(server, to_client))
        try:
            to_server.write(startup)
            while (query := await client.read(2**16)) and not self.is_cut_off(startup):
                await asyncio.sleep(self.delay)
                to_server.write(query)
        finally:
            results.cancel()
            to_server.close()

    def is_cut_off(self, startup: bytes) -> bool:
        return self.cut_off is not None and self.cut_off.encode() in startup.split(b"\0")

    @staticmethod
    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ConnectionError):
            while data := await reader.read(2**16):
                writer.write(data)


class Bookshop:
    """One instance. Its replicas serve many runs, and each run has a new proxy."""

    def __init__(
        self,
        proxy: str,
        folder: Path,
        venv: Path,
        postgres: Postgres,
        cleanup: contextlib.AsyncExitStack,
    ) -> None:
        self.proxy = proxy
        self.folder = folder
        self.venv = venv
        self.postgres = postgres
        self.cleanup = cleanup
        self.database = f"{proxy}_{folder.name}".replace("-", "_")
        self.relay = Relay(postgres.port)
        self.redis = Redis(folder, cleanup)
        self.broken_file = folder / "broken"
        """Names a route of the catalog, or a replica of the storefront, that fails at once."""
        self.ports = {
            service.port + offset: reserve_port(cleanup)
            for service in SERVICES
            for offset in range(1 + service.replicas)
        }
        self.environment: dict[str, str] = {}
        self.replicas: dict[tuple[Service, int], Process] = {}
        self.is_traced = False
        """Off under faults, where it would only take CPU time from the other instances."""
        self.traces = bytearray()

    async def start(self) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        await self.postgres.sql(f"CREATE DATABASE {self.database} TEMPLATE postgres", "template1")
        await self.redis.start()
        self.broken_file.write_text("")
        collector = await listen(self.collect, self.cleanup)
        self.environment = self.postgres.environment | {
            "PATH": str(self.venv / "bin"),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PGPORT": str(await listen(self.relay.serve, self.cleanup)),
            "PGDATABASE": self.database,
            "REDIS_URL": self.redis.url,
            "BROKEN_FILE": str(self.broken_file),
            "CATALOG_URL": f"http://127.0.0.1:{self.ports[CATALOG.port]}",
            "DJANGO_SETTINGS_MODULE": "catalog.settings",
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{collector}",
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_METRICS_EXPORTER": "none",
            "OTEL_LOGS_EXPORTER": "none",
        }
        for service in SERVICES:
            for number in range(service.replicas):
                self.start_replica(service, number)
        for service, number in self.replicas:
            await self.wait_for(
                self.replicas[service, number], service.replica_port(number), "/health"
            )

    def start_replica(self, service: Service, number: int) -> None:
        name = f"{service.name}-{number}"
        command = (
            f"gunicorn {service.wsgi} --preload --no-control-socket "
            f"--workers {service.processes} --threads {service.threads} "
            f"--bind 127.0.0.1:{self.ports[service.replica_port(number)]}"
        )
        if self.is_traced:
            command = f"opentelemetry-instrument {command}"
        environment = self.environment | {
            "OTEL_SERVICE_NAME": service.name,
            # The services share their packages, and neither should load the other's framework.
            "OTEL_PYTHON_DISABLED_INSTRUMENTATIONS": "flask" if service == CATALOG else "django",
            "PGAPPNAME": name,
            "REPLICA": name,
        }
        process = Process(command.split(), self.folder / f"{name}.log", cwd=SOURCE, env=environment)
        self.cleanup.callback(process.end)
        self.replicas[service, number] = process

    async def collect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Receives OTLP over HTTP, and frames it as the Collector's file exporter does."""
        while True:
            _, batch = await read_message(reader)
            self.traces += len(batch).to_bytes(4) + batch
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    async def wait_for(self, process: Process, stated_port: int, path: str) -> None:
        message = f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{UNSAMPLED}\r\n"
        await wait_until_ready(
            process, lambda: exchange(self.ports[stated_port], message, PATIENCE)
        )

    async def settle(self, service: Service, path: str) -> None:
        """Sends a request for each process, which waits for the queue and warms the process up."""
        async with asyncio.TaskGroup() as tasks:
            for number in range(service.replicas):
                replica = self.replicas[service, number]
                for _ in range(service.processes):
                    tasks.create_task(self.wait_for(replica, service.replica_port(number), path))

    async def inject(self, fault: Fault) -> None:
        targets = {
            (service, number): process
            for (service, number), process in self.replicas.items()
            if service.name == fault.tier and fault.replica in (None, number)
        }
        await asyncio.sleep(fault.at)
        match fault.kind:
            case "down":
                for process in targets.values():
                    process.send(signal.SIGKILL)
                await asyncio.sleep(fault.length)
                for service, number in targets:
                    self.start_replica(service, number)
            case "hang" | "stall":
                for process in targets.values():
                    process.send(signal.SIGSTOP)
                await asyncio.sleep(fault.length)
                for process in targets.values():
                    process.send(signal.SIGCONT)
            case "cut-off":
                self.relay.cut_off = f"{fault.tier}-{fault.replica}"
                await asyncio.sleep(fault.length)
                self.relay.cut_off = None
            case "lock":
                await self.sql(f"LOCK TABLE catalog_book; SELECT pg_sleep({fault.length})")
            case "slow-queries":
                self.relay.delay = QUERY_DELAY + fault.strength
                await asyncio.sleep(fault.length)
                self.relay.delay = QUERY_DELAY
            case "broken-route" | "broken-main-route" | "broken-storefront" | "rejects":
                self.broken_file.write_text(fault.route or f"{fault.tier}-{fault.replica}")
                await asyncio.sleep(fault.length)
                self.broken_file.write_text("")
            case "cache-down":
                self.redis.process.end()
                await asyncio.sleep(fault.length)
                await self.redis.start()
            case kind:
                assert kind == "surge", "only a surge is part of the load"

    async def sql(self, statements: str) -> str:
        return await self.postgres.sql(statements, self.database)

    async def visit(self, request: Request) -> bool:
        return await exchange(self.ports[STOREFRONT.port], page_request(request), PATIENCE)

    async def run(self, case: Case) -> Measurement:
        await self.sql("TRUNCATE catalog_review")
        await self.settle(CATALOG, "/api/books/1")
        async with contextlib.AsyncExitStack() as cleanup:
            configuration = move_ports(case.configuration, self.ports)
            proxy = start_proxy(self.proxy, configuration, case.folder, cleanup)
            await self.wait_for(proxy, STOREFRONT.port, "/health")
            await self.settle(STOREFRONT, "/books/1")
            async with asyncio.TaskGroup() as tasks:
                if case.fault:
                    tasks.create_task(self.inject(case.fault))
                responses = await send_load(case.load, self.visit)
            # Abandoned requests may still write.
            await self.settle(STOREFRONT, "/health")
            await self.settle(CATALOG, "/api/books/1")
            proxy.check()
        repeated = await self.sql("SELECT text FROM catalog_review GROUP BY 1 HAVING count(*) > 1")
        return Measurement(
            requests=len(responses),
            failed=sum(not response.is_success for response in responses),
            written_twice=len(repeated.split()),
            p99=p99([response.seconds for response in responses]),
            lag=p99([response.lateness for response in responses]),
        )

    async def trace(self, case: Case) -> tuple[Measurement, bytes]:
        """Starts traced replicas and runs the case. They export their last spans as they end."""
        self.is_traced = True
        await self.start()
        measurement = await self.run(case)
        for replica in self.replicas.values():
            replica.leader.terminate()
        for replica in self.replicas.values():
            await asyncio.to_thread(replica.leader.wait)
        return measurement, bytes(self.traces)
