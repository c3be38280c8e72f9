"""The workloads, and the cells that name a workload with its concurrency and payload."""
import argparse
import re
from dataclasses import dataclass

WORK = {  # the driver's scenario and its options
    "echo": ("echo", {}),
    "echo-idem": ("echo", {"idempotency": True}),
    "add": ("add", {"verify": True}),
    "steps3": ("steps", {"steps": 3}),
    "steps10": ("steps", {"steps": 10}),
    "chain": ("chain", {}),
    "send": ("send", {}),
}
WITH_PAYLOAD = ("echo", "chain", "send")  # scenarios
PAYLOAD_KINDS = ("text", "random", "repeat")
SYNTAX = "WORKLOAD:IN_FLIGHT[:SIZE][:KIND]"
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
    def scenario(self) -> str:
        return WORK[self.work][0]

    @property
    def driver_options(self) -> dict:
        return WORK[self.work][1] | {"payload": self.payload_bytes, "payload_kind": self.payload_kind}


def parse_size(text: str) -> int | None:
    """Reads 64, 64B, 4k, 4KB or 1MiB. All units are powers of 1,024."""
    match = re.fullmatch(r"(\d+) *(?:([km])i?)?b?", text, re.IGNORECASE)
    return int(match[1]) << {"": 0, "k": 10, "m": 20}[(match[2] or "").lower()] if match else None


def parse_cell(text: str) -> Cell:
    def refuse(reason: str) -> argparse.ArgumentTypeError:
        return argparse.ArgumentTypeError(f"'{text}' is not {SYNTAX}: {reason}")

    work, *rest = (word.strip() for word in text.split(":"))
    if work not in WORK:
        raise refuse(f"the workloads are {', '.join(WORK)}")
    if not rest or not rest[0].isdecimal() or not 1 <= int(rest[0]) <= IN_FLIGHT_MAX:
        raise refuse(f"IN_FLIGHT must be a number from 1 to {IN_FLIGHT_MAX}")
    payload = {}
    for word in rest[1:]:
        field, value = ("payload_kind", word) if word in PAYLOAD_KINDS else ("payload_bytes", parse_size(word))
        if value is None:
            raise refuse(f"'{word}' is neither a size such as 64KiB nor one of {', '.join(PAYLOAD_KINDS)}")
        if field in payload:
            raise refuse("give at most one size and one kind")
        payload[field] = value
    if payload and WORK[work][0] not in WITH_PAYLOAD:
        raise refuse(f"{work} has no payload")
    cell = Cell(work, int(rest[0]), **payload)
    if not 1 <= cell.payload_bytes <= PAYLOAD_BYTES_MAX:
        raise refuse(f"SIZE must be from 1 B to {PAYLOAD_BYTES_MAX >> 20} MiB")
    return cell


def parse_cells(text: str) -> list[Cell]:
    return [parse_cell(each) for each in text.split(",")]
