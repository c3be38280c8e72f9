"""What the tests of subscriptions share: servers with the service of service.cpp, and numbered records."""
import contextlib
import json
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from client import Producer

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from processes import Node, start_all

WAIT_SECONDS_MAX = 60
POLL_SECONDS = 0.05
# A group replaces a dead member sooner. The mock cluster needs a timeout above the three seconds of its first join.
QUICK_GROUP = {"session.timeout.ms": "4000", "heartbeat.interval.ms": "200", "auto.offset.reset": "earliest"}


def request(node: Any, port: str, method: str, path: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    headers = {} if body is None else {"content-type": "application/json", "accept": "application/json"}
    try:
        with urllib.request.urlopen(urllib.request.Request(node.url(port, path), data, headers, method=method),
                                    timeout=WAIT_SECONDS_MAX) as response:
            return json.loads(response.read() or b"null")
    except urllib.error.HTTPError as error:
        raise OSError(f"{method} {path}: {error.code} {error.read().decode()}") from error


def eventually(holds: Callable[[], object], seconds: float = WAIT_SECONDS_MAX) -> bool:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if holds():
                return True
        time.sleep(POLL_SECONDS)
    return False


@contextlib.contextmanager
def servers(binary: str, service: str, folder: str, count: int = 1) -> Iterator[list[Any]]:
    """Start a cluster and the service, and register the service."""
    nodes = [Node(binary, folder, number) for number in range(1, count + 1)]  # type: ignore[no-untyped-call]
    addresses = ",".join(f"127.0.0.1:{node.ports['node']}" for node in nodes)
    for node in nodes:
        node.shards = 2
        node.arguments = ["--replication", "2", "--join", addresses] if count > 1 else []
    with subprocess.Popen([service], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            port = process.stdout.readline().strip().rpartition(":")[2]
            start_all(nodes)  # type: ignore[no-untyped-call]
            deployment = {"uri": f"http://127.0.0.1:{port}"}
            if not eventually(lambda: request(nodes[0], "admin", "POST", "/deployments", deployment)):
                raise RuntimeError(f"cannot register {deployment}")
            yield nodes
        finally:
            process.kill()
            for node in nodes:
                node.kill()  # type: ignore[no-untyped-call]


def add_cluster(node: Any, name: str, properties: dict[str, str]) -> None:
    request(node, "admin", "POST", "/kafka-clusters", {"name": name, "properties": properties})


def subscribe(node: Any, cluster: str, topic: str, handler: str = "append", **options: str) -> str:
    body = {"source": f"kafka://{cluster}/{topic}", "sink": f"service://Sequence/{handler}",
            "options": QUICK_GROUP | options}
    return str(request(node, "admin", "POST", "/subscriptions", body)["id"])


def status(node: Any, subscription: str) -> Any:
    return request(node, "admin", "GET", f"/subscriptions/{subscription}/status")


class Sequences:
    """Writes 0, 1, 2 and so on under each of its keys, and compares that with what the service has received."""

    def __init__(self, producer: Producer, topic: str, keys: int) -> None:
        self.producer, self.topic = producer, topic
        self.keys = [f"{topic}-{number}" for number in range(keys)]
        self.length = 0

    def records(self, count: int) -> Iterator[tuple[bytes, bytes]]:
        """Return the next `count` records of each key."""
        first, self.length = self.length, self.length + count
        return ((key.encode(), b"%d" % number) for number in range(first, self.length) for key in self.keys)

    def write(self, count: int) -> None:
        self.producer.send_all(self.topic, self.records(count))

    def received(self, node: Any, key: str) -> int:
        progress = request(node, "ingress", "POST", f"/Sequence/{key}/progress")
        if not progress.isdigit() or int(progress) > self.length:
            raise AssertionError(f"key {key} of {self.length} records: {progress}")
        return int(progress)

    def arrive(self, node: Any, seconds: float = WAIT_SECONDS_MAX) -> bool:
        """Return whether all have arrived once and in order. Give up when none has arrived for `seconds`.

        One more record per key is written last, so a duplicate of an earlier one cannot still be on its way.
        """
        self.write(1)
        arrived = 0

        def more_have_arrived() -> bool:
            nonlocal arrived
            before, arrived = arrived, sum(self.received(node, key) for key in self.keys)
            return arrived > before

        while arrived < self.length * len(self.keys):
            if not eventually(more_have_arrived, seconds):
                return False
            time.sleep(POLL_SECONDS)
        return True
