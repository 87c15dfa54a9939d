/* Links over TCP on a libuv loop: listens, dials, keeps one link per peer key, and hands messages over.
 *
 * Everything here runs on the loop's thread; callbacks are called from the loop only, never from inside a function of
 * this header. Callbacks may call any of them, gs_transport_close included. Order of callbacks for a link id:
 * peer_up, message…, peer_down, each peer_up followed by exactly one peer_down. Ids are never used twice.
 *
 * One link is kept per peer key. A dialed link that finds the peer already linked is given up; two that crossed are
 * resolved the same way on both sides: the one dialed by the lower public key stays. A peer that dials again after its
 * side of a link died replaces the dead one. The old link's peer_down comes before the new one's peer_up.
 *
 * Silence is the caller's business: send pings, and gs_transport_drop a link that does not answer. */
#ifndef GS_GOSSIP_TRANSPORT_UV_H
#define GS_GOSSIP_TRANSPORT_UV_H

#include "gossip/family.h"
#include "gossip/identity.h"
#include "gossip/message.h"
#include "gossip/trust.h"

#include <globalstate/memory.h>

#include <uv.h>

enum {
    GS_TRANSPORT_SEEDS_MAX = 640,                /* learned ones included */
    GS_TRANSPORT_ADDRESS_MAX = 261,              /* bytes of an address: name of at most 255, colon, port */
    GS_TRANSPORT_HALF_OPEN_MAX = 64,             /* accepted connections that are not established yet */
    GS_TRANSPORT_HALF_OPEN_ADDRESS_MAX = 16,     /* of these, from one IPv4 address or IPv6 /64 */
    GS_TRANSPORT_HANDSHAKE_TIMEOUT_MS = 5000,    /* from connect or accept to established */
    GS_TRANSPORT_QUEUE_BYTES = 16 * 1024 * 1024, /* default cap of a link's write queue */
    GS_TRANSPORT_CONTROL_BYTES = 512 * 1024      /* that the control lane may pass it by */
};

/* Called with the `context` of the configuration. `key`, `region` and `message` are borrowed for the call. */
struct gs_transport_callbacks {
    void (*peer_up)(void *context, uint64_t link_id, const gs_public_key *key, const char *region);
    void (*message)(void *context, uint64_t link_id, struct gs_slice message);
    /* `error`: 0 the peer said goodbye; GS_ECLOSED the connection was cut; GS_EFORMAT a bad frame; GS_EUNTRUSTED the
     * key was revoked or removed; GS_EBUSY another link to the same key took its place; GS_ESHUTDOWN we dropped it or
     * are closing; GS_EIO. */
    void (*peer_down)(void *context, uint64_t link_id, int error);
    /* A handshake with a relative has ended. It may be NULL unless gs_transport_set_family is used. */
    void (*relative)(void *context, const struct gs_relative *relative);
    /* A revoked key has completed the handshake. Returns true to send it the one message that was appended to `out`.
     * The key gets no link in either case. It may be NULL. */
    bool (*revoked)(void *context, const gs_public_key *key, struct gs_buffer *out);
};

struct gs_transport_config {
    uv_loop_t *loop;          /* borrowed until `closed` was called */
    const char *listen;       /* "HOST:PORT", "[IPV6]:PORT" or ":PORT" (all addresses); NULL: dial only. Copied. */
    const char *const *seeds; /* addresses that are dialed and kept dialed; copied */
    uint32_t seed_count;      /* at most GS_TRANSPORT_SEEDS_MAX */
    const struct gs_key_pair *keys; /* borrowed until `closed` was called */
    const struct gs_trust *trust;   /* borrowed until gs_transport_set_trust or `closed` */
    gs_cluster cluster;
    size_t queue_bytes_max;        /* cap of one link's write queue; 0: GS_TRANSPORT_QUEUE_BYTES */
    uint32_t handshake_timeout_ms; /* 0: GS_TRANSPORT_HANDSHAKE_TIMEOUT_MS */
    uint32_t linger_ms;            /* how long a closing link may send its queue; 0: one second */
    struct gs_transport_callbacks callbacks;
    void *context;
};

/* Counters since the start; they only rise. */
struct gs_transport_stats {
    uint64_t accepted;         /* connections taken from the listener */
    uint64_t dialed;           /* connections attempted */
    uint64_t established;      /* links that came up */
    uint64_t handshake_failed; /* accepted or connected, but not established: garbage, time-out, untrusted, … */
    uint64_t half_open_capped; /* of these, closed to make room for a newer half-open connection */
    uint64_t closed_bad_frame; /* established links closed over a frame that did not verify */
    uint64_t bytes_in;
    uint64_t bytes_out; /* handed to the operating system */
};

struct gs_transport;

/* Starts listening and dialing. GS_EBUSY (the address is in use), GS_EINVAL (an address does not parse; the problem
 * names it), GS_ETOOBIG (seeds), GS_EIO. After a failure the loop may still have handles to close: run it
 * once more (uv_run) before uv_loop_close. */
int gs_transport_start(const struct gs_transport_config *config, struct gs_transport **ret_transport,
                       struct gs_problem *problem);

