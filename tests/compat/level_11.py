"""The work of feature level 11: the order of delayed calls, and the indexes of waiting invocations and scoped keys.

Every archive of this level also has its schema in parts. As in workload.py, `begin` and `finish` must keep matching the
archives that exist.
"""
from processes import wait_until

DELAYED_ITEMS = list(range(1, 9))


def begin(client, batch):
    """Returns the ids of the invocations by name."""
    delayed = [client.call(f"/List/{batch}-ordered/append/send?delay=60s", item, f"{batch}-{item}")["invocationId"]
               for item in DELAYED_ITEMS]
    scoped = client.call(f"/restate/scope/{batch}-keys/send/Order/{batch}-keyed/run", batch)["invocationId"]
    wait_until(lambda: client.statuses().get(scoped) == "suspended", 20, "the scoped order waits")
    return {"last_delayed": delayed[-1], "scoped": scoped}


def finish(client, batch, ids):
    """Yields (what, actual, expected)."""
    yield "delayed calls in their order", client.attach(ids["last_delayed"]), DELAYED_ITEMS
    rows = client.sql(f"SELECT id FROM sys_invocation WHERE target_service_key = '{batch}-keyed'")
    yield "a scoped invocation, found without its scope", rows, [{"id": ids["scoped"]}]
    waiting = client.sql("SELECT id FROM sys_invocation WHERE status = 'suspended' ORDER BY created_at LIMIT 1000")
    yield "a waiting invocation, listed from the index", {"id": ids["scoped"]} in waiting, True
    client.call(f"/restate/scope/{batch}-keys/call/Order/{batch}-keyed/approve", "late")
    yield "result of the scoped workflow", client.attach(ids["scoped"]), ["old", "late", batch, "new"]
