"""The commands of commands.txt, with their exit statuses and their output for machines."""
import base64
import json
import re
import shlex
from pathlib import Path

from run import stable
from support.backends import action, write_folder
from support.builders import assign, event, increment
from support.cluster import REGIONS, Cluster
from support.http_client import SECRET

GAME = {
    "hero.json": {"writes": "home", "fields": {"/gold": {"type": "counter", "max": 1000}}},
    "profile.json": {"personal": True},
    "actions/pay.lua": action('if not ctx.read("hero", args.id) then ctx.reject("no_hero") end\n'
                              'ctx.change("hero", args.id, {{op = "increment", path = "/gold", by = args.gold}})\n'
                              "return {paid = args.gold}"),
    "actions/promote.lua": action('ctx.change("hero", args.id, {{op = "set", path = "/rank", value = 2}})')}
FILES = {"secret": SECRET, "heroes.csv": 'id,name,gold,bag.rope\nada,Adá,10,1\nbob,"Bob, Jr.",20,\n',
         "rejected.csv": "id,gold\ncleo,5000\n",
         "trace.jsonl": json.dumps({"region": 0, **event("stats/all", increment("/plays"))}) + "\n"}
# Members whose values depend on the keys, the clock or the layout of the store. Only their JSON type is compared.
VARYING = re.compile(r"seconds|eventsPerSecond|(p50|p99|max|settled)Ms|steps|revision|syncId|digest|counters|vector|"
                     r"stable|bytes|records|indexedRecords|keptStates")
OWN_COUNTS = ("events", "aggregates")


def read_json(text):
    """A sequence of JSON documents."""
    documents, decoder = [], json.JSONDecoder()
    while text := text.lstrip():
        document, end = decoder.raw_decode(text)
        documents.append(document)
        text = text[end:]
    return documents


def read_claims(text):
    claims = json.loads(base64.urlsafe_b64decode(text.split(".")[1] + "=="))
    return {"lifetime": claims.pop("exp") - claims.pop("iat"), **claims}


def read_data(text):
    """An export without its audit entries, which the node stores in the background."""
    return [each for each in read_json(text) if "audit" not in each]


def without_varying(value, varies=False):
    if isinstance(value, dict):
        counts_log = "keptStates" in value  # these numbers include the node's own events and aggregates
        return {name: without_varying(item, varies or VARYING.fullmatch(name) or counts_log and name in OWN_COUNTS)
                for name, item in value.items()}
    if isinstance(value, list):
        return [without_varying(item, varies) for item in value]
    return {int: "(number)", float: "(number)", str: "(string)"}.get(type(value), value) if varies else value


READERS = {"-": lambda text: None, "text": str.splitlines, "json": read_json, "data": read_data, "jwt": read_claims}


def observe(run):
    seen = {}
    with Cluster(run.runner, REGIONS[:1]) as cluster:
        node, = cluster
        folder, url = Path(cluster.directory), f"http://127.0.0.1:{node.http_port}"
        write_folder(folder / "game", GAME)
        write_folder(folder / "broken", {"actions/draft.lua": "function run("})
        for name, text in FILES.items():
            (folder / name).write_text(text, encoding="utf-8")
        node.write("profile/ada", assign("/mail", "ada@example.com"))
        for line in Path(__file__).with_name("commands.txt").read_text(encoding="utf-8").splitlines():
            status, output, command = line.split(maxsplit=2)
            if status == "#":
                continue
            words = shlex.split(command.replace("NODE", "--url URL --token-file DIR/token"))
            done = cluster.run(*(word.replace("DIR", str(folder)).replace("URL", url) for word in words))
            name = command + " (again)" * (command in seen)
            run.expect(f"{name}, which prints {done.stderr!r},", done.returncode, int(status))
            printed = stable(READERS[output](done.stdout),
                             {re.escape(str(folder)): "DIR", url: "URL", r"\b[0-9a-f]{32,}(-\d+)*": "(id)"})
            seen[name] = {"status": done.returncode, "output": without_varying(printed)}
    return seen
