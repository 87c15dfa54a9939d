"""MessagePack over HTTP and over the WebSocket, against an independent implementation (python3-msgpack).

usage: test_message_pack.py GLOBALSTATE
"""
import importlib, struct, sys, unittest

from support.cluster import Cluster
from support.http_client import token
from support.websocket import BINARY, TEXT, Closed, WebSocket

sys.path.append("/usr/lib/python3/dist-packages")  # Debian's package, in case this is another Python
msgpack = importlib.import_module("msgpack")

PROGRAM = sys.argv.pop(1)
TYPE = "application/msgpack"
PACKED = {"Content-Type": TYPE, "Accept": TYPE}
STATE = {"integers": [0, 127, 128, -32, -33, 65536, 2**53 + 1, 2**63 - 1, -2**63],
         "floats": [1.0, 0.1, -2.5e300, 5e-324],
         "texts": ["", 'é"\\/\n\0😀', "x" * 31, "x" * 32, "x" * 256, "[{,:}]"], "words": [None, True, False],
         "wide": [{f"k{i}": [] for i in range(17)}, list(range(17)), {}], 'a"/~b': 1}


class PackedSocket(WebSocket):
    opcode = BINARY
    encode = staticmethod(msgpack.packb)
    decode = staticmethod(msgpack.unpackb)

    def __init__(self, port, bearer=None):
        super().__init__(port, bearer, headers={"Sec-WebSocket-Protocol": "other, globalstate.msgpack, globalstate"})


def member(encoded):
    """The map {"v": value}."""
    return b"\x81\xa1v" + encoded


def typed(value):
    """Distinguishes 1, 1.0 and True, which compare equal."""
    if isinstance(value, dict):
        return {key: typed(item) for key, item in value.items()}
    return [typed(item) for item in value] if isinstance(value, list) else (type(value), value)


