"""Moves from a Restate that is old, clustered or busy: old_and_busy.py SERVER BACKUP_BANK RESTATE_1.6 1.7 1.8"""
import base64
import contextlib
import os
import sys
import time

from bank import PATIENT, Site, insist, request, run, sql, wait_until
from described import (
    STRICT,
    DescribedServices,
    described,
    list_of,
    outcome,
    send,
    wait_for_status,
    wait_until_all_completed,
)
from exports import exported, of_kind
from restate_server import RestateServer, two_nodes

RESTATES = dict(zip(("1.6", "1.7", "1.8"), map(os.path.abspath, sys.argv[3:6]), strict=True))


@contextlib.contextmanager
def site_with(binary, folder, *services):
    with Site(binary, folder) as site, DescribedServices(folder, *services) as running:
        yield site, running


def imported(site, name="export"):
    return site.cluster(1, "--import-from", f"{site.folder}/{name}")[0]


def upgraded(binary, folder):
    with site_with(binary, folder, described("Pay", "service"), described("Box", "object")) as (site, services):
        restate = RestateServer(RESTATES["1.6"], folder)
        once = {"service": "Pay", "method": "run", "idempotencyKey": "once"}
        with restate:
            services.register(restate)
            paid = send(restate, "/Pay/run", ["run", "once"], key="once")
            suspended = send(restate, "/Box/a/run", ["awakeable", "first"])
            wait_for_status(restate, "completed", paid)
            wait_for_status(restate, "suspended", suspended)
            services.stop()
            paused = send(restate, "/Box/b/run", ["run", "late"])
            wait_for_status(restate, "paused", paused)
            services.start()
        for version in ("1.7", "1.8"):
            restate.binary = RESTATES[version]
            with restate:
                omissions = of_kind(exported(site, restate.url("admin"), version), "omission")
            yield f"1.6 upgraded to {version}: nothing is omitted: {omissions}", not omissions
            node = imported(site, version)
            yield f"{version}: a repeated request finds the first", send(node, "/Pay/run", key="once") == paid
            yield f"{version}: so does a handler's", \
                insist(node, "ingress", "POST", "/Pay/run", [["call", once, []]]) == [["once"]]
            named = {"target": "idempotentInvocation", "service": "Pay", "handler": "run", "idempotencyKey": "once"}
            yield f"{version}: and an attach, by path or body", \
                insist(node, "ingress", "GET", "/restate/invocation/Pay/run/once/attach") == ["once"] == \
                insist(node, "ingress", "POST", "/restate/attach", named)
            services.resolve(node)
            request(node, "admin", "PATCH", f"/invocations/{paused}/resume")
            yield f"{version}: work without a step goes on", \
                [outcome(node, suspended), outcome(node, paused)] == [(200, ["first"]), (200, ["late"])]
            services.register(node, force=True)
            node.stop()
            node.start(PATIENT)
            yield f"{version}: the ids outlast a registration and a restart", send(node, "/Pay/run", key="once") == paid
            yield f"{version}: that restart says that it imports nothing", \
                "migration.import.skipped" in node.log_end(200)


def large_values(binary, folder):
    with site_with(binary, folder, described("Box", "object")) as (site, services), \
            two_nodes(RESTATES["1.8"], folder) as (first, second):
        services.register(first)
        for number in range(100):
            value = base64.b64encode(os.urandom(300_000)).decode()
            insist(first, "ingress", "POST", "/Box/big/run/send?delay=1d", [["fill", str(number), value]])
        big = {"value": list(os.urandom(400_000))}
        insist(first, "admin", "POST", "/services/Box/state", {"object_key": "patched", "new_state": big})
        wait_until(lambda: sql(first, "select key from state"), PATIENT, "the state is stored")
        for name, restate in (("first", first), ("second", second)):
            items = exported(site, restate.url("admin"), name)
            yield f"100 values of 400 kB are exported through the {name} node", \
                (len(of_kind(items, "invocation")), len(of_kind(items, "state"))) == (100, 1)


def due_during_export(version):
    """The services are stopped, and the first call of each object retries."""
    def script(binary, folder):
        patient = {"retryPolicy": {"maxAttempts": 1000, "initialInterval": 500, "maxInterval": 500}}
        with site_with(binary, folder, described("Box", "object", patient)) as (site, services):
            with RestateServer(RESTATES[version], folder) as restate:
                services.register(restate)
                services.stop()
                began, keys = time.time(), range(400)
                for key in keys:
                    for number in range(3):
                        send(restate, f"/Box/{key}/run", ["append", number], delay=f"{15_000 + 10 * key}ms")
                time.sleep(max(began + 15 - time.time(), 0))
                exported(site, restate.url("admin"), "export")
            services.start()
            node = imported(site)
            wait_until_all_completed(node)
            wrong = [key for key in keys if list_of(node, f"/Box/{key}/run") != [0, 1, 2]]
            yield f"{version}: calls that fall due during the export keep their order: {wrong}", not wrong
    return script


