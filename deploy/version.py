#!/usr/bin/env python3
"""Sets or checks the version number.

usage: deploy/version.py [NUMBER]

The file VERSION defines the number, and the build reads it there. Package managers need a literal number in each
manifest, and a client's folder may be distributed alone, so those files have copies. With NUMBER, this script writes
VERSION and all copies. Without it, the script lists the copies that differ, and exits with 1 if there are any.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NUMBER = r"\d+\.\d+\.\d+"
NPM = r'"name": "globalstate",\s+"version": "'
# Each file, with a pattern for the text before the number.
COPIES = {
    "Containerfile": r'org\.opencontainers\.image\.version="',
    "clients/c/CMakeLists.txt": "globalstate-client VERSION ",
    "clients/c/meson.build": r"\bversion: '",
    "clients/csharp/NuGet~/GlobalState.csproj": "<Version>",
    "clients/csharp/package.json": '"version": "',
    "clients/typescript/README.md": "globalstate-",
    "clients/typescript/package-lock.json": NPM,
    "clients/typescript/package.json": NPM,
    "examples/market/package-lock.json": NPM,
    "package.json": NPM,
}


def write(number: str) -> None:
    (ROOT / "VERSION").write_text(number + "\n", encoding="utf-8")
    for name, before in COPIES.items():
        text = (ROOT / name).read_text(encoding="utf-8")
        (ROOT / name).write_text(re.sub(f"({before}){NUMBER}", rf"\g<1>{number}", text), encoding="utf-8")


def differences() -> list[str]:
    number = (ROOT / "VERSION").read_text(encoding="utf-8").strip()
    lines = []
    for name, before in COPIES.items():
        found = set(re.findall(f"{before}({NUMBER})", (ROOT / name).read_text(encoding="utf-8")))
        if found != {number}:
            lines.append(f"{name} has {', '.join(sorted(found)) or 'no version'}, but VERSION has {number}")
    return lines


if __name__ == "__main__":
    if len(sys.argv) == 2 and re.fullmatch(NUMBER, sys.argv[1]):
        write(sys.argv[1])
    elif len(sys.argv) > 1:
        sys.exit(__doc__)
    sys.exit("\n".join(differences()) or 0)
