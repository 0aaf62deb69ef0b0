"""Applies each NAME.yaml of a folder to the namespace NAME of a real control plane.

For the Nth list of kinds, it writes what `kubectl get` then shows to NAME.N.dump. The controllers
of custom resources do not run. Those without a definition among `--crds` get one without a schema.
"""

import argparse
import sys
import time
from pathlib import Path

import control_plane
from dump import SETTLING_SECONDS

WITHOUT_SCHEMA = [
    ("argoproj.io", "v1alpha1", "Rollout"),
    ("gateway.networking.k8s.io", "v1", "Gateway"),
    ("gateway.networking.k8s.io", "v1", "GRPCRoute"),
    ("keda.sh", "v1alpha1", "ScaledObject"),
]


def definition(group: str, version: str, kind: str) -> control_plane.Object:
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": f"{plural}.{group}",
            "annotations": {"api-approved.kubernetes.io": "unapproved, for a test"},
        },
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": version, "served": True, "storage": True, "schema": schema}],
        },
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--kinds", nargs="+", required=True)
    parser.add_argument("--crds", nargs="+", default=[])
    options = parser.parse_args()

    control_plane.isolate()
    with control_plane.running(["kube-controller-manager"]) as api:

        def kubectl(*arguments: str) -> str:
            ended = api.kubectl(*arguments)
            if ended.returncode:
                sys.exit(ended.stderr)
            return ended.stdout

        for file in options.crds:
            kubectl("create", "-f", file)
        for names in WITHOUT_SCHEMA:
            api.create(None, definition(*names))
        kubectl("wait", "--for=condition=established", "--timeout=3m", "crd", "--all")

        files = sorted(options.folder.glob("*.yaml"))
        for file in files:
            kubectl("create", "namespace", file.stem)
            kubectl("apply", "-n", file.stem, "-f", str(file))
        control_plane.wait_for("pods", lambda: kubectl("get", "pods", "-n", files[-1].stem))
        time.sleep(SETTLING_SECONDS)

        for file in files:
            for number, kinds in enumerate(options.kinds):
                printed = kubectl("get", kinds, "-n", file.stem, "-o", "yaml")
                file.with_suffix(f".{number}.dump").write_text(printed)


if __name__ == "__main__":
    main()
