"""HTTP/1.1 through a proxy. A request goes on when its caller has left, and has no deadline."""

import asyncio
import contextlib
import re
from collections.abc import AsyncIterator

from backend import SERVER, Attributes, Replica
from system import Request

RESOURCES = {"web": "/purchases", "orders": "/orders", "ledger": "/charges"}
BODY = '{"cents":100}'
LENGTH = re.compile(r"\r\ncontent-length: (\d+)\r\n", re.IGNORECASE)
CONTEXT = re.compile(r"\r\nx-trace: (\w+)-(\w*)\r\n", re.IGNORECASE)


def route(tier: str, is_write: bool) -> tuple[str, str]:
    return ("POST", RESOURCES[tier]) if is_write else ("GET", RESOURCES[tier] + "/{id}")


async def exchange(port: int, message: str, timeout: float | None) -> bool:
    """Whether a request on a new connection gets a whole response with a status 2xx."""
    with contextlib.suppress(ConnectionError, EOFError, TimeoutError):
        async with asyncio.timeout(timeout):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with contextlib.closing(writer):
                writer.write(message.encode())
                head, _ = await read_message(reader)
                return head.startswith("HTTP/1.1 2")
    return False


async def read_message(reader: asyncio.StreamReader) -> tuple[str, bytes]:
    """The head of a request or response, and the body if its length is stated."""
    head = (await reader.readuntil(b"\r\n\r\n")).decode()
    length = LENGTH.search(head)
    return head, await reader.readexactly(int(length[1]) if length else 0)


class Http:
    """A transport whose calls each open a connection to the proxy's port for their tier."""

    def __init__(self, ports: dict[str, int]) -> None:
        self.ports = ports

    @contextlib.asynccontextmanager
    async def serve(self, replica: Replica, port: int) -> AsyncIterator[None]:
        connections: set[asyncio.Task[None]] = set()

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            if not server.is_serving():
                writer.close()
                return
            task = asyncio.create_task(respond(replica, reader, writer))
            connections.add(task)
            task.add_done_callback(connections.remove)
            task.add_done_callback(lambda _: writer.close())

        server = await asyncio.start_server(
            accept, "127.0.0.1", port, reuse_port=True, backlog=1024, start_serving=False
        )
        try:
            await server.start_serving()
            yield
        finally:
            server.close()
            for task in connections:
                task.cancel()

    async def call(self, tier: str, request: Request, timeout: float | None) -> bool:
        method, path = route(tier, request.is_write)
        head = f"{method} {path.format(id=42)} HTTP/1.1\r\nHost: {tier}\r\n"
        head += f"X-Trace: {request.trace}-{request.parent}\r\n"
        rest = f"Content-Length: {len(BODY)}\r\n\r\n{BODY}" if request.is_write else "\r\n"
        return await exchange(self.ports[tier], head + rest, timeout)

    def describe(self, tier: str, is_write: bool, kind: int) -> tuple[str, Attributes]:
        method, template = route(tier, is_write)
        path = template.format(id=42)
        common: Attributes = {
            "http.request.method": method,
            "http.response.status_code": 200,
            "network.protocol.version": "1.1",
            "server.address": tier,
        }
        if kind == SERVER:
            return f"{method} {template}", common | {"http.route": template, "url.path": path}
        return method, common | {"url.full": f"http://{tier}{path}"}


async def respond(
    replica: Replica, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Serves the requests of one connection. Those without a trace are health checks."""
    with contextlib.suppress(ConnectionError, EOFError):
        while True:
            head, _ = await read_message(reader)
            is_write = head.startswith("POST")
            context = CONTEXT.search(head)
            request = Request(context[1], is_write, context[2]) if context else None
            status = await replica.handle(request)
            writer.write(f"HTTP/1.1 {status} {status.phrase}\r\nContent-Length: 0\r\n\r\n".encode())
            if " HTTP/1.0\r\n" in head:
                return
