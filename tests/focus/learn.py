"""Derives what each rare probe needs from the seeds that reached it, and rewrites the focus table.

Give it the results of `perdure-sim run --json`, those of the current table last. A choice that is left to
chance is uniform. If the seeds that reach a probe crowd into a part of its range, the probe needs that part.
"""
import argparse
import bisect
import collections
import dataclasses
import json
import math
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

TABLE = Path(__file__).resolve().parents[2] / "sim/perdure/focus_table.cpp"
OPENING, CLOSING = 'R"table(\n', ')table"'
POSITIONS = 1000        # sim/framework/world/choices.h
FOCUSED_SHARE = 0.75    # sim/framework/focus.cpp
SHARE_WANTED = 0.03     # of all seeds, which leaves a margin above the 2 % that the report asks for
SHARE_REQUIRED = 0.02
CUTS = sorted({POSITIONS * part / parts for parts in (3, 4, 5, 6, 8, 10) for part in range(parts + 1)} | {40, 80})
# Log-likelihood ratios. Chance alone gives about 8 to the best of a run's 600 choices.
CERTAIN = 12.0
INFLUENTIAL = 20.0      # Some mark needs the range beyond doubt, so less evidence is enough for another.
PLAUSIBLE = 3.0
SAME_HARNESS = ("cluster", "generated")
NEEDS_MAX = 10
PERCENT_MAX = 25        # More would crowd out the other targets, and the variety of the seeds.
RUNS_FOR_AN_ESTIMATE = 12
RUNS_FOR_INFLUENCE = 150


@dataclasses.dataclass(frozen=True, order=True)
class Need:
    choice: str
    low: int
    high: int

    @property
    def width(self) -> float:
        return (self.high - self.low) / POSITIONS


@dataclasses.dataclass
class Target:
    mark: str
    scenario: str
    percent: int = 0
    needs: list[Need] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Run:
    scenario: str
    marks: set[str]
    choices: dict[str, int]


class Evidence:
    """The positions that chance has given to each choice in some runs."""

    def __init__(self, runs: Iterable[Run]) -> None:
        self.positions: dict[str, list[int]] = collections.defaultdict(list)
        for run in runs:
            for choice, position in run.choices.items():
                self.positions[choice].append(position)
        for positions in self.positions.values():
            positions.sort()

    def counts(self, need: Need) -> tuple[int, int]:
        """Of the runs that met the need, and of all that made its choice."""
        positions = self.positions.get(need.choice, [])
        return bisect.bisect_left(positions, need.high) - bisect.bisect_left(positions, need.low), len(positions)

    def support(self, need: Need) -> float:
        """The log-likelihood ratio against a uniform choice; negative if too few runs met the need."""
        met, made = self.counts(need)
        ratio = sum(count * math.log(count / made / expected)
                    for count, expected in ((met, need.width), (made - met, 1 - need.width)) if count > 0)
        return ratio if met > made * need.width else -ratio

    def is_unanimous(self, need: Need) -> bool:
        met, made = self.counts(need)
        return met == made

    def lift(self, need: Need) -> float:
        """How many times as likely the mark is if the need is forced. Few runs count for little."""
        met, made = self.counts(need)
        return (met + 2 * need.width) / (made + 2) / need.width

    def find_needs(self, support_min: float) -> Iterator[Need]:
        for choice, positions in self.positions.items():
            if is_nearly_uniform(positions):
                continue
            ranges = (Need(choice, math.ceil(low), math.floor(high))
                      for low in CUTS for high in CUTS if 0 < high - low < POSITIONS)
            best = max(ranges, key=self.support)
            if self.support(best) >= support_min:
                yield best


def is_nearly_uniform(positions: Sequence[int]) -> bool:
    """Kuiper's test, which spares most choices the search for a range."""
    excess = [index / len(positions) - position / POSITIONS for index, position in enumerate(positions)]
    return (max(excess) - min(excess) + 1 / len(positions)) * math.sqrt(len(positions)) < 1.7


def read_runs(path: Path) -> list[Run]:
    results = (json.loads(line) for line in path.read_text().splitlines())
    return [Run(each["scenario"], set(each["marks"]), each.get("choices", {}))
            for each in results if each["outcome"] == "passed"]


def parse_table(text: str) -> list[Target]:
    table: list[Target] = []
    for line in text.splitlines():
        first, second, third = line.split()
        if line.startswith(" "):
            table[-1].needs.append(Need(first, int(second), int(third)))
        else:
            table.append(Target(first, second, int(third)))
    return table


def format_table(table: Iterable[Target]) -> str:
    return "".join(f"{target.mark} {target.scenario} {target.percent}\n" +
                   "".join(f"  {need.choice} {need.low} {need.high}\n" for need in sorted(target.needs))
                   for target in table)


def share_reaching(mark: str, runs: Sequence[Run]) -> float:
    return sum(mark in run.marks for run in runs) / len(runs) if runs else 0.0


def without_focus_on(mark: str, runs: Sequence[Run]) -> list[Run]:
    return [run for run in runs if "focus." + mark not in run.marks]


