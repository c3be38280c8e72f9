"""Measures throughput with and without backups, the archive lag under load, and restores of several sizes."""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "bench" / "side_by_side"), str(TESTS / "backup"), str(TESTS / "s3")]
from bank import Site, insist  # noqa: E402
from radosgw import radosgw  # noqa: E402
from servers import begin_load, end_load, running  # noqa: E402

BLOB_BYTES = 50_000
Environment = dict[str, str]


@contextlib.contextmanager
def new_bucket(use_s3: bool) -> Iterator[tuple[str, Environment]]:
    if use_s3:
        with radosgw(capacity=8 << 30) as s3:
            yield s3.url + "/bench", s3.environment
    else:
        with tempfile.TemporaryDirectory(prefix="bench-bucket-") as folder:
            yield "file://" + folder, dict(os.environ)


def lag_of(address: str) -> float:
    with urllib.request.urlopen(f"http://{address}/metrics") as response:
        lines = response.read().decode().splitlines()
    return next((float(line.split()[1]) for line in lines if line.startswith("perdure_backup_lag_seconds ")), 0)


def under_load(environment: Environment, work: str, seconds: int) -> tuple[float, float]:
    """Returns requests per second, and the largest lag."""
    with running("perdure", env=environment) as (server,):
        driver = begin_load(server.address("ingress"), work, 256, seconds=seconds, warmup=1, keys=10_000)
        lags = []
        while driver.poll() is None:
            lags.append(lag_of(server.address("node")))
            time.sleep(0.1)
        return end_load(driver)["rps"], max(lags)


def throughput(options: argparse.Namespace) -> None:
    print("| Workload | Requests/s without | With | Ratio: median (range) | Largest lag |\n|---|---|---|---|---|")
    for work in ("echo", "add"):
        rates: dict[bool, list[float]] = {False: [], True: []}
        lag = 0.0
        for number in range(options.rounds):
            for backs_up in (False, True) if number % 2 else (True, False):
                with new_bucket(options.s3) as (url, environment):
                    destination = {"PERDURE_SNAPSHOT_DESTINATION": url} if backs_up else {}
                    rate, most = under_load(environment | destination, work, options.seconds)
                rates[backs_up].append(rate)
                lag = max(lag, most)
        ratios = [on / off for on, off in zip(rates[True], rates[False], strict=True)]
        print(f"| {work} | {statistics.median(rates[False]):,.0f} | {statistics.median(rates[True]):,.0f} | "
              f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f}) | {lag:.1f} s |", flush=True)


def timed_restore(site: Any, url: str, point: str, blobs: int) -> str:
    node = site.node("--restore-from", url, "--restore-to", point, "--restore-beside-original")
    began = time.monotonic()
    node.start(within=3600)
    seconds = time.monotonic() - began
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    peak_kib = int(status.split("VmHWM:")[1].split()[0])
    for key in range(0, blobs, max(1, blobs // 50)):
        if insist(node, "ingress", "POST", f"/Blob/{key}/size") != BLOB_BYTES:
            raise RuntimeError(f"object {key} was not restored")
    node.kill()
    return f"{seconds:.1f} s, {peak_kib * 1024 / 1e6:.0f} MB"


def restore_row(options: argparse.Namespace, megabytes: int) -> str:
    blobs = megabytes * 1_000_000 // BLOB_BYTES
    with new_bucket(options.s3) as (url, environment), tempfile.TemporaryDirectory() as folder, \
            Site(os.environ["BENCH_PERDURE"], folder, environment, options.handlers) as site:
        [node] = site.cluster(1, "--snapshot-destination", url, "--snapshot-log-bytes", "1024GiB",
                              "--snapshot-bandwidth", "0", "--journal-retention", "0s")
        site.register(node)
        with ThreadPoolExecutor(16) as clients:
            paths = [f"/Blob/{key}/fill" for key in range(blobs)]
            list(clients.map(lambda path: insist(node, "ingress", "POST", path, BLOB_BYTES), paths))
        from_log = site.create(node)
        from_snapshots = site.create(node, "--snapshot")
        node.kill()
        listed = json.loads(site.perdure("backup", "list", url, "--json")[1])["points"]
        stored = next(point["snapshot_bytes"] for point in listed if point["point"] == from_snapshots)
        return (f"| {megabytes:,} MB | {stored / 1e6:,.0f} MB | {timed_restore(site, url, from_snapshots, blobs)} | "
                f"{timed_restore(site, url, from_log, blobs)} |")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench backup", description=__doc__)
    parser.add_argument("handlers", help=argparse.SUPPRESS)
    parser.add_argument("--s3", action="store_true", help="use a radosgw on this machine instead of a folder")
    parser.add_argument("--rounds", type=int, default=3, help="of each workload; 0 skips them (default: 3)")
    parser.add_argument("--seconds", type=int, default=8, help="of load in each round (default: 8)")
    parser.add_argument("--megabytes", type=int, nargs="*", default=[100, 1000], help="sizes of the restored state")
    options = parser.parse_args()
    if options.rounds > 0:
        throughput(options)
    if options.megabytes:
        print("\n| State | Snapshots | From snapshots: time, peak memory | From the log alone |\n|---|---|---|---|")
    for megabytes in options.megabytes:
        print(restore_row(options, megabytes), flush=True)


if __name__ == "__main__":
    main()
