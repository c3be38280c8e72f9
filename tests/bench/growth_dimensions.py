"""What a user can accumulate on a server, and how the growth benchmark makes it."""
import contextlib
import dataclasses
import http.client
import http.server
import json
import socket
import sys
import time
from collections.abc import Callable

import sleepers
from recovery import fill
from servers import Server, begin_load, until

MANIFEST_PORT = 23081


def application(build: int) -> list[dict[str, object]]:
    """50 handlers with 100 kB of JSON schemas. Each build changes one of them."""
    def handler(number: int) -> dict[str, object]:
        revision = (build + 49 - number) // 50
        fields = {f"field_{i}": {"type": "string", "description": f"Field {i} of {number}, revision {revision}."}
                  for i in range(13)}
        body = {"contentType": "application/json", "jsonSchema": {"type": "object", "properties": fields}}
        return {"name": f"handler{number}", "input": body, "output": body | {"setContentTypeIfEmpty": False}}
    return [{"name": "Application", "ty": "SERVICE", "handlers": [handler(number) for number in range(50)]}]


def small_services(batch: int) -> list[dict[str, object]]:
    return [{"name": f"A{batch}x{number}", "ty": "SERVICE", "handlers": [{"name": "run"}]} for number in range(100)]


class Manifests(http.server.BaseHTTPRequestHandler):
    """Serves /KIND/NUMBER/discover."""

    def do_GET(self) -> None:
        _, kind, number, _ = self.path.split("/")
        services = (application if kind == "application" else small_services)(int(number))
        body = json.dumps({"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 6,
                           "services": services}).encode()
        self.send_response(200)
        self.send_header("content-type", "application/vnd.restate.endpointmanifest.v3+json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def change(server: Server, method: str, path: str, body: object) -> float:
    """Returns how many milliseconds it took."""
    began = time.monotonic()
    status, text = server.ask("admin", method, path, json.dumps(body))
    if status >= http.HTTPStatus.MULTIPLE_CHOICES:
        sys.exit(f"{method} {path} returned {status}: {text.decode()}")
    return (time.monotonic() - began) * 1000


def register(server: Server, kind: str, count: int) -> None:
    for number in range(count):
        change(server, "POST", "/deployments",
               {"uri": f"http://127.0.0.1:{MANIFEST_PORT}/{kind}/{number}", "use_http_11": True})


def add_rules(server: Server, count: int) -> None:
    rules = [{"pattern": f"tenant{number}", "limits": {"concurrency": 5}} for number in range(count)]
    change(server, "PUT", "/limits/rules", rules)


def add_schedules(server: Server, count: int) -> None:
    for number in range(count):
        change(server, "PUT", f"/schedules/s{number}", {"target": "Bench/echo", "every": "1d", "input": "tick"})


def query(server: Server, sql: str) -> list[dict[str, object]]:
    connection = http.client.HTTPConnection(server.address("admin"), timeout=120)
    with contextlib.closing(connection):
        connection.request("POST", "/query", json.dumps({"query": sql}),
                           {"content-type": "application/json", "accept": "application/json"})
        text = connection.getresponse().read()
    if b'"rows"' not in text:
        sys.exit(f"{sql}: {text.decode()}")
    return list(json.loads(text)["rows"])


def add_subscriptions(server: Server, count: int, stack: contextlib.ExitStack) -> None:
    """Their broker accepts connections, and never responds."""
    broker = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=4096))
    change(server, "POST", "/kafka-clusters",
           {"name": "main", "properties": {"bootstrap.servers": f"127.0.0.1:{broker.getsockname()[1]}"}})
    for number in range(count):
        change(server, "POST", "/subscriptions", {"source": f"kafka://main/t{number}", "sink": "service://Bench/echo"})


def add_queued(server: Server, count: int) -> None:
    """Behind the holders of 1,000 objects, whose handler is held by a rate."""
    change(server, "PUT", "/limits/services/BenchObject/handlers/add", {"rate": {"count": 1, "interval": "1h"}})
    fill(server, "send", count, path="/BenchObject/{}/add/send", paths=1000)


def add_objects(server: Server, count: int) -> None:
    fill(server, "send", count, path="/BenchObject/{}/add/send", paths=count)
    unfinished = "SELECT id FROM sys_invocation WHERE status != 'completed' LIMIT 1"
    until(lambda: not query(server, unfinished), sleepers.SECONDS_MAX, "the sends to complete")


def attach_clients(server: Server, count: int, stack: contextlib.ExitStack) -> None:
    driver = stack.enter_context(begin_load(server.address("ingress"), "sleep", count, sleep_ms=sleepers.DAY_MS,
                                            conns=count // 100, seconds=sleepers.SECONDS_MAX))
    stack.callback(driver.kill)
    waiting = "SELECT count(*) AS n FROM sys_invocation WHERE target_service_name = 'BenchSleep'"
    until(lambda: query(server, waiting) == [{"n": count}], 60, "the clients to wait")


@dataclasses.dataclass(frozen=True)
class Dimension:
    usual: int
    grow: Callable[[Server, int, contextlib.ExitStack], object]
    setting: str = ""  # the environment variable that takes the size


DIMENSIONS = {
    "deployments": Dimension(100, lambda server, count, _: register(server, "application", count)),
    "services": Dimension(500, lambda server, count, _: register(server, "services", count // 100)),
    "rules": Dimension(999, lambda server, count, _: add_rules(server, count)),
    "schedules": Dimension(200, lambda server, count, _: add_schedules(server, count)),
    "subscriptions": Dimension(10, add_subscriptions),
    "delayed": Dimension(50_000, lambda server, count, _: fill(server, "schedule", count)),
    "suspended": Dimension(50_000, lambda server, count, _: sleepers.start(server, count)),
    "queued": Dimension(50_000, lambda server, count, _: add_queued(server, count)),
    "state-keys": Dimension(20_000, lambda server, count, _: add_objects(server, count)),
    "timers": Dimension(10_000, lambda server, count, _: sleepers.start_and_wake(server, count)),
    "clients": Dimension(300, attach_clients),
    "partitions": Dimension(48, lambda *_: None, setting="PERDURE_PARTITIONS"),
}
