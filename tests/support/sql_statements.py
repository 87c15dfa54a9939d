"""The SQL statements that the node sends to PostgreSQL, as they appear in its source after macro expansion."""
import re
import subprocess
from typing import NamedTuple

from support.releases import ROOT

KEYWORDS = ("SELECT|INSERT|UPDATE|DELETE|WITH|COPY|DO|DECLARE|CALL|MERGE|TABLE|VALUES|TRUNCATE|CREATE|ALTER|DROP|LOCK|"
            "VACUUM|ANALYZE|REINDEX|CLUSTER|BEGIN|SET|SAVEPOINT")
STRING = r'"(?:[^"\\\n]|\\.)*"'
TOKEN = re.compile(rf"""'(?:[^'\\]|\\.)'|@@(?P<file>\S+)|(?:\{{\s*"(?P<name>\w+)",\s*)?(?P<text>(?:{STRING}\s*)+)"""
                   r"(?:,\s*(?P<roles>(?:GS_PG_(?:WRITER|READER|PROJECTOR)|ALL_ROLES)[\w |]*))?")


class Statement(NamedTuple):
    file: str  # relative to node/store
    name: str  # in a table of statements, or else empty
    sql: str
    roles: str


def read_statements() -> list[Statement]:
    """Every string that begins like a statement, in any file that can use a connection."""
    paths = [path for path in sorted((ROOT / "node").rglob("*.[ch]"))
             if re.search(r"gs_pg_|libpq|GS_PG_", path.read_text("utf-8"))]
    source = ""
    for path in sorted(paths, key=lambda path: path.suffix == ".c"):
        text = re.sub(r"^#include.*", "", path.read_text("utf-8"), flags=re.MULTILINE)
        text = re.sub(r"\bPRI([udx])\d+\b", r'"ll\1"', text)
        source += f'\n@@{path.relative_to(ROOT / "node").as_posix().removeprefix("store/")}\n{text}'
    expanded = subprocess.run(["cc", "-E", "-P", "-w", "-x", "c", "-"], input=source, capture_output=True,
                              encoding="utf-8", check=True).stdout
    statements, file = [], ""
    for token in TOKEN.finditer(expanded):
        file = token["file"] or file
        text = "".join(part[1:-1] for part in re.findall(STRING, token["text"] or ""))
        text = re.sub(r"\\(.)", lambda escape: {"n": "\n"}.get(escape[1], escape[1]), text)
        if re.match(rf"[( ]*({KEYWORDS})\b", text):
            statements.append(Statement(file, token["name"] or "", text, token["roles"] or ""))
    return list(dict.fromkeys(statements))
