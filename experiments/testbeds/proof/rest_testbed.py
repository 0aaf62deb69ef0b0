"""Runs instances of I Hate Money on loopback, under gunicorn or uWSGI behind nginx."""

import asyncio
import base64
import contextlib
import json
import random
import secrets
import signal
from pathlib import Path

from app_testbed import (
    UNSAMPLED,
    Measurement,
    Postgres,
    Relay,
    listen,
    output_of,
    p99,
    wait_until_ready,
)
from over_http import exchange, read_message
from rest_plan import (
    BILLS,
    PATIENCE,
    PORT,
    QUERY_DELAY,
    READS,
    REPLICAS,
    SERVICE,
    WORKERS,
    WRITES,
)
from system import Fault, Request
from testbed import Case, Process, move_ports, reserve_port, send_load, start_proxy

SERVERS = {
    "gunicorn": f"gunicorn ihatemoney.wsgi --no-control-socket --workers {WORKERS} --bind",
    "uWSGI": f"uwsgi --module ihatemoney.wsgi --master --processes {WORKERS} --lazy-apps "
    "--die-on-term --enable-threads --reuse-port --http-socket",
}
PROJECT = "/api/projects/trip"
MEMBERS = 3
SENT_LOG = "log_format sent '$request_method $upstream_bytes_sent'; access_log sent.log sent;\n"
"""Each attempt adds a number to its line, which is 0 if the replica has refused it."""


def http_message(method: str, path: str, authorization: str, fields: object = None) -> str:
    body = "" if fields is None else json.dumps(fields)
    head = f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: {authorization}\r\n"
    return f"{head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"


def bill(text: str) -> dict[str, object]:
    return {"date": "2026-01-01", "what": text, "payer": 1, "payed_for": [1, 2], "amount": 12}


def writes_sent_twice(log: Path) -> int:
    """The writes that nginx has sent to more than one replica, which may all have run them."""
    lines = [line.replace(",", "").split() for line in log.read_text().splitlines()]
    sent = (sizes for method, *sizes in lines if method != "GET")
    return sum(sum(size.isdigit() and size != "0" for size in sizes) > 1 for sizes in sent)


