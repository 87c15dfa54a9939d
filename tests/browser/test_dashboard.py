"""The dashboard in a browser: it shows a live cluster, lets one go back in time,
and is for everybody.   usage: test_dashboard.py GLOBALSTATE FOLDER [SEED]

With a SEED each page is seen in both widths and both colours, but only in two of their four pairs.
Installs what package-lock.json names into FOLDER (once: until the lock changes). Pictures go to FOLDER/shots.
The environment variable SCENARIOS limits the run to some of the groups that the end of dashboard.mjs lists."""
import glob, json, os, subprocess, sys, tempfile, threading, time

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import Cluster, token, wait_for
from support.forwarder import Network
import scenes
from support import npm, standbys

PROGRAM, FOLDER = map(os.path.abspath, sys.argv[1:3])
SCRIPTS = glob.glob("*.mjs", root_dir=HERE)
MARKUP = "<img src=x onerror=alert(1)>"
RAIDER = "<i>bot23</i>"


def write(node, aggregate, *ops, kind="quest.done"):
    scenes.send(node, "PATCH", "/state/" + aggregate, {"ops": list(ops), "eventType": kind}, 200)


def play(cluster, over):
    """Writes that flow in every region."""
    number = 0
    while not over.wait(0.1):
        for node in cluster:
            number += 1
            write(node, "player/" + ("ada", "bob", "kim")[(number + number // 3) % 3],
                  {"op": "increment", "path": "/gold", "by": number % 7},
                  {"op": "add", "path": "/items", "value": ("sword", "crown", "potion")[number % 3]})


def with_standby(browser):
    """Runs a region with a standby until the browser's scenario for it has ended."""
    def reply(text):
        browser.stdin.write(text + "\n")
        browser.stdin.flush()
        return browser.stdout.readline()

    with Cluster(PROGRAM, regions=["eu-west"], start=False, DATABASE_URL=scenes.postgres().create("standbys"),
                 GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE) as region:
        first = standbys.start_active(region["eu-west"])
        second = standbys.start_standby(standbys.add_process(first, "b"))
        if reply(f"http://127.0.0.1:{first.http_port} http://127.0.0.1:{second.http_port}") == "hand over\n":
            first.stop()
            reply("done")


def deploy(node):
    with tempfile.TemporaryDirectory() as folder:
        os.makedirs(os.path.join(folder, "game", "actions"))
        source = 'function run(ctx) ctx.change("bell", "town", {{op = "increment", path = "/rings", by = 1}}) end'
        for name, text in (("token", token()), ("game/actions/ring.lua", source)):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        subprocess.run([PROGRAM, "schema", "apply", "game", "--url", f"http://127.0.0.1:{node.http_port}",
                        "--token-file", "token"], cwd=folder, stdout=subprocess.DEVNULL, check=True)


def answer(cluster, network, browser, end_writes):
    """Does what the browser's script asks for, until it ends."""
    troubled = None
    for line in browser.stdout:
        if line == "cut\n":
            network.isolate("ap-south")
            for region, motto in (("eu-west", "Forward"), ("ap-south", "Onward")):
                write(cluster[region], "guild/red", {"op": "set", "path": "/motto", "value": motto})
                write(cluster[region], "bag/ada", {"op": "add", "path": "/items", "value": f"gem of {region}"})
        elif line == "isolate\n":
            network.isolate("ap-south")
        elif line == "heal\n":
            network.heal()
        elif line in ("forked\n", "ahead\n", "suspended\n", "rpg\n"):
            troubled = getattr(scenes, line.strip())(PROGRAM)
        elif line == "end writes\n":
            end_writes()
        elif line == "deploy\n":
            deploy(cluster["eu-west"])
        elif line == "standby\n":
            with_standby(browser)
        elif line == "over\n":
            troubled.close()
        browser.stdin.write(f"http://127.0.0.1:{troubled['us-east'].http_port}\n" if troubled else "done\n")
        browser.stdin.flush()
    return browser.wait()


def main():
    npm.install(HERE, FOLDER, *SCRIPTS)
    shots = os.path.join(FOLDER, "shots")
    os.makedirs(shots, exist_ok=True)
    network = Network()
    with Cluster(PROGRAM, regions=["alone"], node_type=scenes.PostgresNode, GS_AUTH="off", JWT_SECRET=None) as alone, \
            Cluster(PROGRAM, network=network, start=False, node_type=scenes.PostgresNode) as cluster:
        for node in cluster:
            node.extra["GS_LOCATION"] = scenes.PLACES[node.region]
        cluster.start()
        cluster.wait_linked()
        write(cluster["eu-west"], "hero/eve", {"op": "increment", "path": "/gold", "by": 100},
              {"op": "set", "path": "/name", "value": MARKUP})
        write(cluster["eu-west"], "hero/eve", {"op": "increment", "path": "/gold", "by": -30}, kind="shop.bought")
        cluster["eu-west"].call("PUT", "/schema/offer", {"fields": {
            "/price": {"type": "register", "index": True}, "/tags": {"type": "set", "index": True}}})
        for number in range(1, 9):
            write(cluster["eu-west"], f"offer/o{number}", {"op": "set", "path": "/price", "value": 10 * number},
                  {"op": "add", "path": "/tags", "value": "rare" if number % 2 == 0 else "sword"})
        cluster["eu-west"].call("PUT", "/schema/bag", {"fields": {"/items": {"type": "set", "maxSize": 1}}})
        cluster["eu-west"].call("PUT", "/schema/sword", {"writes": "home"})
        wait_for("swords have homes", lambda: all(
            node.call("GET", "/state/sword/excalibur/home").json.get("agreed") for node in cluster))
        for owner in ("the lake", "Arthur"):
            write(cluster["us-east"], "sword/excalibur", {"op": "set", "path": "/owner", "value": owner})
        scenes.exploit(cluster["eu-west"])
        scenes.price_rise(cluster["eu-west"])
        scenes.board(alone["alone"], 50000)
        scenes.items(alone["alone"], 700)
        over = threading.Event()
        players = [threading.Thread(target=target, args=(cluster, over)) for target in (play, scenes.battles)]
        for player in players:
            player.start()

        def end_writes():
            assert all(player.is_alive() for player in players), "the writes have stopped"
            over.set()

        try:
            lasting = {"exp": int(time.time()) + 3600}
            question = {"node": f"http://127.0.0.1:{cluster['eu-west'].http_port}", "shots": shots,
                        "pairs": [int(sys.argv[3]) % 2] if len(sys.argv) > 3 else [0, 1],
                        "open": f"http://127.0.0.1:{alone['alone'].http_port}", "token": token(**lasting),
                        "only": os.environ.get("SCENARIOS", "").split(),
                        "regions": {node.region: f"http://127.0.0.1:{node.http_port}" for node in cluster},
                        "player": token("zoe", "state:read", **lasting),
                        "players": {sub: token(sub, "player", **lasting)
                                    for sub in ("auth0|mia", "max", "bot7", RAIDER)},
                        "agent": token("support@example.org", aggregates=["account/*"], **lasting),
                        "operator": token("operator@example.org", **lasting),
                        "helper": token("helper", "state:read state:write events:read", **lasting),
                        "reader": token("reader", "state:read", **lasting),
                        "watcher": token("watcher", "state:read sync:read", **lasting)}
            with subprocess.Popen(["node", "dashboard.mjs", json.dumps(question)], cwd=FOLDER, text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as browser:
                status = answer(cluster, network, browser, end_writes)
        finally:
            over.set()
            for player in players:
                player.join()
    sys.exit(status)


if __name__ == "__main__":
    main()
