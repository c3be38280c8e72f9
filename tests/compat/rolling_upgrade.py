"""Upgrades three nodes one at a time under load, rolls one back on the way, and finishes the old release's work.

    PYTHONPATH=tests/cluster python3 tests/compat/rolling_upgrade.py OLD_BINARY NEW_BINARY [--seed N]
"""
import argparse
import http.client
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import threading
import time

import level_6
import level_10
import workload
from handlers import Endpoint
from processes import log_says, start_all, wait_until
from servers import Client, configure, killed_afterwards, nodes_in

WRITES_PER_STEP = 20


class Writer(threading.Thread):
    """Appends 1, 2, 3... to an object, and repeats each request with its idempotency key until it succeeds."""

    def __init__(self, nodes, path):
        super().__init__(daemon=True)
        self.client, self.path = Client(nodes), path
        self.acknowledged = 0
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(0.05):
            number = self.acknowledged + 1
            while not self.append(number):
                time.sleep(0.05)
            self.acknowledged = number

    def append(self, number):
        try:
            return self.client.request("ingress", "POST", f"{self.path}/append", number,
                                       {"idempotency-key": str(number)})[0] == 200
        except (OSError, http.client.HTTPException):
            return False  # The node is restarting.


def build_of(binary):
    """The version and the commit that the program prints. Nodes of 0.1.0 do not report a commit to the cluster."""
    printed = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout
    version, commit, modified = re.search(r"(\d+\.\d+\.\d+)(?: \(commit (\w+)(, modified)?)?", printed).groups()
    return version, "" if version == "0.1.0" else commit + ("-modified" if modified else "")


def status_of_dry_run(node, condition):
    job = {"action": "kill", "filter": condition, "dry_run": True}
    until = time.monotonic() + 60
    while (status := Client([node]).request("admin", "POST", "/jobs", job)[0]) == 503 and time.monotonic() < until:
        time.sleep(0.1)
    return status


def checks(nodes, old, new, chance, endpoint):
    """Yields (what, actual, expected)."""
    client = Client(nodes)
    configure(nodes)
    start_all(nodes)
    client.succeed("admin", "POST", "/deployments", {"uri": endpoint.url, "use_http_11": True})
    writers = [Writer(nodes, f"/List/load-{number}") for number in range(4)]
    old_level = client.succeed("node", "GET", "/cluster/status").get("feature_level", 2)
    if old_level >= 6:
        writers.append(Writer(nodes, "/restate/scope/load/call/List/load"))
    begun = [(module, module.begin(client, "old")) for level, module in ((6, level_6), (10, level_10))
             if old_level >= level]
    now_ms = int(time.time() * 1000)
    workload_ids = workload.begin(client, "old", now_ms, now_ms + 30_000)
    for writer in writers:
        writer.start()

    arguments = nodes[0].arguments
    first, second, third = chance.sample(nodes, 3)
    for node, binary in ((first, new), (second, new), (second, old), (third, new), (second, new)):
        if chance.random() < 0.5:
            node.kill()
        else:
            yield f"exit code of n{node.number}", node.stop(), 0
        endpoint.new_era.set()
        node.binary = binary
        node.arguments = arguments + (["--failure-retention", "30d"] if binary == new else [])
        node.start()
        goals = {writer: writer.acknowledged + WRITES_PER_STEP for writer in writers}
        wait_until(lambda goals=goals: all(writer.acknowledged >= goal for writer, goal in goals.items()), 60,
                   "every writer makes progress")
        status = Client([first]).succeed("node", "GET", "/cluster/status")
        yield "versions and commits", {each["name"]: (each["version"], each["commit"]) for each in status["nodes"]}, \
            {f"n{each.number}": build_of(each.binary) for each in nodes}
        if any(each.binary == old for each in nodes):
            yield "the status of a call with a label", Client([first]).request(
                "ingress", "POST", "/List/labelled/append", 1, {"x-perdure-label": "a=b"})[0], 409
            for condition in ("LABEL('a') = 'b'", '"retries_in_place" > 0'):
                yield f"the status of a job for {condition}", status_of_dry_run(first, condition), 409
            yield "the status of a job that only quotes a new name", status_of_dry_run(first, "target = 'labels'"), 200
    yield "a warning about the new setting", log_says(first, "settings.warning", "failure-retention"), True
    wait_until(lambda: (status := client.succeed("node", "GET", "/cluster/status"))["feature_level"]
               == status["nodes"][0]["feature_level"], 30, "the cluster uses the new release's feature level")
    wait_until(lambda: status_of_dry_run(first, "label('a') = 'b'") == 200, 30, "a job may filter by label")

    for writer in writers:
        writer.stopping.set()
        writer.join(60)
        yield f"each write to {writer.path} once", client.call(f"{writer.path}/read", "items"), \
            list(range(1, writer.acknowledged + 1))
    yield from workload.finish(client, "old", workload_ids)
    for module, ids in begun:
        yield from module.finish(client, "old", ids)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="perdure-upgrade-") as folder, Endpoint("old") as endpoint:
        nodes = nodes_in(pathlib.Path(folder), arguments.old, 3)
        with killed_afterwards(nodes):
            results = list(checks(nodes, arguments.old, arguments.new, random.Random(arguments.seed), endpoint))
    failures = [(what, actual, expected) for what, actual, expected in results if actual != expected]
    for what, actual, expected in failures:
        print(f"FAILED {what}: got {actual!r}, expected {expected!r}")
    print(f"{len(results) - len(failures)} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
