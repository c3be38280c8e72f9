"""Measures which lines, trace events and probes of the engine the default seeds reach."""
import collections
import json
import re
import subprocess
from pathlib import Path

from run import ROOT, Failure, Run

SEEDS = 400          # those of CI
PROBE_SEEDS = 6000
# The default seeds hardly ever reach these probes. CI does, with the files in scenarios that name them.
REACHED_BY_REGRESSIONS = ("probe.backup.rebuild_lacks_space",
                          "probe.backup.trimmed_records_were_archived", "probe.node.neighbour_of_backlog_admitted",
                          "probe.replica.damage_repaired_during_move", "probe.replica.slow_bucket_left_for_replica",
                          "probe.replica.tables_still_closing", "probe.replica.trim_point_from_other_node",
                          "probe.rocks.compaction_widened", "probe.wal.head_repaired")
# The least percentage of the cluster seeds that must really evaluate each property.
PROPERTY_PERCENTS = {"true_time": 10, "its_word": 40, "no_harm": 45, "not_silent": 40, "back_to_normal": 70,
                     "resources_returned": 25}
EVENT = re.compile(r'\bevent\(\s*[^";]*"([a-z_]+\.[a-z_.]+)"')

Counts = dict[str, dict[int, int]]  # executions, by file and line


def read_counts(objects: Path) -> Counts:
    counts: Counts = collections.defaultdict(lambda: collections.defaultdict(int))
    for notes in objects.rglob("*.gcno"):
        report = subprocess.run(["gcov", "--json-format", "--stdout", notes], check=True, capture_output=True).stdout
        for source in json.loads(report)["files"]:
            path = Path(source["file"])
            if path.is_relative_to(ROOT / "engine") and path.suffix == ".cpp":
                for line in source["lines"]:
                    counts[str(path.relative_to(ROOT))][line["line_number"]] += line["count"]
    return counts


def lines_by_module(counts: Counts, missed: Path) -> list[str]:
    """Return a row for each module, and write the lines that never ran to `missed`."""
    modules: dict[str, list[bool]] = collections.defaultdict(list)
    with missed.open("w") as listing:
        for file in sorted(counts):
            text = (ROOT / file).read_text().splitlines()
            for number, count in sorted(counts[file].items()):
                code = text[number - 1].strip()
                if not code.strip("});"):  # gcov puts the cleanup for exceptions here
                    continue
                modules[file.split("/")[1]].append(count > 0)
                if count == 0:
                    print(f"{file}:{number}: {code}", file=listing)
    return [f"{name:12}{100 * sum(ran) // len(ran):3} % of {len(ran)} lines" for name, ran in modules.items()]


def silent_events(results: Path) -> list[str]:
    marks = {mark for line in results.read_text().splitlines() for mark in json.loads(line)["marks"]}
    return sorted({name for path in ROOT.glob("engine/**/*.cpp") for name in EVENT.findall(path.read_text())} - marks)


def coverage(run: Run) -> str:
    """Report the engine's line coverage under CI's seeds, by module, and the trace events that never fire."""
    objects = run.build / "CMakeFiles/perdure-sim-coverage.dir"
    for counters in objects.rglob("*.gcda"):
        counters.unlink()
    results, missed = run.directory / "seeds.jsonl", run.directory / "missed-lines.log"
    output = run.require("seeds", run.build / "perdure-sim-coverage", "run", "--seeds", SEEDS, "--jobs", run.jobs,
                         "--rerun-one-in", 0, "--time-budget", f"{max(1, round(run.seconds_left()))}s",
                         "--json", results)
    return "\n  ".join([output.splitlines()[-1], *lines_by_module(read_counts(objects), missed),
                        f"lines that never ran: {missed}",
                        f"events that never fired: {' '.join(silent_events(results))}"])


def require_property_shares(report: str) -> None:
    found = re.findall(r"^property\.(\w+): evaluated in (\d+) of (\d+) seeds$", report, re.MULTILINE)
    percents = {name: 100 * int(evaluated) // int(seeds) for name, evaluated, seeds in found}
    for name, least in PROPERTY_PERCENTS.items():
        if percents.get(name, 0) < least:
            raise Failure(f"only {percents.get(name, 0)} % of the seeds evaluated {name}, instead of {least} %")


def probes(run: Run) -> str:
    """Run 6,000 new seeds, once, and fail if none reaches some probe, or too few evaluate some property."""
    results, first = run.directory / "seeds.jsonl", run.seed * 1000
    simulator = run.build / "perdure-sim"
    require_property_shares(run.require("seeds", simulator, "run", "--seed-range", f"{first}:{first + PROBE_SEEDS}",
                                        "--jobs", run.jobs, "--json", results))
    outcome = run.execute("probes", simulator, "coverage", "--probes", results)
    report = outcome.output()
    missed = set(re.findall(r"^never reached: (.+)$", report, re.MULTILINE))
    if outcome.status != 0 and not (missed and missed <= set(REACHED_BY_REGRESSIONS)):
        raise outcome.failure()
    return f"{report.count(' probe.') - len(missed)} probes reached by {PROBE_SEEDS} seeds, starting at {first}"
