"""A server moves to another machine: a second node joins it, the first is drained and removed.

    moved_server.py BINARY       last line: "N passed, N failed"
"""
import sys

from claims import run
from cluster_verbs import Operator, in_time
from load import add, register
from operator_verbs import file_with_secret
from processes import Node
from service import Service


def claims(binary, folder):
    """Pairs of a sentence and whether it holds."""
    secret_file = file_with_secret(folder)
    common = ["--secret-file", secret_file, "--checkpoint-every", "1s", "--drain", "3s"]
    old, new = (Node(binary, folder, number, list(common)) for number in (1, 2))
    service = Service()
    try:
        old.start()
        register(old, service.url)
        yield "there is something to move", [add(old, key) for key in "pqrs"] == [1] * 4
        code, _, err = Operator(binary, old, secret_file).change("remove", "n1", "--lost")
        yield "who alone keeps the metadata is not removed", code == 1 and "only voter" in err

        new.arguments += ["--join", f"127.0.0.1:{old.ports['node']}"]
        new.start()
        operator = Operator(binary, new, secret_file)
        yield "a second node keeps it too", in_time(lambda: operator.voters() == [1, 2])
        code, _, _ = operator.change("drain", "n1")
        yield "the first is drained", code == 0
        yield "and removed, though nobody writes to its log any more", \
            in_time(lambda: operator.change("remove", "n1")[0] == 0, within=60)
        yield "its process ends by itself", in_time(lambda: not old.running())
        yield "and says that another start changes nothing", old.process.returncode == 65
        yield "the second has the only vote", in_time(lambda: operator.voters() == [2])
        code, _, _ = operator.change("reconfigure", "--partition", "0", "--freeze")
        yield "and the cluster can be changed", code == 0
        yield "all has moved", [add(new, key) for key in "pqrs"] == [2] * 4
        new.stop()
        new.start()
        yield "and is there after a start", [add(new, key) for key in "pqrs"] == [3] * 4
    finally:
        for node in (old, new):
            node.kill()
        service.close()


if __name__ == "__main__":
    sys.exit(run(claims))
