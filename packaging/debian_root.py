"""Unpack Debian packages into a directory, from the system's own mirrors and without changing the system.

No script of a package runs, so the packages may be for another architecture, and no daemon starts.
"""
import os
import re
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from release import PackagingError, run


class Packages:
    """An apt for which nothing is installed. Its lists and downloads are in `directory`."""

    def __init__(self, directory: Path, architecture: str) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        self._archives = directory / "archives"
        for partial in (directory / "lists/partial", self._archives / "partial"):
            partial.mkdir(parents=True)
        (directory / "status").touch()
        self._settings = directory / "apt.conf"
        self._settings.write_text(f"""#clear APT::Update;
            #clear APT::Architectures;
            Dir::State "{directory}"; Dir::State::status "{directory}/status"; Dir::Cache "{directory}";
            APT::Architecture "{architecture}"; APT::Architectures {{ "{architecture}"; }};
            """)
        self._apt("apt-get", "update")

    def _apt(self, program: str, *arguments: str) -> str:
        return run(program, "-c", self._settings, *arguments, cwd=self._archives)

    def versions(self, packages: Sequence[str]) -> list[str]:
        """Return what `download` would get, as NAME=VERSION."""
        plan = self._apt("apt-get", "install", "--simulate", "--no-install-recommends", *packages)
        return sorted(f"{name}={version}" for name, version in re.findall(r"^Inst (\S+) \((\S+)", plan, re.M))

    def download(self, packages: Sequence[str]) -> None:
        """Download the packages and all that they depend on."""
        self._apt("apt-get", "install", "--yes", "--download-only", "--no-install-recommends", *packages)

    def download_dependency_of(self, package: str) -> None:
        """Download only the package that a metapackage stands for, such as the current kernel."""
        first_line = self._apt("apt-cache", "depends", "--important", package).splitlines()[1]
        self._apt("apt-get", "download", first_line.split()[-1])

    def unpack(self, root: Path) -> None:
        """Replace `root` by the files of what was downloaded."""
        shutil.rmtree(root, ignore_errors=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / "usr" / name).mkdir(parents=True)
            (root / name).symlink_to(f"usr/{name}")
        for package in sorted(self._archives.glob("*.deb")):
            files = subprocess.run(["dpkg-deb", "--fsys-tarfile", package], stdout=subprocess.PIPE, check=True).stdout
            tar = subprocess.run(["tar", "-x", "--keep-directory-symlink", "-C", str(root)], input=files, check=False)
            if tar.returncode != 0:
                raise PackagingError(f"cannot unpack {package} in {root}")
        for path in root.rglob("*"):  # From outside, an absolute link would lead to this machine's file.
            if path.is_symlink() and (target := path.readlink()).is_absolute():
                path.unlink()
                path.symlink_to(os.path.relpath(root / target.relative_to("/"), path.parent.resolve()))