/* Says goodbye on every link, closes everything, reports each link down with GS_ESHUTDOWN, frees the transport, then
 * calls `closed` (may be NULL). Queued data gets a second to leave. The transport must not be used after this call. */
void gs_transport_close(struct gs_transport *transport, void (*closed)(void *context), void *context);

/* Ends all links, with GS_ESHUTDOWN, and neither listens nor dials until gs_transport_resume. To its peers, a paused
 * transport is the same as a closed one. If the address is in use at the resumption, listening is retried. */
void gs_transport_pause(struct gs_transport *transport);
void gs_transport_resume(struct gs_transport *transport);
/* Replaces the cluster of the configuration. The transport must have no connections: it is paused, or has not run. */
void gs_transport_set_cluster(struct gs_transport *transport, const gs_cluster *cluster);
/* Copies the family for later handshakes. At first, the transport has none. */
void gs_transport_set_family(struct gs_transport *transport, const struct gs_family *family);

/* The port that is listened on (useful with port 0), 0 when none is. */
uint16_t gs_transport_port(const struct gs_transport *transport);

/* Adds an address to dial and keep dialed; one that is there already is left alone. GS_EINVAL, GS_ETOOBIG. */
int gs_transport_add_seed(struct gs_transport *transport, const char *address, struct gs_problem *problem);

/* Says where the owner of `key` can be dialed, in place of what was said before; none: nowhere any more. Such addresses
 * are dialed like seeds while the key is not linked, unless a seed has led to it, and forgotten when somebody else
 * answers there. What is no address, or a seed already, is passed over. A link that is up stays. GS_ETOOBIG:
 * some were not taken. */
int gs_transport_learn(struct gs_transport *transport, const gs_public_key *key, const char *const *addresses,
                       uint32_t count);
/* What is wrong with an address that is dialed, as of the last attempt. */
enum gs_seed_trouble {
    GS_SEED_FINE,        /* linked, or not tried yet */
    GS_SEED_UNRESOLVED,  /* its name leads nowhere */
    GS_SEED_UNREACHABLE, /* nothing listens there, or nothing answers */
    GS_SEED_HTTP,        /* what answers speaks HTTP */
    GS_SEED_ITSELF,      /* it leads to this node */
    GS_SEED_STRANGER,    /* who answers proves a key that is not trusted here */
    GS_SEED_REVOKED,     /* who answers proves a key that is revoked here */
    GS_SEED_FOREIGN,     /* who answers is of another cluster, or is no node */
    GS_SEED_REFUSES      /* who answers ends each link before it has said anything: our key is not trusted there */
};
struct gs_seed_view {
    char address[GS_TRANSPORT_ADDRESS_MAX + 1];
    bool learned; /* a member said it; else it is an operator's */
    bool key_known;
    gs_public_key key; /* who answered last */
    enum gs_seed_trouble trouble;
};
/* The address number `index`; false: there are no more. */
bool gs_transport_seed(const struct gs_transport *transport, uint32_t index, struct gs_seed_view *ret_view);
/* The number of addresses whose last attempt reached no peer. Addresses that are known to lead to the same key count
 * as one. It is 0 while the outcome for any address is open, which includes each IP address of a name, and during the
 * handshake of an accepted connection. */
uint32_t gs_transport_count_unreachable(const struct gs_transport *transport);
/* Dials those addresses again at once, so their outcome is open again. */
void gs_transport_redial(struct gs_transport *transport);

/* 0 if `text` is HOST:PORT that can be dialed, GS_EINVAL with the reason. */
int gs_transport_check_address(const char *text, struct gs_problem *problem);

/* Queues a message (copied) of at most GS_MESSAGE_BYTES_MAX bytes. Messages of one lane arrive in order; of several
 * lanes, the first lane's go first, those that fit a frame also between the frames of a later lane's. GS_EBUSY: the
 * link's write queue would pass its cap; nothing was queued. GS_ENOTFOUND: the link is not up. GS_ETOOBIG. */
int gs_transport_send(struct gs_transport *transport, uint64_t link_id, enum gs_lane lane, const void *bytes,
                      size_t length);
/* Bytes queued on a link and not yet taken by the operating system; 0 for a link that is not up. */
size_t gs_transport_queued(const struct gs_transport *transport, uint64_t link_id);

/* Where the peer of a link is, for people: the address that it is dialed at if one is known, else the one its
 * connection came from. Empty for a link that is not up. `ret_address` has room for GS_TRANSPORT_ADDRESS_MAX bytes and
 * a NUL. */
void gs_transport_address(const struct gs_transport *transport, uint64_t link_id,
                          char ret_address[GS_TRANSPORT_ADDRESS_MAX + 1]);

/* Ends a link with a goodbye; peer_down (GS_ESHUTDOWN) follows from the loop. A seed behind it is dialed again.
 * GS_ENOTFOUND. */
int gs_transport_drop(struct gs_transport *transport, uint64_t link_id);

/* Replaces the trust set and ends links whose key is not in it or revoked; their peer_down (GS_EUNTRUSTED) follows from
 * the loop. */
void gs_transport_set_trust(struct gs_transport *transport, const struct gs_trust *trust);

void gs_transport_stats_read(const struct gs_transport *transport, struct gs_transport_stats *ret_stats);

#endif
