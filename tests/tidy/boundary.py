#!/usr/bin/env python3
"""Limits the number of the core's functions that the runtime calls.

usage: boundary.py CALLER CALLEE COUNT

CALLER and CALLEE are static libraries. Exit 1 unless CALLER refers to exactly COUNT functions that CALLEE defines: more
are a regression, and after an improvement COUNT has to be lowered.
"""
import subprocess
import sys
from typing import Set


def symbols(archive: str, kind: str) -> Set[str]:
    """The archive's symbols of one kind in the output of nm: T for a function that it defines, U for a reference."""
    done = subprocess.run(["nm", "--extern-only", "--portability", archive], capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"boundary: nm cannot read {archive}: {done.stderr.strip()}")
    return {words[0] for words in map(str.split, done.stdout.splitlines()) if words[1:2] == [kind]}


def main() -> int:
    if len(sys.argv) != 4:
        sys.exit("usage: boundary.py CALLER CALLEE COUNT")
    called, allowed = symbols(sys.argv[1], "U") & symbols(sys.argv[2], "T"), int(sys.argv[3])
    print(f"boundary: {len(called)} functions are called")
    if len(called) > allowed:
        print("".join(f"  {name}\n" for name in sorted(called)), end="")
        print(f"boundary: only {allowed} are allowed; use an event or the update of gs_core_step instead")
    elif len(called) < allowed:
        print(f"boundary: lower the count in tests/tidy/meson.build from {allowed} to {len(called)}")
    return 0 if len(called) == allowed else 1


if __name__ == "__main__":
    sys.exit(main())
