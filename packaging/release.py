"""What all artifacts share: the builds that they come from, and how files go into an archive."""
import dataclasses
import io
import os
import re
import shlex
import subprocess
import sys
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PROGRAMS = ("perdure", "perdure-sim")

# The content of an archive, by path. A file is executable if its directory is named bin.
Files = dict[str, bytes]


class PackagingError(Exception):
    """An artifact cannot be built. The message says why."""


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def run(*command: str | Path, cwd: Path | None = None) -> str:
    """Run a command that must succeed, and return its standard output."""
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, cwd=cwd, capture_output=True, text=True, check=False)
    except FileNotFoundError as error:
        raise PackagingError(f"{words[0]} is not installed") from error
    if done.returncode != 0:
        raise PackagingError(f"{shlex.join(words)}\nexited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


@dataclasses.dataclass(frozen=True)
class Architecture:
    name: str     # in Debian and in container images
    machine: str  # in `uname -m`, compilers, tarballs and wheels


AMD64 = Architecture("amd64", "x86_64")
ARM64 = Architecture("arm64", "aarch64")


def own_architecture() -> Architecture:
    for architecture in (AMD64, ARM64):
        if architecture.machine == os.uname().machine:
            return architecture
    raise PackagingError(f"there are artifacts for x86_64 and aarch64, but this machine is {os.uname().machine}")


@dataclasses.dataclass(frozen=True)
class Release:
    build: Path  # the CMake build directory, with both programs up to date
    architecture: Architecture
    version: str
    commit: str  # empty if unknown
    time: int    # of every file in every archive, in seconds since 1970

    @staticmethod
    def of(build: Path, architecture: Architecture | None = None) -> Release:
        info = dict(re.findall(r'\.(\w+) = "(.*)"', (build / "build_info.cpp").read_text()))
        if "SOURCE_DATE_EPOCH" in os.environ:
            time = int(os.environ["SOURCE_DATE_EPOCH"])
        elif info["commit"] and (ROOT / ".git").exists():
            time = int(run("git", "log", "-1", "--format=%ct", info["commit"], cwd=ROOT))
        else:  # `git archive` gives its files the time of the commit.
            time = int((ROOT / "CMakeLists.txt").stat().st_mtime)
        return Release(build, architecture or own_architecture(), info["version"], info["commit"], time)

    @property
    def sysroot(self) -> Path | None:
        """The libraries of a cross build."""
        return None if self.architecture == own_architecture() else self.build / "sysroot"

    def tool(self, name: str) -> tuple[str, ...]:
        """Return the command for g++, ar or another program of the toolchain, as in cmake/arm64.cmake."""
        if self.sysroot is None:
            return (name,)
        triplet = f"{self.architecture.machine}-linux-gnu"
        options = (f"--sysroot={self.sysroot}", f"-B{self.sysroot}/usr/lib/{triplet}") if name in ("gcc", "g++") else ()
        return (f"{triplet}-{name}", *options)

    @property
    def work(self) -> Path:
        """The directory for intermediate files, which is kept between runs."""
        return self.build / "packaging"


def mode_of(name: str) -> int:
    return 0o755 if Path(name).parent.name == "bin" else 0o644


def below(directory: str, files: Files) -> Files:
    return {f"{directory}/{name}": content for name, content in files.items()}


def write_directory(directory: Path, files: Files) -> None:
    for name, content in files.items():
        path = directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(mode_of(name))


def tar_of(files: Files, time: int) -> bytes:
    """Return an uncompressed archive that depends on nothing but the arguments."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(name)
            entry.size, entry.mtime, entry.mode = len(content), time, mode_of(name)
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()
