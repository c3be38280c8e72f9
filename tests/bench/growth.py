"""Measures what an unrelated call costs on a server that has accumulated something.

For each dimension, three servers run side by side: an empty one, one with a usual size, and one with ten times that.
They are measured in alternating rounds, so each ratio to the empty one is from one run. With three nodes, one is then
frozen, and later restarted. Last, all nodes are restarted. Each of these times ends when every partition has served a
call, and a restart follows a kill -9.

`journal` and `lag` instead measure the peak memory of one replay, and of a follower that catches up.
"""
import argparse
import contextlib
import dataclasses
import http.server
import os
import pathlib
import signal
import statistics
import sys
import threading
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).parent / "side_by_side"))
from growth_dimensions import DIMENSIONS, MANIFEST_PORT, Manifests, change, query
from growth_memory import MEMORY_CASES
from machine import cpu_seconds, peak_mb
from queries import number
from recovery import positive
from servers import DATA, Server, alone_on_the_machine, load, service, until

IN_FLIGHT = 16
RECOVERY_CALLS = 200  # enough to reach every partition
NEWEST = "SELECT id, status, target FROM sys_invocation WHERE {} ORDER BY {} DESC, id LIMIT 51"
# What the console and the CLI repeat.
QUERIES = (
    "SELECT status, completion_result, target_service_name, target_handler_name, count(*) FROM sys_invocation "
    "GROUP BY 1, 2, 3, 4",
    "SELECT status, count(*) FROM sys_invocation WHERE created_at > now() - interval '20 seconds' GROUP BY 1",
    "SELECT pinned_deployment_id, count(*) FROM sys_invocation WHERE status != 'completed' GROUP BY 1",
    NEWEST.format("true", "created_at"),
    NEWEST.format("status != 'completed'", "modified_at"),
    NEWEST.format("status = 'paused'", "created_at"),
    "SELECT min(id) FROM (SELECT id, target_service_key, created_at FROM sys_invocation WHERE status = 'pending' "
    "ORDER BY created_at LIMIT 400) GROUP BY target_service_key ORDER BY min(created_at) LIMIT 20",
    "SELECT count(1) FROM (SELECT * FROM sys_invocation LIMIT 50000) WHERE status != 'completed'",
    "SELECT target_service_name, target_handler_name, status, count(1), min(created_at), "
    "first_value(id ORDER BY created_at) FROM sys_invocation GROUP BY 1, 2, 3",
)
Cluster = list[Server]


@dataclasses.dataclass
class Sample:
    cpu_us: float
    p99_ms: float
    change_ms: float
    registration_ms: float


def sample(nodes: Cluster, turn: int, seconds: float) -> Sample:
    def cpu() -> float:
        return sum(sum(cpu_seconds(node.process.pid)) for node in nodes)

    before = cpu()
    result = load(nodes[0].address("ingress"), "echo", IN_FLIGHT, seconds=seconds, warmup=0)
    used = cpu() - before
    if result["errors"] or result["wrong"]:
        sys.exit(f"{result['wrong']} wrong responses, errors {result['errors_by_status']}")
    changes = [change(nodes[0], "PUT", "/limits/rules",
                      [{"pattern": "changed", "limits": {"concurrency": 1000 + 5 * turn + i}}]) for i in range(5)]
    registration = change(nodes[0], "POST", "/deployments",
                          {"uri": f"http://127.0.0.1:{MANIFEST_PORT}/application/{10**6 + turn}", "use_http_11": True})
    return Sample(used / result["ok_total"] * 1e6, result["p99"], statistics.median(changes), registration)


def slowest_query_ms(server: Server) -> float:
    def timed(sql: str) -> float:
        began = time.monotonic()
        query(server, sql)
        return (time.monotonic() - began) * 1000

    return max(statistics.median(timed(sql) for _ in range(3)) for sql in QUERIES)


def call_every_partition(server: Server) -> None:
    done = load(server.address("ingress"), "echo", RECOVERY_CALLS, requests=RECOVERY_CALLS, seconds=120, warmup=0,
                retry=True)
    if done["ok_total"] != RECOVERY_CALLS:
        sys.exit(f"only {done['ok_total']} of {RECOVERY_CALLS} calls succeeded after the fault")


