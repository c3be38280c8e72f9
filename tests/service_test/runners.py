"""Tests the packages' simulation API in real test runners.

SEEDS in the environment sets how many seeds the correct services must pass.
"""
import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import sdks

sys.path.append(str(sdks.ROOT / "tests/install"))
import source_packages

HERE = pathlib.Path(__file__).resolve().parent
E2E = sdks.ROOT / "tests/e2e"
VITEST = "vitest@5.1.2"
NODE_TESTS = ("environment.test.mjs", "simulate.test.mjs", "time.test.mjs", "verdicts.test.mjs")
PYTHON_TESTS = ("simulate_test.py", "time_test.py", "verdicts_test.py")
BUSY_PROCESSES = 8
ROUNDS_AT_ONCE = 2


def command_of(runner, project, only):
    """`only` is the start of the names of the test files."""
    if runner == "go":
        program = project / "go.test"
        subprocess.run([*sdks.GO, "-C", sdks.ROOT / "tests/sdks/go", "test", "-c", "-o", program], check=True)
        return [program, "-test.run", f"(?i)^Test{only.removesuffix('s')}"]
    files = [name for name in (PYTHON_TESTS if runner == "pytest" else NODE_TESTS) if name.startswith(only)]
    if runner == "pytest":
        return [sdks.prepare("python")[0], "-m", "pytest", "-q", "--durations=3", *files]
    subprocess.run([E2E / "install"], check=True)
    source_packages.link_node_modules(project, E2E)
    if runner == "node":
        # The tests mostly wait.
        return ["node", "--test", "--test-reporter=spec", "--test-concurrency=4", "--test-force-exit", *files]
    installed = sdks.BUILT / "vitest"
    subprocess.run(["npm", "install", "--silent", "--ignore-scripts", "--prefix", installed, VITEST], check=True)
    source_packages.link_node_modules(project, installed)
    return ["node", "node_modules/vitest/vitest.mjs", "run", "--testTimeout=0", *files]


@contextlib.contextmanager
def busy_machine():
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: pass"
    processes = [subprocess.Popen([sys.executable, "-c", spin]) for _ in range(BUSY_PROCESSES)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def count_failed_rounds(commands, rounds):
    def fails(job):
        project, command = job
        done = subprocess.run(command, cwd=project, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        print(f"{project.name}: passed" if done.returncode == 0 else done.stdout, flush=True)
        return done.returncode != 0

    with busy_machine(), concurrent.futures.ThreadPoolExecutor(ROUNDS_AT_ONCE * len(commands)) as pool:
        return sum(pool.map(fails, list(commands.items()) * rounds))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the folder of perdure and perdure-sim")
    parser.add_argument("runners", nargs="+", choices=("node", "vitest", "pytest", "go"))
    parser.add_argument("--only", default="", help="run the test files whose names start with this")
    parser.add_argument("--busy", type=int, metavar="ROUNDS", help="repeat them beside eight busy processes")
    options = parser.parse_args()
    build = options.build.resolve()
    os.environ["PATH"] = f"{build}:{os.environ['PATH']}"
    os.environ.setdefault("SEEDS", "3")
    with tempfile.TemporaryDirectory(prefix="perdure-runner-") as folder:
        commands = {}
        for runner in options.runners:
            project = shutil.copytree(HERE / "runners", pathlib.Path(folder, runner))
            source_packages.install(project, build)
            commands[project] = command_of(runner, project, options.only)
        if options.busy:
            failed = count_failed_rounds(commands, options.busy)
            print(f"{failed} of {options.busy * len(commands)} rounds failed")
            sys.exit(1 if failed else 0)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda project: subprocess.run(commands[project], cwd=project, check=True), commands))


if __name__ == "__main__":
    main()