class Application:
    """One instance with its own database. Its replicas serve many runs, each with a new proxy."""

    def __init__(
        self,
        server: str,
        folder: Path,
        venv: Path,
        postgres: Postgres,
        cleanup: contextlib.AsyncExitStack,
    ) -> None:
        self.command = SERVERS[server]
        self.folder = folder
        self.venv = venv
        self.postgres = postgres
        self.cleanup = cleanup
        self.database = f"money_{secrets.token_hex(4)}"
        self.relay = Relay(postgres.port)
        self.ports = {PORT + offset: reserve_port(cleanup) for offset in range(1 + REPLICAS)}
        self.environment: dict[str, str] = {}
        self.replicas: dict[int, Process] = {}
        self.authorization = ""
        self.traces = bytearray()

    async def start(self) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        await self.postgres.sql(f"CREATE DATABASE {self.database}")
        database = await listen(self.relay.serve, self.cleanup)
        collector = await listen(self.collect, self.cleanup)
        settings = self.folder / "settings.cfg"
        settings.write_text(
            f'SQLALCHEMY_DATABASE_URI = "postgresql://127.0.0.1:{database}/{self.database}"\n'
            f'SECRET_KEY = "{secrets.token_hex()}"\nSESSION_COOKIE_SECURE = False\n'
        )
        self.environment = self.postgres.environment | {
            "PATH": str(self.venv / "bin"),
            "IHATEMONEY_SETTINGS_FILE_PATH": str(settings),
            "OTEL_SERVICE_NAME": SERVICE,
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{collector}",
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_METRICS_EXPORTER": "none",
            "OTEL_LOGS_EXPORTER": "none",
        }

        # The application creates its tables as it loads, which two processes must not do at once.
        self.relay.delay = 0
        python = str(self.venv / "bin/python")
        await output_of(python, "-c", "import ihatemoney.wsgi", env=self.environment)
        for number in range(REPLICAS):
            self.start_replica(number)
        await self.settle("/healthcheck")
        await self.create_project()
        self.relay.delay = QUERY_DELAY

    def start_replica(self, number: int) -> None:
        name = f"{SERVICE}-{number}"
        command = [*self.command.split(), f"127.0.0.1:{self.ports[PORT + 1 + number]}"]
        environment = self.environment | {"PGAPPNAME": name}
        process = Process(command, self.folder / f"{name}.log", cwd=self.folder, env=environment)
        self.cleanup.callback(process.end)
        self.replicas[number] = process

    async def call(self, method: str, path: str, fields: object = None) -> bytes:
        """The body of a replica's response to an untraced request, which must succeed."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.ports[PORT + 1])
        with contextlib.closing(writer):
            message = http_message(method, path, self.authorization, fields)
            writer.write(message.replace("\r\n", f"\r\n{UNSAMPLED}", 1).encode())
            head, body = await read_message(reader)
        assert head.startswith("HTTP/1.1 2"), (path, head, body)
        return body

    async def create_project(self) -> None:
        password = secrets.token_hex()
        self.authorization = "Basic " + base64.b64encode(f"trip:{password}".encode()).decode()
        fields = {"name": "trip", "id": "trip", "password": password}
        await self.call("POST", "/api/projects", fields | {"contact_email": "trip@example.com"})
        token = json.loads(await self.call("GET", f"{PROJECT}/token"))["token"]
        self.authorization = f"Bearer {token}"
        for number in range(MEMBERS):
            await self.call("POST", f"{PROJECT}/members", {"name": f"member {number}"})
        for number in range(BILLS):
            await self.call("POST", f"{PROJECT}/bills", bill(f"bill {number}"))

    async def collect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Receives OTLP over HTTP, and frames it as the Collector's file exporter does."""
        while True:
            _, batch = await read_message(reader)
            self.traces += len(batch).to_bytes(4) + batch
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    async def wait_for(self, process: Process, stated_port: int, path: str) -> None:
        message = http_message("GET", path, self.authorization)
        message = message.replace("\r\n", f"\r\n{UNSAMPLED}", 1)
        await wait_until_ready(process, lambda: exchange(self.ports[stated_port], message, 30))

    async def settle(self, path: str) -> None:
        """Waits for the backlog of each replica, and lets its workers connect to the database."""
        async with asyncio.TaskGroup() as tasks:
            for number, replica in self.replicas.items():
                for _ in range(2 * WORKERS):
                    tasks.create_task(self.wait_for(replica, PORT + 1 + number, path))

    async def inject(self, fault: Fault) -> None:
        targets = [number for number in self.replicas if fault.replica in (None, number)]
        await asyncio.sleep(fault.at)
        match fault.kind:
            case "down":
                self.replicas[targets[0]].send(signal.SIGKILL)
                await asyncio.sleep(fault.length)
                self.start_replica(targets[0])
            case "hang" | "stall":
                for number in targets:
                    self.replicas[number].send(signal.SIGSTOP)
                await asyncio.sleep(fault.length)
                for number in targets:
                    self.replicas[number].send(signal.SIGCONT)
            case "cut-off":
                is_all = fault.replica is None
                self.relay.cut_off = self.database if is_all else f"{SERVICE}-{fault.replica}"
                await asyncio.sleep(fault.length)
                self.relay.cut_off = None
            case "lock":
                statements = f"LOCK TABLE project; SELECT pg_sleep({fault.length})"
                await self.postgres.sql(statements, self.database)
            case "slow-queries":
                self.relay.delay = QUERY_DELAY + fault.strength
                await asyncio.sleep(fault.length)
                self.relay.delay = QUERY_DELAY
            case kind:
                assert kind == "surge", "only a surge is part of the load"

    async def visit(self, request: Request) -> bool:
        draws = random.Random(request.trace)
        ids = {"bill": draws.randint(1, BILLS), "member": draws.randint(1, MEMBERS)}
        method, fields = "GET", None
        (path,) = draws.choices(list(READS), list(READS.values()))
        if request.is_write:
            ((method, path),) = draws.choices(list(WRITES), list(WRITES.values()))
            text = secrets.token_hex(8)
            fields = bill(text) if "bills" in path else {"name": text, "activated": True}
        message = http_message(method, PROJECT + path.format(**ids), self.authorization, fields)
        return await exchange(self.ports[PORT], message, PATIENCE)

    async def run(self, case: Case) -> Measurement:
        await self.settle(PROJECT)
        (case.folder / "sent.log").unlink(missing_ok=True)
        async with contextlib.AsyncExitStack() as cleanup:
            configuration = SENT_LOG + move_ports(case.configuration, self.ports)
            proxy = start_proxy("nginx", configuration, case.folder, cleanup)
            await self.wait_for(proxy, PORT, PROJECT)
            async with asyncio.TaskGroup() as tasks:
                if case.fault:
                    tasks.create_task(self.inject(case.fault))
                responses = await send_load(case.load, self.visit)
            await self.settle(PROJECT)
            proxy.check()
        return Measurement(
            requests=len(responses),
            failed=sum(not response.is_success for response in responses),
            written_twice=writes_sent_twice(case.folder / "sent.log"),
            p99=p99([response.seconds for response in responses]),
            lag=p99([response.lateness for response in responses]),
        )

    async def trace(self, case: Case) -> bytes:
        """Starts traced replicas, runs the case, and returns the spans of its requests."""
        self.command = f"opentelemetry-instrument {self.command}"
        await self.start()
        # The SDK exports every five seconds. What it has until then is of the start.
        await asyncio.sleep(6)
        self.traces.clear()
        measurement = await self.run(case)
        assert measurement.failed == 0, measurement
        await asyncio.sleep(6)
        return bytes(self.traces)
