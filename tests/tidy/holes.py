"""Structs of which a node holds one for each aggregate, field or request have no padding between their members.

usage: holes.py ROOT"""
import re
import subprocess
import sys

HOT = {
    "node/core/state/cells.h": ("gs_cell", "gs_warm", "gs_view", "gs_table_entry", "gs_evict_entry"),
    "node/core/state/idempotency.h": ("gs_idempotency_entry",),
    "crdt/parts/parts.h": ("gs_aggregate", "gs_context_entry", "gs_dot_map", "gs_dot_set", "gs_dot_fun", "gs_field",
                           "gs_entry", "gs_element", "gs_tally", "gs_range"),
}

names = [name for some in HOT.values() for name in some]
source = "".join(f'#include "{header}"\n' for header in HOT)
source += "".join(f"char size_of_{name}[sizeof(struct {name})];\n" for name in names)
said = subprocess.run(["clang-22", "-std=c23", "-fsyntax-only", "-Wpadded", "-I.", "-Iinclude", "-xc", "-"],
                      input=source, cwd=sys.argv[1], capture_output=True, text=True, check=True).stderr
holes = re.findall(rf".*padding struct 'struct (?:{'|'.join(names)})' with \d+ byte.*", said)
sys.exit("\n".join(holes) or None)
