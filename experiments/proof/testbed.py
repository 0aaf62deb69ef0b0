"""A real proxy in front of four backends on loopback, with seeded load and one real fault."""

import asyncio
import contextlib
import math
import random
import re
import signal
import socket
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

RATE = 25
"""Requests per second, at random times."""
PATIENCE_SECONDS = 3
"""A request has failed if it has no response after this time."""
FAULTS = ("killed", "frozen", "errors", "slower")
CONFIGURATIONS = {"haproxy": "haproxy.cfg", "nginx": "nginx.conf"}

# The ports in the configurations, which each run replaces with free ones.
PROXY_PORT = 8080
BACKEND_PORTS = (9001, 9002, 9003, 9004)

# What /etc/nginx/nginx.conf is to a site: it keeps nginx within the folder of the run.
NGINX_MAIN = """\
daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 2000; }
http {
    log_format attempts '"$request" $upstream_addr';
    access_log proxy.log attempts;
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    uwsgi_temp_path temp;
    scgi_temp_path temp;
    include nginx.conf;
}
"""


@dataclass(frozen=True)
class Schedule:
    """Times of a run in seconds. Requests of the warm-up are not counted."""

    load: int
    warmup: int
    fault_at: int
    fault_for: int
    lead: float = 0.0
    """From the start of the proxy, and so of its health checks, to that of the load."""


@dataclass(frozen=True)
class Figures:
    """The error rate, the p99 of successful requests in seconds, and attempts per request."""

    error_rate: float
    p99: float
    attempts: float


