"""The Debian package, which CPack builds as cmake/package.cmake describes.

CPack runs this file to add the generated files:

    debian.py BUILD_DIR PREFIX
"""
import os
import shutil
import sys
import time
from pathlib import Path

import licenses
from archives import license_files, programs
from manual import manual_files
from release import ROOT, Release, run, write_directory

NOTICES = "THIRD-PARTY-LICENSES.txt"


def debian_package(release: Release, out: Path) -> Path:
    """The package gets the static programs, because shared libraries would tie it to one version of Debian."""
    # With the commit's time as the revision, apt sees a later build of one version as an upgrade.
    revision = time.strftime("%Y%m%d.%H%M%S", time.gmtime(release.time))
    directory = release.work / "cpack"
    shutil.rmtree(directory, ignore_errors=True)
    write_directory(directory / "static",
                    programs(release) | {f"share/doc/perdure/{NOTICES}": license_files(release)[NOTICES]})
    run("env", f"SOURCE_DATE_EPOCH={release.time}", "cpack", "-B", directory,
        "-D", f"CPACK_PRE_BUILD_SCRIPTS={ROOT}/cmake/package/replace_files.cmake",
        "-D", f"CPACK_PERDURE_REPLACEMENTS={directory / 'static'}",
        "-D", "CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF", "-D", "CPACK_COMPONENTS_ALL=server;simulator;service;manual",
        "-D", f"CPACK_DEBIAN_PACKAGE_RELEASE={revision}", cwd=release.build)
    return Path(shutil.copy(next(directory.glob("*.deb")), out))


def add_generated_files(release: Release, prefix: Path) -> None:
    write_directory(prefix, manual_files(release, zsh_directory="vendor-completions") | {
        "share/doc/perdure/copyright": licenses.own_license(),
        f"share/doc/perdure/{NOTICES}": licenses.notices({release: ()}),
    })


if __name__ == "__main__":
    os.umask(0o022)
    add_generated_files(Release.of(Path(sys.argv[1])), Path(sys.argv[2]))
