"""Who may include what. Arrows point down only: node → gossip → crdt → the public headers."""
import posixpath

import c_source

PURE_LIBC = frozenset(
    "assert.h errno.h float.h inttypes.h limits.h math.h stdalign.h stdarg.h stdbool.h stddef.h stdint.h stdio.h"
    " stdlib.h stdnoreturn.h string.h".split()
)
CORE_LIBC = PURE_LIBC | {"stdatomic.h"}

# Headers of a library that one folder adapts, and only that folder knows.
ADAPTERS = {
    "sqlite3.h": ("node/store/",),
    "libpq-fe.h": ("node/store/",),
    "hiredis/": ("node/cache/",),
    "civetweb.h": ("node/front/http/",),
    "curl/": ("clients/c/", "node/cli/", "node/runtime/jobs/purger.c", "node/runtime/jobs/key_source.c",
              "node/runtime/config/url.c"),
    "openssl/": ("node/auth/verifier.c", "node/front/websocket/handshake.c", "clients/c/src/digest.c",
                 "node/cli/deployment/proxy_checks.c"),
    "lua.h": ("node/script/",),
    "lauxlib.h": ("node/script/",),
    "lualib.h": ("node/script/",),
    "uv.h": ("gossip/transport", "node/store/", "node/cache/", "node/runtime/", "node/front/",
             "node/base/system/background_pool.h", "node/base/system/process.c", "node/base/system/wake.h",
             "node/base/system/queue_delay.h", "node/service/live/", "node/cli/"),
    "msgpack.h": ("node/service/request/message_pack",),
    "wslay/": ("clients/c/src/websocket.c", "node/front/websocket/frames.c"),
    "zstd.h": ("gossip/compress.c", "node/store/compression.c"),
    "cmocka.h": (),
}


class Layer:
    """A part of the tree and what its files may include. None: any system header."""

    def __init__(self, name, system, project):
        self.name, self.system, self.project = name, system, project

    def allows(self, path):
        return any(path.startswith(prefix) for prefix in self.project) and (
            self.name in ("gossip transport", "node", "tests") or not is_transport(path)
        )


PUBLIC = "include/globalstate/"
IMPURE_BASE = ("node/base/clock.h", "node/base/durations.h", "node/base/system/")
PURE_BASE = tuple(f"node/base/{name}.h"
                  for name in ("action_type", "assertion", "evict", "id_subjects", "items", "local_memory",
                               "order", "player_id", "recycler", "rng", "secret_types", "shard", "stray", "table",
                               "time_slice", "work"))
LAYERS = {
    "include": Layer("include", PURE_LIBC | {"sodium.h"}, (PUBLIC,)),
    "crdt": Layer("crdt", PURE_LIBC | {"sodium.h", "msgpack.h"}, (PUBLIC, "crdt/")),
    "gossip": Layer("gossip", PURE_LIBC | {"sodium.h", "zstd.h"}, (PUBLIC, "gossip/")),
    "gossip transport": Layer("gossip transport", None, (PUBLIC, "gossip/")),
    "node/base": Layer("node/base", PURE_LIBC | {"sodium.h", "zlib.h"}, (PUBLIC, *PURE_BASE)),
    "node/base with I/O": Layer("node/base with I/O", None, (PUBLIC, "node/base/")),
    "node/model": Layer("node/model", CORE_LIBC | {"sodium.h"}, (PUBLIC, "gossip/", *PURE_BASE, "node/model/")),
    # Of the scripts the core knows the types alone, and calls through pointers.
    "node/core": Layer(
        "node/core",
        CORE_LIBC | {"sodium.h"},
        (PUBLIC, "gossip/", *PURE_BASE, "node/model/", "node/core/", "node/script/script.h",
         "node/script/action.h", "node/script/lines.h"),
    ),
    "node/script": Layer(
        "node/script",
        PURE_LIBC | {"ctype.h", "sodium.h", "lua.h", "lauxlib.h", "lualib.h"},
        (PUBLIC, "node/script/"),
    ),
    # Of history and the store the judge knows the readers alone; arrows.py checks the history code that it links.
    "node/verdicts": Layer(
        "node/verdicts",
        PURE_LIBC,
        (PUBLIC, "gossip/", "node/core/", "node/script/script.h", "node/verdicts/", "node/store/history.h",
         "node/history/past.h", "node/history/event_cursor.h", "node/history/locate.h", "node/history/rollback/",
         "node/history/past_schema.h", "node/model/", *PURE_BASE),
    ),
    "node/store": Layer(
        "node/store",
        None,
        (PUBLIC, "gossip/", "node/base/", "node/model/", "node/store/"),
    ),
    "recovery machine": Layer("recovery machine", PURE_LIBC, (*PURE_BASE, "node/runtime/recovery/machine.h")),
    "node": Layer("node", None, (PUBLIC, "gossip/", "node/")),
    "clients": Layer("clients", None, (PUBLIC, "clients/")),
    "tests": Layer("tests", None, ("",)),
}


