"""A real control plane of Kubernetes, on loopback in a network namespace of its own."""

import contextlib
import http.client
import json
import os
import secrets
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

Object = dict[str, Any]
PORT = 6443
CONTROLLERS = ["kube-controller-manager", "kube-scheduler"]


def isolate() -> None:
    """Starts the script again in a new network namespace, unless it has done so."""
    for program in ["unshare", "ip", "openssl", "etcd", "kubectl", "kube-apiserver", *CONTROLLERS]:
        if not shutil.which(program):
            sys.exit(f"{program} is not on the PATH; .ci/install installs it")
    if os.environ.get("HMS_ISOLATED") != str(os.getpid()):
        os.environ["HMS_ISOLATED"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", *sys.orig_argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def wait_for(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 180
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if holds():
                return
        time.sleep(0.5)
    raise TimeoutError(f"waited in vain for {what}")


class Api:
    """The credentials of an API server, and its client."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.thread = threading.local()
        self.token = secrets.token_hex()
        certify = (
            "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -subj /CN=localhost "
            "-addext subjectAltName=IP:127.0.0.1"
        )
        subprocess.run(certify.split(), cwd=folder, check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=folder / "crt")
        (folder / "tokens.csv").write_text(f"{self.token},admin,1,system:masters\n")
        cluster = {"server": f"https://127.0.0.1:{PORT}", "certificate-authority": "crt"}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        (folder / "config").write_text(json.dumps(config))

    def open(self, method: str, path: str, body: Object | None = None) -> http.client.HTTPResponse:
        form = "strategic-merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{form}"}
        if not hasattr(self.thread, "connection"):
            self.thread.connection = http.client.HTTPSConnection(
                "127.0.0.1", PORT, context=self.tls
            )
        connection: http.client.HTTPSConnection = self.thread.connection
        try:
            connection.request(method, path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
        except OSError:
            connection.close()
            raise
        if response.status >= 300:
            error = FileNotFoundError if response.status == 404 else OSError
            raise error(f"{method} {path}: {response.read().decode()}")
        return response

    def call(self, method: str, path: str, body: Object | None = None) -> bytes:
        return self.open(method, path, body).read()

    def create(self, namespace: str | None, item: Object) -> None:
        root = "api" if item["apiVersion"] == "v1" else "apis"
        scope = f"namespaces/{namespace}/" if namespace else ""
        self.call("POST", f"/{root}/{item['apiVersion']}/{scope}{item['kind'].lower()}s", item)

    def kubectl(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        own = [f"--kubeconfig={self.folder}/config", f"--cache-dir={self.folder}/cache"]
        return subprocess.run(["kubectl", *own, *arguments], capture_output=True, text=True)


def listens(port: int) -> bool:
    with socket.create_connection(("127.0.0.1", port)):
        return True


@contextlib.contextmanager
def running(controllers: list[str]) -> Iterator[Api]:
    """etcd, the API server and these controllers. Call `isolate` first."""
    with contextlib.ExitStack() as stack:
        api = Api(Path(stack.enter_context(tempfile.TemporaryDirectory())))

        def start(command: str) -> None:
            words = command.split()
            log = stack.enter_context(open(api.folder / f"{words[0]}.log", "w"))
            process = subprocess.Popen(words, cwd=api.folder, stdout=log, stderr=log)
            stack.enter_context(process)
            stack.callback(process.kill)

        start("etcd --unsafe-no-fsync --data-dir data")
        wait_for("etcd", lambda: listens(2379))
        start(
            "kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 "
            "--advertise-address 127.0.0.1 --endpoint-reconciler-type none "
            "--service-cluster-ip-range 10.96.0.0/16 --token-auth-file tokens.csv "
            "--tls-cert-file crt --tls-private-key-file key --service-account-issuer local "
            "--service-account-key-file crt --service-account-signing-key-file key "
            "--disable-admission-plugins ServiceAccount --enable-admission-plugins PodNodeSelector"
        )
        wait_for("the API server", lambda: api.call("GET", "/readyz"))
        for program in controllers:
            start(
                f"{program} --kubeconfig config --leader-elect=false --secure-port 0 "
                "--kube-api-qps 500 --kube-api-burst 1000"
            )
        yield api
