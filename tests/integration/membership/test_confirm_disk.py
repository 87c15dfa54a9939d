"""A region reboots while another one is down: what is frozen, what /health says, and `globalstate confirm-disk`.

usage: test_confirm_disk.py GLOBALSTATE
"""
import os
import shutil
import sys
import tempfile
import unittest

from support.cluster import REGIONS, Cluster, token, wait_for

from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def buy(node, price=1):
    return node.call("PATCH", "/state/player/ada", {"ops": [{"op": "increment", "path": "/gold", "by": -price}]})


def use(node, name):
    return node.call("PATCH", "/state/item/" + name, {"ops": [{"op": "increment", "path": "/uses", "by": 1}]})


def problems(node):
    return {problem["code"]: problem for problem in node.call("GET", "/health").json["problems"]}


class ConfirmDisk(unittest.TestCase):
    server = None  # a database server on the machine of eu-west

    def begin(self, database_url=None, **settings):
        """eu-west holds 100 gold and the home of item/a."""
        self.cluster = Cluster(PROGRAM, start=False, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000")
        self.addCleanup(self.cluster.close)
        self.eu, self.us, self.ap = self.cluster
        self.data = os.path.join(self.eu.directory, "data")
        self.eu.extra.update(settings, DATABASE_URL=database_url)
        self.cluster.start()
        self.cluster.wait_linked()
        gold = {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 100}
        self.assertEqual(self.eu.call("PATCH", "/state/player/ada", {"ops": [gold]}).status, 200)
        self.assertEqual(self.eu.call("PUT", "/schema/item", {"writes": "home"}).status, 200)
        wait_for("all regions have agreed on homes", lambda: all(
            node.call("GET", "/state/item/a/home").json.get("agreed") for node in self.cluster))
        wait_for("item/a has its home", lambda: use(self.eu, "a").status == 200)
        self.cluster.wait_converged()

    def reboot(self, wait=True):
        if self.eu.alive():
            self.eu.stop()
        if self.server is not None:  # while it keeps running, its witness continues the incarnation
            self.server.restart()
        self.eu.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=self.cluster.witness)
        self.eu.start(wait)

    def confirm(self):
        return self.cluster.run("confirm-disk", "--url", f"http://127.0.0.1:{self.eu.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)

    def check_refused(self):
        refused = self.confirm()
        self.assertEqual(refused.returncode, 1, refused)
        self.assertIn("there is nothing to confirm", refused.stderr)
        self.assertNotIn("disk_unconfirmed", problems(self.eu))

    def check_confirmation(self):
        eu, us, ap = self.cluster
        self.check_refused()
        ap.stop()
        self.reboot()
        self.assertEqual(buy(eu).json["code"], "insufficient_rights")
        self.assertEqual(use(eu, "a").json["code"], "home_unreachable")
        wait_for("the others have the new incarnation's proposal", lambda: len(
            [name for name in us.status()["vector"] if name.startswith(EU)]) == 2)
        self.reboot()
        wait_for("the problem is named", lambda: "disk_unconfirmed" in problems(eu))
        eu.stop()
        eu.start()
        problem = wait_for("a restart does not forget it", lambda: problems(eu).get("disk_unconfirmed"))
        self.assertIn("globalstate confirm-disk", problem["remedy"])
        self.assertEqual(eu.call("POST", "/cluster/confirm-disk", bearer=token(scope="state:write")).status, 403)

        wait_for("us-east is linked", lambda: eu.peer(US)["reach"] == "direct")
        confirmed = self.confirm()
        self.assertEqual(confirmed.returncode, 0, confirmed)
        for answer in (buy(eu), use(eu, "a")):
            self.assertEqual(answer.status, 200, answer)
        wait_for("us-east gets rights", lambda: buy(us).status == 200)
        wait_for("us-east gets the home", lambda: use(us, "a").status == 200)
        names = (f"new{i}" for i in range(10000))
        for node in (eu, us):
            wait_for("a new id gets a home", lambda: use(node, next(names)).status == 200)
        wait_for("the problem is over", lambda: "disk_unconfirmed" not in problems(eu))

        ap.start()
        wait_for("ap-south gets the remaining rights", lambda: buy(ap, 98).status == 200)
        wait_for("ap-south gets the home", lambda: use(ap, "a").status == 200)
        self.cluster.wait_converged()
        for node in self.cluster:
            self.assertEqual((node.state("player/ada"), node.state("item/a")), ({"gold": 0}, {"uses": 4}))
            self.assertEqual(node.states("item"), eu.states("item"))
            self.assertNotIn("held", problems(node))
        self.cluster.check_logs()

    def test_sqlite(self):
        self.begin()
        self.check_confirmation()

    def test_postgresql(self):
        self.server = self.enterContext(Postgres())
        self.begin(self.server.create(EU))
        self.check_confirmation()

    def stop_a_region_with_standbys(self):
        server = self.enterContext(Postgres())
        self.begin(server.create(EU), GS_STANDBY="on", GS_LEASE="60000")
        self.ap.stop()
        self.eu.stop()
        return server

    def test_standbys_after_restarts_of_the_database(self):
        server = self.stop_a_region_with_standbys()
        for standby in ("on", "on", "off"):
            if self.eu.alive():
                self.eu.stop()
            server.restart()
            shutil.rmtree(self.data)
            self.eu.extra["GS_STANDBY"] = standby
            self.eu.start()
            self.assertEqual(buy(self.eu).json["code"], "insufficient_rights")
            wait_for("the problem is named", lambda: "disk_unconfirmed" in problems(self.eu))
        confirmed = self.confirm()
        self.assertEqual(confirmed.returncode, 0, confirmed)
        for answer in (buy(self.eu), use(self.eu, "a")):
            self.assertEqual(answer.status, 200, answer)
        self.ap.start()
        wait_for("ap-south gets the remaining rights", lambda: buy(self.ap, 99).status == 200)

    def test_a_copied_database_with_standbys_cannot_be_confirmed(self):
        server = self.stop_a_region_with_standbys()
        server.restart()
        server.query(f'CREATE DATABASE other TEMPLATE "{EU}"')
        self.eu.extra["DATABASE_URL"] = server.url("other")
        self.eu.start()
        self.check_refused()

    def test_a_restored_backup_cannot_be_confirmed(self):
        self.begin()
        self.ap.stop()
        self.reboot()
        wait_for("the problem is named", lambda: "disk_unconfirmed" in problems(self.eu))
        backup = os.path.join(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.run("backup", backup, "--data-dir", self.data).returncode, 0)
        self.eu.stop()
        shutil.rmtree(self.data)
        self.assertEqual(self.cluster.run("restore", backup, "--data-dir", self.data, GS_REGION=EU).returncode, 0)
        self.reboot()
        self.check_refused()
        self.assertEqual(buy(self.eu).json["code"], "insufficient_rights")

    def put_back_an_older_copy(self, told):
        """The original spends all gold after the copy was made, and only the region `told` hears of it."""
        copy = os.path.join(self.cluster.directory, "copy")
        self.eu.stop()
        shutil.copytree(self.data, copy)
        (self.ap if told is self.us else self.us).stop()
        self.eu.start()
        self.assertEqual(buy(self.eu, 100).status, 200)
        self.cluster.wait_converged()
        self.eu.stop()
        told.stop()
        shutil.rmtree(self.data)
        shutil.copytree(copy, self.data)
        self.reboot(wait=False)
        wait_for("it waits for a peer", lambda: "confirm-disk" in self.eu.log())
        self.assertEqual(buy(self.eu).json["code"], "starting")

    def test_a_copy_that_a_region_shows_to_be_behind_cannot_be_confirmed(self):
        self.begin()
        self.eu.extra["GS_CLOSE_AFTER"] = "600000"
        self.put_back_an_older_copy(told=self.us)
        self.us.start()
        self.eu.wait_ready()
        wait_for("the purchase is back", lambda: self.eu.state("player/ada") == {"gold": 0})
        self.check_refused()

    def test_a_false_confirmation_removes_nothing(self):
        self.begin()
        self.put_back_an_older_copy(told=self.ap)
        self.assertEqual(self.confirm().returncode, 0)
        self.ap.start()
        wait_for("ap-south holds the closing", lambda: "held" in problems(self.ap))
        self.assertEqual(self.ap.state("player/ada"), {"gold": 0})
        self.assertNotIn("disk_found", self.ap.log())


if __name__ == "__main__":
    unittest.main(verbosity=1)
