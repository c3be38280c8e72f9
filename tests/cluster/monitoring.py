"""Metrics, probes and the console's series of real servers, and the files that name metrics.

    monitoring.py BINARY       last line: "N passed, N failed"
"""
import json
import pathlib
import re
import sys
import threading
import urllib.error
import urllib.request

from claims import run
from cluster_verbs import Operator, in_time, three_nodes
from load import register
from processes import Node, start_all
from service import Handler, Server, Service
from tls import Authority

ROOT = pathlib.Path(__file__).resolve().parents[2]
HANDLER = 'service="Counter",handler="add"'
METRIC = re.compile(r"\b(perdure_[a-z]\w*|process_\w+_(?:total|bytes|fds))(\{[^}]*\})?")


def get(node, port, path):
    try:
        with urllib.request.urlopen(node.url(port, path), timeout=10) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as response:
        return response.code, response.read().decode()


def samples(node):
    lines = get(node, "node", "/metrics")[1].splitlines()
    return {series: float(value) for series, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}


def total(nodes, prefix):
    return sum(value for node in nodes for series, value in samples(node).items() if series.startswith(prefix))


def probe(node, name):
    """The status, followed by the codes of the reasons."""
    status, body = get(node, "node", f"/health/{name}")
    return [status, *(reason["code"] for reason in json.loads(body)["reasons"])]


def history(node, query=""):
    return json.loads(get(node, "admin", f"/console/series{query}")[1])


def summed(series, field):
    return sum(point[field] for point in series["points"])


def call(node, key, suffix=""):
    """Repeats the call until it succeeds. It counts once."""
    def succeeds():
        url = node.url("ingress", f"/Counter/{key}/add{suffix}")
        with urllib.request.urlopen(urllib.request.Request(url, b"", {"idempotency-key": "1"}), timeout=30):
            return True

    assert in_time(succeeds), key


def recorded_names():
    """The metrics that the server's source records under a literal name."""
    for path in [*ROOT.glob("engine/**/*.cpp"), *ROOT.glob("net/**/*.cpp")]:
        for kind, arguments in re.findall(r"trace_?(?:\.|->)(count|took)\(([^;]*);", path.read_text()):
            for name in re.findall(r'"([a-z][a-z0-9_]*(?:\.[a-z0-9_]+)+)', arguments):
                yield "perdure_" + name.replace(".", "_") + ("_total" if kind == "count" else "_seconds")


def unknown_in(path, exported):
    """The metrics in a file that are not exported, and the labels that their metric does not have."""
    labels = {}
    for series in exported:
        name = series.split("{")[0]
        for key in (name, name.removesuffix("_count")):  # prose names a histogram without a suffix
            # Prometheus adds the first two labels to a target, and its Operator the third.
            labels.setdefault(key, {"job", "instance", "namespace"}).update(re.findall(r'(\w+)="', series))
    for name, selector in METRIC.findall(path.read_text()):
        used = set(re.findall(r"[{,] ?(\w+)", selector))
        if name not in labels or not used <= labels[name]:
            yield name + selector


def series_with_credentials(binary, folder):
    """Those of a server with a certificate and an issuer. A build without cjose has no issuer."""
    _, certificate, _, key, *_ = Authority(folder, "authority").issue("server")
    roles = pathlib.Path(folder, "roles")
    roles.write_text("sub=* observe\n")
    node = Node(binary, folder, 2, ["--ingress-tls-cert", certificate, "--ingress-tls-key", key, "--oidc-issuer",
                                    "http://127.0.0.1:1", "--oidc-audience", "a", "--oidc-roles-file", str(roles)])
    try:
        node.start()
        return list(samples(node))
    except RuntimeError as error:
        if "without the library cjose" not in str(error):
            raise
        del node.arguments[4:]
        node.start()
        return [*samples(node), "perdure_oidc_fetch_failing"]
    finally:
        node.kill()


