"""Damaged exports, wrong commands, and sources that are not at rest: refusals.py SERVER BACKUP_BANK"""
import copy
import json
import os
import pathlib
import sys

from bank import PATIENT, Bank, Site, insist, log_says, request, run, sql, wait_until
from exports import contents, exported, items_of, of_kind, write_export
from processes import free_port

VERSION_1 = pathlib.Path(__file__).resolve().parent / "export_v1"
PART = "part-0000001.jsonl"


def damages(items):
    """Yields a change to the export's folder, and words of the error."""
    def file(name, change):
        return lambda folder: (folder / name).write_bytes(change((folder / name).read_bytes()))

    def without(kind):
        return lambda folder: write_export(folder, [item for item in items if kind not in item])

    def invocation(change):
        changed = copy.deepcopy(items)
        change(next(each for each in of_kind(changed, "invocation") if "entries" in each))
        return lambda folder: write_export(folder, changed)

    yield file(PART, lambda part: part[:1000]), f"{PART} is truncated after 1000 of"
    yield file(PART, lambda part: part.replace(b"frozen", b"frozem")), f"{PART} is damaged"
    yield file(PART, lambda part: part + b"\n"), f"{PART} is damaged"
    yield lambda folder: (folder / PART).unlink(), f"{PART} is missing"
    yield lambda folder: (folder / "manifest.json").unlink(), "manifest.json is missing"
    yield file("manifest.json", lambda text: text[:40]), "manifest.json is damaged"
    yield file("manifest.json", lambda text: text.replace(b"part-", b"../part-")), f"should list {PART}"
    yield file("manifest.json", lambda text: text.replace(b'"version": 1', b'"version": 2')), "newer release"
    yield without("end"), "no 'end' follows item"
    yield without("cluster"), f"{PART}, line 1: 'cluster' must be the first"
    yield without("queued"), "must name each invocation that needs a lock"
    yield without("turn"), "has no 'turn'"
    yield without("lock"), "must follow its lock"
    yield invocation(lambda each: each["details"].update(colour=1)), "invocation.details.colour: this release does not"
    yield invocation(lambda each: each.pop("entries")), "has other entries than its details count"


def damaged_exports(binary, folder):
    with Site(binary, folder) as site:
        items, export = items_of(VERSION_1), site.folder / "export"
        node = site.node("--import-from", str(export), "--start-paused")
        for damage, words in damages(items):
            write_export(export, items)
            damage(export)
            node.launch()
            yield f"the import says: {words}", node.process.wait(PATIENT) != 0 and words in node.log_end(2)
        node.arguments[1] = os.path.relpath(VERSION_1)
        node.start(PATIENT)
        node.stop()
        yield "the same directory then takes an export of version 1, whole", \
            contents(exported(site, node.folder, "again")) == contents(items)
        yield "only its owner may read an export", (site.folder / "again" / PART).stat().st_mode & 0o077 == 0
        for words, code, *arguments in (
                ("has an export already", 1, "--from", node.folder, "--to", export),
                ("give --to", 64, "--from", node.folder),
                ("--point needs a backup", 64, "--from", node.folder, "--dry-run", "--point", "1"),
                ("no backup", 1, "--from", export, "--dry-run"),
                ("admin API", 69, "--from", f"127.0.0.1:{free_port()}", "--dry-run")):
            result = site.perdure("export", *arguments)
            yield f"the export says: {words}; {result}", result[0] == code and words in result[2]
        yield "--repartition needs a backup", "needs --restore-from" in site.refusal("--repartition")[1]
        for wanted, is_wrong in (("yesterday", True), ("25:61", True), ("x@2027-01-05T09:30:00Z", True), ("7", False),
                                 ("Latest", False), ("2027-01-05T09:30:00Z", False)):
            result = site.perdure("config", "check", "--restore-from", folder, "--restore-to", wanted)
            yield f"the spelling of a restore point is checked: {wanted}; {result}", \
                result[0] == 0 and ("would refuse" in result[1]) == is_wrong
        yield "there is one source", "not both" in site.refusal("--restore-from", folder, "--import-from", folder)[1]


