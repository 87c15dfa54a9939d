"""The dashboard behind the router of three shards.   usage: test_dashboard_shards.py GLOBALSTATE FOLDER

Installs the packages of package-lock.json into FOLDER, and saves screenshots in FOLDER/shots."""
import contextlib, json, os, subprocess, sys, time

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import Cluster, token
from support.shard_cluster import Router, ShardCluster, addresses_of, id_in
from support.splitting import split
from support import npm
from scenes import PostgresNode

PROGRAM, FOLDER = map(os.path.abspath, sys.argv[1:3])
EU = "eu-west"


@contextlib.contextmanager
def router_after_split():
    with Cluster(PROGRAM, [EU], node_type=PostgresNode) as cluster, \
            Router([addresses_of(shard[EU]) for shard in split(cluster, 2)], is_patient=True) as router:
        for shard in range(2):
            router.wait_serves(shard)
        yield router


def main():
    npm.install(HERE, FOLDER, "harness.mjs", "shards.mjs")
    shots = os.path.join(FOLDER, "shots")
    os.makedirs(shots, exist_ok=True)
    with ShardCluster(PROGRAM, shards=3, regions=[EU], node_type=PostgresNode) as sharded, \
            router_after_split() as successors:
        router, failing = sharded.routers[EU], sharded.shards[1][EU]
        settings = {"node": router.url, "single": f"http://127.0.0.1:{sharded.shards[2][EU].http_port}",
                    "ids": [id_in(shard, 3, "realm") + "::ada" for shard in range(3)], "shots": shots,
                    "split": successors.url, "splitIds": [id_in(0, 2, name) for name in ("eve", "zoe")],
                    "token": token(exp=int(time.time()) + 3600)}
        with subprocess.Popen(["node", "shards.mjs", json.dumps(settings)], cwd=FOLDER, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as browser:
            for line in browser.stdout:
                if line == "stop\n":
                    failing.stop()
                else:
                    failing.start()
                    router.wait_serves(1)
                print("done", file=browser.stdin, flush=True)
    return browser.returncode


if __name__ == "__main__":
    sys.exit(main())
