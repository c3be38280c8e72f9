"""Build release artifacts from build/release into build/package, and list them in SHA256SUMS.

Standard output has the paths of the artifacts that were named. If none was, all are built, and it has
the path of the Debian package: sudo apt install "$(./dev package)"
"""
import argparse
import hashlib
import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

from archives import npm_package, tarball, wheel
from debian import debian_package
from image import image, image_root
from optimize import optimized_server
from release import ROOT, PackagingError, Release, say

ARTIFACTS: dict[str, Callable[[Release, Path], Path]] = {
    "deb": debian_package, "tarball": tarball, "npm": npm_package, "wheel": wheel, "image": image,
}
KINDS = ARTIFACTS | {"image-root": image_root}  # The Dockerfile's build stage makes the latter.


def build_artifacts(kinds: list[str], out: Path) -> dict[str, Path]:
    release = Release.of(ROOT / "build/release")
    optimized_server(release.build)
    shutil.rmtree(out, ignore_errors=True)  # Artifacts of different commits must not mix.
    out.mkdir()
    paths = {}
    for kind in kinds:
        say(f"== {kind}")
        paths[kind] = KINDS[kind](release, out)
    files = sorted(path for path in paths.values() if path.is_file())
    (out / "SHA256SUMS").write_text(
        "".join(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in files))
    say("\n".join(f"{path.stat().st_size / 1e6:6.1f} MB  {path.relative_to(ROOT)}" for path in files))
    return paths


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev package", add_help=False)
    parser.add_argument("kinds", nargs="*", metavar="KIND")
    parser.add_argument("--check", action="store_true", help="only check the names of the kinds")
    arguments = parser.parse_args()
    for kind in arguments.kinds:
        if kind not in KINDS:
            say(f"./dev package: unknown kind '{kind}'; the kinds are {', '.join(ARTIFACTS)}")
            return 64
    if arguments.check:
        return 0
    os.umask(0o022)
    try:
        paths = build_artifacts(list(dict.fromkeys(arguments.kinds or ARTIFACTS)), ROOT / "build/package")
    except PackagingError as error:
        say(f"./dev package: {error}")
        return 1
    print(*(paths[kind] for kind in arguments.kinds or ["deb"]), sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
