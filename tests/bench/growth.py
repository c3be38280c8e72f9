"""Measures what an unrelated call costs on a server that has accumulated something.

For each dimension, three single nodes run side by side: an empty one, one with a usual size, and one with ten times
that. They are measured in alternating rounds, so each ratio to the empty one is from one run.
"""
import argparse
import contextlib
import dataclasses
import http.server
import json
import os
import pathlib
import signal
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, str(pathlib.Path(__file__).parent / "side_by_side"))
from machine import cpu_seconds, peak_mb
from recovery import fill, positive, restart_milliseconds
from servers import DATA, Server, alone_on_the_machine, load, service

IN_FLIGHT = 16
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


@dataclasses.dataclass(frozen=True)
class Dimension:
    usual: int
    grow: Callable[[Server, int], None]


DIMENSIONS = {
    "deployments": Dimension(7, lambda server, count: register(server, "application", count)),
    "services": Dimension(500, lambda server, count: register(server, "services", count // 100)),
    "rules": Dimension(1000, add_rules),
    "schedules": Dimension(200, add_schedules),
    "delayed": Dimension(50_000, lambda server, count: fill(server, "schedule", count)),
}


@dataclasses.dataclass
class Sample:
    cpu_us: float
    p99_ms: float
    change_ms: float


def sample(server: Server, number: int, seconds: float) -> Sample:
    before = sum(cpu_seconds(server.process.pid))
    result = load(server.address("ingress"), "echo", IN_FLIGHT, seconds=seconds, warmup=0)
    cpu = sum(cpu_seconds(server.process.pid)) - before
    if result["errors"] or result["wrong"]:
        sys.exit(f"{result['wrong']} wrong responses, errors {result['errors_by_status']}")
    changes = [change(server, "PUT", "/limits/services/BenchObject", {"concurrency": 1000 + 5 * number + i})
               for i in range(5)]
    change(server, "DELETE", "/limits/services/BenchObject", {})
    return Sample(cpu / result["ok_total"] * 1e6, result["p99"], statistics.median(changes))


@contextlib.contextmanager
def started(number: int) -> Iterator[Server]:
    server = Server("perdure", number)
    try:
        server.start()
        server.wait_healthy()
        server.register()
        server.wait_first_answer()
        yield server
    finally:
        server.remove()


def measure(name: str, options: argparse.Namespace) -> None:
    dimension = DIMENSIONS[name]
    sizes = (0, dimension.usual, 10 * dimension.usual)
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(started(number)) for number in range(len(sizes))]
        for server, size in zip(servers[1:], sizes[1:], strict=True):
            dimension.grow(server, size)
        peaks = [peak_mb(server.process.pid) for server in servers]
        rounds = [[sample(server, number, options.seconds) for server in servers] for number in range(options.rounds)]
        for index, server in enumerate(servers):
            server.kill()
            restart = restart_milliseconds(server)
            ratios = " | ".join(
                f"{statistics.median(getattr(each[index], field) / getattr(each[0], field) for each in rounds):.2f}"
                for field in ("cpu_us", "p99_ms", "change_ms"))
            print(f"| {name} | {sizes[index]:,} | {ratios} | {peaks[index]:.0f} | {restart:.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench growth", description=__doc__)
    parser.add_argument("dimensions", nargs="*", metavar="DIMENSION", help=f"of {', '.join(DIMENSIONS)} (default: all)")
    parser.add_argument("--seconds", type=positive, default=1, help="length of each measurement (default: 1)")
    parser.add_argument("--rounds", type=positive, default=5, help="how often each server is measured (default: 5)")
    options = parser.parse_args()
    if unknown := set(options.dimensions) - DIMENSIONS.keys():
        parser.error(f"unknown dimension {', '.join(sorted(unknown))}; choose from {', '.join(DIMENSIONS)}")
    os.makedirs(DATA, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    with alone_on_the_machine(), service():
        manifests = http.server.ThreadingHTTPServer(("127.0.0.1", MANIFEST_PORT), Manifests)
        threading.Thread(target=manifests.serve_forever, daemon=True).start()
        print("| What has grown | Size | CPU for a call, ratio | p99, ratio | Change of a limit, ratio | "
              "Peak MiB while it grew | Restart ms |\n" + "|---" * 7 + "|")
        for name in options.dimensions or DIMENSIONS:
            measure(name, options)


if __name__ == "__main__":
    main()
