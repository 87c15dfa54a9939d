"""Figures of what changes: on one node, in three regions, after a restart, and for limited tokens.

usage: test_analytics.py GLOBALSTATE"""
import re, sys, time, unittest

from support.builders import event, increment
from support.cluster import REGIONS, Cluster, token, wait_for
from support.waits import timed

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def fight(aggregate, *ops, name="fight.won"):
    return event(aggregate, *ops, eventType=name)


class Analytics(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM)
        cls.cluster.wait_linked()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def post(self, region, *events, actor="tester"):
        bearer = token(actor, "events:write state:write state:read")
        answer = self.cluster[region].call("POST", "/events", {"events": list(events)}, bearer=bearer)
        self.assertEqual(answer.status, 201, answer)

    def ask(self, region, what, **options):
        answer = self.cluster[region].call("GET", "/analytics/" + what, **options)
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def test_counts_are_what_was_written(self):
        for number in range(30):
            self.post(EU, *(fight(f"monster/m{i}", increment("/gold", 1)) for i in range(number % 5 + 1)),
                      actor=f"a{number % 7}")
        shown = self.ask(EU, "state?type=monster&window=1h")
        self.assertEqual((shown["window"], shown["type"], shown["scope"]), ("1h", "monster", "region"))
        self.assertEqual((shown["aggregates"], shown["changed"]), (5, 90))
        self.assertEqual(shown["distinct"], {"aggregates": 5, "actors": 7})
        self.assertEqual([(item["aggregateId"], item["changes"]) for item in shown["hottest"]],
                         [("m0", 30), ("m1", 24), ("m2", 18), ("m3", 12), ("m4", 6)])
        self.assertLessEqual(shown["error"], 0.01)
        self.assertEqual(shown["forecast"], {"changesPerSecond": [], "error": None})
        self.assertNotIn("since", shown)
        self.assertLessEqual(shown["bytes"]["p50"], shown["bytes"]["max"])
        self.assertAlmostEqual(shown["changesPerSecond"], 90 / 3600, delta=0.003)

    def test_regions_agree_on_the_cluster(self):
        for number, region in enumerate(REGIONS):
            self.post(region, *(fight(f"guild/g{i}", increment("/gold", 1), name="guild.paid")
                                for i in range(10 * (number + 1))))
        self.cluster.wait_converged()
        for number, region in enumerate(REGIONS):
            own = self.ask(region, "state?type=guild&window=24h")
            self.assertEqual((own["changed"], own["aggregates"]), (10 * (number + 1), 30), region)
            everywhere = self.ask(region, "state?type=guild&window=24h&scope=cluster")
            self.assertEqual((everywhere["changed"], everywhere["distinct"]["aggregates"]), (60, 30), region)
        answers = [self.ask(region, "events?window=24h&scope=cluster") for region in REGIONS]
        for answer in answers:
            self.assertEqual(answer["events"], answers[0]["events"])
            self.assertEqual(answer["byType"], answers[0]["byType"])
            self.assertEqual(answer["byRegion"], answers[0]["byRegion"])
            self.assertIn({"eventType": "guild.paid", "count": 60}, answer["byType"])
        delays = {item["region"]: item["p99"] for item in answers[0]["latencyMs"]["visible"]}
        self.assertEqual(set(delays), {US, AP})

    @timed
    def test_remote_writes_are_visible_soon(self):
        for region in (US, AP):
            self.post(region, *(fight(f"camp/c{i}", increment("/gold", 1)) for i in range(20)))
        self.cluster.wait_converged()
        delays = self.ask(EU, "events?window=24h&scope=cluster")["latencyMs"]["visible"]
        self.assertLess(max(item["p99"] for item in delays), 5000)

    def test_conflicts_are_counted_once(self):
        before = self.ask(EU, "events?window=1h")["conflicts"]["count"]
        for region in (US, AP):
            ops = [{"op": "set", "path": "/owner", "value": region}]
            self.cluster[region].call("PATCH", "/state/place/p", {"ops": ops})
        self.cluster.wait_converged()
        recorded = len(self.cluster[EU].call("GET", "/conflicts").json["conflicts"])
        for _ in range(2):
            shown = self.ask(EU, "events?window=1h")["conflicts"]
            self.assertEqual(shown["count"], recorded)
            self.assertEqual(sum(item["count"] for item in shown["byRule"]), recorded)
        self.assertGreaterEqual(recorded, before)

    def alarms(self, region):
        metrics = self.cluster[region].call("GET", "/metrics", bearer="").body
        return int(re.search(rb"\ngs_anomalies_total (\d+)", metrics)[1])

    def test_a_cheat_is_seen_at_once(self):
        for number in range(15):
            self.post(EU, *(fight(f"hero/h{number}", increment("/gold", i % 9 + 1)) for i in range(20)),
                      actor=f"h{number}")
        self.assertEqual(self.ask(EU, "state?type=hero")["anomalies"], [])
        alarms = self.alarms(EU)
        self.post(EU, fight("hero/h3", increment("/gold", 100000)), actor="h3")
        found = self.ask(EU, "state?type=hero")["anomalies"]
        self.assertEqual(len(found), 1, found)
        item = found[0]
        self.assertEqual((item["aggregateType"], item["aggregateId"], item["actor"], item["path"], item["seen"],
                          item["expected"], item["measure"]), ("hero", "h3", "h3", "/gold", 100000, 9, "size"))
        self.assertAlmostEqual(item["score"], 11111.1, delta=0.1)
        self.assertEqual(self.ask(EU, "events")["anomalies"], found)
        self.cluster.wait_converged()
        self.assertEqual(self.ask(US, "state?type=hero")["anomalies"], [])
        self.assertEqual([one["actor"] for one in self.ask(US, "state?type=hero&scope=cluster")["anomalies"]], ["h3"])
        self.assertEqual((self.alarms(EU), self.alarms(US)), (alarms + 1, 0))
        self.cluster[EU].stop()
        self.cluster[EU].start()
        wait_for("the log is read", lambda: self.ask(EU, "state?type=hero&window=24h")["anomalies"] == found)
        self.assertEqual(self.alarms(EU), 0, "it is no news any more")

    def test_a_restart_reads_the_log_again(self):
        self.post(AP, *(fight(f"ship/s{i % 4}", increment("/gold", 1)) for i in range(100)))
        self.cluster.wait_converged()
        before = self.ask(AP, "state?type=ship&window=24h&scope=cluster")
        all_before = self.ask(AP, "events?window=24h&scope=cluster")["events"]
        self.cluster[AP].stop()
        self.cluster[AP].start()
        self.cluster[AP].wait_ready()
        self.post(AP, fight("ship/s0", increment("/gold", 1)))
        shown = wait_for("the log is read", lambda: (lambda now: None if "since" in now else now)(
            self.ask(AP, "state?type=ship&window=24h&scope=cluster")))
        self.assertEqual(shown["changed"], before["changed"] + 1)
        self.assertEqual(shown["hottest"][0]["changes"], before["hottest"][0]["changes"] + 1)
        self.assertEqual(self.ask(AP, "events?window=24h&scope=cluster")["events"], all_before + 1)

    def test_limited_tokens_learn_of_their_types_alone(self):
        self.post(EU, fight("open/o", increment("/gold", 1)), fight("secret/s", increment("/gold", 1)),
                  fight("secret/s", increment("/gold", 1)))
        limited = token("guest", "events:read", aggregates=["open/*", "secret/other"])
        shown = self.ask(EU, "state?window=24h", bearer=limited)
        self.assertEqual((shown["changed"], shown["aggregates"], shown["anomalies"]), (1, None, []))
        self.assertEqual([item["aggregateType"] for item in shown["hottest"]], ["open"])
        self.assertEqual(self.ask(EU, "state?type=open", bearer=limited)["aggregates"], 1)
        for what in ("state?type=secret", "state?type=monster", "events"):
            answer = self.cluster[EU].call("GET", "/analytics/" + what, bearer=limited)
            self.assertEqual((answer.status, answer.json["code"]), (403, "forbidden"), what)
        answer = self.cluster[EU].call("GET", "/analytics/state", bearer=token("guest", "state:read"))
        self.assertEqual(answer.status, 403)

    def test_what_is_wrong_is_named(self):
        for what, field in (("state?window=7d", "window"), ("events?scope=world", "scope"), ("state?type=a/b", "type"),
                            ("events?type=player", None), ("state?window=1m&window=1h", None)):
            answer = self.cluster[EU].call("GET", "/analytics/" + what)
            self.assertEqual((answer.status, answer.json.get("field")), (400, field), answer)

    @timed
    def test_speed(self):
        for pause in (10, 0):  # what is usual is known of stretches that are over
            for number in range(40):
                self.post(US, *(fight(f"cart/c{number}", increment("/gold", 1)) for _ in range(3)), actor=f"c{number}")
            time.sleep(pause)
        self.assertEqual(self.ask(US, "state?type=cart")["anomalies"], [])
        for _ in range(15):
            self.post(US, *(fight("cart/c0", increment("/gold", 1)) for _ in range(10)), actor="c0")
        found = self.ask(US, "state?type=cart")["anomalies"]
        self.assertEqual([(item["actor"], item["measure"], "path" in item) for item in found], [("c0", "speed", False)])


if __name__ == "__main__":
    unittest.main()
