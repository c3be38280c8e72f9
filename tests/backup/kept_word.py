"""What the server calls safe, done or restorable is so, and a fault harms only what it concerns.

    kept_word.py SERVER HANDLERS
"""
import json
import pathlib
import random
import shutil
import signal
import sys
import threading
import time

from bank import PATIENT, Site, insist, log_says, metric, request, run, sql, wait_until
from damaged_backups import restores
from odd_store import odd_store
from old_copies import is_refused, three_nodes, write
from planned_stops import ran_once, running_steps
from processes import start_all
from service import Handler, Server


def no_node_to_spare(binary, folder):
    with Site(binary, folder) as site:
        first, _, third = nodes = site.cluster(3, "--replication", "3")
        site.register(first)
        write(first, "before", 12)
        code, _, error = site.ask(first, "cluster", "wait-safe", "--timeout", "3s")
        yield "three copies on three nodes are not safe", code != 0 and "no node to spare" in error
        yield "the status warns", "no node to spare" in site.ask(first, "cluster", "status")[1]
        yield "the log warns", any(log_says(node, "node.replication.no_spare") for node in nodes)
        third.stop()
        writer = threading.Thread(target=write, args=(first, "during", 12), daemon=True)
        writer.start()
        wait_until(lambda: any(log_says(node, "no write quorum") or log_says(node, "too few") for node in nodes),
                   PATIENT, "the outage")
        insist(first, "node", "POST", "/cluster/replication", 2)
        writer.join()
        yield "writes resume with a lower replication", len(write(first, "after", 24)) == 24
        third.start()
        yield "the absent node is still a member", site.ask(third, "cluster", "wait-safe", "--timeout", "100s")[0] == 0
        yield "raising it again warns", \
            "no node to spare" in site.ask(first, "cluster", "reconfigure", "--replication", "3")[2]
        insist(first, "node", "POST", "/cluster/replication", 2)
        insist(first, "node", "POST", "/cluster/partitions/0/freeze")
        holder = insist(first, "node", "GET", "/cluster/partitions")["partitions"][0]["replicas"][0]
        insist(first, "node", "POST", f"/cluster/nodes/{holder}/draining")
        wait_until(lambda: "is frozen" in site.ask(first, "cluster", "status")[1], PATIENT, "a stuck drain is named")


def one_node_accepts_calls(binary, folder):
    with Site(binary, folder) as site:
        first = site.node("--replication", "2")
        first.start()
        join = ("--join", f"127.0.0.1:{first.ports['node']}")
        start_all([site.node(*join, "--roles", "metadata,log,worker") for _ in range(2)])

        def is_only_risk():
            reasons = json.loads(request(first, "node", "GET", "/cluster/safe")[1]).get("reasons", [])
            return len(reasons) == 1 and "ingress role" in str(reasons)

        wait_until(is_only_risk, PATIENT, "the only ingress is not safe to lose")
        stateless = site.node(*join, "--roles", "ingress")
        stateless.start()
        yield "a second one makes it safe", site.ask(first, "cluster", "wait-safe", "--timeout", "100s")[0] == 0
        stateless.kill()
        wait_until(is_only_risk, PATIENT, "a dead one does not count")


def raised_replication(binary, folder):
    with Site(binary, folder) as site:
        first, *others = site.cluster(3, "--replication", "1")
        site.register(first)
        write(first, "before", 24)
        insist(first, "node", "POST", "/cluster/replication", 2)
        yield "it becomes safe", site.ask(first, "cluster", "wait-safe", "--timeout", "100s")[0] == 0
        for node in site.nodes:
            node.kill()
        start_all(others)
        yield "two nodes have what was written with one copy", \
            len(sql(others[0], "select service_key from state where service_key like 'before%'")) == 24


def removal_beside_a_dead_voter(binary, folder):
    with Site(binary, folder) as site:
        first, dead, _ = three_nodes(site)
        yield "all nodes vote", site.ask(first, "cluster", "wait-safe", "--timeout", "100s")[0] == 0
        dead.kill()
        wait_until(lambda: "no majority without" in site.ask(first, "cluster", "remove", "n3", "--lost")[2],
                   PATIENT, "the removal of a needed voter is refused")
        yield "writes go on", len(write(first, "after", 24)) == 24
        yield "the dead node can be removed", site.ask(first, "cluster", "remove", "n2", "--lost")[0] == 0


def new_replica_of_an_unreadable_log(binary, folder):
    with Site(binary, folder) as site:
        first, second, _ = site.cluster(3, "--replication", "1")

        def replicas():
            return insist(second, "node", "GET", "/cluster/status")["partitions"]

        def led_by(*nodes):
            return {each["id"] for each in replicas() if each["mode"] == "leader" and each["node"] in nodes}

        wait_until(lambda: led_by(2) and led_by(3) and len(replicas()) == 4, PATIENT, "the leaders are balanced")
        first.kill()  # It has the only copy of the first records of each log.
        joining = site.node("--join", f"127.0.0.1:{second.ports['node']}")
        joining.start()
        insist(second, "node", "POST", "/cluster/nodes/2/draining")
        insist(second, "node", "POST", "/cluster/nodes/3/draining")
        wait_until(lambda: led_by(4) or log_says(joining, "processor.broken"), PATIENT, "the new node takes over")
        yield "it starts from a snapshot, and leads only then", not log_says(joining, "processor.broken")


