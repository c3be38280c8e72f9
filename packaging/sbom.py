"""The software bill of materials of an artifact, in CycloneDX's JSON format. It lists what the notices do."""
import hashlib
import json
import platform
import re
import time
import urllib.parse
import uuid
from collections.abc import Collection, Sequence
from pathlib import Path

import licenses
from archives import linked_packages
from release import PackagingError, Release
from sysroot import source_of

Component = dict[str, object]


def _library(name: str, version: str, purl: str) -> Component:
    return {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}


def _purl(kind: str, name: str, version: str) -> str:
    return f"pkg:{kind}/{urllib.parse.quote(name)}@{urllib.parse.quote(version)}"


def _debian_source(name: str, version: str) -> Component:
    """Debian's security tracker goes by source packages."""
    debian_version = platform.freedesktop_os_release().get("VERSION_ID", "unstable")
    return _library(name, version, f"{_purl('deb/debian', name, version)}?arch=source&distro=debian-{debian_version}")


def _debian_components(releases: Sequence[Release], more_packages: Collection[str]) -> list[Component]:
    sources = {*licenses.debian_sources({release: linked_packages(release) for release in releases}),
               *(source_of(releases[0], package)[0] for package in more_packages)}
    components = [_debian_source(*source.split("=")) for source in sorted(sources)]
    if version := licenses.own_mimalloc_version(releases[0].build):
        components.append(_library("mimalloc", version, _purl("generic", "mimalloc", version)))
    return components


def _gcc_runtimes(releases: Sequence[Release]) -> list[Component]:
    return [_library("gcc", version, _purl("generic", "gcc", version)) for version in licenses.gcc_versions(releases)]


def _librdkafka(build: Path) -> Component:
    header = build / "librdkafka/src/rdkafka.h"
    if not (found := re.search(r"^#define RD_KAFKA_VERSION 0x(\w\w)(\w\w)(\w\w)", header.read_text(), re.M)):
        raise PackagingError(f"{header} has no version")
    version = ".".join(str(int(part, 16)) for part in found.groups())
    return _library("librdkafka", version, _purl("github/confluentinc", "librdkafka", f"v{version}"))


def _console_components() -> list[Component]:
    """ui/scripts/bundle.mjs starts each notice with NAME VERSION (LICENSE), and puts a rule between them."""
    packages = re.findall(r"(?:\A|^-{80}\n\n)(\S+) (\d\S*) \(.+\)$", licenses.console_notices(), re.M)
    if not packages:
        raise PackagingError("the console's licenses.txt names no package")
    return [_library(name, version, _purl("npm", name, version)) for name, version in packages]


def write_sbom(artifact: Path, releases: Sequence[Release], more_packages: Collection[str] = ()) -> Path:
    """`releases` are those in the artifact, and `more_packages` the Debian packages whose files it adds to them."""
    release = releases[0]
    digest = hashlib.sha256(artifact.read_bytes()).hexdigest()
    components = [*_debian_components(releases, more_packages), *_gcc_runtimes(releases), _librdkafka(release.build),
                  *_console_components()]
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, digest).urn,
        "version": 1,
        "metadata": {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(release.time)),
            "component": {"type": "application", "bom-ref": artifact.name, "name": "perdure",
                          "version": release.version, "licenses": [{"license": {"id": "Apache-2.0"}}],
                          "hashes": [{"alg": "SHA-256", "content": digest}]},
        },
        "components": components,
        "dependencies": [{"ref": artifact.name, "dependsOn": [each["bom-ref"] for each in components]}],
    }
    path = artifact.with_name(f"{artifact.name}.cdx.json")
    path.write_text(json.dumps(document, indent=2) + "\n")
    return path
