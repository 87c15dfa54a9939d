"""Edits backups, to imitate those that an earlier release made without today's checks, and compares restores."""
import hashlib
import json
import re
from pathlib import Path
from typing import Any

from format import msgpack


def reseal(backup: Path) -> None:
    """Makes the manifest of the directory `backup` match its files, none of which may exceed one block."""
    manifest = json.loads((backup / "manifest.json").read_text())["manifest"]
    for file in manifest["files"]:
        content = (backup / file["name"]).read_bytes()
        file.update(bytes=len(content), blocks=[hashlib.blake2b(content, digest_size=16).hexdigest()])
    checksum = hashlib.blake2b(msgpack(manifest), digest_size=16, key=b"globalstate/backup/v1").hexdigest()
    (backup / "manifest.json").write_text(json.dumps({"manifest": manifest, "checksum": checksum}))


def without_incarnations(value: Any) -> Any:
    """After a restore, responses call the region's earlier incarnation REGION~XXXX. This removes such suffixes."""
    return json.loads(re.sub(r'~[0-9a-f]{4,6}(?=")', "", json.dumps(value)))
