"""Code in node/ tests a property of an operation instead of listing operations."""
import re
from typing import Protocol

# The compiler reports a kind that these files omit.
EXHAUSTIVE = ("node/model/op_properties.c", "node/core/forks/fork_import.c")
KIND = r"GS_OP_(?!SIZE_|KIND_COUNT)\w+"
COMPARISONS = rf"[=!]=\s*{KIND}(?:\s*(?:\|\||&&)\s*[\w.>\[\]-]+\s*[=!]=\s*{KIND}){{2}}"
LIST = re.compile(rf"{COMPARISONS}|(?:case {KIND}:\s*){{3}}|(?:{KIND},\s*){{2}}{KIND}")


class Sources(Protocol):
    c_files: list[str]

    def text(self, path: str) -> str: ...


def check(tree: Sources) -> list[tuple[str, int, str, str]]:
    """Finds three or more operations in a row."""
    return [
        (path, tree.text(path).count("\n", 0, match.start()) + 1, "operation-list",
         "test a property from node/model/op_properties.h instead of listing operations")
        for path in tree.c_files
        if path.startswith("node/") and path not in EXHAUSTIVE
        for match in LIST.finditer(tree.text(path))
    ]
