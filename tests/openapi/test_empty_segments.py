"""An empty path parameter names nothing: every operation rejects it, and none takes it as a request for all items.
usage: test_empty_segments.py GLOBALSTATE"""
import re, sys, unittest

from support.cluster import Cluster

PROGRAM = sys.argv.pop(1)
METHODS = ("get", "put", "post", "patch", "delete")
# Bodies that pass validation, so that the handler reaches the core.
BODIES = {"decideFork": {"others": "drop", "reason": "because"}, "releaseQuarantined": {"reason": "because"}}
# Released versions return the same as without the trailing slash.
ALIASES = {"getDashboardFile", "getQuarantined"}


class EmptySegments(unittest.TestCase):
    def test_every_operation_rejects_them(self):
        node = self.enterContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]
        operations = {item[method]["operationId"]: (method.upper(), re.sub(r"\{[^}]*\}", "", path))
                      for path, item in node.call("GET", "/openapi.json").json["paths"].items() if "{" in path
                      for method in METHODS if method in item}
        self.assertLessEqual({*BODIES, *ALIASES}, set(operations))
        for name in sorted(set(operations) - ALIASES):
            method, path = operations[name]
            with self.subTest(name):
                status = node.call(method, path, None if method == "GET" else BODIES.get(name, {})).status
                self.assertIn(status, (404,) if name in BODIES else (400, 404))
        self.assertTrue(node.alive())


if __name__ == "__main__":
    unittest.main()
