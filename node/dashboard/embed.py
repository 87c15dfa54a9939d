#!/usr/bin/env python3
"""Puts the files of the dashboard into a C source.   usage: embed.py OUT.c FILE…

index.html gets a line for each module, so that a browser asks for all of them at once, not for one after another."""
import gzip
import hashlib
import pathlib
import sys

TYPES = {".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8",
         ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8"}
MODULES = "<!-- modules -->"


def array(name: str, data: bytes) -> str:
    rows = [",".join(map(str, data[at:at + 40])) + "," for at in range(0, len(data), 40)]
    return f"static const uint8_t {name}[] = {{\n" + "\n".join(rows) + "\n};\n"


def main() -> None:
    out, *paths = map(pathlib.Path, sys.argv[1:])
    modules = "\n".join(f'<link rel="modulepreload" href="dashboard/{path.name}">'
                        for path in paths if path.suffix == ".js")
    arrays, rows = [], []
    for number, path in enumerate(paths):
        data = path.read_bytes()
        if path.name == "index.html":
            data = data.replace(MODULES.encode(), modules.encode())
        etag = hashlib.blake2b(data, digest_size=16).hexdigest()
        arrays += [array(f"text_{number}", data), array(f"packed_{number}", gzip.compress(data, 9, mtime=0))]
        rows.append(f'    {{"{path.name}", "{TYPES[path.suffix]}", "\\"{etag}\\"",\n'
                    f"     {{text_{number}, sizeof text_{number}}}, {{packed_{number}, sizeof packed_{number}}}}},\n")
    out.write_text("/* Made by embed.py. */\n#include \"node/dashboard/files.h\"\n\n" + "\n".join(arrays) +
                   "\nconst struct gs_dashboard_file gs_dashboard_files[] = {\n" + "".join(rows) + "};\n"
                   "const size_t gs_dashboard_file_count = sizeof gs_dashboard_files / sizeof gs_dashboard_files[0];\n",
                   encoding="ascii")


if __name__ == "__main__":
    main()
