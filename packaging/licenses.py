"""The notices of the third-party code that is compiled into the programs."""
import functools
import re
from collections.abc import Collection, Mapping
from pathlib import Path

from release import ROOT, Release, run
from sysroot import source_of

COMMON_LICENSES = Path("/usr/share/common-licenses")
# Headers or data of these Debian packages are in the programs, however they are linked.
HEADER_PACKAGES = ("libabsl-dev", "libboost-dev", "libcli11-dev", "libflatbuffers-dev", "libfmt-dev",
                   "libspdlog-dev", "libtomlplusplus-dev", "libxxhash-dev", "nlohmann-json3-dev", "tzdata")
INTRODUCTION = """\
Perdure's programs contain the third-party software below. A notice with the title NAME=VERSION is the
copyright file of a Debian package, and `apt-get source NAME=VERSION` fetches its code.
"""
STATIC_LINKING = """
The GNU C Library is linked statically, under the LGPL 2.1. To use a modified version of it, install
that version and run `./dev package` in Perdure's source, which links the programs again.
"""
GCC_RUNTIME = """
libstdc++ and libgcc are copyright the Free Software Foundation, Inc. They are licensed under the GNU General
Public License, version 3, with the GCC Runtime Library Exception, version 3.1:
https://www.gnu.org/licenses/gcc-exception-3.1.html. Their code is at https://gcc.gnu.org/releases.html.
"""


def _section(title: str, text: str) -> str:
    return f"\n{'=' * 100}\n{title}\n{'=' * 100}\n\n{text.strip()}\n"


@functools.cache
def console_notices() -> str:
    """Return what the server serves as /ui/licenses.txt."""
    script = """import { bundle } from "./ui/scripts/bundle.mjs";
                process.stdout.write((await bundle({ development: false })).get("licenses.txt"));"""
    return run("node", "--input-type=module", "-e", script, cwd=ROOT)


def debian_sources(linked_packages: Mapping[Release, Collection[str]]) -> dict[str, Path]:
    """Return the copyright file of each source package in these releases, by NAME=VERSION."""
    return dict(source_of(release, package) for release, linked in linked_packages.items()
                for package in sorted({*HEADER_PACKAGES, *linked}))


def gcc_versions(releases: Collection[Release]) -> list[str]:
    """Return the versions of the C++ runtime in these releases. A cross build has another compiler."""
    return sorted({run(*release.tool("g++"), "-dumpfullversion").strip() for release in releases})


def own_mimalloc_version(build: Path) -> str | None:
    """Return None if the build uses the system's mimalloc; see cmake/mimalloc.cmake."""
    return (build / "mimalloc/version").read_text().strip() if (build / "mimalloc/source").exists() else None


def notices(linked_packages: Mapping[Release, Collection[str]]) -> bytes:
    """Return the notices of an artifact with these releases. A release that is linked dynamically has no packages."""
    by_source = debian_sources(linked_packages)
    text = "".join(_section(source, notice.read_text()) for source, notice in sorted(by_source.items()))
    build = next(iter(linked_packages)).build
    # Debian's notices refer to files for the texts of the common licences.
    referenced = {name.rstrip(".") for name in re.findall(r"common-licenses/([\w.-]+)", text)}
    for path in sorted(COMMON_LICENSES / name for name in referenced):
        if path.exists():
            text += _section(str(path), path.read_text())
    text += "".join(_section(f"gcc {version}", GCC_RUNTIME) for version in gcc_versions(linked_packages))
    text += _section("librdkafka", (build / "librdkafka/LICENSES.txt").read_text())
    if version := own_mimalloc_version(build):
        text += _section(f"mimalloc {version}", (build / "mimalloc/source/LICENSE").read_text())
    text += _section("The web console's npm packages", console_notices())
    linking = STATIC_LINKING if any(linked_packages.values()) else ""
    return (INTRODUCTION + linking + text).encode()


def own_license() -> bytes:
    return (ROOT / "LICENSE").read_bytes()