def influential_needs(runs: Sequence[Run]) -> set[Need]:
    """Of all marks, since a rare probe mostly needs what some frequent event does."""
    reaching: dict[str, list[Run]] = collections.defaultdict(list)
    for run in runs:
        for mark in run.marks:
            reaching[mark].append(run)
    return {need for mark, own in reaching.items() if len(own) < len(runs) / 2 and not mark.startswith("focus.")
            for need in Evidence(own[:RUNS_FOR_INFLUENCE]).find_needs(INFLUENTIAL)}


def prerequisites(choice: str, runs: Sequence[Run]) -> list[Need]:
    """The needs without which a run never makes that choice, such as the size of a knob that is off."""
    making = [run for run in runs if choice in run.choices]
    if len(making) > 0.9 * len(runs):
        return []
    evidence = Evidence(making)
    return [need for need in evidence.find_needs(INFLUENTIAL) if evidence.is_unanimous(need)]


def choose_needs(mark: str, runs: Sequence[Run], known: Iterable[Need], influential: Iterable[Need]) -> list[Need]:
    evidence = Evidence(run for run in runs if mark in run.marks)
    # A need that is forced leaves little evidence, so it stays until some speaks against it.
    kept = [need for need in known if evidence.lift(need) > 1.1 or evidence.counts(need)[1] < 3]
    certain = sorted(evidence.find_needs(CERTAIN), key=evidence.support, reverse=True)
    plausible = sorted((need for need in sorted(influential)
                        if evidence.support(need) >= PLAUSIBLE and evidence.is_unanimous(need)),
                       key=evidence.support, reverse=True)
    by_choice: dict[str, Need] = {}
    for need in certain + kept + plausible:
        if need.choice in by_choice or len(by_choice) >= NEEDS_MAX:
            continue
        for each in [need, *prerequisites(need.choice, runs)]:
            by_choice.setdefault(each.choice, each)
    return list(by_choice.values())


def estimate_success(target: Target, earlier: Target, runs: Sequence[Run], latest: Sequence[Run]) -> float:
    """The share of the seeds with this focus that will reach the mark."""
    focused = [run for run in latest if run.scenario == target.scenario and "focus." + target.mark in run.marks]
    if len(focused) >= RUNS_FOR_AN_ESTIMATE:
        success, counted = share_reaching(target.mark, focused), {need.choice for need in earlier.needs}
    else:
        success, counted = share_reaching(target.mark, without_focus_on(target.mark, runs)), set()
    evidence = Evidence(run for run in runs if target.mark in run.marks)
    success *= math.prod(evidence.lift(need) for need in target.needs if need.choice not in counted)
    return min(max(success, 0.01), 0.9)


def learn(table: Sequence[Target], runs: Sequence[Run], latest: Sequence[Run]) -> list[Target]:
    by_scenario: dict[str, list[Run]] = collections.defaultdict(list)
    for run in runs:
        by_scenario[run.scenario].append(run)
    influential = {scenario: influential_needs(own) for scenario, own in by_scenario.items()}
    known = {(target.mark, target.scenario): target for target in table}
    learned = []
    for mark in sorted({mark for run in runs for mark in run.marks if mark.startswith("probe.")}):
        missing = SHARE_WANTED - share_reaching(mark, without_focus_on(mark, latest))
        hits = collections.Counter(run.scenario for run in runs if mark in run.marks)
        for scenario, count in hits.most_common():
            if missing <= 0 or count < 2:
                break
            own, earlier = by_scenario[scenario], known.get((mark, scenario), Target(mark, scenario))
            # These two run on the same harness, so each has evidence for the other.
            alike = [run for run in runs if run.scenario in SAME_HARNESS] if scenario in SAME_HARNESS else own
            made = {choice for run in own for choice in run.choices}
            needs = choose_needs(mark, alike, earlier.needs, influential[scenario])
            target = Target(mark, scenario, needs=[need for need in needs if need.choice in made])
            gain = estimate_success(target, earlier, own, latest) - share_reaching(mark, without_focus_on(mark, own))
            if not target.needs or gain <= 0:
                continue
            attainable = len(own) / len(runs) * FOCUSED_SHARE * gain
            most = PERCENT_MAX if scenario in SAME_HARNESS else 2 * PERCENT_MAX  # Others have few targets.
            target.percent = min(math.ceil(100 * missing / attainable), most)
            missing -= attainable * target.percent / 100
            learned.append(target)
    return learned


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, nargs="+")
    parser.add_argument("--table", type=Path, default=TABLE)
    arguments = parser.parse_args()
    files = [read_runs(path) for path in arguments.results]
    if not files[-1]:
        parser.error(f"{arguments.results[-1]} has no seed that passed")
    head, _, rest = arguments.table.read_text().partition(OPENING)
    text, _, tail = rest.partition(CLOSING)
    runs = [run for each in files for run in each]
    table = learn(parse_table(text), runs, files[-1])
    arguments.table.write_text(head + OPENING + format_table(table) + CLOSING + tail)
    for mark in sorted({mark for run in runs for mark in run.marks if mark.startswith("probe.")}):
        if (share := share_reaching(mark, files[-1])) < SHARE_REQUIRED:
            print(f"{share:6.2%} {mark}")
    print(f"wrote {len(table)} targets to {arguments.table}")


if __name__ == "__main__":
    main()
