"""Data directories, and single files of them, are put back from old copies, lost or damaged.

    old_copies.py SERVER HANDLERS
"""
import os
import pathlib
import shutil
import subprocess
import sys

from bank import PATIENT, Site, insist, is_formed, log_says, metric, request, run, sql, wait_until
from processes import start_all


def copy_folder(source, target):
    """It keeps the hard links between tables and snapshots, as a volume does."""
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)
    return pathlib.Path(target)


def snapshot(node, name="old"):
    if not node.running():
        return copy_folder(node.folder, f"{node.folder}.{name}")
    node.stand_still()
    os.waitpid(node.process.pid, os.WUNTRACED)
    try:
        return copy_folder(node.folder, f"{node.folder}.{name}")
    finally:
        node.go_on()


def write(node, prefix, count):
    keys = {f"{prefix}{number}" for number in range(count)}
    for key in keys:
        insist(node, "ingress", "POST", f"/Account/{key}/add", 1, {"idempotency-key": "once"})
    return keys


def keys_of(node):
    return {row["service_key"] for row in sql(node, "select service_key from state")}


def write_past_marks(node, marked, prefix):
    """Writes until `marked` has stored a new write mark four times. Release 0.1.0 has none."""
    marks, keys, seen = pathlib.Path(marked.folder) / "write-marks", write(node, prefix, 100), set()
    while marks.exists() and len(seen) <= 4:
        seen.add(marks.read_bytes())
        keys |= write(node, f"{prefix}{len(keys)}-", 8)
    return keys


def starts(node):
    try:
        node.start(PATIENT)
    except RuntimeError:
        return False
    return True


def is_refused(node, words):
    node.launch()
    is_ready = node.process.stdout.readline().startswith(b"ready")
    if is_ready:
        node.kill()
    return not is_ready and node.process.wait(PATIENT) == 65 and words in node.log_end(3)


def single_server_with_backup(binary, folder):
    with Site(binary, folder) as site:
        bucket = site.folder / "bucket"
        [node] = site.cluster(1, "--snapshot-destination", str(bucket), "--archive-interval", "100ms")
        site.register(node)
        shared = write(node, "shared", 5)
        site.create(node)
        old = snapshot(node)
        lost = write(node, "lost", 20)
        site.create(node)
        node.kill()
        copy_folder(old, node.folder)
        node.start()
        later = write(node, "later", 100)
        for _ in range(2):
            code, _, err = site.ask(node, "backup", "create")
            yield "the old copy does not continue the backup", code == 1 and "old copies" in err
            yield "the loss is a metric, and in the status", \
                metric(node, "perdure_data_loss_reports") == 1 and "DATA LOSS" in site.ask(node, "cluster", "status")[1]
            node.stop()
            node.start()
        node.stop()
        yield ("the backup has the first history",
               keys_of(site.cluster(1, "--restore-from", str(bucket))[0]) == shared | lost)

        new = site.node("--snapshot-destination", str(site.folder / "other"))
        recover = ["cluster", "recover", "--from", node.folder, "--data-dir", new.folder]
        yield "recover does not mix them", "another history" in site.perdure(*recover, "--backup", bucket)[2]
        site.perdure(*recover)
        new.start()
        site.create(new)
        yield "an operator can go on from the copy", \
            keys_of(new) == shared | later and metric(new, "perdure_data_loss_reports") == 0


def three_nodes(site, *arguments):
    nodes = site.cluster(3, "--replication", "2", *arguments)
    wait_until(lambda: all(metric(node, 'perdure_partitions{mode="leader"}') for node in nodes), PATIENT, "all lead")
    site.register(nodes[0])
    return nodes


def copy_of_stopped_node(binary, folder):
    with Site(binary, folder) as site:
        a, _, c = three_nodes(site)
        c.stop()
        old = snapshot(c)
        c.start()
        keys = write(a, "k", 20)
        c.stop()
        copy_folder(old, c.folder)
        yield "the copy is refused at every start", all(is_refused(c, "outdated copy") for _ in range(4))
        shutil.rmtree(c.folder)
        c.start()
        yield "an empty directory replaces it", keys_of(c) == keys


