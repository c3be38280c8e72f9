"""Writes the archives of a release: data directories of servers that were killed in mid-work.

    PYTHONPATH=tests/cluster python3 tests/compat/write_data.py RELEASE_BINARY tests/compat/releases/NAME

The servers run twice, and SIGKILL ends both runs. The first run begins a batch of work, and goes
on until the batch is checkpointed and trimmed from the log, so that only tables and snapshots
have it. The second run begins another batch and takes no checkpoint, so that only the log has it.

backup.tar.xz has only the bucket of such a server: the first batch in snapshots, the second in the log archive.
"""
import argparse
import itertools
import json
import lzma
import pathlib
import socket
import subprocess
import tarfile
import tempfile
import time

import level_6
import level_10
import level_11
import workload
from handlers import Endpoint
from processes import Node, log_says, start_all
from servers import Client, configure, killed_afterwards, nodes_in, reserve

TIMERS_DUE_AFTER_S = 60


def unusual_ports(count: int) -> list[int]:
    """Free ports above Linux's ephemeral range, which open_data.py can expect to find free too."""
    def is_free(port: int) -> bool:
        holder = reserve(port)
        if holder:
            holder.close()
        return holder is not None
    return list(itertools.islice(filter(is_free, range(63_170, 65_536)), count))


def is_trimmed(client: Client, partition: int, tail: int) -> bool:
    """Whether the log has no record before `tail`. Only the partition's leader answers."""
    responses = [client.request("node", "GET", f"/log/{partition}/records?from=1&most=1") for _ in client.nodes]
    return any(status == 200 and (first is None or first["lsn"] >= tail) for status, first in responses)


def checkpoint_and_trim(client: Client) -> None:
    partitions = [log["id"] for log in client.succeed("node", "GET", "/log")["partitions"]]
    tails = {partition: client.succeed("node", "GET", f"/log/{partition}/tail")["tail"] for partition in partitions}
    for _ in range(15):
        if all(is_trimmed(client, partition, tail) for partition, tail in tails.items()):
            return
        # A partition trims up to its older snapshot, and takes a snapshot only after a write.
        for key in range(12):
            client.call(f"/List/filler-{key}/read", "items")
        time.sleep(1.5)
    raise RuntimeError(f"the logs were not trimmed up to {tails}")


def run_servers(nodes: list[Node], bucket: pathlib.Path | None) -> dict[str, object]:
    """Returns what open_data.py must know about the data."""
    endpoint_port, *node_ports = ports = unusual_ports(1 + len(nodes))
    for node, port in zip(nodes, node_ports, strict=True):
        node.ports["node"] = port
    client = Client(nodes)
    due_ms = int(time.time() + TIMERS_DUE_AFTER_S) * 1000
    batches, level_6_batches, level_10_batches, level_11_batches = {}, {}, {}, {}
    backups = ["--snapshot-destination", bucket.as_uri()] if bucket else []

    def begin(batch: str) -> None:
        batches[batch] = workload.begin(client, batch, int(time.time() * 1000), due_ms)
        level_6_batches[batch] = level_6.begin(client, batch)
        level_10_batches[batch] = level_10.begin(client, batch)
        level_11_batches[batch] = level_11.begin(client, batch)

    def back_up(*options: str) -> None:
        if bucket:
            subprocess.run([nodes[0].binary, "backup", "create", "--node", f"127.0.0.1:{node_ports[0]}", *options],
                           check=True)

    with Endpoint("old", endpoint_port) as endpoint:
        with killed_afterwards(nodes):
            configure(nodes, "--checkpoint-every", "1s", *backups)
            start_all(nodes)
            deployment = client.succeed("admin", "POST", "/deployments", {"uri": endpoint.url, "use_http_11": True})
            begin("checkpointed")
            back_up("--snapshot")
            checkpoint_and_trim(client)
        with killed_afterwards(nodes):
            configure(nodes, "--checkpoint-every", "1d", "--log-level", "debug", *backups)
            start_all(nodes)
            begin("logged")
            back_up()
    if any(log_says(node, "node.checkpoint.started") for node in nodes):
        raise RuntimeError("the second run took a checkpoint")
    if time.time() * 1000 > due_ms - 2000:
        raise RuntimeError("the timers were due before the servers were killed; try again on a quieter machine")
    return {"nodes": len(nodes), "ports": ports, "deployment": deployment["id"], "batches": batches,
            "level_6": level_6_batches, "level_10": level_10_batches, "level_11": level_11_batches}


def check_anonymous(folder: pathlib.Path, binary: pathlib.Path) -> None:
    # A short host name would turn up in random bytes.
    private = [text.encode() for text in (folder.name, str(binary.parent), socket.gethostname()) if len(text) > 4]
    for path in folder.glob("*/**/*"):
        if path.is_file() and any(text in path.read_bytes() for text in private):
            raise RuntimeError(f"{path} contains a path or the host name of this machine")


def without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


def write_archive(binary: pathlib.Path, node_count: int, archive: pathlib.Path, is_backup: bool) -> None:
    with tempfile.TemporaryDirectory(prefix="perdure-compat-") as name:
        folder = pathlib.Path(name)
        nodes = nodes_in(folder, binary, node_count)
        contents = run_servers(nodes, folder / "bucket" if is_backup else None)
        (folder / "contents.json").write_text(json.dumps(contents, indent=1))
        check_anonymous(folder, binary)
        with lzma.open(archive, "wb", preset=9) as out, tarfile.open(fileobj=out, mode="w") as tar:
            for member in ["contents.json", *(["bucket"] if is_backup else (f"n{node.number}" for node in nodes))]:
                tar.add(folder / member, member, filter=without_owner)
    print(f"{archive}: {archive.stat().st_size} bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path, help="the perdure binary of the release")
    parser.add_argument("folder", type=pathlib.Path, help="where to write the three archives")
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    for name, node_count in (("single", 1), ("cluster", 3), ("backup", 1)):
        write_archive(arguments.binary.resolve(), node_count, arguments.folder / f"{name}.tar.xz", name == "backup")


if __name__ == "__main__":
    main()
