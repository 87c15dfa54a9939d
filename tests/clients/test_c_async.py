"""The asynchronous C client against one node, and the client's own CMake and Meson projects.

usage: test_c_async.py GLOBALSTATE ASYNC_CHECKS [Checks | Projects]
"""
import glob, http.server, json, os, re, select, subprocess, sys, tempfile, threading, unittest

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import REGIONS, Cluster
from support.http_client import token
from tls_proxy import TlsProxy

PROGRAM, CHECKS = map(os.path.abspath, sys.argv[1:3])
del sys.argv[1:3]
CLIENT = os.path.normpath(os.path.join(HERE, "..", "..", "clients", "c"))
STRICT = ["-Wall", "-Wextra", "-pedantic", "-Werror"]
CONSUMER = """cmake_minimum_required(VERSION 3.16)
project(game CXX)
find_package(globalstate-client 0.2 REQUIRED)
add_executable(game game.cpp)
target_compile_features(game PRIVATE cxx_std_17)
target_link_libraries(game globalstate::client)
add_executable(dynamic game.cpp)
target_link_libraries(dynamic globalstate::client_shared)
"""


class MockHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.close_connection = True
        if self.path == "/stall":
            self.stall()
        elif self.server.invalid_accepts:
            snapshot = b'{"snapshot":{"id":"1","items":[],"cursor":"c"}}'
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
                             self.server.invalid_accepts.pop() + b"\r\n" + bytes([0x81, len(snapshot)]) + snapshot)
        else:
            self.respond(403, {"code": "forbidden"})

    def stall(self):
        """Responds to a request for shard 1 with the number of open requests for shard 0, and then to those."""
        if self.headers["Shard"] == "0":
            self.server.stalled.append(self.connection.dup())
            self.server.released.wait()
            self.respond(200, {})
        else:
            count = sum(not select.select([each], [], [], 0)[0] for each in list(self.server.stalled))
            self.server.released.set()
            self.respond(200, {"stalled": count})

    def respond(self, status, document):
        text = json.dumps(document).encode()
        head = b"HTTP/1.1 %d -\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % (status, len(text))
        self.wfile.write(head + text)

    def log_message(self, *_):
        pass


class Mock(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, test):
        super().__init__(("127.0.0.1", 0), MockHandler)
        self.url, self.stalled, self.released = f"http://127.0.0.1:{self.server_port}", [], threading.Event()
        self.invalid_accepts = [b"", b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"]
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        test.addCleanup(self.close)

    def close(self):
        self.released.set()
        self.shutdown()
        self.server_close()
        for connection in self.stalled:
            connection.close()


class WithNode(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:1]))[REGIONS[0]]
        self.urls = [f"http://127.0.0.1:{self.node.http_port}", f"ws://127.0.0.1:{self.node.http_port}/stream"]
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def run_command(self, *command, **settings):
        environment = {**os.environ, "TOKEN": token(), "no_proxy": "*", **settings}
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=280)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout


class Checks(WithNode):
    def test_checks(self):
        jobs = [{"aggregateType": "job", "aggregateId": "j", "eventType": "made", "data": {"n": n}} for n in (1, 2)]
        volatile = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 900}}
        for request in [("PUT", "/schema/position", volatile),
                        ("PUT", "/subscriptions/jobs", {"types": ["job"], "ackSeconds": 600}),
                        *(("POST", "/events", job) for job in jobs)]:
            self.assertLess(self.node.call(*request).status, 300)
        proxy = TlsProxy(self, self.node)
        self.run_command(CHECKS, *self.urls, token(), proxy.url, proxy.certificate, Mock(self).url)


