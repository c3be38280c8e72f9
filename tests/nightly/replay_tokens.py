"""Checks that a replay token means the same run in two builds of one commit."""
import json
import re
import time

from run import ROOT, Failure, Run

SEEDS = 100  # one of each place in the default mix


def new_tokens(run: Run, count: int) -> list[tuple[str, int]]:
    """Run one seed that fails and `count` new ones. Return their tokens, each with the exit status of a replay."""
    simulator = run.build / "perdure-sim"
    failing = run.execute("failing", simulator, "run", "--scenario", "journal_answers_before_sync", "--seeds", 1)
    printed = re.search(r"replay (S2-([^-]+)-\S+)", failing.output())
    if printed is None:
        raise failing.failure()
    report = run.directory / "seeds.jsonl"
    run.require("seeds", simulator, "run", "--seed-range", f"{run.seed}:{run.seed + count}", "--jobs", run.jobs,
                "--json", report)
    results = [json.loads(line) for line in report.read_text().splitlines()]
    return [(printed[1], 1)] + [
        (f"S2-{printed[2]}-{result['digest'][:8]}-{result['scenario']}-{result['seed']}", 0) for result in results]


def tokens(run: Run) -> str:
    """Replay runs of the release build in a debug build, which must confirm that they are identical."""
    started = time.monotonic()
    run.require("build", "env", "PRESET=debug", ROOT / "dev", "build", "perdure-sim")
    second = ROOT / "build/debug/perdure-sim"
    wanted = new_tokens(run, SEEDS)
    deadline = run.deadline + time.monotonic() - started  # The budget is for the replays alone.
    replayed = 0
    for token, status in wanted:
        outcome = run.execute("replay", second, "replay", token)
        if outcome.status != status or "this run is identical" not in outcome.output():
            raise Failure(f"the debug build did not repeat {token}\n{outcome.failure()}")
        replayed += 1
        if time.monotonic() > deadline:
            break
    return f"{replayed} of {len(wanted)} tokens"
