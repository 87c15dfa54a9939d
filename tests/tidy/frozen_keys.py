"""Fails if the rule for keys in actions without `oneKeyForm` is edited.

That rule guesses from the source what a program means, so each extension changes the results of deployed games. The
remedy for a wrong guess is the declaration. Update a hash only for an edit that cannot change any result."""
import hashlib
import pathlib
import re
import sys

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "node/script"
HASHES = {"fills.c": "507e001e1ebbc364", "keys_own.c": "b76a3ba2f4808243"}


def hash_code(name: str) -> str:
    """Comments and the layout do not count."""
    code = re.sub(r"/\*.*?\*/", "", (FOLDER / name).read_text(encoding="utf-8"), flags=re.DOTALL)
    return hashlib.sha256(" ".join(code.split()).encode()).hexdigest()[:16]


if __name__ == "__main__":
    for file, expected in HASHES.items():
        if hash_code(file) != expected:
            sys.exit(f"node/script/{file} is frozen, but its hash is now {hash_code(file)}.\n{__doc__}")
