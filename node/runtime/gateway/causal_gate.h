/* The causal gate: what this node has, as a token that clients carry from region to region (session guarantees of
 * Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", 1994, with version vectors as tokens).
 *
 * A token stands for all events up to a number, of every origin: what the node that gave it out had stored. A node lets
 * a request with a token in when it has stored as much, or says by how much it is behind. Two points are kept, because
 * views and tokens cannot change in one instant: what is *announced* goes into tokens before the views that show it
 * are published; what is *open* is compared with tokens only after they are. So a token never says less than an answer
 * shows, and who is let in never sees less than the token says.
 *
 * In a deployment with shards, a token begins with a mark that names its shard. Another shard can then reject the token
 * at once, instead of waiting for events that it never receives. The successors of a split accept the tokens of their
 * ancestors, whose events they all have.
 *
 * Any thread may call. No function blocks. */
#ifndef GS_NODE_SERVE_CAUSAL_GATE_H
#define GS_NODE_SERVE_CAUSAL_GATE_H

#include "node/model/split.h"
#include "node/runtime/gateway/signal.h"

#include <globalstate/dot.h>
#include <globalstate/error.h>
#include <globalstate/memory.h>

enum {
    GS_CAUSAL_ORIGINS_MAX = 256,  /* in one token */
    GS_CAUSAL_TOKEN_MAX = 8192,   /* characters of a token */
    GS_CAUSAL_NAME_SIZE = 72,     /* of an origin: region or region~XXXX */
    GS_CAUSAL_LAG_REGIONS_MAX = 4 /* that are named in one answer */
};

struct gs_causal_gate;
struct gs_ends;
struct gs_merged_runs;

/* How far this node's knowledge of one origin goes. */
struct gs_causal_head {
    gs_origin origin;
    uint64_t seq;
    char region[GS_CAUSAL_NAME_SIZE];
    uint32_t prefix; /* for cursors: gs_cursor_prefix of the batch that has the event `seq`, or 0 */
};

/* A token, taken apart. */
struct gs_causal_token {
    uint32_t count;
    struct {
        gs_origin origin;
        uint64_t seq;
        uint32_t prefix;
    } heads[GS_CAUSAL_ORIGINS_MAX];
};

/* What is missing of a token. */
struct gs_causal_lag {
    uint64_t events; /* of all origins */
    uint32_t count;  /* of the regions below; there may be more */
    struct {
        char region[GS_CAUSAL_NAME_SIZE];
        uint64_t events;
    } regions[GS_CAUSAL_LAG_REGIONS_MAX];
};

struct gs_causal_gate *gs_causal_gate_new(void);
/* Nobody may be inside any more. NULL is allowed. */
void gs_causal_gate_free(struct gs_causal_gate *gate);

/* Sets the shard whose mark the gate's tokens have. Call it before other threads use the gate. */
void gs_causal_gate_set_shard(struct gs_causal_gate *gate, struct gs_shard shard);
/* Sets the shard's lineage, which may be zeroed. Until then, the gate accepts the mark of every possible ancestor. */
void gs_causal_gate_set_lineage(struct gs_causal_gate *gate, const struct gs_lineage *lineage);
struct gs_shard gs_causal_gate_shard(const struct gs_causal_gate *gate);

/* The node has stored this (sorted by origin, copied); only the first GS_CAUSAL_ORIGINS_MAX go into tokens. Tokens say
 * so from now on. */
void gs_causal_gate_announce(struct gs_causal_gate *gate, const struct gs_causal_head *heads, uint32_t count);
/* The views show what was announced: who waits for it is let in. */
void gs_causal_gate_open(struct gs_causal_gate *gate);
/* Nobody waits any longer: those who do get GS_ESHUTDOWN. */
void gs_causal_gate_shut(struct gs_causal_gate *gate);
/* Raised by gs_causal_gate_open and closed by gs_causal_gate_shut. Borrowed. */
struct gs_signal *gs_causal_gate_signal(struct gs_causal_gate *gate);

/* Appends the token of now. */
void gs_causal_gate_write_token(struct gs_causal_gate *gate, struct gs_buffer *out);
/* Copies the token of now, with its prefixes, which the text omits. */
void gs_causal_gate_copy_token(struct gs_causal_gate *gate, struct gs_causal_token *ret_token);
/* The token that stands for these events (sorted by origin), of which only the first GS_CAUSAL_ORIGINS_MAX go in. */
void gs_causal_token_write(const struct gs_causal_head *heads, uint32_t count, bool for_cursor,
                           char ret_token[GS_CAUSAL_TOKEN_MAX + 1]);
/* Appends the mark that precedes a token of `shard`, or nothing if there are no shards. */
void gs_causal_token_write_mark(struct gs_shard shard, bool is_successor, struct gs_buffer *out);
/* True if the token has a mark, and the mark is neither that of the gate's shard nor that of an ancestor. */
bool gs_causal_token_is_foreign(struct gs_slice text, const struct gs_causal_gate *gate);
/* Skips any mark. GS_EFORMAT: not a token that a gate has written. */
int gs_causal_token_parse(struct gs_slice text, struct gs_causal_token *ret_token);

/* 0 if the gate is open for every event of the token. Otherwise GS_EBUSY, or GS_ESHUTDOWN once the gate is shut, with
 * the missing events in `ret_lag`. To wait, watch gs_causal_gate_signal and check again. */
int gs_causal_gate_check(struct gs_causal_gate *gate, const struct gs_causal_token *token,
                         struct gs_causal_lag *ret_lag);
/* True if a check has returned GS_EBUSY since the last gs_causal_gate_open. The first such check calls `wake`, which
 * must be set before other threads use the gate. */
bool gs_causal_gate_is_awaited(const struct gs_causal_gate *gate);
void gs_causal_gate_set_wake(struct gs_causal_gate *gate, void (*wake)(void *context), void *context);

/* Replaces the gate's copy of `ends` (node/core/show/ends.h), and takes its vector. If an end has changed, raises the
 * gate's signal and returns true. */
bool gs_causal_gate_set_ends(struct gs_causal_gate *gate, const struct gs_ends *ends);
/* True if this region is retired, so that waiting for events is pointless. */
bool gs_causal_gate_is_retired(struct gs_causal_gate *gate);
/* True if the token covers events that will never arrive. `rest`, unless it is NULL, receives the token without them.
 * An origin that no region has reported counts as lost only if all regions were heard from after `heard_after_ms`, on
 * the monotonic clock. That is never so for UINT64_MAX. */
bool gs_causal_gate_is_lost(struct gs_causal_gate *gate, const struct gs_causal_token *token, uint64_t heard_after_ms,
                            struct gs_causal_token *rest);

/* Copies the list of merges (globalstate/merges.h), unless the last call had the same nonzero `version`. Call it before
 * announcing their events. An event counts as present if its copy is open, and no earlier write of its origin is
 * lost. */
void gs_causal_gate_set_merges(struct gs_causal_gate *gate, const struct gs_merged_runs *merges, uint64_t version);

enum gs_translation {
    GS_TRANSLATION_NONE, /* the token is unchanged */
    GS_TRANSLATION_EXACT,
    GS_TRANSLATION_REPEATS /* the result may omit events whose effects the token's holder has seen */
};
/* Replaces the events of a token that are present only as copies with these copies. */
enum gs_translation gs_causal_gate_translate(struct gs_causal_gate *gate, struct gs_causal_token *token);

#endif
