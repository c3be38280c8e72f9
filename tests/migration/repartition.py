"""Moves a busy bank from 24 to 96 to 5 partitions, by every kind of source: repartition.py SERVER BACKUP_BANK"""
import json
import random
import sys

from bank import PATIENT, Site, insist, request, run, sql, wait_until
from busy_bank import BusyBank, Services
from exports import contents, exported, items_of, of_kind
from radosgw import radosgw

QUERIES = ("select id, status, target, scope, created_at, completed_at, journal_size from sys_invocation order by id",
           "select id, index, raw, appended_at from sys_journal order by id, index",
           "select id, event_json from sys_journal_events order by id, appended_at, event_json",
           "select id from sys_invocation where status = 'completed' order by completed_at desc, id limit 9",
           "select scope, key, value from state where service_name = 'Account' and service_key = 'large'")


def add_perdure_features(node):
    insist(node, "admin", "PATCH", "/services/Account", {"state_ttl": "30 days"})
    insist(node, "admin", "PUT", "/schedules/yearly", {"target": "Bank/refuse", "every": "365d", "input": "x"})
    insist(node, "admin", "PUT", "/limits/rules",
           [{"pattern": "slow", "limits": {"rate": {"count": 1, "interval": "1h", "burst": 1}}}])
    for number in range(4):
        insist(node, "ingress", "POST", f"/restate/scope/slow/send/Account/slow{number}/book", {"id": "", "amount": 0})
    for text in ("a" * 300_000, random.randbytes(20_000).hex()):
        insist(node, "ingress", "POST", "/restate/scope/north/call/Account/large/book", {"id": text, "amount": 0})
    insist(node, "ingress", "POST", "/restate/scope/north/call/Account/large/bookings")
    insist(node, "admin", "POST", "/services/Account/state", {"object_key": "frozen", "new_state": {}, "version": "x"})


def at_rest(site, node, name):
    """A new leader still writes a few records, and an export meanwhile is refused."""
    def is_exported():
        code, _, err = site.perdure("export", "--from", node.url("admin"), "--to", site.folder / name)
        if code != 0 and "not at rest" not in err:
            raise RuntimeError(f"export from {node.url('admin')}: {err}")
        return code == 0

    wait_until(is_exported, PATIENT, "the cluster is at rest")
    return items_of(site.folder / name)


def start(site, partitions, *arguments):
    node = site.node(*arguments)
    node.partitions, node.shards = partitions, 2
    node.start(PATIENT)
    return node


def partitions_of(node):
    return len({each["id"] for each in json.loads(request(node, "node", "GET", "/cluster/status")[1])["partitions"]})


def there_and_back(binary, folder):
    with radosgw() as s3, Site(binary, folder, s3.environment) as site, Services("typescript", folder) as services:
        backup, bank = f"{folder}/backup", BusyBank(services)
        first = start(site, 24, "--snapshot-destination", backup)
        bank.open(first, timers_in=8)
        add_perdure_features(first)
        bank.settle(first)
        first.stop()
        first.arguments.append("--start-paused")
        first.start(PATIENT)
        rows = [sql(first, query) for query in QUERIES]
        site.create(first)
        items = at_rest(site, first, "live")
        kinds = {kind for item in items for kind in item}
        yield f"the bank has every kind of item but Kafka's: {kinds}", len(kinds) == 14
        yield "a waiting patch is exported", any("patch" in each for each in of_kind(items, "queued"))
        first.stop()
        yield "the backup has the same contents", contents(exported(site, backup, "of-backup")) == contents(items)

        second = start(site, 96, "--restore-from", backup, "--repartition", "--start-paused",
                       "--snapshot-destination", backup)
        yield "96 partitions answer queries alike", [sql(second, query) for query in QUERIES] == rows
        yield "there are 96 of them", partitions_of(second) == 96
        site.create(second)
        yield "they have the same contents", contents(at_rest(site, second, "of-96")) == contents(items)
        code, _, err = site.perdure("export", "--from", second.folder, "--dry-run")
        yield "the directory of a running server is refused", code == 1 and "in use" in err
        second.kill()
        yield "a killed server is exported to S3", \
            site.perdure("export", "--from", second.folder, "--to", s3.url)[0] == 0

        third = start(site, 5, "--import-from", s3.url, "--start-paused")
        yield "5 partitions answer queries alike", [sql(third, query) for query in QUERIES] == rows
        yield "there are 5 of them", partitions_of(third) == 5
        yield "they have the same contents too", contents(at_rest(site, third, "of-5")) == contents(items)
        services.stop()
        services.start()
        site.ask(third, "cluster", "resume")
        bank.attach(third, "delayed")
        yield "a used rate grants no second burst", \
            len(sql(third, "select id from sys_invocation where scope = 'slow' and status != 'completed'")) == 3
        insist(third, "admin", "PUT", "/limits/rules", [{"pattern": "slow", "limits": {"concurrency": 1}}])
        yield from bank.finish(third)
        third.kill()
        third.arguments.remove("--start-paused")
        third.start(PATIENT)
        yield from bank.audit(third)  # A restart does not import again.


if __name__ == "__main__":
    sys.exit(run(there_and_back))