def nodesets(node):
    return [set(log["loglets"][-1]["nodeset"]) for log in insist(node, "node", "GET", "/cluster/logs")["logs"]]


def worker_with_three_log_nodes(site):
    """All partitions stay with the only worker, so a new loglet is the only change."""
    worker = site.node("--replication", "2", "--drain", "1s")
    worker.start()
    for _ in range(3):
        site.node("--roles", "log", "--join", f"127.0.0.1:{worker.ports['node']}").start()
    site.register(worker)
    write(worker, "before", 24)
    wait_until(lambda: all(len(each) >= 3 for each in nodesets(worker)), PATIENT, "full nodesets")
    return worker


def log_node_stops(binary, folder):
    with Site(binary, folder) as site:
        worker = worker_with_three_log_nodes(site)
        with running_steps(worker, site.folder / "steps") as ids:
            site.nodes[1].stop()
            wait_until(lambda: all({3, 4} <= each for each in nodesets(worker)), PATIENT, "new loglets")
        yield "a new loglet repeats no step", ran_once(worker, site.folder / "steps", ids)


def loglet_cannot_be_sealed(binary, folder):
    with Site(binary, folder) as site:
        worker = worker_with_three_log_nodes(site)

        def partitions(mode):
            return metric(worker, f'perdure_partitions{{mode="{mode}"}}')

        members = []

        def has_lost_two_of_three():
            """On a busy machine, a loglet may be replaced just now. It may also avoid the worker, or have a
            fourth node for one that seemed away, and then stays so until a new leader opens another."""
            start_all(members)
            members.clear()
            suitable = [(log, each) for log, each in enumerate(nodesets(worker)) if len(each) == 3 and 1 in each]
            if not suitable:
                worker.stop()
                worker.start()
                wait_until(lambda: partitions("leader") == 4 and all(len(each) >= 3 for each in nodesets(worker)),
                           PATIENT, "new loglets")
                return False
            log, nodeset = suitable[0]
            members.extend(site.nodes[member - 1] for member in nodeset - {1})
            for node in members:  # Otherwise the leader could replace the loglet between two deaths.
                node.process.send_signal(signal.SIGSTOP)
            for node in members:
                node.kill()
            return nodesets(worker)[log] == nodeset

        wait_until(has_lost_two_of_three, PATIENT, "a loglet loses two of its three nodes")
        wait_until(lambda: partitions("stalled"), PATIENT, "a metric shows the seal that waits")
        yield "that partition does not count as led", partitions("leader") < 4
        start_all(members)
        yield "writes resume when the nodes return", len(write(worker, "after", 24)) == 24
        wait_until(lambda: partitions("leader") == 4 and not partitions("stalled"), PATIENT, "the metric recovers")


class ErraticHandler(Handler):
    def answer(self, *response):
        time.sleep(random.uniform(0, self.server.delay_max))
        super().answer(*response)


def erratic_deployment(binary, folder):
    with Site(binary, folder) as site, Server(("127.0.0.1", 0), ErraticHandler) as deployment:
        deployment.delay_max = 0
        deployment.socket.listen(128)
        threading.Thread(target=deployment.serve_forever, daemon=True).start()
        nodes = three_nodes(site)
        insist(nodes[0], "admin", "POST", "/deployments",
               {"uri": f"http://127.0.0.1:{deployment.server_port}", "use_http_11": True})
        deployment.delay_max = 8
        for key in range(120):
            insist(nodes[0], "ingress", "POST", f"/Counter/k{key}/add/send")
            time.sleep(0.25)
        deployment.shutdown()
        yield "a deployment that is slow for all makes no node sick", \
            not any(log_says(node, "deployment_unreachable") for node in nodes)


def lost_catalog_with_late_listing(binary, folder):
    with odd_store() as store, Site(binary, folder, store.environment) as site:
        [node] = site.cluster(1, "--snapshot-destination", store.url)
        site.register(node)
        site.create(node)
        earlier = set(store.objects)
        keys = write(node, "k", 5)
        point = site.create(node)
        node.kill()
        store.unlisted = {key for key in set(store.objects) - earlier if key.startswith("points/")}
        store.objects = {key: body for key, body in store.objects.items() if not key.startswith("catalogs/")}
        node.start()
        write(node, "later", 5)
        site.create(node)
        node.kill()
        store.unlisted = set()
        yield "a manual point survives the loss of the catalog", restores(site, store.url, keys, "--restore-to", point)


