#!/usr/bin/env python3
"""docs/operations.md explains whatever an operator can meet: each problem in /health, each warning in the log, each
alert, and no alert that there is not; and alerts and the dashboard ask for metrics that there are.

usage: operations.py SOURCE"""
import json
import pathlib
import re
import sys

import yaml

TROUBLE = re.compile(r'add\(\S+, "(\w+)"|\? add\(list, "(\w+)"|\{"(seed_\w+|untrusted)"')
LINE = re.compile(r'gs_log\(GS_LOG_(?:ERROR|WARNING), ([^;]*?),\s*(?:"[^"]*[ %]|problem|reason)')
WORD = re.compile(r'"(\w+)"')
METRIC = re.compile(r"\bgs_\w+")
ALERT = re.compile(r"^#### (\w+)$", re.MULTILINE)


def check_queries(root: pathlib.Path, metrics: set[str], codes: set[str], page: str) -> list[str]:
    """What is wrong with the alerts and with the dashboard."""
    groups = yaml.safe_load((root / "deploy/prometheus/alerts.yml").read_text(encoding="utf-8"))["groups"]
    rules = {rule["alert"]: rule for group in groups for rule in group["rules"]}
    dashboard = json.loads((root / "deploy/grafana/globalstate.json").read_text(encoding="utf-8"))
    queries = {name: rule["expr"] for name, rule in rules.items()}
    queries.update({panel["title"]: " ".join(target["expr"] for target in panel.get("targets", []))
                    for panel in dashboard["panels"]})
    known = metrics | {name + end for name in metrics for end in ("_bucket", "_sum", "_count")}
    wrong = [f"{name} asks for {metric}, which is no metric"
             for name, query in queries.items() for metric in METRIC.findall(query) if metric not in known]
    wrong += [f"{name} asks for a problem {code}, which no node names" for name, query in queries.items()
              for found in re.findall(r'code!?=~?"([a-z_|]+)"', query) for code in set(found.split("|")) - codes]
    wrong += [f"{name}: an alert without a paragraph in docs/operations.md, or a paragraph without an alert"
              for name in sorted(set(rules) ^ set(ALERT.findall(page)))]
    return wrong + [f"{name}: its runbook is not its paragraph" for name, rule in rules.items()
                    if rule["annotations"]["runbook"] != "operations.md#" + name.lower()]


def main() -> int:
    root = pathlib.Path(sys.argv[1])
    page = (root / "docs/operations.md").read_text(encoding="utf-8")
    first_cells = "\n".join(line.split("|")[1] for line in page.splitlines() if line.startswith("|"))
    explained = set(re.findall(r"`(\w+)`", first_cells))
    sources = {path: path.read_text(encoding="utf-8") for path in (root / "node").rglob("*.c")}
    codes = {code for path, text in sources.items() if path.name in ("trouble.c", "troubles.c")
             for found in TROUBLE.findall(text) for code in found if code}
    events = {word for text in sources.values() for found in LINE.findall(text) for word in WORD.findall(found)}
    metrics = set(METRIC.findall("".join(text for path, text in sources.items() if "metrics" in path.name)))
    if len(codes) < 15 or len(events) < 15:
        sys.exit(f"operations.py: the sources are not as it knows them: {codes} {events}")
    wrong = [f"docs/operations.md does not explain {name}"
             for name in sorted((codes | events) - explained)] + check_queries(root, metrics, codes, page)
    print("\n".join(wrong))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
