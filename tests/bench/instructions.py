"""Counts the instructions that a request costs an empty server, in this build and in another one.

Valgrind counts all threads, without the kernel. The count of a short run is subtracted from that of a long one, which
leaves out the start and the stop.
"""

import argparse
import os
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "side_by_side"))
from servers import DATA, Server, alone_on_the_machine, load, service, until

IN_FLIGHT = 64
COUNTS = pathlib.Path(DATA, "cachegrind.out")


class CountedServer(Server):
    def _perdure(self) -> tuple[list[str], dict[str, str]]:
        command, environment = super()._perdure()
        valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--fair-sched=yes",
                    f"--cachegrind-out-file={COUNTS}"]
        return valgrind + command, environment | {"PERDURE_MEMORY": "2GiB"}


def count(kind: str, scenario: str, requests: int, env: dict[str, str], **options: str) -> int:
    COUNTS.unlink(missing_ok=True)
    server = CountedServer(kind, env=env)
    try:
        server.start()
        server.wait_healthy()
        server.register()
        address = server.address("ingress")
        until(lambda: not load(address, "echo", 1, requests=1, warmup=0, **options)["errors"], 60, "the first response")
        result = load(address, scenario, IN_FLIGHT, requests=requests, seconds=3600, warmup=0, **options)
        if result["errors"] or result["wrong"]:
            sys.exit(f"requests failed: {result['first_error']}")
        server.process.terminate()
        server.process.wait()
    finally:
        server.remove()
    total = re.search(r"^summary: (\d+)", COUNTS.read_text(), re.MULTILINE)
    if total is None:
        sys.exit(f"{COUNTS} has no summary; see {server.folder}.log")
    return int(total[1])


def per_request(kind: str, scenario: str, requests: int, env: dict[str, str] | None = None, **options: str) -> float:
    """`env` is for the server, and `options` are for the load generator."""
    few, many = (count(kind, scenario, extra + requests // 10, env or {}, **options) for extra in (0, requests))
    return (many - few) / requests


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", help="the perdure binary to compare with")
    parser.add_argument("--scenarios", nargs="+", default=["echo", "add", "chain"])
    parser.add_argument("--requests", type=int, default=20_000, help="how many more the long run makes")
    options = parser.parse_args()
    os.environ["BENCH_BASELINE"] = os.path.abspath(options.other)
    os.makedirs(DATA, exist_ok=True)
    print("| Workload | Instructions per request: the other build | This build | Ratio |\n|---|---|---|---|")
    with alone_on_the_machine(), service():
        for scenario in options.scenarios:
            other, this = (per_request(kind, scenario, options.requests) for kind in ("baseline", "perdure"))
            print(f"| {scenario} | {other:,.0f} | {this:,.0f} | {this / other:.3f} |", flush=True)


if __name__ == "__main__":
    main()
