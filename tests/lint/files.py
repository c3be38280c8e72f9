"""Which files are linted, in which language they are written, and which of them are tests."""
import dataclasses
import enum
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]
EXEMPT_LIST = "tests/lint/exempt.txt"
# These directories are under tests/, but hold tools rather than tests.
TOOL_DIRECTORIES = ("tests/lint/", "tests/nightly/")


class LintError(Exception):
    """The checks could not be run."""


class Language(enum.Enum):
    CPP = (".cpp", ".cc", ".h", ".hpp")
    PYTHON = (".py",)
    JAVASCRIPT = (".js", ".mjs", ".cjs", ".ts", ".mts", ".cts", ".tsx")
    SHELL = (".sh", ".bash")
    GO = (".go",)


@dataclasses.dataclass(frozen=True)
class Job:
    """One run of one tool. `run` returns the findings as text, which is empty if there are none."""
    tool: str
    run: Callable[[], str]


def execute(root: Path, *command: str | Path) -> subprocess.CompletedProcess[str]:
    """Run a command in `root`, and capture its standard output and error together."""
    try:
        return subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", check=False)
    except FileNotFoundError as error:
        raise LintError(f"{command[0]} is not installed; ./dev lint installs it") from error


def output_of(root: Path, *command: str | Path) -> str:
    """Run a command that must succeed, and return its output."""
    done = execute(root, *command)
    if done.returncode != 0:
        raise LintError(f"{' '.join(map(str, command))} failed:\n{done.stdout}")
    return done.stdout


def is_test(name: str) -> bool:
    if re.search(r"[._]test\.\w+$", name):
        return True
    return name.startswith("tests/") and not name.startswith(TOOL_DIRECTORIES)


class Tree:
    """The files of a repository that git does not ignore, whether committed or not."""

    def __init__(self, root: Path) -> None:
        self.root = root
        listed = output_of(root, PROJECT / "cmake/environment/list_files", "-z", "--cached", "--others",
                           "--exclude-standard")
        self.names = {name for name in listed.split("\0") if (root / name).is_file()}
        lines = (root / EXEMPT_LIST).read_text().splitlines()
        self.exempt = {line: number for number, line in enumerate(lines, 1) if line and not line.startswith("#")}

    def stale_exemptions(self) -> list[str]:
        return [f"{EXEMPT_LIST}:{number}: {name} does not exist: "
                "write its new path if it moved, or remove the line if it was deleted"
                for name, number in self.exempt.items() if name not in self.names]

    def language(self, name: str) -> Language | None:
        """Return the language by file extension, or by the #! line if there is no extension."""
        path = self.root / name
        if path.suffix:
            return next((language for language in Language if path.suffix in language.value), None)
        with path.open("rb") as file:
            first_line = file.readline(200)
        if re.match(rb"#!.*\b(ba|da)?sh\b", first_line):
            return Language.SHELL
        if re.match(rb"#!.*\bpython", first_line):
            return Language.PYTHON
        return None

    def new_files(self, paths: list[Path]) -> list[str]:
        """Return the code files in or under `paths` that are not exempt. No paths means all."""
        chosen: set[str] = set()
        for path in paths or [self.root]:
            absolute = (self.root / path).resolve()
            under = {name for name in self.names if (self.root / name).is_relative_to(absolute)}
            if not under:
                raise LintError(f"{path} is not a file or directory of the repository")
            chosen |= under
        return sorted(name for name in chosen if name not in self.exempt and self.language(name))
