"""The tarball, the npm package and the Python wheel. All three carry the same static programs."""
import base64
import functools
import gzip
import hashlib
import json
import time
import zipfile
from collections.abc import Sequence
from pathlib import Path

import licenses
import portable
from manual import manual_files
from release import PROGRAMS, ROOT, Files, Release, below, mode_of, tar_of

# A static program runs with every C library, so the wheel has the oldest tag of each kind.
WHEEL_PLATFORMS = ("manylinux2014", "manylinux_2_17", "musllinux_1_1")


@functools.cache
def programs(release: Release) -> Files:
    return {f"bin/{program}": portable.link(release, program) for program in PROGRAMS}


@functools.cache
def linked_packages(release: Release) -> set[str]:
    return {package for program in PROGRAMS for package in portable.linked_packages(release, program)}


@functools.cache
def license_files(*releases: Release) -> Files:
    linked = {release: linked_packages(release) for release in releases}
    return {"LICENSE": licenses.own_license(), "THIRD-PARTY-LICENSES.txt": licenses.notices(linked)}


def _sources(directory: str) -> Files:
    paths = sorted((ROOT / "packaging" / directory).iterdir())
    return {path.name: path.read_bytes() for path in paths if path.is_file()}


def _write_tar_gz(path: Path, files: Files, release: Release) -> Path:
    path.write_bytes(gzip.compress(tar_of(files, release.time), compresslevel=6, mtime=0))
    return path


def tarball(release: Release, native: Release, out: Path) -> Path:
    """The manual comes from the help of the `native` programs."""
    name = f"perdure-{release.version}-linux-{release.architecture.machine}"
    files = programs(release) | manual_files(native) | below("share/doc/perdure", license_files(release))
    files |= below("share/perdure/go", _sources("go"))
    return _write_tar_gz(out / f"{name}.tar.gz", below(name, files), release)


def npm_package(releases: Sequence[Release], out: Path) -> Path:
    """One package has all architectures, because a project's lock file names one file for all its machines."""
    files = _sources("npm") | license_files(*releases)
    launcher = files.pop("launcher.sh")
    files |= {f"bin/{program}": launcher for program in PROGRAMS}
    for release in releases:
        files |= below(release.architecture.machine, programs(release))
    release = releases[0]
    manifest = json.loads(files["package.json"]) | {"version": release.version}
    files["package.json"] = json.dumps(manifest, indent=2).encode()
    return _write_tar_gz(out / f"perdure-{release.version}.tgz", below("package", files), release)


def _wheel_platforms(release: Release) -> list[str]:
    return [f"{platform}_{release.architecture.machine}" for platform in WHEEL_PLATFORMS]


def _wheel_metadata(release: Release) -> Files:
    tags = "".join(f"Tag: py3-none-{platform}\n" for platform in _wheel_platforms(release))
    texts = {
        "METADATA": f"Metadata-Version: 2.1\nName: perdure\nVersion: {release.version}\n"
                    "Summary: The Perdure server and simulator, and a throw-away server for tests\n"
                    "License: Apache-2.0\nClassifier: Typing :: Typed\nRequires-Python: >=3.15\n",
        "WHEEL": f"Wheel-Version: 1.0\nGenerator: perdure\nRoot-Is-Purelib: false\n{tags}",
        "entry_points.txt": "[console_scripts]\nperdure = perdure._programs:run_server\n"
                            "perdure-sim = perdure._programs:run_simulator\n",
    }
    return {name: text.encode() for name, text in texts.items()} | license_files(release)


def wheel(release: Release, out: Path) -> Path:
    name = f"perdure-{release.version}"
    package = _sources("python/perdure") | {"py.typed": b""}
    files = below("perdure", package | programs(release)) | below(f"{name}.dist-info", _wheel_metadata(release))
    record = ""
    for file, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
        record += f"{file},sha256={digest},{len(content)}\n"
    files[f"{name}.dist-info/RECORD"] = f"{record}{name}.dist-info/RECORD,,\n".encode()

    path = out / f"{name}-py3-none-{'.'.join(_wheel_platforms(release))}.whl"
    earliest_zip_time = (1980, 1, 1, 0, 0, 0)
    with zipfile.ZipFile(path, "w") as archive:
        for file, content in files.items():
            entry = zipfile.ZipInfo(file, max(time.gmtime(release.time)[:6], earliest_zip_time))
            entry.external_attr = (0o100000 | mode_of(file)) << 16  # a regular file, and its permissions
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return path
