#!/usr/bin/env python3
"""Writes inputs to begin with: valid bytes of every kind, from the test vectors and from this script.

usage: seeds.py DATA TARGET DIR     DATA: tests/data; TARGET: the NAME of a fuzz_NAME.c"""
import base64
import hashlib
import json
import pathlib
import sys

JSON = ['null', '[true,false,-0,1e300,0.1,-9223372036854775808]', '"\\ud83d\\ude00\\u0000\\n\u00e9"',
        '{"b":{"":[]},"a":{"a/b":{},"~":"\\""},"c":[[[[1.5]]]]}', '[0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16]',
        '{"a":1,"a":2}', '[{"op":"set","path":"/a/0","value":{"x":[1,null]}},{"op":"max","path":"/m","by":2.5}]',
        '[{"op":"score","path":"/b","member":"ada","to":7},{"op":"observe","path":"/h","value":"ada"}]',
        '[{"op":"score","path":"/b","member":"ada","max":7},{"op":"append","path":"/c","values":[1,{}],"keep":2}]',
        '[{"op":"update","path":"/c","id":"01000000000000000000000000000000-1-0","value":2}]']

# Actions of fuzz_link.c: a handshake, messages, and what may go wrong with them.
PASS, ALTER, INJECT, ANSWER = range(4)
HANDSHAKE = [63 << 2 | PASS, ANSWER, 63 << 2 | PASS, ANSWER, 63 << 2 | PASS]
LINK = [HANDSHAKE,
        HANDSHAKE + [40 << 2 | ANSWER, 63 << 2 | PASS, 5 << 2 | ANSWER, ANSWER, 2 << 2 | PASS, 63 << 2 | PASS],
        HANDSHAKE + [63 << 2 | ANSWER, 20 << 2 | PASS, ALTER, 1, 63 << 2 | PASS, 63 << 2 | PASS],
        HANDSHAKE + [4 << 2 | INJECT, 0, 16, 0, 0, 63 << 2 | PASS],
        [3 << 2 | PASS, ALTER, 128, 63 << 2 | PASS, ANSWER, 63 << 2 | PASS]]


def vectors(data):
    return json.loads((data / "crdt_vectors.json").read_text())


def batches(data):
    log = json.loads((data / "log_vectors.json").read_text())
    return [bytes.fromhex(batch["derived"]["record"]) for batch in log["batches"]]


def deltas(data):
    yield bytes.fromhex("0192009195180091a16890920506")  # observe [5, 6], as an inverse writes it
    yield bytes.fromhex("01920092951f0091a162900296560191a16202a17801")  # reset to season 2, and a score in it
    yield bytes.fromhex("0193009197cc960091a16290a17801059195050191a16d9001")  # a timed score, and an attempt
    yield bytes.fromhex("0192009197200091a1619091010305")  # an entry of a log, as 0.3 restores it
    yield bytes.fromhex("0292019196240091a161900793000100")  # an update of a log entry
    yield bytes.fromhex("0292019198250091a161909101030593000100")  # an entry that is restored under its id
    yield bytes.fromhex("0392029195260091a1619300020093000100")  # and its deletion
    for vector in vectors(data):
        for delta in vector["deltas"]:
            yield bytes([delta["seq"]]) + bytes.fromhex(delta["bytes"])


def states(data):
    yield bytes.fromhex("9405c420" + "bb" * 16 + "aa" * 16 + "92010192909193a16207920290")  # of parts; a season
    for vector in vectors(data):
        yield bytes.fromhex(vector["full"])


def joins(data):
    """Each state with the next, and each of its history's deltas."""
    found = vectors(data)
    for left, right in zip(found, found[1:] + found[:1]):
        a, b = bytes.fromhex(left["full"]), bytes.fromhex(right["full"])
        for delta in left["deltas"] or [{"seq": 1, "bytes": ""}]:
            head = len(a).to_bytes(2, "little") + len(b).to_bytes(2, "little") + bytes([delta["seq"]])
            yield head + a + b + bytes.fromhex(delta["bytes"])


