"""Entries of logs and lists by id: updates, deletions, paging, new entries, PUT and rollback in three regions.

usage: test_mailboxes.py GLOBALSTATE"""
import copy
import sys
import unittest

from support.builders import op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.players import player, put_schema

PROGRAM = sys.argv.pop(1)
LETTERS = [{"n": number, "read": False} for number in range(4)]
READ = [{"n": number, "read": True} for number in range(4)]


class Mailboxes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.addClassCleanup(cls.network.close)
        cls.cluster = Cluster(PROGRAM, network=cls.network)
        cls.addClassCleanup(cls.cluster.close)
        cls.eu, cls.us, cls.ap = (cls.cluster[region] for region in REGIONS)
        cls.cluster.wait_linked()

    def setUp(self):
        self.type = self.id().rsplit(".", 1)[1]
        self.key = self.type + "/a"
        self.addCleanup(self.heal)

    def heal(self):
        self.network.heal()
        self.cluster.wait_converged()

    def partition(self):
        self.cluster.wait_converged()
        self.network.cut_all()

    def page(self, query="", node=None):
        response = (node or self.eu).call("GET", f"/state/{self.key}/entries?path=/mail{query}")
        self.assertEqual(response.status, 200, response)
        return response.json

    def column(self, name, page=None):
        return [entry[name] for entry in (page or self.page())["entries"]]

    def fill(self, values=LETTERS, kind="log"):
        self.eu.write(self.key, op("unset", "/mail"), op("create", "/mail", type=kind),
                      op("set", "/mail", value=values))
        return self.column("id")

    def last_event(self):
        return self.eu.call("GET", "/events/" + self.key).json["events"][-1]

    def read(self):
        return self.eu.call("GET", "/state/" + self.key)

    def save(self, read, mail):
        return self.eu.call("PUT", "/state/" + self.key, {"mail": mail}, {"Base-Version": read.headers["etag"]})

    def mark(self, read, index):
        mail = copy.deepcopy(read.json["state"]["mail"])
        mail[index]["read"] = True
        return self.save(read, mail)

    def roll_back(self, node, **body):
        response = node.call("POST", f"/state/{self.key}/rollback", body)
        self.assertEqual(response.status, 201, response)

    def test_a_new_letter_with_its_own_id_survives_the_deletion_of_the_old_one(self):
        self.check_new_letter({"id": 1, "gold": 5}, {"id": 2, "gold": 5})

    def test_a_shared_flag_does_not_make_a_new_letter_an_edit(self):
        self.check_new_letter({"item": "sword", "read": False}, {"item": "shield", "read": False})

    def test_an_edited_string_does_not_return(self):
        for kind in ("list", "log"):
            ids, read = self.fill(["a", "b", "c"], kind), self.read()
            self.eu.write(self.key, op("delete", "/mail", id=ids[0]), op("delete", "/mail", id=ids[2]))
            self.assertEqual(self.save(read, ["a", "b", "c-read"]).json.get("code"), "version_conflict", kind)
            self.assertEqual(self.save(read, ["b", "c", "d"]).json["state"]["mail"], ["b", "d"], kind)

    def check_new_letter(self, old, new):
        ids = self.fill([old])
        self.partition()
        self.us.write(self.key, op("delete", "/mail", id=ids[0]))
        self.assertEqual(self.save(self.read(), [new]).status, 200)
        self.heal()
        self.assertEqual(self.column("value"), [new])

    def test_a_paid_letter_does_not_return(self):
        ids = self.fill()
        claim = op("delete", "/mail", id=ids[1]), op("increment", "/gold", by=100, once=ids[1])
        self.partition()
        self.eu.write(self.key, *claim)
        self.ap.write(self.key, *claim)
        self.us.write(self.key, *(op("update", "/mail", id=ids[n], value=READ[n]) for n in (0, 1)))
        self.heal()
        for node in self.cluster:
            problem = node.patch(self.key, *claim).json
            self.assertEqual((problem["code"], problem["field"]), ("guard_failed", "/ops/0/id"))
            self.assertEqual(node.call("GET", "/state/" + self.key).json["state"],
                             {"gold": 100, "mail": [READ[0], *LETTERS[2:]]})
        self.assertEqual([self.eu.patch(self.key, op("require", f"/mail/{each}/read", equals=False)).status
                          for each in ids], [422, 422, 200, 200])

    def test_stale_documents(self):
        for kind in ("list", "log"):
            ids, read = self.fill(kind=kind), self.read()
            self.eu.write(self.key, op("delete", "/mail", id=ids[2]))
            self.assertEqual([self.mark(read, index).status for index in (0, 3, 2, 0)], [200, 200, 409, 409], kind)
            self.assertEqual(self.save(read, LETTERS[::-1]).json["code"], "version_conflict")
            self.assertEqual(self.column("value"), [READ[0], LETTERS[1], READ[3]])
        self.assertEqual(self.column("id"), ids[:2] + ids[3:])

    def test_many_edits_leave_the_other_entries_alone(self):
        for kind in ("list", "log"):
            ids, read = self.fill(list(range(3000)), kind), self.read()
            self.eu.write(self.key, op("delete", "/mail", id=ids[50]))
            edited = [-n if n % 10 == 1 else n for n in range(3000) if n % 100 != 5]
            self.assertEqual(self.save(read, edited).json["state"]["mail"], [n for n in edited if n != 50])

    def test_changes_name_log_entries(self):
        ids = self.fill()
        self.eu.write(self.key, op("set", "/mail", value=READ[1:2] + LETTERS[2:]))
        self.assertEqual(self.last_event()["ops"], [op("delete", "/mail", count=1, ids=ids[:1]),
                                                    op("update", "/mail", id=ids[1], value=READ[1])])

    def test_changes_name_list_elements(self):
        ids = self.fill([1], "list")
        self.eu.write(self.key, op("insert", "/mail", index=1, value=2), op("delete", "/mail", index=0))
        self.assertEqual(self.last_event()["ops"],
                         [op("insert", "/mail", values=[2], after=ids[0], ids=self.column("id")),
                          op("delete", "/mail", count=1, ids=ids)])

    def test_separated_rollbacks_restore_an_entry_once(self):
        ids, before = self.fill(), self.page()["entries"]
        self.eu.write(self.key, op("delete", "/mail", id=ids[1]), op("update", "/mail", id=ids[0], value=0))
        event = self.last_event()["eventId"]
        self.partition()
        for node in (self.eu, self.us):
            self.roll_back(node, events=[event])
        self.ap.write(self.key, op("delete", "/mail", id=ids[3]))
        self.heal()
        for node in self.cluster:
            self.assertEqual(self.page(node=node)["entries"], before[:3])
        self.eu.write(self.key, op("update", "/mail", id=ids[1], value=1))
        self.assertEqual(self.eu.stop(), 0)
        self.eu.start()
        self.heal()
        self.assertEqual(self.column("value"), [LETTERS[0], 1, LETTERS[2]])
        self.eu.write(self.key, op("delete", "/mail", index=1))
        self.assertEqual((self.last_event()["ops"][0]["ids"], self.column("id")), ([ids[1]], [ids[0], ids[2]]))

    def test_a_rollback_keeps_later_changes(self):
        ids = self.fill()
        self.eu.write(self.key, *(op("update", "/mail", id=each, value="wrong") for each in ids[:3]))
        event = self.last_event()["eventId"]
        self.eu.write(self.key, op("update", "/mail", id=ids[1], value="later"), op("delete", "/mail", id=ids[2]))
        self.roll_back(self.eu, events=[event])
        self.assertEqual(self.column("value"), [LETTERS[0], "later", LETTERS[3]])

    def test_a_rollback_keeps_concurrent_changes(self):
        ids = self.fill()
        self.partition()
        self.eu.write(self.key, op("delete", "/mail", index=0, count=3))
        event = self.last_event()["eventId"]
        self.us.write(self.key, op("update", "/mail", id=ids[1], value=READ[1]), op("delete", "/mail", id=ids[2]))
        self.heal()
        self.roll_back(self.eu, events=[event])
        self.assertEqual(self.column("value"), [LETTERS[0], READ[1], LETTERS[3]])

    def test_backward_paging(self):
        for kind in ("list", "log"):
            ids = self.fill(list(range(8)), kind)
            first = self.page("&order=desc&limit=3")
            self.assertEqual(self.page("&last=3")["older"], first["cursor"])
            self.eu.write(self.key, op("delete", "/mail", id=ids[5]), op("delete", "/mail", id=ids[0]))
            second = self.page("&limit=3&cursor=" + first["cursor"])
            third = self.page("&order=desc&cursor=" + second["cursor"])
            self.assertEqual([self.column("value", page) for page in (first, second, third)],
                             [[7, 6, 5], [4, 3, 2], [1]])
            self.assertNotIn("cursor", third)

    def test_since_has_late_and_updated_entries(self):
        ids = self.fill(["a", "b"])
        self.partition()
        self.us.write(self.key, op("append", "/mail", values=["late1", "late2"]))
        self.eu.write(self.key, op("append", "/mail", value="seen"))
        behind = self.page("&since=" + self.page("&last=1")["since"], self.ap)
        self.assertEqual(behind["entries"], [])
        self.heal()
        self.eu.write(self.key, op("update", "/mail", id=ids[0], value="A"))
        first = self.page("&limit=1&since=" + behind["since"])
        second = self.page("&limit=2&since=" + first["since"])
        self.assertEqual([(self.column("value", page), page.get("more")) for page in (first, second)],
                         [(["late1"], True), (["A", "late2"], None)])
        self.assertEqual(self.page("&since=" + second["since"])["entries"], [])
        self.assertEqual(self.page("&since=0"), self.page())

    def test_a_player_needs_the_permission_to_update(self):
        ids = self.fill()
        writes = op("append", "/mail", value=1, ids=ids[:1]), op("update", "/mail", id=ids[1], value=2), \
            op("delete", "/mail", id=ids[2])
        for allowed, statuses in (("append", [200, 403, 403]), ("update", [403, 200, 403])):
            put_schema(self.eu, self.type, {"fields": {}, "access": {
                "read": ["*"], "write": {"/mail": {"who": ["*"], "ops": [allowed]}}}})
            self.assertEqual([self.eu.patch(self.key, each, bearer=player("ada")).status for each in writes], statuses)
        page = self.eu.call("GET", f"/state/{self.key}/entries?path=/mail&since=0", bearer=player("ada")).json
        self.assertEqual(self.column("value", page), [LETTERS[0], 2, *LETTERS[2:], 1])

    def test_schemas(self):
        for name, schema in (("personal", {"personal": True}),
                             ("volatile", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}}),
                             ("renamed", {"fields": {"/post": {"type": "log", "was": "/mail", "maxSize": 4}}})):
            self.key = name + "/a"
            put_schema(self.eu, name, {"fields": {}, **schema})
            self.cluster.wait_converged()
            ids = self.fill()
            self.eu.write(self.key, op("update", "/mail", id=ids[0], value=0), op("delete", "/mail", id=ids[1]))
            wait_for("the update", lambda: self.us.call("GET", "/state/" + self.key).json.get("state", {}).get("mail")
                     == [0, *LETTERS[2:]])
            self.assertEqual(self.page(node=self.us), self.page())
        for rule, limit in (("immutable", True), ("maxBytes", 40)):
            put_schema(self.eu, rule, {"fields": {"/mail": {"type": "log", rule: limit}}})
            self.key = rule + "/a"
            problem = self.eu.patch(self.key, op("update", "/mail", id=self.fill()[0], value="x" * 50)).json
            self.assertEqual(problem["violations"][0]["rule"], rule)

    def test_bad_input(self):
        first = self.fill()[0]
        for bad in (*(op("delete", "/mail", id=each) for each in (7, "", "x" * 40, first + "-", first + "9" * 12)),
                    op("delete", "/mail", id=first, index=0), op("update", "/mail", value=1)):
            problem = self.eu.patch(self.key, bad).json
            self.assertEqual((problem["code"], problem["field"]), ("invalid_argument", "/ops/0/id"), bad)
        for query in ("", "!", "AAAA", "0&last=1", "0&order=desc"):
            response = self.eu.call("GET", f"/state/{self.key}/entries?path=/mail&since={query}")
            self.assertEqual((response.status, response.json["field"]), (400, "since"), query)


if __name__ == "__main__":
    unittest.main()
