"""Starts Perdure, Restate and the services on loopback, and sends them requests."""
import contextlib
import dataclasses
import http.client
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("cluster", "migration")]
from ports import free_port
from processes import Node
from restate_server import RestateServer

E2E = Path(__file__).resolve().parents[1] / "e2e"
HOST = "127.0.0.1"
START_SECONDS = 120


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if condition():
                return
        time.sleep(0.1)
    raise TimeoutError(f"timed out after {START_SECONDS} s waiting for {what}")


def post(port: int, path: str, body: object, headers: dict[str, str] | None = None) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        connection.request("POST", path, json.dumps(body), {"content-type": "application/json"} | (headers or {}))
        response = connection.getresponse()
        return response.status, response.read()


@dataclasses.dataclass(frozen=True)
class Result:
    """The rows of a query, or the reason why it was refused."""

    rows: list[dict[str, object]] | None
    error: str = ""


@dataclasses.dataclass(frozen=True)
class Server:
    ingress: int
    admin: int

    def query(self, sql: str) -> Result:
        try:
            status, body = post(self.admin, "/query", {"query": sql}, {"accept": "application/json"})
        except (http.client.IncompleteRead, http.client.RemoteDisconnected):
            # Restate streams its response, and closes the connection when a later row fails.
            return Result(None, "the response was cut off")
        if status != 200:
            return Result(None, f"{status} {body.decode()}")
        return Result(json.loads(body)["rows"])


@contextlib.contextmanager
def process(command: list[str], environment: dict[str, str], log: Path) -> Iterator[None]:
    with log.open("w") as file:
        child = subprocess.Popen(command, env=os.environ | environment, stdout=file, stderr=file)
    try:
        yield
    finally:
        child.kill()
        child.wait()


@contextlib.contextmanager
def services(folder: Path) -> Iterator[int]:
    """Run tests/e2e/sql_services.ts, and yield its port."""
    subprocess.run([E2E / "install"], check=True)
    port = free_port()
    command = ["node", str(E2E / "sql_services.ts"), str(port)]
    with process(command, {"RESTATE_LOGGING": "ERROR"}, folder / "services.log"):
        yield port


@contextlib.contextmanager
def perdure(binary: str, folder: Path) -> Iterator[Server]:
    node = Node(binary, str(folder), 1)
    node.shards = 2
    try:
        node.start(START_SECONDS)
        yield Server(node.ports["ingress"], node.ports["admin"])
    finally:
        node.kill()


@contextlib.contextmanager
def restate(binary: str, folder: Path) -> Iterator[Server]:
    with RestateServer(binary, str(folder), DEFAULT_NUM_PARTITIONS="2") as node:
        yield Server(node.ports["ingress"], node.ports["admin"])