def failover_ms(nodes: Cluster) -> float:
    began = time.monotonic()
    nodes[-1].process.send_signal(signal.SIGSTOP)
    call_every_partition(nodes[0])
    return (time.monotonic() - began) * 1000


def restart_ms(nodes: Cluster) -> float:
    """Kills and starts those nodes at once."""
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start(fresh=False)
    until(lambda: nodes[0].ask("node", "GET", "/health/ready")[0] == http.HTTPStatus.OK, 60, "the node to be ready")
    call_every_partition(nodes[0])
    return nodes[0].since_start_ms()


@contextlib.contextmanager
def started(first: int, count: int, env: dict[str, str]) -> Iterator[Cluster]:
    nodes: Cluster = []
    nodes += [Server("perdure", first + each, nodes if count > 1 else (), env) for each in range(count)]
    try:
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_healthy()
        nodes[0].register()
        nodes[0].wait_first_answer()
        yield nodes
    finally:
        for node in nodes:
            node.remove()


def measure(name: str, options: argparse.Namespace) -> None:
    dimension = DIMENSIONS[name]
    sizes = (0, options.size) if options.size else (0, dimension.usual, 10 * dimension.usual)
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(started(index * options.nodes, options.nodes,
                                                {dimension.setting: str(size)} if dimension.setting and size else {}))
                    for index, size in enumerate(sizes)]
        for nodes, size in zip(clusters[1:], sizes[1:], strict=True):
            dimension.grow(nodes[0], size, stack)
        peaks = [max(peak_mb(node.process.pid) for node in nodes) for nodes in clusters]
        rounds = [[sample(nodes, turn, options.seconds) for nodes in clusters] for turn in range(options.rounds)]
        queries = [slowest_query_ms(nodes[0]) for nodes in clusters]
        for index, nodes in enumerate(clusters):
            ratios = " | ".join(
                f"{statistics.median(getattr(each[index], field) / getattr(each[0], field) for each in rounds):.2f}"
                for field in ("cpu_us", "p99_ms", "change_ms", "registration_ms"))
            one_node = f"{failover_ms(nodes):.0f} | {restart_ms(nodes[-1:]):.0f}" if len(nodes) > 1 else "– | –"
            print(f"| {name} | {sizes[index]:,} | {ratios} | {queries[index]:.0f} | {peaks[index]:.0f} "
                  f"| {one_node} | {restart_ms(nodes):.0f} |", flush=True)
            for node in nodes:
                node.remove()


def main() -> None:
    names = [*DIMENSIONS, *MEMORY_CASES]
    parser = argparse.ArgumentParser(prog="./dev bench growth", description=__doc__)
    parser.add_argument("dimensions", nargs="*", metavar="DIMENSION", help=f"of {', '.join(names)} (default: all)")
    parser.add_argument("--size", type=number, help="measure only this size, such as 5M")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="of each server (default: 1)")
    parser.add_argument("--seconds", type=float, default=1, help="length of each measurement (default: 1)")
    parser.add_argument("--rounds", type=positive, default=5, help="how often each server is measured (default: 5)")
    options = parser.parse_args()
    if options.seconds <= 0:
        parser.error("--seconds must be positive")
    if unknown := set(options.dimensions) - set(names):
        parser.error(f"unknown dimension {', '.join(sorted(unknown))}; choose from {', '.join(names)}")
    chosen = options.dimensions or names
    os.makedirs(DATA, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    with alone_on_the_machine():
        manifests = http.server.ThreadingHTTPServer(("127.0.0.1", MANIFEST_PORT), Manifests)
        threading.Thread(target=manifests.serve_forever, daemon=True).start()
        if DIMENSIONS.keys() & chosen:
            print("| What has grown | Size | CPU for a call, ratio | p99, ratio | Change of a rule, ratio | "
                  "Registration, ratio | Slowest query ms | Peak MiB while it grew | "
                  "Failover ms | Restart of that node ms | Restart of all nodes ms |\n" + "|---" * 11 + "|")
        for name in filter(DIMENSIONS.__contains__, chosen):
            with service():
                measure(name, options)
        for name in filter(MEMORY_CASES.__contains__, chosen):
            print("\n" + MEMORY_CASES[name](), flush=True)


if __name__ == "__main__":
    main()