def body(record):
    """The body of a record's batch, as fuzz_batch.c takes it: count and time between the events in front."""
    start = {0xC4: 3, 0xC5: 4, 0xC6: 6}[record[1]]
    head = record[start:start + 111]
    count, first, last = (int.from_bytes(head[a:b], "big") for a, b in ((53, 57), (57, 65), (65, 73)))
    begin = start + 111 + 56 * int.from_bytes(head[105:107], "big")
    return bytes([count - 1, min(last - first, 255)]) + record[begin:begin + int.from_bytes(head[107:111], "big")]


def stored_frame(plain, said=None):
    """A zstd frame that holds `plain` as it is, in one block."""
    size = (len(plain) if said is None else said).to_bytes(4, "little")
    return b"\x28\xb5\x2f\xfd\xa0" + size + (len(plain) << 3 | 1).to_bytes(3, "little") + plain


def packed(plain, said=None):
    frame = stored_frame(plain, said)
    return b"\x93\x0d\xce" + len(plain).to_bytes(4, "big") + b"\xc5" + len(frame).to_bytes(2, "big") + frame


def messages(data):
    records = batches(data)
    # sizes that are not in their shortest form would be refused before the frame is looked at
    answer = b"\x93\x02\x01" + bytes([0x90 | len(records)]) + b"".join(records)
    short = b"\xcd" + len(answer).to_bytes(2, "big")
    yield packed(answer).replace(b"\xce" + len(answer).to_bytes(4, "big"), short, 1)
    repeated = b"\x28\xb5\x2f\xfd\xa0" + (300).to_bytes(4, "little") + (300 << 3 | 3).to_bytes(3, "little") + b"\x00"
    yield b"\x93\x0d\xcd\x01\x2c\xc4" + bytes([len(repeated)]) + repeated
    yield b"\x92\x03\xce\x00\x01\x00\x00"
    yield b"\x93\x02\x00" + bytes([0x90 | len(records)]) + b"".join(records)
    yield records[0]
    yield b"\x92\x0c\x10"
    head = b"\xc4\x10" + bytes(range(16)) + b"\xcd\x01\x00" + b"\xc4\x20" + bytes(32)
    yield b"\x93\x01\x01\x90"
    yield b"\x93\x01\x02\x93" + head
    yield b"\x93\x01\x00\x96" + head + head.replace(bytes(range(16)), bytes([255] * 16))
    yield b"\x92\x04\xcf" + bytes([255] * 8)
    member = bytes.fromhex(json.loads((data / "log_vectors.json").read_text())["members"][0]["derived"]["record"])
    known = b"\xc4\x20" + bytes(range(32)) + b"\xcd\x01\x00"
    yield b"\x92\x09\x91\xc4" + bytes([len(member)]) + member
    yield b"\x93\x09\x90\x92" + known
    yield b"\x94\x0a\x07" + known
    yield b"\x93\x0b\x07\xc4" + bytes([len(member)]) + member
    yield b"\x96\x19\x01\xc4\x10" + bytes(range(16)) + b"\x07\xcd\x23\x28\xce\x00\x01\x11\x70"  # a lease


def members(data):
    """Records as they are, and their numbers, intents and bodies, to be signed."""
    for member in json.loads((data / "log_vectors.json").read_text())["members"]:
        record = bytes.fromhex(member["derived"]["record"])
        yield b"\x00" + record
        yield b"\x01" + record[49:58] + record[60:-64]


POINTERS = ["", "/", "/a/b", "/~0~1/\u00e9", "//", "/a" * 17, "/" + "x" * 257, "a", "/~2", "/~"]

