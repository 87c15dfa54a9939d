"""Health, the metrics and the status command say when writes fail for lack of a home, and name the region.

usage: test_missing_homes.py GLOBALSTATE"""
import os
import shutil
import signal
import sys
import unittest
from typing import Any

from support.builders import increment
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.players import put_schema
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PLAY = "function run(ctx) ctx.change('hero', 'ada', {{op = 'increment', path = '/n', by = 1}}) end"


def conditions(node: Any) -> dict[str, str]:
    """The detail of each home_unreachable condition, by region."""
    problems = node.call("GET", "/health").json["problems"]
    return {one["region"]: one["detail"] for one in problems if one["code"] == "home_unreachable"}


def plays(node: Any) -> bool:
    return bool(node.call("POST", "/actions/play", {}).status == 200)


class MissingHomes(unittest.TestCase):
    def start(self, regions: tuple[str, ...] = (EU, US), **settings: Any) -> Any:
        """Returns a cluster in which US is the home of hero/ada."""
        cluster = self.enterContext(Cluster(PROGRAM, regions=regions, GS_ACK_INTERVAL="200", **settings))
        cluster.wait_linked()
        cluster.wait_agreed()
        put_schema(cluster[US], "hero", {"writes": "home"})
        self.assertLess(cluster[US].call("PUT", "/actions/play", {"source": PLAY}).status, 300)
        wait_for("the switch to homes",
                 lambda: cluster[US].patch("hero/ada", increment("/n")).headers.get("home") == US)
        cluster.wait_converged()
        return cluster

    def test_an_unreachable_region(self) -> None:
        cluster = self.start()
        eu, us = cluster
        us.kill()
        self.assertEqual(eu.call("POST", "/actions/play", {}).json["code"], "home_unreachable")
        self.assertIn(f"{US} is unreachable", wait_for("the condition", lambda: conditions(eu).get(US)))
        self.assertEqual(list(conditions(eu)), [US])
        self.assertEqual(eu.call("GET", "/health").json["status"], "degraded")
        self.assertTrue(eu.ready())
        self.assertEqual(eu.metric(f'gs_problem{{code="home_unreachable",peer="{US}"}}'), 1)
        status = cluster.run("status", "--url", f"http://127.0.0.1:{eu.http_port}", "--token-file", cluster.token_file)
        self.assertIn("need one of its homes", status.stdout)

        wait_for("the count", lambda: eu.metric('gs_action_home_rejections_total{action="play"}') == 1)
        stats = eu.call("GET", "/actions").json["items"][0]["stats"]
        self.assertEqual((stats["rejections"], stats["homeRejections"], stats["failures"]), (1, 1, 0))
        self.assertIn(US, stats["lastHomeError"]["detail"])

        us.start()
        wait_for("its end", lambda: not conditions(eu))
        wait_for("a write", lambda: plays(eu))

    def test_a_relay_ends_the_condition(self) -> None:
        cluster = self.start((EU, US, AP), network=Network())
        cluster.network.isolate(US)
        wait_for("the condition", lambda: US in conditions(cluster[EU]))
        cluster.network.link(US, AP).heal()
        wait_for("its end", lambda: not conditions(cluster[EU]))
        wait_for("a write", lambda: plays(cluster[EU]))

    def test_a_cut_link_is_no_foreign_seed(self) -> None:
        """The forwarder accepts connections and closes them, as a proxy does."""
        cluster = self.start(network=Network())
        cluster.network.cut(EU, US)
        wait_for("the condition", lambda: US in conditions(cluster[EU]))
        codes = wait_for("a report of the seed", lambda: [
            one["code"] for node in cluster for one in node.call("GET", "/health").json["problems"]
            if one["code"].startswith("seed_") or one["code"] == "peer_lost"])
        self.assertNotIn("seed_foreign", codes)

    def test_a_revoked_home(self) -> None:
        cluster = self.start()
        cluster[US].kill()
        cluster.run("trust", "revoke", "--file", cluster.trust_file, "--region", US)
        cluster[EU].send_signal(signal.SIGHUP)
        wait_for("the reason", lambda: f"the key of its home {US} is revoked"
                 in cluster[EU].patch("hero/ada", increment("/n")).json["detail"])

    def test_the_key_that_delays_a_closing_is_named(self) -> None:
        cluster = self.start(GS_CLOSE_AFTER="200")
        eu, us = cluster
        line = cluster.run("keygen", "--region", "sa-east", "--out", os.path.join(cluster.directory, "coming")).stdout
        with open(cluster.trust_file, "a", encoding="ascii") as file:
            file.write(line)
        eu.send_signal(signal.SIGHUP)
        us.kill()
        shutil.rmtree(os.path.join(us.directory, "data"))
        us.start()
        wait_for("the remedy", lambda: any(one["code"] == "home_unreachable" and "sa-east" in one["remedy"]
                                           for one in eu.call("GET", "/health").json["problems"]))

    def test_a_lost_disk(self) -> None:
        cluster = self.start(GS_CLOSE_AFTER="600000")
        eu, us = cluster
        us.kill()
        shutil.rmtree(os.path.join(us.directory, "data"))
        us.start()
        for node in cluster:
            wait_for("the condition", lambda: "not closed yet" in conditions(node).get(US, ""))
            self.assertFalse(plays(node))
            self.assertEqual(node.call("GET", "/health").json["status"], "degraded")
            wait_for("readiness", node.ready)
        us.stop()
        us.extra["GS_CLOSE_AFTER"] = "200"
        us.start()
        for node in cluster:
            wait_for("a write", lambda: plays(node))
            wait_for("its end", lambda: not conditions(node))

    def test_no_condition_without_homes(self) -> None:
        with Cluster(PROGRAM, regions=(EU, US), GS_CLOSE_AFTER="600000") as cluster:
            cluster.wait_linked()
            cluster[US].write("player/ada", increment("/n"))
            cluster.wait_converged()
            ended = cluster[US].status()["origin"]
            cluster[US].kill()
            shutil.rmtree(os.path.join(cluster[US].directory, "data"))
            cluster[US].start()
            cluster[US].write("player/ada", increment("/n"))
            cluster.wait_converged()
            self.assertNotEqual(cluster[US].status()["origin"], ended)
            wait_for("health", lambda: cluster[US].call("GET", "/health").json["status"] == "ok")


if __name__ == "__main__":
    unittest.main()