def copy_beside_production(binary, folder):
    with Site(binary, folder) as site:
        bucket, effects = str(site.folder / "bucket"), site.folder / "effects"
        [production] = site.cluster(1, "--snapshot-destination", bucket, "--archive-interval", "1h")
        site.register(production)
        effects.touch()
        insist(production, "ingress", "POST", "/Gate/step/send?delay=10s", str(effects))
        site.create(production)
        wait_until(effects.read_text, PATIENT, "production runs its delayed call")
        [copy] = site.cluster(1, "--restore-from", bucket)
        yield "the copy says why it is paused", \
            log_says(copy, "node.paused", "still writing") and "still writing" in site.ask(copy, "cluster", "status")[1]
        copy.stop()
        copy.start()
        yield "a restart does not resume it", insist(copy, "node", "GET", "/cluster/status")["paused"]
        yield "it has not repeated the call", effects.read_text() == "ran\n"
        yield "an operator can resume it", site.ask(copy, "cluster", "resume")[1] == "resumed\n"
        [told] = site.cluster(1, "--restore-from", bucket, "--restore-beside-original")
        yield "it runs at once if told to", not insist(told, "node", "GET", "/cluster/status")["paused"]


def copy_beside_a_slow_original(binary, folder):
    with odd_store() as store, Site(binary, folder, store.environment) as site:
        [production] = site.cluster(1, "--snapshot-destination", store.url, "--archive-interval", "1s")
        site.register(production)
        site.create(production)
        store.write_seconds = 4
        heartbeats = set()

        def has_written_slowly():
            heartbeats.update(body for key, body in list(store.objects.items()) if key.endswith("heartbeat"))
            return len(heartbeats) > 3

        wait_until(has_written_slowly, PATIENT, "slow heartbeats")
        [copy] = site.cluster(1, "--restore-from", store.url)
        yield "the copy is paused", insist(copy, "node", "GET", "/cluster/status")["paused"]


def copy_beside_a_cluster_without_quorum(binary, folder):
    with Site(binary, folder) as site:
        bucket = str(site.folder / "bucket")
        nodes = site.cluster(3, "--replication", "2", "--snapshot-destination", bucket)
        site.register(nodes[0])
        site.create(nodes[0])
        wait_until(lambda: list(pathlib.Path(bucket).rglob("heartbeat*")), PATIENT, "the first heartbeat")
        for node in nodes[:2]:
            node.kill()
        [copy] = site.cluster(1, "--restore-from", bucket)
        yield "the copy is paused", insist(copy, "node", "GET", "/cluster/status")["paused"]
        yield "a metric says so", metric(copy, "perdure_cluster_paused") == 1
        yield "an export of that backup warns", \
            "--start-paused" in site.perdure("export", "--from", f"file://{bucket}", "--to", site.folder / "out")[2]


def single_server_without_small_files(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1)
        site.register(node)
        for shards in (1, 2):
            node.shards = shards
            insist(node, "ingress", "POST", "/Account/a/add", 1)
            node.kill()
            for name in ("life.0", "life.1", "nodes", "nodes.copy"):
                pathlib.Path(node.folder, name).unlink(missing_ok=True)
            node.start()
        yield "it starts with all its data", insist(node, "ingress", "POST", "/Account/a/balance") == 2


def unusable_directory(binary, folder):
    with Site(binary, folder) as site:
        first, _, third = site.cluster(3, "--replication", "2")
        yield "it is safe", site.ask(first, "cluster", "wait-safe", "--timeout", "100s")[0] == 0

        def members():
            return {(node["id"], node["state"]) for node in insist(first, "node", "GET", "/cluster/status")["nodes"]}

        before = members()
        third.kill()
        directory = pathlib.Path(third.folder)
        marker = (directory / "storage-marker").rename(site.folder / "marker")
        yield "a log without its marker is refused", is_refused(third, "no storage marker")
        yield "before the node is replaced", members() == before
        kept = directory.rename(site.folder / "kept")
        (directory / "nodes").mkdir(parents=True)  # No file can be renamed to that.
        yield "a directory that cannot be written is refused", is_refused(third, "Is a directory")
        yield "before it gets a node id", members() == before
        shutil.rmtree(directory)
        marker.rename(kept.rename(directory) / "storage-marker")
        third.start()
        yield "the node returns with its marker", site.ask(third, "cluster", "wait-safe", "--timeout", "100s")[0] == 0


if __name__ == "__main__":
    sys.exit(run(no_node_to_spare, one_node_accepts_calls, raised_replication, removal_beside_a_dead_voter,
                 new_replica_of_an_unreadable_log, log_node_stops, loglet_cannot_be_sealed, erratic_deployment,
                 lost_catalog_with_late_listing, copy_beside_production, copy_beside_a_slow_original,
                 copy_beside_a_cluster_without_quorum, single_server_without_small_files, unusable_directory))
