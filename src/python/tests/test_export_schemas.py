"""Exports pass the schemas of Istio and the Gateway API, Envoy's protobuf definitions, and grpcio."""

import functools
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import grpc
import jsonschema
import pytest
import yaml
from conftest import command
from envoy.config.cluster.v3.cluster_pb2 import Cluster
from envoy.config.route.v3.route_pb2 import RouteConfiguration
from google.protobuf import json_format

DEFINITIONS = {
    "istio": "istio-crd-schemas/customresourcedefinitions.gen.yaml",
    "gateway-api": "gateway-api/gateway.networking.k8s.io_httproutes.yaml",
}
LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
SECONDS = {"ms": 1e-3, "s": 1, "m": 60, "h": 3600}

SCENARIO = """version = 1
name = "mine"
stack = "istio"
run = { duration = "6s", warmup = "1s" }
cluster = { nodes = 3 }
service = [{ name = "api", call = [{ service = "store" }] }, { name = "store", replicas = 3 }]
load = [{ name = "users", service = "api", arrivals = "20/s" }]
fault = [{ kind = "gray", at = "2s", for = "3s", errors = 0.5, target = { service = "store", replica = "random" } }]
"""

# No search recommends so much at once. These changes reach every kind of field that an export writes.
MANY_RETRIES = """[[override]]
to = "store"
timeout = "150ms"
deadline = "1500ms"
retry = { attempts = 4, pause = "50ms", errors = true, timeouts = true, resets = true }
retry_budget = { enabled = true, share = 0.1 }
balancing.choice = "round_robin"
outlier = { enabled = true, consecutive = 2, ejected_share = 0.34, ejection = "3s", interval = "2s" }
connections = { enabled = true, per_service = 16, queue = 4 }
bulkhead = { enabled = true, caller = 64 }
"""
NO_RETRIES = """[[override]]
from = "api"
to = "store"
deadline = "750ms"
retry.attempts = 1
"""

FILES = {
    "istio": """apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: store}
spec:
  hosts: [store]
  http:
  - route: [{destination: {host: store}}]
    retries: {attempts: 1, perTryTimeout: 2s}
""",
    "gateway-api": """apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: store}
spec:
  parentRefs: [{group: "", kind: Service, name: store}]
  rules:
  - backendRefs: [{name: store, port: 80}]
    timeouts: {request: 10s, backendRequest: 2s}
""",
    "envoy": """resources:
- "@type": type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  virtual_hosts:
  - name: all
    domains: ["*"]
    routes:
    - match: {prefix: /}
      route: {cluster: store}
- "@type": type.googleapis.com/envoy.config.cluster.v3.Cluster
  name: store
""",
    "grpc": '{"methodConfig": [{"name": [{"service": "shop.Store"}], "timeout": "2s"}]}\n',
}


def forbid_unknown_fields(schema: dict[str, Any]) -> dict[str, Any]:
    """The API server drops or rejects them, while JSON Schema lets them pass."""
    if "properties" in schema and not schema.get("x-kubernetes-preserve-unknown-fields"):
        schema["additionalProperties"] = False
    if schema.get("nullable"):
        schema["type"] = [schema["type"], "null"]
    for inner in [*schema.get("properties", {}).values(), *filter(None, [schema.get("items")])]:
        forbid_unknown_fields(inner)
    return schema


@functools.cache
def validators(system: str) -> dict[tuple[str, str], jsonschema.Draft4Validator]:
    """The validator of each API version and kind."""
    found = {}
    file = Path(os.environ["HMS_TEST_DATA"], "systems", DEFINITIONS[system])
    for definition in filter(None, yaml.load_all(file.read_text(), LOADER)):
        spec = definition["spec"]
        for version in spec["versions"]:
            schema = forbid_unknown_fields(version["schema"]["openAPIV3Schema"]["properties"]["spec"])
            found[f"{spec['group']}/{version['name']}", spec["names"]["kind"]] = jsonschema.Draft4Validator(schema)
    return found


def seconds(text: str) -> float:
    parts = re.findall(r"([\d.]+)(ms|s|m|h)", text)
    assert "".join(map("".join, parts)) == text, text
    return sum(float(number) * SECONDS[unit] for number, unit in parts)


def check_manifests(system: str, text: str) -> None:
    """The rules that the schemas have in CEL are restated here."""
    for each in yaml.load_all(text, LOADER):
        validators(system)[each["apiVersion"], each["kind"]].validate(each["spec"])
        for route in each["spec"].get("http", []):
            retries = route.get("retries", {})
            assert retries.get("attempts") or set(retries) <= {"attempts"}, retries
            times = [route.get("timeout"), retries.get("perTryTimeout"), retries.get("backoff")]
            assert all(seconds(time) >= 1e-3 for time in filter(None, times)), route
        for rule in each["spec"].get("rules", []):
            times = {key: seconds(time) for key, time in rule.get("timeouts", {}).items()}
            assert not 0 < times.get("request", 0) < times.get("backendRequest", 0), rule


def check_envoy(text: str) -> None:
    for resource in yaml.load(text, LOADER)["resources"]:
        message = Cluster() if resource.pop("@type").endswith(".Cluster") else RouteConfiguration()
        json_format.ParseDict(resource, message)


def check_grpc(text: str) -> None:
    """With a bad config every call is an invalid argument; with a good one, it finds that the socket does not exist."""
    channel = grpc.insecure_channel("unix:absent.sock", [("grpc.service_config", text)])
    with channel, pytest.raises(grpc.RpcError) as failure:
        channel.unary_unary("/none.None/None")(b"", timeout=20)
    assert failure.value.code() != grpc.StatusCode.INVALID_ARGUMENT, failure.value


def exports(system: str) -> Iterator[str]:
    """The text of each fragment and of each patched file."""
    Path("mine.toml").write_text(SCENARIO)
    command("evolve mine.toml --trials 60 --out found")
    stored = Path("found/recommendation.json")
    for number, changes in enumerate([MANY_RETRIES, NO_RETRIES]):
        stored.write_text(json.dumps({**json.loads(stored.read_text()), "changes": changes}))
        yield command(f"export found --to {system}")
        folder = Path(f"files-{number}")
        folder.mkdir()
        (folder / ("own.json" if system == "grpc" else "own.yaml")).write_text(FILES[system])
        diff = command(f"export found --to {system} --patch {folder}")
        subprocess.run(["git", "apply"], input=diff, text=True, check=True)
        patched = [file.read_text() for file in folder.iterdir()]
        assert FILES[system] not in patched
        yield from patched


def check_exports(system: str) -> None:
    check = {"envoy": check_envoy, "grpc": check_grpc}.get(system, functools.partial(check_manifests, system))
    for text in exports(system):
        check(text)
    with pytest.raises((AssertionError, jsonschema.ValidationError, json_format.ParseError)):
        check(FILES[system].replace("2s", "2 seconds").replace("cluster: store", "clutser: store"))


@pytest.mark.parametrize("system", [system for system in FILES if system not in DEFINITIONS])
def test_a_library_accepts_fragments_and_patched_files(system: str) -> None:
    check_exports(system)


@pytest.mark.parametrize("system", DEFINITIONS)
def test_a_published_schema_accepts_fragments_and_patched_files(system: str) -> None:
    check_exports(system)
