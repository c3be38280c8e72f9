"""Nodes start with empty data directories, by accident or because their disks are replaced.

    replaced_disks.py SERVER HANDLERS
"""
import os
import shutil
import sys
import time

from bank import PATIENT, Site, insist, log_says, metric, request, run, wait_until
from old_copies import keys_of, three_nodes, write
from processes import start_all


def is_ready(node):
    return request(node, "node", "GET", "/health/ready")[0] == 200


def wait_safe(site, node, timeout=f"{PATIENT - 20}s"):
    return site.ask(node, "cluster", "wait-safe", "--timeout", timeout)


def two_of_five_start_empty(binary, folder):
    with Site(binary, folder) as site:
        nodes = site.cluster(5, "--replication", "2")
        site.register(nodes[0])
        keys = write(nodes[0], "k", 40)
        yield "a whole cluster is safe", wait_safe(site, nodes[0])[0] == 0
        names = {each["id"]: each["name"] for each in insist(nodes[0], "node", "GET", "/cluster/status")["nodes"]}
        nodeset = insist(nodes[0], "node", "GET", "/cluster/logs")["logs"][0]["loglets"][-1]["nodeset"]
        pair = [node for node in nodes if f"n{node.number}" in [names[member] for member in nodeset[:2]]]
        other = next(node for node in nodes if node not in pair)
        for node in pair:
            node.kill()
        for node in pair:
            os.rename(node.folder, f"{node.folder}.intact")
            node.launch()
        wait_until(lambda: all(log_says(node, "may hold the last copy") for node in pair), PATIENT, "both must wait")
        code, _, err = wait_safe(site, other, "0s")
        yield f"it is not safe, and the command says why: {err}", code == 1 and f"n{pair[0].number} is down" in err
        for node in pair:
            node.kill()
            shutil.rmtree(node.folder)
            os.rename(f"{node.folder}.intact", node.folder)
        start_all(pair)
        yield "the intact directories are accepted, with every key", keys_of(other) == keys


def node_without_metadata_role_knows_the_voters(binary, folder):
    with Site(binary, folder) as site:
        first = three_nodes(site)[0]
        worker = site.node("--join", f"127.0.0.1:{first.ports['node']}", "--roles", "log,worker,ingress,admin")
        worker.start()
        code, _, err = wait_safe(site, worker)
        yield f"it can tell that the cluster is safe: {err}", code == 0


def only_copy_is_given_up(binary, folder):
    with Site(binary, folder) as site:
        first, _, last = site.cluster(3)
        wait_until(lambda: metric(last, 'perdure_partitions{mode="leader"}'), PATIENT, "the last node leads")
        site.register(first)
        write(first, "k", 20)
        last.kill()
        code, _, err = site.ask(first, "cluster", "remove", "n3", "--lost")
        yield f"an operator may remove it, and is warned: {err}", code == 0 and "may have held the last copy" in err


def three_disks_in_turn(binary, folder):
    with Site(binary, folder) as site:
        nodes = three_nodes(site)
        keys = write(nodes[0], "k", 40)
        for node in nodes:
            node.kill()
            shutil.rmtree(node.folder)
            node.arguments += ["--provision-timeout", "unlimited"]
            node.start(PATIENT)
            wait_until(lambda node=node: is_ready(node), PATIENT, "the new node is ready")
            logs = insist(node, "node", "GET", "/cluster/logs")["logs"]
            members = {each["id"] for each in insist(node, "node", "GET", "/cluster/status")["nodes"]}
            yield "once it is ready, no log needs the lost disk", \
                all(set(loglet["nodeset"]) <= members for log in logs for loglet in log["loglets"])
            keys |= write(node, f"n{node.number}-", 8)
        yield "every key has survived", keys_of(nodes[0]) == keys


def replacement_beside_an_absent_node(binary, folder):
    with Site(binary, folder) as site:
        first, _, replaced = three_nodes(site)
        for _ in range(2):
            site.node("--join", f"127.0.0.1:{first.ports['node']}", "--roles", "metadata").start()
        yield "the cluster is safe", wait_safe(site, first)[0] == 0
        replaced.kill()
        shutil.rmtree(replaced.folder)
        absent_since = time.monotonic()
        site.nodes[-1].kill()
        replaced.arguments += ["--provision-timeout", "unlimited"]
        replaced.start(PATIENT)
        wait_until(lambda: is_ready(replaced), PATIENT, "a lasting outage does not keep the new node unready")
        yield "it has waited for as long as a restart may take", time.monotonic() - absent_since > 8
        yield "the cluster is still not safe", wait_safe(site, replaced, "0s")[0] == 1


def freeze_a_partition_on(node, member):
    """Returns the partition. Replicas may still be moving, so the placement is read again after the freeze."""
    def on_member():
        lines = insist(node, "node", "GET", "/cluster/partitions")["partitions"]
        return [line["id"] for line in lines if member in line["replicas"]]

    while True:
        partition = on_member()[0]
        insist(node, "node", "POST", f"/cluster/partitions/{partition}/freeze")
        if partition in on_member():
            return partition
        insist(node, "node", "POST", f"/cluster/partitions/{partition}/unfreeze")


def replacement_restarts(binary, folder):
    with Site(binary, folder) as site:
        first, _, replaced = three_nodes(site)
        yield "the cluster is safe", wait_safe(site, first)[0] == 0
        members = insist(first, "node", "GET", "/cluster/status")["nodes"]
        lost = next(node["id"] for node in members if node["name"] == "n3")
        frozen = freeze_a_partition_on(first, lost)
        replaced.kill()
        shutil.rmtree(replaced.folder)
        replaced.arguments += ["--provision-timeout", "unlimited"]

        def readiness():
            return request(replaced, "node", "GET", "/health/ready")

        for process in ("first", "second"):
            replaced.kill()
            replaced.start(PATIENT)
            wait_until(lambda: is_ready(replaced) or "frozen" in readiness()[1], PATIENT, "it has caught up")
            yield f"its {process} process waits for the missing replica", not is_ready(replaced)
        insist(first, "node", "POST", f"/cluster/partitions/{frozen}/unfreeze")
        wait_until(lambda: is_ready(replaced), PATIENT, "it is ready once the copies are restored")


if __name__ == "__main__":
    sys.exit(run(two_of_five_start_empty, node_without_metadata_role_knows_the_voters, only_copy_is_given_up,
                 three_disks_in_turn, replacement_beside_an_absent_node, replacement_restarts))
