"""Two of three nodes lose their disks under load, and `perdure cluster recover` uses the third.

    lost_quorum.py SERVER HANDLERS
"""

import hashlib
import json
import pathlib
import shutil
import sys

from bank import PATIENT, Bank, Site, insist, is_formed, metric, request, run, wait_until

BESIDE = "--restore-beside-original"

LEADERS = 'perdure_partitions{mode="leader"}'


def digest(folder):
    files = sorted(path for path in pathlib.Path(folder).rglob("*") if path.is_file())
    return [(path, hashlib.md5(path.read_bytes()).digest()) for path in files]


def is_trimmed(nodes, partition):
    answers = [request(node, "node", "GET", f"/log/{partition}/records?from=1&most=1") for node in nodes]
    return any(status == 200 and text and json.loads(text)["lsn"] > 1 for status, text in answers)


def with_late_third_node(site, *arguments):
    """A node keeps the tables of replicas that have moved away. Only one that joins last has just its share."""
    nodes = site.cluster(2, *arguments)
    wait_until(lambda: all(metric(node, LEADERS) for node in nodes), PATIENT, "both nodes lead")
    nodes.append(site.node(*arguments, "--join", f"127.0.0.1:{nodes[0].ports['node']}"))
    nodes[2].start()
    wait_until(lambda: is_formed(nodes) and metric(nodes[2], LEADERS), PATIENT, "the third node leads")
    return nodes


def lose_two(site, bank, nodes, until=None):
    """Returns the stopped survivor."""
    site.register(nodes[0])
    with bank.load(nodes):
        bank.wait_for_more(150)
        if until:
            until(nodes)
        for node in nodes:
            node.kill()
    for node in nodes[:2]:
        shutil.rmtree(node.folder)
    return nodes[2]


def recover(site, survivor, *arguments):
    node = site.node()
    return node, site.perdure("cluster", "recover", "--from", survivor.folder, "--data-dir", node.folder, *arguments)


def three_copies(binary, folder):
    with Site(binary, folder) as site:
        bank = Bank()
        survivor = lose_two(site, bank, site.cluster(3, "--replication", "3"))
        before = digest(survivor.folder)
        node, (code, out, _) = recover(site, survivor)
        yield "with three copies nothing is lost, and it says so", \
            code == 0 and "without n1, n2" in out and "no acknowledged invocation" in out
        yield "the surviving directory is unchanged", digest(survivor.folder) == before
        node.start()
        yield from bank.audit(node, bank.receipts, "three copies")

        joined = site.node("--join", f"127.0.0.1:{node.ports['node']}")
        joined.start()
        bank.complete(joined, 3)
        code, _, err = site.perdure("cluster", "recover", "--from", survivor.folder, "--data-dir", survivor.folder)
        yield "it does not overwrite a data directory", code == 65 and "name a new directory" in err
        code, _, err = site.perdure("cluster", "recover", "--from", node.folder, "--data-dir", site.folder / "other")
        yield "it refuses the directory of a running node", code == 65 and node.folder in err


def two_copies(binary, folder):
    with Site(binary, folder) as site:
        bank, bucket, covered = Bank(), str(site.folder / "bucket"), set()

        def trimmed_and_backed_up(nodes):
            wait_until(lambda: all(is_trimmed(nodes, number) for number in range(4)), PATIENT, "logs are trimmed")
            covered.update(bank.receipts)
            site.create(nodes[0])
            bank.wait_for_more(50)

        nodes = with_late_third_node(site, "--replication", "2", "--snapshot-destination", bucket,
                                     "--checkpoint-every", "1s", "--archive-interval", "200ms")
        survivor = lose_two(site, bank, nodes, until=trimmed_and_backed_up)
        _, (code, _, err) = recover(site, survivor)
        yield "partitions without a surviving replica are named", code == 65 and "no survivor has the tables" in err

        node, (code, out, _) = recover(site, survivor, "--best-effort")
        yield "they can be given up", code == 0 and "all data is lost" in out
        node.start()
        # Messages between every pair of partitions must arrive, although senders reuse their numbers.
        for number in range(40):
            order = {"from": f"x{number}", "to": "y", "amount": 1, "sleep_ms": 0}
            insist(node, "ingress", "POST", "/Bank/transfer", order)
        yield "new calls work in that cluster", insist(node, "ingress", "POST", "/Account/y/balance") == 40
        node.kill()

        node, (code, out, _) = recover(site, survivor, "--backup", bucket)
        yield "with the backup it says what may be lost", code == 0 and "records after LSN" in out
        node.arguments += ["--snapshot-destination", bucket]
        node.start()
        yield from bank.audit(node, covered, "two copies and a backup")
        site.create(node)
        yield "the recovered cluster takes over the destination", \
            bank.balances(site.cluster(1, BESIDE, "--restore-from", bucket)[0]) == bank.balances(node)


if __name__ == "__main__":
    sys.exit(run(three_copies, two_copies))
