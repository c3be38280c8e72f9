"""Measures the queries of the console's and the restate CLI's main screens on a server with many invocations.

One node with 24 partitions and 2 shards serves shop_service.cpp. h2load fills it with completed invocations of
five services, and with scheduled and queued ones. Each query is then timed on the idle server. Finally h2load sends
requests at a fixed rate, in alternating rounds with and without a client that repeats the queries.
"""
import argparse
import contextlib
import json
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))
from overload import peak_bytes
from processes import Node, wait_until

CARTS = 10_000
CONNECTIONS = 4
Rows = list[dict[str, Any]]


def post(url: str, body: object) -> Any:
    headers = {"content-type": "application/json", "accept": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=180) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        sys.exit(f"POST {url} with {body} returned {error.code}: {error.read().decode(errors='replace')}")


def query(node: Node, sql: str) -> Rows:
    return list(post(node.url("admin", "/query"), {"query": sql})["rows"])


def milliseconds_of(node: Node, sql: str) -> float:
    start = time.perf_counter()
    query(node, sql)
    return (time.perf_counter() - start) * 1000


@contextlib.contextmanager
def server(program: str, service: str, folder: str) -> Iterator[Node]:
    with contextlib.ExitStack() as stack:
        handlers = stack.enter_context(subprocess.Popen([service], stdout=subprocess.PIPE, text=True))
        stack.callback(handlers.kill)
        assert handlers.stdout is not None
        address = handlers.stdout.readline().removeprefix("ready ").strip()
        node = Node(program, folder, 1)
        node.partitions, node.shards = 24, 2
        stack.callback(node.kill)
        node.start()
        post(node.url("admin", "/deployments"), {"uri": f"http://{address}"})
        yield node


def start_load(node: Node, paths: list[str], options: list[str]) -> subprocess.Popen[str]:
    targets = pathlib.Path(node.folder + ".urls")
    targets.write_text("".join(node.url("ingress", path) + "\n" for path in paths))
    return subprocess.Popen(["h2load", f"--input-file={targets}", "--header=:method: POST", *options],
                            stdout=subprocess.PIPE, text=True)


def finish_load(load: subprocess.Popen[str]) -> None:
    output = load.communicate()[0]
    if not re.search(r"status codes: [1-9]\d* 2xx, 0 3xx, \d+ 4xx, 0 5xx", output):
        sys.exit(f"requests failed:\n{output}")


def send(node: Node, paths: list[str], count: int, connections: int = 1, label: str = "batch=0") -> None:
    finish_load(start_load(node, paths, [f"--requests={count}", f"--clients={connections}",
                                         "--max-concurrent-streams=100", f"--header=x-perdure-label: {label}"]))


def mixed_paths() -> list[str]:
    """A tenth of the requests go to carts, a hundredth to one frequent cart, and a hundredth fail."""
    paths = []
    for n in range(CARTS):
        paths += [f"/Cart/k{n}/add", "/Cart/hot/add" if n % 10 == 0 else "/Catalog/view", "/Payments/charge",
                  "/Payments/refuse" if n % 10 == 1 else "/Catalog/view", "/Mail/receipt", *["/Catalog/search"] * 5]
    return paths


def count_completed(node: Node) -> int:
    return int(query(node, "SELECT count(*) AS n FROM sys_invocation WHERE status = 'completed'")[0]["n"])


def prepare(node: Node, unfinished: int) -> None:
    send(node, ["/Orders/checkout"], 100, label="order=ORD-4711")  # These stay the oldest, and rare.
    wait_until(lambda: count_completed(node) == 300, 60, "the first invocations have completed")
    send(node, [f"/restate/scope/s{n}/call/Cart/k{n}/add" for n in range(100)], 100)
    send(node, ["/Cart/held/hold/send"], 50)
    send(node, ["/Mail/remind/send?delay=12h"], unfinished)


def fill(node: Node, invocations: int) -> None:
    start = time.monotonic()
    while (completed := count_completed(node)) < invocations:
        send(node, mixed_paths(), min(max(invocations - completed, CONNECTIONS), 1_000_000), CONNECTIONS,
             f"batch={completed}")
        print(f"{count_completed(node):,} completed after {time.monotonic() - start:.0f} s", file=sys.stderr)


