"""A schema that changes a lifetime or a field's name is in every acting region when the node responds.

usage: test_schema_everywhere.py GLOBALSTATE
"""
import sys
import unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
VOLATILE = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 60}}
RENAMED = {"fields": {"/coins": {"type": "counter", "was": "/gold"}}}


class Everywhere(unittest.TestCase):
    def put(self, path, schema, status=200):
        response = self.cluster[EU].call("PUT", "/schema/" + path, schema)
        self.assertEqual(response.status, status, response)
        return response.json

    def test_regions_that_are_absent(self):
        self.cluster = cluster = self.enterContext(Cluster(PROGRAM, network=Network()))
        eu, us, ap = cluster
        cluster.wait_linked()
        cluster.wait_converged()
        for number in range(20):
            self.put(f"t{number}", RENAMED if number % 2 else VOLATILE)
            self.assertEqual([node.call("GET", f"/schema/t{number}").status for node in (us, ap)], [200, 200])

        ap.stop()
        self.assertIn(AP, self.put("down", VOLATILE, 409)["detail"])
        self.assertEqual(eu.call("GET", "/schema/down").status, 404)
        self.put("down?force=true", VOLATILE)
        self.assertEqual(us.call("GET", "/schema/down").status, 200)
        self.put("down", VOLATILE)
        self.put("t0", {**VOLATILE, "lifetime": {"kind": "volatile", "ttlSeconds": 30}})
        self.put("t1", {"fields": {**RENAMED["fields"], "/xp": {"type": "counter"}}})
        self.assertEqual([eu.call("DELETE", "/schema/t2" + query).status for query in ("", "?force=true")], [409, 204])

        ap.start()
        cluster.wait_linked()
        wait_for("the drain", lambda: ap.call("POST", "/cluster/drain", {}).status == 200)
        cluster.wait_converged()
        ap.stop()
        self.put("drained", VOLATILE)
        self.assertEqual(us.call("GET", "/schema/drained").status, 200)


if __name__ == "__main__":
    unittest.main()
