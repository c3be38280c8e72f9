"""Tests the banks in examples/: each bug is found within 50 seeds and replays, and each correct version passes."""
import argparse
import pathlib
import subprocess
import sys
import tempfile
import time

import sdks

EXAMPLES = sdks.ROOT / "examples"
BUGS = {"typescript": "check-threw", "python": "journal-mismatch", "go": "deadlock", "java": "journal-mismatch"}


def command_of(language: str, folder: pathlib.Path) -> str:
    if language == "typescript":
        return sdks.node(EXAMPLES / "typescript/bank.ts", folder)
    if language == "java":
        return sdks.java(EXAMPLES / "java", "bank.Main", folder)
    return sdks.python(EXAMPLES / "python/bank.py") if language == "python" else sdks.go(EXAMPLES / "go")


def check_example(simulator: pathlib.Path, language: str, seeds: int, folder: pathlib.Path) -> str:
    def run(status: int, expected: str, *arguments: str) -> str:
        done = subprocess.run([simulator, *arguments], cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode != status or expected not in done.stdout:
            sys.exit(f"{language}: expected exit status {status} and '{expected}' from {arguments}, "
                     f"got {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    command = command_of(language, folder)
    test = ("test", "--client", "Bank/client", "--check", "Bank/check", "--timeout", "5m")
    found = run(1, f"({BUGS[language]})", *test, "--run", f"{command} --bug", "--seeds", "50")
    [recording] = folder.glob("fail-*.json")
    run(1, found[found.index("seed "):found.index("perdure-sim replay")], "replay", recording.name)
    run(0, "the recorded failure did not happen", "replay", recording.name, "--run", command)
    started = time.monotonic()
    run(0, f"\n{seeds} passed, 0 failed", *test, "--run", command, "--seeds", str(seeds))
    return (f"{language}: {BUGS[language]} found and replayed as {recording.name}; "
            f"the correct version passed {seeds} seeds in {time.monotonic() - started:.1f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulator", type=pathlib.Path, help="the path of perdure-sim")
    parser.add_argument("--seeds", type=int, default=500, help="of each correct version (default: 500)")
    parser.add_argument("--only", choices=BUGS, nargs="+", help="test these languages")
    options = parser.parse_args()
    for language in options.only or BUGS:
        with tempfile.TemporaryDirectory(prefix="perdure-example-") as folder:
            print(check_example(options.simulator.resolve(), language, options.seeds, pathlib.Path(folder)), flush=True)


if __name__ == "__main__":
    main()
