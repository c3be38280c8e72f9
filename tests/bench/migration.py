"""Measures the time and peak memory of an export, an import and a repartitioning restore.

The source has the invocations of queries.py in 24 partitions, and each new server has 96 and --memory 256MiB.
"""
import argparse
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TESTS / name) for name in ("cluster", "backup", "migration")]
import queries  # noqa: E402
from overload import peak_bytes  # noqa: E402
from processes import Node  # noqa: E402
from restate_server import RestateServer  # noqa: E402

SECONDS_MAX = 3600
COUNTS = "SELECT status, count(*) AS n FROM sys_invocation_status GROUP BY status ORDER BY status"


def report(step: str, began: float, peak: int) -> None:
    print(f"| {step} | {time.monotonic() - began:.0f} s | {peak >> 20} MiB |", flush=True)


def export(program: str, source: Node, folder: pathlib.Path) -> None:
    began = time.monotonic()
    process = subprocess.Popen([program, "export", "--from", source.url("admin"), "--to", folder], stdout=sys.stderr)
    _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit("the export failed")
    size = sum(part.stat().st_size for part in folder.iterdir())
    report(f"Export ({size / 1e9:.2f} GB)", began, usage.ru_maxrss << 10)


def create(step: str, program: str, folder: str, arguments: list[str], expected: queries.Rows) -> None:
    node = Node(program, folder, 2, ["--memory", "256MiB", "--start-paused", *arguments])
    node.partitions, node.shards = 96, 2
    began = time.monotonic()
    try:
        node.start(SECONDS_MAX)
        if (found := queries.query(node, COUNTS)) != expected:
            sys.exit(f"{step}: the invocations are {found}, not {expected}")
        report(step, began, peak_bytes(node.process.pid))
    finally:
        node.kill()
        shutil.rmtree(node.folder)


def measure(program: str, source: Node, folder: str) -> None:
    expected = queries.query(source, COUNTS)
    print(f"\n| {sum(row['n'] for row in expected):,} invocations | Time | Peak memory |\n|---|---|---|")
    with tempfile.TemporaryDirectory(dir=folder) as exported:
        export(program, source, pathlib.Path(exported))
        create("Import", program, folder, ["--import-from", exported], expected)
    if isinstance(source, RestateServer):
        return
    source.stop()
    source.arguments = ["--snapshot-destination", f"{folder}/backup"]
    source.start()
    subprocess.run([program, "backup", "create", "--snapshot", "--timeout", f"{SECONDS_MAX}s",
                    "--node", f"127.0.0.1:{source.ports['node']}"], check=True, stdout=sys.stderr)
    source.stop()
    create("Restore with `--repartition`", program, folder,
           ["--restore-from", f"{folder}/backup", "--repartition", "--restore-beside-original"], expected)
    source.arguments = []
    source.start()


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench migration [--from-restate]", description=__doc__)
    parser.add_argument("server", help=argparse.SUPPRESS)
    parser.add_argument("service", help=argparse.SUPPRESS)
    parser.add_argument("--restate", help=argparse.SUPPRESS)
    parser.add_argument("--invocations", type=queries.number, nargs="+", default=[500_000], metavar="N",
                        help="completed invocations; several sizes share one fill (default: 500k)")
    parser.add_argument("--unfinished", type=queries.number, default=2_000,
                        help="scheduled invocations (default: 2000)")
    parser.add_argument("--keep", type=os.path.abspath, metavar="DIR",
                        help="as for ./dev bench queries, whose data fits")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = options.keep or stack.enter_context(tempfile.TemporaryDirectory(prefix="perdure-"))
        os.makedirs(folder, exist_ok=True)
        source = stack.enter_context(queries.server(options.server, options.service, folder))
        if options.restate:
            uri = queries.query(source, "SELECT endpoint FROM sys_deployment")[0]["endpoint"]
            source.kill()
            source = stack.enter_context(RestateServer(options.restate, folder))
            queries.post(source.url("admin", "/deployments"), {"uri": uri})
        if queries.count_completed(source) == 0:
            queries.prepare(source, options.unfinished)
        for invocations in sorted(options.invocations):
            queries.fill(source, invocations)
            while queries.query(source, "SELECT id FROM sys_invocation WHERE status = 'running'"):
                time.sleep(1)
            measure(options.server, source, folder)


if __name__ == "__main__":
    main()
