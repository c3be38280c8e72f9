"""Measures a server that deletes as much as it writes, holds more than fits in memory, or has a slow disk.

    expiry   rate, p99 and disk use through several hourly expiries, on this disk and on an imitated network disk,
             beside Restate. Perdure's wall clock runs fast; Restate gets the same retention in real time.
    keys     adds spread over many keys, relative to an empty server with 10,000 keys
    syncs    how many syncs a request waits for when each takes 20 ms
    tasks    rate and p99 beside each background task
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "side_by_side"))
import cloud_disk
import machine
import steady_chart
from servers import DATA, Server, alone_on_the_machine, load, service

WINDOW_SECONDS = 10
IN_FLIGHT = 128
RETENTION_HOURS = 1
CLOUD_READ_MS, CLOUD_SYNC_MS = 1, 2
SLOW_SYNC_MS = 20
SYNC_FLOORS = {"echo": 2, "steps": 5}

Window = dict[str, float]


@contextlib.contextmanager
def started(environment: dict[str, str], kind: str = "perdure", number: int = 0) -> Iterator[Server]:
    server = Server(kind, number, env=environment)
    try:
        server.start()
        server.wait_healthy()
        library = environment.get("LD_PRELOAD")
        if library and os.path.realpath(library) not in pathlib.Path(f"/proc/{server.process.pid}/maps").read_text():
            sys.exit("a static server cannot load the library that imitates the disk and the clock; "
                     "set OPTIMIZED=yes instead of SERVER, to measure the release's code linked dynamically")
        server.register()
        server.wait_first_answer()
        yield server
    finally:
        server.remove()


def checked_load(server: Server, scenario: str, in_flight: int, **options: object) -> Window:
    result: Window = load(server.address("ingress"), scenario, in_flight, **{"warmup": 0} | options)
    if result["wrong"] or result["errors"]:
        print(f"  {result['errors']} requests failed: {result['first_error']}", flush=True)
    return result


def disk_mb(folder: str) -> float:
    """Without the file that holds the reserve. Files that come and go make du complain, but it still prints a total."""
    total = subprocess.run(["du", "-sk", "--exclude=ballast", folder], capture_output=True, check=False).stdout
    return int(total.split()[0]) * 1024 / 1e6


def expiry_windows(server: Server, options: argparse.Namespace, rate: float = 0) -> list[Window]:
    windows: list[Window] = []
    began = time.monotonic()
    while time.monotonic() - began < options.seconds:
        result = checked_load(server, "echo", IN_FLIGHT, seconds=WINDOW_SECONDS, payload=options.payload, rate=rate)
        windows.append({"at": time.monotonic() - began, "disk_mb": disk_mb(server.folder)}
                       | {name: result[name] for name in ("rps", "p99", "max", "errors")})
        print("  {at:4.0f} s {rps:7,.0f}/s  p99 {p99:6.1f} ms, longest {max:5.0f} ms {disk_mb:7,.0f} MB"
              .format(**windows[-1]), flush=True)
    return windows


def expiry_settings(run: str, options: argparse.Namespace) -> dict[str, str]:
    if run == "restate":
        return {"RESTATE_DEFAULT_JOURNAL_RETENTION": f"{RETENTION_HOURS * options.hour}s",
                "RESTATE_WORKER__CLEANUP_INTERVAL": f"{options.hour}s"}
    delays = (CLOUD_READ_MS, CLOUD_SYNC_MS) if run == "cloud" else (0, 0)
    # With few partitions, the short hours are as full as real ones must be to exceed a sweep's minimum rate.
    return cloud_disk.environment(DATA, *delays, clock_speed=3600 // options.hour) | {
        "PERDURE_MEMORY": options.memory, "PERDURE_JOURNAL_RETENTION": f"{RETENTION_HOURS}h",
        "PERDURE_IDEMPOTENCY_RETENTION": f"{RETENTION_HOURS}h",
        "PERDURE_MAX_CLOCK_OFFSET": "0s", "PERDURE_PARTITIONS": "4"}


def expiry(options: argparse.Namespace) -> None:
    names = {"local": "Perdure", "half": "Perdure at half load", "cloud": "Perdure on the imitated disk",
             "restate": "Restate"}
    first_expiry = RETENTION_HOURS * options.hour
    # The hours before the first sweep are fuller than the server can sustain, and must have been swept too.
    steady_from = 2 * (RETENTION_HOURS + 1) * options.hour
    runs: steady_chart.Runs = {}
    rows = []
    rate = options.rate
    for run in options.runs:
        print(names[run], flush=True)
        with started(expiry_settings(run, options), "reference" if run == "restate" else "perdure") as server:
            windows = runs[names[run]] = expiry_windows(server, options, rate / 2 if run == "half" else 0)
            peak = machine.peak_mb(server.process.pid)
        before = [window for window in windows if window["at"] <= first_expiry + 1] or windows
        during = [window for window in windows if window["at"] > steady_from + WINDOW_SECONDS / 2] or windows
        mean = statistics.mean(window["rps"] for window in during)
        rate = mean if run == "local" else rate
        rows.append(f"| {names[run]} | {mean:,.0f} | {min(window['rps'] for window in during) / mean:.2f} "
                    f"| {statistics.median(window['p99'] for window in before):.1f} "
                    f"| {statistics.median(window['p99'] for window in during):.1f} "
                    f"| {max(window['p99'] for window in during):.1f} | {max(window['max'] for window in during):,.0f} "
                    f"| {max(window['disk_mb'] for window in windows):,.0f} | {peak:,.0f} "
                    f"| {sum(window['errors'] for window in windows):.0f} |")
    print("\n| Run | Sustained requests/s | Slowest window | p99 ms before expiry | p99 ms afterwards | Its highest "
          "| Longest call, ms | Peak disk MB | Peak RSS MB | Errors |\n" + "|---" * 10 + "|", *rows, sep="\n")
    pathlib.Path(DATA, "steady.json").write_text(json.dumps(runs, indent=1))
    runs.pop(names["half"], None)
    if runs:
        pathlib.Path(DATA, "steady.svg").write_text(steady_chart.svg(runs))
        print(f"\nchart: {DATA}/steady.svg")


def read_calls(pid: int) -> float:
    return float(machine.sum_of(pid, "io", "syscr"))


def keys(options: argparse.Namespace) -> None:
    def settings(read_ms: float) -> dict[str, str]:
        return cloud_disk.environment(DATA, read_ms) | {"PERDURE_MEMORY": options.memory}

    def measure(server: Server, key_count: int) -> Window:
        pid = server.process.pid
        cpu, reads = sum(machine.cpu_seconds(pid)), read_calls(pid)
        result = checked_load(server, "add", IN_FLIGHT, seconds=4, keys=key_count, run_id="k")
        return {"rps": result["rps"], "reads": (read_calls(pid) - reads) / result["ok_total"],
                "cpu_us": (sum(machine.cpu_seconds(pid)) - cpu) / result["ok_total"] * 1e6}

    print("| Reads | Requests/s, empty | Filled | Ratio | CPU µs, empty | Filled | Reads per add, empty | Filled |")
    print("|---" * 8 + "|")
    with started(settings(0)) as filled:
        checked_load(filled, "add", IN_FLIGHT, requests=options.adds, seconds=3600, keys=options.keys, run_id="k")
        for read_ms in (0, CLOUD_READ_MS):
            filled.stop()
            filled.env = settings(read_ms)
            filled.start(fresh=False)
            filled.wait_healthy()
            measure(filled, options.keys)
            rounds = []
            for _ in range(options.rounds):
                with started(settings(read_ms), number=1) as empty:
                    rounds.append((measure(empty, 10_000), measure(filled, options.keys)))
            ratios = [full["rps"] / empty["rps"] for empty, full in rounds]
            rps, cpu, reads = ([statistics.median(pair[side][name] for pair in rounds) for side in (0, 1)]
                               for name in ("rps", "cpu_us", "reads"))
            print(f"| {read_ms} ms | {rps[0]:,.0f} | {rps[1]:,.0f} "
                  f"| {statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f}) "
                  f"| {cpu[0]:.0f} | {cpu[1]:.0f} | {reads[0]:.2f} | {reads[1]:.2f} |", flush=True)


def syncs(options: argparse.Namespace) -> None:
    print("| Workload | In flight | Mean wait, in syncs | Floor |\n" + "|---" * 4 + "|")
    with started(cloud_disk.environment(DATA, sync_ms=SLOW_SYNC_MS) | {"PERDURE_MEMORY": options.memory}) as server:
        for scenario, floor in SYNC_FLOORS.items():
            for in_flight in (1, 32):
                result = checked_load(server, scenario, in_flight, seconds=3, warmup=1)
                print(f"| {scenario} | {in_flight} | {result['mean'] / SLOW_SYNC_MS:.2f} | {floor} |", flush=True)


@dataclasses.dataclass(frozen=True)
class Task:
    settings: dict[str, str] = dataclasses.field(default_factory=dict)
    run: Callable[[Server, threading.Event], object] = lambda _server, _is_over: None


def ask_admin(server: Server, method: str, path: str, body: dict[str, str]) -> None:
    status, text = server.ask("admin", method, path, json.dumps(body))
    if status >= 300:
        print(f"  {method} {path}: {status} {text!r}", flush=True)


def scan_repeatedly(server: Server, is_over: threading.Event) -> None:
    while not is_over.is_set():
        ask_admin(server, "POST", "/query", {"query": "select sum(length(value)) from state"})


TASKS = {
    "scrubbing": Task({"PERDURE_SCRUB_EVERY": "1s"}),
    "erasure": Task({"PERDURE_ERASE_WITHIN": "1m"}),
    "backup": Task({"PERDURE_SNAPSHOT_DESTINATION": f"file://{DATA}/steady-bucket"}),
    "state-expiry": Task(run=lambda server, _: ask_admin(
        server, "PATCH", "/services/BenchObject", {"state_ttl": "1s"})),
    "purge-job": Task(run=lambda server, _: ask_admin(
        server, "POST", "/jobs", {"action": "purge", "filter": "status = 'completed'"})),
    "sql-scans": Task(run=scan_repeatedly),
}


def beside(task: Task, server: Server, rate: float, options: argparse.Namespace) -> Window:
    """One window on a copy of the filled server."""
    shutil.rmtree(server.folder)
    shutil.rmtree(f"{DATA}/steady-bucket", ignore_errors=True)
    subprocess.run(["cp", "-a", server.folder + ".filled", server.folder], check=True)
    os.sync()
    server.env = {"PERDURE_MEMORY": options.memory} | task.settings
    server.start(fresh=False)
    server.wait_healthy()
    is_over = threading.Event()
    thread = threading.Thread(target=task.run, args=(server, is_over))
    thread.start()
    try:
        return checked_load(server, "echo", IN_FLIGHT, seconds=WINDOW_SECONDS, warmup=1, rate=rate)
    finally:
        is_over.set()
        thread.join()
        server.kill()


def tasks(options: argparse.Namespace) -> None:
    with started({"PERDURE_MEMORY": options.memory}) as server, contextlib.ExitStack() as stack:
        checked_load(server, "add", IN_FLIGHT, requests=options.adds, seconds=3600, keys=options.keys)
        server.stop()
        for folder in (server.folder + ".filled", f"{DATA}/steady-bucket"):
            shutil.rmtree(folder, ignore_errors=True)
            stack.callback(shutil.rmtree, folder, ignore_errors=True)
        subprocess.run(["cp", "-a", server.folder, server.folder + ".filled"], check=True)
        print("| Task | Requests/s | Share of the rate | p99 ms at half load | Ratio |\n" + "|---" * 5 + "|")
        rate = p99 = 0.0
        chosen = {"none": Task(), **{name: TASKS[name] for name in options.tasks}, "none again": Task()}
        for name, task in chosen.items():
            full = beside(task, server, 0, options)
            rate = rate or full["rps"]
            half = beside(task, server, rate / 2, options)
            p99 = p99 or half["p99"]
            print(f"| {name} | {full['rps']:,.0f} | {full['rps'] / rate:.2f} | {half['p99']:.1f} "
                  f"| {half['p99'] / p99:.2f} |", flush=True)


def main() -> None:
    parts = {part.__name__: part for part in (expiry, keys, syncs, tasks)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=parts, default="expiry")
    parser.add_argument("--memory", default="256MiB", help="of Perdure")
    parser.add_argument("--runs", nargs="+", choices=["local", "half", "cloud", "restate"],
                        default=["local", "half", "cloud", "restate"], help="expiry: which to make")
    parser.add_argument("--rate", type=float, default=0, help="expiry: the full load, for `half` without `local`")
    parser.add_argument("--seconds", type=int, default=280, help="expiry: the length of each run")
    parser.add_argument("--hour", type=int, default=40, help="expiry: real seconds in an hour of the wall clock")
    parser.add_argument("--payload", type=int, default=1024, help="expiry: bytes of each input and result")
    parser.add_argument("--adds", type=int, default=650_000, help="keys, tasks: how many fill the server")
    parser.add_argument("--keys", type=int, default=1_500_000, help="keys, tasks: over how many keys")
    parser.add_argument("--rounds", type=int, default=3, help="keys: of measurements")
    parser.add_argument("--tasks", nargs="+", choices=TASKS, default=list(TASKS), help="tasks: which to measure")
    options = parser.parse_args()
    if "half" in options.runs and not options.rate and "local" not in options.runs[:options.runs.index("half")]:
        parser.error("--runs half needs `local` before it, or --rate")
    os.makedirs(DATA, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    with alone_on_the_machine(), service():
        parts[options.part](options)


if __name__ == "__main__":
    main()
