"""The operator's verbs against a cluster of three: making it, draining, reconfiguring, removing.

    cluster_verbs.py BINARY         last line: "N passed, N failed"
"""
import json
import shutil
import signal
import sys
import time
import urllib.request

from claims import run
from operator_verbs import file_with_secret, perdure
from processes import Node, start_all, wait_until


class Operator:
    def __init__(self, binary, node, secret_file):
        self.binary, self.node, self.secret_file = binary, node, secret_file

    def __call__(self, *words):
        return perdure(self.binary, "cluster", *words, "--node",
                       f"127.0.0.1:{self.node.ports['node']}")

    def change(self, *words):
        return self(*words, "--secret-file", self.secret_file)

    def json(self, what):
        code, out, err = self(what, "--json")
        if code != 0:
            raise RuntimeError(f"cluster {what}: {err}")
        return json.loads(out)

    def line(self, partition):
        return self.json("partitions")["partitions"][partition]

    def node_named(self, name):
        return next(n for n in self.json("status")["nodes"] if n["name"] == name)

    def leaders(self):
        """{partition: the number of the node that really leads it}, of those that have one."""
        found = {}
        for each in self.json("status")["partitions"]:
            if each["mode"] == "leader":
                found.setdefault(each["id"], []).append(each["node"])
        return {partition: nodes[0] for partition, nodes in found.items() if len(nodes) == 1}

    def voters(self):
        return self.json("status")["metadata"]["voters"]

    def is_led(self):
        """Each partition by one node, and another follows; no replica is still to move."""
        planned = [line["replicas"] for line in self.json("partitions")["partitions"]]
        shares = sorted(sum(node in replicas for replicas in planned) for node in (1, 2, 3))
        return len(self.leaders()) == 4 and len(self.json("status")["partitions"]) == 8 \
            and all(len(replicas) == 2 for replicas in planned) and shares == [2, 3, 3]

    def logs_on(self, nodes):
        """Whether each log is written to so many of them."""
        return all(len(loglet["nodeset"]) == nodes for loglet in self.open_loglets())

    def open_loglets(self):
        return [log["loglets"][-1] for log in self.json("logs")["logs"]]


def in_time(holds, within=40):
    def holds_now():
        try:
            return holds()
        except (RuntimeError, OSError):  # nobody could say
            return False

    try:
        wait_until(holds_now, within, "")
        return True
    except RuntimeError:
        return False


def ends_at_once(node):
    """Told to stop while it waits for something; and how."""
    wait_until(node.healthy, 20, "the node port of who waits")
    time.sleep(0.5)
    begun = time.monotonic()
    node.process.send_signal(signal.SIGTERM)
    return node.process.wait(20) == 0 and time.monotonic() - begun < 3


def keepers_of_metadata(node):
    url = f"http://127.0.0.1:{node.ports['admin']}/cluster-health"
    with urllib.request.urlopen(url, timeout=10) as answer:
        return json.load(answer)["metadata_cluster_health"]["members"]


def three_nodes(binary, folder):
    """They, and the file with their secret."""
    secret_file = file_with_secret(folder)
    common = ["--secret-file", secret_file, "--checkpoint-every", "1s", "--drain", "3s"]
    nodes = [Node(binary, folder, number, list(common)) for number in (1, 2, 3)]
    nodes[0].arguments += ["--replication", "2"]
    for node in nodes[1:]:
        node.arguments += ["--join", f"127.0.0.1:{nodes[0].ports['node']}"]
    return nodes, secret_file