def single_server(binary, folder):
    node = Node(binary, folder, 1, ["--snapshot-destination", pathlib.Path(folder, "bucket").as_uri(),
                                    "--checkpoint-every", "1s", "--retry-initial-interval", "50ms"])
    node.shards = 2
    service = Service()
    try:
        node.start()
        yield "a server that has started is live and ready", probe(node, "live") == probe(node, "ready") == [200]
        register(node, service.url)
        text, fresh = get(node, "node", "/metrics")[1], samples(node)
        types = re.findall(r"^# TYPE (\w+)", text, re.MULTILINE)
        yield "every metric has one help text", \
            types == re.findall(r"^# HELP (\w+) \S", text, re.MULTILINE) and len(set(types)) == len(types)
        missing = set(recorded_names()) - set(types)
        yield f"all that the source records is exported from the start: {missing}", not missing
        yield "a registered handler has series at zero", \
            fresh[f"perdure_invocation_duration_seconds_count{{{HANDLER}}}"] == 0 and \
            fresh[f'perdure_invocations_completed_total{{{HANDLER},outcome="failure"}}'] == 0
        with_credentials = series_with_credentials(binary, folder)
        for path in [ROOT / "deploy/grafana/perdure.json", ROOT / "deploy/prometheus/alerts.yml",
                     *ROOT.glob("docs/user/*.md")]:
            # These gauges are declared, but have series only for a subscription or a backlog.
            declared = [name for name in types if name.startswith(("perdure_kafka_", "perdure_backlog_in_memory"))]
            unknown = list(unknown_in(path, [*fresh, *declared, *with_credentials]))
            yield f"{path.name} names only exported metrics and labels: {unknown}", not unknown

        for key in range(10):
            call(node, key)
        used = samples(node)
        yield "no series appears with its first use", used.keys() == fresh.keys()
        yield "invocations are counted and timed by handler", \
            used[f'perdure_invocations_completed_total{{{HANDLER},outcome="success"}}'] == 10 == \
            used[f'perdure_invocation_duration_seconds_bucket{{{HANDLER},le="+Inf"}}']
        yield "appends and commits are timed", \
            used["perdure_log_append_seconds_count"] >= 10 <= used["perdure_log_commit_seconds_count"]
        yield "elections and segments are counted", \
            used["perdure_partition_elections_total"] >= 4 and used["perdure_log_segments"] >= 2
        yield "snapshots are counted, and give the size of the tables", in_time(
            lambda: total([node], "perdure_partition_records_since_snapshot") == 0
            and total([node], "perdure_snapshot_seconds_count") >= 4
            and total([node], "perdure_partition_table_bytes") > 0)
        replicas = json.loads(get(node, "node", "/cluster/status")[1])["partitions"]
        yield "the status has their LSN and time", all(r["snapshot_lsn"] and r["snapshot_at"] for r in replicas)

        yield from failing_handler(node)
    finally:
        node.kill()
        service.close()


class FailingHandler(Handler):
    def do_POST(self):
        self.body()
        self.answer(500, "text/plain", b"")


def failing_handler(node):
    deployment = Server(("127.0.0.1", 0), FailingHandler)
    threading.Thread(target=deployment.serve_forever, daemon=True).start()
    register(node, f"http://127.0.0.1:{deployment.server_port}/")
    call(node, "stranded", "/send")
    yield "failed attempts are counted by handler", in_time(
        lambda: total([node], f"perdure_invocation_attempt_failures_total{{{HANDLER}}}") >= 2
        and total([node], 'perdure_invocations{state="retrying"}') == 1)
    series = history(node)
    yield "the series has the invocations of all shards", summed(series, "completed") == 10
    yield "and the failed attempts and the backlog", \
        summed(series, "attempts_failed") >= 2 and series["points"][-1]["backlog"] >= 1
    yield "and durations only where something completed", \
        all((point["p99_ms"] is not None) == (point["completed"] > 0) for point in series["points"])
    day = history(node, "?window=1%20day")
    yield "a longer window has longer steps", \
        (series["step_ms"], day["step_ms"], len(day["points"]), summed(day, "completed")) == (5000, 480_000, 181, 10)
    for window in ("", "soon", "5s", "2d", "%ff"):
        status, body = get(node, "admin", f"/console/series?window={window}")
        yield f"the window '{window}' is refused", status == 400 and "window" in json.loads(body)["message"]


def cluster(binary, folder):
    nodes, secret_file = three_nodes(binary, folder)
    first, second, third = nodes
    service = Service()
    try:
        second.launch()
        yield "a node that waits for its cluster is live, but not ready", \
            in_time(lambda: probe(second, "ready") == [503, "starting"]) and probe(second, "live") == [200]
        yield "and has metrics", samples(second)["perdure_ready"] == 0
        start_all([first, third])
        second.wait_ready()
        operator = Operator(binary, first, secret_file)
        yield "all nodes become ready, and say so without the secret", \
            in_time(operator.is_led) and in_time(lambda: all(probe(node, "ready") == [200] for node in nodes))

        in_time(lambda: register(first, service.url) is None)
        for key in range(30):
            call(nodes[key % 3], key)
        counted = total(nodes, "perdure_invocations_completed_total")
        yield "every node's series covers the whole cluster", counted > 20 and all(
            in_time(lambda node=node: summed(history(node), "completed") == counted) for node in nodes)
        yield "replication is timed", total(nodes, "perdure_log_replication_seconds_count") > 0

        operator.change("drain", "n3")
        yield "a draining node is not ready", in_time(lambda: probe(third, "ready") == [503, "draining"])
        for node in (second, third):
            node.kill()
        yield "a node without a quorum is not ready, but stays live", \
            in_time(lambda: probe(first, "ready") == [503, "no_leader"]) and probe(first, "live") == [200]
        yield "its series names the missing nodes", history(first)["nodes_missing"] == [2, 3]
        start_all([second, third])
        yield "the nodes are ready again when they return", \
            in_time(lambda: probe(first, "ready") == probe(second, "ready") == [200])
    finally:
        for node in nodes:
            node.kill()
        service.close()


if __name__ == "__main__":
    sys.exit(run(single_server, cluster))
