"""Measures flow control on one node with 2 shards and 24 partitions.

The first table gives the throughput of echo calls under limits that are never reached, and under tight ones. The
second gives the latency of a small tenant while a large one has a backlog, as a ratio to a second server without
that backlog. That server is measured twice: idle, and with five calls of the large tenant in flight, which is the load
of a backlog that drains under a limit of 5. The servers are measured in alternating rounds.
"""

import argparse
import contextlib
import http.client
import itertools
import os
import pathlib
import re
import statistics
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "bench" / "side_by_side"), str(TESTS / "cluster")]
import overload  # noqa: E402
from clients import request  # noqa: E402
from load import register  # noqa: E402
from processes import Node  # noqa: E402
from servers import DATA, SERVICE_PORT, load, service  # noqa: E402

IN_FLIGHT = 256
UNSCOPED = "/Bench/echo"
MANY_SCOPES = "/restate/scope/{}/call/Bench/echo"
ONE_SCOPE = "/restate/scope/small/call/Bench/echo"
Limits = dict[str, object] | None
LOOSE: Limits = {"concurrency": 1000}
TIGHT: Limits = {"concurrency": 5}
# Name, path, the limits of a rule for every scope, and those of the service.
THROUGHPUT_CASES = [("no scope, no limit", UNSCOPED, None, None),
                    ("one scope, no rule", ONE_SCOPE, None, None),
                    ("one scope, rule of 1,000", ONE_SCOPE, LOOSE, None),
                    ("one scope, rule of 5", ONE_SCOPE, TIGHT, None),
                    ("a new scope for each call, rule of 5", MANY_SCOPES, TIGHT, None),
                    ("service limit of 1,000", UNSCOPED, None, LOOSE),
                    ("service limit of 5", UNSCOPED, None, TIGHT)]
# The limits of the large tenant's rule, and those of the service. In the first case it does next to no work.
BACKLOG_CASES: dict[str, tuple[Limits, Limits]] = {
    "a rate of 10 per second": ({"rate": {"count": 10, "interval": "1s", "burst": 1}}, None),
    "a rule of 5": (TIGHT, None),
    "the service's limit of 5": (None, TIGHT)}


@contextlib.contextmanager
def server(binary: str) -> Iterator[Node]:
    os.makedirs(DATA, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=DATA) as folder:
        node = overload.start(binary, folder, [])
        try:
            register(node, f"http://127.0.0.1:{SERVICE_PORT}", use_http_11=False)
            yield node
        finally:
            node.kill()


def admin(node: Node, method: str, path: str, body: object = None) -> None:
    response = request(node.ports["admin"], method, path, body)
    if response.status >= http.client.MULTIPLE_CHOICES:
        sys.exit(f"{method} {path} returned {response.status}: {response.text}")


def set_limits(node: Node, pattern: str, rule: Limits, of_service: Limits) -> None:
    admin(node, "POST", "/limits/rules/bulk-delete", [{"pattern": pattern}])
    if rule:
        admin(node, "PUT", "/limits/rules", [{"pattern": pattern, "limits": rule}])
    admin(node, "PUT" if of_service else "DELETE", "/limits/services/Bench", of_service)


def checked_load(node: Node, scenario: str, in_flight: int, **options: object) -> dict[str, Any]:
    result: dict[str, Any] = load(f"127.0.0.1:{node.ports['ingress']}", scenario, in_flight, **options)
    if result["errors"] or result["wrong"]:
        sys.exit(f"{options['path']}: {result['wrong']} wrong responses, errors {result['errors_by_status']}")
    return result


def waiting(node: Node) -> int:
    metrics = request(node.ports["node"], "GET", "/metrics").text
    return round(sum(map(float, re.findall(r"^perdure_flow_waiting\S* (\S+)$", metrics, re.MULTILINE))))


def resident_mib(node: Node) -> int:
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) >> 10


def measure_throughput(options: argparse.Namespace) -> None:
    rates: dict[str, list[float]] = {name: [] for name, *_ in THROUGHPUT_CASES}
    with server(options.binary) as node:
        for _, (name, path, rule, of_service) in itertools.product(range(options.rounds), THROUGHPUT_CASES):
            set_limits(node, "*", rule, of_service)
            result = checked_load(node, "echo", IN_FLIGHT, path=path, seconds=options.seconds, warmup=0.5)
            rates[name].append(result["rps"])
    print(f"| Echo calls, {IN_FLIGHT} in flight | Calls/s | Ratio |\n|---|---|---|")
    for name, each in rates.items():
        ratio = statistics.median(rate / base for rate, base in zip(each, rates[THROUGHPUT_CASES[0][0]], strict=True))
        print(f"| {name} | {statistics.median(each):,.0f} | {ratio:.2f} |", flush=True)


def small_tenant(node: Node, seconds: float) -> dict[str, Any]:
    """The service is paused between measurements, so that the backlog stays and the other server is undisturbed."""
    admin(node, "POST", "/services/Bench/resume")
    result = checked_load(node, "echo", 1, path=ONE_SCOPE, seconds=seconds, warmup=0.2)
    admin(node, "POST", "/services/Bench/pause")
    return result


def beside_calls(node: Node, seconds: float) -> dict[str, Any]:
    admin(node, "POST", "/services/Bench/resume")
    with ThreadPoolExecutor(1) as background:
        other = background.submit(checked_load, node, "echo", 5, path="/restate/scope/large/call/Bench/echo",
                                  seconds=seconds + 0.3, warmup=0)
        result = checked_load(node, "echo", 1, path=ONE_SCOPE, seconds=seconds, warmup=0.2)
        other.result()
    return result


def measure_backlog(options: argparse.Namespace) -> None:
    with server(options.binary) as empty, server(options.binary) as loaded:
        admin(loaded, "POST", "/services/Bench/pause")
        checked_load(loaded, "send", IN_FLIGHT, path="/restate/scope/large/send/Bench/echo", requests=options.backlog,
                     seconds=3600, warmup=0)
        print("\n| Large tenant held by | Waiting | p50 ms | Ratio to idle | To five calls | p99 ms | Ratio to idle "
              "| To five calls | Resident MiB | Without backlog |\n" + "|---" * 10 + "|")
        for name, (rule, of_service) in BACKLOG_CASES.items():
            for node in (empty, loaded):
                set_limits(node, "large", rule, of_service)
            rounds = [(small_tenant(empty, options.seconds), beside_calls(empty, options.seconds),
                       small_tenant(loaded, options.seconds)) for _ in range(options.rounds)]
            figures = " | ".join(f"{statistics.median(own[each] for _, _, own in rounds):.2f} | "
                                 f"{statistics.median(own[each] / idle[each] for idle, _, own in rounds):.2f} | "
                                 f"{statistics.median(own[each] / busy[each] for _, busy, own in rounds):.2f}"
                                 for each in ("p50", "p99"))
            print(f"| {name} | {waiting(loaded):,} | {figures} | {resident_mib(loaded)} | {resident_mib(empty)} |",
                  flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench flow", description=__doc__)
    parser.add_argument("binary", help=argparse.SUPPRESS)
    parser.add_argument("--backlog", type=int, default=1_000_000,
                        help="the large tenant's backlog (default: 1,000,000)")
    parser.add_argument("--seconds", type=float, default=2, help="length of each measurement (default: 2)")
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured (default: 3)")
    options = parser.parse_args()
    if min(options.backlog, options.seconds, options.rounds) <= 0:
        parser.error("--backlog, --seconds and --rounds must be positive")
    with service():
        measure_throughput(options)
        measure_backlog(options)


if __name__ == "__main__":
    main()
