"""Sends every kind of patch through the strict dry run of a real API server."""

import argparse
import json
import shutil
import tempfile
import tomllib
from pathlib import Path

import cases
import control_plane
from case import Case, named
from control_plane import Api, Object
from model import Hms

PATCHES = Path(__file__).resolve().parents[3] / "tests/cli/patches.toml"
SCENARIO = """version = 1
stack = "istio"
run = { duration = "6s", warmup = "1s" }
cluster = { nodes = 3 }
load = [{ name = "users", service = "web", arrivals = "20/s" }]
fault = [{ kind = "gray", at = "2s", errors = 0.5, target = { service = "api", replica = 0 } }]
[[service]]
name = "web"
call = [{ service = "api" }]
[[service]]
name = "api"
autoscaler = { max = 20, cpu_request = 0.1, cpu_target = 0.5 }
"""


def manifests(patch: Object) -> list[Object]:
    """A workload, and with `has_own` the objects and fields that a patch would otherwise add."""
    case = Case("api", [], autoscaler={})
    routes = []
    if patch.get("has_own"):
        case.budget = {"maxUnavailable": 3}
        case.spec = cases.rolling(1, 2)
        case.toleration = 200
        case.pre_stop = 1
        if patch["system"] == "istio":
            http = [{"route": [{"destination": {"host": "api"}}], "retries": {"attempts": 1}}]
            spec: Object = {"hosts": ["api"], "http": http}
            routes.append(named("networking.istio.io/v1", "VirtualService", spec))
        elif patch["system"] == "gateway-api":
            rule = {"backendRefs": [{"name": "api", "port": 80}], "timeouts": {"request": "9s"}}
            spec = {
                "parentRefs": [{"group": "", "kind": "Service", "name": "api"}],
                "rules": [rule],
            }
            routes.append(named("gateway.networking.k8s.io/v1", "HTTPRoute", spec))
    items = case.manifests()
    container = items[0]["spec"]["template"]["spec"]["containers"][0]
    container["readinessProbe"]["httpGet"]["path"] = "/actuator/health"
    container["livenessProbe"] = {"httpGet": {"path": "/live", "port": 80}}
    return items + routes


def refusal(api: Api, *arguments: str) -> str:
    """Why the server refuses some objects; empty if it accepts them."""
    ended = api.kubectl("apply", "--validate=strict", *arguments)
    return ended.stderr if ended.returncode else ""


def check(api: Api, hms: Hms, name: str, patch: Object) -> None:
    """The patched files are an update of the original ones."""
    shutil.rmtree(hms.folder / "k8s", ignore_errors=True)
    hms.write_manifests(manifests(patch))
    api.create(None, named("v1", "Namespace", {}, name))
    files = [f"--namespace={name}", f"--filename={hms.folder}/k8s"]
    cause = refusal(api, *files)
    assert not cause, cause
    stored = hms.folder / "found/recommendation.json"
    stored.write_text(json.dumps(json.loads(stored.read_text()) | {"changes": patch["changes"]}))
    export = hms.patch(patch["system"])
    assert not export["omitted"], (name, export["omitted"])
    cause = refusal(api, "--dry-run=server", *files)
    assert not cause, (name, cause, export["text"])
    print("accepted:", name)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hms", type=Path, required=True, help="the program")
    parser.add_argument("crds", nargs="+", help="the CRDs of Istio, and the experimental HTTPRoute")
    arguments = parser.parse_args()
    control_plane.isolate()
    patches = tomllib.loads(PATCHES.read_text())
    with control_plane.running([]) as api, tempfile.TemporaryDirectory() as folder:
        cause = refusal(api, "--server-side", *(f"--filename={file}" for file in arguments.crds))
        assert not cause, cause
        hms = Hms(arguments.hms, Path(folder))
        (hms.folder / "model.toml").write_text(SCENARIO)
        hms.run("evolve model.toml --trials 60 --no-stress --out found")
        api.kubectl("wait", "--for=condition=Established", "crd", "--all").check_returncode()
        for name, patch in patches.items():
            check(api, hms, name, patch)
        wrong = hms.folder / "wrong.json"
        wrong.write_text(json.dumps(named("networking.istio.io/v1", "VirtualService", {"htp": []})))
        assert "unknown field" in refusal(api, "--dry-run=server", f"--filename={wrong}")


if __name__ == "__main__":
    main()