def busy_cluster(binary, folder):
    with Site(binary, folder) as site:
        nodes, bank = site.cluster(3, "--replication", "2"), Bank()
        site.register(nodes[0])
        export = ("export", "--from", nodes[1].url("admin"), "--to", site.folder / "export")
        with bank.load(nodes):
            bank.wait_for_more(300)
            code, _, err = site.perdure(*export)
            yield f"a cluster under load is refused: {err}", code == 1 and "not at rest" in err
            yield "and nothing is left", not list(site.folder.glob("export/[mp]*"))
        bank.settled_transfers(nodes[0])
        wait_until(lambda: site.perdure(*export)[0] == 0, PATIENT, "the idle cluster is exported")
        yield "any node exports all partitions", len(of_kind(items_of(site.folder / "export"), "invocation")) == \
            sql(nodes[0], "select count(*) as n from sys_invocation")[0]["n"]
        with bank.load(nodes):
            bank.wait_for_more(50)
            for node in nodes:
                node.kill()
        code, _, err = site.perdure("export", "--from", nodes[0].folder, "--dry-run")
        yield f"one directory of three is refused: {err}", code == 1 and "once for each node" in err
        exported(site, nodes[0].folder, "killed", "--from", nodes[1].folder, "--from", nodes[2].folder)
        imported = site.node("--import-from", f"{folder}/killed", "--snapshot-destination", f"{folder}/backup")
        imported.partitions = 7
        imported.start(PATIENT)
        yield from bank.audit(imported, bank.receipts, "a cluster that was killed under load")
        site.create(imported)
        imported.kill()
        yield from bank.audit(site.cluster(1, "--restore-from", f"{folder}/backup")[0], bank.receipts, "its backup")


def bulk_jobs(binary, folder):
    """A job may end before the export or the kill, so each is repeated until one has not."""
    with Site(binary, folder) as site:
        [node] = site.cluster(1)
        site.register(node)
        for _ in range(1000):
            insist(node, "ingress", "POST", "/Account/a/add/send?delay=1d", 1)

        def start_job():
            return insist(node, "admin", "POST", "/jobs", {"action": "resume", "filter": "1 = 1"})["id"]

        def is_refused():
            return f"the bulk job {start_job()} is running" in request(node, "admin", "POST", "/export")[1]

        yield "a server with a running job is not at rest", any(is_refused() for _ in range(20))
        for attempt in range(20):
            job = start_job()
            node.kill()
            omissions = of_kind(exported(site, node.folder, f"export{attempt}"), "omission")
            why = "".join(each["why"] for each in omissions if each["id"] == job)
            if why:
                break
            node.start(PATIENT)
        node.kill()
        yield "the export of a stopped server lists its unfinished job", 'resume, and its filter "1 = 1"' in why
        report = site.perdure("cluster", "recover", "--from", node.folder, "--data-dir", f"{folder}/new")[1]
        yield "so does a recovery", f"{job}: {why}" in report
        imported = site.node("--import-from", f"{folder}/export{attempt}")
        imported.start(PATIENT)
        yield "and the import", log_says(imported, "migration.import.omission", job)


def tokens(binary, folder):
    with Site(binary, folder) as site:
        reader, admin = "r" * 32, "a" * 32
        (site.folder / "tokens").write_text(f"reader read {reader}\nroot admin {admin}\n")
        node = site.node("--admin-tokens-file", f"{folder}/tokens")
        node.start(PATIENT)
        for token, code in (("", 1), (reader, 1), (admin, 0)):
            site.environment["RESTATE_AUTH_TOKEN"] = token
            result = site.perdure("export", "--from", node.url("admin"), "--dry-run")
            yield f"an export needs the role admin: {result}", \
                result[0] == code and ("RESTATE_AUTH_TOKEN" in result[2]) == (code == 1)
        code, _, err = site.perdure("export", "--from", node.url("admin"), "--dry-run", "--ingress", "none")
        yield "--ingress is not ignored", code == 1 and "only to Restate" in err
        status, text = request(node, "admin", "POST", "/export", {"pause": True}, {"authorization": f"Bearer {admin}"})
        yield "the route ignores no body", status == 400 and "no body" in json.loads(text)["message"]


if __name__ == "__main__":
    sys.exit(run(damaged_exports, busy_cluster, bulk_jobs, tokens))
