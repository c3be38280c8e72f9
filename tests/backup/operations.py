"""Backup and restore as an operator uses them, with mistakes and damage, on a file:// bucket.

    operations.py SERVER HANDLERS
"""

import ctypes
import json
import os
import pathlib
import random
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor

from bank import PATIENT, Bank, Site, insist, log_says, metric, request, run, wait_until

BESIDE = "--restore-beside-original"


def contents(bucket):
    return {path: path.read_bytes() for path in bucket.rglob("*") if path.is_file()}


def damage(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def holds_no_data(node):
    return not any((pathlib.Path(node.folder) / name).exists() for name in ("storage-marker", "snapshots", "restore"))


def serving(site, *arguments):
    """Returns a bucket, a single server that backs up to it, and its bank."""
    bucket = site.folder / "bucket"
    [node] = site.cluster(1, "--snapshot-destination", bucket.as_uri(), "--archive-interval", "100ms", *arguments)
    site.register(node)
    return bucket, node, Bank()


def points_and_mistakes(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, bank = serving(site)
        bank.complete(node, 10)
        first, in_first = site.create(node), set(bank.receipts)
        bank.complete(node, 10)
        yield "curl makes a point too", insist(node, "node", "POST", "/cluster/backup")["created"] != first
        yield "status names the latest point", "backup: restore point" in site.ask(node, "cluster", "status")[1]
        wait_until(lambda: metric(node, "perdure_backup_lag_seconds") == 0, PATIENT, "an idle cluster has no lag")

        [early] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--restore-to", first)
        yield "a named point has what came before it and no more", bank.settled_transfers(early) == in_first
        bank.complete(early, 1)
        balances = bank.balances(early)
        early.stop()
        early.start()
        yield "the flag is harmless on a directory with data", bank.balances(early) == balances

        node.stop()
        before = contents(bucket)
        for arguments, words in [
            (["--restore-from", str(site.folder / "typo")], "there is no backup at this URL"),
            (["--restore-from", str(bucket), "--restore-to", "99999"], "there is no restore point '99999'"),
            (["--restore-from", str(bucket), "--restore-to", "yesterday"], "is not the name of a restore point"),
            (["--restore-from", str(bucket), "--cluster-name", "other"], "the backup is of cluster 'perdure'"),
        ]:
            code, log, refused = site.refusal(*arguments)
            yield f"{words}: it is said, and nothing is kept", code == 65 and words in log and holds_no_data(refused)
        code, log, _ = site.refusal("--snapshot-destination", "ftp://host/x")
        yield "an unknown kind of URL is refused", code == 64 and "snapshot-destination" in log
        code, log, _ = site.refusal("--restore-to", first)
        yield "--restore-to alone is refused", code == 64 and "--restore-from" in log

        [stranger] = site.cluster(1, "--snapshot-destination", str(bucket))
        code, _, err = site.ask(stranger, "backup", "create")
        yield "another cluster's bucket is refused", code == 1 and "backup of another cluster" in err
        yield "none of that changed the bucket", contents(bucket) == before
        code, _, err = site.ask(early, "backup", "create")
        yield "a cluster without a destination says so", code == 1 and "--snapshot-destination" in err


def original_and_copy(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, bank = serving(site)
        bank.complete(node, 5)
        original = site.create(node).split("-")[0]
        [copy] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--snapshot-destination", str(bucket))
        Bank().complete(copy, 20)
        site.create(copy)
        bank.complete(node, 5)
        site.create(node)
        code, log, _ = site.refusal("--restore-from", str(bucket))
        yield "two live clusters make 'latest' ambiguous", code == 65 and "several clusters" in log and original in log
        [restored] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--restore-to", original)
        yield from bank.audit(restored, bank.receipts, "the original's backup")

        node.stop()
        old = site.folder / "old"
        shutil.copytree(node.folder, old)
        node.start()
        bank.complete(node, 5)
        site.create(node)
        node.stop()
        shutil.rmtree(node.folder)
        old.rename(node.folder)
        node.start()
        code, _, err = site.ask(node, "backup", "create")
        yield "an old copy of the data directory may not continue the backup", code == 1 and "old copies" in err


def damaged_objects(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, bank = serving(site, "--snapshots-retained", "3")
        bank.complete(node, 30)
        site.create(node, "--snapshot")
        tables = sorted(path.name for path in bucket.rglob("*.sst.obj"))
        bank.complete(node, 30)
        site.create(node, "--snapshot")
        now = [path.name for path in bucket.rglob("*.sst.obj")]
        yield "an unchanged file is uploaded once", tables and all(now.count(name) == 1 for name in tables)
        site.create(node, "--full")
        yield "--full uploads it again", any(len(list(bucket.rglob(name))) == 2 for name in tables)
        bank.complete(node, 10)
        last = site.create(node)
        node.stop()

        newest = max(bucket.glob("data/*/snapshots/0/*/*.sst.obj"))
        damage(newest)
        code, out, _ = site.perdure("backup", "verify", bucket, "--point", last)
        yield "verify names a damaged file", code == 1 and newest.stem in out and f"{last} can be restored" in out
        [restored] = site.cluster(1, BESIDE, "--restore-from", str(bucket))
        yield "a restore says that it falls back", log_says(restored, "backup.snapshot.damaged")
        yield from bank.audit(restored, bank.receipts, "an older snapshot")

        catalog = next(bucket.glob("catalogs/*"))
        intact = catalog.read_bytes()
        damage(catalog)
        code, log, _ = site.refusal("--restore-from", str(bucket))
        yield "a damaged catalog is named", code == 65 and "catalogs/" in log
        [restored] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--restore-to", last)
        yield from bank.audit(restored, bank.receipts, "a copy of the catalog")
        catalog.write_bytes(intact)

        segments = [max(partition.glob("[0-9]*")) for partition in bucket.glob("data/*/log/*")]
        for segment in segments:
            damage(segment)
        code, out, _ = site.perdure("backup", "verify", bucket, "--point", "latest", "--json")
        yield "verify says that a point is lost", code == 1 and not json.loads(out)["points"][0]["restorable"]
        code, log, refused = site.refusal("--restore-from", str(bucket))
        yield "a damaged log stops a restore, and nothing is kept", \
            code == 65 and any(segment.stem in log for segment in segments) and holds_no_data(refused)

        damage(catalog)
        node.start()
        bank.complete(node, 5)
        repaired = site.create(node, "--full")
        [restored] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--restore-to", repaired)
        yield from bank.audit(restored, bank.receipts, "a backup that its cluster repaired")


def exchange(one, other):
    """Swap two paths in one step, so that the server cannot create either in between."""
    at_cwd, rename_exchange = -100, 2
    assert ctypes.CDLL(None).renameat2(at_cwd, bytes(one), at_cwd, bytes(other), rename_exchange) == 0


def outage_and_cleanup(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, bank = serving(site, "--checkpoint-every", "1s", "--archive-backlog-max", "1MiB",
                                     "--snapshots-retained", "1", "--backups-retained", "1",
                                     "--backup-interval", "2s", "--backup-cleanup-delay", "1s",
                                     "--restore-window", "2s")
        site.create(node, "--snapshot")
        early_log = list(bucket.glob("data/*/log/*/[0-9]*"))
        logs = next(bucket.glob("data/*/log"))
        hidden = site.folder / "hidden"
        hidden.write_text("a file where a folder should be")
        exchange(logs, hidden)

        def fill_and_check_trimmed():
            insist(node, "ingress", "POST", "/Blob/b/fill", 400_000)
            bank.complete(node, 2)
            return log_says(node, "backup.log.skipped")

        wait_until(fill_and_check_trimmed, PATIENT, "serving goes on, and the log is trimmed")
        wait_until(lambda: site.ask(node, "backup", "status")[0] == 1, PATIENT, "status shows the failure")
        yield "the failure shows in the metrics", \
            metric(node, "perdure_backup_errors_total") > 0 and metric(node, "perdure_backup_lag_seconds") > 0
        exchange(logs, hidden)
        wait_until(lambda: site.ask(node, "backup", "create", "--snapshot")[0] == 0, PATIENT, "backups resume")
        wait_until(lambda: not any(path.exists() for path in early_log), PATIENT, "old objects are deleted")
        yield "what is left verifies", site.perdure("backup", "verify", bucket, "--point", "latest")[0] == 0

        balances = bank.balances(node)
        node.stop()
        for name in ("tables", "snapshots"):
            shutil.rmtree(pathlib.Path(node.folder) / name)
        node.start()
        yield "a server rebuilds lost tables from the bucket", \
            bank.balances(node) == balances and log_says(node, "backup.replica.restored")


def hanging_file_system(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, bank = serving(site, "--blocking-threads", "1")
        bank.complete(node, 5)
        site.create(node)
        node.stop()
        catalog = next(bucket.glob("catalogs/*"))
        catalog.unlink()
        os.mkfifo(catalog)  # Opening it blocks for ever.
        node.start()
        wait_until(lambda: metric(node, "perdure_backup_lag_seconds") > 1, PATIENT, "the lag grows")
        bank.complete(node, 5)
        yield "a bucket that hangs does not stop serving", bank.balances(node) == bank.expected(bank.sent)
        wait_until(lambda: site.ask(node, "backup", "status")[0] == 1, PATIENT, "the status fails")
        yield "the status names the cause", "hangs beyond its timeout" in site.ask(node, "backup", "status")[1]


def last_copy_without_a_backup(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1, "--checkpoint-every", "1s", "--journal-retention", "0s")
        site.register(node)
        keys = [f"k{number}" for number in range(40)]
        for key in keys:
            insist(node, "ingress", "POST", f"/Blob/{key}/fill", 20_000)

        def is_trimmed():
            insist(node, "ingress", "POST", f"/Account/{random.random()}/add", 1)
            return all(json.loads(request(node, "node", "GET", f"/log/{partition}/records?from=1&most=1")[1] or "{}")
                       .get("lsn") != 1 for partition in range(4))

        wait_until(is_trimmed, PATIENT, "every log is trimmed")
        node.stop()
        shutil.rmtree(pathlib.Path(node.folder) / "snapshots")
        damage(max(pathlib.Path(node.folder).rglob("*.sst"), key=lambda path: path.stat().st_size))
        node.start()
        with ThreadPoolExecutor(len(keys)) as clients:
            paths = [f"/Blob/{key}/size" for key in keys]
            answers = list(clients.map(lambda path: request(node, "ingress", "POST", path, timeout=3), paths))
        yield "the damage is met", any(status != 200 for status, _ in answers)
        yield "damaged tables stay if the log is trimmed, even when no snapshot shows that", \
            not log_says(node, "node.tables.dropped")


if __name__ == "__main__":
    sys.exit(run(points_and_mistakes, original_and_copy, damaged_objects, outage_and_cleanup,
                 hanging_file_system, last_copy_without_a_backup))
