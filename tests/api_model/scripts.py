"""Scripts as files: one step a line, in JSON. A line that begins with `#` is a comment."""
import json
import pathlib

from session import Step

REGRESSIONS = pathlib.Path(__file__).resolve().parent / "regressions"


def find(name: str) -> pathlib.Path:
    """A path, or the name of a regression script."""
    regression = REGRESSIONS / f"{name}.jsonl"
    return regression if regression.exists() else pathlib.Path(name)


def load(path: pathlib.Path) -> list[Step]:
    lines = path.read_text(encoding="utf-8").splitlines()
    return [json.loads(line) for line in lines if line.strip() and not line.startswith("#")]


def render(script: list[Step], comment: str) -> str:
    return "".join([f"# {comment}\n", *(json.dumps(step, separators=(",", ":")) + "\n" for step in script)])
