"""Backend folders, and the commands that deploy them, export them and generate types from them."""
import tempfile
from pathlib import Path

from support.backends import action, schema, write_folder
from support.cluster import REGIONS, Cluster, Node
from support.releases import PREVIOUS
from support.waits import wait_for_progress

ADDRESS = "ada@example.com"
PLAIN = {"hero.json": {"fields": {"/gold": {"type": "counter"}}}, "actions/hello.lua": action("return 1")}
CHECK = "function check(before, after) if after and after.gold < 0 then return 'in debt' end end\n"
WITH_LIBRARIES = {
    **PLAIN, "hero.lua": CHECK, "lib/prices.lua": "return {sword = 5}", "lib/unused.lua": "return {}",
    "lib/tax.lua": 'local prices = require("prices") return {sword = prices.sword + 1}',
    "actions/hello.lua": 'local tax = require("tax") function run() return tax.sword end',
    "actions/hello.json": {"players": True, "args": {"n": {"value": "integer", "min": 0, "max": 9, "optional": True}}}}
WITH_TABLES = {
    **PLAIN, "data/items.csv": "id,price,code:text\nsword,10,007\n", "data/waves.json": [{"id": 1, "size": 3}],
    "actions/hello.lua": action('return {ctx.data("items").sword, ctx.data("waves")[1].size}')}


def files(content):
    return lambda program, folder: write_folder(folder, content)


def example(path):
    return lambda program, folder: PREVIOUS.extract(folder, path)


def exported(content):
    def write(program, folder):
        with Cluster(program, REGIONS[:1]) as cluster:
            source = Path(cluster.directory, "source")
            write_folder(source, content)
            for words in (("apply", str(source)), ("export", str(folder))):
                done = schema(cluster[REGIONS[0]], *words)
                assert done.returncode == 0, done
    return write


def initialized(program, folder):
    with Cluster(program, (), start=False) as cluster:
        done = cluster.run("init", str(folder))
        assert done.returncode == 0, done


# For each name: a function with which the previous release writes the folder.
FOLDERS = {
    "libraries": files(WITH_LIBRARIES),
    "other_files": files({**PLAIN, "README.md": "# Notes", "docs/plan.json": "{", ".git/HEAD": "main"}),
    "data_with_repeated_id": files({**PLAIN, "data/purchases.csv": "id,item\nada,sword\nada,bow\n"}),
    "data_with_empty_id": files({**PLAIN, "data/guests.csv": "id,name\nada,Ada\n,Guest\n"}),
    "data_with_text_among_numbers": files({**PLAIN, "data/scores.csv": "id,score\na,1\nb,2\nc,n/a\nd,4\n"}),
    "data_with_players": files({**PLAIN, "data/players.csv": f"id,mail\nada,{ADDRESS}\n"}),
    "export": exported(WITH_LIBRARIES),
    "example_rpg": example("examples/rpg/backend"),
    "example_market": example("examples/market/schemas"),
    "library_in_a_folder": files({
        **PLAIN, "lib/shop/tax.lua": "return 2",
        "actions/hello.lua": 'local tax = require("shop/tax") function run() return tax end'}),
    "tables": files(WITH_TABLES),
    "tables_through_a_library": files({
        **WITH_TABLES, "lib/items.lua": 'return function(game) return game.data("items") end',
        "actions/hello.lua": action("return items(ctx).sword.price", "items")}),
    "tables_through_an_alias": files({
        **WITH_TABLES, "actions/hello.lua": action('local rows = ctx["data"] return rows("items").sword.price')}),
    "only_tables": files({"data/items.csv": WITH_TABLES["data/items.csv"]}),
    "export_with_tables": exported(WITH_TABLES),
    "init": initialized,
}


class DevelopmentNode(Node):
    arguments = ()

    def command(self):
        return [*super().command(), "--dev", *self.arguments]

    def environment(self):
        kept = ("GS_DATA_DIR", "GS_WITNESS_DIR", *self.cluster.extra)
        return {name: value for name, value in super().environment().items()
                if name in kept or not name.startswith("GS_")}


def definitions(node):
    """What the node has stored, and how the action `hello` and the check of heroes work."""
    types = [each["aggregateType"] for each in node.call("GET", "/schema").json["items"]]
    actions = [each["name"] for each in node.call("GET", "/actions").json["items"]]
    if "hello" not in actions:
        return {"types": types, "actions": actions}
    return {"types": types, "actions": actions, "hello": node.call("POST", "/actions/hello", {}).json.get("result"),
            "debt": node.call("PUT", "/state/hero/debtor", {"gold": -1}).status}


def develop(run, folder):
    with Cluster(run.runner, REGIONS[:1], start=False, node_type=DevelopmentNode) as cluster:
        node, = cluster
        node.arguments = ("--schemas", str(folder))
        node.start(wait=False)
        wait_for_progress("the node is ready, or exits", lambda: not node.alive() or node.ready())
        return definitions(node) if node.alive() else {"status": node.wait()}


def deploy(run, folder):
    with Cluster(run.runner, REGIONS[:1]) as cluster:
        node, = cluster
        out, export = Path(cluster.directory, "out"), Path(cluster.directory, "export")
        statuses = {"dry run": schema(node, "apply", str(folder), "--dry-run").returncode,
                    "apply": schema(node, "apply", str(folder)).returncode,
                    "export": schema(node, "export", str(export)).returncode,
                    "apply the export": schema(node, "apply", str(export)).returncode}
        out.mkdir()
        for language in ("csharp", "typescript"):
            statuses[language] = cluster.run("schema", "generate", str(folder), "--language", language, "--out",
                                             str(out)).returncode
        paths = [path for path in export.rglob("*") if path.is_file()]
        return {"statuses": statuses, "stored": definitions(node),
                "generated": sorted(path.name for path in out.iterdir()),
                "exported": {str(path.relative_to(export)): ADDRESS in path.read_text() for path in paths}}


def observe(run):
    seen = {}
    for name, write in FOLDERS.items():
        with tempfile.TemporaryDirectory() as parent:
            folder = Path(parent, "game")
            write(run.author, folder)
            seen[name] = {**deploy(run, folder), "development": develop(run, folder)}
        run.expect(name, seen[name]["statuses"], dict.fromkeys(seen[name]["statuses"], 0))
    return seen
