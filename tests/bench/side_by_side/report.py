"""The cells of docs/benchmarks.md, and their results as Markdown tables."""

import statistics
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import sleepers
from cells import Cell, parse_cell
from tables import DISTURBED, first_problem, problems

SERVERS = ("reference", "perdure")
SDK_WARMUP_SECONDS = 3.0  # Node.js compiles the SDK as it runs.
LARGE_PAYLOAD_BYTES = 1024


@dataclass(frozen=True)
class Section:
    title: str
    labels: dict[str, str]  # by cell
    seconds: float = 3.0
    rounds: int = 1
    in_chart: bool = False
    has_tails: bool = False

    def runs(self) -> Iterator[tuple[str, Cell, str]]:
        """The servers take turns within a cell, so that drift of the machine affects both."""
        for number in range(self.rounds):
            for position, text in enumerate(self.labels):
                for server in SERVERS[::-1] if (number + position) % 2 else SERVERS:
                    yield text, parse_cell(text), server


SECTIONS = (
    Section(
        "Throughput",
        {
            "echo:256": "Echo, 64 B",
            "echo-scoped:256": "Echo in 32 scopes",
            "add:256": "Add to a counter",
            "steps10:64": "Ten steps",
            "chain:64": "Call another handler",
            "echo:64:4KiB": "Echo, 4 KiB",
            "echo:64:64KiB": "Echo, 64 KiB",
            "echo:8:1MiB": "Echo, 1 MiB",
        },
        seconds=4.0,
        rounds=2,
        in_chart=True,
    ),
    Section(
        "Kinds of payload",
        {
            "echo:64:64KiB:random": "Echo, 64 KiB, incompressible",
            "echo:64:64KiB:repeat": "Echo, 64 KiB, very compressible",
            "echo:8:1MiB:random": "Echo, 1 MiB, incompressible",
            "echo:8:1MiB:repeat": "Echo, 1 MiB, very compressible",
        },
    ),
    Section("Latency", {"echo:1": "Echo, 64 B", "steps3:1": "Three steps"}, seconds=8.0, has_tails=True),
    Section(
        "What users run",
        {
            "sdk-echo:64": "TypeScript SDK: echo",
            "sdk-steps3:64": "TypeScript SDK: three steps",
            "http1-echo:64": "HTTP/1.1 clients",
            "state:8:1MiB": "Objects with 1 MiB of state",
            "steps10000:1": "A journal of 10,000 steps",
            "hot-key:64": "One hot key",
        },
        in_chart=True,
    ),
    Section(
        "Other workloads",
        {
            "echo-idem:256": "Echo with an idempotency key",
            "send:256": "One-way send, until accepted",
            "http1-close-echo:64": "A connection per request",
            "sleep:256": "Sleep for 10 ms",
            "fanout1000:4": "1,000 parallel calls",
            "state-keys:8:1MiB": "Objects with 10,000 state keys",
            "state-rewrite:8:1MiB": "Read and write 1 MiB of state",
            "sdk-workflow:64": "TypeScript SDK: workflow",
            "sdk-awakeable:64": "TypeScript SDK: awakeable",
            "sdk-rr-steps3:64": "TypeScript SDK: three steps, request-response",
        },
    ),
)


def number(value: float) -> str:
    """At least three significant digits."""
    return f"{value:,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2 if value >= 0.9995 else 3}f}"


@dataclass(frozen=True)
class Row:
    label: str
    cell: Cell
    runs: dict[str, list[dict]]  # by server

    def median(self, server: str, field: str) -> float:
        return statistics.median(run[field] for run in self.runs[server])

    def both(self, field: str, scale: float = 1) -> str:
        return " / ".join(number(self.median(server, field) * scale) for server in SERVERS)

    def ratio(self) -> float:
        return quotient(self.median("perdure", "rps"), self.median("reference", "rps"))

    def ratio_with_range(self) -> str:
        each = [quotient(new["rps"], old["rps"]) for old, new in zip(*self.runs.values(), strict=False)]
        return f"{self.ratio():.1f}" + (f" ({min(each):.1f}–{max(each):.1f})" if len(each) > 1 else "")

    def tail_ratios(self) -> str:
        return " / ".join(
            f"{quotient(self.median(server, 'p999'), self.median(server, 'p50')):.1f}" for server in SERVERS
        )

    def disk_bytes(self) -> str:
        is_large = self.cell.payload_bytes >= LARGE_PAYLOAD_BYTES and not self.cell.workload.state_entries
        return self.both("written_per_byte") if is_large else ""


def quotient(dividend: float, divisor: float) -> float:
    return dividend / divisor if divisor else float("nan")


def rows_of(section: Section, results: dict) -> list[Row]:
    """Those that both servers have finished."""
    rows = (
        Row(
            label,
            parse_cell(text),
            {
                server: [run for run in results["runs"] if (run["cell"], run["server"]) == (text, server)]
                for server in SERVERS
            },
        )
        for text, label in section.labels.items()
    )
    return [row for row in rows if all(row.runs.values())]


def table(section: Section, rows: list[Row]) -> Iterator[str]:
    columns: dict[str, Callable[[Row], str]] = {
        "Workload": lambda row: row.label,
        "In flight": lambda row: str(row.cell.in_flight),
        "Requests/s": lambda row: row.both("rps"),
        "Ratio": Row.ratio_with_range,
        "p50 ms": lambda row: row.both("p50"),
        "p99 ms": lambda row: row.both("p99"),
        "p99.9 ms": lambda row: row.both("p999"),
        "p99.9 ÷ p50": Row.tail_ratios if section.has_tails else lambda _: "",
        "CPU µs per request": lambda row: row.both("cpu_s_per_1k", 1000),
        "Disk bytes per request byte": Row.disk_bytes,
        "Peak RSS MB": lambda row: row.both("peak_mb"),
    }
    columns = {title: text for title, text in columns.items() if any(map(text, rows))}
    yield "| " + " | ".join(columns) + " |"
    yield "|---" * len(columns) + "|"
    for row in rows:
        yield "| " + " | ".join(text(row) or "–" for text in columns.values()) + " |"


def failures(results: dict) -> list[str]:
    return [
        f"{run['server']}, `{run['cell']}`: {problems(run)} errors, "
        f"{run['measured']} responses measured. {first_problem(run)}"
        for run in results["runs"]
        if problems(run) or not run["ok_total" if results["short"] else "measured"]
    ]


def markdown(results: dict) -> str:
    versions = results["versions"]
    lines = [
        f"Each cell shows `{versions['reference']}`, then `{versions['perdure']}`. Machine: {results['machine']}.",
        "",
    ]
    if results["short"]:
        lines += ["This was a short trial run. Do not quote its figures.", ""]
    for section in SECTIONS:
        if rows := rows_of(section, results):
            rounds = f"The median of {section.rounds} rounds" if section.rounds > 1 else "One round"
            method = [] if results["short"] else [f"{rounds} of {section.seconds:g} s.", ""]
            lines += [f"### {section.title}", "", *method, *table(section, rows), ""]
    if results.get("sleepers"):
        lines += ["### Suspended invocations", "", *sleepers.table(results["sleepers"]), ""]
    failed = failures(results)
    lines += (
        ["These measurements failed:", "", *(f"- {each}" for each in failed), ""]
        if failed
        else ["Every response was correct.", ""]
    )
    if disturbed := [f"`{run['cell']}` ({run['server']})" for run in results["runs"] if run["other_cores"] > DISTURBED]:
        lines += [
            f"Other processes used more than {DISTURBED} cores during: {', '.join(dict.fromkeys(disturbed))}.",
            "",
        ]
    return "\n".join(lines)
