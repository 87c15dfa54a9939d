#!/usr/bin/env python3
"""Writes the C source of starter.h.   usage: starter.py OUT.c FILE..., where the first file is in the top folder"""
import pathlib
import sys


def main() -> None:
    out, *paths = map(pathlib.Path, sys.argv[1:])
    lines = ['#include "node/cli/backend/starter.h"', "const struct gs_starter_file gs_starter_files[] = {"]
    for path in paths:
        text = "".join(f"\\{byte:03o}" for byte in path.read_bytes())
        lines.append(f'{{"{path.relative_to(paths[0].parent)}", "{text}"}},')
    out.write_text("\n".join([*lines, "{0, 0}};\n"]), encoding="ascii")


if __name__ == "__main__":
    main()