def main_queries(node: Node) -> dict[str, str]:
    """The queries of ui/src/api, and those of the CLI 1.7.12 with fewer columns."""
    columns = ("id, status, completion_result, target_service_name, target_service_key, target_handler_name, "
               "created_at, modified_at, completed_at, left(last_failure, 300), left(completion_failure, 300)")
    newest = f"SELECT {columns} FROM sys_invocation WHERE {{}} ORDER BY created_at DESC, id LIMIT 51"
    groups = "status, completion_result, target_service_name, target_handler_name"
    counts = f"SELECT {groups}, count(*) FROM sys_invocation WHERE {{}} GROUP BY {groups}"
    ends = [query(node, f"SELECT {end}(created_at)::BIGINT AS ms FROM sys_invocation") for end in ("min", "max")]
    middle = sum(rows[0]["ms"] for rows in ends) // 2
    cursor = query(node, newest.format(f"created_at < to_timestamp_millis({middle})"))[0]
    at = f"'{cursor['created_at']}'"
    parent = query(node, newest.format("target_service_name = 'Orders'"))[0]["id"]
    deployment = query(node, "SELECT id FROM sys_deployment")[0]["id"]
    ids = ", ".join(f"'{row['id']}'" for row in query(node, newest.format("status = 'completed'")))
    cart = "target_service_name = 'Cart' AND scope IS NULL AND target_service_key"
    bound = "SELECT created_at FROM sys_invocation WHERE true ORDER BY created_at DESC, id LIMIT 1 OFFSET 2000"
    search = " OR ".join(f"contains(lower({column}), lower('nowhere'))"
                         for column in ("target", "idempotency_key", "last_failure", "completion_failure", "trace_id"))
    searched = [query(node, sql)[0]["created_at"] for sql in (bound, newest.format("true"))]
    return {
        "Count by status": "SELECT status, count(*) FROM sys_invocation GROUP BY status",
        "Count by status, result, service and handler": counts.format("true"),
        "The same since a time": counts.format(f"created_at > {at}"),
        "Unfinished by deployment":
            "SELECT pinned_deployment_id, count(*) FROM sys_invocation WHERE status != 'completed' GROUP BY 1",
        "Oldest queues": "SELECT min(id) FROM sys_invocation WHERE status = 'pending' "
                         "GROUP BY target_service_name, target_service_key ORDER BY min(created_at) LIMIT 20",
        "Newest page": newest.format("true"),
        "Last modified page": f"SELECT {columns} FROM sys_invocation ORDER BY modified_at DESC, id LIMIT 51",
        "Newest that failed": newest.format("completion_result IN ('failure')"),
        "Newest of a rare service": newest.format("target_service_name = 'Orders'"),
        "Newest of a key": newest.format(f"{cart} = 'k7'"),
        "Newest of a frequent key": newest.format(f"{cart} = 'hot'"),
        "Newest with a label": newest.format("label('order') = 'ORD-4711'"),
        "A label that none has": newest.format("has_label_value('nowhere')"),
        "A page in the middle": newest.format(f"created_at < {at} OR (created_at = {at} AND id > '{cursor['id']}')"),
        "Search: its bound": bound,
        "Search: no match": newest.format(f"({search}) AND created_at BETWEEN '{searched[0]}' AND '{searched[1]}'"),
        "One invocation": f"SELECT * FROM sys_invocation WHERE id IN ('{parent}')",
        "Its journal": f"SELECT index, appended_at, entry_lite_json FROM sys_journal WHERE id = '{parent}' "
                       "ORDER BY index",
        "Its events": f"SELECT * FROM sys_journal_events WHERE id = '{parent}'",
        "The holder of a key": "SELECT invocation_id FROM sys_keyed_service_status "
                               "WHERE service_name = 'Cart' AND service_key = 'held'",
        "State of a key": "SELECT key, value FROM state WHERE service_name = 'Cart' AND service_key = 'k7'",
        "A page of a service's keys": "SELECT DISTINCT partition_key, service_key FROM state WHERE service_name = "
                                      "'Cart' AND partition_key > 9000000000000000000 ORDER BY partition_key LIMIT 51",
        "CLI: `invocations list`, count": "SELECT COUNT(1) FROM (SELECT * FROM sys_invocation inv LIMIT 50000) "
                                          "WHERE status != 'completed'",
        "CLI: `invocations list`, ids": "SELECT id FROM sys_invocation inv WHERE status != 'completed' "
                                        "ORDER BY inv.created_at DESC, inv.id LIMIT 100",
        "CLI: `invocations list`, rows":
            "SELECT inv.id, inv.target, inv.status, dp.id IS NOT NULL FROM sys_invocation inv LEFT JOIN sys_deployment "
            f"dp ON dp.id = inv.pinned_deployment_id WHERE inv.id in ({ids}) ORDER BY inv.created_at DESC, inv.id",
        "CLI: `services status`, handlers":
            "SELECT target_service_name, target_handler_name, status, COUNT(1), MIN(created_at), "
            "FIRST_VALUE(id ORDER BY created_at ASC) FROM sys_invocation WHERE target_service_name IN "
            "('Cart', 'Catalog', 'Mail', 'Orders', 'Payments') "
            "GROUP BY target_service_name, target_handler_name, status ORDER BY target_handler_name",
        "CLI: `services status`, keys":
            "SELECT target_service_name, target_service_key, status, first_value(id) as invocation_holding_lock, "
            "sum(retry_count) FROM sys_invocation WHERE status != 'pending' AND target_service_name IN ('Cart') "
            "GROUP BY target_service_name, target_service_key, status",
        "CLI: `deployments list --extra`": "SELECT COUNT(1) FROM sys_invocation_status "
                                           f"WHERE pinned_deployment_id = '{deployment}' AND status != 'completed'",
    }


