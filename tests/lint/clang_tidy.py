"""Run clang-tidy on C++ sources and headers.

Most of clang-tidy's time goes into the headers and templates that all files share. The files of
neighbouring directories are therefore checked in batches: one generated file includes them all, as
in a unity build. A batch that has passed is not checked again until one of its inputs changes.
"""
import collections
import dataclasses
import functools
import hashlib
import itertools
import json
import os
import re
import shlex
from pathlib import Path

from files import PROJECT, Job, execute, output_of

CLANG_TIDY = "clang-tidy-22"
CONFIG = PROJECT / ".clang-tidy"
BATCH_FILES_MAX = 64
SEPARATE_PROJECTS = ("examples/", "tests/compat/releases/")
DIAGNOSTIC = re.compile(r"^(?:(\S+?):\d+:\d+: )?(?:warning|error): .*$", re.MULTILINE)
COMPILE_ERROR = "[clang-diagnostic-error"

Flags = tuple[str, ...]


def _configure(root: Path) -> dict[Path, Flags]:
    """Return clang's flags for every source file, and generate the headers that the build generates."""
    build = root / "build/lint/cmake"
    # Without batches, the compilation database lists every file.
    output_of(root, "cmake", "-S", root, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
              "-DCMAKE_CXX_COMPILER=clang++-22", "-DPERDURE_BATCHES=OFF",
              "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
    outputs = output_of(root, "ninja", "-C", build, "-t", "targets", "rule", "CUSTOM_COMMAND").splitlines()
    if headers := [output for output in outputs if output.endswith(".h")]:
        output_of(root, "ninja", "-C", build, *headers)
    # Code that is compiled against the installed package also includes these headers.
    installed_only = ("-iquote", str(root / "compat/include"), "-iquote", str(build / "forwarding"),
                      "-isystem", str(build / "proto"))
    flags = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        flags[Path(entry["file"])] = (*words[1:words.index("-o")], *installed_only)
    return flags


def _flags_for(path: Path, known: dict[Path, Flags]) -> Flags:
    """A header, or a source that the build does not compile, takes the flags of the nearest source."""
    def closeness(other: Path) -> tuple[int, bool, int]:
        return len(os.path.commonpath([path, other])), other.stem == path.stem, -len(other.parts)

    return known[path if path in known else max(known, key=closeness)]


@functools.cache
def _text(path: Path) -> str:
    return path.read_text(errors="replace")


@dataclasses.dataclass(frozen=True)
class Batch:
    root: Path
    paths: tuple[Path, ...]
    flags: Flags

    def inputs(self) -> set[Path]:
        """Return the files of the batch and all project headers that they include."""
        search = [self.root, *(Path(flag.removeprefix("-I")) for flag in self.flags if flag.startswith(("/", "-I")))]
        found = set(self.paths)
        unread = list(self.paths)
        while unread:
            path = unread.pop()
            for name in re.findall(r'^\s*#\s*include [<"](.+)[">]', _text(path), re.MULTILINE):
                for header in (directory / name for directory in (path.parent, *search)):
                    if header.is_file() and header.resolve() not in found:
                        found.add(header.resolve())
                        unread.append(header.resolve())
        return found

    def fingerprint(self, version: str) -> str:
        texts = [(str(path), _text(path)) for path in sorted({*self.inputs(), CONFIG, Path(__file__)})]
        return hashlib.sha256(repr((version, self, texts)).encode()).hexdigest()

    def findings(self, version: str) -> str:
        directory = self.root / "build/lint/batches"
        directory.mkdir(parents=True, exist_ok=True)
        # The static analyzer looks into included .cpp files only if the main file has this prefix.
        source = directory / f"UnifiedSource-{self.fingerprint(version)}.cpp"
        passed = source.with_suffix(".passed")
        if passed.exists():
            return ""
        source.write_text("".join(f'#include "{path}"\n' for path in self.paths))
        findings = self._run(source)
        source.unlink(missing_ok=True)
        if COMPILE_ERROR in findings and len(self.paths) > 1:
            # Two files may define the same local name, which is an error only within a batch.
            half = len(self.paths) // 2
            findings = "".join(Batch(self.root, paths, self.flags).findings(version)
                               for paths in (self.paths[:half], self.paths[half:]))
        if not findings:
            passed.touch()
        return findings

    def _run(self, source: Path) -> str:
        header_filter = "|".join(f"/{re.escape(path.name)}$" for path in self.paths)
        done = execute(self.root, CLANG_TIDY, "--quiet", f"--config-file={CONFIG}",
                       f"--header-filter={header_filter}", source, "--", *self.flags)
        diagnostics = list(DIAGNOSTIC.finditer(done.stdout))
        if done.returncode != 0 and not (done.returncode == 1 and diagnostics):
            return f"{done.stdout}{CLANG_TIDY} exited with status {done.returncode}\n"
        # The header filter lets a finding in another file through if one of its notes is in ours.
        kept = []
        for index, diagnostic in enumerate(diagnostics, 1):
            end = diagnostics[index].start() if index < len(diagnostics) else len(done.stdout)
            if not diagnostic[1] or Path(diagnostic[1]).resolve() in self.paths or COMPILE_ERROR in diagnostic[0]:
                kept.append(done.stdout[diagnostic.start():end])
        return "".join(kept).replace(f"{self.root}/", "").replace(",-warnings-as-errors", "")


def _packed(paths: list[Path]) -> list[tuple[Path, ...]]:
    """Fill batches with whole directories where possible, because the files of one share the most."""
    batches: list[list[Path]] = []
    # Sorting puts a header right after its source file, which includes it anyway.
    ordered = sorted(paths, key=lambda path: (path.parent, path))
    for _, directory in itertools.groupby(ordered, lambda path: path.parent):
        files = list(directory)
        if batches and len(batches[-1]) + len(files) <= BATCH_FILES_MAX:
            batches[-1] += files
        else:
            batches += [files[first:first + BATCH_FILES_MAX] for first in range(0, len(files), BATCH_FILES_MAX)]
    return [tuple(batch) for batch in batches]


def jobs(root: Path, names: list[str]) -> list[Job]:
    if not names:
        return []
    known = _configure(root)
    version = output_of(root, CLANG_TIDY, "--version")
    groups: dict[tuple[str, Flags], list[Path]] = collections.defaultdict(list)
    for name in names:
        path = root / name
        # Two programs cannot share a batch, nor can the copies of one example.
        if re.search(r"^int main\(", _text(path), re.MULTILINE):
            neighbours = name
        elif name.startswith(SEPARATE_PROJECTS):
            neighbours = str(path.parent)
        else:
            neighbours = name.partition("/")[0]
        groups[neighbours, _flags_for(path, known)].append(path)
    batches = [Batch(root, paths, flags) for (_, flags), group in groups.items() for paths in _packed(group)]
    batches.sort(key=lambda batch: len(batch.paths), reverse=True)
    return [Job("clang-tidy", functools.partial(batch.findings, version)) for batch in batches]
