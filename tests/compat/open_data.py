"""Opens data directories that an earlier release wrote, and finishes the work in them.

    PYTHONPATH=tests/cluster python3 tests/compat/open_data.py BINARY ARCHIVE [--without-tables] [--shards N]

An archive that has a bucket instead of data directories is verified, and then restored.
--without-tables deletes the tables first, so that the servers must restore the old snapshots.
--shards starts the servers with another number of shards than the archive was written with.

The servers and the deployment listen on new ports. The clock must not be set before the day on
which the archive was written, or more than a century after it, when the kept results expire.
"""
import argparse
import contextlib
import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

import level_6
import level_10
import level_11
import workload
from handlers import Endpoint
from processes import log_says, start_all, stop_all, wait_until
from servers import Client, configure, killed_afterwards, nodes_in, reserve, shards_of_partitions, spread_over


def history_checks(client, contents):
    """The release 82e8e19 stored no times of journal entries, and had no index."""
    wait_until(lambda: any(log_says(node, "processor.index.back_filled") for node in client.nodes), 60,
               "a leader has indexed the old invocations")
    # These uses of `target` make a query scan.
    counts = "SELECT target_handler_name, status, count({}) AS n FROM sys_invocation GROUP BY 1, 2 ORDER BY 1, 2"
    yield "counts from the index", client.sql(counts.format("*")), client.sql(counts.format("target"))
    listed = "SELECT id FROM sys_invocation ORDER BY created_at, {} LIMIT 1000"
    yield "list from the index", client.sql(listed.format("id")), client.sql(listed.format("id || target"))
    times = "SELECT count(*) AS entries, count(appended_at) AS timed FROM sys_journal WHERE id = '{}'"
    for batch, ids in contents["batches"].items():
        [old] = client.sql(times.format(ids["kept"]))
        yield f"{batch}: an old journal has entries without times", (old["entries"] > 0, old["timed"]), (True, 0)

    def new_journal_has_times():  # The leader of its partition may not have enabled the feature yet.
        [new] = client.sql(times.format(client.call("/Task/stamp/send", "timed")["invocationId"]))
        return new["entries"] == new["timed"] > 0
    wait_until(new_journal_has_times, 60, "a new journal has times")


def shard_checks(nodes):
    for node in nodes:
        wait_until(lambda: shards_of_partitions(node), 30, "the node has replicas")  # noqa: B023
        placed = shards_of_partitions(node)
        yield f"shards of the partitions of n{node.number}", placed, spread_over(node, placed)


def checks(nodes, contents, endpoint, bucket):
    """Yields (what, actual, expected)."""
    client = Client(nodes)
    is_first_release = "level_6" not in contents
    if bucket.exists():
        verified = subprocess.run([nodes[0].binary, "backup", "verify", bucket.as_uri()], check=False)
        yield "exit code of backup verify", verified.returncode, 0
    configure(nodes, *(["--restore-from", bucket.as_uri()] if bucket.exists() else []))
    start_all(nodes)
    if len(nodes) == 1 or not is_first_release:
        yield from shard_checks(nodes)
    else:  # The nodes of a cluster keep their shards until all have been upgraded.
        yield "nodes that copied their log", [node.number for node in nodes if log_says(node, "reshard.copying")], []
    client.succeed("admin", "PATCH", f"/deployments/{contents['deployment']}",
                   {"uri": endpoint.url, "use_http_11": True})
    for batch, ids in contents["batches"].items():
        for what, actual, expected in workload.finish(client, batch, ids):
            yield f"{batch}: {what}", actual, expected
    for level in (level_6, level_10, level_11):
        for batch, ids in contents.get(level.__name__, {}).items():
            for what, actual, expected in level.finish(client, batch, ids):
                yield f"{batch}: {what}", actual, expected
    items = [*contents["batches"], "new"]
    yield "state that was checkpointed, then changed in the log", client.call("/List/shared/append", "new"), items
    if is_first_release:
        yield "unfinished invocations", set(client.statuses().values()) - {"completed"}, set()
        yield from history_checks(client, contents)
    else:  # The last tick of a schedule may still be running.
        wait_until(lambda: set(client.statuses().values()) == {"completed"}, 30, "all invocations have ended")

    # Old and new files together must open too.
    yield "exit codes", stop_all(nodes), [0] * len(nodes)
    start_all(nodes)
    yield from shard_checks(nodes)
    yield "state after a restart", client.call("/List/shared/read", "items"), items
    for batch, ids in contents["batches"].items():
        yield f"{batch}: kept result after a restart", client.attach(ids["kept"]), [batch, "old"]
    # A server that cannot read tables or a snapshot recovers from an older copy, with the same results.
    for event in ("node.tables.dropped", "tables.snapshot.skipped"):
        yield f"nodes that logged {event}", [node.number for node in nodes if log_says(node, event)], []


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("archive")
    parser.add_argument("--without-tables", action="store_true")
    parser.add_argument("--shards", type=int)
    arguments = parser.parse_args()
    passed = failed = 0
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="perdure-compat-")))
        with tarfile.open(arguments.archive) as tar:
            tar.extractall(folder)
        contents = json.loads((folder / "contents.json").read_text())
        # The servers try the stored addresses until they learn the new ones. While the test holds
        # those ports, the attempts are refused. The test needs nothing else from them.
        for port in contents["ports"]:
            holder = reserve(port)
            if holder is None:
                sys.exit(f"port {port} is in use, and the servers would connect to it: stop the program that has it")
            stack.enter_context(holder)
        endpoint = stack.enter_context(Endpoint("new"))
        nodes = nodes_in(folder, arguments.binary, contents["nodes"])
        for node in nodes:
            node.shards = arguments.shards or node.shards
        if arguments.without_tables:
            for node in nodes:
                shutil.rmtree(pathlib.Path(node.folder) / "tables")
        stack.enter_context(killed_afterwards(nodes))
        for what, actual, expected in checks(nodes, contents, endpoint, folder / "bucket"):
            if actual == expected:
                passed += 1
            else:
                failed += 1
                print(f"FAILED {what}: got {actual!r}, expected {expected!r}", flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