def ingress_p99(node: Node, options: argparse.Namespace, queries: dict[str, str],
                timings: dict[str, list[float]]) -> float:
    """In milliseconds. Meanwhile the queries run in turn, each at most once per `--every` seconds."""
    log = pathlib.Path(node.folder + ".requests")
    log.unlink(missing_ok=True)
    load = start_load(node, mixed_paths(), [
        f"--duration={options.seconds}", "--warm-up-time=1", f"--clients={CONNECTIONS}",
        f"--rps={options.rate / CONNECTIONS}", "--max-concurrent-streams=100", f"--log-file={log}"])
    while queries and load.poll() is None:
        for name, sql in queries.items():
            due = time.monotonic() + options.every / len(queries)
            timings[name].append(milliseconds_of(node, sql))
            time.sleep(max(0.0, due - time.monotonic()))
    finish_load(load)
    micros = sorted(int(line.split()[2]) for line in log.read_text().splitlines())
    if len(micros) < 0.9 * options.rate * options.seconds:
        sys.exit(f"the server answered only {len(micros) // options.seconds} requests per second; lower --rate")
    return micros[len(micros) * 99 // 100] / 1000


def measure(node: Node, options: argparse.Namespace) -> None:
    queries = main_queries(node)
    unfinished = query(node, "SELECT count(*) AS n FROM sys_invocation WHERE status != 'completed'")[0]["n"]
    print(f"{count_completed(node):,} completed and {unfinished:,} unfinished invocations; "
          f"peak memory so far: {peak_bytes(node.process.pid) >> 20} MiB\n")
    idle = {name: [milliseconds_of(node, sql) for _ in range(5)] for name, sql in queries.items()}
    loaded: dict[str, list[float]] = defaultdict(list)
    rounds = [(ingress_p99(node, options, {}, loaded), ingress_p99(node, options, queries, loaded))
              for _ in range(options.rounds)]
    print("| Query | Idle: median ms | Under load: median ms | Slowest ms |\n|---|---|---|---|")
    for name in queries:
        print(f"| {name} | {statistics.median(idle[name]):.0f} | {statistics.median(loaded[name]):.0f} "
              f"| {max(idle[name] + loaded[name]):.0f} |")
    ratios = [with_queries / without for without, with_queries in rounds]
    without, with_queries = (statistics.median(each) for each in zip(*rounds, strict=True))
    print(f"\nIngress p99 at {options.rate:,} requests/s: {without:.1f} ms without queries and {with_queries:.1f} ms "
          f"with them. Ratio: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}).")


def number(text: str) -> int:
    """A positive count, such as 5000000, 5,000,000, 5_000_000, 500k or 0.5M."""
    found = re.fullmatch(r"(\d+(?:\.\d+)?)([km]?)", re.sub("[,_]", "", text.lower()))
    count = round(float(found[1]) * {"": 1, "k": 1_000, "m": 1_000_000}[found[2]]) if found else 0
    if count < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive number such as 5000, 500k or 5M")
    return count


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench queries", description=__doc__)
    parser.add_argument("server", help=argparse.SUPPRESS)
    parser.add_argument("service", help=argparse.SUPPRESS)
    parser.add_argument("--invocations", type=number, nargs="+", default=[500_000], metavar="N",
                        help="completed invocations; several sizes share one fill (default: 500k)")
    parser.add_argument("--unfinished", type=number, default=2_000, help="scheduled invocations (default: 2000)")
    parser.add_argument("--rate", type=number, default=2_000, help="requests per second (default: 2000)")
    parser.add_argument("--every", type=number, default=5, help="seconds in which each query runs once (default: 5)")
    parser.add_argument("--rounds", type=number, default=3, help="pairs of measurements under load (default: 3)")
    parser.add_argument("--seconds", type=number, default=10, help="length of each measurement (default: 10)")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR",
                        help="keep the data in this directory, and reuse what an earlier run left there")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = options.keep or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="perdure-")))
        folder.mkdir(parents=True, exist_ok=True)
        node = stack.enter_context(server(options.server, options.service, str(folder)))
        if count_completed(node) == 0:
            prepare(node, options.unfinished)
        for invocations in sorted(options.invocations):
            fill(node, invocations)
            measure(node, options)


if __name__ == "__main__":
    main()
