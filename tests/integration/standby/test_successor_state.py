"""A successor has everything that its predecessor had, whether its data directory is empty or outdated.

usage: test_successor_state.py GLOBALSTATE
"""
import itertools
import json
import os
import shutil
import sys
import unittest
from datetime import datetime, timezone

from support.builders import increment
from support.cluster import wait_for
from successors import SECONDS, US, Successors

Successors.program = sys.argv.pop(1)
IN_MEMORY = 1000
BATCH = 500


class State(Successors):
    def rows(self, sql):
        return [value for value, in self.server.query(sql, "eu")]

    def notes(self):
        return self.rows("SELECT name FROM global_state.notes")

    def files(self, machine, folder):
        path = self.folder(machine, folder)
        return set(os.listdir(path)) - {"new", "warm.note", "warm.next"} if os.path.isdir(path) else set()

    def reward(self, key):
        """Returns whether the request was recognized as a retry."""
        response = self.succeeds(lambda: self.eu.patch("player/ada", increment("/gold", 5),
                                                       headers={"Idempotency-Key": key}))
        return response.headers.get("idempotency-replayed") == "true"

    def bury(self, key, machine):
        """Makes a request, and so many others that its key is in a file and in no checkpoint."""
        self.reward(key)
        events = [{"aggregateType": "player", "aggregateId": "bob", "eventType": "won",
                   "ops": [{"op": "increment", "path": "/wins", "by": 1}]}] * BATCH
        extra = itertools.count()

        def has_another_file(files):
            """Only keyed writes complete a file that was delayed by its predecessor."""
            if self.files(machine, "notes.requests") != files:
                return True
            headers = {"Idempotency-Key": f"{key}-extra-{next(extra)}"}
            self.succeeds(lambda: self.eu.call("POST", "/events", {"events": events[:50]}, headers), 201)
            return False

        for run in range(12):
            files = self.files(machine, "notes.requests")
            for batch in range(IN_MEMORY // BATCH):
                self.succeeds(lambda: self.eu.call("POST", "/events", {"events": events},
                                                   {"Idempotency-Key": f"{key}-{run}-{batch}"}), 201)
            if run >= 2 and self.eu.extra["GS_STANDBY"] == "off":  # only then can a slow disk cost keys
                wait_for("another file", lambda: has_another_file(files), SECONDS)
        position = int(self.rows("SELECT max(position) FROM global_state.delta_log")[0])

        def checkpointed():
            self.succeeds(lambda: self.eu.call("POST", "/events", {"events": events[:100]}), 201)
            return any(int(at) >= position for at in self.rows("SELECT position FROM global_state.checkpoints"))
        wait_for("a checkpoint", checkpointed, SECONDS, every=0.2)

    def check_rewards(self, *keys):
        self.assertEqual([self.reward(key) for key in keys], [True] * len(keys))
        self.assertEqual(self.eu.state("player/ada"), {"gold": 5 * len(keys)})

    def test_old_keys(self):
        self.begin(standby="off", GS_REQUESTS_IN_MEMORY=str(IN_MEMORY))
        self.bury("before", "a")
        self.assertNotEqual(self.rows("SELECT name FROM global_state.idempotency_files"), [])
        self.server.query("DELETE FROM global_state.idempotency_files", "eu")  # as release 0.6 left the table
        self.continue_on("a", GS_STANDBY="on")
        self.continue_on("b")
        self.check_rewards("before")
        self.bury("on-b", "b")
        self.continue_on("a")
        self.check_rewards("before", "on-b")

        self.start_standby("c")
        wait_for("a standby downloads the files in advance", lambda: self.files("c", "notes.requests") >= set(
            self.rows("SELECT name FROM global_state.idempotency_files")), SECONDS)

    def test_old_keys_after_turning_the_setting_off(self):
        self.begin(GS_REQUESTS_IN_MEMORY=str(IN_MEMORY))
        self.server.query("ALTER TABLE global_state.idempotency_files ADD CONSTRAINT broken CHECK (false)", "eu")
        self.bury("first", "a")
        wait_for("a failed upload", lambda: "requests_not_kept" in self.eu.log())
        self.server.query("ALTER TABLE global_state.idempotency_files DROP CONSTRAINT broken", "eu")
        wait_for("the upload is retried", lambda: self.rows("SELECT name FROM global_state.idempotency_files"))
        self.bury("second", "a")
        self.continue_on("b", GS_STANDBY="off")
        self.check_rewards("first", "second")
        self.continue_on("c")
        self.check_rewards("first", "second")

    def test_what_is_in_the_log(self):
        self.begin()
        eu = self.eu
        self.assertEqual(eu.call("PUT", "/schema/item", {"writes": "home"}).status, 200)
        self.assertEqual(eu.call("POST", "/subjects/cheater/ban", {"reason": "aimbot"}).status, 200)
        self.assertEqual(eu.call("PUT", "/subscriptions/mail", {"types": ["letter"]}).status, 201)

        def write(name, event_type):
            event = {"aggregateType": "letter", "aggregateId": name, "eventType": event_type,
                     "ops": [increment("/n")]}
            key = {"Idempotency-Key": name}
            return self.succeeds(lambda: eu.call("POST", "/events", {"events": [event]}, key), 201).json["events"][0]

        def take():
            return wait_for("events", lambda: [taken] if (
                taken := eu.call("POST", "/subscriptions/mail/take", {}).json).get("events") else None, SECONDS)[0]

        write("first", "sent")
        self.assertEqual(eu.call("POST", "/subscriptions/mail/done", {"lease": take()["lease"]}).status, 204)
        schema = eu.call("GET", "/schema/item").json
        self.continue_on("b")
        second = write("second", "returned")
        self.continue_on("a")
        self.assertEqual(eu.call("GET", "/schema/item").json, schema)
        self.assertEqual([ban["subject"] for ban in eu.call("GET", "/bans").json["items"]], ["cheater"])
        self.assertEqual([event["eventId"] for event in take()["events"]], [second["eventId"]])
        found = self.succeeds(lambda: eu.call("GET", "/history?eventType=returned")).json
        self.assertEqual([event["eventId"] for event in found["events"]], [second["eventId"]], "the search index")

    def check_timeline(self):
        """Only regions on the same timeline link with each other."""
        wait_for("us-east is linked", lambda: self.eu.peer(US)["reach"] == "direct", SECONDS)

    def test_the_timeline_moves_in_and_out(self):
        self.begin(standby="off", GS_TIMELINE="second")
        self.origins()
        self.eu.stop()
        self.eu.extra["GS_TIMELINE"] = None
        self.assertIn("timeline.note", self.files("a", "notes"))
        self.server.query("DELETE FROM global_state.notes", "eu")  # as release 0.6 left the region
        self.cluster.write(self.folder("a", "notes", "timeline.note"), "second")
        shutil.copytree(self.folder("a"), self.folder("outdated"))
        for name, text in (("timeline", "first"), ("stale", "1")):
            self.cluster.write(self.folder("outdated", "notes", name + ".note"), text)

        self.continue_on("b", GS_STANDBY="on")  # the wrong order: the directory with the notes comes second
        self.assertIn("metadata_missing", self.eu.log())
        for machine in ("a", "b", "outdated"):
            self.continue_on(machine)
            self.check_timeline()
            self.assertEqual(self.files(machine, "notes"), set())
        self.assertNotIn("stale", self.notes())
        self.continue_on("c", GS_TIMELINE="second")
        self.continue_on("d", GS_STANDBY="off")
        self.check_timeline()
        self.assertIn("timeline", self.notes())
        self.assertIn("timeline.note", self.files("d", "notes"))

    def test_backup_and_restore_use_the_notes_in_the_database(self):
        self.begin(GS_TIMELINE="second")
        self.origins()
        self.cluster.wait_converged()
        self.eu.extra["GS_TIMELINE"] = None
        backup = os.path.join(self.cluster.directory, "backup")
        self.move(self.eu, "empty")
        self.assertEqual(json.loads(self.command(self.eu, "backup", backup, "--json"))["timeline"], "second")
        self.eu.stop()

        def restore(*options):
            self.server.query("DROP DATABASE eu WITH (FORCE)")
            self.server.create("eu")
            self.move(self.eu, "restoring")
            self.command(self.eu, "restore", backup, *options)
            self.server.query("DROP TABLE IF EXISTS global_state.active_lease", "eu")  # saves waiting for its expiry

        restore()
        self.continue_on("b")
        self.check_timeline()
        self.assertEqual(self.origins(), 2)
        self.eu.stop()
        now = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        restore("--at", now, "--timeline", "third")
        self.assertEqual(self.rows("SELECT name || '=' || encode(bytes, 'escape') FROM global_state.notes "
                                   "WHERE name <> 'migrated'"), ["timeline=third"])

    def test_a_fork_and_its_decision(self):
        """us-east signs two histories, and eu-west is on the one that loses."""
        self.begin(start=False)
        eu, us, ap = self.cluster
        data, copy = os.path.join(us.directory, "data"), os.path.join(us.directory, "copy")
        solo = os.path.join(self.cluster.directory, "solo")
        self.cluster.write(solo, us.trust_line + "\n")

        def branch(name, peer=None):
            us.extra["GS_TRUST_FILE"] = solo
            us.start()
            self.succeeds(lambda: us.patch("world/w", increment("/" + name), headers={"Idempotency-Key": name}))
            us.stop()
            del us.extra["GS_TRUST_FILE"]
            if peer is not None:
                peer.start(wait=False)
                us.start()
                peer.wait_ready(SECONDS)
                wait_for("the peer has the branch", lambda: name in peer.state("world/w"), SECONDS)
                self.succeeds(lambda: peer.patch("world/w", increment("/on-" + name),
                                                 headers={"Idempotency-Key": "on-" + name}))

        def forks(node):
            return node.call("GET", "/forks").json.get("items") or [{"state": None, "located": False}]

        branch("before")
        shutil.copytree(data, copy)
        branch("lost", eu)
        us.stop()
        eu.stop()
        shutil.rmtree(data)
        shutil.copytree(copy, data)
        us.reboot()
        branch("kept", ap)
        self.continue_on("a")
        wait_for("the proof is stored", lambda: any(name.startswith("fork-") for name in self.notes()), SECONDS)
        kept = wait_for("the fork is located", lambda: forks(ap)[0]["located"] and [
            side for side in forks(ap)[0]["branches"] if side["here"]], SECONDS)[0]
        self.continue_on("b")
        self.cluster.run("forks", "--url", f"http://127.0.0.1:{ap.http_port}", "--token-file", self.cluster.token_file,
                         "decide", forks(ap)[0]["origin"], "--keep", kept["hash"], "--reason", "test", "--others",
                         "import", "--importer", eu.region).check_returncode()
        expected = dict.fromkeys(("before", "lost", "on-lost", "kept", "on-kept"), 1)
        wait_for("every write counts once", lambda: all(
            node.call("GET", "/state/world/w").json.get("state") == expected for node in self.cluster), SECONDS)
        self.cluster.wait_converged(SECONDS)
        us.stop()
        ap.stop()
        self.continue_on("a")
        self.assertEqual([fork["state"] for fork in forks(eu)], ["decided"])
        self.assertEqual(eu.state("world/w"), expected)
        self.assertTrue(any(name.startswith("decided-") for name in self.notes()))
        self.assertEqual(self.files("a", "notes") | self.files("b", "notes"), set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
