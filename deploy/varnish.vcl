# Varnish 7 configuration that caches the public state of one region's node. See docs/guides/edge.md for the setup.
#
#   varnishd -f /etc/varnish/globalstate.vcl -a :6081 -a purge=127.0.0.1:6083 -s malloc,256m
#
# On the node, set GS_PURGE_URL=http://127.0.0.1:6083/purge
vcl 4.1;

backend node {
    .host = "127.0.0.1";
    .port = "8087";
    .connect_timeout = 1s;
    # Do not raise this timeout: the node repeats each purge after 5 s to cover fetches that were in flight.
    .first_byte_timeout = 5s;
}

# Only the node may purge. Purges use the separate listener "purge", because on the public listener a local proxy has
# the same address as the node.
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
        # Turn the space-separated keys into one pattern, and invalidate every object that has one of them.
        ban("obj.http.Surrogate-Key ~ (^|\s)(" +
            regsuball(regsuball(req.http.Surrogate-Key, "\.", "[.]"), " +", "|") + ")(\s|$)");
        return (synth(204));
    }
    # Expose only the public part of the node's API.
    if (req.url !~ "^/public/") {
        return (synth(404));
    }
    if (req.method != "GET" && req.method != "HEAD") {
        return (synth(405));
    }
    # All clients get the same response, so remove the headers that would prevent caching.
    unset req.http.Authorization;
    unset req.http.Cookie;
    unset req.http.X-Request-Id;
    return (hash);
}

sub vcl_backend_response {
    # The node's Cache-Control header sets the lifetime of a response. Cache a 404 for one second, so that many requests
    # for a missing aggregate do not all reach the node.
    if (beresp.status == 404) {
        set beresp.ttl = 1s;
        set beresp.grace = 0s;
        return (deliver);
    }
    # While the node is unavailable, keep serving the cached response until its grace period ends.
    if (beresp.status >= 500 && bereq.is_bgfetch) {
        return (abandon);
    }
}

sub vcl_deliver {
    set resp.http.Access-Control-Allow-Origin = "*";
    unset resp.http.Surrogate-Key;
    unset resp.http.Cache-Tag;
    # Only this cache may serve stale responses, so hide stale-while-revalidate from browsers.
    if (resp.http.Cache-Control) {
        set resp.http.Cache-Control = regsub(resp.http.Cache-Control, ", stale-while-revalidate=[0-9]+", "");
    }
}
