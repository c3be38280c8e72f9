"""Run the test suites that are too slow for every commit."""
import argparse
import json
import os
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from parts import PARTS
from run import ROOT, Failure, Part, Run

UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600}


def parse_duration(text: str) -> int:
    match = re.fullmatch(r"([1-9]\d*)([smh])", text)
    if not match:
        raise argparse.ArgumentTypeError(f"'{text}' is not a duration such as 90s, 10m or 2h")
    return int(match[1]) * UNIT_SECONDS[match[2]]


def current_commit() -> str:
    if not (ROOT / ".git").exists():  # `git archive` has written it there.
        return (ROOT / "engine/build_info/archive_commit.txt").read_text().strip()
    return subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def parse_seed(text: str) -> int:
    if text != "commit":
        return int(text)
    return int(current_commit()[:7], 16) + 1


def prepare(part: Part, root: Path) -> None:
    environment = os.environ | {"PRESET": part.preset}
    if part.preset == "asan":  # `./dev check-asan` shares this build, and would compile it all again to add -Werror.
        environment["STRICT"] = "yes"
    for arguments in (["install", *part.packages], ["build", *part.targets]):
        if subprocess.run([root / "dev", *arguments], env=environment, check=False).returncode:
            raise Failure(f"PRESET={part.preset} ./dev {' '.join(arguments)} failed")


def run_part(part: Part, root: Path, budget: int, seed: int) -> bool:
    print(f"\n== nightly {part.name}: budget {budget} s, seed {seed}", flush=True)
    directory = root / "build/nightly" / part.name
    directory.mkdir(parents=True, exist_ok=True)
    try:
        prepare(part, root)
        print(f"running; the logs are in {directory}", flush=True)
        summary = part.function(Run(build=root / "build" / part.preset, directory=directory, seed=seed,
                                    jobs=len(os.sched_getaffinity(0)), deadline=time.monotonic() + budget))
    except (Failure, OSError) as failure:
        print(f"{failure}\n{part.name} FAILED; to repeat: ./dev nightly {part.name} --budget {budget}s --seed {seed}",
              flush=True)
        return False
    print(f"{part.name} passed: {summary}", flush=True)
    return True


def main(argv: Sequence[str], parts: Sequence[Part] = PARTS, root: Path = ROOT) -> int:
    table = "\n".join(f"  {part.name:10}{part.budget:>4}  {part.description}" for part in parts)
    parser = argparse.ArgumentParser(
        prog="./dev nightly", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog=f"parts, with their default budgets:\n{table}\n\nexample:\n  ./dev nightly fuzz --budget 10m")
    parser.add_argument("parts", nargs="*", metavar="PART", help="the parts to run (default: all)")
    parser.add_argument("--budget", type=parse_duration, metavar="DURATION",
                        help="the time for each part, not counting its build: 90s, 10m, 2h")
    parser.add_argument("--seed", type=parse_seed, default=random.randrange(1, 2**31), metavar="N|commit",
                        help="repeat the random choices of an earlier run, or derive them from the commit "
                             "(default: a new seed)")
    parser.add_argument("--list", action="store_true", help="only print the names of the parts, as a JSON array")
    arguments = parser.parse_args(argv)
    if arguments.list:
        print(json.dumps([part.name for part in parts]))
        return 0
    by_name = {part.name: part for part in parts}
    for name in arguments.parts:
        if name not in by_name:
            parser.error(f"unknown part '{name}'; the parts are {', '.join(by_name)}")
    if not 0 < arguments.seed < 2**31:
        parser.error(f"--seed is {arguments.seed}, but must be between 1 and {2**31 - 1}")
    results = [run_part(part, root, arguments.budget or parse_duration(part.budget), arguments.seed)
               for part in [by_name[name] for name in arguments.parts] or parts]
    print(f"\n{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    # Exit by exception, so that Run.execute stops the commands that are running.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    sys.exit(main(sys.argv[1:]))
