"""Runs CI's tests against the mutants that the seeds have missed, and adds the outcome to the results.

It links the build's programs again with the objects that `perdure-sim mutate --work WORK` has compiled. One run
of the tests then shows which mutants each executes. A mutant gets only those tests, the quickest first.
"""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SURVEY = 2**32 - 1  # in place of a mutant's number, as in sim/tools/mutation/survey.h
RUNTIME = """#include <atomic>
#include <cstdio>
#include <cstdlib>
namespace planted {
Counters& counters() { static thread_local Counters own; return own; }
std::uint32_t active() {
  static const char* const text = std::getenv("PERDURE_PLANT");
  static const std::uint32_t number = text == nullptr ? 0 : std::strtoul(text, nullptr, 10);
  return number;
}
void report_to_survey(std::uint32_t mutant) {
  static std::atomic<bool> is_reported[1 << 16];
  if (is_reported[mutant].exchange(true)) return;
  if (std::FILE* file = std::fopen(std::getenv("PERDURE_PLANT_SURVEY"), "a")) {
    std::fprintf(file, "%u\\n", mutant);
    std::fclose(file);
  }
}
}
"""


@dataclasses.dataclass
class Test:
    name: str
    command: list[str]
    directory: str
    environment: dict[str, str]
    seconds: float = 0.0
    executes: frozenset[int] = frozenset()

    def passes(self, mutant: int, timeout: float, **environment: str) -> bool:
        with subprocess.Popen(self.command, cwd=self.directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              env=os.environ | self.environment | environment | {"PERDURE_PLANT": str(mutant)},
                              start_new_session=True) as process:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(timeout)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        return process.returncode == 0


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def list_tests(build: Path, pattern: str) -> list[Test]:
    tests = []
    for test in json.loads(output_of("ctest", "--test-dir", build, "--show-only=json-v1", "-R", pattern))["tests"]:
        properties = {each["name"]: each["value"] for each in test["properties"]}
        environment = dict(each.split("=", 1) for each in properties.get("ENVIRONMENT", []))
        tests.append(Test(test["name"], test["command"], properties["WORKING_DIRECTORY"], environment))
    return tests


def link_programs(source: Path, build: Path, work: Path, wanted: set[str]) -> dict[str, str]:
    """Returns the mutated copy of each wanted program that has mutated code, by the path of the original."""
    folder = work / "tests"
    folder.mkdir(exist_ok=True)
    steps = json.loads(output_of("ninja", "-C", build, "-t", "compdb"))
    mutated = {}
    for step in steps:
        ours = work / "batch/objects" / f"{os.path.relpath(step['file'], source)}.o"
        if step["output"].endswith(".o") and ours.exists():
            mutated[step["output"]] = str(ours)
    runtime = folder / "runtime.o"
    subprocess.run(["c++", "-std=c++20", "-O1", "-include", work / "runtime/planted.h", "-x", "c++", "-c", "-",
                    "-o", runtime], input=RUNTIME, text=True, check=True)
    programs = {}
    for step in sorted(steps, key=lambda step: not step["output"].endswith(".a")):
        output, words = step["output"], step["command"].split()
        is_archive = output.endswith(".a")
        if not (is_archive or str(build / output) in wanted) or mutated.keys().isdisjoint(words):
            continue
        ours = folder / output
        ours.parent.mkdir(parents=True, exist_ok=True)
        (mutated if is_archive else programs)[output if is_archive else str(build / output)] = str(ours)
        instead = mutated if is_archive else mutated | {output: f"{ours} {runtime}"}
        subprocess.run(["sh", "-c", " ".join(instead.get(word, word) for word in words)], cwd=build, check=True)
    return programs


def survey(test: Test) -> None:
    with tempfile.NamedTemporaryFile("r") as executed:
        start = time.monotonic()
        if test.passes(SURVEY, 900, PERDURE_PLANT_SURVEY=executed.name):
            test.seconds, test.executes = time.monotonic() - start, frozenset(map(int, executed))
        else:
            print(f"{test.name} is left out: it does not pass without a mutant", flush=True)


def first_failure(mutant: int, tests: Iterable[Test], seconds: float) -> tuple[str | None, int]:
    """Returns the test that fails or no longer ends, and how many of them did not fit into the time."""
    chosen = sorted((test for test in tests if mutant in test.executes), key=lambda test: test.seconds)
    for done, test in enumerate(chosen):
        if (seconds := seconds - test.seconds) < 0:
            return None, len(chosen) - done
        if not test.passes(mutant, 10 + 5 * test.seconds):
            return test.name, 0
    return None, 0


def main(words: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, help="the file of `perdure-sim mutate --json`")
    parser.add_argument("--work", type=Path, required=True, help="that run's --work, which no other run has used")
    parser.add_argument("--source", type=Path, default=ROOT)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release", help="with all tests built")
    parser.add_argument("--only", type=lambda text: text.split(","), metavar="ID,...", help="in place of those missed")
    parser.add_argument("--tests", default=".", metavar="REGEX", help="as for ctest -R")
    parser.add_argument("--seconds", type=float, default=120, help="of tests for each mutant")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args(words)
    run = json.loads(arguments.results.read_text())
    mutants = [each for each in run["plants"]
               if (each["id"] in arguments.only if arguments.only else each["verdict"] == "missed")]
    if unknown := set(arguments.only or ()) - {each["id"] for each in mutants}:
        parser.error(f"--only: {arguments.results} has no mutant {', '.join(sorted(unknown))}")
    for each in mutants:
        if each["number"] == 0:
            print(f"{each['id']} is left out: it has a binary of its own")
    mutants = [each for each in mutants if each["number"] != 0]

    build = arguments.build.resolve()
    tests = list_tests(build, arguments.tests)
    programs = link_programs(arguments.source.resolve(), build, arguments.work.resolve(),
                             {word for test in tests for word in test.command})
    tests = [dataclasses.replace(test, command=[programs.get(word, word) for word in test.command])
             for test in tests if not programs.keys().isdisjoint(test.command)]
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        list(pool.map(survey, tests))
        outcomes = pool.map(lambda each: first_failure(each["number"], tests, arguments.seconds), mutants)
        for each, (failed, not_run) in zip(mutants, outcomes, strict=True):
            each["test"], each["tests_not_run"] = failed, not_run
            print(each["id"], f"fails {failed}" if failed else f"survives; {not_run} tests were not run", flush=True)
    arguments.results.write_text(json.dumps(run, indent=1) + "\n")


if __name__ == "__main__":
    main(sys.argv[1:])
