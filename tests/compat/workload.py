"""The work that an old release begins and the current one finishes.

A batch is one of each kind of stored thing, under keys that start with the batch's name.
`begin` and `finish` must keep matching the archives that exist.
"""
from processes import wait_until

YEAR_2200_MS = 7_258_118_400_000

# The status of each invocation of a batch when the old release is killed.
STATUSES = {
    "kept": "completed", "refused": "completed", "finished_order": "completed",
    "holder": "suspended", "queued_first": "inboxed", "queued_second": "inboxed", "caller": "suspended",
    "open_order": "suspended", "paused": "paused", "distant_sleep": "suspended", "distant_send": "scheduled",
    "due_sleep": "suspended", "due_send": "scheduled", "retrying": "invoked",
}
# These go on by themselves as soon as a server opens the data.
SELF_STARTING = {"due_sleep", "due_send", "retrying"}


def begin(client, batch, now_ms, due_ms):
    """Returns the ids of the invocations by name, once each has its status of STATUSES."""
    ids = {}

    def send(name, path, body=None, delay=""):
        # An idempotency key keeps the result for the test. Workflows keep theirs without one.
        key = None if path.startswith("/Order/") else f"{batch}-{name}"
        ids[name] = client.call(f"{path}/send{delay}", body, key)["invocationId"]

    def settle():
        def settled():
            stored = client.statuses()
            return all(stored.get(invocation) == STATUSES[name] for name, invocation in ids.items())
        wait_until(settled, 20, f"batch {batch} reaches its statuses")

    client.call("/List/shared/append", batch)
    client.call(f"/List/{batch}/append", "stored")
    send("kept", "/Task/stamp", batch)
    send("refused", "/Task/refuse")
    send("finished_order", f"/Order/{batch}-finished/run", "tea")
    client.call(f"/Order/{batch}-finished/approve", "early")
    send("holder", f"/List/{batch}/append_awaited")
    send("queued_first", f"/List/{batch}/append", "first")
    send("queued_second", f"/List/{batch}/append", "second")
    send("caller", "/Task/call_append", batch)
    send("open_order", f"/Order/{batch}-open/run", "milk")
    send("paused", "/Task/pause")
    send("retrying", "/Task/retry")
    send("distant_sleep", "/Task/sleep", YEAR_2200_MS)
    send("distant_send", "/Task/stamp", "distant", "?delay=P60000D")
    send("due_sleep", "/Task/sleep", due_ms)
    send("due_send", "/Task/stamp", "due", f"?delay=PT{(due_ms - now_ms) // 1000}S")
    settle()
    # A handler is also suspended for a moment after each step. These wait at their last command.
    commands = {"holder": 2, "caller": 3, "open_order": 4, "distant_sleep": 3, "due_sleep": 3, "retrying": 2}

    def journals_complete():
        rows = client.sql("SELECT id, journal_commands_size AS size FROM sys_invocation")
        sizes = {row["id"]: row.get("size") for row in rows}
        return all(sizes[ids[name]] == count for name, count in commands.items())
    wait_until(journals_complete, 20, f"the handlers of batch {batch} reach their waits")
    settle()
    return ids


def finish(client, batch, ids):
    """Yields (what, actual, expected)."""
    def result(name):
        return client.attach(ids[name])

    def failure(response):
        status, body = response
        return status, body.get("message") if isinstance(body, dict) else body

    yield "timer of a sleep", result("due_sleep"), ["old", "new"]
    yield "timer of a delayed send", result("due_send"), ["due", "new"]
    yield "retried invocation", result("retrying"), ["old", "new"]
    stored = client.statuses()
    for name in sorted(STATUSES.keys() - SELF_STARTING):
        yield f"status of {name}", stored.get(ids[name]), STATUSES[name]

    yield "kept result, by id", result("kept"), [batch, "old"]
    yield "kept result, by idempotency key", client.call("/Task/stamp", "again", f"{batch}-kept"), [batch, "old"]
    refused = client.request("ingress", "POST", "/Task/refuse", headers={"idempotency-key": f"{batch}-refused"})
    yield "kept failure", failure(refused), (418, "refused in the old era")
    order = f"{batch}-finished"
    yield "kept workflow result", client.succeed("ingress", "GET", f"/restate/workflow/Order/{order}/output"), \
        ["old", "early", "tea", "old"]
    yield "kept workflow state", client.call(f"/Order/{order}/read", "item"), "tea"
    again = client.call(f"/Order/{order}/run/send", "again")
    yield "a workflow runs once", (again["status"], again["invocationId"]), \
        ("PreviouslyAccepted", ids["finished_order"])

    yield "object state", client.call(f"/List/{batch}/read", "items"), ["stored"]
    awakeable = client.call(f"/List/{batch}/read", "awakeable")
    client.call(f"/restate/awakeables/{awakeable}/resolve", "awaited")
    items = ["stored", "awaited", "first", "second", "called"]
    yield "holder of the object's lock", result("holder"), items[:2]
    yield "first in the queue", result("queued_first"), items[:3]
    yield "second in the queue", result("queued_second"), items[:4]
    yield "caller of a queued invocation", result("caller"), ["old", items, "new"]
    yield "the lock is free", client.call(f"/List/{batch}/append", "last"), [*items, "last"]

    client.call(f"/Order/{batch}-open/approve", "late")
    yield "workflow that awaited a promise", result("open_order"), ["old", "late", "milk", "new"]
    client.succeed("admin", "PATCH", f"/invocations/{ids['paused']}/resume")
    yield "resumed invocation", result("paused"), ["old", "new"]

    for name in ("distant_sleep", "distant_send"):
        client.succeed("admin", "PATCH", f"/invocations/{ids[name]}/cancel")
    response = client.request("ingress", "GET", f"/restate/invocation/{ids['distant_sleep']}/attach")
    yield "cancelled sleep", failure(response), (409, "cancelled")
    # An invocation that is cancelled before it starts leaves no result.
    yield "cancelled delayed send", client.statuses().get(ids["distant_send"]), None
