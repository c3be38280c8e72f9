"""The work of feature levels 7 to 10: compressed payloads, the index of scoped state, and removed requests.

As in workload.py, `begin` and `finish` must keep matching the archives that exist.
"""
from processes import wait_until


def compressible_text(name):
    return f"{name} says the same again. " * 1000


def begin(client, batch):
    """Returns the ids of the invocations by name."""
    ids = {"result": client.call("/Task/stamp/send", compressible_text(batch), f"{batch}-compressed")["invocationId"]}
    client.attach(ids["result"])
    ids["input"] = client.call(f"/Order/{batch}-compressed/run/send", compressible_text(batch))["invocationId"]
    wait_until(lambda: client.statuses().get(ids["input"]) == "suspended", 20, "the compressed order waits")
    client.call(f"/restate/scope/{batch}-indexed/call/List/indexed-{batch}/append", batch)

    # An invocation that is purged soon after its request leaves a row that remembers the request.
    ids["purged"] = client.call("/Task/stamp/send", "purged", f"{batch}-purged")["invocationId"]
    client.attach(ids["purged"])
    client.succeed("admin", "PATCH", f"/invocations/{ids['purged']}/purge")
    return ids


def finish(client, batch, ids):
    """Yields (what, actual, expected)."""
    text = compressible_text(batch)
    yield "compressed result", client.attach(ids["result"]) == [text, "old"], True
    client.call(f"/Order/{batch}-compressed/approve", "late")
    yield "compressed input and state", client.attach(ids["input"]) == ["old", "late", text, "new"], True
    rows = client.sql(f"SELECT scope FROM state WHERE service_name = 'List' AND service_key = 'indexed-{batch}'")
    yield "scoped state, found without its scope", rows, [{"scope": f"{batch}-indexed"}]
    yield "a purged invocation stays away", ids["purged"] in client.statuses(), False
