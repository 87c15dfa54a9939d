"""The tables of CHANGELOG.md. A row of the current version permits a difference from the previous release."""
import re
from typing import Iterable, NamedTuple

from .releases import ROOT, VERSION

TEXT = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")


class Row(NamedTuple):
    kind: str
    change: str
    step: str


def rows_of(text: str) -> list[Row]:
    """Raises ValueError for a row that does not have three cells."""
    lines = [line for line in text.splitlines() if line.startswith("|") and not line.startswith(("|---", "| Kind |"))]
    cells = ([cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in lines)
    return [Row(kind, change, step) for kind, change, step in cells]


def current_rows() -> list[Row]:
    return rows_of(TEXT.partition(f"\n## {VERSION}")[2].partition("\n## ")[0])


def is_named(name: str, rows: Iterable[Row]) -> bool:
    """Whether a row has the whole name between backticks, alone or as in `NAME=on` and `Type.name()`."""
    whole = re.compile(rf"(?<![\w/-]){re.escape(name)}(?![\w/-])")
    return any(whole.search(code) for row in rows for code in re.findall(r"`([^`]+)`", f"{row.change} {row.step}"))


def is_cited(phrase: str, rows: Iterable[Row]) -> bool:
    """Whether the phrase identifies one row by its change."""
    return bool(phrase) and sum(phrase in row.change for row in rows) == 1
