#!/usr/bin/env python3
"""Checks that runbook.md lists every health condition, every warning in the log, and exactly the shipped alerts,
each under its severity and with the link of its `runbook` annotation. Also checks that the alerts and the Grafana
dashboard query only metrics that exist.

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
ALERT_TABLE = re.compile(r"^\| (\w+) alert \|.*\n(?:\|.*\n)+", re.MULTILINE)
ALERT_ROW = re.compile(r"^\| \[?(`\w+`(?:, `\w+`)*)(?:\]\((\S+)\))? \| \S", re.MULTILINE)


def documented_alerts(page: str) -> dict[str, tuple[str, str]]:
    """The severity of each alert, and its link as in the package, where all pages are in one folder. The tidy check
    verifies that the links lead to headings."""
    return {name: (table[1].lower(), re.sub("^#", "runbook.md#", link or "#alerts").rpartition("/")[2])
            for table in ALERT_TABLE.finditer(page) for names, link in ALERT_ROW.findall(table[0])
            for name in re.findall(r"\w+", names)}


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
    shipped = {name: (rule["labels"]["severity"], rule["annotations"]["runbook"]) for name, rule in rules.items()}
    documented = documented_alerts(page)
    return wrong + [f"{name}: alerts.yml has {shipped.get(name)}, but the runbook has {documented.get(name)}"
                    for name in sorted(shipped | documented) if shipped.get(name) != documented.get(name)]


def main() -> int:
    root = pathlib.Path(sys.argv[1])
    page = (root / "docs/operations/runbook.md").read_text(encoding="utf-8")
    first_cells = "\n".join(line.split("|")[1] for line in page.splitlines() if line.startswith("|"))
    explained = set(re.findall(r"`(\w+)`", first_cells))
    sources = {path: path.read_text(encoding="utf-8") for path in (root / "node").rglob("*.c")}
    codes = {code for path, text in sources.items() if path.name in ("trouble.c", "troubles.c")
             for found in TROUBLE.findall(text) for code in found if code}
    codes |= set(re.findall(r'\.code = "([a-z_]+)"', sources[root / "node/service/subscriptions/metrics.c"]))
    events = {word for text in sources.values() for found in LINE.findall(text) for word in WORD.findall(found)}
    metrics = set(METRIC.findall("".join(text for path, text in sources.items() if "metrics" in path.name)))
    if len(codes) < 15 or len(events) < 15:
        sys.exit(f"operations.py: the sources are not as it knows them: {codes} {events}")
    wrong = [f"docs/operations/runbook.md does not explain {name}"
             for name in sorted((codes | events) - explained)] + check_queries(root, metrics, codes, page)
    print("\n".join(wrong))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
