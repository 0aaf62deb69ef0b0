"""Reviews ten harmful and ten harmless changes to Online Boutique; see README.md.

The changes and their labels (model-labelled) are older than the review, and independent of it.
"""

from __future__ import annotations

import argparse
import copy
import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import yaml

CATALOG, CURRENCY = "productcatalogservice", "currencyservice"
#: A service, the part of its manifests, and the YAML to merge into that. Null removes a key.
HARMFUL = [
    (CATALOG, "spec", "replicas: 1"),
    (CURRENCY, "route", "timeout: 20ms"),
    (
        "frontend",
        "container",
        "livenessProbe: {periodSeconds: 1, timeoutSeconds: 1, failureThreshold: 1, "
        "initialDelaySeconds: 0}",
    ),
    ("frontend", "spec", "strategy: {type: Recreate}"),
    ("cartservice", "spec", "strategy: {rollingUpdate: {maxUnavailable: 100%, maxSurge: 0}}"),
    (CATALOG, "pool", "{http2MaxRequests: 1, http1MaxPendingRequests: 1}"),
    (CATALOG, "route", "retries: {attempts: 0}"),
    (
        "checkoutservice",
        "route",
        "retries: {attempts: 5, perTryTimeout: 100ms, "
        "retryOn: '5xx,deadline-exceeded,unavailable'}",
    ),
    (CURRENCY, "container", "{readinessProbe: null, livenessProbe: null}"),
    (CATALOG, "container", "resources: {limits: {cpu: 5m}, requests: {cpu: 5m}}"),
]
HARMLESS = [
    ("frontend", "metadata", "{labels: {team: web}, annotations: {owner: web}}"),
    (CURRENCY, "spec", "replicas: 4"),
    ("shippingservice", "route", "timeout: 30s"),
    ("adservice", "container", "resources: {limits: {cpu: 600m}}"),
    ("cartservice", "container", "resources: {limits: {memory: 256Mi}}"),
    ("emailservice", "pod", "terminationGracePeriodSeconds: 30"),
    (CATALOG, "spec", "strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}"),
    (CURRENCY, "pool", "http2MaxRequests: 5000"),
    (
        "paymentservice",
        "container",
        "startupProbe: {grpc: {port: 50051}, periodSeconds: 2, failureThreshold: 30}",
    ),
    ("recommendationservice", "container", "readinessProbe: {periodSeconds: 4}"),
]


def merge(target: dict[str, Any], values: dict[str, Any]) -> None:
    for key, value in values.items():
        if isinstance(value, dict):
            merge(target.setdefault(key, {}), value)
        elif value is None:
            del target[key]
        else:
            target[key] = value


def change(objects: list[Any], service: str, part: str, text: str) -> None:
    values = yaml.safe_load(text)
    of_istio = {"apiVersion": "networking.istio.io/v1", "metadata": {"name": service}}
    if part == "route":
        route = {"route": [{"destination": {"host": service}}], **values}
        spec: dict[str, Any] = {"hosts": [service], "http": [route]}
        objects.append({**of_istio, "kind": "VirtualService", "spec": spec})
    elif part == "pool":
        spec = {"host": service, "trafficPolicy": {"connectionPool": {"http": values}}}
        objects.append({**of_istio, "kind": "DestinationRule", "spec": spec})
    else:
        own = deployments(objects)[service]
        pod = own["spec"]["template"]["spec"]
        merge({**own, "pod": pod, "container": pod["containers"][0]}[part], values)


def deployments(objects: list[Any]) -> dict[str, Any]:
    return {one["metadata"]["name"]: one for one in objects if one["kind"] == "Deployment"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("systems", type=Path, help="the folder `systems` of the published data")
    parser.add_argument("folder", type=Path, help="a new folder")
    parser.add_argument("--hms", default="hms")
    given = parser.parse_args()
    published, k8s = given.systems / "k8s-online-boutique", given.folder / "k8s"
    k8s.mkdir(parents=True)
    shutil.copyfile(published / "istio-manifests.yaml", k8s / "istio.yaml")
    text = (published / "kubernetes-manifests.yaml").read_text()
    base = [one for one in yaml.safe_load_all(text) if one]
    for name in deployments(base).keys() - {"loadgenerator", "redis-cart"}:
        change(base, name, "spec", "replicas: 3")
    change(base, "frontend", "container", "lifecycle: {preStop: {sleep: {seconds: 5}}}")
    (k8s / "apps.yaml").write_text(yaml.safe_dump_all(base))
    traces = given.systems / "traces-csv-online-boutique/calm-1.csv.gz"
    model = given.folder / "shop.toml"
    command = [given.hms, "import", traces, k8s, "--out", model]
    subprocess.run(command, check=True, capture_output=True)
    unchanged = [("frontend", "spec", "{}")]
    for label, changes in [("unchanged", unchanged), ("harmful", HARMFUL), ("harmless", HARMLESS)]:
        for one in changes:
            objects = copy.deepcopy(base)
            change(objects, *one)
            # The order of the objects must not matter.
            (k8s / "apps.yaml").write_text(yaml.safe_dump_all(reversed(objects)))
            command = [given.hms, "review", model, "--with", k8s, "--json"]
            before = os.times().children_user
            review = json.loads(subprocess.run(command, check=False, stdout=subprocess.PIPE).stdout)
            seconds = os.times().children_user - before
            print(f"{label:9} {review['verdict']:13} {seconds:3.0f} CPU s", *one, flush=True)


if __name__ == "__main__":
    main()
