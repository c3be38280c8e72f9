"""A cluster keeps serving while one node stays sick, and a server survives a garbled sector.

    sick_nodes.py BINARY       last line: "N passed, N failed"
"""
import contextlib
import pathlib
import sys
import time
import urllib.parse

from claims import run
from clients import request
from cluster_verbs import Operator, in_time
from host_limits import preloading
from load import add, register
from network import Network
from processes import Node, log_says, start_all
from service import Service

# The file that SICK_FILE names has the milliseconds that each sync takes, or -1 if it does not return.
# Connections to the port in REFUSED_PORT fail.
SLOW_SYNCS = r"""
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static int delay_ms(void) {
  int ms = 0;
  FILE *file = fopen(getenv("SICK_FILE"), "r");
  if (file && fscanf(file, "%d", &ms) != 1) ms = 0;
  if (file) fclose(file);
  return ms;
}
static int slowly(long call, int descriptor) {
  int ms;
  while ((ms = delay_ms()) < 0) usleep(10000);
  usleep(1000 * ms);
  return syscall(call, descriptor);
}
int fsync(int descriptor) { return slowly(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return slowly(SYS_fdatasync, descriptor); }
int connect(int descriptor, __CONST_SOCKADDR_ARG address, socklen_t size) {
  const char *port = getenv("REFUSED_PORT");
  if (!port || address.__sockaddr_in__->sin_port != htons(atoi(port)))
    return syscall(SYS_connect, descriptor, address, size);
  errno = EHOSTUNREACH;
  return -1;
}
"""


def set_sync_time(node, milliseconds):
    pathlib.Path(f"{node.folder}.sick").write_text(str(milliseconds))


@contextlib.contextmanager
def three_nodes(binary, folder, *arguments):
    """Yields the nodes and the network between them. n1 creates the cluster, and so leads the metadata group."""
    slow_binary = preloading(binary, folder, SLOW_SYNCS, "_GNU_SOURCE")
    nodes = [Node(slow_binary, folder, number) for number in (1, 2, 3)]
    network = Network(lambda: {f"n{node.number}": node.process.pid if node.running() else None for node in nodes})
    doors = [f"127.0.0.1:{network.door(f'n{node.number}', node.ports['node'])}" for node in nodes]
    for node, door in zip(nodes, doors, strict=True):
        node.environment = {"SICK_FILE": f"{node.folder}.sick"}
        node.arguments = ["--replication", "2", "--advertised-node", door, "--join", ",".join(doors), *arguments]
    nodes[0].shards = 2
    service = Service()
    try:
        start_all(nodes)
        operator = Operator(binary, nodes[2], None)
        if not in_time(lambda: operator.is_led() and len(operator.voters()) == 3):
            raise RuntimeError("the cluster has not formed")
        register(nodes[0], service.url)
        yield nodes, network
    finally:
        for node in nodes:
            node.kill()
        service.close()
        network.close()


def get(node, path):
    return request(node.ports["node"], "GET", path)


def get_json(node, path):
    response = get(node, path)
    if response.status != 200:
        raise RuntimeError(f"{path}: {response.status} {response.text}")
    return response.json()


def is_ready(node):
    return get(node, "/health/ready").status == 200


def unhealthy(node):
    return {each["name"]: each.get("defect", each["health"])
            for each in get_json(node, "/cluster/status")["nodes"] if each["health"] != "alive"}


def leaders(node):
    return {line["leader"] for line in get_json(node, "/cluster/partitions")["partitions"]}


def serves_everything(node):
    query = {"query": "select count(*) from state"}
    return (all(add(node, f"k{key}") > 0 for key in range(24))
            and request(node.ports["admin"], "POST", "/query", query, {"accept": "application/json"}).status == 200
            and request(node.ports["admin"], "PATCH", "/services/Counter", {"public": True}).status == 200)


def sick_disk(binary, folder, sync_time, defects):
    with three_nodes(binary, folder) as ((sick, *others), _):
        set_sync_time(sick, sync_time)
        yield f"{defects}: the others take its partitions", in_time(lambda: leaders(others[0]) == {2, 3})
        yield "it is not ready", in_time(lambda: any(code in get(sick, "/health/ready").text for code in defects))
        yield "the others serve", in_time(lambda: all(is_ready(node) and serves_everything(node) for node in others))
        yield "status names only it", in_time(lambda: unhealthy(others[0]) in [{"n1": code} for code in defects])
        yield "so does the command", "sick: node n1: its disk" in Operator(binary, others[0], None)("status")[1]
        yield "so does a metric", 'perdure_node_unhealthy{node="N1"} 1' in get(others[0], "/metrics").text
        yield "so does the log", log_says(others[0], "node.sick", "name=n1")
        yield "it does not lead the metadata group", get_json(others[0], "/cluster/status")["metadata"]["leader"] != 1
        set_sync_time(sick, 0)
        yield "it leads again once it has recovered", in_time(lambda: is_ready(sick) and 1 in leaders(sick), 90)


def hung_disk(binary, folder):
    yield from sick_disk(binary, folder, -1, ["disk_stalled"])


def crawling_disk(binary, folder):
    yield from sick_disk(binary, folder, 800, ["disk_slow", "disk_stalled"])


def equally_slow_disks(binary, folder):
    with three_nodes(binary, folder) as (nodes, _):
        for node in nodes:
            set_sync_time(node, 800)
        yield "slow disks serve", in_time(lambda: all(add(nodes[0], f"k{key}") > 0 for key in range(4)))
        for node in nodes[1:]:  # as on an overloaded machine
            node.stand_still()
        time.sleep(1.2)
        for node in nodes[1:]:
            node.go_on()
        yield "no disk is sick", not any(log_says(node, "node.sick", "defect=disk") for node in nodes)


