"""Applies manifests to a real control plane, and prints what `kubectl get` then shows of them.

python experiments/testbeds/controllers/dump.py tests/cli/cluster/applied.yaml > tests/cli/cluster/dump.yaml
"""

import sys
import time

import control_plane

# An autoscaler acts every 15 s.
SETTLING_SECONDS = 20


def main() -> None:
    control_plane.isolate()
    with control_plane.running(["kube-controller-manager"]) as api:

        def kubectl(*arguments: str) -> str:
            ended = api.kubectl(*arguments)
            if ended.returncode:
                sys.exit(ended.stderr)
            return ended.stdout

        kubectl("create", "namespace", "shop")
        kubectl("apply", "-n", "shop", "-f", sys.argv[1])
        control_plane.wait_for("pods", lambda: kubectl("get", "pods", "-n", "shop"))
        time.sleep(SETTLING_SECONDS)
        print(kubectl("get", "all,pdb,ing,cm", "-n", "shop", "-o", "yaml"), end="")


if __name__ == "__main__":
    main()