def copy_of_running_node(binary, folder):
    with Site(binary, folder) as site:
        a, b, c = nodes = three_nodes(site)
        old = snapshot(c)
        keys = write_past_marks(a, c, "k")
        for node in nodes:
            node.kill()
        copy_folder(old, c.folder)
        a.launch()
        yield "one other node is enough to refuse the copy", is_refused(c, "outdated copy")
        b.start()
        a.wait_ready()
        yield "nothing is lost", keys_of(a) == keys


def old_log_of_second_shard(binary, folder):
    with Site(binary, folder) as site:
        a, _, c = three_nodes(site)
        c.stop()
        c.shards = 2
        c.start()
        keys = write_past_marks(a, c, "shared")
        c.stop()
        old = snapshot(c)
        c.start()
        keys |= write_past_marks(a, c, "k")
        c.stop()
        current = snapshot(c, "current")
        stream = max(path.relative_to(old) for path in old.glob("wal/*") if path.is_dir())
        copy_folder(old / stream, c.folder / stream)
        pathlib.Path(c.folder, "write-marks").unlink()
        version = site.ask(a, "cluster", "metadata", "get", "nodes")
        yield "an old log of the second shard is refused", is_refused(c, "outdated copy")
        yield "the node list is unchanged", site.ask(a, "cluster", "metadata", "get", "nodes") == version
        copy_folder(current, c.folder)
        yield f"the current directory is accepted\n{c.log_end(3)}", starts(c) and keys_of(c) == keys


def missing_log_of_second_shard(binary, folder):
    with Site(binary, folder) as site:
        node = site.node()
        node.shards = 2
        node.start()
        node.stop()
        pathlib.Path(node.folder, "write-marks").unlink(missing_ok=True)  # as below feature level 7
        for segment in pathlib.Path(node.folder, "wal/1").glob("*.segment"):
            segment.unlink()
        broken = snapshot(node)
        for node.shards in (2, 1):
            copy_folder(broken, node.folder)
            yield f"a start with {node.shards} shards names the missing log", is_refused(node, "wal/1 has no segment")


def old_log_and_fewer_shards(binary, folder):
    with Site(binary, folder) as site:
        node = site.node()
        node.shards = node.partitions = 2
        node.start()
        site.register(node)
        keys = write_past_marks(node, node, "first")
        node.stop()
        old = snapshot(node)
        node.start()
        keys |= write_past_marks(node, node, "second")
        node.stop()
        current = snapshot(node, "current")
        copy_folder(old / "wal/1", pathlib.Path(node.folder, "wal/1"))
        node.shards = 1
        yield "the start names the old stream", is_refused(node, "the log in wal/1 ends")
        copy_folder(current / "wal/1", pathlib.Path(node.folder, "wal/1"))
        yield f"with its files put back, nothing is lost\n{node.log_end(3)}", starts(node) and keys_of(node) == keys


def copy_from_before_others_joined(binary, folder):
    with Site(binary, folder) as site:
        a = site.node("--replication", "2")
        a.start()
        old = snapshot(a)
        b, c = (site.node("--join", f"127.0.0.1:{a.ports['node']}") for _ in range(2))
        start_all([b, c])
        wait_until(lambda: is_formed([a, b, c]), PATIENT, "the cluster forms")
        site.register(a)
        keys = write(a, "k", 20)
        a.kill()
        current = snapshot(a, "current")
        copy_folder(old, a.folder)
        a.launch()
        wait_until(lambda: not a.running(), PATIENT, "the copy stops")
        # When a peer connects, two checks race: that the peer has joined, and that of the write marks it has seen.
        causes = ("outdated copy, from before node N", "outdated copy: the log in wal/0 ends at write mark")
        yield f"it says why\n{a.log_end(3)}", any(cause in a.log_end(3) for cause in causes)
        yield "it stays out", is_refused(a, "an earlier start")
        keys |= write(b, "later", 20)
        copy_folder(current, a.folder)
        yield "the current directory is accepted", starts(a) and keys_of(a) == keys