HEADS = ["GET /state/a/b?limit=1&cursor=%41 HTTP/1.1\r\nHost: x\r\n",
         "POST /events HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n",
         "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nContent-Length: 6\r\n",
         "PUT /%2e%2e/a HTTP/1.1\r\nHost: x\r\n y\r\n",
         "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nContent-Length: 5abc\r\n", "GET / HTTP/1.0\r\n",
         "GET / HTTP/1.1\r\nHost : x\r\nExpect: 100-continue\r\nConnection: close, x\r\n", "GET / HTTP/1.1\nHost: x\n",
         "PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}\r\nHEAD  /b?c HTTP/1.1\r\nHost:x\r\n",
         "PATCH /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
         "01\r\n{\r\nA\r\n\"a\":12345}\r\n0\r\n\r\nGET / HTTP/1.0\r\nConnection: keep-alive\r\n",
         "POST /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nTrailer: x\r\n",
         "POST /a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 0\r\n",
         "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n",
         "GET /a?b=Zo\u00eb HTTP/1.1\r\nHost:\tx\t\r\nA: b\tc\r\n", "GET http://x?a HTTP/1.0\r\n",
         "PUT /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2 ;a=\"\\\";\"\r\n{}\r\n0;b\r\n",
         "OPTIONS http://x:1/a?b HTTP/1.1\r\nHost: x\r\n", "GET / HTTP/1.0\n\n"]

CLAIMS = [{"name": "\ud83d", "x": [[[[[[[[[{"sub": "}"}]]]]]]]]], "sub": "a", "exp": 1700000100, "jti": None},
          {"sub": "a", "exp": 1700000100, "scope": "state:read admin", "aggregates": ["player/*", "*"]},
          {"sub": "a", "exp": 1.7e9, "nbf": 1600000000, "aud": ["x"], "iss": "y"}, {"sub": "", "exp": None}]


def tokens(_data):
    for header in ({"alg": "HS256"}, {"alg": "HS256", "kid": "key"}, {"alg": "none"}, {"alg": "HS256", "crit": ["x"]}):
        for claims in CLAIMS:
            yield b"\x01" + json.dumps(header).encode() + b"\n" + json.dumps(claims).encode()
    yield b"\x00eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIn0.AAAA"
    yield (b"\x02key HS256 YW4gSFMyNTYga2V5IG9mIDMyIGJ5dGVzIG9yIG1vcmU=\n"
           b"b EdDSA GyRIAbyIXJ3nTUHdFzS0mKTyzkNZ3ba8LK0jfb5VfF0=\n")


