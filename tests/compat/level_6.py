"""The work of feature levels 5 and 6: large payloads, scoped objects, limits and schedules.

As in workload.py, `begin` and `finish` must keep matching the archives that exist.
"""
import hashlib

from processes import wait_until

LIMITED = "/limits/services/Task/handlers/hold"
TIMING = {"cron": "0 9 29 2 *", "timezone": "America/Vancouver"}


def large_text(name):
    """20 kB of hexadecimal digits, which is large enough to get a payload row."""
    return hashlib.shake_128(name.encode()).hexdigest(10_000)


def ticks(client, batch):
    return len(client.call(f"/List/{batch}-ticks/read", "items") or [])


def usage(client, table, condition):
    rows = client.sql(f"SELECT usage, num_waiting FROM {table} WHERE {condition}")
    return [(row["usage"], row["num_waiting"]) for row in rows]


def begin(client, batch):
    """Returns the ids of the invocations by name."""
    ids = {}

    def send(name, path, body=None):
        key = None if path.startswith("/Order/") else f"{batch}-{name}"
        ids[name] = client.call(path, body, key)["invocationId"]

    send("large_result", "/Task/stamp/send", large_text(batch))
    client.attach(ids["large_result"])
    send("large_input", f"/Order/{batch}-large/run/send", large_text(f"{batch}-order"))

    scope = f"/restate/scope/{batch}"
    client.call(f"{scope}/call/List/scoped/append", batch)
    send("scoped_holder", f"{scope}/send/List/scoped/append_awaited")
    send("scoped_queued", f"{scope}/send/List/scoped/append", "queued")
    waiting = {"large_input": "suspended", "scoped_holder": "suspended", "scoped_queued": "inboxed"}
    wait_until(lambda: client.call(f"{scope}/call/List/scoped/read", "awakeable")
               and client.call(f"/Order/{batch}-large/read", "item")
               and all(client.statuses().get(ids[name]) == status for name, status in waiting.items()),
               20, "the large and the scoped invocations wait")

    # The handlers do not return in the old era, so one has the slot or permit, and the others wait.
    client.succeed("admin", "PUT", "/limits/rules", [{"pattern": f"{batch}-tenant", "limits": {"concurrency": 1}}])
    client.succeed("admin", "PUT", LIMITED, {"concurrency": 1})
    for number in range(2):
        send(f"tenant_{number}", f"{scope}-tenant/send/Task/hold_for_tenant")
        send(f"limited_{number}", "/Task/hold/send")
    wait_until(lambda: usage(client, "sys_user_limits", f"scope = '{batch}-tenant'") == [(1, 1)]
               and [used for used, _ in usage(client, "sys_cluster_limits", "true")] == [1], 20, "the limits are used")

    client.succeed("admin", "PUT", f"/schedules/{batch}-ticking", {
        "target": f"List/{batch}-ticks/append", "every": "1s", "input": "tick",
        "overlap": "skip", "catch_up": "latest"})
    client.succeed("admin", "PUT", f"/schedules/{batch}-paused", {
        "target": "Task/stamp", "input": large_text(f"{batch}-schedule"), "paused": True, **TIMING})
    wait_until(lambda: ticks(client, batch) > 0, 20, "the schedule ticks")
    return ids


def finish(client, batch, ids):
    """Yields (what, actual, expected). Large texts are compared here, to keep a failure's message short."""
    yield "large result", client.attach(ids["large_result"]) == [large_text(batch), "old"], True
    client.call(f"/Order/{batch}-large/approve", "late")
    result = client.attach(ids["large_input"])
    yield "large input and state", result == ["old", "late", large_text(f"{batch}-order"), "new"], True

    scoped = f"/restate/scope/{batch}/call/List/scoped"
    yield "the object without a scope is another one", client.call("/List/scoped/read", "items"), None
    client.call(f"/restate/awakeables/{client.call(f'{scoped}/read', 'awakeable')}/resolve", "awaited")
    yield "queue of a scoped object", client.attach(ids["scoped_queued"]), [batch, "awaited", "queued"]

    for name in ("tenant_0", "tenant_1", "limited_0", "limited_1"):
        yield f"invocation under a limit: {name}", client.attach(ids[name]), "new"
    yield "cluster limit", client.succeed("admin", "GET", LIMITED)["concurrency"], 1
    rules = client.succeed("admin", "GET", "/limits")["rules"]
    yield "rule", [rule["limits"] for rule in rules if rule["pattern"] == f"{batch}-tenant"], [{"concurrency": 1}]

    before = ticks(client, batch)
    wait_until(lambda: ticks(client, batch) > before + 1, 30, "the schedule goes on ticking")
    client.succeed("admin", "DELETE", f"/schedules/{batch}-ticking")
    paused = client.succeed("admin", "GET", f"/schedules/{batch}-paused")
    yield "paused schedule", {name: paused[name] for name in (*TIMING, "paused")}, {**TIMING, "paused": True}
    started = client.succeed("admin", "POST", f"/schedules/{batch}-paused/trigger")["invocation_id"]
    wait_until(lambda: client.statuses().get(started) == "completed", 30, "the triggered invocation ends")
    yield "large input of a schedule", client.attach(started) == [large_text(f"{batch}-schedule"), "new"], True