def raft_term(node):
    return insist(node, "node", "GET", "/cluster/status")["metadata"]["term"]


def removed_before_its_first_vote(binary, folder):
    with Site(binary, folder) as site:
        a, _, _ = three_nodes(site)
        earlier = snapshot(a)
        late = site.node("--join", f"127.0.0.1:{a.ports['node']}")
        late.start()
        late.kill()
        wait_until(lambda: site.ask(a, "cluster", "remove", "n4", "--lost")[0] == 0, PATIENT, "the node is removed")
        joined = snapshot(late)
        # What a node has if it stops right after it was admitted.
        shutil.rmtree(late.folder)
        os.mkdir(late.folder, 0o700)
        for path in (joined / "storage-marker", *earlier.glob("nodes*")):
            shutil.copy(path, late.folder)
        late.launch()
        wait_until(lambda: late.process.poll() is not None, PATIENT, "the removed node exits")
        yield "it says why", late.process.returncode == 65 and "no longer a member" in late.log_end(3)


def loss_that_only_an_absent_node_knows(binary, folder):
    """Both histories give their new loglets the same ids, so b's records would extend those of a and c."""
    with Site(binary, folder) as site:
        a, b, c = three_nodes(site)
        keys = write_past_marks(a, b, "shared")  # and past the first checkpoints, which come early
        a.kill()
        old = snapshot(c)
        write_past_marks(b, b, "k")
        c.kill()
        lost_term = raft_term(b)
        b.kill()
        copy_folder(old, c.folder)
        start_all([a, c])
        while raft_term(a) < lost_term:  # Otherwise b could be elected, and a and c would be refused.
            a.kill()
            c.kill()
            start_all([a, c])
        keys |= write(a, "later", 20)
        yield "the node with the other history is refused", is_refused(b, "another history")
        wait_until(lambda: "lost the acknowledged records" in site.ask(a, "cluster", "status")[1], PATIENT, "a report")
        yield ("it is an error and a metric",
               log_says(b, "node.data_lost") and metric(a, "perdure_data_loss_reports") > 0)
        yield "the cluster keeps to one history", keys_of(a) == keys

        version = site.ask(a, "cluster", "metadata", "get", "data-loss", "--out", os.devnull)
        site.ask(a, "cluster", "metadata", "put", "data-loss", "--file", os.devnull,
                 "--expected-version", "".join(version[1:]).split("version ")[1].split()[0].rstrip(",:"))
        wait_until(lambda: metric(c, "perdure_data_loss_reports") == 0, PATIENT, "the reports are cleared")
        a.kill()
        c.kill()
        new = site.node()
        recover = ["cluster", "recover", "--data-dir", new.folder, "--from", a.folder, "--from", c.folder]
        yield "recover does not mix the histories", "two histories" in site.perdure(*recover, "--from", b.folder)[2]
        site.perdure(*recover)
        new.start()
        yield "it takes one of them", keys_of(new) == keys


def copy_of_only_metadata_node(binary, folder):
    with Site(binary, folder) as site:
        a = site.node("--replication", "2")
        b = site.node("--join", f"127.0.0.1:{a.ports['node']}", "--roles", "log,worker,ingress,admin")
        start_all([a, b])
        site.register(a)
        shared = write_past_marks(a, b, "shared")
        old = snapshot(a)
        write_past_marks(a, b, "k")
        a.kill()
        copy_folder(old, a.folder)
        a.launch()

        def has_stopped():
            request(b, "ingress", "POST", f"/Account/{os.urandom(4).hex()}/add", 1, timeout=1)
            return not b.running()

        wait_until(has_stopped, PATIENT, "the running node stops")
        yield f"it says why\n{b.log_end(3)}", "has lost" in b.log_end(3)
        yield f"it stays out\n{b.log_end(3)}", is_refused(b, "another history") and is_refused(b, "an earlier start")
        a.kill()
        new = site.node()
        site.perdure("cluster", "recover", "--data-dir", new.folder, "--from", a.folder)
        new.start()
        yield "an operator can go on from the copy", shared <= keys_of(new)


