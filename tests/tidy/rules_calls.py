"""Calls that no file may make, and calls that the pure folders may not make."""
import re

import c_source
import rules_include

EVERYWHERE = {
    "strcpy|strcat|sprintf|vsprintf|gets": "no bound; use snprintf or a gs_buffer",
    "strtok": "hidden state; scan by hand",
    "atoi|atol|atoll|atof": "cannot report an error; use strtol and look at its end",
    "alloca": "stack without a bound; use an arena or malloc",
    "tmpnam|mktemp|tempnam": "a race; use mkstemp",
    "rand|srand|random|srandom|[dlm]rand48|rand_r": "not reproducible, not secure; seed a generator of your own",
}
PURE = {
    "time|gettimeofday|clock_gettime|clock|timespec_get|localtime(?:_r)?|gmtime(?:_r)?|mktime|strftime|sleep|usleep"
    "|nanosleep": "time is an input",
    "randombytes\\w*|getrandom|getentropy|arc4random\\w*|crypto_\\w+_keypair(?<!_seed_keypair)|crypto_\\w+_keygen":
        "randomness is an input",
    "getenv|secure_getenv|setenv|putenv": "configuration is an input",
    "socket|connect|bind|listen|accept4?|send|sendto|sendmsg|recv|recvfrom|recvmsg|poll|select|epoll_\\w+|getaddrinfo":
        "no sockets here",
    "fopen|freopen|fdopen|fclose|fread|fwrite|fgets|fgetc|fputs|fputc|fscanf|fflush|open|openat|close|read|write|pread"
    "|pwrite|fsync|stat|fstat|unlink|remove|rename|mkdir|mmap": "no files here",
    "printf|fprintf|vprintf|vfprintf|dprintf|puts|putchar|perror|syslog|scanf": "libraries never log",
    "system|popen|fork|exec[lv]p?e?|kill|signal|sigaction|exit|_exit|_Exit|quick_exit|atexit": "no processes here",
    "pthread_\\w+|thrd_\\w+|mtx_\\w+|cnd_\\w+": "no threads here",
    "uv_\\w+|PQ\\w+|redis\\w+|mg_\\w+|sqlite3_\\w+": "an adapter's library",
}
COMMANDS = {"v?f?printf|f?puts": "passes users' control characters to the terminal; use node/base/system/terminal.h"}
HTTP_CALLERS = tuple(
    f"node/cli/{name}.c" for name in ("http_client", "request", "sender", "shards", "regions", "backend/schema_client",
                                      "deployment/machine_checks", "deployment/probe")
)
ASSERT = "vanishes with NDEBUG; return a GS_E… code, or use GS_ASSERT for a precondition (static_assert is welcome)"
JSON_WRITERS = r"gs_json_(?!parse)\w+|gs_render_\w+|gs_document_write\w*|gs_\w+_write_(?:json|entries)"
# node/model/render/README.md gives the reason for each of these.
JSON_IN_CORE = tuple(
    f"node/core/{name}.c"
    for name in ("state/cell_view", "volatile/cells", "show/read", "jobs/job_json", "compare/verify",
                 "compare/field_diff", "show/books", "rules/check_ops", "actions/entries", "actions/produce")
)
# Each entry permits one call of realloc.
REALLOCS = (
    # Allocators.
    "crdt/base/memory.c", "node/base/local_memory.c", "node/core/actions/entries.c", "node/core/actions/view.c",
    "node/insight/insight.c", "node/cli/allocator.c",
    # Blocks that are resized to an exact size, or that shrink.
    "gossip/vector.c", "node/core/timers/attempt.c", "node/service/live/commit_cache.c",
    # Blocks whose capacity may exceed the 32 bits of gs_array_grow.
    "node/base/table.c", "node/sheet/text.c",
)
# node/base/system/README.md gives the reason for each of these.
OWN_WAITS = {
    "(?:pthread|uv)_cond_(?:timed|clock)wait|cnd_timedwait|sem_(?:timed|clock)wait": (
        "node/base/system/background.c", "node/base/system/output.c", "node/front/http/workers.c",
        "node/history/pool.c", "node/store/thread/store_thread.c"),
    "uv_queue_work": ("node/base/system/background_pool.c", "node/cli/serve.c", "node/runtime/recovery/store_opener.c"),
}


def check(tree):
    for path in tree.c_files:
        if path.startswith(("crdt/", "gossip/", "node/")):
            for line, name in c_source.calls(tree.text(path), "realloc|reallocarray")[REALLOCS.count(path):]:
                yield path, line, "banned-call", f"{name}: use gs_array_grow or a gs_buffer"
        bans = dict(EVERYWHERE)
        if rules_include.is_pure(path):
            bans.update(PURE)
        if path.startswith("node/cli/"):
            bans.update(COMMANDS)
            if path.endswith(".c") and path not in HTTP_CALLERS:
                bans["gs_http_client_(?:call|json)"] = "use gs_cli_request (node/cli/request.h)"
            for line, text in enumerate(c_source.strip(tree.text(path)).splitlines(), 1):
                if re.search(r"\boptions\[[0-9A-Z]", text):
                    yield path, line, "option-index", "let the option name its variable (node/cli/options.h)"
        if path.startswith("node/core/") and path not in JSON_IN_CORE:
            bans[JSON_WRITERS] = "the core returns data; write JSON in node/model/render"
        for names, owners in OWN_WAITS.items():
            if path.startswith("node/") and path not in owners and not rules_include.is_pure(path):
                bans[names] = "use a background job (node/base/system/background.h)"
        if not path.startswith("tests/"):
            bans["assert"] = ASSERT
        for names, instead in bans.items():
            for line, name in c_source.calls(tree.text(path), names):
                if names in EVERYWHERE or names == "assert" or not is_own(tree.text(path), name):
                    yield path, line, "banned-call", f"{name}: {instead}"


def is_own(text, name):
    """Whether the file gives the name a meaning of its own: a static function, or a pointer that is handed in."""
    return re.search(rf"\(\*{name}\)\(|^static [^;{{}}=]*?\b{name}\(", c_source.strip(text), re.MULTILINE) is not None