def provider_inputs(_data):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    keys = [{"kty": "RSA", "kid": "rs", "alg": "RS256", "use": "sig", "e": "AQAB", "n": encode(b"\xfb" * 256).decode()},
            {"kty": "EC", "crv": "P-256", "key_ops": ["verify"], "x": "MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4",
             "y": "4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM"},
            {"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]
    for some in (keys, *([key] for key in keys), []):
        yield b"\x00" + json.dumps({"keys": some}).encode()
    for header, size in (({"alg": "RS256", "kid": "rs"}, 256), ({"alg": "ES256"}, 64), ({"alg": "EdDSA"}, 64)):
        yield b"\x01" + encode(json.dumps(header).encode()) + b".e30." + encode(b"\x05" * size)
    for more in ({}, {"scope": "openid gs.admin"}, {"scp": ["gs.state:read", "x"], "aud": ["b", "a"]},
                 {"scope": ["gs.player"], "aggregates": ["a/*"], "jti": "j", "nbf": 5},
                 {"name": "\ud83d"}, {"profile": [[[[[[[[[1]]]]]]]]]}, {"roles": ["gs.admin"]},
                 {"aud": None, "client_id": "a"}, {"aud": None, "azp": "a"}):
        yield b"\x02" + json.dumps({"iss": "i", "aud": "a", "sub": "auth0|1", "exp": 1800000000, **more}).encode()
    yield (b"\x03-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=\n"
           b"-----END PUBLIC KEY-----\n")


def comparisons(_):
    head = b"\xc4\x10" + bytes(range(16)) + b"\xcd\x01\x00" + b"\xc4\x20" + bytes(32)
    yield b"\x94\x00\x07\x93" + head + b"\x03"
    yield b"\x96\x01\x07\x93" + head + b"\xc4\x20" + bytes(32) + b"\x05\xc4\x40" + bytes(64)
    yield b"\x93\x02\x07\x92\xc4\x01\x00\xc4\x03\x03\xab\xc0"
    yield b"\x93\x03\x07\x91\xc4\x14" + bytes([128, 0, 0, 1]) + bytes(16)
    yield b"\x93\x04\x07\x91\xc4\x02\x01\x70"
    yield b"\x93\x05\x07\x92\xc4\x03t/a\xc4\x00"
    yield b"\x93\x06\x07\x91\xc4\x11\x20" + bytes(16)
    yield b"\x93\x07\x07\xc4\x02\x00\x03"
    yield b"\x93\x08\x07\x01"


def snapshots(data):
    """One of each kind: ASK, ROOT, OPEN, NODES, WANT, CHUNK, PART, CORE, RANGE, RECORDS, END."""
    head = b"\xc4\x10" + bytes(range(16)) + b"\xcd\x01\x00" + b"\xc4\x20" + bytes(32)
    signature, records = b"\xc4\x40" + bytes(64), batches(data)
    yield b"\x92\x00\x07"
    yield (b"\x9a\x01\x07\x93" + head + b"\xc4\x20" + bytes(32) + b"\x05\x06\x02\xc4\x20" + bytes(32) + signature +
           b"\x01")
    yield b"\x93\x02\x07\x92\xc4\x01\x00\xc4\x03\x03\xab\xc0"
    yield b"\x93\x03\x07\x91\xc4\x54" + bytes([128, 0, 0, 1]) + (bytes(39) + b"\x01") + (bytes(39) + b"\x02")
    yield b"\x93\x04\x07\xc4\x02\x01\x70"
    yield b"\x95\x05\x07\xc4\x02\x01\x70\xc4\x03abc" + signature
    yield b"\x93\x06\x07\x01"
    yield b"\x94\x07\x07\x01\xc4\x03abc"
    yield b"\x95\x08\x07\xc4\x10" + bytes(16) + b"\x04\x09"
    yield b"\x95\x09\x07\xc4\x10" + bytes(16) + b"\x04" + bytes([0x90 | len(records)]) + b"".join(records)
    yield b"\x93\x0a\x07\x01"


def frames(_):
    """zstd (RFC 8878, one segment): nothing, a raw block, a repeated byte, and frames that lie about their size."""
    for said, real, kind, content in ((0, 0, 0, b""), (3, 3, 0, b"abc"), (200, 200, 1, b"x"), (2, 3, 0, b"abc"),
                                      (4, 3, 0, b"abc")):
        block = 1 | kind << 1 | real << 3  # the last one
        frame = b"\x28\xb5\x2f\xfd\x20" + bytes([said]) + block.to_bytes(3, "little") + content
        yield said.to_bytes(3, "little") + frame


SHEETS = [
    "id,name,gold\r\nada,\"Ada \"\"x\"\" \n2\",\"1,234.5\"\r\nbob,'=1,(5)\r\n",
    "sep=;\nID;a;b\n007;1,5 €;31.12.2026 12:30\n",
    "title\n\n;;\nid;a;b\nx;WAHR;\"[1,2]\"\ny;falsch;a, b\n",
    "id\ta\n1.2E+15\t1/31/2026\n",
    "id|a\nx|M\u00fcller\nTotal|#REF!\n",
    '[{"id":"x","a":[1,2.0]},\n{"id":5,"b":null},]',
    '{"id":"x"}\r\n{"id":"y","a":"\'1"\n{"id":"z"}']


def sheets(_):
    for text in SHEETS:
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "cp1252"):
            yield text.encode(encoding)


def message_packs(_):
    yield from (b"\x01" + text.encode() for text in (*JSON, "0." + "15" * 511))
    for body in ("c0", "82a162dc0002c3d1ff00d9016180", "93ca3fc00000cb4000000000000000cf7fffffffffffffff", "91c40100",
                 "81a161d6ff00000000", "df00000001da000161db0000000162"):
        yield b"\x00" + bytes.fromhex(body)
        yield (b"\x03\x81\xa7request\x85\xa2id\x07\xa6method\xa3PUT\xa4path\xa6/a?b=c\xa7headers\x81\xa1K\xa1v"
               b"\xa4body" + bytes.fromhex(body))
    for body in JSON:
        yield ('\x02{"request": {"id":"\\n","method":"PUT","path":"\\/a?b=c","headers":{"K":"\\"v"}, "body":'
               + body + "}}").encode()


def used_names(_data):
    runs = f"{1:020x}:1-3 {1:020x}:7-7 {2:020x}:2-1000000"
    for paths in (["/a"], ["", "/a/b", "/a", "/a"], ["/a" * 16]):
        yield json.dumps([{"path": path, "names": runs} for path in paths]).encode()


def websocket_frames(data):
    def frame(first, payload):
        size = bytes([128 | len(payload)]) if len(payload) < 126 else b"\xfe" + len(payload).to_bytes(2, "big")
        return bytes([first]) + size + b"\1\2\3\4" + bytes(byte ^ (i % 4 + 1) for i, byte in enumerate(payload))

    for mode in (0, 5, 20, 255):
        opcode = 1 + mode % 2
        for size in (0, 125, 126, 5000, 6000):
            stream = frame(128 | opcode, bytes(size)) + frame(opcode, b"\xc3") + frame(0x89, b"ping")
            stream += frame(128, b"\xa9" + bytes(size)) + frame(0x8a, b"")
            yield from (bytes([mode]) + stream + end for end in (b"", frame(0x88, b"\x03\xe8bye")))


SEEDS = {
    "used_names": used_names,
    "message_pack": message_packs,
    "lua_values": lambda data: [text.encode() for text in JSON] + [bytes(range(n, 256, 7)) for n in range(16)],
    "sheet": sheets,
    "compress": frames,
    "frames": websocket_frames,
    "head": lambda data: ((text + "\r\n").encode() for text in HEADS),
    "jwks": provider_inputs,
    "jwt": tokens,
    "pointer": lambda data: (text.encode() for text in POINTERS),
    "delta": deltas,
    "join": joins,
    "state": states,
    "json": lambda data: (b"\x18" + text.encode() for text in JSON + [json.dumps(v["json"]) for v in vectors(data)]),
    "batch": lambda data: batches(data) + [body(record) for record in batches(data)],
    "sealed": lambda data: [b"\x00\x02" + bytes(16) + delta[1:] for delta in deltas(data)] + [b"\x80\x02" + bytes(96)],
    "message": messages,
    "member": members,
    "compare": comparisons,
    "snapshot": snapshots,
    "link": lambda data: map(bytes, LINK),
}


def main():
    if len(sys.argv) != 4 or sys.argv[2] not in SEEDS:
        sys.exit(__doc__)
    folder = pathlib.Path(sys.argv[3])
    folder.mkdir(parents=True, exist_ok=True)
    corpus = pathlib.Path(__file__).parent / "corpus" / (sys.argv[2] + ".hex")  # what earlier runs found, minimised
    found = map(bytes.fromhex, corpus.read_text().split()) if corpus.exists() else ()
    for seed in (*SEEDS[sys.argv[2]](pathlib.Path(sys.argv[1])), *found):
        (folder / hashlib.sha1(seed).hexdigest()).write_bytes(seed)


if __name__ == "__main__":
    main()
