"""Build release artifacts from build/release and build/arm64 into build/package.

Each gets a software bill of materials, and SHA256SUMS lists all files.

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
from release import ARM64, ROOT, PackagingError, Release, own_architecture, say
from sbom import write_sbom

# Each takes the release of this machine's architecture, followed by the one for arm64 if that is another.
ARTIFACTS: dict[str, Callable[[list[Release], Path], Path]] = {
    "deb": lambda releases, out: debian_package(releases[0], out),
    "tarball": lambda releases, out: tarball(releases[0], releases[0], out),
    "tarball-arm64": lambda releases, out: tarball(releases[-1], releases[0], out),
    "wheel": lambda releases, out: wheel(releases[0], out),
    "wheel-arm64": lambda releases, out: wheel(releases[-1], out),
    "npm": npm_package,
    "image": image,
}
KINDS = ARTIFACTS | {"image-root": lambda releases, out: image_root(releases[0], out)}  # for the Dockerfile
WITH_ARM64 = {"tarball-arm64", "wheel-arm64", "npm", "image"}


def needs_cross_build(kinds: list[str]) -> bool:
    return own_architecture() != ARM64 and not WITH_ARM64.isdisjoint(kinds)


def sbom_of(kind: str, artifact: Path, releases: list[Release]) -> Path:
    if kind.endswith("-arm64"):
        return write_sbom(artifact, releases[-1:])
    return write_sbom(artifact, releases if kind in WITH_ARM64 else releases[:1],
                      ["ca-certificates"] if kind == "image" else [])


def build_artifacts(kinds: list[str], out: Path) -> dict[str, Path]:
    releases = [Release.of(ROOT / "build/release")]
    if needs_cross_build(kinds):
        releases.append(Release.of(ROOT / "build/arm64", ARM64))
    optimized_server(releases[0].build)
    shutil.rmtree(out, ignore_errors=True)  # Artifacts of different commits must not mix.
    out.mkdir()
    paths = {}
    for kind in kinds:
        say(f"== {kind}")
        paths[kind] = KINDS[kind](releases, out)
    files = sorted({file for kind, path in paths.items() if path.is_file()
                    for file in (path, sbom_of(kind, path, releases))})
    (out / "SHA256SUMS").write_text(
        "".join(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in files))
    say("\n".join(f"{path.stat().st_size / 1e6:6.1f} MB  {path.relative_to(ROOT)}" for path in files))
    return paths


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev package", add_help=False)
    parser.add_argument("kinds", nargs="*", metavar="KIND")
    parser.add_argument("--check", action="store_true",
                        help="only check the names of the kinds, and print cross-build if they need one")
    arguments = parser.parse_args()
    for kind in arguments.kinds:
        if kind not in KINDS:
            say(f"./dev package: unknown kind '{kind}'; the kinds are {', '.join(ARTIFACTS)}")
            return 64
    kinds = list(dict.fromkeys(arguments.kinds or ARTIFACTS))
    os.umask(0o022)
    try:
        if arguments.check:
            print("cross-build" if needs_cross_build(kinds) else "")
            return 0
        paths = build_artifacts(kinds, ROOT / "build/package")
    except PackagingError as error:
        say(f"./dev package: {error}")
        return 1
    print(*(paths[kind] for kind in arguments.kinds or ["deb"]), sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
