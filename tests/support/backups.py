"""Edits backups, to imitate those that an earlier release made without today's checks."""
import hashlib
import json
from pathlib import Path

from format import msgpack


def reseal(backup: Path) -> None:
    """Makes the manifest of the directory `backup` match its files, none of which may exceed one block."""
    manifest = json.loads((backup / "manifest.json").read_text())["manifest"]
    for file in manifest["files"]:
        content = (backup / file["name"]).read_bytes()
        file.update(bytes=len(content), blocks=[hashlib.blake2b(content, digest_size=16).hexdigest()])
    checksum = hashlib.blake2b(msgpack(manifest), digest_size=16, key=b"globalstate/backup/v1").hexdigest()
    (backup / "manifest.json").write_text(json.dumps({"manifest": manifest, "checksum": checksum}))