def is_transport(path):
    return path.startswith("gossip/transport")


def layer_of(path):
    """The layer that `path` belongs to; None for a place that no arrow leads to."""
    if is_transport(path):
        return LAYERS["gossip transport"]
    if path.startswith("node/runtime/recovery/machine."):
        return LAYERS["recovery machine"]
    if path.startswith(IMPURE_BASE):
        return LAYERS["node/base with I/O"]
    for name in ("include", "crdt", "gossip", "node/base", "node/model", "node/core", "node/script", "node/verdicts",
                 "node/store", "node", "clients", "tests"):
        if path.startswith(name + "/"):
            return LAYERS[name]
    return None


def is_pure(path):
    """No clock, socket, file, thread or randomness in these."""
    layer = layer_of(path)
    pure = ("include", "crdt", "gossip", "node/base", "node/model", "node/core", "node/script", "node/verdicts",
            "recovery machine")
    return layer is not None and layer.name in pure


def resolve(path, is_system, name, present):
    """The project's file that an include in `path` names, or None when it is not one of ours."""
    if is_system:
        return "include/" + name if name.startswith("globalstate/") else None
    beside = posixpath.normpath(posixpath.join(posixpath.dirname(path), name))
    return beside if beside in present else posixpath.normpath(name)


def adapter_problem(path, name):
    for header, owners in ADAPTERS.items():
        if name == header or (header.endswith("/") and name.startswith(header)):
            if not path.startswith(owners + ("tests/",)):
                return f"<{name}> belongs to {' and '.join(owners) or 'tests/'}"
    return None


def exposes_core_state(path: str, target: str) -> bool:
    """A private header of the core is for the source files of its folder, and must not leak through another header."""
    storage = "node/core/storage.h"
    is_private = target == storage or (target.startswith("node/core/") and target.endswith("/private.h"))
    is_owner = path.endswith(".c") and posixpath.dirname(path) == posixpath.dirname(target)
    if target == "node/core/forks/removed_events.h":
        is_private = True
        is_owner = path.endswith(".c") and path.startswith(("node/core/forks/", "node/core/lost/", "node/core/merge/"))
    return is_private and not (is_owner or path == storage or path.startswith("tests/"))


def check(tree):
    for path in tree.c_files:
        layer = layer_of(path)
        if layer is None:
            yield path, 1, "include", "sources live in include/, crdt/, gossip/, node/, clients/ and tests/"
            continue
        for line, is_system, name in c_source.includes(tree.text(path)):
            target = resolve(path, is_system, name, tree.present)
            if target is not None:
                if not layer.allows(target) or exposes_core_state(path, target):
                    yield path, line, "include", f"{layer.name} must not reach {target}"
            elif layer.system is not None and name not in layer.system:
                yield path, line, "include", f"{layer.name} must not include <{name}>"
            else:
                problem = adapter_problem(path, name)
                if problem:
                    yield path, line, "include", problem


def check_dead_headers(tree):
    """A header that nobody includes."""
    used = set()
    for path in tree.c_files:
        for _, is_system, name in c_source.includes(tree.text(path)):
            target = resolve(path, is_system, name, tree.present)
            if target != path:
                used.add(target)
    for path in tree.c_files:
        if path.endswith(".h") and path not in used:
            yield path, 1, "dead-header", "nobody includes it"
