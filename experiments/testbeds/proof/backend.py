"""The application: a replica with its workers, its faults and its spans, on any transport."""

import asyncio
import contextlib
import json
import math
import random
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from typing import Any, Protocol

from system import SIGMA, TIERS, Request, Tier

# OTLP's SpanKind.
SERVER = 2
CLIENT = 3

Attributes = dict[str, str | int]


class Transport(Protocol):
    """How one replica, or the users, call and are called."""

    def serve(self, replica: "Replica", port: int) -> contextlib.AbstractAsyncContextManager[None]:
        """Listens. Leaving drops all connections and requests, as the death of a process does."""

    async def call(self, tier: str, request: Request, timeout: float | None) -> bool:
        """Whether the call succeeds."""

    def describe(self, tier: str, is_write: bool, kind: int) -> tuple[str, Attributes]:
        """Name and attributes of a successful span, by OpenTelemetry's semantic conventions."""


@dataclass
class Records:
    """What the replicas of one run have done. Counts are by tier and trace."""

    spans: list[str] | None
    """Lines of OTLP JSON, if the run is traced."""
    attempts: Counter[tuple[str, str]] = field(default_factory=Counter)
    writes: Counter[tuple[str, str]] = field(default_factory=Counter)


class Replica:
    """Workers behind a queue. A request holds its worker while it sleeps and makes its call."""

    def __init__(self, tier: Tier, number: int, transport: Transport, records: Records) -> None:
        self.tier = tier
        self.number = number
        self.transport = transport
        self.records = records
        self.callee = dict(zip(TIERS, TIERS[1:], strict=False)).get(tier.name)
        self.workers = asyncio.Semaphore(tier.workers)
        self.admitted = 0
        self.errors = 0.0
        self.slowdown = 1.0
        self.running = asyncio.Event()
        """Cleared during a hang, in which no request takes a step, not even to be rejected."""
        self.running.set()

    async def handle(self, request: Request | None, deadline: float | None = None) -> HTTPStatus:
        """Serves a request, or without one a health check. `deadline` is a monotonic time."""
        await self.running.wait()
        if self.admitted >= self.tier.workers + self.tier.queue:
            return HTTPStatus.SERVICE_UNAVAILABLE
        async with self.worker():
            if request is None:
                return HTTPStatus.OK
            with self.span(self.tier.name, request, SERVER) as traced:
                has_succeeded = await self.work(traced, deadline)
        return HTTPStatus.OK if has_succeeded else HTTPStatus.INTERNAL_SERVER_ERROR

    @contextlib.asynccontextmanager
    async def worker(self) -> AsyncIterator[None]:
        self.admitted += 1
        try:
            async with self.workers:
                await self.running.wait()
                yield
                await self.running.wait()
        finally:
            self.admitted -= 1

    async def work(self, request: Request, deadline: float | None) -> bool:
        key = (self.tier.name, request.trace)
        self.records.attempts[key] += 1
        # An attempt has the same luck under every configuration, so that runs are paired.
        draws = random.Random(f"{key} {self.records.attempts[key]}")
        median = self.tier.write_median if request.is_write else self.tier.read_median
        await asyncio.sleep(self.slowdown * draws.lognormvariate(math.log(median), SIGMA))
        await self.running.wait()
        if request.is_write:
            self.records.writes[key] += 1
        if self.callee:
            timeout = None if deadline is None else deadline - time.monotonic()
            with self.span(self.callee, request, CLIENT) as traced:
                if not await self.transport.call(self.callee, traced, timeout):
                    return False
        return draws.random() >= self.errors

    @contextlib.contextmanager
    def span(self, tier: str, request: Request, kind: int) -> Iterator[Request]:
        """Records a span, and yields the request as its child."""
        if self.records.spans is None:
            yield request
            return
        identity = random.randbytes(8).hex()
        start = time.time_ns()
        yield replace(request, parent=identity)
        name, attributes = self.transport.describe(tier, request.is_write, kind)
        span = {
            "traceId": request.trace,
            "spanId": identity,
            "parentSpanId": request.parent,
            "name": name,
            "kind": kind,
            "startTimeUnixNano": str(start),
            "endTimeUnixNano": str(time.time_ns()),
            "attributes": otlp(attributes),
        }
        instance = f"{self.tier.name}-{self.number}"
        resource = otlp({"service.name": self.tier.name, "service.instance.id": instance})
        batch = {"resource": {"attributes": resource}, "scopeSpans": [{"spans": [span]}]}
        self.records.spans.append(json.dumps({"resourceSpans": [batch]}))


def otlp(attributes: Attributes) -> list[dict[str, Any]]:
    return [
        {"key": key, "value": {"intValue" if isinstance(value, int) else "stringValue": str(value)}}
        for key, value in attributes.items()
    ]
