"""The settings that deploy/production.env offers."""
import re
from pathlib import Path


def choices() -> dict[str, str]:
    """Automatic suspension and retention, with the values that the file offers in comments."""
    text = (Path(__file__).resolve().parents[2] / "deploy/production.env").read_text(encoding="utf-8")
    found = re.findall(r"^#(GS_\w+)=(.*)$", text.partition("--- Choices")[2], re.MULTILINE)
    return {name: value.strip("'") for name, value in found}
