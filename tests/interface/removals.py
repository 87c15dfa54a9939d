"""Finds the recorded facts that the current version lacks, although its changelog does not name them."""
import re
from typing import AbstractSet, Sequence

from support.changelog import Row, is_named

# For each part, the text around a name that says what it is or where it appears.
DECORATION = {"api": r"^(request|response|error)( body| header)?|^(header|query|path|code|metric|schema) ",
              "command_line": "^setting ", "csharp": r"^GlobalState\.|\(.*|\b[gs]et_|\.\.ctor"}
PREDICATE = re.compile(r" (is|may be|defaults to|requires|takes|has label|has status|embeds|needs|admits|as) ")


def names_of(line: str) -> tuple[str, ...]:
    """What a fact is about, from the outermost name to its own: `api: GET /a query b is string` is (GET /a, b)."""
    part, _, fact = line.partition(": ")
    subject, predicate, value = (*PREDICATE.split(fact, 1), "", "")[:3]
    outer = re.match(r"[A-Z]+ /\S*|\w+\.h\b", subject)
    owner = [outer[0]] if outer else []
    subject = subject[outer.end():].lstrip() if outer else subject
    subject = re.sub(DECORATION.get(part, r"^\w+ "), "", subject)
    inner = [subject] if fact.startswith("file ") else re.findall(r"[\w-]+", subject)
    return (*owner, *inner, *([value] if predicate in ("may be", "has label") else [])) or (fact,)


def unexplained(recorded: AbstractSet[str], current: AbstractSet[str], rows: Sequence[Row]) -> list[str]:
    """A row must have the fact's own name, or that of an owner which is gone altogether. No row permits a format."""
    remaining = {names[:length] for names in map(names_of, current) for length in range(len(names) + 1)}

    def is_permitted(line: str) -> bool:
        names = names_of(line)
        return not line.startswith("formats: ") and any(
            is_named(name, rows) for at, name in enumerate(names, 1) if at == len(names) or names[:at] not in remaining)
    return sorted(line for line in recorded - current if not is_permitted(line))
