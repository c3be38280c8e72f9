"""Buckets that are damaged, shared or unusual, and a cluster that is paused after its restore.

    damaged_backups.py SERVER HANDLERS
"""
import sys
import time

from bank import PATIENT, Bank, Site, insist, log_says, metric, run, sql, wait_until
from odd_store import odd_store
from old_copies import is_refused, keys_of, starts, write
from operations import damage, serving

BESIDE = "--restore-beside-original"

OBJECTS = ["data/*/schemas/[0-9]*", "data/*/log/1/[0-9]*", "data/*/snapshots/2/*/*.sst.obj",
           "data/*/snapshots/3/*/manifest-[0-9a-f]*", "catalogs/[0-9a-f]*"]


def restores(site, bucket, keys, *arguments):
    node = site.node(BESIDE, "--restore-from", str(bucket), *arguments)
    has_all = starts(node) and keys_of(node) == keys
    node.kill()
    return has_all


def verifies(site, bucket):
    return site.perdure("backup", "verify", bucket, "--point", "latest")[0] == 0


def created_points_restore(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, _ = serving(site, "--snapshots-retained", "1")
        keys = write(node, "first", 20)
        site.create(node, "--snapshot")
        for pattern in OBJECTS:
            keys |= write(node, f"k{len(keys)}-", 30)
            site.create(node)
            damage(max(bucket.glob(pattern)))
            point = site.create(node, *["--full"] * ("schemas" in pattern))
            yield f"a point that is created after damage to {pattern} restores", \
                restores(site, bucket, keys, "--restore-to", point) and verifies(site, bucket)
        damage(max(bucket.glob("points/*/[0-9]*")))
        yield "verify reads the copies of the catalog", not verifies(site, bucket)
        site.create(node)
        yield "they are replaced too", verifies(site, bucket)


def repair_in_background(binary, folder):
    with Site(binary, folder) as site:
        bucket, node, _ = serving(site, "--backup-verify-interval", "1s")
        keys = write(node, "first", 20)
        site.create(node, "--snapshot")
        keys |= write(node, "second", 30)
        site.create(node)
        for pattern in OBJECTS:
            max(bucket.glob(pattern)).unlink()
        wait_until(lambda: log_says(node, "backup.damage.repaired"), PATIENT, "an idle server repairs its backup")
        yield "the backup restores", verifies(site, bucket) and restores(site, bucket, keys)
        yield "metrics count the damage", metric(node, "perdure_backup_damaged_objects_total") >= len(OBJECTS)
        yield "the status shows the check", "read back intact" in site.ask(node, "backup", "status")[1]


def lost_catalog_of_successor(binary, folder):
    with Site(binary, folder) as site:
        bucket, first, _ = serving(site)
        keys = write(first, "first", 5)
        site.create(first)
        first.kill()
        [second] = site.cluster(1, "--restore-from", str(bucket), "--snapshot-destination", str(bucket))
        cluster = site.create(second).split("-")[0]
        [catalog] = bucket.glob(f"catalogs/{cluster}*")
        older = catalog.read_bytes()
        keys |= write(second, "second", 5)
        point = site.create(second)
        second.kill()
        for words, spoil in [("is older than", lambda: catalog.write_bytes(older)), ("is missing", catalog.unlink)]:
            spoil()
            yield (f"a restore says that the catalog {words}",
                   is_refused(site.node("--restore-from", str(bucket)), words))
            yield "and so does verify", site.perdure("backup", "verify", bucket)[0] == 1
        yield "its points restore by name", restores(site, bucket, keys, "--restore-to", point)


def staging_beside_idle_production(binary, folder):
    with Site(binary, folder) as site:
        bucket, production, _ = serving(site)
        keys = write(production, "real", 5)
        point = site.create(production, "--snapshot")
        [staging] = site.cluster(1, BESIDE, "--restore-from", str(bucket), "--snapshot-destination", str(bucket))
        write(staging, "test", 5)
        site.create(staging)
        wait_until(lambda: insist(production, "node", "GET", "/cluster/backup")["latest"] != point, PATIENT,
                   "production shows that it is alive")
        yield "a restore asks which one", is_refused(site.node("--restore-from", str(bucket)), "several clusters")
        yield "production restores by name", restores(site, bucket, keys, "--restore-to", point.split("-")[0])


def long_history(binary, folder):
    with odd_store() as store, Site(binary, folder, store.environment) as site:
        node = site.node("--snapshot-destination", store.url)
        node.partitions = 1
        node.start()
        site.register(node)
        keys = write(node, "first", 800)
        site.create(node, "--snapshot")
        keys |= write(node, "second", 5)
        cluster = site.create(node).split("-")[0]
        node.kill()
        store.objects |= {f"data/{cluster}/log/0/{first:020}-{last:020}": b""
                          for last in range(1, 200) for first in range(1, last)}
        store.listed_keys = 0
        yield "a restore does not list the log of older points", \
            restores(site, store.url, keys) and store.listed_keys < 1000


def unsorted_listing(binary, folder):
    with odd_store(lists_backwards=True) as store, Site(binary, folder, store.environment) as site:
        node = site.node("--snapshot-destination", store.url)
        node.partitions = 1
        node.start()
        site.register(node)
        keys, points = set(), []
        for number in range(8):
            keys |= write(node, f"k{number}-", 3)
            points.append((site.create(node), set(keys)))
        node.kill()
        point, keys_then = points[3]
        yield "a point restores from a store that lists in another order", \
            restores(site, store.url, keys_then, "--restore-to", point)


def object_lock(binary, folder):
    with odd_store(has_object_lock=True) as store, Site(binary, folder, store.environment) as site:
        [node] = site.cluster(1, "--snapshot-destination", store.url, "--backups-retained", "1",
                              "--backup-cleanup-delay", "1s")
        site.register(node)
        keys = write(node, "k", 5)
        site.create(node)
        site.create(node)
        yield "a bucket with Object Lock works", restores(site, store.url, keys)
        wait_until(lambda: log_says(node, "s3.bucket.versioned"), PATIENT, "the server warns that nothing is freed")


def ignored_conditions(binary, folder):
    with odd_store(ignores_if_match=True) as store, Site(binary, folder, store.environment) as site:
        [node] = site.cluster(1, "--snapshot-destination", store.url)
        site.create(node)
        yield "a single server warns", "ignores If-Match" in site.ask(node, "backup", "status")[1]
        site.node("--snapshot-destination", store.url, "--join", f"127.0.0.1:{node.ports['node']}").start()
        wait_until(lambda: "ignores If-Match" in site.ask(node, "backup", "create")[2], PATIENT, "a cluster refuses")


def survivor_without_log(binary, folder):
    with Site(binary, folder) as site:
        bucket, bank = str(site.folder / "bucket"), Bank()
        common = ["--snapshot-destination", bucket, "--archive-interval", "1h", "--checkpoint-every", "1s"]
        first, second = site.cluster(2, *common, "--replication", "2")
        survivor = site.node(*common, "--roles", "metadata,worker", "--join", f"127.0.0.1:{first.ports['node']}")
        survivor.start()
        wait_until(lambda: metric(survivor, 'perdure_partitions{mode="leader"}'), PATIENT, "partitions move")
        site.register(first)
        with bank.load([first], clients=2):
            bank.wait_for_more(20)
            covered = set(bank.receipts)
            site.create(first)
            taken = metric(survivor, "perdure_snapshot_seconds_count") or 0
            wait_until(lambda: metric(survivor, "perdure_snapshot_seconds_count") > taken + 6, PATIENT, "snapshots")
            for node in (first, second, survivor):
                node.kill()
        new = site.node()
        code, out, err = site.perdure("cluster", "recover", "--from", survivor.folder, "--backup", bucket,
                                      "--data-dir", new.folder)
        yield f"recover falls back to the backup, and says what is lost: {err}", code == 0 and "are lost" in out
        new.start()
        yield from bank.audit(new, covered, "a survivor without the log")


def paused_cluster(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1)
        site.register(node)
        keys = write(node, "k", 20)
        insist(node, "admin", "PUT", "/limits/services/Echo", {"rate": {"count": 4, "interval": "1s"}})
        for _ in range(100):
            insist(node, "ingress", "POST", "/Echo/echo/send", "text")
        node.stop()
        node.arguments.append("--start-paused")
        node.start()
        insist(node, "admin", "PATCH", "/services/Account", {"state_ttl": "1s"})
        time.sleep(6)
        yield "no state expires", keys_of(node) == keys
        done = "select id from sys_invocation where target_service_name = 'Echo' and status = 'completed'"
        goal, began = len(sql(node, done)) + 20, time.monotonic()
        site.ask(node, "cluster", "resume")
        wait_until(lambda: len(sql(node, done)) >= goal, PATIENT, "invocations run")
        yield "the rate holds from the resume on", time.monotonic() - began > 2
        wait_until(lambda: not keys_of(node), PATIENT, "state expires after the resume")


if __name__ == "__main__":
    sys.exit(run(created_points_restore, repair_in_background, lost_catalog_of_successor,
                 staging_beside_idle_production, long_history, unsorted_listing, object_lock, ignored_conditions,
                 survivor_without_log, paused_cluster))
