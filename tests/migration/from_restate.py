"""Moves a busy bank from Restate's own server: from_restate.py SERVER BACKUP_BANK RESTATE_SERVER [--record]

--record also renews the responses that recorded_restate.py replays.
"""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import typed_handlers
from bank import PATIENT, Site, insist, request, run, sql, wait_until
from busy_bank import TESTS, BusyBank, Services, wait_for_final_leaders
from client import MockCluster, Producer
from exports import exported, of_kind
from harness import QUICK_GROUP, add_cluster
from restate_replay import record
from restate_server import RestateServer, two_nodes

RESTATE = os.path.abspath(sys.argv[3])
HAS_SCOPES = " 1.7." not in subprocess.check_output([RESTATE, "--version"], text=True)
INVOCATIONS = ("select id, status, target, scope, idempotency_key, invoked_by, invoked_by_id, invoked_by_target, "
               "pinned_deployment_id, created_at, completed_at, completion_failure "
               "from sys_invocation_status order by id")
JOURNALS = "select id, index, entry_type, raw, appended_at from sys_journal order by id, index"


def settings(node):
    services = {each["name"]: each for each in insist(node, "admin", "GET", "/services")["services"]}
    for service in services.values():
        service["handlers"].sort(key=lambda handler: handler["name"])
        service.pop("state_preload_policy", None)
    deployments = insist(node, "admin", "GET", "/deployments")["deployments"]
    return services, [[each[name] for name in ("id", "uri", "additional_headers")] for each in deployments], \
        sql(node, "select pattern, concurrency from sys_rules")


def to_three_nodes(language):
    def script(binary, folder):
        with Site(binary, folder) as site, Services(language, folder) as services:
            bank = BusyBank(services, HAS_SCOPES)
            with RestateServer(RESTATE, folder) as restate:
                bank.open(restate, timers_in=20)
                services.stop()
                before = sql(restate, INVOCATIONS), sql(restate, JOURNALS), settings(restate)
                items = exported(site, restate.url("admin"), "export")
                yield f"{language}: nothing is omitted: {of_kind(items, 'omission')}", not of_kind(items, "omission")
                yield f"{language}: the bank has every status", \
                    {row["status"] for row in before[0]} == {"completed", "inboxed", "paused", "scheduled", "suspended"}
                yield f"{language}: the export changes nothing", sql(restate, INVOCATIONS) == before[0]
                if "--record" in sys.argv and language == "typescript":
                    record(site, restate)
            nodes = site.cluster(3, "--replication", "2", "--import-from", f"{folder}/export", "--start-paused")
            yield f"{language}: Perdure shows the same invocations", sql(nodes[1], INVOCATIONS) == before[0]
            yield f"{language}: and the same journals", sql(nodes[1], JOURNALS) == before[1]
            yield f"{language}: and the same settings", settings(nodes[1]) == before[2]
            services.start()
            wait_for_final_leaders(nodes)
            site.ask(nodes[0], "cluster", "resume")
            yield from ((f"{language}: {claim}", holds) for claim, holds in bank.finish(nodes[2]))
    return script


def content_types(binary, folder):
    with Site(binary, folder) as site, RestateServer(RESTATE, folder) as restate:
        typed_handlers.register(restate)
        yield from typed_handlers.check_move(site, "--from", restate.url("admin"))


def not_at_rest(binary, folder):
    with Site(binary, folder) as site, RestateServer(RESTATE, folder) as restate, \
            Services("typescript", folder) as services:
        insist(restate, "admin", "POST", "/deployments", {"uri": f"http://127.0.0.1:{services.port}"})
        insist(restate, "ingress", "POST", "/Account/ann/bookings")
        services.process.send_signal(signal.SIGSTOP)
        running = insist(restate, "ingress", "POST", "/Account/ann/bookings/send")["invocationId"]
        wait_until(lambda: sql(restate, "select id from sys_invocation where status = 'running'"), PATIENT, "it runs")
        code, _, err = site.perdure("export", "--from", restate.url("admin"), "--to", f"{folder}/export")
        yield f"a running handler is refused: {err}", code == 1 and f"{running} is running" in err
        services.stop()
        if HAS_SCOPES:
            queue = sql(restate, f"select vqueue_id from sys_invocation_status where id = '{running}'")
            insist(restate, "admin", "POST", f"/vqueues/{queue[0]['vqueue_id']}/pause")
        for number in range(200):
            insist(restate, "ingress", "POST", f"/Account/a{number % 3}/book/send?delay={3000 + 10 * number}ms", {})
        wait_until(lambda: len(sql(restate, "select id from sys_invocation where status = 'scheduled'")) < 200,
                   PATIENT, "timers fire")
        items = exported(site, restate.url("admin"), "export")
        yield "timers that fire do not disturb an export", len(of_kind(items, "invocation")) == 202
        [node] = site.cluster(1, "--import-from", f"{folder}/export", "--start-paused")
        if HAS_SCOPES:
            paused = "select id as vqueue_id from sys_vqueue_meta where queue_is_paused"
            yield "a paused queue stays paused", sql(node, paused) == queue


