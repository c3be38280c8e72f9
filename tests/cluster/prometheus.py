"""The metrics, alert rules and dashboard against a real Prometheus that scrapes a cluster.

    prometheus.py BINARY DIRECTORY       DIRECTORY has `prometheus` and `promtool`
"""
import itertools
import json
import pathlib
import subprocess
import sys
import urllib.parse
import urllib.request

from claims import run
from cluster_verbs import in_time, three_nodes
from load import register
from monitoring import ROOT, call, get
from processes import free_port, start_all
from service import Service

RULES = ROOT / "deploy/prometheus/alerts.yml"


def promtool(*arguments, text=""):
    done = subprocess.run([pathlib.Path(sys.argv[2], "promtool"), *arguments], input=text, text=True,
                          capture_output=True, check=False)
    return f"promtool {' '.join(map(str, arguments))}: {done.stdout}{done.stderr}", done.returncode == 0


def dashboard_queries():
    for panel in json.loads((ROOT / "deploy/grafana/perdure.json").read_text())["panels"]:
        for target in panel.get("targets", []):
            query = target["expr"].replace("$job", "perdure").replace("$service", ".*").replace("$namespace", ".*")
            yield panel["title"], query.replace("$__rate_interval", "1m")


def rules(_binary, _folder):
    yield promtool("check", "rules", RULES)
    yield promtool("test", "rules", ROOT / "tests/cluster/alerts_test.yml")


def scraped_cluster(binary, folder):
    nodes, _ = three_nodes(binary, folder)
    for node in nodes:
        node.arguments += ["--snapshot-destination", pathlib.Path(folder, "bucket").as_uri()]
    config = pathlib.Path(folder, "prometheus.yml")
    config.write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(RULES)],
        "scrape_configs": [{"job_name": "perdure",
                            "static_configs": [{"targets": [f"127.0.0.1:{node.ports['node']}" for node in nodes]}]}]}))
    address = f"127.0.0.1:{free_port()}"
    service, keys = Service(), itertools.count()
    prometheus = subprocess.Popen([pathlib.Path(sys.argv[2], "prometheus"), f"--config.file={config}",
                                   f"--storage.tsdb.path={folder}/tsdb", f"--web.listen-address={address}",
                                   "--log.level=error"])

    def ask(path, **parameters):
        url = f"http://{address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=10) as response:
            return json.load(response)["data"]

    def has_data(query):
        call(nodes[0], next(keys))
        return any(sample["value"][1] != "NaN" for sample in ask("query", query=query)["result"])

    try:
        start_all(nodes)
        in_time(lambda: register(nodes[0], service.url) is None)
        for title, query in dashboard_queries():
            yield f"the panel '{title}' has data: {query}", in_time(lambda query=query: has_data(query))
        yield promtool("check", "metrics", text=get(nodes[0], "node", "/metrics")[1])
        yield "every rule evaluates", in_time(
            lambda: {rule["health"] for group in ask("rules")["groups"] for rule in group["rules"]} == {"ok"})
        yield "a healthy cluster has no alert", in_time(lambda: not ask("alerts")["alerts"])
        nodes[2].kill()
        yield "a killed node has one", in_time(
            lambda: ask("query", query='ALERTS{alertname="PerdureNodeDown"}')["result"])
    finally:
        prometheus.kill()
        prometheus.wait()
        for node in nodes:
            node.kill()
        service.close()


if __name__ == "__main__":
    sys.exit(run(rules, scraped_cluster))
