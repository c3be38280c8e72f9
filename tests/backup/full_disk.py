"""Servers fill a small tmpfs with their own data, and recover as docs/user/recovery.md says.

    full_disk.py SERVER HANDLERS

It mounts in a user namespace of its own, and exits with 77 if the machine allows none.
"""
import base64
import contextlib
import itertools
import os
import pathlib
import shutil
import subprocess
import sys

from bank import PATIENT, Site, drains, insist, is_formed, log_says, metric, request, run, sql, wait_until
from host_limits import preloading
from processes import start_all

MIB = 1 << 20
# As under a btrfs quota, the file system shows far more space than can be written.
HIDDEN_LIMIT = r"""
#include <string.h>
#include <sys/statvfs.h>
int statvfs(const char *path, struct statvfs *facts) {
  memset(facts, 0, sizeof *facts);
  facts->f_bsize = facts->f_frsize = 4096;
  facts->f_blocks = facts->f_bfree = facts->f_bavail = 1 << 26;
  return 0;
}
"""


@contextlib.contextmanager
def small_disk(node, mib):
    os.mkdir(node.folder)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", node.folder], check=True)
    try:
        yield
    finally:
        node.kill()
        subprocess.run(["umount", "--lazy", node.folder], check=True)


def echo(node, size=200_000):
    text = base64.b64encode(os.urandom(size * 3 // 4)).decode()
    return request(node, "ingress", "POST", "/Echo/echo", text, timeout=30)


def fill(call):
    """Returns the number of calls that succeeded before the first refusal, and that refusal."""
    for count in itertools.count():
        if (response := call(count))[0] != 200:
            return count, response
    raise AssertionError


def readiness(node):
    return request(node, "node", "GET", "/health/ready")


def purge_all(node):
    insist(node, "admin", "POST", "/jobs", {"action": "purge", "filter": "status = 'completed'"})
    wait_until(lambda: not sql(node, "select id from sys_invocation limit 1"), PATIENT, "everything is purged")


def wait_for_space(node):
    wait_until(lambda: metric(node, "perdure_disk_level") == 0 and echo(node)[0] == 200, PATIENT, "it takes work again")


def purged_payloads(binary, folder):
    with Site(binary, folder) as site, small_disk(node := site.node(), 256):
        node.start()
        site.register(node)
        for size in (200_000, 6_000_000):
            count = 0
            for _ in range(20):  # Trimming the log may free enough space to end the first refusals.
                more, (status, text) = fill(lambda _, size=size: echo(node, size))
                count += more
                shown, why_not_ready = site.ask(node, "cluster", "status")[1], readiness(node)[1]
                if more == 0 and "disk_full" in why_not_ready and "is full" in shown:
                    break
            yield f"the refusal names the disk: {status} {text}", status == 503 and "disk" in text
            yield f"{count} calls of {size} bytes use a good part of the disk", 2 * count * size > 80 * MIB
            yield "it is not ready", "disk_full" in why_not_ready
            yield f"the status shows it: {shown}", "is full" in shown
            node.kill()
            node.start()
            yield ("it starts, and answers queries",
                   sql(node, "select count(*) as n from sys_invocation")[0]["n"] >= count)
            purge_all(node)
            wait_for_space(node)
        yield "it has warned beforehand", log_says(node, "node.disk.low")
        yield "no write has failed", not log_says(node, "No space left")


def expired_payloads(binary, folder):
    with Site(binary, folder) as site, small_disk(node := site.node("--journal-retention", "30s"), 128):
        node.start()
        site.register(node)
        wait_until(lambda: echo(node)[0] == 503, PATIENT, "the disk is full")
        wait_until(lambda: all(echo(node)[0] == 200 for _ in range(20)), PATIENT, "expiry frees space")
        yield "no write has failed", not log_says(node, "No space left")


def cleared_state(binary, folder):
    with Site(binary, folder) as site, small_disk(node := site.node("--journal-retention", "0s"), 256):
        node.shards = 2
        node.start()
        site.register(node)
        count, _ = fill(lambda number: request(node, "ingress", "POST", f"/Blob/k{number}/fill", 400_000, timeout=30))
        for number in range(1, count):
            insist(node, "admin", "POST", "/services/Blob/state", {"object_key": f"k{number}", "new_state": {}})
        wait_for_space(node)
        yield "the state that was kept is there", insist(node, "ingress", "POST", "/Blob/k0/size") == 400_000
        yield "no write has failed", not log_says(node, "No space left")


def paused_backlog(handler, size, memory):
    """Its steps, or the inputs of its callees, need as much space again as the disk has."""
    def script(binary, folder):
        with Site(binary, folder) as site, \
                small_disk(node := site.node("--journal-retention", "0s", "--memory", memory), 192):
            node.shards, node.partitions = 2, 24
            node.start()
            site.register(node)
            insist(node, "admin", "POST", "/services/Keeper/pause")
            count = 0
            while (status := request(node, "ingress", "POST", f"/Keeper/{handler}/send",
                                     base64.b64encode(os.urandom(size * 3 // 4)).decode())[0]) == 202 \
                    or count * size < 60 * MIB:
                count += status == 202
            insist(node, "admin", "POST", "/services/Keeper/resume")
            drains(node, "Keeper")
            wait_for_space(node)
            yield "no write has failed", not log_says(node, "No space left")

    return script


def take_all_space(node):
    """As another program would. Returns its file."""
    filler = pathlib.Path(node.folder) / "filler"
    with contextlib.suppress(OSError):
        filler.write_bytes(bytes(shutil.disk_usage(node.folder).free))
    return filler


def is_killed_with_ballast(node):
    """Until a purge has freed its space, a node that takes work may spend the ballast again at any moment."""
    wait_for_space(node)
    node.kill()
    if (pathlib.Path(node.folder) / "ballast").stat().st_size > 0:
        return True
    node.start()
    return False


def hidden_quota(binary, folder):
    with Site(preloading(binary, folder, HIDDEN_LIMIT, "_GNU_SOURCE"), folder) as site, \
            small_disk(node := site.node(), 320):
        node.start()
        site.register(node)
        count = 0
        while "disk_full" not in readiness(node)[1]:
            count += fill(lambda _: echo(node))[0]
        yield "it names the quota, and keeps running", log_says(node, "node.disk.over_quota") and node.running()
        node.kill()
        node.start()
        yield "it starts with all calls", sql(node, "select count(*) as n from sys_invocation")[0]["n"] >= count
        purge_all(node)
        wait_until(lambda: is_killed_with_ballast(node), PATIENT, "it holds its ballast again")
        take_all_space(node)
        node.start()
        yield "it starts when something else has used up the quota", sql(node, "select 1 as n") == [{"n": 1}]


def three_nodes(site):
    nodes = [site.node("--replication", "2") for _ in range(3)]
    for node in nodes:
        node.arguments += ["--join", ",".join(f"127.0.0.1:{other.ports['node']}" for other in nodes)]
    return nodes


def form(site, nodes):
    start_all(nodes)
    wait_until(lambda: is_formed(nodes) and all(map(leads, nodes)), PATIENT, "the cluster forms")
    site.register(nodes[0])


def leads(node):
    return metric(node, 'perdure_partitions{mode="leader"}')


def serves_all_keys(node):
    return all(request(node, "ingress", "POST", f"/Blob/k{key}/fill", 100_000, timeout=30)[0] == 200
               for key in range(36))


def one_of_three(binary, folder):
    with Site(binary, folder) as site, small_disk((nodes := three_nodes(site))[2], 160):
        form(site, nodes)
        filler = take_all_space(nodes[2])
        wait_until(lambda: leads(nodes[2]) == 0 and serves_all_keys(nodes[0]), PATIENT, "the others take over")
        yield ("the full node is not ready, and the others are",
               [readiness(node)[0] for node in nodes] == [200, 200, 503])
        filler.unlink()
        wait_until(lambda: readiness(nodes[2])[0] == 200 and leads(nodes[2]) > 0, PATIENT, "the node leads again")

        for _ in range(150):
            wait_until(lambda: echo(nodes[0], 1_000_000)[0] == 200, PATIENT, "the cluster outgrows the small disk")
        wait_until(lambda: serves_all_keys(nodes[0]), PATIENT, "every key is served")
        yield "the small node has kept running", nodes[2].running()


def all_of_three(binary, folder):
    with Site(binary, folder) as site, contextlib.ExitStack() as disks:
        nodes = three_nodes(site)
        for node in nodes:
            disks.enter_context(small_disk(node, 128))
        form(site, nodes)
        wait_until(lambda: all(echo(nodes[0])[0] == 503 for _ in range(3)), PATIENT, "the cluster is full")
        purge_all(nodes[0])
        wait_until(lambda: all(readiness(node)[0] == 200 for node in nodes), PATIENT, "all nodes are ready")
        wait_until(lambda: serves_all_keys(nodes[0]), PATIENT, "every key is served")
        yield "no write has failed", not any(log_says(node, "No space left") for node in nodes)


def one_stays_down(binary, folder):
    with Site(binary, folder) as site, contextlib.ExitStack() as disks:
        nodes = three_nodes(site)
        for node in nodes:
            node.arguments += ["--journal-retention", "0s", "--idempotency-retention", "0s"]
            disks.enter_context(small_disk(node, 192))
        form(site, nodes)
        nodes[2].kill()
        for _ in range(150):
            wait_until(lambda: echo(nodes[0], 1_000_000)[0] == 200, PATIENT, "the log outgrows the disks")
        # The controller's verdict ends the shortage, perhaps before the other node has learned of it.
        yield ("the absent node is replaced before its time",
               any(log_says(node, "node.overdue", "name=n3") for node in nodes[:2]))
        wait_until(lambda: serves_all_keys(nodes[1]), PATIENT, "every key is served")


if __name__ == "__main__":
    if "--in-namespace" not in sys.argv:
        unshare = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*unshare, "mount", "-t", "tmpfs", "tmpfs", "/tmp"], check=False).returncode != 0:
            print("skipped: this machine allows no mount in a user namespace")
            sys.exit(77)
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv, "--in-namespace"])
    sys.exit(run(purged_payloads, expired_payloads, cleared_state, hidden_quota, one_of_three, all_of_three,
                 one_stays_down, paused_backlog("keep", 200_000, "512MiB"), paused_backlog("passOn", 50_000, "128MiB")))
