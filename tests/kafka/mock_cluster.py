"""Subscriptions of real servers to librdkafka's mock cluster.

    mock_cluster.py SERVER SERVICE       last line: "N passed, N failed"
"""
import base64
import json
import re
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

from client import MockCluster, Producer
from harness import Sequences, add_cluster, eventually, request, servers, status, subscribe

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from claims import run

SERVICE = sys.argv[2]


def kafka_threads(node):
    names = (path.read_text() for path in Path(f"/proc/{node.process.pid}/task").glob("*/comm"))
    return sum(name.startswith(("kafka", "rdk:")) for name in names)


def crash(binary, folder):
    with MockCluster(3) as kafka, Producer(kafka.address) as producer, servers(binary, SERVICE, folder) as (node,):
        kafka.create_topic("orders", 4)
        add_cluster(node, "mock", {"bootstrap.servers": kafka.address})
        yield "a server without subscriptions has no Kafka threads", kafka_threads(node) == 0
        sequences = Sequences(producer, "orders", keys=10)
        sequences.write(10)
        subscription = subscribe(node, "mock", "orders")
        yield "each key receives its records in order", sequences.arrive(node)
        sequences.write(200)
        yield "more records begin to arrive", eventually(lambda: sequences.received(node, sequences.keys[0]) > 11)
        node.kill()
        sequences.write(10)
        node.start()
        yield "kill -9 loses and repeats nothing", sequences.arrive(node)
        yield "a subscription has threads", kafka_threads(node) > 0
        request(node, "admin", "DELETE", f"/subscriptions/{subscription}")
        yield "they end with the subscription", eventually(lambda: kafka_threads(node) == 0)


def repartition(binary, folder):
    with MockCluster() as kafka, Producer(kafka.address) as producer, servers(binary, SERVICE, folder) as (node,):
        kafka.create_topic("orders", 2)
        add_cluster(node, "mock", {"bootstrap.servers": kafka.address})
        sequences = Sequences(producer, "orders", keys=10)
        sequences.write(500)
        subscribe(node, "mock", "orders")
        yield "records begin to arrive", eventually(lambda: sequences.received(node, sequences.keys[0]) > 0)
        node.kill()
        subprocess.run([binary, "export", "--from", node.folder, "--to", f"{folder}/export"], check=True)
        node.folder, node.partitions, node.arguments = f"{folder}/new", 3, ["--import-from", f"{folder}/export"]
        node.start()
        yield "another number of partitions loses and repeats nothing", sequences.arrive(node)


def headers(binary, folder):
    with MockCluster() as kafka, Producer(kafka.address) as producer, servers(binary, SERVICE, folder) as (node,):
        kafka.create_topic("events", 2)
        producer.send("events", b"other", b"0", partition=1)
        producer.send("events", b"pear", b"0", partition=1, timestamp=1_700_000_000_123, headers=[("colour", b"red")])
        producer.flush()
        add_cluster(node, "mock", {"bootstrap.servers": kafka.address, "sasl.password": "plum-4711", "debug": "conf"})
        subscription = subscribe(node, "mock", "events", "keepHeaders")

        def received():
            lines = request(node, "ingress", "POST", "/Sequence/pear/headers").splitlines()
            return dict(line.split(": ", 1) for line in lines)

        expected = {"kafka.topic": "events", "kafka.partition": "1", "kafka.offset": "1",
                    "kafka.timestamp": "1700000000123", "kafka.key": base64.urlsafe_b64encode(b"pear").decode(),
                    "restate.subscription.id": subscription}
        yield "the handler receives Restate's headers", eventually(received) and expected.items() <= received().items()
        kafka.stop_broker(1)
        yield "the status names a broker that is down", \
            eventually(lambda: kafka.address in json.dumps(status(node, subscription)))
        began = time.monotonic()
        yield "the server stops without waiting for that broker", node.stop() == 0 and time.monotonic() - began < 20
        log = Path(node.log_path).read_text()
        yield "the library's log is in the server's, without the password", \
            "kafka.client.logged" in log and "plum-4711" not in log


def undeliverable(binary, folder):
    with MockCluster() as kafka, Producer(kafka.address) as producer, servers(binary, SERVICE, folder) as (node,):
        kafka.create_topic("orders", 1)
        sequences = Sequences(producer, "orders", keys=1)
        sequences.write(3)
        producer.send("orders", None, b"0")  # A virtual object needs a key.
        sequences.write(3)
        add_cluster(node, "mock", {"bootstrap.servers": kafka.address})
        subscription = subscribe(node, "mock", "orders")

        def blocked_offsets():
            return [each["blocked_offset"] for each in status(node, subscription)["partitions"]]

        def gauges():
            with urllib.request.urlopen(node.url("node", "/metrics"), timeout=10) as response:
                series = rf'^perdure_kafka_(\w+){{subscription="{subscription}",partition="0"}} (\d+)$'
                return dict(re.findall(series, response.read().decode(), re.MULTILINE))

        yield "a record without a key blocks its partition", eventually(lambda: blocked_offsets() == [3])
        yield "only the records before it arrive", eventually(lambda: sequences.received(node, "orders-0") == 3)
        yield "the metrics show the block and the lag", eventually(lambda: gauges() == {"blocked": "1", "lag": "4"})
        request(node, "admin", "POST", f"/subscriptions/{subscription}/skip", {"partition": 0, "offset": 3})
        yield "the others arrive when the operator skips it", sequences.arrive(node)
        yield "the metrics return to zero", eventually(lambda: gauges() == {"blocked": "0", "lag": "0"})


def rebalance(binary, folder):
    with MockCluster() as kafka, Producer(kafka.address) as producer, servers(binary, SERVICE, folder, 3) as nodes:
        first, _, third = nodes
        kafka.create_topic("orders", 6)
        sequences = Sequences(producer, "orders", keys=12)
        add_cluster(first, "mock", {"bootstrap.servers": kafka.address})
        subscription = subscribe(first, "mock", "orders")

        def is_read_by(count):
            sequences.write(1)  # Records keep coming while partitions move.
            partitions = status(first, subscription)["partitions"]
            return len(partitions) == 6 and len({each["node"] for each in partitions}) == count

        yield "three nodes share the partitions", eventually(lambda: is_read_by(3))
        third.kill()
        yield "two take over from a node that was killed", eventually(lambda: is_read_by(2))
        third.start()
        yield "it gets partitions again when it returns", eventually(lambda: is_read_by(3))
        yield "every record arrives once and in order", sequences.arrive(first)


if __name__ == "__main__":
    sys.exit(run(crash, repartition, headers, undeliverable, rebalance))
