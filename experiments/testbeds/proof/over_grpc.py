"""gRPC without a proxy. Deadlines are passed on, and a request ends when its caller has left."""

import contextlib
import functools
import time
from collections.abc import AsyncIterator
from http import HTTPStatus
from typing import Any

import grpc

from backend import Attributes, Replica
from system import Request

RESOURCES = {"web": "Purchase", "orders": "Order", "ledger": "Charge"}
CODES = {
    # That of an uncaught exception.
    HTTPStatus.INTERNAL_SERVER_ERROR: grpc.StatusCode.UNKNOWN,
    HTTPStatus.SERVICE_UNAVAILABLE: grpc.StatusCode.UNAVAILABLE,
}


def service(tier: str) -> str:
    return f"shop.v1.{tier.title()}"


def method(tier: str, is_write: bool) -> str:
    return ("Create" if is_write else "Get") + RESOURCES[tier]


class Grpc:
    """A transport with a channel to the replicas of each tier that it calls."""

    def __init__(self, ports: dict[str, list[int]], service_config: str) -> None:
        self.ports = ports
        self.options = [
            ("grpc.service_config", service_config),
            ("grpc.enable_http_proxy", 0),
            # Replicas share this process, and must not share their connections.
            ("grpc.use_local_subchannel_pool", 1),
        ]
        self.channels: dict[str, Any] = {}

    @contextlib.asynccontextmanager
    async def serve(self, replica: Replica, port: int) -> AsyncIterator[None]:
        tier = replica.tier.name
        methods = {
            method(tier, is_write): grpc.unary_unary_rpc_method_handler(
                functools.partial(respond, replica, is_write)
            )
            for is_write in (False, True)
        }
        handler = grpc.method_handlers_generic_handler(service(tier), methods)
        server = grpc.aio.server(handlers=[handler])
        server.add_insecure_port(f"127.0.0.1:{port}")
        await server.start()
        try:
            yield
        finally:
            await server.stop(grace=None)

    async def call(self, tier: str, request: Request, timeout: float | None) -> bool:
        if tier not in self.channels:
            target = "ipv4:" + ",".join(f"127.0.0.1:{port}" for port in self.ports[tier])
            self.channels[tier] = grpc.aio.insecure_channel(target, self.options)
        stub = self.channels[tier].unary_unary(f"/{service(tier)}/{method(tier, request.is_write)}")
        try:
            await stub(f"{request.trace}-{request.parent}".encode(), timeout=timeout)
        except grpc.aio.AioRpcError:
            return False
        return True

    def describe(self, tier: str, is_write: bool, kind: int) -> tuple[str, Attributes]:
        return f"{service(tier)}/{method(tier, is_write)}", {
            "rpc.system": "grpc",
            "rpc.service": service(tier),
            "rpc.method": method(tier, is_write),
            "rpc.grpc.status_code": 0,
        }

    async def close(self) -> None:
        for channel in self.channels.values():
            await channel.close()


async def respond(replica: Replica, is_write: bool, message: bytes, context: Any) -> bytes:
    trace, parent = message.decode().split("-")
    deadline = time.monotonic() + context.time_remaining()
    status = await replica.handle(Request(trace, is_write, parent), deadline)
    if status != HTTPStatus.OK:
        # After `set_code` and a message, the client would have headers and retry nothing.
        await context.abort(CODES[status])
    return b""
