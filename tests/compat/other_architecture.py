"""A data directory moves between the servers of two architectures, with unfinished work, after kill -9.

    other_architecture.py SERVER HANDLERS OTHER_SERVER
"""
import sys

from bank import Bank, Site, insist, metric, run, wait_until

BLOB_BYTES = 300_000


def moves_both_ways(binary, folder):
    with Site(binary, folder) as site:
        node, bank, blobs = site.node("--checkpoint-every", "1s"), Bank(), []
        node.shards = 2
        for turn, server in enumerate((binary, sys.argv[3], binary, sys.argv[3])):
            node.binary = server
            node.start(within=300)
            if turn == 0:
                site.register(node)
            else:
                yield from bank.audit(node, bank.sent, f"after move {turn}")
                sizes = [insist(node, "ingress", "POST", f"/Blob/{key}/size") for key in blobs]
                yield f"after move {turn}: large values are whole", sizes == [BLOB_BYTES] * turn
            blobs.append(f"b{turn}")
            insist(node, "ingress", "POST", f"/Blob/{blobs[-1]}/fill", BLOB_BYTES)
            bank.complete(node, 30)
            # The next server then reads both tables and a log behind them.
            wait_until(lambda: metric(node, "perdure_snapshot_seconds_count"), 120, "a snapshot")
            bank.complete(node, 10)
            yield "a transfer that outlasts the server is accepted", bank.transfer(node, 3000, send=True) == 202
            node.kill()


if __name__ == "__main__":
    sys.exit(run(moves_both_ways))
