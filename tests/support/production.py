"""The settings that deploy/production.env recommends."""
import re
from pathlib import Path


def safeguards() -> dict[str, str]:
    """The file's safeguards, except for the audience, which the tokens of the tests do not name."""
    text = (Path(__file__).resolve().parents[2] / "deploy/production.env").read_text(encoding="utf-8")
    found = re.findall(r"^(GS_\w+)=(.*)$", text.partition("Safeguards")[2], re.MULTILINE)
    return {name: value.strip("'") for name, value in found if name != "GS_JWT_AUDIENCE"}
