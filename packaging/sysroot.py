"""Unpack the current arm64 versions of Debian packages for the cross build, unless they are there.

    sysroot.py DIRECTORY PACKAGE...
"""
import sys
from pathlib import Path

from debian_root import Packages
from release import PackagingError, say


def update(root: Path, names: list[str]) -> None:
    packages = Packages(root.with_name("apt"), "arm64")
    record = root / "packages.txt"
    versions = "".join(f"{line}\n" for line in packages.versions(names))
    if not record.exists() or record.read_text() != versions:
        say(f"unpacking arm64 libraries in {root}")
        packages.download(names)
        packages.unpack(root)
        record.write_text(versions)


if __name__ == "__main__":
    try:
        update(Path(sys.argv[1]).resolve(), sys.argv[2:])
    except PackagingError as error:
        sys.exit(f"cannot get the arm64 libraries: {error}")
