#!/usr/bin/env python3
"""Limits the size of the largest call cycle between the source files of a static library.

usage: cycles.py ARCHIVE SIZE

An object file depends on another if it refers to a symbol that the other defines. A call cycle is a largest set of
files that all depend on each other, directly or indirectly (a strongly connected component). Exit 1 unless the largest
cycle has exactly SIZE files: a larger one is a regression, and after an improvement SIZE has to be lowered.
"""
import subprocess
import sys
from typing import Dict, List, Set

Graph = Dict[str, Set[str]]


def dependencies(archive: str) -> Graph:
    """Maps each object file of the archive to the object files whose symbols it refers to."""
    done = subprocess.run(["nm", "--extern-only", "--portability", archive], capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"cycles: nm cannot read {archive}: {done.stderr.strip()}")
    definer: Dict[str, str] = {}
    wanted: Graph = {}
    member = ""
    for line in done.stdout.splitlines():
        if line.endswith(":"):  # "ARCHIVE[MEMBER]:", or "PATH:" in a thin archive
            member = line.rstrip(":]").replace("[", "/").rpartition("/")[2]
            wanted[member] = set()
        elif line:
            symbol, kind = line.split()[:2]
            if kind == "U":
                wanted[member].add(symbol)
            else:
                definer[symbol] = member
    return {name: {definer[symbol] for symbol in symbols if symbol in definer} for name, symbols in wanted.items()}


def reachable(graph: Graph, start: str) -> Set[str]:
    found, pending = {start}, [start]
    while pending:
        new = graph[pending.pop()] - found
        found |= new
        pending += new
    return found


def largest_cycle(graph: Graph) -> List[str]:
    reach = {name: reachable(graph, name) for name in graph}
    return max((sorted(other for other in reach[name] if name in reach[other]) for name in sorted(graph)), key=len)


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit("usage: cycles.py ARCHIVE SIZE")
    graph, allowed = dependencies(sys.argv[1]), int(sys.argv[2])
    if not any(graph.values()):
        sys.exit(f"cycles: the files of {sys.argv[1]} do not refer to each other at all")
    cycle = largest_cycle(graph)
    print(f"cycles: the largest call cycle has {len(cycle)} of {len(graph)} files")
    if len(cycle) > allowed:
        for name in cycle:
            print(f"  {name} -> {' '.join(sorted(graph[name].intersection(cycle)))}")
        print(f"cycles: only {allowed} are allowed; node/core/README.md explains how to avoid an upward call")
    elif len(cycle) < allowed:
        print(f"cycles: lower the size in tests/tidy/meson.build from {allowed} to {len(cycle)}")
    return 0 if len(cycle) == allowed else 1


if __name__ == "__main__":
    sys.exit(main())
