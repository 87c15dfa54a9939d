"""What others write stays, whatever a client puts, empties or deletes beside them: a document goes with the ETag of
what its writer had read, in every region. And a request that is repeated is answered as it was the first time.
usage: test_bases.py GLOBALSTATE"""
import sys
import unittest
import uuid

from support.builders import assign, event, increment
from support.cluster import REGIONS, Cluster

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


class Together(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_linked()

    def setUp(self):
        self.id = uuid.uuid4().hex[:12]
        self.path = "/state/player/" + self.id

    def call(self, region, method, body=None, path=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return self.cluster[region].call(method, path or self.path, body, headers=headers)

    def patch(self, region, *ops, **headers):
        answer = self.call(region, "PATCH", {"ops": list(ops)}, **headers)
        self.assertEqual(answer.status, 200, answer)
        return answer

    def everywhere(self, expected):
        self.cluster.wait_converged()
        for region in REGIONS:
            answer = self.call(region, "GET")
            self.assertEqual(answer.json["state"] if answer.status == 200 else None, expected, region)

    def refused(self, answer, status, code, field):
        self.assertEqual((answer.status, answer.json["code"], answer.json["field"]), (status, code, field), answer)


class Bases(Together):
    def test_read_here_written_there(self):
        """The events came to each region in another order: no version of one is a state of the other."""
        self.patch(EU, assign("/name", "Ada"), increment("/gold", 5), assign("/old", 1))
        self.cluster.wait_converged()
        read = self.patch(EU, increment("/gold"))
        self.patch(US, increment("/gold", 10), assign("/title", "queen"))
        document = {"name": "Ada L.", "gold": 8}
        self.assertEqual(read.json["state"], {"name": "Ada", "gold": 6, "old": 1})
        answer = self.call(US, "PUT", document, Base_Version=read.headers["etag"], Causal_Wait="10000")
        self.assertEqual((answer.status, answer.json["state"]), (200, {"name": "Ada L.", "gold": 18, "title": "queen"}))
        self.everywhere({"name": "Ada L.", "gold": 18, "title": "queen"})
        again = self.call(AP, "PUT", {"name": "Ada", "gold": 6, "old": 1}, Base_Version=read.headers["etag"])
        self.assertEqual((again.status, again.json["version"]), (200, 4))

    def test_what_both_wrote_is_in_the_ledger(self):
        base = self.patch(EU, assign("/name", "a"), assign("/gone", 1)).headers["etag"]
        self.patch(EU, assign("/name", "theirs"), assign("/gone", 2))
        answer = self.call(EU, "PUT", {"name": "mine"}, Base_Version=base)
        self.assertEqual(answer.json["state"], {"name": "mine", "gone": 2})
        ledger = self.call(EU, "GET", path=self.path + "/conflicts").json["conflicts"]
        self.assertEqual([(entry["path"], entry["winner"]["value"], [loser["value"] for loser in entry["losers"]])
                          for entry in ledger], [("/name", "mine", ["theirs"])])
        self.everywhere({"name": "mine", "gone": 2})

    def test_lists_are_changed_where_they_were_read(self):
        insert = {"op": "insert", "path": "/queue", "index": 0, "values": ["a", "b", "c"]}
        base = self.patch(EU, insert).headers["etag"]
        self.patch(EU, {**insert, "values": ["x", "y"]}, {"op": "delete", "path": "/queue", "index": 4})
        answer = self.call(EU, "PUT", {"queue": ["a", "c", "d"]}, Base_Version=base)
        self.assertEqual(answer.json["state"], {"queue": ["x", "y", "a", "d"]})
        self.everywhere({"queue": ["x", "y", "a", "d"]})

    def test_created_by_two(self):
        for region, name in ((EU, "a"), (EU, "b"), (US, "c")):
            self.call(region, "PUT", {name: 1}, Base_Version="0")
        self.everywhere({"a": 1, "b": 1, "c": 1})

    def test_emptied_and_deleted_beside_others(self):
        add = {"op": "add", "path": "/items", "value": "a"}
        base = self.patch(EU, add, increment("/gold", 5)).headers["etag"]
        self.patch(EU, {**add, "value": "b"}, increment("/gold"))
        answer = self.call(EU, "PUT", {"items": [], "gold": 5}, Base_Version=base)
        self.assertEqual(answer.json["state"], {"items": ["b"], "gold": 6})
        self.assertEqual(self.call(EU, "DELETE", Base_Version=base).status, 204)
        self.everywhere({"items": ["b"], "gold": 1})
        self.assertEqual(self.call(US, "DELETE", Base_Version=self.call(US, "GET").headers["etag"]).status, 204)
        self.everywhere(None)

    def test_what_cannot_be_merged(self):
        base = self.patch(EU, assign("/name", "a")).headers["etag"]
        now = self.patch(EU, increment("/gold"))
        answer = self.call(EU, "PUT", {"name": "b", "gold": 100}, Base_Version=base)
        self.refused(answer, 409, "version_conflict", "/gold")
        self.assertEqual((answer.headers["etag"], answer.json["currentETag"], answer.json["currentVersion"]),
                         (now.headers["etag"], now.headers["etag"], 2))
        self.assertEqual(self.call(EU, "GET").body, now.body)

    def test_a_base_that_is_none(self):
        tag = self.patch(EU, increment("/gold")).headers["etag"]
        name = tag[:33] + '"'
        self.patch(EU, increment("/gold"))
        for bad in ("", "-1", "x", '"x"', tag[:-1], tag[:33] + '.x"', '"' + "0" * 32 + tag[33:]):
            answer = self.call(EU, "PUT", {"a": 1}, Base_Version=bad or '""')
            self.refused(answer, 400, "invalid_argument", "Base-Version")
        # Of too many origins: good for as long as nobody writes.
        self.refused(self.call(EU, "PUT", {"a": 1}, Base_Version=name), 409, "version_conflict", "Base-Version")
        now = self.call(EU, "GET").headers["etag"][:33] + '"'
        self.assertEqual(self.call(EU, "PUT", {"gold": 3}, If_Match=now, Base_Version=now).json["state"], {"gold": 3})


class Retries(Together):
    def repeated(self, region, method, body=None, path=None):
        return self.call(region, method, body, path, Idempotency_Key=self.id)

    def test_nothing_to_do_is_done_once(self):
        for method, body, status in (("PUT", {"hp": 1}, 200), ("DELETE", None, 404)):
            self.setUp()
            if body:
                self.call(EU, "PUT", body)
            first = self.repeated(EU, method, body)
            self.assertEqual(first.status, status, first)
            self.call(EU, "PUT", {"hp": 2})
            self.cluster.wait_converged()
            for region in REGIONS:
                self.assertEqual(self.repeated(region, method, body).status, status, region)
            self.refused(self.repeated(EU, "PUT", {"hp": 3}), 409, "idempotency_key_reused", "Idempotency-Key")
            self.everywhere({"hp": 2})

    def test_what_was_refused_stays_refused(self):
        """Else it would be written behind what came after it."""
        events = [event(f"player/{self.id}", assign("/step", 1)),
                  event(f"player/{self.id}", assign("/step", 2), expectedVersion=2),
                  event(f"player/{self.id}", assign("/step", 3)), event(f"player/{self.id}", increment("/step"))]
        expected = [1, "version_conflict", 2, "type_mismatch"]
        for region in (EU, EU, US):
            answer = self.repeated(region, "POST", {"events": events}, "/events")
            seen = [item["error"]["code"] if "error" in item else item["version"] for item in answer.json["events"]]
            self.assertEqual((answer.status, seen), (207, expected), answer)
            self.everywhere({"step": 3})

    def test_after_a_restart(self):
        self.call(EU, "PUT", {"hp": 1})
        self.repeated(EU, "PUT", {"hp": 1})
        self.call(EU, "PUT", {"hp": 2})
        self.cluster[EU].kill()
        self.cluster[EU].start()
        self.assertEqual(self.repeated(EU, "PUT", {"hp": 1}).json["state"], {"hp": 2})


if __name__ == "__main__":
    unittest.main()