def subscription(binary, folder):
    def write(numbers):
        producer.send_all("bookings", ((b"ann", b'{"id": "%d"}' % number) for number in numbers))

    def booked(node, last):
        def ids():
            return [int(each["id"]) for each in insist(node, "ingress", "POST", "/Account/ann/bookings")]

        wait_until(lambda: last in ids(), PATIENT, "the records arrive")
        return ids()

    with Site(binary, folder) as site, Services("typescript", folder) as services, MockCluster() as kafka, \
            Producer(kafka.address) as producer:
        kafka.create_topic("bookings", 2)
        with RestateServer(RESTATE, folder) as restate:
            insist(restate, "admin", "POST", "/deployments", {"uri": f"http://127.0.0.1:{services.port}"})
            add_cluster(restate, "mock", {"bootstrap.servers": kafka.address})
            insist(restate, "admin", "POST", "/subscriptions",
                   {"source": "kafka://mock/bookings", "sink": "service://Account/book", "options": QUICK_GROUP})
            write(range(10))
            booked(restate, 9)
            time.sleep(10)  # Restate commits offsets every five seconds.
            exported(site, restate.url("admin"), "export")
        write(range(10, 20))
        [node] = site.cluster(1, "--import-from", f"{folder}/export")
        yield "a subscription continues where Restate stopped", booked(node, 19) == list(range(20))


def the_guide(binary, folder):
    """Runs the guide's commands as they are printed, on the default ports, and does what its text says in between."""
    guide = (TESTS.parent / "docs/user/move_from_restate.md").read_text()
    translate, dry_run, export, go_back, serve, query, resume = re.findall(r"```sh\n(.*?)```", guide, re.S)
    shell = {"cwd": folder, "text": True,
             "env": os.environ | {"PATH": f"{pathlib.Path(binary).resolve().parent}:/usr/bin"}}
    pathlib.Path(folder, "restate.toml").write_text('cluster-name = "orders"\nbind-ip = "127.0.0.1"\n')

    def typed(commands):
        done = subprocess.run(["sh", "-ec", commands], capture_output=True, check=False, **shell)
        if done.returncode != 0:
            if not HAS_SCOPES and "during the export" in done.stderr:  # 1.7 cannot hold its timers.
                return typed(commands)
            raise RuntimeError(f"{commands}{done.stderr}")
        return done.stdout

    with Services("typescript", folder) as services:
        bank, restate = BusyBank(services, HAS_SCOPES), RestateServer(RESTATE, folder, CLUSTER_NAME="orders")
        restate.ports = {"ingress": 8080, "admin": 9070, "node": 5122}
        restate.arguments = ["--config-file", f"{folder}/restate.toml"]
        with two_nodes(RESTATE, folder, restate):
            bank.open(restate, timers_in=20)
            typed(translate)
            yield "the guide: the dry run finds nothing", "omissions: 0" in typed(dry_run)
            for attempt in ("first", "second"):
                for number in range(30):
                    delay = f"?delay={100 * number}ms" if HAS_SCOPES else ""
                    bank.order(restate, f"{attempt}{number}", f"/Bank/transfer/send{delay}")
                shutil.rmtree(f"{folder}/export", ignore_errors=True)
                typed(export)
                if attempt == "first":
                    yield "the guide: going back resumes", typed(go_back).startswith("resumed")
            services.stop()
        server = subprocess.Popen(["sh", "-c", serve + "wait"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  start_new_session=True, **shell)
        try:
            yield "the guide: the server starts", server.stdout.readline().startswith("ready")
            yield "the guide: it has the configuration", \
                "orders" in request(restate, "admin", "GET", "/cluster-health")[1]
            yield "the guide: the query works", "suspended" in typed(query)
            services.start()
            typed(resume)
            yield from ((f"the guide: {claim}", holds) for claim, holds in bank.finish(restate))
        finally:
            os.killpg(server.pid, signal.SIGKILL)
            server.communicate()


if __name__ == "__main__":
    sys.exit(run(to_three_nodes("typescript"), to_three_nodes("python"), not_at_rest, subscription, the_guide,
                 content_types))