class Projects(WithNode):
    """Each project is installed, and the README's example is built against only the installed files."""

    def setUp(self):
        super().setUp()
        self.prefix = os.path.join(self.folder, "prefix")
        with open(os.path.join(CLIENT, "README.md"), encoding="utf-8") as file:
            example = re.search(r"```c\n(.*?)```", file.read(), re.DOTALL)[1]
        with open(os.path.join(CLIENT, "game_loop.c"), encoding="utf-8") as file:
            self.assertEqual(example, file.read())
        for name, text in {"game.c": example, "game.cpp": example, "CMakeLists.txt": CONSUMER}.items():
            with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
                file.write(text)

    def play(self, program, **settings):
        self.run_command(os.path.join(self.folder, program), self.urls[0], **settings)
        self.assertEqual(self.node.state("player/ada"), {"gold": 30, "wins": 3})

    def check_shared_library(self, static, dynamic):
        library, = glob.glob(self.prefix + "/**/libglobalstate-client.so", recursive=True)
        self.assertNotIn("libglobalstate", self.run_command("objdump", "-p", static))
        self.assertRegex(self.run_command("objdump", "-p", dynamic), r"NEEDED +libglobalstate-client\.so\.0\n")
        declared = []
        for header in glob.glob(self.prefix + "/include/globalstate/client*.h"):
            with open(header, encoding="utf-8") as file:
                declared += re.findall(r"^(?!typedef)\w[^(\n]*\b(gs_\w+)\(", file.read(), re.MULTILINE)
        self.assertCountEqual(self.run_command("nm", "-D", "--defined-only", library).split()[2::3], declared)
        self.assertEqual(len(glob.glob(self.folder + "/library/**/policy.c.o", recursive=True)), 1)
        self.assertLess(self.node.call("DELETE", "/state/player/ada").status, 300)
        self.play(dynamic, LD_LIBRARY_PATH=os.path.dirname(library), LD_BIND_NOW="1")

    def test_cmake(self):
        self.run_command("cmake", "-GNinja", "-S", CLIENT, "-B", "library", f"-DCMAKE_INSTALL_PREFIX={self.prefix}",
                         "-DGLOBALSTATE_CLIENT_SHARED=ON")
        self.run_command("cmake", "--build", "library", "--target", "install")
        self.run_command("cmake", "-GNinja", "-S", ".", "-B", "game", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        self.run_command("cmake", "--build", "game")
        self.play("game/game")
        self.check_shared_library("game/game", "game/dynamic")

    def test_meson(self):
        self.run_command("meson", "setup", "--buildtype=plain", f"--prefix={self.prefix}", "library", CLIENT)
        self.run_command("meson", "install", "-C", "library")
        packages = os.path.dirname(glob.glob(self.prefix + "/**/globalstate-client.pc", recursive=True)[0])
        flags = self.run_command("pkg-config", "--cflags", "--libs", "globalstate-client",
                                 PKG_CONFIG_PATH=packages).split()
        blocking = os.path.join(CLIENT, "example.c")
        self.run_command("c++", "-std=c++17", *STRICT, "-shared", "-fPIC", "game.cpp", *flags, "-o", "game.so")
        self.run_command("c++", "-std=c++17", *STRICT, "-x", "c++", blocking, *flags, "-o", "example")
        folders = [flag for flag in flags if flag.startswith(("-I", "-L"))]
        self.run_command("cc", blocking, *folders, "-lgs_client", "-lcurl", "-o", "example")
        self.run_command("cc", "-std=c11", *STRICT, "game.c", *flags, "-o", "game")
        self.play("game")
        flags = self.run_command("pkg-config", "--cflags", "--libs", "globalstate-client-shared",
                                 PKG_CONFIG_PATH=packages).split()
        self.run_command("cc", "game.c", *flags, "-o", "dynamic")
        self.check_shared_library("game", "dynamic")
        # For a compiler other than GCC or Clang, the headers use no extensions and include only standard headers.
        for header in glob.glob(self.prefix + "/include/globalstate/*.h"):
            with open(header, encoding="utf-8") as file:
                text = re.sub(r"#ifdef __GNUC__.*?#else", "", file.read(), flags=re.DOTALL)
            self.assertEqual(set(re.findall(r"\b__\w+", text)) - {"__cplusplus"}, set(), header)
            included = set(re.findall(r"#include <(\w+)\.h>", text))
            self.assertLessEqual(included, {"stdarg", "stdbool", "stddef", "stdint"})


if __name__ == "__main__":
    unittest.main()
