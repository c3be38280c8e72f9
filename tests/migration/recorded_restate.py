"""Exports from recorded responses of Restate 1.8.1, and from changed ones: recorded_restate.py SERVER BACKUP_BANK"""
import collections
import json
import re
import shutil
import sys

from bank import Site, run, sql
from exports import items_of, of_kind
from restate_replay import recorded, serving
from typed_handlers import send

RESPONSES = recorded()
STATUS = "SELECT * FROM sys_invocation_status"
INVOCATIONS = json.loads(RESPONSES[STATUS][1])["rows"]
IDS = {row.get("idempotency_key"): row["id"] for row in INVOCATIONS}


def export(site, words="", change=lambda response: response, from_time=1, flags=(), until_time=99):
    """Changes the responses to the requests that contain `words`. Returns the exit code and all output."""
    times = collections.Counter()

    def respond(asked):
        asked, page = re.fullmatch(r"(.*?)(?: (?:WHERE|AND) md5.* BETWEEN '(\w+)' AND '\w+')?", asked).groups()
        if page and int(page, 16) != 0:
            return 200, '{"rows":[]}'  # The first page has all rows.
        times[asked] += 1
        if times[asked] > until_time:
            return RESPONSES[asked]
        return change(RESPONSES[asked]) if words in asked and times[asked] >= from_time else RESPONSES[asked]

    shutil.rmtree(site.folder / "export", ignore_errors=True)
    with serving(respond) as source:
        code, out, err = site.perdure("export", *source, "--to", site.folder / "export", *flags)
    return code, out + err


def rows(change):
    return lambda response: (200, json.dumps({"rows": change(json.loads(response[1])["rows"])}, indent=1))


def invocation(name, **columns):
    return rows(lambda each: [row | columns if row["id"] == IDS[name] else row for row in each])


def whole_export(binary, folder):
    with Site(binary, folder) as site:
        code, out = export(site)
        yield f"a secret and a waiting change of state are listed: {out}", code == 0 and "omissions: 2" in out and \
            "not carried over: events: the API hides its 'sasl.password'" in out and "not carried over: mut_" in out
        items = items_of(site.folder / "export")
        details = {each["id"]: each["details"] for each in of_kind(items, "invocation")}
        waiters = {(each, waiter["invocation"]) for each in details for waiter in details[each].get("waiters", [])}
        callers = {(row["id"], row["invoked_by_id"]) for row in INVOCATIONS
                   if row["status"] != "completed" and "invoked_by_id" in row}
        yield "callers wait for their callees", callers and waiters == callers | {(IDS["asking0"], IDS["follower"])}
        yield "one workflow sleeps", sum("open_sleeps" in each for each in details.values()) == 1
        yield "one waits for a promise", sum("waiters" in each["details"] for each in of_kind(items, "promise")) == 1
        [restarted] = [each for each in details.values() if "restarted_from" in each]
        yield "a restart from a step has its original's seed", \
            restarted["random_seed"] == details[restarted["restarted_from"]]["random_seed"]
        order = [item.get("lock", {}).get("holder") or item.get("queued", {}).get("id") for item in items]
        yield "queues keep their order", \
            order[order.index(IDS["freeze"]) + 1:][:5] == [IDS[f"freeze{number}"] for number in range(5)]
        [node] = site.cluster(1, "--import-from", f"{folder}/export", "--start-paused")
        yield "the import repeats the list", node.log_end(1000).count("migration.import.omission") == 2
        unfinished = {row["id"] for row in sql(node, "select id from sys_invocation where status != 'completed'")}
        yield "it has every unfinished invocation", \
            unfinished == {r["id"] for r in INVOCATIONS if r["status"] != "completed"}


def omissions(binary, folder):
    with Site(binary, folder) as site:
        for words, change, expected in (
                (STATUS, invocation("paused", pinned_service_protocol_version=4),
                 f"{IDS['paused']}: it is left out: it uses protocol version 4"),
                (STATUS, invocation("asking0", journal_size=99), f"{IDS['follower']}: it will wait for ever"),
                (STATUS, rows(lambda each: [row for row in each if row["id"] != IDS["asking0"]]), "between partitions"),
                (STATUS, rows(lambda each: [row for row in each if row["id"] != IDS["restarted"]]), "random numbers"),
                (STATUS, invocation("done0", idempotency_key="other"), f"{IDS['done0']}: its idempotency key"),
                ("/output", lambda _: (400, "private"), f"{IDS['bare']}: its result becomes the error 410"),
                ("FROM state", rows(lambda each: [row | {"key": None} for row in each]),
                 "Account/ann: its state entries")):
            code, out = export(site, words, change, flags=["--dry-run"])
            yield f"the dry run lists: {expected}", code == 0 and expected in out
        yield "a dry run writes nothing", not (site.folder / "export").exists()


