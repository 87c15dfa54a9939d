# The program of router.sh: reads the list of shards, and prints haproxy.cfg with the rules of router.cfg in its
# frontend and with one copy of its backends for each shard. It prints nothing if the list is invalid, or if
# haproxy.cfg no longer has a text that this program replaces. It needs only POSIX awk.

function fail(message) {
    print "router.sh: " message | "cat >&2"
    has_failed = 1
    exit 2
}

function read_file(name,    path, line, text) {
    path = ENVIRON["ROUTER_FILES"] "/" name
    while ((getline line <path) > 0) text = text line "\n"
    if (text == "") fail("cannot read " path)
    return text
}

function position(text, part) {
    if (!index(text, part)) fail("haproxy.cfg or router.cfg no longer contains: " part)
    return index(text, part)
}

# Replaces every occurrence of `old`, which must occur.
function replace(text, old, new,    at, done) {
    for (at = position(text, old); at; at = index(text, old)) {
        done = done substr(text, 1, at - 1) new
        text = substr(text, at + length(old))
    }
    return done text
}

# Evaluates the conditions on GS_PROXY_NODE_B, and leaves the other conditions to HAProxy.
function select_branches(text, has_standby,    lines, count, i, depth, ours, is_skipped, result) {
    count = split(text, lines, "\n")
    for (i = 1; i < count; i++) {
        if (lines[i] ~ /^\.if /) depth++
        if (lines[i] ~ /^\.if !?defined\(GS_PROXY_NODE_B\)$/) {
            ours = depth
            is_skipped = (lines[i] ~ /!/) == has_standby
        } else if (ours && depth == ours && lines[i] == ".else") {
            is_skipped = !is_skipped
        } else if (ours && depth == ours && lines[i] == ".endif") {
            ours = is_skipped = 0
        } else if (!is_skipped) {
            result = result lines[i] "\n"
        }
        if (lines[i] == ".endif") depth--
    }
    return result
}

function address(shard, column) {
    return "\"" addresses[shard, column] "\"" (resolve ? " resolvers dns init-addr none" : "")
}

function frontend(text,    rules) {
    rules = read_file("router.cfg")
    rules = replace(substr(rules, position(rules, "\n\n") + 1), "@SHARDS@", shards)
    text = select_branches(substr(text, position(text, "\nglobal\n") + 1), any_standby)
    if (any_standby) {
        text = replace(text, "nbsrv(ready)", "str(ready_),concat(,txn.shard),nbsrv")
        gsub(/use_backend delayed[a-z_]*/, "&_%[var(txn.shard)]", text)
    }
    text = replace(text, "\"server\":", "\"shard\":\"%[var(txn.shard)]\",\"server\":")
    text = replace(text, "\"detail\":\"the node ", "\"shards\":" shards ",\"detail\":\"the node ")
    text = replace(text, "\"Retry-After, X-Request-Id\"", "\"Retry-After, X-Request-Id, Shard\"")
    text = replace(text, "nbsrv(serving)", "var(txn.serving),nbsrv")
    text = replace(text, "use_backend stream ", "use_backend stream_%[var(txn.shard)] ")
    text = replace(text, "use_backend replays ", "use_backend replays_%[var(txn.shard)] ")
    text = replace(text, "use_backend waits ", "use_backend waits_%[var(txn.shard)] ")
    text = replace(text, "default_backend node", "use_backend %[var(txn.backend)]\n    default_backend anywhere")
    # Varnish fetches through the router, so its own requests must not return to it.
    text = replace(text, "{ path_beg /public/ }", "{ path_beg /public/ } !{ req.hdr(X-Varnish) -m found }")
    return replace(text, "    # router.sh inserts the rules of router.cfg here.\n", rules "\n")
}

