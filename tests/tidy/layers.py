#!/usr/bin/env python3
"""Checks that every source file of a static library has a layer, and that no file refers to a higher layer.

usage: layers.py ARCHIVE TABLE

Each line of TABLE has a layer's number and then source files. `#` begins a comment.
"""
import sys
from typing import Dict, Iterator

from cycles import Graph, dependencies


def read_table(path: str) -> Dict[str, int]:
    layers: Dict[str, int] = {}
    with open(path, encoding="utf-8") as table:
        for line in table:
            words = line.partition("#")[0].split()
            for source in words[1:]:
                if source in layers:
                    sys.exit(f"layers: {source} is listed twice")
                layers[source] = int(words[0])
    return layers


def findings(graph: Graph, layers: Dict[str, int]) -> Iterator[str]:
    sources = {source.replace("/", "_") + ".o": source for source in layers}  # as meson names object files
    yield from (f"{name} has no layer" for name in graph.keys() - sources.keys())
    yield from (f"{sources[name]} is not in the library" for name in sources.keys() - graph.keys())
    for name in graph.keys() & sources.keys():
        caller = sources[name]
        for callee in (sources[other] for other in graph[name] & sources.keys()):
            if layers[callee] > layers[caller]:
                yield f"{caller} (layer {layers[caller]}) calls {callee} (layer {layers[callee]})"


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit("usage: layers.py ARCHIVE TABLE")
    graph = dependencies(sys.argv[1])
    found = sorted(findings(graph, read_table(sys.argv[2])))
    print(*found, f"layers: {len(graph)} files, {len(found)} findings", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