def content_types(binary, folder):
    """Gives the handlers of Account a JSON schema, and one of them an entry in the OpenAPI document."""
    event = "application/cloudevents+json"
    call = {"operationId": "book", "requestBody": {"content": {event: {}}}}

    def with_schema(fields):
        is_typed = fields.get("name") in ("book", "freeze")
        return fields | {"input_description": "JSON object", "input_json_schema": {"type": "object"}} if is_typed \
            else fields

    def respond(asked):
        if asked == "/services/Account/openapi":
            return 200, json.dumps({"paths": {"/restate/call/Account/{key}/book": {"post": call}}})
        if asked.startswith(("/services", "/deployments")):
            return 200, json.dumps(json.loads(RESPONSES[asked][1], object_hook=with_schema))
        return RESPONSES[asked]

    with Site(binary, folder) as site, serving(respond) as source:
        _, out, err = site.perdure("export", *source, "--to", site.folder / "export")
        yield f"a hidden content type is named: {out}{err}", \
            "Account: the API hides the content types of freeze;" in out + err
        [node] = site.cluster(1, "--import-from", f"{folder}/export", "--start-paused")
        for handler, content_type, status in (("book", event, 202), ("book", "application/json", 400),
                                              ("freeze", event, 202)):
            yield f"{handler} gives {status} for {content_type}", \
                send(node, f"/Account/a/{handler}", content_type) == status


def passing_trouble(binary, folder):
    with Site(binary, folder) as site:
        export(site)
        whole = items_of(site.folder / "export")[1:]
        for what, change in (("503", lambda _: (503, "no leader")), ("500", lambda _: (500, "Datafusion error"))):
            for words in (STATUS, "FROM state", "/output", "/services", "/version", "sys_rules"):
                code, out = export(site, words, change, until_time=1)
                yield f"one {what} for {words} changes nothing: {out}", \
                    code == 0 and items_of(site.folder / "export")[1:] == whole
        code, out = export(site, "FROM state", lambda response: (200, response[1][:-30]), until_time=2)
        yield f"nor does a response that breaks off: {out}", code == 0 and items_of(site.folder / "export")[1:] == whole
        code, out = export(site, "max(completed_at)", rows(lambda _: []), from_time=2)
        yield f"nor the purge of the last results: {out}", code == 0


def refusals(binary, folder):
    fewer = rows(lambda each: each[1:])
    with Site(binary, folder) as site:
        for words, change, from_time, expected in (
                ("id, created_at", fewer, 2, "not at rest: an invocation began or ended"),
                ("max(completed_at)", rows(lambda _: [{"at": "2999-01-01T00:00:00Z"}]), 2,
                 "not at rest: an invocation completed"),
                ("index > 0", fewer, 2, "not at rest: a journal grew"),
                ("FROM state", fewer, 3, "not at rest: the state of an object changed"),
                ("sys_promise", fewer, 3, "not at rest: a promise changed"),
                ("sys_rules", fewer, 2, "not at rest: a deployment, a rule or a subscription changed"),
                ("in_flight", rows(lambda _: [{"id": IDS["paused"]}]), 2, f"{IDS['paused']} is running"),
                (STATUS, lambda response: (200, response[1][:-1] + ',"error":"node lost"}'), 1, "node lost"),
                ("/deployments", lambda _: (200, '{"deployments": []}'), 1, "could not be imported: the deployment of"),
                (STATUS, invocation("paused", status="dozing"), 1, "unknown status"),
                (STATUS, invocation("paused", created_at=7), 1, "cannot understand"),
                ("/version", lambda _: (200, '{"version": "1.6.2"}'), 1, "Restate 1.7 or later")):
            code, out = export(site, words, change, from_time)
            yield f"the export refuses: {expected}; {out}", \
                code in (1, 69) and expected in out and not (site.folder / "export/manifest.json").exists()


if __name__ == "__main__":
    sys.exit(run(whole_export, omissions, content_types, passing_trouble, refusals))
