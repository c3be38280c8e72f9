"""A server and a cluster restart with other numbers of shards, and keep their work.

    PYTHONPATH=tests/compat python3 tests/cluster/shards.py BINARY
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

import workload
from handlers import Endpoint
from processes import Node, log_says, start_all, wait_until
from servers import Client, configure, killed_afterwards, shards_of_partitions, spread_over

PARTITIONS = 6


def streams(node):
    return len(os.listdir(os.path.join(node.folder, "wal")))


def output(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, check=True, **options).stdout


def scrub_count(client, name):
    found = re.search(rf"^perdure_scrub_{name}_total (\d+)$", client.succeed("node", "GET", "/metrics"), re.MULTILINE)
    return int(found[1]) if found else 0


def make_node(binary, folder, number):
    os.makedirs(folder, exist_ok=True)
    node = Node(binary, folder, number)
    node.partitions = PARTITIONS
    return node


def register(client, endpoint):
    client.succeed("admin", "POST", "/deployments", {"uri": endpoint.url, "use_http_11": True})


def restart(node, shards):
    node.kill()
    node.shards = shards
    node.start()


def single_server(binary, folder):
    node = make_node(binary, folder, 1)
    client = Client([node])
    bucket = f"file://{folder}/bucket"
    configure([node], "--snapshot-destination", bucket, "--scrub-every", "500ms", "--checkpoint-every", "2s")
    with Endpoint("old") as endpoint, killed_afterwards([node]):
        node.start()
        register(client, endpoint)
        now_ms = int(time.time() * 1000)
        ids = workload.begin(client, "first", now_ms, now_ms + 8000)
        node.kill()
        shutil.copy(pathlib.Path(node.folder, "storage-marker"), folder)
        endpoint.new_era.set()
        items = ["first"]
        for shards in (3, 2):
            restart(node, shards)
            yield f"shards of the partitions, of {shards}", shards_of_partitions(node), spread_over(node)
            yield f"streams of {shards} shards", streams(node), shards
            items.append(f"on {shards}")
            yield f"state on {shards} shards", client.call("/List/shared/append", items[-1]), items
        yield from workload.finish(client, "first", ids)
        wait_until(lambda: scrub_count(client, "passes") >= node.shards, 30, "the scrubber has read the new streams")
        yield "corruptions that the scrubber found", scrub_count(client, "corruptions"), 0
        output(binary, "backup", "create", "--node", f"127.0.0.1:{node.ports['node']}")
        node.kill()

        recovered, restored = (make_node(binary, os.path.join(folder, name), 1) for name in ("recovered", "restored"))
        output(binary, "cluster", "recover", "--from", node.folder, "--data-dir", recovered.folder)
        configure([recovered])
        configure([restored], "--restore-from", bucket)
        for name, copy in (("recovered", recovered), ("restored", restored)):
            with killed_afterwards([copy]):
                restart(copy, 3)
                yield f"shards of the {name} copy", shards_of_partitions(copy), spread_over(copy)
                yield f"state of the {name} copy", Client([copy]).call("/List/shared/read", "items"), items

        described = json.loads(output(binary, "log", "describe", "--data-dir", node.folder, "--json"))
        yield "streams in the offline tools", [each["stream"] for each in described["streams"]], [4, 5]
        yield "partitions in the offline tools", sum(bool(each["here"]) for each in described["partitions"]), PARTITIONS

        shutil.copy(pathlib.Path(folder, "storage-marker"), node.folder)
        node.launch()
        yield "an outdated marker is refused", (node.process.wait(30), log_says(node, "wal/0, which is missing")), \
            (65, True)
        yield "and the log is kept", streams(node), 2


def cluster(binary, folder):
    nodes = [make_node(binary, folder, number) for number in (1, 2, 3)]
    client = Client(nodes)
    configure(nodes)
    with Endpoint("new") as endpoint, killed_afterwards(nodes):
        start_all(nodes)
        register(client, endpoint)
        keys, items = range(2 * PARTITIONS), []
        for node, shards in zip([*nodes, nodes[1]], (2, 3, 2, 1), strict=True):
            node.stop()
            restart(node, shards)
            items.append(f"n{node.number} on {shards}")
            appended = [client.call(f"/List/{key}/append", items[-1], f"{key} {items[-1]}") for key in keys]
            yield f"state with {items[-1]}", appended, [items] * len(keys)
            wait_until(lambda: shards_of_partitions(node), 30, "the node has replicas")  # noqa: B023
            placed = shards_of_partitions(node)
            yield f"replicas of {items[-1]}", placed, spread_over(node, placed)


def default_follows_affinity(binary, _):
    def default_on(cpus):
        shown = output(binary, "config", "show", "--json", preexec_fn=lambda: os.sched_setaffinity(0, cpus))
        return json.loads(shown)["shards"]["value"]
    yield "default on one CPU", default_on({min(os.sched_getaffinity(0))}), "1"


def main():
    failed = 0
    for part in (default_follows_affinity, single_server, cluster):
        with tempfile.TemporaryDirectory(prefix="perdure-shards-") as folder:
            for what, actual, expected in part(os.path.abspath(sys.argv[1]), folder):
                failed += actual != expected
                print(f"ok {what}" if actual == expected else f"FAILED {what}: got {actual!r}, expected {expected!r}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
