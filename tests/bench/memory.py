"""Measures a server with little memory: a long run of kept invocations, and several kinds of overload.

With --cgroup, the server runs in a new memory cgroup below this process's, and takes its limit from there.
"""

import argparse
import asyncio
import contextlib
import os
import pathlib
import shlex
import signal
import sys
import tempfile
import time
from collections.abc import Iterator

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "bench" / "side_by_side"), str(TESTS / "cluster")]
import overload  # noqa: E402
from load import register  # noqa: E402
from processes import Node  # noqa: E402
from servers import DATA, SERVICE_PORT, load, service  # noqa: E402

MIB = 1 << 20
# HTTP/2 loads of the overload run: requests in flight, connections, bytes of a body, workload.
FLOODS = [(20_000, 500, 64, "echo"), (4000, 250, 60_000, "echo"), (1000, 250, MIB, "echo"), (2000, 16, 64, "send")]


@contextlib.contextmanager
def memory_cgroup(limit: int) -> Iterator[pathlib.Path]:
    """Needs the right to create a child group, and in cgroup v2 a delegated memory controller."""
    groups = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    is_v1 = "memory" in groups
    parent = "/sys/fs/cgroup" + ("/memory" + groups["memory"] if is_v1 else groups[""])
    group = pathlib.Path(parent, f"perdure-bench-{os.getpid()}")
    group.mkdir()
    try:
        (group / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(limit))
        yield group
    finally:
        group.rmdir()


@contextlib.contextmanager
def server(options: argparse.Namespace) -> Iterator[Node]:
    os.makedirs(DATA, exist_ok=True)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=DATA))
        binary, arguments = options.binary, ["--memory", f"{options.mib}MiB"] if options.mib else []
        if options.cgroup:
            group = stack.enter_context(memory_cgroup(options.mib * MIB))
            wrapper = pathlib.Path(folder, "in_cgroup")
            wrapper.write_text(f"#!/bin/sh\necho $$ > {shlex.quote(str(group))}/cgroup.procs\n"
                               f'exec {shlex.quote(os.path.abspath(binary))} "$@"\n')
            wrapper.chmod(0o700)
            binary, arguments = str(wrapper), []
        node = overload.start(binary, folder, arguments)
        stack.callback(node.kill)
        yield node


def cpu_seconds(pid: int) -> dict[str, float]:
    """By the kind of thread: event loops, compactions, and all others."""
    seconds = {"shard": 0.0, "rocksdb": 0.0, "other": 0.0}
    for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
        name, rest = stat.read_text().split("(", 1)[1].rsplit(")", 1)
        kind = next((kind for kind in seconds if name.startswith(kind)), "other")
        seconds[kind] += sum(map(int, rest.split()[11:13])) / os.sysconf("SC_CLK_TCK")
    return seconds


def register_bench_service(node: Node) -> str:
    """Returns the address of the ingress."""
    register(node, f"http://127.0.0.1:{SERVICE_PORT}", use_http_11=False)
    return f"127.0.0.1:{node.ports['ingress']}"


def long_run(options: argparse.Namespace) -> bool:
    """Prints one line for each tenth of the run."""
    step, errors = options.invocations // 10, 0
    extra = {"idempotency": True} if options.idempotency else {}
    with service(), server(options) as node:
        ingress, pid = register_bench_service(node), node.process.pid
        print("| invocations | per second | p99 ms | µs in loops | µs in compactions | other µs | peak MiB | errors |")
        print("|---" * 8 + "|")
        for done in range(step, options.invocations + 1, step):
            before = cpu_seconds(pid)
            result = load(ingress, "echo", 256, requests=step, seconds=3600, **extra)
            costs = " | ".join(f"{(now - before[kind]) / step * 1e6:.1f}" for kind, now in cpu_seconds(pid).items())
            errors += result["errors"] + result["wrong"]
            print(f"| {done:,} | {result['rps']:,.0f} | {result['p99']:.0f} | {costs} "
                  f"| {overload.peak_bytes(pid) // MIB} | {errors} |", flush=True)
        return errors == 0 and (not options.mib or overload.peak_bytes(pid) <= options.mib * MIB)


def overload_run(options: argparse.Namespace) -> bool:
    failures = []

    def note(sentence: str, holds: bool) -> None:
        print(f"{time.strftime('%X')} {'ok' if holds else 'FAILED'}: {sentence}", flush=True)
        if not holds:
            failures.append(sentence)

    with service(), server(options) as node:
        ingress = register_bench_service(node)
        for in_flight, connections, size, work in FLOODS:
            result = load(ingress, work, in_flight, conns=connections, payload=size, payload_kind="random",
                          seconds=2 * options.scale, warmup=0)
            peak = overload.peak_bytes(node.process.pid)
            note(f"{in_flight} times {work} of {size} bytes over {connections} HTTP/2 connections: "
                 f"{result['ok_total']} answered, refused {result['errors_by_status']}, peak {peak // MIB} MiB",
                 peak <= options.mib * MIB and result["ok_total"] > 0 and result["wrong"] == 0)
            overload.reset_peak(node.process.pid)
        asyncio.run(overload.overload(node, options.mib * MIB, options.scale, note, idle_share=0.75))
    return not failures


def exit_once(*_: object) -> None:
    """Unwinds, so that the server and its cgroup are removed. A second signal must not interrupt that."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("run", choices=["long", "overload"])
    parser.add_argument("--mib", type=int, default=256, help="the server's memory; long: 0 leaves it the default")
    parser.add_argument("--cgroup", action="store_true", help="enforce that limit with a cgroup")
    parser.add_argument("--invocations", type=int, default=5_000_000, help="of the long run")
    parser.add_argument("--idempotency", action="store_true", help="long: give each request an idempotency key")
    parser.add_argument("--scale", type=int, default=3, help="overload: how long each kind lasts, from 1 on")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, exit_once)
    return 0 if (long_run if options.run == "long" else overload_run)(options) else 1


if __name__ == "__main__":
    sys.exit(main())
