"""Unpack the current arm64 versions of Debian packages for the cross build, unless they are there.

    sysroot.py DIRECTORY PACKAGE...
"""
import re
import sys
from pathlib import Path

from debian_root import Packages
from release import PackagingError, run, say


def update(root: Path, names: list[str]) -> None:
    packages = Packages(root.with_name("apt"), "arm64")
    record = root / "packages.txt"
    versions = "".join(f"{line}\n" for line in packages.versions(names))
    if not record.exists() or record.read_text() != versions:
        say(f"unpacking arm64 libraries in {root}")
        packages.download(names)
        packages.unpack(root)
        record.write_text(versions)


def require_installed_version(root: Path, package: str) -> None:
    """The licence notices, and the sources of debian_sources.py, are those of this machine's packages."""
    def source_version(version: str) -> str:
        return re.sub(r"\+b\d+$", "", version)  # Debian may rebuild a package for one architecture.

    unpacked = dict(re.findall(r"^(\S+)=(\S+)$", (root / "packages.txt").read_text(), re.M)).get(package)
    installed = run("dpkg-query", "-W", "-f", "${Version}", package)
    if unpacked and source_version(unpacked) != source_version(installed):
        raise PackagingError(f"the arm64 build has {package} {unpacked}, but this machine has {installed}; "
                             "upgrade the older one")


if __name__ == "__main__":
    try:
        update(Path(sys.argv[1]).resolve(), sys.argv[2:])
    except PackagingError as error:
        sys.exit(f"cannot get the arm64 libraries: {error}")
