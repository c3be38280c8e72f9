"""Where a subscription starts and continues when its topic changes. real_broker.py runs these claims."""
import json
import signal

from client import Producer
from harness import Sequences, eventually, request, status, subscribe

LATEST = {"auto.offset.reset": "latest"}
LONG_AGO_MS = 1_500_000_000_000


def reaches(node, subscription, state, *texts, seconds=30):
    def holds():
        now = status(node, subscription)
        return now["state"] == state and all(text in json.dumps(now) for text in texts)
    return eventually(holds, seconds)


def later_topic(node, broker):
    subscription = subscribe(node, "plain", "later", **LATEST)
    yield "a topic that does not exist is an error", reaches(node, subscription, "failing")
    with Producer(broker.address) as producer:
        sequences = Sequences(producer, "later", keys=10)
        sequences.write(10)
        yield "a topic that is created after the subscription is read from its start", sequences.arrive(node)


def later_partitions(node, broker):
    broker.change_topic("grows", "create", 1)
    with Producer(broker.address) as producer:
        producer.send_all("grows", [(b"before", b"0")])
    subscription = subscribe(node, "plain", "grows", **LATEST)
    reaches(node, subscription, "running", '"lag": 0')
    for partition, is_down in ((1, False), (2, True)):
        if is_down:
            node.stop()
        broker.change_topic("grows", "grow", partition + 1)
        with Producer(broker.address) as producer:
            for number in range(25):
                producer.send("grows", b"added%d" % partition, b"%d" % number, partition=partition,
                              timestamp=0 if is_down else LONG_AGO_MS)
            producer.flush()
        if is_down:
            node.start()
        path = f"/Sequence/added{partition}/progress"
        yield f"a partition that is added while the server is {'down' if is_down else 'up'} is read from its start", \
            eventually(lambda path=path: request(node, "ingress", "POST", path) == "25")
    yield "an earlier record is not delivered", request(node, "ingress", "POST", "/Sequence/before/progress") == "0"


def recreated_topic(node, broker):
    broker.change_topic("again", "create", 1)
    subscription = subscribe(node, "plain", "again", **{"session.timeout.ms": "60000"})
    with Producer(broker.address) as producer:
        sequences = Sequences(producer, "again", keys=1)
        sequences.write(5)
        sequences.arrive(node)
    node.process.send_signal(signal.SIGSTOP)
    broker.change_topic("again", "delete")
    broker.change_topic("again", "create", 1)
    with Producer(broker.address) as producer:
        producer.send_all("again", [(b"again-0", b"-1")] * 20)
    node.process.send_signal(signal.SIGCONT)
    yield "a new topic that has passed the old position blocks", reaches(node, subscription, "blocked", "created again")
    node.stop()
    node.start()
    yield "it does so after a restart too", reaches(node, subscription, "blocked", "created again")
    yield "none of its records was delivered", sequences.received(node, "again-0") == 6


def delivered_and_deleted(node, broker):
    broker.change_topic("short", "create", 1)
    subscribe(node, "plain", "short")
    with Producer(broker.address) as producer:
        sequences = Sequences(producer, "short", keys=1)
        for end in (node.stop, node.kill):
            sequences.arrive(node)
            end()
            broker.change_topic("short", "empty")
            node.start()
            yield f"after a {end.__name__}, the deletion of delivered records is no loss", sequences.arrive(node)


def open_transaction(node, broker):
    broker.change_topic("handed", "create", 1)
    with Producer(broker.address, {"transactional.id": "open"}) as writer, Producer(broker.address) as producer:
        writer.transaction("init_transactions")
        writer.transaction("begin_transaction")
        writer.send_all("handed", [(b"handed-0", b"-1")] * 5)
        broker.change_topic("handed", "commit", 5, "predecessor")
        subscription = subscribe(node, "plain", "handed", **{"group.id": "predecessor"})
        yield "a group's offset holds during an open transaction", \
            reaches(node, subscription, "running", '"delivered_offset": 5')
        writer.transaction("commit_transaction")
        yield "only the records behind it arrive", Sequences(producer, "handed", keys=1).arrive(node)


def frozen_broker(node, broker):
    broker.change_topic("frozen", "create", 1)
    broker.send_signal(signal.SIGSTOP)
    subscription = subscribe(node, "plain", "frozen")
    is_reported = reaches(node, subscription, "failing", "have not answered")
    broker.send_signal(signal.SIGCONT)
    yield "a frozen broker is an error", is_reported
    yield "the error ends when it answers", reaches(node, subscription, "running", seconds=60)


def record_headers(node, broker):
    trace = "0af7651916cd43dd8448eb211c80319c"
    with Producer(broker.address) as producer:
        producer.send("marked", b"pear", b"0", headers=[("traceparent", f"00-{trace}-b7ad6b7169203331-01".encode())])
        producer.send("marked", b"pear", b"0", headers=[("x-restate-scope", b"t"), ("x-restate-limit-key", b"a/b/c")])
        producer.flush()
    subscription = subscribe(node, "plain", "marked")

    def has_invocation(condition):
        query = f"SELECT id FROM sys_invocation WHERE invoked_by_subscription_id = '{subscription}' AND {condition}"
        return eventually(lambda: request(node, "admin", "POST", "/query", {"query": query})["rows"], 30)

    yield "an invocation continues its record's trace", has_invocation(f"trace_id = '{trace}'")
    yield "a record with an invalid limit key arrives without one", has_invocation("scope = 't' AND limit_key IS NULL")


SCRIPTS = (later_topic, later_partitions, recreated_topic, delivered_and_deleted, open_transaction, frozen_broker,
           record_headers)
