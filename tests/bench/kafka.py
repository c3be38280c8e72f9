"""Measures how fast a subscription drains a topic of Apache Kafka, for Perdure and for Restate.

The topic is written first, so the producer takes no CPU. Each round starts a fresh server of each
kind, in alternating order. The rate is that of completed handlers, from the first to the last. The
broker and the service run on the same machine; the CPU time is the server's alone.

Environment variables name the binaries, as for side_by_side/bench.py.
"""
import argparse
import dataclasses
import json
import pathlib
import socket
import statistics
import sys
import time

sys.path[:0] = [str(pathlib.Path(__file__).parent / folder) for folder in ("side_by_side", "../kafka")]
from broker import PARTITIONS, Broker, download_jars  # noqa: E402
from client import Producer  # noqa: E402
from machine import cpu_seconds, description, peak_mb  # noqa: E402
from servers import DATA, SERVICE_PORT, Server, alone_on_the_machine, running, version  # noqa: E402

SINKS = {"echo": "Bench/echo", "add": "BenchObject/add"}
DRAIN_SECONDS_MAX = 1800


@dataclasses.dataclass(frozen=True)
class Figures:
    rate: float
    cpu_microseconds: float
    peak_megabytes: float


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def completed(handler: str) -> int:
    """Ask the service for its count. It speaks only HTTP/2, and starting curl this often would take too much CPU."""
    data, headers, settings, ends_headers_and_stream = 0, 1, 4, 5
    get_count = b"\x82\x86\x04\x06/count\x01\x05bench"  # HPACK: method, scheme, path and authority
    with socket.create_connection(("127.0.0.1", SERVICE_PORT)) as connection, connection.makefile("rb") as response:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0)
                           + frame(headers, ends_headers_and_stream, 1, get_count))
        while True:
            head = response.read(9)
            payload = response.read(int.from_bytes(head[:3], "big"))
            if head[3] == data:
                return int(json.loads(payload)[handler])


def post(server: Server, path: str, body: object) -> None:
    status, text = server.ask("admin", "POST", path, json.dumps(body))
    if status != 201:
        raise RuntimeError(f"{server.kind}: POST {path} returned {status}: {text.decode()}")


def drain(kind: str, broker: Broker, handler: str, records: int) -> Figures:
    with running(kind) as (server,):
        before = completed(handler)
        post(server, "/kafka-clusters", {"name": "bench", "properties": {"bootstrap.servers": broker.address}})
        cpu_before = sum(cpu_seconds(server.process.pid))
        post(server, "/subscriptions", {"source": "kafka://bench/events", "sink": f"service://{SINKS[handler]}",
                                        "options": {"auto.offset.reset": "earliest"}})
        deadline = time.monotonic() + DRAIN_SECONDS_MAX
        began = time.monotonic()
        while (done := completed(handler) - before) < records:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{kind}: only {done} of {records} records arrived")
            if done == 0:
                began = time.monotonic()
            time.sleep(0.01)
        return Figures(rate=records / (time.monotonic() - began),
                       cpu_microseconds=(sum(cpu_seconds(server.process.pid)) - cpu_before) * 1e6 / records,
                       peak_megabytes=peak_mb(server.process.pid))


def report(handler: str, results: dict[str, list[Figures]]) -> None:
    rates = {}
    for kind, rounds in results.items():
        rates[kind] = statistics.median(figures.rate for figures in rounds)
        each = ", ".join(f"{figures.rate:,.0f}" for figures in rounds)
        print(f"{SINKS[handler]:16} {kind:10} {rates[kind]:9,.0f} records/s ({each}); "
              f"{statistics.median(figures.cpu_microseconds for figures in rounds):.0f} µs of CPU per record; "
              f"peak {max(figures.peak_megabytes for figures in rounds):.0f} MB", flush=True)
    if len(rates) == 2:
        print(f"{SINKS[handler]:16} ratio      {rates['perdure'] / rates['reference']:9.1f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench kafka", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", nargs="+", choices=("perdure", "reference"), default=["perdure", "reference"])
    parser.add_argument("--handlers", nargs="+", choices=SINKS, default=list(SINKS),
                        help="echo is a service, and add is a virtual object that updates its state")
    parser.add_argument("--records", type=int, default=100_000)
    parser.add_argument("--keys", type=int, default=1000)
    parser.add_argument("--bytes", type=int, default=100, help="the size of a record's value")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--download", action="store_true", help="only download the broker")
    options = parser.parse_args()
    data = pathlib.Path(DATA)
    jars = download_jars(data / "jars")
    if options.download:
        return
    with alone_on_the_machine(), Broker(jars, data / "broker") as broker:
        with Producer(broker.address) as producer:
            value = b"1".ljust(options.bytes)
            producer.send_all("events", ((b"k%d" % (n % options.keys), value) for n in range(options.records)))
        print(f"{description()}; {', '.join(version(kind) for kind in options.server)}; Kafka {broker.version}\n"
              f"{options.records:,} records of {len(value)} bytes, {options.keys:,} keys, {PARTITIONS} partitions; "
              f"the median of {options.rounds} rounds", flush=True)
        for handler in options.handlers:
            results: dict[str, list[Figures]] = {kind: [] for kind in options.server}
            for number in range(options.rounds):
                for kind in options.server[::-1 if number % 2 else 1]:
                    results[kind].append(drain(kind, broker, handler, options.records))
            report(handler, results)


if __name__ == "__main__":
    main()