def paused_for_the_export(binary, folder):
    with site_with(binary, folder, described("Box", "object", STRICT)) as (site, services):
        def check(name, node):
            wait_until_all_completed(node)
            yield f"{name}: no delayed call is killed, and they keep their order", \
                [list_of(node, f"/Box/{key}/run") for key in range(3)] == [list(range(key, 60, 3)) for key in range(3)]
            yield f"{name}: the running ones go on", [outcome(node, each)[0] for each in running] == [200, 200]

        with RestateServer(RESTATES["1.8"], folder) as restate:
            services.register(restate)
            source = ("export", "--from", restate.url("admin"))
            held = send(restate, "/Box/held/run", delay="1d")
            [queue] = sql(restate, "select id from sys_vqueue_meta")
            insist(restate, "admin", "POST", f"/vqueues/{queue['id']}/pause")
            for number in range(60):
                send(restate, f"/Box/{number % 3}/run", ["append", number], delay=f"{2000 + 100 * number}ms")
            yield "the dry run warns of calls that could be killed", \
                "at risk: Box/run has" in site.perdure(*source, "--dry-run")[1]
            running = [send(restate, "/Box/slow/run", ["slow", "slow", 2000], ["sleep", 5000]),
                       send(restate, "/Box/sleepy/run", ["sleep", 8000])]
            wait_until(lambda: ("slow", "slow") in services.steps(), PATIENT, "a step runs")
            exported(site, restate.url("admin"), "export", "--pause", f"{folder}/paused")
            services.stop()
            time.sleep(8)
            services.start()
            yield "--undo-pause succeeds", site.perdure(*source, "--undo-pause", f"{folder}/paused")[0] == 0
            paused = "select id from sys_vqueue_meta where queue_is_paused"
            wait_until(lambda: sql(restate, paused) == [queue], PATIENT, "only the operator's own pause is left")
            insist(restate, "admin", "PATCH", f"/invocations/{held}/kill")
            yield from check("back on Restate", restate)
        node = imported(site)
        yield "Perdure has only the operator's own pause", sql(node, paused) == [queue]
        insist(node, "admin", "PATCH", f"/invocations/{held}/kill")
        yield from check("on Perdure", node)
        yield "the step that was running ran once", len(services.steps()["slow", "slow"]) == 1


def removed_handler(version):
    def script(binary, folder):
        with site_with(binary, folder, described("Box", "object", watch={"shared": True})) as (site, services):
            with RestateServer(RESTATES[version], folder) as restate:
                services.register(restate)
                wait_for_status(restate, "suspended", *(send(restate, f"/Box/{key}/watch", ["awakeable", key])
                                                        for key in ("one", "two", "two")))
                services.stop()
                DescribedServices(folder, described("Box", "object"))
                services.start()
                services.register(restate, force=True)
                exported(site, restate.url("admin"), "export")
            node = imported(site)
            yield f"{version}: calls of a shared handler that was removed lock nothing", \
                [request(node, "ingress", "POST", f"/Box/{key}/run", [], timeout=20)[0] for key in ("one", "two")] == \
                [200, 200]
    return script


def purging(binary, folder):
    brief = {"journalRetention": 0, "workflowRetention": 3000, "idempotencyRetention": 3000}
    with site_with(binary, folder, described("Flow", "workflow", brief)) as (site, services), \
            RestateServer(RESTATES["1.8"], folder, WORKER__CLEANUP_INTERVAL="100ms") as restate:
        services.register(restate)
        for key in range(100):
            insist(restate, "ingress", "POST", f"/Flow/{key}/run", [["append", key]])
            time.sleep(0.02)
        results = []
        while sql(restate, "select id from sys_invocation_status"):
            results.append(site.perdure("export", "--from", restate.url("admin"), "--dry-run")[1:])
        yield f"Restate's own purge disturbs no export: {results}", \
            results and all("omissions: 0" in out and "not at rest" not in out for out, _ in results)


if __name__ == "__main__":
    sys.exit(run(upgraded, large_values, due_during_export("1.7"), due_during_export("1.8"), paused_for_the_export,
                 removed_handler("1.7"), removed_handler("1.8"), purging))