class MessagePack(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def setUp(self):
        self.socket = self.enterContext(PackedSocket(self.node.http_port))

    def over_http(self, method, path, body=None, headers=None, **options):
        answer = self.node.call(method, path, body, {**PACKED, **(headers or {})}, **options)
        self.assertEqual(answer.headers["content-type"], TYPE, answer)
        return answer.status, msgpack.unpackb(answer.body)

    def over_socket(self, method, path, body=None, headers=None):
        head = msgpack.packb({"request": {"id": 2**64 - 1, "method": method, "path": path, "headers": headers,
                                          "body": None}})
        self.socket.send_frame(BINARY, head if body is None else head[:-1] + body)
        response = self.socket.response()
        self.assertEqual((response["id"], response["headers"]["Content-Type"]), (2**64 - 1, TYPE))
        return response["status"], response["body"]

    def test_values_are_those_of_json(self):
        for call in (self.over_http, self.over_socket):
            path = "/state/values/" + call.__name__
            status, body = call("PUT", path, msgpack.packb(STATE))
            self.assertEqual((status, typed(body["state"])), (201, typed(STATE)))
            for read in (path, path + "?fields=/floats", "/state/values", "/state/values/missing"):
                named = {"X-Request-Id": "same"}
                plain = self.node.call("GET", read, headers=named)
                self.assertEqual(typed(list(call("GET", read, None, named))), typed([plain.status, plain.json]))

    def test_any_valid_encoding(self):
        for encoded, value in (
                (b"\xd3" + struct.pack(">q", 5), 5), (b"\xcf" + struct.pack(">Q", 6), 6), (b"\xd1\xff\xff", -1),
                (b"\xca" + struct.pack(">f", 1.5), 1.5), (b"\xdb\0\0\0\1a", "a"), (b"\xdd\0\0\0\1\xc0", [None]),
                (b"\x91\xdf\0\0\0\2\xd9\1b\1\xda\0\1a\2", [{"a": 2, "b": 1}])):
            for call in (self.over_http, self.over_socket):
                self.assertEqual(typed(call("PUT", "/state/any/a", member(encoded))[1]["state"]), typed({"v": value}))

    def test_rejected_bodies(self):
        for body, status, code, field, word in (
                (member(b"\x91\xc4\1x"), 400, "invalid_argument", "/v/0", "bin"),
                (member(b"\xd6\xff\0\0\0\0"), 400, "invalid_argument", "/v", "ext"),
                (member(b"\xc7\0\5"), 400, "invalid_argument", "/v", "ext"),
                (member(b"\x81\1\2"), 400, "invalid_argument", "/v", "key"),
                (member(b"\x81\xc4\1k\2"), 400, "invalid_argument", "/v", "key"),
                (member(b"\x81\xa1\0\2"), 400, "invalid_argument", "/v", "U+0000"),
                (b"\x82\xa1a\1\xd9\1a\2", 400, "duplicate_key", "/a", "duplicate"),
                (member(b"\xa1\xff"), 400, "invalid_utf8", "/v", "UTF-8"),
                (member(msgpack.packb(2**63)), 400, "number_out_of_range", "/v", "integer"),
                (member(msgpack.packb(float("nan"))), 400, "number_out_of_range", "/v", "finite"),
                (member(b"\x91" * 15 + b"\x90"), 400, "too_deep", None, "deep"),
                (member(b"\x91" * 100000 + b"\1"), 400, "too_deep", None, "deep"),
                (member(msgpack.packb([0] * 300000)), 413, "too_large", None, "too many")):
            for call in (self.over_http, self.over_socket):
                got, problem = call("PUT", "/state/bad/a", body)
                self.assertEqual((got, problem["code"], problem.get("field")), (status, code, field), problem)
                self.assertIn(word, problem["detail"])
        self.assertEqual(self.over_http("PUT", "/state/deep/a", member(b"\x91" * 14 + b"\x90"))[0], 201)

    def test_malformed_input(self):
        for body in (b"", b"\xc1", member(b"\xdd\xff\xff\xff\xff"), member(b"\xdb\xff\xff\xff\xffx"), b"\x80\x80"):
            status, problem = self.over_http("PUT", "/state/bad/a", body)
            self.assertEqual((status, problem["code"]), (400, "invalid_argument"))
            self.socket.send_frame(BINARY, body)
            self.assertEqual(self.socket.receive()["error"]["code"], "invalid_argument")

    def test_a_key_recognizes_the_request_in_either_encoding(self):
        ops = [{"path": "/n", "op": "increment", "by": 1}]
        event = {"ops": ops, "eventType": "e", "aggregateType": "retry", "aggregateId": "a", "data": STATE}
        for method, path, body in (("PATCH", "/state/retry/a", {"ops": ops}), ("POST", "/events", {"events": [event]})):
            key = {"Idempotency-Key": method}
            self.assertLess(self.node.call(method, path, body, key).status, 300)
            for call in (self.over_http, self.over_socket):
                self.assertEqual(call(method, path, msgpack.packb(body), key)[0], 200)
        self.assertEqual(self.node.state("retry/a"), {"n": 2})

    def test_negotiation(self):
        for accept, packed in (("application/json", False), ("*/*", False), (f"{TYPE};q=0", False),
                               (f"application/json, {TYPE}", False), (f"application/json;q=0.9, {TYPE}", True),
                               (f"{TYPE}; q=0.5, application/json; q=0.45", True), ("Application/X-Msgpack", True)):
            answer = self.node.call("GET", "/state/none", headers={"Accept": accept})
            self.assertEqual(answer.headers["content-type"], TYPE if packed else "application/json", accept)
        self.assertEqual(self.over_http("GET", "/state/a/b", bearer="nonsense")[1]["code"], "unauthorized")
        self.assertEqual(self.over_http("GET", "/nowhere")[1]["code"], "unknown_route")
        answer = self.node.call("PUT", "/state/mixed/a", msgpack.packb({"n": 1}), {"Content-Type": TYPE})
        self.assertEqual(answer.json["state"], {"n": 1})
        unchanged = self.node.call("GET", "/state/mixed/a", None, {**PACKED, "If-None-Match": answer.headers["etag"]})
        self.assertEqual((unchanged.status, unchanged.body), (304, b""))

    def test_take_and_done(self):
        self.assertEqual(self.node.call("PUT", "/subscriptions/jobs", {"types": ["job"]}).status, 201)
        self.assertEqual(self.over_http("POST", "/subscriptions/jobs/take", b"")[1]["events"], [])
        self.assertEqual(self.over_socket("POST", "/subscriptions/jobs/take")[1]["events"], [])
        self.node.call("PUT", "/state/job/a", {"n": 1})
        lease = self.over_http("POST", "/subscriptions/jobs/take", msgpack.packb({"waitMs": 60000}))[1]["lease"]
        self.assertLess(self.socket.call("POST", "/subscriptions/jobs/done", {"lease": lease})["status"], 300)

    def test_every_message_of_the_subprotocol_is_binary(self):
        self.assertIn("Sec-WebSocket-Protocol: globalstate.msgpack\r\n", self.socket.head + "\r\n")
        self.socket.send(token=token())
        self.assertEqual(self.socket.receive()["notice"]["code"], "token_accepted")
        self.socket.subscribe("s", "live/a")
        self.assertEqual(self.socket.receive()["snapshot"]["items"], [])
        self.node.call("PUT", "/state/live/a", STATE)
        self.assertEqual(typed(self.socket.receive()["change"]["state"]), typed(STATE))
        self.socket.send(token=token())
        self.assertEqual(self.socket.receive()["notice"]["code"], "token_accepted")
        self.socket.send_frame(TEXT, b"{}")
        with self.assertRaises(Closed) as closed:
            self.socket.receive()
        self.assertEqual(closed.exception.code, 1003)


if __name__ == "__main__":
    unittest.main()