function backends(text, shard) {
    text = select_branches(text, has_b[shard])
    gsub(/\n *#[^\n]*/, "", text)
    sub(/^\n+/, "\n", text)
    gsub(/\nbackend [a-z_]+/, "&_" shard, text)
    text = replace(text, "track node/", "track node_" shard "/")
    text = replace(text, "\"${GS_PROXY_NODE}\"", address(shard, 2))
    if (!has_b[shard]) return text
    text = replace(text, "\"${GS_PROXY_NODE_B}\"", address(shard, 4))
    text = replace(text, "track ready/", "track ready_" shard "/")
    return replace(text, "(ready", "(ready_" shard)
}

function tracking_server(shard, name, column, backend, options) {
    return "    server " backend "_" shard "_" name " " address(shard, column) " track " backend "_" shard "/" name \
        options " tcp-ut \"${GS_PROXY_TCP_TIMEOUT}\"\n"
}

# HAProxy uses the first backup server that is up, so the nodes that serve only operators come last.
function backend_anywhere(    text, unready, shard) {
    text = "\n# Requests that every shard can serve go to the first shard that is up. They change nothing, so the router\n" \
        "# can repeat them in another shard.\nbackend anywhere\n    no option abortonclose\n    balance first\n" \
        "    retries 3\n    retry-on conn-failure empty-response\n    option redispatch 1\n" \
        "    default-server maxconn 256 on-marked-down shutdown-sessions\n"
    for (shard = 0; shard < shards; shard++) {
        if (has_b[shard]) {
            text = text tracking_server(shard, "a", 2, "ready") tracking_server(shard, "b", 4, "ready") \
                tracking_server(shard, "a", 2, "serving", " backup") tracking_server(shard, "b", 4, "serving", " backup")
            unready = unready tracking_server(shard, "a", 2, "node", " backup") \
                tracking_server(shard, "b", 4, "node", " backup")
        } else {
            text = text tracking_server(shard, "node", 2, "serving")
            unready = unready tracking_server(shard, "node", 2, "node", " backup")
        }
    }
    return text unready
}

function resolvers() {
    return "\nresolvers dns\n.if defined(GS_PROXY_NAMESERVER)\n    nameserver given \"${GS_PROXY_NAMESERVER}\"\n" \
        ".else\n    parse-resolv-conf\n.endif\n    accepted_payload_size 8192\n    hold valid 1s\n" \
        "    # Use the last known addresses while the name servers are unavailable.\n" \
        "    hold timeout 24h\n    hold refused 24h\n    hold other 24h\n"
}

BEGIN { shards = any_standby = 0 }

# The columns 2 and 4 are the addresses of the shard's processes.
function add_shard(    column) {
    if ($1 != shards "" || (NF != 2 && (NF != 4 || $3 != "standby"))) {
        fail("line " line_number " must describe shard " shards " with one address for each process, for example \"" \
            shards " 10.0.0.1:8087\" or \"" shards " 10.0.0.1:8087 standby 10.0.0.2:8087\"")
    }
    for (column = 2; column <= NF; column += 2) {
        if ($column !~ /^([A-Za-z0-9_.${}-]+|\[[0-9A-Fa-f:.]+\]):[0-9]+$/) {
            fail("line " line_number ": " $column " is not an address such as 10.0.0.1:8087")
        }
        addresses[shards, column] = $column
    }
    has_b[shards++] = NF == 4
    if (NF == 4) any_standby = 1
}

NR == 1 {
    if (index($0, "\377\376") == 1 || index($0, "\376\377") == 1) fail("the list is UTF-16 text; save it as UTF-8")
    if (index($0, "\357\273\277") == 1) $0 = substr($0, 4)
}

# A line ends with LF, CRLF or CR.
{
    sub(/\r+$/, "")
    line_count = split($0 " ", list_lines, "\r")
    for (i = 1; i <= line_count; i++) {
        line_number++
        $0 = list_lines[i]
        sub(/#.*/, "")
        if (NF > 0) add_shard()
    }
}

END {
    if (has_failed) exit 2
    if (shards < 1 || shards > 64) fail("the list must have 1 to 64 shards, but has " shards)
    proxy = read_file("haproxy.cfg")
    first = position(proxy, "\n# router.sh repeats")
    last = position(proxy, "\n.if defined(GS_PROXY_CACHE)\nbackend cache")
    output = "# Generated by router.sh for " shards " shards. haproxy.cfg describes the environment variables.\n" \
        frontend(substr(proxy, 1, first - 1)) backend_anywhere()
    for (i = 0; i < shards; i++) output = output backends(substr(proxy, first, last - first), i)
    printf "%s", output substr(proxy, last) (resolve ? resolvers() : "")
}
