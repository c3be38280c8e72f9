"""A Kafka producer and librdkafka's mock cluster, from Debian's librdkafka through ctypes."""
import ctypes
from collections.abc import Iterable, Sequence
from ctypes import c_char_p, c_int, c_int64, c_size_t, c_ssize_t, c_void_p

LIBRARY = ctypes.CDLL("librdkafka.so.1")
TIMEOUT_MS = 60_000
# The tags of rd_kafka_producev's arguments.
END, TOPIC, PARTITION, VALUE, KEY, FLAGS, TIMESTAMP, HEADER = 0, 1, 3, 4, 5, 7, 8, 9
COPY = 2
QUEUE_FULL = -184

for function in ("conf_new", "new", "mock_cluster_new", "init_transactions", "begin_transaction", "commit_transaction",
                 "abort_transaction"):
    getattr(LIBRARY, f"rd_kafka_{function}").restype = c_void_p
for function in ("err2str", "error_string", "mock_cluster_bootstraps"):
    getattr(LIBRARY, f"rd_kafka_{function}").restype = c_char_p


def check(code: int) -> None:
    if code != 0:
        raise RuntimeError(f"librdkafka: {LIBRARY.rd_kafka_err2str(code).decode()}")


class Producer:
    """Writes each record once, in order. Use it in a `with` statement."""

    def __init__(self, brokers: str, properties: dict[str, str] | None = None) -> None:
        configuration = c_void_p(LIBRARY.rd_kafka_conf_new())
        why = ctypes.create_string_buffer(512)
        defaults = {"bootstrap.servers": brokers, "enable.idempotence": "true", "log_level": "0",
                    "delivery.report.only.error": "true"}
        for name, value in (defaults | (properties or {})).items():
            if LIBRARY.rd_kafka_conf_set(configuration, name.encode(), value.encode(), why, c_size_t(len(why))) != 0:
                raise RuntimeError(why.value.decode())
        self._errors: list[int] = []
        # The error code is the first member of a message.
        self._on_failure = ctypes.CFUNCTYPE(None, c_void_p, ctypes.POINTER(c_int), c_void_p)(
            lambda _handle, message, _opaque: self._errors.append(message[0]))
        LIBRARY.rd_kafka_conf_set_dr_msg_cb(configuration, self._on_failure)
        self.handle = c_void_p(LIBRARY.rd_kafka_new(0, configuration, why, c_size_t(len(why))))
        if not self.handle:
            raise RuntimeError(why.value.decode())

    def __enter__(self) -> Producer:
        return self

    def __exit__(self, *_: object) -> None:
        LIBRARY.rd_kafka_destroy(self.handle)

    def send(self, topic: str, key: bytes | None, value: bytes, *, partition: int = -1, timestamp: int = 0,
             headers: Sequence[tuple[str, bytes]] = ()) -> None:
        arguments = [TOPIC, topic.encode(), PARTITION, partition, FLAGS, COPY, TIMESTAMP, c_int64(timestamp),
                     VALUE, value, c_size_t(len(value)), KEY, key, c_size_t(len(key or b""))]
        for name, content in headers:
            arguments += [HEADER, name.encode(), content, c_ssize_t(len(content))]
        while (code := LIBRARY.rd_kafka_producev(self.handle, *arguments, END)) == QUEUE_FULL:
            LIBRARY.rd_kafka_poll(self.handle, 10)
        check(code)

    def flush(self) -> None:
        """Return when the brokers have acknowledged every record."""
        check(LIBRARY.rd_kafka_flush(self.handle, TIMEOUT_MS))
        for code in self._errors:
            check(code)

    def send_all(self, topic: str, records: Iterable[tuple[bytes | None, bytes]]) -> None:
        for key, value in records:
            self.send(topic, key, value)
        self.flush()

    def transaction(self, step: str) -> None:
        """`step` is init_transactions, begin_transaction, commit_transaction or abort_transaction."""
        if error := getattr(LIBRARY, f"rd_kafka_{step}")(self.handle, TIMEOUT_MS):
            raise RuntimeError(f"{step}: {LIBRARY.rd_kafka_error_string(c_void_p(error)).decode()}")


class MockCluster:
    """Brokers on loopback ports, in threads of this process. Use it in a `with` statement."""

    def __init__(self, brokers: int = 1) -> None:
        self._owner = Producer("", {"enable.idempotence": "false"})
        self._cluster = c_void_p(LIBRARY.rd_kafka_mock_cluster_new(self._owner.handle, brokers))
        self.address: str = LIBRARY.rd_kafka_mock_cluster_bootstraps(self._cluster).decode()

    def __enter__(self) -> MockCluster:
        return self

    def __exit__(self, *_: object) -> None:
        LIBRARY.rd_kafka_mock_cluster_destroy(self._cluster)
        self._owner.__exit__()

    def create_topic(self, name: str, partitions: int) -> None:
        check(LIBRARY.rd_kafka_mock_topic_create(self._cluster, name.encode(), partitions, 1))

    def stop_broker(self, number: int) -> None:
        check(LIBRARY.rd_kafka_mock_broker_set_down(self._cluster, number))
