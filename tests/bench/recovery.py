"""Measures the time from a restart after kill -9 to the first correct response.

The server first completes --requests adds, whose results it keeps, and accepts --timers invocations
that are due in a day. Each restart then follows a kill under load, at a random moment, so that the
log has as much to replay as it has in service. Every acknowledged add is read back at the end.

Environment variables name the binaries, as for side_by_side/bench.py.
"""
import argparse
import os
import pathlib
import random
import signal
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent / "side_by_side"))
from machine import peak_mb
from servers import DATA, Server, alone_on_the_machine, begin_load, load, running

IN_FLIGHT = 256
SETUP_SECONDS_MAX = 3600
RESTART_SECONDS_MAX = 120


def disk_megabytes(folder: str) -> float:
    """Counts allocated blocks, and a file with several names once."""
    files = (path.stat() for path in pathlib.Path(folder).rglob("*"))
    return sum({file.st_ino: file.st_blocks for file in files}.values()) * 512 / 1e6


def fill(server: Server, scenario: str, requests: int, **options: object) -> None:
    if requests == 0:
        return
    done = load(server.address("ingress"), scenario, IN_FLIGHT, requests=requests, seconds=SETUP_SECONDS_MAX, **options)
    if done["ok_total"] != requests:
        raise RuntimeError(f"{server.kind}: only {done['ok_total']} of {requests} requests of `{scenario}` succeeded")


def kill_under_load(server: Server) -> None:
    driver = begin_load(server.address("ingress"), "echo", IN_FLIGHT, seconds=60)
    try:
        time.sleep(random.uniform(1, 2))
        server.kill()
    finally:
        driver.kill()
        driver.communicate()


def restart_milliseconds(server: Server) -> float:
    server.start(fresh=False)
    server.wait_first_answer()
    return server.since_start_ms()


def measure(kind: str, args: argparse.Namespace) -> bool:
    """Prints one line. Returns whether every acknowledged add was still there."""
    expected = os.path.join(DATA, "expected")
    with alone_on_the_machine(), running(kind, env=dict(each.split("=", 1) for each in args.env)) as (server,):
        time.sleep(1.5)  # a new node prepares its next log segment in the background
        empty = disk_megabytes(server.folder)
        fill(server, "schedule", args.timers)
        fill(server, "add", args.requests, keys=args.keys, dump_expected=expected)
        peak = peak_mb(server.process.pid)
        times = []
        for _ in range(args.restarts):
            kill_under_load(server)
            times.append(restart_milliseconds(server))
        found = load(server.address("ingress"), "readback", 64, expected=expected, seconds=RESTART_SECONDS_MAX)
    print(f"{kind}: {empty:.0f} MB when empty; {args.requests} adds, {args.timers} timers, peak RSS {peak:.0f} MB; "
          f"kill -9, first correct response after {statistics.median(times):.0f} ms "
          f"({min(times):.0f} to {max(times):.0f}), {found['readback_done']} keys "
          f"read back: {found['readback_bad']} wrong, {found['readback_lost']} lost", flush=True)
    return bool(found["readback_done"] > 0 and found["readback_bad"] == 0)


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is less than 1")
    return int(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", type=lambda names: names.split(","), default=["reference", "perdure"],
                        help="comma-separated servers to measure: reference, baseline, perdure")
    parser.add_argument("--env", action="append", default=[], metavar="NAME=VALUE",
                        help="set an environment variable for the servers")
    parser.add_argument("--rounds", type=positive, default=1, help="how many times each server is set up (default: 1)")
    parser.add_argument("--restarts", type=positive, default=5, help="kills in each round (default: 5)")
    parser.add_argument("--requests", type=positive, default=200_000,
                        help="adds before the first kill (default: 200000)")
    parser.add_argument("--keys", type=positive, default=10_000, help="objects that the adds go to (default: 10000)")
    parser.add_argument("--timers", type=int, default=0, help="invocations that are scheduled for later (default: 0)")
    args = parser.parse_args()
    os.makedirs(DATA, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    intact = [measure(kind, args) for kind in args.server * args.rounds]
    return 0 if all(intact) else 1


if __name__ == "__main__":
    sys.exit(main())