def cluster_claims(binary, folder):
    """It is made, its leaders are moved, its copies are changed."""
    nodes, secret_file = three_nodes(binary, folder)
    a, b, c = nodes
    a.arguments += ["--auto-provision", "false", "--zone", "west"]
    try:
        a.arguments += ["--join", ",".join(f"127.0.0.1:{node.ports['node']}" for node in nodes)]
        a.launch()
        yield "who waits to be provisioned can be stopped", ends_at_once(a)
        b.launch()
        yield "who waits for a cluster to join can be stopped", ends_at_once(b)

        a.launch()
        operator = Operator(binary, a, secret_file)
        wait_until(a.healthy, 20, "the node port of n1")
        code, _, err = operator("status")
        yield "before there is a cluster, status says so", code == 1 and "not in a cluster" in err
        code, _, err = operator("provision")
        yield "nobody provisions without the secret", code == 1 and "proof" in err
        code, out, _ = operator.change("provision")
        yield "provision makes the cluster", code == 0 and "provisioning started" in out
        b.launch()
        a.wait_ready()
        b.wait_ready()
        code, _, err = operator.change("provision")
        yield "and only once", code == 1 and "already" in err
        c.start()
        yield "three nodes are one cluster", in_time(lambda: len(operator.voters()) == 3)
        yield "and each says so at its admin port", \
            in_time(lambda: all(keepers_of_metadata(node) == [1, 2, 3] for node in nodes))

        code, out, _ = operator("status")
        yield "status tells state, health, zone, roles, and who leads the metadata", \
            all(word in out for word in ("STATE", "active", "HEALTH", "alive", "west", "ROLES",
                                         "metadata: leader N1"))
        yield "every partition has a leader and a follower", in_time(operator.is_led)
        yield "and its log all three nodes", in_time(lambda: operator.logs_on(3))
        code, out, _ = operator("partitions")
        yield "partitions is a table", code == 0 and "REPLICAS" in out and "N1 N" in out
        code, out, _ = operator("logs")
        yield "logs is a table", code == 0 and "NODESET" in out and "open" in out

        # --- leaders ---
        line = operator.line(0)
        other = next(n for n in line["replicas"] if n != line["leader"])
        stranger = ({1, 2, 3} - set(line["replicas"])).pop()
        one = ["reconfigure", "--partition", "0"]
        code, _, err = operator.change(*one, "--leader", str(stranger))
        yield "who has no replica cannot lead", code == 1 and "no replica" in err
        code, _, err = operator(*one, "--leader", str(other))
        yield "nobody reconfigures without the secret", code == 1 and "proof" in err
        code, out, _ = operator.change(*one, "--freeze")
        yield "a partition is frozen", code == 0 and operator.line(0)["frozen"]
        # Frozen, or the plan might give it back at once, for balance.
        code, out, _ = operator.change(*one, "--leader", f"N{other}")
        yield "a leader is moved", code == 0 and in_time(lambda: operator.leaders().get(0) == other)
        code, _, _ = operator.change(*one, "--unfreeze", "--pin", str(line["leader"]))
        yield "a pin moves it too", \
            code == 0 and in_time(lambda: operator.leaders().get(0) == line["leader"])
        code, _, err = operator.change(*one, "--leader", str(other))
        yield "and holds", code == 1 and "pinned" in err
        code, out, _ = operator.change(*one, "--unpin")
        yield "unpinned", code == 0 and "yes" not in out and operator.line(0)["pinned"] == 0
        code, _, err = operator.change("reconfigure", "--partition", "9", "--freeze")
        yield "a partition that is none is refused", code == 1 and "no partition 9" in err
        code, _, err = operator.change("reconfigure")
        yield "reconfigure wants to be told what", code == 64 and "--replication" in err
        code, _, err = operator.change("reconfigure", "--replication", "3", "--partition", "1")
        yield "the replication of one partition is refused", code == 64 and "whole cluster" in err

        # --- replication ---
        code, _, err = operator.change("reconfigure", "--replication", "4")
        yield "more copies than nodes are refused", code == 1 and "too few" in err
        code, out, _ = operator.change("reconfigure", "--replication", "3")
        yield "three copies", code == 0 and "replication" in out
        yield "then logs and partitions have three", in_time(
            lambda: all(loglet["replication"] == "{node: 3}" for loglet in operator.open_loglets())
            and all(len(line["replicas"]) == 3
                    for line in operator.json("partitions")["partitions"]))
        code, _, _ = operator.change("reconfigure", "--replication", "2")
        yield "and two again", code == 0 and in_time(
            lambda: all(loglet["replication"] == "{node: 2}" for loglet in operator.open_loglets())
            and all(len(line["replicas"]) == 2
                    for line in operator.json("partitions")["partitions"]))

        # --- a quorum that is away ---
        yield "all is led before", in_time(lambda: len(operator.leaders()) == 4)
        a.kill()
        b.kill()
        c.kill()
        b.launch()
        yield "who waits for a quorum can be stopped", ends_at_once(b)
    finally:
        for node in nodes:
            node.kill()


def node_claims(binary, folder):
    """One is drained, taken back, removed, and joins anew."""
    nodes, secret_file = three_nodes(binary, folder)
    a, b, c = nodes
    try:
        start_all(nodes)
        operator = Operator(binary, a, secret_file)
        yield "three nodes are one cluster", in_time(lambda: len(operator.voters()) == 3)
        yield "and all have something to do", \
            in_time(lambda: operator.is_led() and operator.logs_on(3))
        code, _, err = operator.change("remove", "n3")
        yield "a node that is active is not removed", code == 1 and err != ""
        code, _, err = operator.change("drain", "n4")
        yield "a node that is none is said so", code == 1 and "no node 'n4'" in err
        third = operator.node_named("n3")["id"]
        b.stand_still()  # Otherwise the drain may finish before the next command has started.
        code, out, _ = operator.change("drain", "n3")
        yield "a node is drained", code == 0 and out == f"node N{third} is now draining\n"
        code, _, err = operator.change("remove", "n3")
        yield "and not removed before it is done", code == 1 and "still" in err
        b.go_on()
        yield "all partitions leave it", in_time(
            lambda: all(third not in line["replicas"]
                        for line in operator.json("partitions")["partitions"]))
        yield "and no log is written to it", in_time(
            lambda: all(third not in loglet["nodeset"] for loglet in operator.open_loglets()))
        code, out, _ = operator.change("activate", f"N{third}")
        yield "a drain is taken back", code == 0 and "active" in out
        yield "then logs are written to it again", in_time(
            lambda: all(third in loglet["nodeset"] for loglet in operator.open_loglets()))
        operator.change("drain", "n3")
        yield "a drained node is removed", \
            in_time(lambda: operator.change("remove", "n3", "--json")[0] == 0)
        yield "its process ends by itself", in_time(lambda: not c.running())
        yield "and leaves the metadata group", in_time(lambda: third not in operator.voters())
        yield "the others do not show it", \
            [n["name"] for n in operator.json("status")["nodes"]] == ["n1", "n2"]
        try:
            c.start()
            yield "with its old disk it does not come back", False
        except RuntimeError as why:
            yield "with its old disk it does not come back", "no longer a member of this cluster" in str(why)
        shutil.rmtree(c.folder)
        c.start()
        yield "with an empty one it joins anew", \
            in_time(lambda: len(operator.json("status")["nodes"]) == 3)
    finally:
        for node in nodes:
            node.kill()


if __name__ == "__main__":
    sys.exit(run(cluster_claims, node_claims))