def snapshots_of_all_nodes(binary, folder):
    with Site(binary, folder) as site:
        nodes, sources, written = three_nodes(site), [], []
        for node in nodes:
            written.append(write(node, f"before{node.number}-", 20))
            sources += ["--from", snapshot(node)]
        for node in nodes:
            node.kill()
        new = site.node()
        code, _, _ = site.perdure("cluster", "recover", *sources, "--data-dir", new.folder)
        new.start()
        yield "snapshots of different times make a new cluster", code == 0 and written[0] <= keys_of(new)


def used_bytes(path):
    """A segment ends with unused space and a copy of its head."""
    data = path.read_bytes()
    return len((data[:-512] if path.suffix == ".segment" else data).rstrip(b"\0"))


def spoil(path, how, old):
    data = bytearray(path.read_bytes())
    middle = used_bytes(path) // 2
    if how == "missing":
        path.unlink()
    elif how == "old" and old.exists() and old.read_bytes() != data:
        path.write_bytes(old.read_bytes())
    elif how == "cut short" and data:
        os.truncate(path, middle)
    elif how == "damaged" and data:
        data[len(data[:middle + 1].rstrip(b"\0")) - 1] ^= 1  # not a byte of padding
        path.write_bytes(data)
    else:
        return False
    return True


def single_files(binary, folder):
    with Site(binary, folder) as site:
        node = site.node()
        node.shards = node.partitions = 2
        node.start()
        site.register(node)
        keys = write(node, "first", 20)
        node.stop()
        node.start()
        old = snapshot(node)
        keys |= write_past_marks(node, node, "second")
        node.kill()
        whole = snapshot(node, "whole")
        for name in sorted(path.relative_to(whole) for path in whole.rglob("*") if path.is_file()):
            has_records = name.suffix == ".segment" and used_bytes(whole / name) > 512
            for how in ("missing", "old", "cut short", "damaged"):
                if not spoil(copy_folder(whole, node.folder) / name, how, old / name):
                    continue
                if has_records or name.name == "storage-marker":
                    cause = str(name.parent) if has_records else "marker"
                    yield f"{name} is {how}: each start names it", is_refused(node, cause) and is_refused(node, cause)
                else:
                    holds = starts(node) and keys_of(node) == keys
                    yield f"{name} is {how}: nothing is lost\n{node.log_end(2)}", holds
                    node.kill()


def one_partition_without_tables(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1, "--checkpoint-every", "1s")
        site.register(node)

        def is_trimmed():
            write(node, os.urandom(4).hex(), 8)
            return '"lsn":1,' not in request(node, "node", "GET", "/log/0/records?from=1&most=1")[1]

        wait_until(is_trimmed, PATIENT, "the log is trimmed")
        node.stop()
        for path in pathlib.Path(node.folder).glob("snapshots/0/*/rows/*.sst"):
            os.truncate(path, 100)
        yield "the other partitions serve", starts(node) and metric(node, 'perdure_partitions{mode="leader"}') == 3
        yield "the partition is named", log_says(node, "node.partition.unavailable", "partition 0")


if __name__ == "__main__":
    sys.exit(run(single_server_with_backup, copy_of_stopped_node, copy_of_running_node, old_log_of_second_shard,
                 missing_log_of_second_shard, old_log_and_fewer_shards, copy_from_before_others_joined,
                 removed_before_its_first_vote, loss_that_only_an_absent_node_knows, copy_of_only_metadata_node,
                 snapshots_of_all_nodes, single_files, one_partition_without_tables))