def broken_link(binary, folder):
    with three_nodes(binary, folder) as (nodes, network):
        network.block("n1", "n2")
        network.block("n2", "n1")
        yield "one end of a broken link is sick", \
            in_time(lambda: unhealthy(nodes[2]) in ({"n1": "unreachable"}, {"n2": "unreachable"}))
        yield "only that end is not ready", \
            in_time(lambda: {f"n{node.number}" for node in nodes if not is_ready(node)} == set(unhealthy(nodes[2])))
        yield "the ready nodes serve", in_time(lambda: all(serves_everything(node) for node in filter(is_ready, nodes)))
        network.heal()
        yield "all are ready once the link is whole", in_time(lambda: all(map(is_ready, nodes)), 90)


def unreachable_deployment(binary, folder):
    with three_nodes(binary, folder) as (nodes, _):
        [deployment] = request(nodes[0].ports["admin"], "GET", "/deployments").json()["deployments"]
        cut = nodes[2]
        cut_id = Operator(binary, cut, None).node_named("n3")["id"]
        cut.stop()
        cut.environment["REFUSED_PORT"] = str(urllib.parse.urlsplit(deployment["uri"]).port)
        cut.start()
        yield "the cut node gets leaders at first", in_time(lambda: cut_id in leaders(nodes[0]))
        yield "every node serves all the same", in_time(lambda: all(map(serves_everything, nodes)))
        yield "status names it", unhealthy(nodes[0]) == {"n3": "deployment_unreachable"}
        yield "it leads nothing, but is ready", in_time(lambda: cut_id not in leaders(nodes[0]) and is_ready(cut))


def crash_loop(binary, folder):
    with three_nodes(binary, folder) as ((first, _, looping), _):
        looping_id = Operator(binary, first, None).node_named("n3")["id"]

        def crashes_until_named():
            looping.kill()
            in_time(lambda: unhealthy(first).get("n3") == "dead")
            looping.start()
            in_time(lambda: unhealthy(first).get("n3") in (None, "flapping"))
            return in_time(lambda: unhealthy(first).get("n3") == "flapping", 1)

        def serves_without_leading():
            return (is_ready(looping) and serves_everything(looping) and looping_id not in leaders(first)
                    and unhealthy(first).get("n3") == "flapping")

        # An overloaded machine makes the others flap too, and they then cannot do without it.
        yield "a node in a crash loop is named, and serves but leads nothing", \
            in_time(lambda: crashes_until_named() and in_time(serves_without_leading, 10), 150)
        yield "it leads again once it has stayed up", in_time(lambda: looping_id in leaders(first), 90)


def absent_node(binary, folder):
    with three_nodes(binary, folder, "--replace-after", "2s") as ((first, second, third), _):
        def replicas():
            return [line["replicas"] for line in get_json(second, "/cluster/partitions")["partitions"]]

        counts = [add(second, f"k{key}") for key in range(24)]
        first.kill()
        yield "the replicas of a dead node are replaced", in_time(lambda: replicas() == [[2, 3]] * 4)
        yield "it stays a member", unhealthy(second).keys() == {"n1"} and log_says(second, "node.overdue", "name=n1")
        first.start()
        yield "it gets its share again when it returns", in_time(Operator(binary, third, None).is_led)
        yield "no state is lost", [add(first, f"k{key}") - 1 for key in range(24)] == counts


def one_copy(binary, folder):
    first, second = Node(binary, folder, 1), Node(binary, folder, 2)
    second.arguments = ["--join", f"127.0.0.1:{first.ports['node']}"]
    service = Service()
    try:
        first.start()
        register(first, service.url)
        counts = [add(first, f"k{key}") for key in range(24)]
        second.start()

        def replicas():
            return sorted(line["replicas"] for line in get_json(first, "/cluster/partitions")["partitions"])

        yield "with one copy, a new node gets its share", in_time(lambda: replicas() == [[1], [1], [2], [2]])
        yield "the state has moved with it", [add(second, f"k{key}") - 1 for key in range(24)] == counts
    finally:
        first.kill()
        second.kill()
        service.close()


def garbled_sector(binary, folder):
    node, service = Node(binary, folder, 1), Service()
    try:
        node.start()
        register(node, service.url)
        count = 0
        for calls in range(1, 6):
            count = [add(node, "k") for _ in range(calls)][-1]
            node.kill()
            segment = min(pathlib.Path(node.folder).glob("wal/*/*.segment"))
            # The next write would begin behind the last frame, which a header's length and magic give away.
            content, end = segment.read_bytes(), 512
            while content[end + 16:end + 18] == b"WP":
                is_last = content[end + 19] & 1
                end += 40 + int.from_bytes(content[end + 12:end + 16], "little")
                end += -end % (512 if is_last else 8)
            with segment.open("r+b") as file:
                file.seek(end - end % 4096)
                file.write(b"\xa5" * 4096)
            node.start()
            yield f"{count} acknowledged calls survive a garbled sector", add(node, "k") == count + 1
    finally:
        node.kill()
        service.close()


if __name__ == "__main__":
    sys.exit(run(hung_disk, crawling_disk, equally_slow_disks, broken_link, unreachable_deployment, crash_loop,
                 absent_node, one_copy, garbled_sector))
