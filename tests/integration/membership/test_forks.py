"""A region's disk is copied while it is down, and both copies go on where nobody sees the other: its key signs two
histories, each of which another region builds on. An operator decides, and all come to the same, with every write once.
usage: test_forks.py GLOBALSTATE
"""
import glob, json, os, pathlib, shutil, sys, unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.notes import stored_notes
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
SECONDS = 60
REVOKED = b"\xcf" + b"\xff" * 8  # the sequence number of an entry that revokes an idempotency key


class Forks(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(PROGRAM, start=False, GS_ACK_INTERVAL="200")
        self.addCleanup(self.cluster.close)
        self.written = {}

    def write(self, region, field, times):
        for _ in range(times):
            answer = self.cluster[region].call("PATCH", "/state/world/shared", {"ops": [
                {"op": "increment", "path": "/by/" + field, "by": 1}]})
            self.assertIn(answer.status, (200, 201), answer)
        self.written[field] = self.written.get(field, 0) + times

    def data(self, region):
        return os.path.join(self.cluster[region].directory, "data")

    def database(self, region):
        return os.path.join(self.data(region), "globalstate.db")

    def alone(self, field, times):
        """The region runs where it knows of nobody whom it would have to ask."""
        node = self.cluster[EU]
        solo = os.path.join(self.cluster.directory, "solo")
        self.cluster.write(solo, node.trust_line + "\n")
        node.extra["GS_TRUST_FILE"] = solo
        node.start()
        self.write(EU, field, times)
        node.stop()
        del node.extra["GS_TRUST_FILE"]

    def meet(self, region, field, times):
        """The region runs with one other alone, which takes what it has and builds on it."""
        self.cluster[EU].start(wait=False)
        self.cluster[region].start(wait=False)
        for name in (EU, region):
            self.cluster[name].wait_ready(SECONDS)
        wait_for(region + " has it", lambda: self.shown(region).get(self.branch, 0) == self.written[self.branch])
        self.write(region, field, times)

    def shown(self, region):
        """{} while the node takes something out of its log."""
        answer = self.cluster[region].call("GET", "/state/world/shared")
        return answer.json["state"].get("by", {}) if answer.status == 200 else {}

    def make_fork(self):
        """Afterwards us-east is on one branch; ap-south and eu-west, which run, on the other."""
        self.alone("before", 2)
        copy = os.path.join(self.cluster.directory, "copy")
        shutil.copytree(self.data(EU), copy)
        self.branch = "first"
        self.alone("first", 3)
        self.meet(US, "on-first", 2)
        self.cluster[EU].stop()
        self.cluster[US].stop()
        shutil.rmtree(self.data(EU))
        shutil.copytree(copy, self.data(EU))
        self.cluster[EU].reboot()
        self.branch = "second"
        self.alone("second", 4)
        self.meet(AP, "on-second", 5)
        self.cluster[US].start()

    def located(self):
        items = self.cluster[US].call("GET", "/forks").json["items"]
        found = items and items[0]["located"]  # the same response must show which branch is here
        return items[0] if found else None

    def forks(self, *arguments):
        return self.cluster.run("forks", "--url", f"http://127.0.0.1:{self.cluster[US].http_port}", "--token-file",
                                self.cluster.token_file, *arguments)

    def check_end(self, expected):
        def done():
            return all(self.shown(node.region) == expected for node in self.cluster)
        wait_for(lambda: [self.shown(node.region) for node in self.cluster], done, SECONDS)
        self.cluster.wait_converged(SECONDS)
        for node in self.cluster:
            wait_for("a node that has just started looks up its branch", lambda: all(
                fork["state"] != "following" for fork in node.call("GET", "/forks").json["items"]), SECONDS)
            forks = node.call("GET", "/forks").json
            self.assertEqual([fork["state"] for fork in forks["items"]], ["decided"], forks)
            self.assertEqual(forks["imports"]["waiting"], 0, forks)
            self.assertEqual(node.states("world"), self.cluster[US].states("world"))
        self.cluster.check_logs()
        for node in self.cluster:
            node.stop()
            verified = self.cluster.run("verify", "--store", "sqlite:" + self.database(node.region), "--trust",
                                        self.cluster.trust_file)
            self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)

    def decide(self, *others, before=lambda: None):
        self.make_fork()
        fork = wait_for(lambda: self.cluster[US].call("GET", "/forks").json, self.located, SECONDS)
        wait_for("the metric that an alert uses, which is published periodically",
                 lambda: "\ngs_forked_origins 1\n" in self.cluster[US].call("GET", "/metrics", bearer="").body.decode())
        kept = next(branch for branch in fork["branches"] if branch["here"])
        self.assertEqual(kept["eventsHere"] >= 3, True, fork)
        before()
        text = self.forks()
        self.assertEqual(text.returncode, 0, text.stderr)
        self.assertIn("undecided  histories diverge after event", text.stdout)
        bad = self.forks("decide", fork["origin"], "--others", "keep", "--reason", "x")
        self.assertEqual(bad.returncode, 1)
        self.assertIn("/others", bad.stderr)
        answer = self.forks("decide", fork["origin"], "--keep", kept["hash"], "--reason", "test", "--json", *others)
        self.assertEqual(answer.returncode, 0, answer.stderr)
        again = self.forks("decide", fork["origin"], "--others", "drop", "--reason", "x")
        self.assertIn("already_decided", again.stderr)
        return json.loads(answer.stdout)

    def test_both_branches_are_kept(self):
        decided = self.decide("--others", "import", "--importer", AP)
        self.assertEqual((decided["others"], decided["importer"]), ("import", AP))
        self.write(US, "after", 1)
        self.check_end(self.written)

    def test_a_request_of_the_dropped_branch_can_be_repeated(self):
        """Its key is in a file, and the branch that stays has an event with the same sequence number."""
        write = self.write

        def post(region, field, number):
            event = {"aggregateType": "world", "aggregateId": "shared", "eventType": "counted",
                     "ops": [{"op": "increment", "path": "/by/" + field, "by": 1}]}
            answer = self.cluster[region].call("POST", "/events", {"events": [event] * 500},
                                               {"Idempotency-Key": f"{field}-{number}"})
            self.assertEqual(answer.status, 201, answer)
            self.written[field] = self.written.get(field, 0) + 500

        def write_many(region, field, times):
            write(region, field, times)
            for number in range(5 if field in ("first", "second") else 0):
                post(region, field, number)
            if field == "second":
                wait_for("a file of keys", lambda: glob.glob(self.data(region) + "/notes.requests/*-*"))

        self.write = write_many
        self.cluster[EU].extra["GS_REQUESTS_IN_MEMORY"] = "1000"
        self.decide("--others", "drop")
        del self.written["second"]
        wait_for("the branch is dropped", lambda: self.shown(EU) == self.written and self.cluster[EU].ready(), SECONDS)
        post(EU, "second", 0)
        self.cluster[EU].stop()
        for path in pathlib.Path(self.data(EU)).glob("notes.requests/*-*"):
            if REVOKED in path.read_bytes():
                path.unlink()
        self.cluster[EU].start()
        self.assertIn("the keys and all states are rebuilt from the log", self.cluster[EU].log())
        post(EU, "second", 1)
        self.check_end(self.written)

    def test_an_erasure_on_a_dropped_branch_counts(self):
        write = self.write

        def write_and_erase(region, field, times):
            write(region, field, times)
            if field == "second":  # the region is alone, so no other region's version is unknown
                answer = self.cluster[EU].call("POST", "/state/hero/ada/erase", {"reason": "ticket 4711"})
                self.assertEqual(answer.status, 200, answer)
        self.write = write_and_erase
        self.decide("--others", "drop")
        del self.written["second"]
        wait_for("the original decision is recorded everywhere", lambda: all(
            [item["reason"] for item in node.call("GET", "/erasures").json.get("items", [])] == ["ticket 4711"]
            and self.shown(node.region) == self.written for node in self.cluster), SECONDS)
        self.assertEqual([node.call("GET", "/state/hero/ada").status for node in self.cluster], [410] * 3)
        self.check_end(self.written)

    def test_an_erasure_reaches_the_files_of_a_dropped_branch(self):
        write = self.write

        def write_name(region, field, times):
            write(region, field, times)
            if field == "before":
                response = self.cluster[EU].call("PUT", "/schema/hero", {"personal": True, "fields": {}})
                self.assertIn(response.status, (200, 201), response)
            if field == "second":
                response = self.cluster[EU].call("PUT", "/state/hero/ada", {"state": {"name": "Ada Lovelace"}})
                self.assertIn(response.status, (200, 201), response)
                event = {"aggregateType": "mail", "aggregateId": "m", "eventType": "sent", "data": {"to": "Babbage"}}
                self.assertEqual(self.cluster[EU].call("POST", "/events", event, bearer=token("mailer")).status, 201)
        self.write = write_name
        self.decide("--others", "drop")
        del self.written["second"]
        wait_for("the branch is dropped", lambda: all(self.shown(node.region) == self.written for node in self.cluster),
                 SECONDS)
        self.assertTrue(any(name.startswith("left-") and b"Lovelace" in content
                            for name, content in stored_notes(self.cluster[AP]).items()))
        self.assertTrue(self.cluster[AP].files_with(b"Babbage"))
        wait_for("the erasure of the subject", lambda: self.cluster[AP].call(
            "POST", "/subjects/mailer/erase", {}).json.get("next", "") is None, SECONDS)
        self.assertEqual(self.cluster[AP].files_with(b"Babbage"), [])
        wait_for("the erasure is accepted", lambda: self.cluster[US].call(
            "POST", "/state/hero/ada/erase", {"reason": "on request"}).status == 200, SECONDS)
        for node in self.cluster:
            wait_for("completed", lambda: node.call("GET", "/state/hero/ada/erase").json.get("status") == "completed",
                     SECONDS)
            self.assertEqual(node.files_with(b"Lovelace"), [])
        self.check_end(self.written)

    def test_one_branch_is_dropped(self):
        """… but for what honest regions built on it. A cursor from that branch skips no event of the kept one."""
        write, cursors, early = self.write, [], []

        def write_and_read(region, field, times):
            if field == "first":
                write(region, field, 1)
                early.append(self.cluster[EU].call("GET", "/events").json["next"])
            write(region, field, 9 if field == "first" else times)
            if field == "on-second":  # ap-south has not detected the fork
                self.assertEqual(self.cluster[AP].call("GET", "/events?since=" + early[0]).status, 410)
            if field == "second":
                cursors.append(self.cluster[EU].call("GET", "/events").json["next"])

        def count_first(events):
            return sum("/by/first" in json.dumps(event.get("ops")) for event in events)

        def check_resumption():
            page = us.call("GET", "/events?since=" + cursors[0]).json
            self.assertEqual(count_first(page["events"]), 10, page)
            self.assertNotIn("/by/before", json.dumps(page))
            with WebSocket(us.http_port, token("server"), timeout=SECONDS) as socket:
                socket.subscribe("q", "world/shared", since=cursors[0], content="changes")
                self.assertEqual(socket.receive(), {"reset": {"id": "q", "reason": "history_gone"}})
            return page

        self.write, us = write_and_read, self.cluster[US]
        self.decide("--others", "drop", before=check_resumption)
        self.write(US, "after", 1)
        del self.written["second"]
        page = check_resumption()
        wait_for("ap-south has the decision", lambda: self.shown(AP) == self.written, SECONDS)
        self.assertEqual(count_first(self.cluster[AP].call("GET", "/events?since=" + page["next"]).json["events"]), 0)
        self.assertEqual(us.call("PUT", "/subscriptions/all", {"types": ["world"], "from": cursors[0]}).status, 201)
        self.assertEqual(count_first(us.call("POST", "/subscriptions/all/take", {"limit": 100}).json["events"]), 10)
        self.check_end(self.written)

    def replace_data(self, copy):
        self.cluster[EU].stop()
        shutil.rmtree(self.data(EU))
        shutil.copytree(copy, self.data(EU))

    def test_a_copy_of_the_node_rejects_the_cursors_of_another_history(self):
        eu, copy = self.cluster[EU], os.path.join(self.cluster.directory, "copy")
        eu.extra["GS_TRUST_FILE"] = os.path.join(self.cluster.directory, "solo")
        self.cluster.write(eu.extra["GS_TRUST_FILE"], eu.trust_line + "\n")

        def listen(since, content="changes"):
            with WebSocket(eu.http_port, token("server"), timeout=SECONDS) as socket:
                socket.subscribe("q", "world/shared", since=since, content=content)
                return socket.receive()

        def take(name):
            return json.dumps(eu.call("POST", f"/subscriptions/{name}/take", {"limit": 100}).json["events"])

        eu.start()
        start = eu.call("GET", "/events?since=now").json["next"]
        self.write(EU, "before", 1)
        shared = eu.call("GET", "/events").json["next"]
        eu.write("world/other", {"op": "set", "path": "/n", "value": 1})
        eu.stop()
        shutil.copytree(self.data(EU), copy)
        eu.start()
        self.write(EU, "first", 20)
        eu.write("world/other", {"op": "set", "path": "/n", "value": 2})
        with WebSocket(eu.http_port, token("server"), timeout=SECONDS) as socket:
            socket.subscribe("q", "world/*", since=start, content="state")
            merged = socket.receive()["change"]  # its cursor has a shared position, and a window into this history
        self.assertEqual(merged["merged"], 21)
        cursors = [eu.call("GET", "/events").json["next"], eu.call("GET", "/events?since=now").json["next"],
                   listen("now")["snapshot"]["cursor"]]
        self.replace_data(copy)
        eu.reboot()
        eu.start()
        self.assertEqual(eu.call("PUT", "/subscriptions/early", {"types": ["world"], "from": cursors[0]}).status, 201)
        self.write(EU, "second", 25)
        self.assertEqual(take("early").count("/by/before"), 1)  # the events of one aggregate come in order
        reset = {"reset": {"id": "q", "reason": "history_gone"}}
        for cursor in cursors:
            self.assertIn("another history", eu.call("GET", "/events?since=" + cursor).json["detail"])
            self.assertEqual(listen(cursor), reset)
            refused = eu.call("PUT", "/subscriptions/late", {"types": ["world"], "from": cursor})
            self.assertIn("another history", refused.json["detail"])
        with WebSocket(eu.http_port, token("server"), timeout=SECONDS) as socket:
            socket.subscribe("q", "world/*", since=merged["cursor"], content="state")
            self.assertEqual(socket.receive(), reset)
        self.assertEqual(eu.call("GET", "/events?type=world&since=" + shared).body.count(b"/by/second"), 25)
        self.assertIn("change", listen(shared))

    def test_a_copy_of_the_node_has_another_order_of_events(self):
        """The original only receives events, so there is no fork."""
        eu, us, copy = self.cluster[EU], self.cluster[US], os.path.join(self.cluster.directory, "copy")
        pair = os.path.join(self.cluster.directory, "pair")
        self.cluster.write(pair, eu.trust_line + "\n" + us.trust_line + "\n")

        def connect():
            for node in (eu, us):
                node.extra.update(GS_TRUST_FILE=pair, GS_ACK_INTERVAL="600000")
                node.start(wait=False)
            for node in (eu, us):
                node.wait_ready(SECONDS)

        def exchange(field, times):
            self.write(US, field, times)
            wait_for("the events of us-east", lambda: self.shown(EU) == self.written)

        connect()
        wait_for("the membership", lambda: eu.call("GET", "/events").body.count(b'"gs.member.sees"') >= 2)
        exchange("before", 1)
        eu.stop()
        shutil.copytree(self.data(EU), copy)
        eu.start()
        exchange("remote", 3)
        cursor = eu.call("GET", "/events").json["next"]
        us.stop()
        self.replace_data(copy)
        eu.start()
        self.write(EU, "second", 2)
        us.start()
        exchange("remote", 1)
        page = eu.call("GET", "/events?since=" + cursor)
        counts = [page.body.count(b"/by/" + name) for name in (b"before", b"second", b"remote")]
        self.assertEqual(counts, [0, 2, 1], page)
        self.assertEqual(page.json["next"].split(".")[2], cursor.split(".")[2])  # both name the same log


class DamagedNote(unittest.TestCase):
    def test_a_truncated_file_of_an_earlier_release_prevents_the_start(self):
        with Cluster(PROGRAM, start=False) as cluster:
            notes = os.path.join(cluster[EU].directory, "data", "notes")
            os.makedirs(notes)
            with open(os.path.join(notes, "import-found-1-0.note"), "wb") as file:
                file.write(b"\x92\x01\x91\x92")
            for _ in range(2):
                log = cluster[EU].start_refused()
                self.assertRegex(log, "the note import-found-1-0 is damaged.*Metadata is damaged")
                self.assertNotIn("log_damaged", log)


if __name__ == "__main__":
    unittest.main(verbosity=2)
