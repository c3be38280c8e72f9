"""Build the server of the release artifacts, with link-time and profile-guided optimisation.

    optimize.py        builds build/release/optimized/perdure, unless it is up to date, and prints its path

The hot files of the release build are compiled with instrumentation, run by training.py, and compiled again with the
profile. They become one object, which takes their place in the server's link command.
"""
import concurrent.futures
import hashlib
import os
import shlex
import shutil
import sys
from pathlib import Path

from release import ROOT, PackagingError, run, say

TRAINING = ROOT / "tests/bench/side_by_side/training.py"
INSTRUMENT = ("-fprofile-generate",)
# Threads race on the counters, which needs the correction. Code that the training misses is still optimised for speed.
# Inlining must not enlarge frames much, because a fiber has a stack of 64 KiB.
OPTIMIZE = ("-fprofile-use", "-fprofile-correction", "-fprofile-partial-training", "-flto=auto",
            "--param=large-stack-frame=1024", "--param=large-stack-frame-growth=100")
FOLDER = "optimized"
HOT_OBJECT = f"{FOLDER}/hot.o"


def _commands(build: Path) -> list[list[str]]:
    """Return the compiler's commands for the server, without their launchers. The last one links it."""
    lines = (shlex.split(line) for line in run("ninja", "-C", build, "-t", "commands", "perdure").splitlines())
    return [[word for word in words[start:] if word not in ("&&", ":")] for words in lines
            for start, first in enumerate(words) if first.startswith("/") and "++" in Path(first).name
            and "-o" in words[start:] and not Path(first).suffix]


def _value(command: list[str], option: str) -> str:
    return command[command.index(option) + 1]


def _hot_commands(build: Path) -> list[list[str]]:
    """Cold code has -O1 (cmake/compile_time.cmake). The build information changes with every commit."""
    return [command for command in _commands(build) if "-c" in command and "-O1" not in command
            and _value(command, "-o").endswith(".o") and "build_info" not in _value(command, "-o")]


def _replaced(command: list[str], option: str, value: str) -> list[str]:
    at = command.index(option) + 1
    return [*command[:at], value, *command[at + 1:]]


def _hot_members(build: Path) -> dict[str, list[str]]:
    """Return the names of the hot objects, for each of the server's archives."""
    members: dict[str, list[str]] = {}
    for command in _hot_commands(build):
        _, target, *_, name = Path(_value(command, "-o")).parts  # CMakeFiles/TARGET.dir/.../NAME
        members.setdefault(f"lib{target.removesuffix('.dir')}.a", []).append(name)
    linked = _commands(build)[-1]
    return {archive: names for archive, names in members.items() if archive in linked}


def link_command(build: Path) -> list[str]:
    """Precondition: `_link` has made the copies of the archives."""
    hot, copied = {_value(command, "-o") for command in _hot_commands(build)}, _hot_members(build)
    compiler, *rest = (f"{FOLDER}/{word}" if word in copied else word for word in _commands(build)[-1]
                       if word not in hot and "--dependency-file" not in word)
    return _replaced([compiler, HOT_OBJECT, *rest], "-o", f"{FOLDER}/perdure")


def _link(build: Path, *options: str) -> None:
    """Link the server with copies of the archives that lack the plain versions of the hot objects.

    Such an object may define a template function that the optimised code has inlined everywhere. If a library needed
    that function, the linker would take the whole object, and find its other symbols defined twice.
    """
    for archive, members in _hot_members(build).items():
        run("ar", "ds", shutil.copy(build / archive, build / FOLDER), *members)
    run(*link_command(build), *options, cwd=build)


def _build_hot_object(build: Path, options: tuple[str, ...]) -> None:
    def compile_one(command: list[str]) -> str:
        output = f"{FOLDER}/{_value(command, '-o').replace('/', '-')}"
        run(*_replaced(_replaced(command, "-o", output), "-MF", f"{output}.d"), *options, "-w", cwd=build)
        return output

    commands = _hot_commands(build)
    workers = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
    with concurrent.futures.ThreadPoolExecutor(workers) as pool:
        objects = list(pool.map(compile_one, commands))
    # g++ 12 has an internal error when it partitions this link.
    run(commands[0][0], "-r", "-nostdlib", "-O2", "-w", "-flto", "-flto-partition=none", "-flinker-output=nolto-rel",
        "-o", HOT_OBJECT, *objects, cwd=build)


def optimized_server(build: Path) -> Path:
    """Precondition: the plain server is up to date."""
    folder = build / FOLDER
    inputs = [Path(__file__), TRAINING, *(build / _value(command, "-o") for command in _hot_commands(build))]
    done = folder / f"{hashlib.sha256(b''.join(path.read_bytes() for path in inputs)).hexdigest()}.done"
    if not done.exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        say("building the server with instrumentation")
        _build_hot_object(build, INSTRUMENT)
        _link(build, *INSTRUMENT)
        say("training it")
        run("env", f"BENCH_PERDURE={folder / 'perdure'}", f"BENCH_DATA={build / 'training'}", sys.executable, TRAINING)
        if not any(folder.glob("*.gcda")):
            raise PackagingError(f"the training left no profile in {folder}")
        say("building the server with its profile")
        _build_hot_object(build, OPTIMIZE)
        done.touch()
    _link(build)
    return folder / "perdure"


if __name__ == "__main__":
    try:
        print(optimized_server(ROOT / "build/release"))
    except PackagingError as error:
        sys.exit(f"cannot build the optimised server: {error}")
