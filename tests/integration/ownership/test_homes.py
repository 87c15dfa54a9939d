"""Types whose aggregates have one home each: who decides, how homes move, and what cannot be written while one is away.

usage: test_homes.py GLOBALSTATE"""
import concurrent.futures, json, subprocess, sys, tempfile, threading, time, unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, token, wait_for
from support.waits import in_time
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def take(name):
    return {"ops": [{"op": "require", "path": "/owner", "exists": False},
                    {"op": "set", "path": "/owner", "value": name}]}


def sales(names, atomic):
    return {"atomic": atomic, "events": [
        {"aggregateType": "sword", "aggregateId": name, "eventType": "sold", **take("y")} for name in names]}


class Homes(unittest.TestCase):
    network = None
    regions = REGIONS

    def setUp(self):
        self.cluster = Cluster(PROGRAM, self.regions, network=self.network and self.network(), GS_ACK_INTERVAL="200",
                               GS_CLOSE_AFTER="1000")
        self.addCleanup(self.cluster.close)
        self.cluster.wait_linked()
        self.declare("sword")

    def declare(self, kind, **more):
        answer = self.cluster[EU].call("PUT", "/schema/" + kind, {"writes": "home", **more})
        self.assertEqual(answer.status, 200, answer)
        wait_for("all regions have agreed", lambda: all(
            node.call("GET", f"/state/{kind}/x/home").json.get("agreed") for node in self.cluster))

    def write(self, region, name, status=200, **headers):
        answer = self.cluster[region].patch("sword/" + name, increment("/uses"), headers=headers)
        self.assertEqual(answer.status, status, answer)
        return answer

    def program(self, region, *arguments):
        return subprocess.run([PROGRAM, *arguments, "--url", f"http://127.0.0.1:{self.cluster[region].http_port}",
                               "--token-file", self.cluster.token_file], capture_output=True, text=True, timeout=60)

    def command(self, region, *arguments):
        """globalstate home …"""
        done = self.program(region, "home", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def home(self, region, name):
        return self.cluster[region].call("GET", f"/state/sword/{name}/home").json["region"]

    def audited(self, region):
        return [entry["action"] for entry in self.cluster[region].call("GET", "/audit?kind=admin").json["entries"]]

    def metrics(self, region):
        lines = self.cluster[region].call("GET", "/metrics").body.decode().splitlines()
        return {line.split()[0]: float(line.split()[1]) for line in lines if line.startswith("gs_homes_")}

    def refusals(self, region):
        """Metrics are published periodically. Once they count a new aggregate, they include all earlier requests."""
        def aggregates():
            lines = self.cluster[region].call("GET", "/metrics").body.decode().splitlines()
            return next(float(line.split()[1]) for line in lines if line.startswith("gs_aggregates "))

        for _ in range(2):  # the first increase may be that of an earlier request
            before = aggregates()
            self.assertEqual(self.cluster[region].call("PUT", f"/state/mark/{time.time_ns()}", {"n": 1}).status, 201)
            wait_for("new metrics", lambda before=before: aggregates() > before)
        return self.metrics(region)["gs_homes_refused_total"]

    def check_refused(self, region, name, home):
        """At once, or, while nobody knows that it is gone, within a second."""
        began = time.monotonic()
        answer = self.write(region, name, 503)
        in_time(time.monotonic() - began, 4)  # on a busy machine
        self.assertEqual((answer.json["code"], answer.json["home"]["region"]), ("home_unreachable", home), answer)
        self.assertIn("heard", answer.json["home"])
        self.assertIn("retry-after", answer.headers)


class Alone(Homes):
    regions = (EU,)

    def test_new_homes_leave_room_for_their_writes(self):
        """17 events and their 4,080 new homes are one more than a commit holds."""
        for atomic in (True, False):
            events = [{"eventType": "forged", "changes": [
                {"aggregateType": "sword", "aggregateId": f"{atomic}-{i}-{j}", "ops": take("x")["ops"][1:]}
                for j in range(240)]} for i in range(17)]
            client = self.cluster[EU].client(timeout=120)
            self.addCleanup(client.close)
            answer = client.call("POST", "/events", {"atomic": atomic, "events": events}, {"Wait": "10000"})
            self.assertEqual(answer.status, 201, answer.body[-400:])


class Together(Homes):
    def test_a_home_follows_its_use(self):
        for region in (EU, US, US, AP):
            answer = self.write(region, "a")
            self.assertEqual((answer.headers["home"], answer.json["home"]), (region, {"region": region}))
        self.cluster.wait_converged()
        for region in REGIONS:
            self.assertEqual(self.cluster[region].call("GET", "/state/sword/a").json["home"], {"region": AP})
            self.assertEqual(self.home(region, "a"), AP)
        self.assertEqual(self.write(EU, "a", **{"If-Match": answer.headers["etag"]}).json["state"], {"uses": 5})
        stale = self.write(US, "a", 412, **{"If-Match": answer.headers["etag"]})  # judged by what EU has written
        self.assertEqual(stale.headers["home"], US)
        wait_for(lambda: self.metrics(US), lambda: self.metrics(US)["gs_homes_waits_total"] == 2)

    def test_an_answer_that_is_given_again_names_who_decided(self):
        def sell(region, names):
            answer = self.cluster[region].call("POST", "/events", sales(names, False), {"Idempotency-Key": "k"})
            self.cluster.wait_converged()
            return answer.headers.get("home")

        self.assertEqual([sell(EU, "ab"), sell(US, "ab"), sell(AP, "abc")], [EU, EU, f"{EU}, {AP}"])

    def test_moved_by_hand(self):
        went = 1 + (self.home(EU, "a") == AP)  # who has it before it is made follows from the regions' keys
        self.write(EU, "a")
        move = self.cluster[US].call("POST", "/state/sword/a/home", {"region": AP})
        self.assertEqual((move.status, move.json["region"]), (200, AP), move)
        self.cluster.wait_converged()
        self.assertEqual(self.home(EU, "a"), AP)
        event = self.cluster[EU].call("GET", "/events/gs.home.sword/a").json["events"][-1]
        self.assertEqual((event["eventType"], event["actor"], event["region"]), ("gs.home.moved", "tester", US), event)
        self.assertIn(f"{AP} is the home of sword/a since 20", self.command(EU, "sword/a"))
        self.assertIn(f"{US} is the home of sword/a since 20", self.command(EU, "sword/a", "--move", US))
        self.assertIn(" becomes the home of sword/new at", self.command(AP, "sword/new"))
        moves = {"gs_homes_came_total": 1, "gs_homes_went_total": went}
        wait_for(lambda: f"{moves} in {self.metrics(AP)}", lambda: moves.items() <= self.metrics(AP).items())
        self.assertIn("POST /state/{}/{}/home (ap-south)", self.audited(US))
        self.assertEqual(self.cluster[EU].call("DELETE", "/state/gs.home.sword/a").status, 400)
        nowhere = self.cluster[EU].call("POST", "/state/sword/a/home", {"region": "nowhere"})
        self.assertEqual((nowhere.status, nowhere.json["field"]), (400, "/region"), nowhere)
        self.assertIn('"nowhere" is not a region', nowhere.json["detail"])
        self.assertEqual(self.home(EU, "a"), US)  # what is refused has moved nothing
        self.assertIn('".." are not allowed', self.program(EU, "home", "sword/..").stderr)

    def test_sold_once(self):
        """All regions buy the same things at the same moment."""
        sold, refused = [], []

        def buy(region):
            client = self.cluster[region].client(timeout=30)
            for number in range(20):
                answer = client.call("PATCH", f"/state/sword/{number}", take(region), {"Wait": "10000"})
                {200: sold, 201: sold, 422: refused}[answer.status].append(number)
            client.close()

        buyers = [threading.Thread(target=buy, args=(region,)) for region in REGIONS for _ in range(2)]
        for buyer in buyers:
            buyer.start()
        for buyer in buyers:
            buyer.join()
        self.assertEqual((sorted(sold), len(refused)), (list(range(20)), 100))

    def test_a_type_changes(self):
        """Homes begin only while all regions can confirm them, and the first write waits for that."""
        self.cluster[AP].kill()
        shield = "/state/shield/a"
        for region in US, EU:  # Until us-east has noticed the loss, it offers to relay.
            wait_for("the region is lost", lambda: any(
                peer["reach"] == "none" for peer in self.cluster[region].status()["peers"]))
        for path in ("/schema/shield", "/schema/shield?dryRun=true"):
            early = self.cluster[EU].call("PUT", path, {"writes": "home"})
            self.assertEqual((early.status, early.json.get("code")), (503, "home_unreachable"), early)
            self.assertIn(f"{AP} is unreachable", early.json["detail"])
        self.assertEqual(self.cluster[EU].call("GET", "/schema/shield").status, 404)
        self.assertEqual(self.cluster[EU].call("PUT", "/schema/shield", {"closed": False}).status, 200)
        schema = self.cluster[EU].call("GET", "/schema/sword").json
        self.assertEqual(self.cluster[EU].call("PUT", "/schema/sword", {**schema, "closed": False}).status, 200)
        self.cluster[AP].start()
        self.cluster.wait_linked()
        self.cluster.wait_agreed()
        self.assertEqual(self.cluster[EU].call("PUT", "/schema/shield", {"writes": "home"}).status, 200)
        first = self.cluster[EU].call("PATCH", shield, take("x"))
        self.assertEqual((first.status, first.json.get("home")), (200, {"region": EU}), first)
        self.cluster.wait_converged()
        self.assertEqual(self.cluster[AP].call("PATCH", shield, take("y")).status, 422)
        wait_for("its home is shown", lambda: "home" in self.cluster[AP].call("GET", shield).json)
        self.cluster[EU].call("PUT", "/schema/shield", {})
        wait_for("it has homes no more", lambda: self.cluster[AP].call("GET", shield + "/home").status == 404)
        wait_for("nor is one shown", lambda: "home" not in self.cluster[AP].call("GET", shield).json, 10)
        wait_for("writes go on as before", lambda: "home" not in self.cluster[AP].call(
            "PATCH", shield, {"ops": []}).headers)

    def test_killed_and_retired(self):
        self.write(AP, "a")
        self.write(AP, "b")
        self.cluster.wait_converged()
        self.cluster[AP].kill()
        self.check_refused(EU, "a", AP)
        self.assertEqual(self.cluster[EU].state("sword/a"), {"uses": 1})
        newest = self.cluster[EU].call("GET", "/state/sword/a?newest=true")
        self.assertEqual((newest.status, newest.json["code"]), (503, "home_unreachable"), newest)
        self.assertEqual(newest.json["home"]["region"], AP)
        self.cluster[AP].start()
        wait_for("it is home again",
                 lambda: self.cluster[AP].call("PATCH", "/state/sword/a", {"ops": []}).status == 200)
        self.cluster.wait_linked()
        self.write(EU, "a")
        self.cluster[AP].kill()
        wait_for("it is missed", lambda: self.cluster[EU].peer(AP)["reach"] != "direct")
        move = self.cluster[EU].call("POST", "/state/sword/a/home", {"region": AP})
        self.assertEqual((move.status, self.home(EU, "a")), (503, EU), move)  # it would not have come back
        self.assertEqual(move.json["home"]["region"], AP)
        answer = self.cluster[US].call("POST", f"/peers/{AP}/retire?stopped=true", {"reason": "the site is gone"})
        self.assertEqual(answer.status, 200, answer)
        wait_for("its homes pass on", lambda: self.cluster[EU].call(
            "PATCH", "/state/sword/b", {"ops": [{"op": "increment", "path": "/uses", "by": 1}]}).status == 200)
        self.cluster[EU].call("GET", "/state/sword/b")
        self.assertEqual(self.cluster[EU].state("sword/b"), {"uses": 2})


class Apart(Homes):
    network = Network

    def test_cut_off(self):
        """Each region goes on with what is its own, and is refused the rest; nothing is written later."""
        self.write(EU, "a")
        self.write(US, "b")
        self.cluster.wait_converged()
        links = [self.cluster.network.link(US, other) for other in (EU, AP)]
        for link in links:
            link.cut()
        self.write(EU, "a")
        self.write(US, "b")
        self.check_refused(US, "a", EU)
        self.check_refused(EU, "b", US)
        for link in links:
            link.heal()
        self.cluster.wait_linked()
        self.cluster.wait_converged()
        for region, name in ((US, "a"), (EU, "b")):
            self.assertEqual(self.cluster[region].state("sword/" + name), {"uses": 2})
            self.write(region, name)

    def unaware(self, first, then, **headers):
        """The answers to a request in EU and to one in US, which has heard nothing of the first when it comes."""
        for other in (EU, AP):
            self.cluster.network.pause_one_way(other, US)
        done = self.cluster[EU].call(*first, headers=headers)
        self.assertLess(done.status, 300, done)
        healing = threading.Timer(0.05, self.cluster.network.heal)
        healing.start()
        answer = self.cluster[US].call(*then(done)) if callable(then) else self.cluster[US].call(*then, headers=headers)
        healing.join()
        return done, answer

    def test_every_kind_of_write_is_judged_by_the_newest(self):
        def sword(name):
            self.write(EU, name)
            self.cluster.wait_converged()
            return "/state/sword/" + name

        def status(*requests):
            return self.unaware(*requests)[1].status

        a, b, c, d, e, f = map(sword, "abcdef")
        self.assertEqual(status(("DELETE", a), ("DELETE", a)), 404)
        self.assertEqual(self.unaware(("PUT", b, {"x": 1}), ("PUT", b, {"y": 2}))[1].json["state"], {"y": 2})
        self.assertEqual(status(("PATCH", c, take("x")), ("PATCH", c, {"ops": [], "expectedVersion": 1})), 409)
        self.assertEqual(status(("PATCH", d, take("x")), lambda done: (
            "PUT", d, {"y": 2}, {"If-Match": '"other", ' + done.headers["etag"]})), 200)
        self.assertEqual(status(("PATCH", e, take("x")), ("POST", e + "/rollback", {"toVersion": 1})), 201)
        self.assertEqual(self.cluster[US].state("sword/e"), {"uses": 1})
        _, again = self.unaware(("PATCH", f, take("x")), ("PATCH", f, take("x")), **{"Idempotency-Key": "k"})
        self.assertEqual((again.status, again.headers.get("idempotency-replayed")), (200, "true"), again)
        for atomic, expected, left in ((True, 422, {"uses": 1}), (False, 207, {"uses": 1, "owner": "y"})):
            names = [f"{atomic}-1", f"{atomic}-2"]
            _, sold = map(sword, names)
            self.assertEqual(status(("PATCH", sold, take("x")), ("POST", "/events", sales(names, atomic))), expected)
            self.assertEqual(self.cluster[US].state("sword/" + names[0]), left)
        self.assertEqual(self.cluster[US].call("DELETE", "/state/sword/never").status, 404)
        wait_for("no home is left of what is not there", lambda: not any(
            self.cluster[US].state("gs.home.sword/" + name) for name in ("a", "never")))

    def test_taken_by_force(self):
        """What the region still accepted is shown when it returns, and is applied nowhere."""
        sale = ("POST", "/events", sales("bc", True), {"Idempotency-Key": "k"})
        self.write(AP, "a")
        self.assertEqual(self.cluster[AP].call(*sale).status, 201)
        self.cluster.wait_converged()
        self.cluster.network.isolate(AP)
        self.assertEqual(self.cluster[EU].call(*sale).headers.get("idempotency-replayed"), "true")  # needs no home
        self.assertEqual(self.cluster[AP].call("PATCH", "/state/sword/a", take("ada")).status, 200)
        self.cluster[US].call("POST", f"/peers/{AP}/retire?stopped=true", {"reason": "flooded"})
        wait_for("its homes pass on", lambda: self.cluster[US].call(
            "PATCH", "/state/sword/a", take("bob")).status == 200)
        self.assertIn("POST /peers/{}/retire (flooded)", self.audited(US))
        wait_for(lambda: self.metrics(US), lambda: self.metrics(US)["gs_homes_inherited_total"] == 3)
        self.cluster.network.heal()
        [shown] = wait_for("it is shown", lambda: self.cluster[AP].call(
            "GET", "/forks").json.get("imports", {}).get("refused"))
        self.assertEqual(shown["changes"], [
            {"aggregateType": "sword", "aggregateId": "a", "ops": take("ada")["ops"][1:]}])
        [less] = self.cluster[AP].call("GET", "/forks", bearer=token(scope="sync:read")).json["imports"]["refused"]
        self.assertNotIn("changes", less)
        restricted = self.cluster[AP].call("GET", "/forks", bearer=token(aggregates=["shield/*"])).json
        self.assertEqual(restricted["imports"]["refused"], [])  # even `detail` can quote a value
        self.assertEqual(self.cluster[US].state("sword/a"), {"uses": 1, "owner": "bob"})

    def test_taken_back_when_the_home_is_back(self):
        """A sale that breaks a rule together with another region's has also changed what is now out of reach."""
        eu, us, network = self.cluster[EU], self.cluster[US], self.cluster.network
        eu.call("PUT", "/schema/offer", {"fields": {"/buyer": {"type": "register", "immutable": True}},
                                         "onRemoteBreach": "compensate"})
        self.write(US, "a")
        self.cluster.wait_converged()
        network.isolate(EU)
        self.assertEqual(eu.call("PUT", "/state/offer/o", {"buyer": "ada"}).status, 201)
        time.sleep(0.01)  # the other sale is the later one
        self.assertEqual(us.call("POST", "/events", {"eventType": "sale", "changes": [
            {"aggregateType": "offer", "aggregateId": "o", "ops": [{"op": "set", "path": "/buyer", "value": "bob"}]},
            {"aggregateType": "sword", "aggregateId": "a", "ops": [{"op": "increment", "path": "/uses", "by": 10}]}]}
        ).status, 201)
        self.write(AP, "a", Wait="10000")
        network.link(US, AP).cut()
        network.link(EU, AP).heal()
        ap = self.cluster[AP]
        wait_for("eu-west's offer is known", lambda: ap.state("offer/o"))
        ap.write("note/n", increment("/n"), headers={"Stored-In": "2", "Wait": "20000"})
        network.isolate(AP)
        network.link(EU, US).heal()
        wait_for("it has been tried", lambda: self.metrics(US)["gs_homes_refused_total"] > 0, 60)
        network.heal()
        [verdict] = wait_for("a verdict", lambda: us.call("GET", "/violations").json["items"], 60)
        self.assertEqual((verdict["done"], us.state("sword/a")), ("compensated", {"uses": 2}), verdict)

    def test_the_newest(self):
        """What the home has written, though it has not arrived by itself."""
        self.write(EU, "a")
        self.cluster.wait_converged()
        for count in range(2, 12):
            self.write(EU, "a")
            newest = self.cluster[US].call("GET", "/state/sword/a?newest=true")
            self.assertEqual((newest.status, newest.json["state"]), (200, {"uses": count}), newest)

    def test_the_past_and_a_dry_run_ask_the_home_too(self):
        self.write(EU, "a")
        self.cluster.wait_converged()
        use = ("PATCH", "/state/sword/a", {"ops": [{"op": "increment", "path": "/uses", "by": 1}]})
        _, plan = self.unaware(use, ("POST", "/state/sword/a/rollback?dryRun=true", {"toVersion": 1}))
        self.assertEqual(plan.status, 200, plan)
        self.assertEqual(self.cluster[US].call(
            "POST", "/state/sword/a/rollback?dryRun=true", {"toVersion": 1}, {"Wait": "soon"}).status, 400)
        _, past = self.unaware(use, ("GET", "/state/sword/a?newest=true&atVersion=3"))
        self.assertEqual((past.status, past.json.get("state")), (200, {"uses": 3}), past)
        self.cluster.network.isolate(EU)
        self.assertEqual(self.cluster[US].call("GET", "/state/sword/a?newest=true&atVersion=1").status, 503)
        self.assertEqual(self.cluster[US].call(
            "POST", "/state/sword/a/rollback?dryRun=true", {"toVersion": 1}).status, 200)

    def test_a_batch_that_is_repeated_is_refused_for_good(self):
        self.cluster[EU].call("PATCH", "/state/sword/a", take("ada"))
        self.write(US, "b")
        self.cluster.wait_converged()

        def sell():
            answer = self.cluster[US].call("POST", "/events", sales("ba", False), {"Idempotency-Key": "k"})
            return answer.json["events"][1].get("error", {}).get("status")

        self.cluster.network.isolate(EU)
        self.assertEqual(sell(), 503)
        self.cluster.network.heal()
        wait_for("it is judged", lambda: sell() == 422)
        self.assertEqual(self.cluster[US].call("DELETE", "/state/sword/a").status, 204)
        self.assertEqual(sell(), 422)

    def test_commands_send_again_what_a_batch_was_refused(self):
        def file(suffix, text):
            made = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=suffix))
            made.write(text)
            made.flush()
            return made.name

        trace = ("replay", file(".jsonl", "".join(
            json.dumps({"region": 0, "aggregateType": "sword", "aggregateId": name, "eventType": "forged",
                        "ops": [{"op": "increment", "path": "/blows", "by": 1}]}) + "\n" for name in "bac")),
                 "--batch", "3")
        for region, name in ((EU, "a"), (US, "b"), (US, "c")):
            self.write(region, name)
        self.cluster.wait_converged()
        self.cluster.network.isolate(EU)
        once = self.program(US, *trace).stdout
        self.assertIn("sent 2 events", once)
        self.assertRegex(once, "rejected: 1 events; .* 503 sword/a was not changed")
        refused = self.refusals(US)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            again = pool.submit(self.program, US, *trace, "--retry")
            wait_for("it is refused", lambda: self.metrics(US)["gs_homes_refused_total"] > refused)
            self.cluster.network.heal()
        self.assertIn("sent 3 events", again.result().stdout)
        self.assertEqual([self.cluster[US].state("sword/" + name)["blows"] for name in "abc"], [1, 2, 2])


if __name__ == "__main__":
    unittest.main(verbosity=2)
