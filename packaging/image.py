"""The container image: the last stage of the Dockerfile, built by buildah for each architecture, as an OCI archive."""
import hashlib
import json
import shutil
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from archives import license_files, programs
from release import ROOT, Files, Release, below, run, tar_of, write_directory

CA_BUNDLE = "etc/ssl/certs/ca-certificates.crt"
MOZILLA_CERTIFICATES = Path("/usr/share/ca-certificates/mozilla")
OCI = "application/vnd.oci.image"

Descriptor = dict[str, Any]


def image_root(release: Release, out: Path) -> Path:
    """Write the directory from which the Dockerfile's last stage copies."""
    directory = out / "image-root"
    shutil.rmtree(directory, ignore_errors=True)
    (directory / "data").mkdir(parents=True)
    write_directory(directory / "root", below("usr", programs(release)) | {
        # The build machine's own bundle may include private authorities.
        CA_BUNDLE: b"".join(path.read_bytes() for path in sorted(MOZILLA_CERTIFICATES.glob("*.crt"))),
        "etc/passwd": b"perdure:x:65532:65532::/var/lib/perdure:/nonexistent\n",
        "etc/group": b"perdure:x:65532:\n",
        "usr/share/doc/ca-certificates/copyright": Path("/usr/share/doc/ca-certificates/copyright").read_bytes(),
    } | below("usr/share/doc/perdure", license_files(release)))
    (directory / "root/var/lib").mkdir(parents=True)
    return directory


def _build(release: Release, scratch: Path) -> Path:
    """Return a directory with the image in Docker's format. The stage only copies files, so it needs no emulator."""
    # This directory stands in for the Dockerfile's build stage.
    image_root(release, scratch / "stage/src/build/package")
    (scratch / "context").mkdir()
    buildah = ("buildah", "--storage-driver=vfs", f"--root={scratch}/storage", f"--runroot={scratch}/run")
    run(*buildah, "build", "--format=docker", "--isolation=chroot", "--pull-never", "--identity-label=false",
        f"--platform=linux/{release.architecture.name}",
        f"--timestamp={release.time}", f"--build-context=build={scratch}/stage",
        f"--label=org.opencontainers.image.version={release.version}",
        f"--label=org.opencontainers.image.revision={release.commit}",
        "--tag=perdure", "--file", ROOT / "Dockerfile", scratch / "context")
    run(*buildah, "push", "--disable-compression=false", "perdure", f"dir:{scratch}/pushed")
    run(*buildah, "rmi", "--all")  # Without root, only buildah can delete files of other users.
    return scratch / "pushed"


def _path_of(descriptor: Descriptor) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def _add_blob(files: Files, media_type: str, content: bytes) -> Descriptor:
    descriptor = {"mediaType": f"{OCI}.{media_type}", "digest": f"sha256:{hashlib.sha256(content).hexdigest()}",
                  "size": len(content)}
    files[_path_of(descriptor)] = content
    return descriptor


def _add_document(files: Files, media_type: str, **fields: object) -> Descriptor:
    document = {"schemaVersion": 2, "mediaType": f"{OCI}.{media_type}", **fields}
    return _add_blob(files, media_type, json.dumps(document).encode())


def _add_image(files: Files, pushed: Path) -> tuple[Descriptor, list[Descriptor]]:
    """Describe the blobs of an image in Docker's format as OCI's. Return its configuration and its layers.

    buildah's own conversion drops the health check, for which the OCI specification only reserves the
    field. Docker reads it from an OCI image all the same, so the configuration stays as it is.
    """
    def content_of(descriptor: Descriptor) -> bytes:
        return (pushed / str(descriptor["digest"]).removeprefix("sha256:")).read_bytes()

    original = json.loads((pushed / "manifest.json").read_text())
    return (_add_blob(files, "config.v1+json", content_of(original["config"])),
            [_add_blob(files, "layer.v1.tar+gzip", content_of(layer)) for layer in original["layers"]])


def image(releases: Sequence[Release], out: Path) -> Path:
    first = releases[0]
    files: Files = {}
    manifests, docker_images = [], []
    for release in releases:
        with tempfile.TemporaryDirectory() as scratch:
            config, layers = _add_image(files, _build(release, Path(scratch)))
        architecture = release.architecture.name
        manifests.append(_add_document(files, "manifest.v1+json", config=config, layers=layers)
                         | {"platform": {"os": "linux", "architecture": architecture}})
        tag = f"perdure:{first.version}" + ("" if release is first else f"-{architecture}")
        docker_images.append({"Config": _path_of(config), "RepoTags": [tag], "Layers": [*map(_path_of, layers)]})
    index = _add_document(files, "index.v1+json", manifests=manifests)
    index["annotations"] = {"org.opencontainers.image.ref.name": first.version,
                            "io.containerd.image.name": f"docker.io/library/perdure:{first.version}"}
    documents = {
        "oci-layout": {"imageLayoutVersion": "1.0.0"},
        "index.json": {"schemaVersion": 2, "mediaType": f"{OCI}.index.v1+json", "manifests": [index]},
        # `docker load` reads this file unless it uses containerd's image store. Here a tag has one architecture.
        "manifest.json": docker_images,
    }
    files |= {name: json.dumps(document).encode() for name, document in documents.items()}
    path = out / f"perdure-{first.version}-image.tar"
    path.write_bytes(tar_of(files, first.time))
    return path