class Testbed:
    """The processes of one run. Its files go into `folder`."""

    def __init__(self, folder: Path, seed: int, spans: Path | None = None) -> None:
        folder.mkdir(parents=True)
        self.folder = folder.resolve()
        self.seed = seed
        self.spans = spans
        self.lateness = 0.0
        """The most seconds by which a request was sent late, because the machine was busy."""
        self.cleanup = contextlib.ExitStack()
        self.ports = {port: self.reserve_port() for port in (PROXY_PORT, *BACKEND_PORTS)}

    def reserve_port(self) -> int:
        """A port that no other program gets, not even while its backend is dead."""
        holder = self.cleanup.enter_context(socket.socket())
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        return int(holder.getsockname()[1])

    def start(self, command: list[str], log: str) -> subprocess.Popen[bytes]:
        with (self.folder / log).open("ab") as output:
            # Linux shares a busy CPU among sessions, and the load needs a share of its own.
            process = subprocess.Popen(
                command, cwd=self.folder, stdout=output, stderr=output, start_new_session=True
            )
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def start_backend(self, port: int) -> subprocess.Popen[bytes]:
        program = str(Path(__file__).resolve().with_name("backend.py"))
        arguments = [str(self.ports[port]), f"shop-{port}", str(self.seed)]
        if self.spans:
            arguments.append(str(self.spans.resolve()))
        return self.start([sys.executable, "-S", program, *arguments], "backends.log")

    def start_proxy(self, proxy: str, configuration: str) -> None:
        def free_address(found: re.Match[str]) -> str:
            return f"127.0.0.1:{self.ports[int(found[1])]}"

        name = CONFIGURATIONS[proxy]
        (self.folder / name).write_text(re.sub(r"127\.0\.0\.1:(\d+)", free_address, configuration))
        if proxy == "haproxy":
            self.start(["haproxy", "-db", "-f", name], "proxy.log")
        else:
            (self.folder / "main.conf").write_text(NGINX_MAIN)
            command = ["nginx", "-e", "stderr", "-p", str(self.folder), "-c", "main.conf"]
            self.start(command, "errors.log")

    async def wait_until_listening(self, port: int) -> None:
        for _ in range(600):
            with contextlib.suppress(ConnectionRefusedError):
                _, writer = await asyncio.open_connection("127.0.0.1", self.ports[port])
                writer.close()
                return
            await asyncio.sleep(0.1)
        raise RuntimeError(f"a server did not start: see the logs in {self.folder}")

    async def inject(self, fault: str, target: subprocess.Popen[bytes], schedule: Schedule) -> None:
        """Applies the fault to the first backend, and ends it."""
        begin, end = {
            "killed": (signal.SIGKILL, None),
            "frozen": (signal.SIGSTOP, signal.SIGCONT),
            "errors": (signal.SIGUSR1, signal.SIGUSR1),
            "slower": (signal.SIGUSR2, signal.SIGUSR2),
        }[fault]
        await asyncio.sleep(schedule.fault_at)
        target.send_signal(begin)
        await asyncio.sleep(schedule.fault_for)
        if end is None:
            self.start_backend(BACKEND_PORTS[0])
        else:
            target.send_signal(end)

    async def request(self, number: int, at: float) -> float | None:
        """Sends a request after `at` seconds. Returns its latency, or None if it failed."""
        clock = asyncio.get_running_loop().time
        due = clock() + at
        await asyncio.sleep(at)
        start = clock()
        self.lateness = max(self.lateness, start - due)
        with contextlib.suppress(OSError):
            async with asyncio.timeout(PATIENCE_SECONDS):
                reader, writer = await asyncio.open_connection("127.0.0.1", self.ports[PROXY_PORT])
                with contextlib.closing(writer):
                    writer.write(b"GET /items/%d HTTP/1.1\r\nHost: shop\r\n\r\n" % number)
                    if (await reader.readline()).startswith(b"HTTP/1.1 200"):
                        return clock() - start
        return None

    def count_attempts(self, proxy: str, first: int) -> int:
        """The attempts that the proxy has logged for the requests from number `first` on."""
        attempts = 0
        for line in (self.folder / "proxy.log").read_text().splitlines():
            request = re.search(r'"GET /items/(\d+) ', line)
            if request is None or int(request[1]) < first:
                continue
            if proxy == "nginx":
                attempts += line.count("127.0.0.1:")
            elif "<NOSRV>" not in line:
                # The line ends with five counts, of which the last is the retries, and two queues.
                retries = re.findall(r'/\+?(\d+) \d+/\d+ "', line)
                attempts += 1 + int(retries[0])
        return attempts

    async def run(
        self,
        proxy: str,
        configuration: str,
        fault: str | None,
        schedule: Schedule,
        started: asyncio.Barrier | None = None,
    ) -> Figures:
        """Starts everything, waits for other runs at `started`, sends the load, and ends all."""
        arrivals = arrival_times(self.seed, schedule.load)
        first = sum(at < schedule.warmup for at in arrivals)
        with self.cleanup:
            backends = [self.start_backend(port) for port in BACKEND_PORTS]
            for port in BACKEND_PORTS:
                await self.wait_until_listening(port)
            if started:
                await started.wait()
            self.start_proxy(proxy, configuration)
            await asyncio.gather(
                self.wait_until_listening(PROXY_PORT), asyncio.sleep(schedule.lead)
            )
            async with asyncio.TaskGroup() as tasks:
                if fault:
                    tasks.create_task(self.inject(fault, backends[0], schedule))
                sent = [tasks.create_task(self.request(*each)) for each in enumerate(arrivals)]
            # The proxy logs a request after its client has the response.
            await asyncio.sleep(0.5)
        outcomes = [task.result() for task in sent[first:]]
        latencies = sorted(latency for latency in outcomes if latency is not None)
        return Figures(
            error_rate=1 - len(latencies) / len(outcomes),
            p99=latencies[math.ceil(0.99 * len(latencies)) - 1] if latencies else math.nan,
            attempts=self.count_attempts(proxy, first) / len(outcomes),
        )


def arrival_times(seed: int, seconds: int) -> list[float]:
    """A Poisson process: the same for every configuration and fault."""
    draws = random.Random(f"arrivals {seed}")
    times: list[float] = []
    now = draws.expovariate(RATE)
    while now < seconds:
        times.append(now)
        now += draws.expovariate(RATE)
    return times
