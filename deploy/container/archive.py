#!/usr/bin/env python3
"""Packs an OCI image layout with one image into an archive that Docker, Podman and Buildah load.

usage: archive.py LAYOUT DOCKER_CONFIG ARCHIVE

Buildah drops HEALTHCHECK when it writes the OCI format. The OCI specification reserves the member `Healthcheck` for
compatibility with Docker, so this script copies it from DOCKER_CONFIG, the output of `buildah inspect`. It also adds
manifest.json, which `docker load` reads.
"""
import hashlib
import json
import sys
import tarfile
from pathlib import Path
from typing import Any

NAME = "globalstate:latest"


def blob_name(descriptor: dict[str, Any]) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def replace_blob(layout: Path, descriptor: dict[str, Any], document: Any) -> None:
    """Replaces the blob to which `descriptor` refers, and updates the descriptor."""
    content = json.dumps(document).encode()
    (layout / blob_name(descriptor)).unlink()
    descriptor.update(digest="sha256:" + hashlib.sha256(content).hexdigest(), size=len(content))
    (layout / blob_name(descriptor)).write_bytes(content)


def main() -> None:
    layout, docker_config, archive = map(Path, sys.argv[1:])
    index = json.loads((layout / "index.json").read_bytes())
    (image,) = index["manifests"]
    manifest = json.loads((layout / blob_name(image)).read_bytes())
    config = json.loads((layout / blob_name(manifest["config"])).read_bytes())
    config["config"]["Healthcheck"] = json.loads(docker_config.read_bytes())["Docker"]["config"]["Healthcheck"]
    replace_blob(layout, manifest["config"], config)
    replace_blob(layout, image, manifest)
    image["annotations"] = {"org.opencontainers.image.ref.name": "localhost/" + NAME,
                            "io.containerd.image.name": "docker.io/library/" + NAME}
    (layout / "index.json").write_text(json.dumps(index))
    (layout / "manifest.json").write_text(json.dumps([{
        "Config": blob_name(manifest["config"]), "RepoTags": [NAME],
        "Layers": [blob_name(layer) for layer in manifest["layers"]]}]))
    with tarfile.open(archive, "w") as tar:
        for path in sorted(layout.iterdir()):
            tar.add(path, path.name)


if __name__ == "__main__":
    main()
