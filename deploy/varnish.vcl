# Varnish 7 in front of one region's node: serves public state to any number of players. docs/edge.md has the steps.
#
#   varnishd -f /etc/varnish/globalstate.vcl -a :6081 -a purge=127.0.0.1:6083 -s malloc,256m
#
# The node: GS_PURGE_URL=http://127.0.0.1:6083/purge
vcl 4.1;

backend node {
    .host = "127.0.0.1";
    .port = "8087";
    .connect_timeout = 1s;
    # The node repeats each purge after 5 s, for fetches that were under way: do not raise this.
    .first_byte_timeout = 5s;
}

# Only the node may purge. It uses the listener named "purge", because on the public one a proxy on this machine has the
# same address as the node.
acl purgers {
    "127.0.0.1";
    "::1";
}

sub vcl_recv {
    if (req.url == "/purge") {
        if (local.socket != "purge" || client.ip !~ purgers) {
            return (synth(403));
        }
        if (req.method != "POST" || req.http.Surrogate-Key !~ "^[A-Za-z0-9_.:/ -]+$") {
            return (synth(400));
        }
        # Keys with blanks between them become one pattern: forget what carries one of them.
        ban("obj.http.Surrogate-Key ~ (^|\s)(" +
            regsuball(regsuball(req.http.Surrogate-Key, "\.", "[.]"), " +", "|") + ")(\s|$)");
        return (synth(204));
    }
    # Nothing else of the node's API is for everybody.
    if (req.url !~ "^/public/") {
        return (synth(404));
    }
    if (req.method != "GET" && req.method != "HEAD") {
        return (synth(405));
    }
    # The answer is the same for all: what a player's browser adds must not make it another one.
    unset req.http.Authorization;
    unset req.http.Cookie;
    unset req.http.X-Request-Id;
    return (hash);
}

sub vcl_backend_response {
    # How long an answer may be given out is the node's to say. What is not there may be asked for by all at once: once a
    # second is enough.
    if (beresp.status == 404) {
        set beresp.ttl = 1s;
        set beresp.grace = 0s;
        return (deliver);
    }
    # A node that is away: the answer that is there is given out for as long as it may be.
    if (beresp.status >= 500 && bereq.is_bgfetch) {
        return (abandon);
    }
}

sub vcl_deliver {
    set resp.http.Access-Control-Allow-Origin = "*";
    unset resp.http.Surrogate-Key;
    unset resp.http.Cache-Tag;
    # The time for which a stale answer may be served is this cache's, not a browser's.
    if (resp.http.Cache-Control) {
        set resp.http.Cache-Control = regsub(resp.http.Cache-Control, ", stale-while-revalidate=[0-9]+", "");
    }
}
