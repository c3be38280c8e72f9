"""What was measured, as Markdown: medians over the rounds, and the range that they lie in."""
import math
import statistics
from collections.abc import Iterator

DISTURBED = 0.3  # cores that others used meanwhile


def spread(values, digits=0):
    low, middle, high = min(values), statistics.median(values), max(values)
    if len(values) == 1:
        return f"{middle:,.{digits}f}"
    return f"{middle:,.{digits}f} ({low:,.{digits}f}–{high:,.{digits}f})"


def problems(cell):
    """Errors, and answers that cannot be."""
    return sum(cell[name] for name in ("errors", "wrong", "unfinished", "permutation_bad_keys", "readback_bad"))


def first_problem(cell: dict) -> str:
    return cell["first_error"] or (f"{cell['unfinished']} requests were unfinished at the end" if cell["unfinished"] else "")


def progress(server: str, cell: dict) -> str:
    """One line about a cell that has just been measured."""
    return (f"  {server:9} {cell['work']:18} {cell['concurrency']:>4} {cell['rps']:9.2f}/s  p50 {cell['p50']:.2f}  "
            f"p99 {cell['p99']:.2f}  p99.9 {cell['p999']:.2f} ms  CPU {cell['cpu_s_per_1k'] * 1000:.1f} µs "
            f"(harness {cell['harness_cpu_s_per_1k'] * 1000:.1f})  disk {cell['written_per_byte']:.2f} B/B  "
            f"peak {cell['peak_mb']:.0f} MB  other cores {cell['other_cores']:.1f}  errors {problems(cell)} {first_problem(cell)}")


def of_servers(rounds):
    """Those that were started and measured at rest."""
    columns = {"healthy after ms": "healthy_ms", "first response after ms": "first_answer_ms",
               "idle CPU %": "idle_cpu_percent", "idle MB": "idle_mb", "threads": "threads", "MB at the end": "end_mb"}
    columns = {title: name for title, name in columns.items() if all(name in each for each in rounds)}
    yield "| server | " + " | ".join(columns) + " |"
    yield "|---" * (len(columns) + 1) + "|"
    for server in dict.fromkeys(each["server"] for each in rounds):
        own = [each for each in rounds if each["server"] == server]
        values = (spread([each[name] for each in own], 2 if "percent" in name else 0) for name in columns.values())
        yield f"| {server} | " + " | ".join(values) + " |"


def of_cells(rounds):
    """By kind of work; the first server is what the others are compared with."""
    yield ("| workload | in flight | server | per second | p50 ms | p99 ms | p99.9 ms | CPU s per 1,000 | peak RSS MB | "
           "disk bytes per request byte | flushes per request | errors |")
    yield "|---" * 12 + "|"
    cells = [cell | {"server": each["server"]} for each in rounds for cell in each["cells"]]
    for work in dict.fromkeys((cell["work"], cell["concurrency"]) for cell in cells):
        base = None
        for server in dict.fromkeys(cell["server"] for cell in cells):
            own = [cell for cell in cells if (cell["work"], cell["concurrency"], cell["server"]) == (*work, server)]
            quiet = [cell for cell in own if cell["other_cores"] <= DISTURBED] or own
            rate = statistics.median(cell["rps"] for cell in quiet)
            base = base or rate
            columns = (("rps", 0 if rate >= 100 else 2), ("p50", 2), ("p99", 2), ("p999", 2), ("cpu_s_per_1k", 3), ("peak_mb", 0),
                       ("written_per_byte", 2), ("flushes_each", 2))
            rps, *others = (spread([cell.get(name, math.nan) for cell in quiet], digits) for name, digits in columns)
            yield (f"| {work[0]} | {work[1]} | {server} | {rps} ×{rate / base if base else math.nan:.1f} | {' | '.join(others)} | "
                   f"{sum(map(problems, own))} |")


def of_changes(rounds: list[dict]) -> Iterator[str]:
    """Compares `perdure` with `baseline` round by round, so that slow drift of the machine cancels out."""
    old, new = ([each for each in rounds if each["server"] == server] for server in ("baseline", "perdure"))
    pairs: dict[tuple[str, int], list[tuple[dict, dict]]] = {}
    for old_round, new_round in zip(old, new, strict=False):  # an interrupted run may lack half a round
        for before, after in zip(old_round["cells"], new_round["cells"], strict=True):
            pairs.setdefault((before["work"], before["concurrency"]), []).append((before, after))
    if not pairs:
        return
    yield "perdure divided by baseline, median (range) over the rounds:\n"
    yield "| workload | in flight | throughput | CPU per request | rounds | rounds disturbed by other load |"
    yield "|---" * 6 + "|"
    for (work, in_flight), cells in pairs.items():
        rate, cpu = (spread([after[name] / before[name] if before[name] else math.nan for before, after in cells], 3)
                     for name in ("rps", "cpu_s_per_1k"))
        disturbed = sum(any(cell["other_cores"] > DISTURBED for cell in pair) for pair in cells)
        yield f"| {work} | {in_flight} | {rate} | {cpu} | {len(cells)} | {disturbed} |"
