"""What an operator watches: a real Prometheus with the project's rules and dashboard, on a real cluster.

usage: test_watching.py GLOBALSTATE
"""
import json
import re
import subprocess
import sys
import unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.key_server import KeyServer
from support.prometheus import DEPLOY, MACHINE, Prometheus

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
# The metrics of the identity provider exist only if one is configured. This is the public key of RFC 8037, A.2.
PROVIDER_KEY = {"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}
# Only processes with GS_STANDBY have these metrics; test_standby_watching.py covers their panels and alerts.
OF_STANDBYS = ("gs_active", "gs_standbys")


class Watching(unittest.TestCase):
    def test_a_region_that_stops(self):
        """Its alerts fire, and end when it is back; meanwhile each graph of the dashboard has something to show."""
        with KeyServer(PROVIDER_KEY) as provider, \
                Cluster(PROGRAM, GS_VERIFY_INTERVAL="1000", **provider.settings()) as cluster, \
                Prometheus(cluster) as prometheus:
            def alerts():
                return {alert for alert in prometheus.alerts() if alert[0] not in MACHINE}

            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PUT", "/subscriptions/mail", {"eventTypes": ["battle.won"]}).status, 201)
            wait_for("an action is stored",
                     lambda: cluster[EU].call("PUT", "/actions/ping", {"source": "function run() end"}).status == 200)
            self.assertEqual(cluster[EU].call("POST", "/actions/ping", {}).status, 200)
            self.write(cluster)
            backup = cluster.run("backup", cluster.directory + "/backup", **cluster[EU].environment())
            self.assertEqual(backup.returncode, 0, backup)
            wait_for("all are watched", lambda: prometheus.query("sum(gs_ready)") == [({}, 3)])
            wait_for(lambda: f"no alerts: {alerts()}", lambda: not alerts())
            for node in cluster:
                self.check_page(node)
            cluster[AP].stop()
            wanted = {("GlobalStateDown", AP, ""), ("GlobalStateUnreachable", EU, AP),
                      ("GlobalStateUnreachable", US, AP)}
            wait_for(lambda: f"{wanted}: {alerts()}", lambda: wanted <= alerts(), 60)
            self.write(cluster)
            self.check_dashboard(prometheus)
            wait_for("the suspension",
                     lambda: cluster[EU].call("POST", f"/peers/{AP}/suspend?stopped=true").status == 200, 60)
            wait_for(lambda: f"its alert: {alerts()}", lambda: ("GlobalStateSuspended", US, AP) in alerts(), 60)
            self.check_rules(prometheus)
            cluster[AP].start()
            wait_for(lambda: f"no alerts any more: {alerts()}", lambda: not alerts(), 60)

    def write(self, cluster):
        for node in cluster:
            for _ in range(5 if node.alive() else 0):
                self.assertEqual(node.call("PATCH", "/state/player/ada", WRITE).status, 200)

    def check_page(self, node):
        """Nothing that Prometheus' own check of metrics would say."""
        page = node.call("GET", "/metrics", bearer="").body
        done = subprocess.run(["promtool", "check", "metrics"], input=page, capture_output=True, check=False)
        self.assertEqual((done.returncode, done.stdout + done.stderr), (0, b""))
        text = page.decode()
        self.assertIn('gs_http_request_seconds_count{route="/state/{}/{}",method="PATCH",code="200"}', text)
        self.assertNotRegex(text, r"\bada\b")  # the id, not a part of "metadata" or of the commit
        self.assertRegex(text, r'\ngs_build_info\{version="[0-9.]+",commit="(unknown|[0-9a-f]{12}(-dirty)?)"\} 1\n')

    def check_dashboard(self, prometheus):
        panels = json.loads((DEPLOY / "grafana/globalstate.json").read_text(encoding="utf-8"))["panels"]
        queries = [(panel["title"], target["expr"]) for panel in panels for target in panel.get("targets", [])
                   if not target["expr"].startswith(OF_STANDBYS)]
        self.assertGreater(len(queries), 20)
        for title, expression in queries:
            with self.subTest(title):
                expression = re.sub(r"\$region|\$shard", ".*", expression).replace("$__rate_interval", "5m")
                self.assertIsNone(re.search(r"\$", expression), expression)
                wait_for(f"{title}: {expression}", lambda: prometheus.query(expression), 15)

    def check_rules(self, prometheus):
        """What the rules ask for is there, by the same labels; of problems that one which there is."""
        text = (DEPLOY / "prometheus/alerts.yml").read_text(encoding="utf-8")
        asked = set(re.findall(r'\b(?:gs|process)_\w+(?:{[^}]*})?(?=[ )[]|$)', text, re.MULTILINE))
        self.assertGreater(len(asked), 15)
        for series in asked:
            if not series.startswith(("gs_problem", "gs_shards", *OF_STANDBYS)) and "redis" not in series:
                with self.subTest(series):
                    wait_for(series, lambda: prometheus.query(series), 15)  # a scrape that times out hides it


if __name__ == "__main__":
    unittest.main()
