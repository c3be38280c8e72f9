"""Decide what `./dev test ARGS` installs, builds and runs: select_tests.py BUILD_DIR [ARGS]

It prints assignments for bash. The build directory is configured, but need not be built.
"""
import argparse
import json
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# The patterns match the start of a test's name. ctest allows nine pairs of parentheses in one.
EVERYDAY = ("^(tests/|gate/(layers|headers|symbols|plants)|docs/pages|scenarios/(cluster|invocation)/"
            "|e2e/(features|management|query|registration)$|command_line/client|cluster/cluster$)")
NOT_EVERYDAY = "^tests/(sim|framework|service_test|fuzz)/"
ADDED_BY_ALL = [
    "the other scenario files, the simulator's tests of itself, and the fuzz corpora",
    "the other tests of real servers and clusters, with the Python and Go SDKs, Kafka and Ceph's S3",
    "perdure dev, perdure-sim test, and the packages for test runners",
    "backups, migrations, and the data and programs of earlier releases",
    "the installed packages, the manual's examples, and the slower checks of the tree",
]
# What tests use besides the programs in their commands: tools that ./dev installs, and targets.
TOOLS = {
    "s3": r"s3/|backup/disaster|migration/repartition",
    "typescript": r"e2e/(?!sdk)|service_test/|docs/examples|command_line/dev|install/test_servers",
    "python": r"e2e/sdk_python|service_test/|docs/examples|command_line/dev",
    "go": r"e2e/sdk_go|service_test/(runners|examples)",
}
TARGETS = {
    "perdure perdure-sim": r"docs/(pages|examples)|service_test/(runners|upgrade)|install/test_servers",
    "example_counter": r"install/test_servers",
    "all": r"compat/examples|docs/(own_system|existing_code)|install/(own_simulation|mistakes|debian_package)"
           r"|gate/registered",
}


def unit_test_names(folder: str) -> list[str]:
    """Read the names from the source, because GoogleTest lists them only after the build."""
    source = "".join(path.read_text() for path in sorted((ROOT / folder).glob("*")) if path.suffix in (".cpp", ".h"))
    instances = set(re.findall(r"\bINSTANTIATE_TEST_SUITE_P\(\s*(\w+)", source))
    names = []
    for macro, suite, name in re.findall(r"\b(TEST|TEST_[FP]|RC_GTEST_PROP)\(\s*(\w+),\s*(\w+)", source):
        forms = [f"{instance}/{suite}.{name}/0" for instance in instances] if macro == "TEST_P" else [f"{suite}.{name}"]
        names += [f"{folder}/{form}" for form in forms]
    return names


def declarations(directory: Path) -> str:
    """Return the tests in and below a build directory. ctest hides a command whose program is not built yet."""
    def unit_tests(include: re.Match[str]) -> str:
        # Every included file comes from gtest_discover_tests. If CMake changes its form, this must fail.
        discovery = Path(include[1].replace("_include.cmake", "_discovery.cmake")).read_text()
        settings = dict(re.findall(r"(\w+) \[==\[(.*?)]==]", discovery))
        program, names = settings["TEST_EXECUTABLE"], unit_test_names(settings["TEST_PREFIX"].rstrip("/"))
        if (discovered := Path(settings["CTEST_FILE"])).exists():  # Only it has the names of parameters.
            names += re.findall(r"add_test\(\W*(tests/[^\]\s]+)", discovered.read_text())
        return "".join(f'add_test([=[{name}]=] true "{program}")\n' for name in names)

    text = (directory / "CTestTestfile.cmake").read_text()
    text = re.sub(r"(?m)^(add_test\(\S+) ", r"\1 true ", text)
    text = re.sub(r'(?m)^include\("(.+)"\)', unit_tests, text)
    return re.sub(r'(?m)^subdirs\("(.+)"\)', lambda inner: declarations(directory / inner[1]), text)


def matching_tests(build: Path, filters: list[str]) -> dict[str, list[str]]:
    """Return the command of each test that ctest selects."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text(declarations(build))
        listing = subprocess.check_output(["ctest", "--show-only=json-v1", *filters], cwd=folder, text=True)
    if not listing.startswith("{"):
        sys.exit(f"./dev test: {shlex.join(filters)}: {listing.partition('{')[0].strip()}")
    return {test["name"]: test["command"] for test in json.loads(listing)["tests"]}


def needed(table: dict[str, str], tests: dict[str, list[str]]) -> set[str]:
    return {word for words, pattern in table.items() if any(re.match(pattern, name) for name in tests)
            for word in words.split()}


def targets_of(build: Path, tests: dict[str, list[str]]) -> list[str]:
    rules = subprocess.check_output(["ninja", "-t", "targets", "all"], cwd=build, text=True)
    linked = {(build / output).resolve(): output for output in re.findall(r"(?m)^(.+): \w+_LINKER_", rules)}
    paths = {Path(word).resolve() for command in tests.values() for word in command if word.startswith("/")}
    targets = needed(TARGETS, tests) | {linked[path] for path in paths & linked.keys()}
    return ["all"] if "all" in targets else sorted(targets)


def plan(build: Path, arguments: list[str]) -> dict[str, list[str]]:
    parser = argparse.ArgumentParser(prog="./dev test", add_help=False, allow_abbrev=False)
    parser.add_argument("--all", action="store_true")
    for flags in (("-R", "--tests-regex"), ("-E", "--exclude-regex"), ("-L", "--label-regex"),
                  ("-LE", "--label-exclude")):
        parser.add_argument(*flags, action="append", default=[], metavar="REGEX")
    given, others = parser.parse_known_args(arguments)
    if others and not others[0].startswith("-"):  # ctest would ignore it, and run everything.
        parser.error(f"unexpected '{others[0]}'; to select tests, write -R {others[0]}")
    known = re.findall(r"--[\w-]+", subprocess.check_output(["ctest", "--help"], text=True))
    if unknown := [word for word in others if word.startswith("--") and word.partition("=")[0] not in known]:
        parser.error(f"neither ./dev test nor ctest has the flag {unknown[0]}")
    selects_by_number = not {"-I", "--tests-information", "--rerun-failed"}.isdisjoint(others)
    is_everyday = not (given.all or given.tests_regex or given.label_regex or selects_by_number)
    if is_everyday:
        given.tests_regex.append(EVERYDAY)
        given.exclude_regex.append(NOT_EVERYDAY)

    # A program of unit tests that is not selected is not built, which ctest would show as a failing test.
    filters = ["-E", "|".join([*given.exclude_regex, "_NOT_BUILT$"])]
    filters += ["-R", "|".join(given.tests_regex)] if given.tests_regex else []
    for flag, patterns in (("-L", given.label_regex), ("-LE", given.label_exclude)):
        filters += [word for pattern in patterns for word in (flag, pattern)]
    tests = matching_tests(build, filters)
    if not tests:
        sys.exit(f"./dev test: no test matches {shlex.join(arguments)}")
    return {"targets": targets_of(build, tests), "tools": sorted(needed(TOOLS, tests)),
            "ctest_arguments": filters + others, "omitted": ADDED_BY_ALL if is_everyday else []}


if __name__ == "__main__":
    for variable, values in plan(Path(sys.argv[1]), sys.argv[2:]).items():
        print(f"{variable}=({shlex.join(values)})")
