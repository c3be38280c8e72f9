"""Subscriptions of a real server to Apache Kafka: crashes, compression, transactions, corruption, SASL and TLS."""
import argparse
import json
import os
import random
import shutil
import time
from pathlib import Path

import bearer_tokens
import positions
from broker import PASSWORD, USER, Broker, download_jars
from client import Producer
from harness import Sequences, add_cluster, eventually, request, servers, status, subscribe

KEYS = 100
FAULTS = ("kill the server", "restart the broker", "kill the server", "kill the broker", "kill both")


def require(holds, sentence):
    if not holds:
        raise AssertionError(f"NOT SO: {sentence}")
    print(sentence, flush=True)


def inject(fault, node, broker):
    if fault in ("kill the server", "kill both"):
        node.kill()
    if fault == "restart the broker":
        broker.stop()
    elif fault != "kill the server":
        broker.kill()
    if not node.running():
        node.start()
    if fault != "kill the server":
        broker.start()


def crashes(node, broker, records, choose):
    with Producer(broker.address) as producer:
        sequences = Sequences(producer, "orders", KEYS)
        per_round = records // KEYS // len(FAULTS)
        sequences.write(1)
        subscription = subscribe(node, "plain", "orders")
        for fault in choose.sample(FAULTS, len(FAULTS)):
            key, before = choose.choice(sequences.keys), sequences.length
            sequences.write(per_round)
            require(eventually(lambda key=key, before=before: sequences.received(node, key) > before),
                    f"records behind number {before} arrive")
            print(f"{fault}", flush=True)
            inject(fault, node, broker)
        require(sequences.arrive(node, seconds=600), f"{sequences.length * KEYS} records arrive once and in key order")
    request(node, "admin", "DELETE", f"/subscriptions/{subscription}")


def compression(node, broker):
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        with Producer(broker.address, {"compression.type": codec, "linger.ms": "1000"}) as producer:
            sequences = Sequences(producer, codec, keys=2)
            # The blanks make each batch smaller when it is compressed, or the producer would not compress it.
            producer.send_all(codec, ((key, value + b" " * 100) for key, value in sequences.records(100)))
            subscribe(node, "plain", codec)
            require(broker.codecs(codec) == {codec} and sequences.arrive(node), f"{codec} batches arrive")


def transactions(node, broker):
    with Producer(broker.address, {"transactional.id": "test"}) as writer, Producer(broker.address) as producer:
        sequences = Sequences(producer, "ledger", keys=4)
        writer.transaction("init_transactions")
        for _ in range(3):
            writer.transaction("begin_transaction")
            writer.send_all("ledger", ((key.encode(), b"-1") for key in sequences.keys))
            writer.transaction("abort_transaction")
            writer.transaction("begin_transaction")
            writer.send_all("ledger", sequences.records(5))
            writer.transaction("commit_transaction")
        subscribe(node, "plain", "ledger")
        require(sequences.arrive(node), "only the records of committed transactions arrive")


def corruption(node, broker):
    with Producer(broker.address, {"linger.ms": "1000"}) as producer:
        sequences = Sequences(producer, "damaged", keys=1)
        sequences.write(10)
        segment = max(broker.data.glob("damaged-*/*.log"), key=lambda path: path.stat().st_size)
        sequences.write(10)
        position = segment.stat().st_size - 2  # in the last value of the second batch
        sequences.write(10)

        def flip_a_bit():
            with segment.open("r+b") as file:
                os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, position)[0] ^ 1]), position)

        flip_a_bit()
        subscription = subscribe(node, "plain", "damaged")
        require(eventually(lambda: "CRC32C" in json.dumps(status(node, subscription))
                           and sequences.received(node, "damaged-0") == 10), "a corrupt batch stops its partition")
        flip_a_bit()
        require(sequences.arrive(node), "nothing is missing when the batch is repaired")


def security(node, broker):
    login = {"bootstrap.servers": broker.secure_address, "security.protocol": "SASL_SSL", "sasl.username": USER,
             "sasl.password": PASSWORD, "sasl.mechanism": "SCRAM-SHA-512"}
    trust = {"ssl.ca.location": str(broker.certificate)}
    accepted = {"scram512": login | trust | {"debug": "security,conf"},
                "scram256": login | {"sasl.mechanism": "SCRAM-SHA-256", "ssl.ca.pem": broker.certificate.read_text()}}
    refused = {"password": (login | trust | {"sasl.password": f"not-{PASSWORD}"}, "Authentication failed"),
               "authority": (login, "certificate verify failed"),
               "protocol": ({"bootstrap.servers": broker.secure_address}, broker.secure_address)}
    with Producer(broker.address) as producer:
        for name, properties in accepted.items():
            sequences = Sequences(producer, name, keys=4)
            sequences.write(10)
            add_cluster(node, name, properties)
            subscribe(node, name, name)
            require(sequences.arrive(node), f"records arrive with {properties['sasl.mechanism']} over TLS")
    for name, (properties, cause) in refused.items():
        add_cluster(node, name, properties)
        subscription = subscribe(node, name, "scram512")
        require(eventually(lambda s=subscription, cause=cause: cause in json.dumps(status(node, s))),
                f"with the wrong {name}, the status says '{cause}'")
        request(node, "admin", "DELETE", f"/subscriptions/{subscription}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server")
    parser.add_argument("service")
    parser.add_argument("folder", type=Path, help="keeps the broker's jars, and the logs of the last run")
    parser.add_argument("--records", type=int, default=100_000)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    arguments = parser.parse_args()
    nodes = arguments.folder / "nodes"
    shutil.rmtree(nodes, ignore_errors=True)
    nodes.mkdir(parents=True)
    bearer_tokens.isolate_aws_identity()
    with Broker(download_jars(arguments.folder / "jars"), arguments.folder / "broker") as broker, \
            servers(arguments.server, arguments.service, str(nodes)) as (node,):
        add_cluster(node, "plain", {"bootstrap.servers": broker.address})
        for script in positions.SCRIPTS:
            for sentence, holds in script(node, broker):
                require(holds, sentence)
        crashes(node, broker, arguments.records, random.Random(arguments.seed))
        compression(node, broker)
        transactions(node, broker)
        corruption(node, broker)
        security(node, broker)
        for sentence, holds in bearer_tokens.claims(node, broker):
            require(holds, sentence)
        require(node.stop() == 0, "the server stops in order")
        require(PASSWORD not in Path(node.log_path).read_text(), "its log has no password")
    print(f"Apache Kafka {broker.version}, {arguments.records} records across {len(FAULTS)} faults")


if __name__ == "__main__":
    main()
