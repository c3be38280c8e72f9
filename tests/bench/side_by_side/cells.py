"""The workloads, and the cells that name a workload with its concurrency and payload."""

import argparse
import re
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Workload:
    scenario: str  # of the driver
    options: dict = field(default_factory=dict)
    has_payload: bool = False
    state_entries: int = 0  # Each object first gets the payload as so many state entries.
    needs_sdk: bool = False


def on_state(handler: str, entries: int) -> Workload:
    return Workload("add", {"verify": True, "keys": 16, "path": f"/BenchObject/{{}}/{handler}"}, True, entries)


WORK = {
    "echo": Workload("echo", has_payload=True),
    "echo-idem": Workload("echo", {"idempotency": True}, has_payload=True),
    "echo-scoped": Workload("echo", {"path": "/restate/scope/{}/call/Bench/echo", "paths": 32}, has_payload=True),
    "chain": Workload("chain", has_payload=True),
    "send": Workload("send", has_payload=True),
    "add": Workload("add", {"verify": True}),
    "hot-key": Workload("add", {"verify": True, "keys": 1}),
    "state": on_state("touch", 1),
    "state-keys": on_state("touch", 10_000),
    "state-rewrite": on_state("rewrite", 1),
    "steps": Workload("steps"),
    "fanout": Workload("steps", {"path": "/BenchCall/fanout"}),
    "sleep": Workload("sleep", {"sleep_ms": 10}),
    "awakeable": Workload("echo", {"path": "/BenchAwakeable/run"}, has_payload=True, needs_sdk=True),
    "workflow": Workload("echo", {"path": "/BenchWorkflow/{}/run"}, has_payload=True, needs_sdk=True),
}
COUNTED = ("steps", "fanout")  # Their names end in a number, as in steps10.
NAMES = ", ".join(name + "N" * (name in COUNTED) for name in WORK)
NAME = re.compile(
    r"(?:(?P<protocol>http1-close|http1)-)?(?:(?P<service>sdk-rr|sdk)-)?(?P<work>[a-z-]+)(?P<count>[1-9]\d{0,5})?"
)
# Few invocations of so many steps or calls would end within a measurement, so a fixed number of them is timed instead.
LONG_COUNT = 1000
LONG_TOTAL_COUNT = 10_000
LONG_SECONDS_MAX = 600
PAYLOAD_KINDS = ("text", "random", "repeat")
SYNTAX = "[http1-|http1-close-][sdk-|sdk-rr-]WORKLOAD:IN_FLIGHT[:SIZE][:KIND]"
UNITS = {"MiB": 1 << 20, "KiB": 1 << 10, "B": 1}
DEFAULT_PAYLOAD_BYTES = 64
PAYLOAD_BYTES_MAX = 64 << 20
IN_FLIGHT_MAX = 65536


@dataclass(frozen=True)
class Cell:
    work: str
    in_flight: int
    payload_bytes: int = DEFAULT_PAYLOAD_BYTES
    payload_kind: str = "text"

    @property
    def name(self) -> str:
        """The workload, and its payload unless that is the default."""
        words = [self.work]
        if self.payload_bytes != DEFAULT_PAYLOAD_BYTES:
            unit = next(unit for unit, size in UNITS.items() if self.payload_bytes % size == 0)
            words.append(f"{self.payload_bytes // UNITS[unit]} {unit}")
        if self.payload_kind != "text":
            words.append(self.payload_kind)
        return " ".join(words)

    @property
    def workload(self) -> Workload:
        return WORK[NAME.fullmatch(self.work)["work"]]

    @property
    def service(self) -> str:
        return NAME.fullmatch(self.work)["service"] or "native"

    def driver_options(self, seconds: float, warmup: float) -> dict:
        name = NAME.fullmatch(self.work)
        options = self.workload.options | {
            "seconds": seconds,
            "warmup": warmup,
            "protocol": name["protocol"] or "http2",
            "payload": self.payload_bytes,
            "payload_kind": self.payload_kind,
        }
        if self.workload.state_entries:
            options["input"] = self.payload_bytes
        if name["count"]:
            options["steps"] = int(name["count"])
        if options.get("steps", 0) >= LONG_COUNT:
            options |= {
                "requests": max(self.in_flight, LONG_TOTAL_COUNT // options["steps"]),
                "seconds": LONG_SECONDS_MAX,
                "warmup": 0,
            }
        return options


def parse_size(text: str) -> int | None:
    """Reads 64, 64B, 4k, 4KB or 1MiB. All units are powers of 1,024."""
    match = re.fullmatch(r"(\d+) *(?:([km])i?)?b?", text, re.IGNORECASE)
    return int(match[1]) << {"": 0, "k": 10, "m": 20}[(match[2] or "").lower()] if match else None


def parse_cell(text: str) -> Cell:
    def refuse(reason: str) -> argparse.ArgumentTypeError:
        return argparse.ArgumentTypeError(f"'{text}' is not {SYNTAX}: {reason}")

    work, *rest = (word.strip() for word in text.split(":"))
    name = NAME.fullmatch(work)
    if not name or name["work"] not in WORK or (name["work"] in COUNTED) != bool(name["count"]):
        raise refuse(f"the workloads are {NAMES}")
    if WORK[name["work"]].needs_sdk and not name["service"]:
        raise refuse(f"only the SDK's service has {name['work']}; write sdk-{name['work']}")
    if not rest or not rest[0].isdecimal() or not 1 <= int(rest[0]) <= IN_FLIGHT_MAX:
        raise refuse(f"IN_FLIGHT must be a number from 1 to {IN_FLIGHT_MAX}")
    payload = {}
    for word in rest[1:]:
        part, value = ("payload_kind", word) if word in PAYLOAD_KINDS else ("payload_bytes", parse_size(word))
        if value is None:
            raise refuse(f"'{word}' is neither a size such as 64KiB nor one of {', '.join(PAYLOAD_KINDS)}")
        if part in payload:
            raise refuse("give at most one size and one kind")
        payload[part] = value
    if payload and not WORK[name["work"]].has_payload:
        raise refuse(f"{work} has no payload")
    cell = Cell(work, int(rest[0]), **payload)
    if not 1 <= cell.payload_bytes <= PAYLOAD_BYTES_MAX:
        raise refuse(f"SIZE must be from 1 B to {PAYLOAD_BYTES_MAX >> 20} MiB")
    if cell.payload_kind == "random" and name["service"]:
        raise refuse("the SDK's handlers take JSON, and a random payload is binary")
    if cell.workload.state_entries and cell.payload_bytes < DEFAULT_PAYLOAD_BYTES:
        raise refuse(f"the state must have at least {DEFAULT_PAYLOAD_BYTES} bytes")
    return cell


def parse_cells(text: str) -> list[Cell]:
    return [parse_cell(each) for each in text.split(",")]
