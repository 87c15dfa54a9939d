"""Starts three regions with deploy/production.env, and observes its settings from outside.

The test replaces only paths, addresses and the region's name.

usage: production.py GLOBALSTATE
"""
from __future__ import annotations

import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path
from typing import Any

from support import production
from support.cluster import REGIONS, Cluster, clean_environment
from support.http_client import SECRET, Client, token
from support.timed_node import FAKETIME_SETTINGS, TimedNode
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
FILE = Path(__file__).resolve().parents[2] / "deploy/production.env"
EU, US, _ = REGIONS
DAY = 86400
ADD = {"op": "increment", "path": "/gold", "by": 1}


def read_settings() -> dict[str, str]:
    """The variables that a shell gets from the file."""
    output = subprocess.check_output(["sh", "-c", 'set -ae; . "$0"; unset PWD; env', FILE], env={}, text=True)
    return dict(line.split("=", 1) for line in output.splitlines() if not line.startswith(("SHLVL=", "_=")))


def own_token(**claims: Any) -> str:
    return str(token(**{"aud": "globalstate", "exp": int(time.time()) + 1000 * DAY, **claims}))


class ProductionNode(TimedNode):
    def environment(self) -> dict[str, str]:
        usual, settings = super().environment(), read_settings()
        for name, value in settings.items():
            if name.endswith("_FILE"):
                settings[name] = usual.get(name, str(self.file(Path(value).name)))
        assert settings["SERVER_ADDR"].startswith("127.0.0.1:"), "SERVER_ADDR exposes unencrypted traffic"
        settings["SERVER_ADDR"] = f"127.0.0.1:{self.http_port}"
        places = ("GS_REGION", "GS_SEEDS", "GOSSIP_ADDR", "GS_DATA_DIR", "GS_WITNESS_DIR")
        clock = (*FAKETIME_SETTINGS, "FAKETIME_TIMESTAMP_FILE", "FAKETIME_NO_CACHE")
        return {**clean_environment(), **settings, **self.extra, **{name: usual[name] for name in (*places, *clock)}}

    def file(self, name: str) -> Path:
        return Path(self.directory, name)

    def client(self, bearer: str | None = None, timeout: float = 30) -> Client:
        return Client(self.http_port, bearer or own_token(), timeout)

    def read_status(self, bearer: str | None = None) -> int | None:
        """The status of a request for state, or None if the node does not listen yet."""
        try:
            return int(self.call("GET", "/state/player", bearer=bearer).status)
        except ConnectionError:
            return None


def create() -> Cluster:
    cluster = Cluster(PROGRAM, start=False, node_type=ProductionNode)
    for node in cluster:
        for name, text in (("jwt-secret", SECRET), ("denied", "")):
            node.file(name).write_text(text, encoding="ascii")
    return cluster


class Running(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(create())
        cls.cluster.start()
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]

    def test_the_node_listens_only_for_http_on_loopback_and_for_gossip(self) -> None:
        rows = [line.split() for table in ("tcp", "tcp6")
                for path in [Path(f"/proc/{self.node.process.pid}/net/{table}")] if path.exists()
                for line in path.read_text(encoding="ascii").splitlines()[1:]]
        sockets = {path.resolve().name for path in Path(f"/proc/{self.node.process.pid}/fd").iterdir()}
        listening = {row[1] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}
        self.assertEqual(listening, {f"0100007F:{port:04X}" for port in (self.node.http_port, self.node.gossip_port)})

    def test_the_audit_log_has_the_address_that_the_proxy_forwards(self) -> None:
        self.node.write("player/far", ADD, headers={"X-Forwarded-For": "192.0.2.7"})
        search = "/audit?target=/state/player/far"
        entries = wait_for("the entry", lambda: self.node.call("GET", search).json["entries"])
        self.assertEqual([entry["address"] for entry in entries], ["192.0.2.7"])

    def test_a_token_of_another_audience_is_rejected(self) -> None:
        command = ("token", "--secret-file", self.node.file("jwt-secret"), "--subject", "operator", "--scopes", "admin")
        tokens = [self.cluster.run(*command, *audience).stdout.strip()
                  for audience in (["--audience", "globalstate"], ["--audience", "billing"], [])]
        self.assertEqual([self.node.read_status(one) for one in tokens], [200, 401, 200])

    def test_a_token_is_revoked_without_a_restart(self) -> None:
        leaked = own_token(jti="leaked")
        self.assertEqual(self.node.read_status(leaked), 200)
        done = self.cluster.run("token", "revoke", "--deny-file", self.node.file("denied"), leaked)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.node.send_signal(signal.SIGHUP)
        wait_for("the revocation", lambda: self.node.read_status(leaked) == 401)

    def test_a_rejected_request_is_logged(self) -> None:
        self.assertEqual(self.node.call("GET", "/state/player/uninvited", bearer="").status, 401)
        wait_for("the log line", lambda: "/state/player/uninvited" in self.node.log())

    def test_no_shipped_file_enables_suspension_or_retention(self) -> None:
        files = [path for path in (FILE.parents[1] / "Containerfile", *FILE.parent.rglob("*"))
                 if path.is_file() and path.suffix not in (".md", ".pyc")]
        self.assertEqual([(path.name, line) for path in files for line in path.read_text(errors="replace").splitlines()
                          if not line.lstrip().startswith("#") and any(map(line.count, production.choices()))], [])


class Changing(unittest.TestCase):
    def test_a_node_waits_for_a_peer_of_its_own_cluster(self) -> None:
        cluster = self.enterContext(create())
        node = cluster[EU]
        with Cluster(PROGRAM, regions=[US]) as foreign:  # It has the default name.
            node.seeds.append(f"127.0.0.1:{foreign[US].gossip_port}")
            node.start(wait=False)
            wait_for("the port", node.read_status)
            wait_for("the rejection", lambda: "seed_foreign" in node.call("GET", "/health").body.decode())
        time.sleep(2)  # longer than the bounded wait for peers
        response = node.call("GET", "/state/player")
        self.assertEqual((response.status, response.json.get("code")), (503, "starting"))
        cluster[US].start(wait=False)
        wait_for("the node serves", lambda: node.read_status() == 200)

    def test_the_choices_declare_a_period_and_remove_events_after_a_year(self) -> None:
        cluster = self.enterContext(create())
        for each in cluster:
            each.extra.update(production.choices())
        cluster.start()
        cluster.wait_linked()
        node = cluster[EU]
        wait_for("the period", lambda: all(each.status()["suspendAfterMs"] == 20_000 for each in cluster))
        for _ in range(3):
            node.write("player/ada", ADD)
        cluster.wait_converged()
        node.stop()  # Retention removes only events that a stored checkpoint covers.
        node.start()
        cluster.wait_linked()
        self.assertEqual(node.call("GET", "/state/player/ada?atVersion=1").status, 200)
        for each in cluster:
            each.set_clock(366 * DAY)
        wait_for("the removal", lambda: node.call("GET", "/state/player/ada?atVersion=1").status == 410, 90)
        self.assertEqual(node.state("player/ada"), {"gold": 3})


class Text(unittest.TestCase):
    def test_every_setting_has_a_comment(self) -> None:
        lines = FILE.read_text(encoding="utf-8").splitlines()
        self.assertEqual([line for above, line in zip(lines, lines[1:])
                          if line[:1].isupper() and not above.startswith("# ")], [])


if __name__ == "__main__":
    unittest.main()
