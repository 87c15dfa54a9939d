#include "node/core/snapshot/bootstrap.h"

#include "gossip/attestation.h"
#include "node/base/rng.h"
#include "node/core/compare/compare.h"
#include "node/core/compare/session.h"
#include "node/core/core.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/exchange/update.h"
#include "node/core/identity/start.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/base.h"
#include "node/core/log/group.h"
#include "node/core/peers/sync.h"
#include "node/core/replica.h"
#include "node/core/snapshot/giving.h"
#include "node/core/snapshot/private.h"
#include "node/core/snapshot/ranges.h"
#include "node/core/snapshot/staged.h"
#include "node/core/state/expiry.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 50, /* the tick interval while a snapshot is being loaded */
    SAFE_CHUNK_BYTES = GS_SNAPSHOT_CHUNK_BYTES / 4 * 3,
    FIRST_CHUNK_LEAVES = 256, /* until the size of the states is known */
    EVENTS_PER_MS = 50        /* the time for a response grows with the sender's log */
};

void gs_bootstrap_close(struct gs_core *core) {
    gs_snapshot_close(&core->bootstrap->root);
    gs_staged_close(&core->bootstrap->staged);
    gs_buffer_close(&core->bootstrap->besides);
    gs_buffer_close(&core->bootstrap->leaf);
    gs_buffer_close(&core->bootstrap->keys.page);
    free(core->bootstrap->nodes);
}

static bool is_avoided(const struct gs_bootstrap *bootstrap, const gs_public_key *key) {
    for (uint32_t i = 0; i < bootstrap->avoided_count; i++) {
        if (memcmp(&bootstrap->avoided[i], key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_empty(const struct gs_core *core) {
    return core->log.stored.count == 0 && core->origins.applied.count == 0 && gs_base_position(core) == 0 &&
           gs_group_is_empty(core) && !core->log.in_flight && core->log.writer.count == 0;
}

static uint64_t threshold(const struct gs_core *core) {
    return core->config.bootstrap_events > 0 ? core->config.bootstrap_events : GS_BOOTSTRAP_EVENTS;
}

/* Forgets the sender and what was asked; what is staged stays. */
static void let_go(struct gs_bootstrap *bootstrap) {
    gs_snapshot_close(&bootstrap->root);
    bootstrap->root = (struct gs_snapshot){0};
    bootstrap->besides.length = 0;
    bootstrap->parts = 0;
    bootstrap->in_parts = false;
    gs_buffer_close(&bootstrap->leaf);
    gs_buffer_close(&bootstrap->keys.page);
    bootstrap->node_count = 0;
    bootstrap->schemas_requested = 0;
    bootstrap->asked = false;
    bootstrap->ahead_count = 0;
    bootstrap->link = bootstrap->second_link = 0;
    bootstrap->confirmed = bootstrap->second_asked = false;
    bootstrap->second_tries = 0;
    bootstrap->done_leaves = 0;
    bootstrap->phase = GS_BOOTSTRAP_ASKING;
}

/* The log it is, after all. */
static int give_up(struct gs_core *core, const char *why, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    let_go(bootstrap);
    gs_staged_close(&bootstrap->staged);
    snprintf(bootstrap->trouble, sizeof bootstrap->trouble, "%s", why);
    bootstrap->active = false;
    bootstrap->over = true;
    core->mode.waiting_for_peers = false;
    core->stats.started = true;
    int error = gs_backlog_drain(core, update);
    for (uint32_t i = 0; error == 0 && i < core->peers.count; i++) {
        error = gs_sync_pull(core, &core->peers.list[i], true, update);
    }
    return error;
}

/* This sender will not do: another one, or the same again a little later. */
static int fail(struct gs_core *core, const char *why, uint64_t pause_ms) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    const uint32_t percent = bootstrap->phase != GS_BOOTSTRAP_ASKING ? gs_bootstrap_percent(core) : 0;
    if (percent > bootstrap->best_percent) { /* a long transfer may be interrupted often, as long as it advances */
        bootstrap->best_percent = percent;
        bootstrap->failures = 0;
    }
    bootstrap->prefers_log = ++bootstrap->failures >= GS_BOOTSTRAP_FAILURES;
    let_go(bootstrap);
    snprintf(bootstrap->trouble, sizeof bootstrap->trouble, "%.48s: %.100s", bootstrap->region, why);
    bootstrap->retry_mono_ms = core->mono_ms + pause_ms;
    return 0;
}

/* What it has sent does not fit what it has signed: it is named, and not asked again. */
static int lies(struct gs_core *core, const char *what, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint64_t link = bootstrap->link;
    if (bootstrap->avoided_count < GS_BOOTSTRAP_AVOIDED) {
        bootstrap->avoided[bootstrap->avoided_count++] = bootstrap->key;
    }
    core->stats.snapshots_refused++;
    (void)fail(core, what, 0);
    gs_update_drop(update, link);
    return 0;
}

static void ask(struct gs_core *core, struct gs_snapshot *question, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    question->session = bootstrap->session;
    bootstrap->asked = true;
    bootstrap->question = question->op;
    bootstrap->asked_mono_ms = core->mono_ms;
    gs_snapshot_send(bootstrap->link, question, update);
}

static void begin_with(struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    struct gs_snapshot question = {.op = GS_SNAPSHOT_ASK};
    const uint64_t extra_ms = gs_vector_lacking(&core->log.stored, &peer->told) / EVENTS_PER_MS;
    bootstrap->extra_patience_ms = extra_ms < GS_COMPARE_IDLE_MS ? extra_ms : GS_COMPARE_IDLE_MS;
    bootstrap->link = peer->id;
    bootstrap->key = peer->key;
    memcpy(bootstrap->region, peer->region, sizeof bootstrap->region);
    gs_rng_bytes(&core->rng, &bootstrap->session, sizeof bootstrap->session);
    bootstrap->phase = GS_BOOTSTRAP_ASKING;
    ask(core, &question, update);
}

/* A peer whose log no longer has what we lack can help with a snapshot only, however little it is. */
static bool is_useful(const struct gs_core *core, const struct gs_peer_state *peer) {
    uint64_t least = peer->has_lost ? 1 : threshold(core);
    for (uint32_t i = 0; core->bootstrap->prefers_log && i < core->peers.count; i++) {
        if (!core->peers.list[i].has_lost && core->peers.list[i].told.count > 0) {
            return false;
        }
    }
    return !is_avoided(core->bootstrap, &peer->key) && gs_vector_lacking(&core->log.stored, &peer->told) >= least;
}

void gs_bootstrap_consider(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (bootstrap->active || bootstrap->over || core->mode.recovering) {
        return;
    }
    if (!is_empty(core)) {
        bootstrap->over = true;
        return;
    }
    if ((core->mode.waiting_for_peers && !gs_start_awaits_only_clocks(core)) ||
        gs_waits_count(core, GS_LINE_BACKLOG) > 0 || !is_useful(core, peer)) {
        return;
    }
    bootstrap->active = true;
    bootstrap->began_mono_ms = core->mono_ms;
    core->mode.waiting_for_peers = true;
    gs_start_wait_for_snapshot(core);
    core->stats.started = false;
    gs_jobs_begin_bootstrap(core, peer->region);
    begin_with(core, peer, update);
}

static int take_root(struct gs_core *core, const struct gs_peer_state *peer, struct gs_snapshot *answer,
                     struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint64_t events = gs_vector_lacking(&core->log.stored, &answer->vector);
    if (gs_snapshot_verify(answer, &core->config.cluster, &peer->key, &bootstrap->root_hash) != 0) {
        return lies(core, "the signature of the peer's snapshot is invalid", update);
    }
    if (answer->leaves > GS_BOOTSTRAP_LEAVES_MAX || answer->part_count == 0) {
        return lies(core, "the peer's snapshot is malformed", update);
    }
    uint64_t besides = (uint64_t)answer->part_count * GS_SNAPSHOT_PART_BYTES;
    uint64_t log = events * GS_BOOTSTRAP_EVENT_BYTES;
    if (!peer->has_lost && bootstrap->staged.tree.root == NULL && answer->bytes + besides / 2 >= log) {
        const struct gs_snapshot end = {.op = GS_SNAPSHOT_END, .session = bootstrap->session};
        gs_snapshot_send(bootstrap->link, &end, update);
        return give_up(core, "the log is smaller than a snapshot", update);
    }
    bootstrap->keys.has_last_page = !gs_keys_are_paged(core, peer);
    bootstrap->root = *answer;
    answer->vector = (struct gs_vector){0};
    bootstrap->phase = GS_BOOTSTRAP_FETCHING;
    bootstrap->second_mono_ms = 0;
    const struct gs_bootstrap_node top = {.hash = answer->root, .count = answer->leaves};
    gs_bootstrap_push(bootstrap, &top);
    return 0;
}

static int take_chunk(struct gs_core *core, const struct gs_snapshot *answer, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    struct gs_buffer stage = {0};
    int error = gs_snapshot_verify_chunk(answer, &bootstrap->root_hash, &bootstrap->key);
    error = error == 0 ? gs_bootstrap_take_chunk(core, answer, &stage) : error;
    if (error == GS_EGAP) {
        return fail(core, "the peer's responses are out of order", 0);
    }
    if (error == 0) {
        core->stats.snapshot_chunks++;
        bootstrap->staged_bytes += stage.length;
        gs_update_stage(update, &stage);
        return 0;
    }
    gs_buffer_close(&stage);
    return lies(core, "a chunk of the peer's snapshot does not match the signed root hash", update);
}

static int take_part(struct gs_core *core, const struct gs_snapshot *answer, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (answer->part != bootstrap->parts || answer->body.length > GS_SNAPSHOT_PART_BYTES) {
        return lies(core, "the peer sent a part of its snapshot that was not requested", update);
    }
    gs_snapshot_parts_add(&bootstrap->parts_hash, answer->body);
    gs_buffer_append(&bootstrap->besides, answer->body.bytes, answer->body.length);
    bootstrap->parts++;
    return 0;
}

/* The next part of the leaf. The last one is not full, and ends with the signature of the chunk that all make. */
static int take_leaf_part(struct gs_core *core, const struct gs_snapshot *answer, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    struct gs_buffer *leaf = &bootstrap->leaf;
    struct gs_compare_prefix prefix = gs_prefix_to_wire(&bootstrap->asked_nodes[0].prefix);
    struct gs_snapshot chunk = {.op = GS_SNAPSHOT_CHUNK, .count = 1, .prefixes = &prefix};
    if (answer->part != bootstrap->root.part_count + bootstrap->leaf_parts ||
        answer->body.length > GS_SNAPSHOT_PART_BYTES) {
        return lies(core, "the peer sent a part of an aggregate that was not requested", update);
    }
    gs_buffer_append(leaf, answer->body.bytes, answer->body.length);
    bootstrap->leaf_parts++;
    if (answer->body.length == GS_SNAPSHOT_PART_BYTES) {
        return 0;
    }
    if (leaf->length < sizeof chunk.signature) {
        return lies(core, "the peer sent an aggregate without a signature", update);
    }
    chunk.body = gs_slice_make(leaf->bytes, leaf->length - sizeof chunk.signature);
    memcpy(chunk.signature, leaf->bytes + chunk.body.length, sizeof chunk.signature);
    bootstrap->in_parts = false;
    int error = take_chunk(core, &chunk, update);
    gs_buffer_close(leaf);
    return error;
}

/* What was asked for is more than a chunk: it is opened, or is one leaf. Of those parts are asked for when no other
 * answer is to come. */
static void take_large(struct gs_bootstrap *bootstrap) {
    struct gs_bootstrap_node node = bootstrap->asked_nodes[0];
    if (node.count == 1 && bootstrap->ahead_count == 0) {
        bootstrap->in_parts = true;
        bootstrap->leaf_parts = 0;
        return;
    }
    node.open = node.count > 1;
    node.alone = node.count == 1;
    gs_bootstrap_push(bootstrap, &node);
}

/* END: it cannot, or this is more than a chunk. */
static int take_end(struct gs_core *core, enum gs_snapshot_end end, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (end == GS_SNAPSHOT_LARGE && bootstrap->question == GS_SNAPSHOT_WANT) {
        take_large(bootstrap);
        return 0;
    }
    const char *busy =
        bootstrap->phase == GS_BOOTSTRAP_ASKING
            ? "the peer has no capacity for another snapshot, or is not up to date itself"
            : "the peer has ended the transfer, which was idle or needed a state that an erasure has removed";
    return end == GS_SNAPSHOT_LARGE ? give_up(core, "the recovery metadata is too large for a snapshot", update)
           : end == GS_SNAPSHOT_BUSY
               ? fail(core, busy, 2000)
               : fail(core,
                      bootstrap->question == GS_SNAPSHOT_PAGE ? "the peer cannot read its old idempotency keys"
                                                              : "the peer cannot read its log",
                      2000);
}

int gs_bootstrap_answer(struct gs_core *core, struct gs_peer_state *peer, struct gs_snapshot *answer,
                        struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    static const enum gs_snapshot_op answers[] = {[GS_SNAPSHOT_ASK] = GS_SNAPSHOT_ROOT,
                                                  [GS_SNAPSHOT_OPEN] = GS_SNAPSHOT_NODES,
                                                  [GS_SNAPSHOT_WANT] = GS_SNAPSHOT_CHUNK,
                                                  [GS_SNAPSHOT_PART] = GS_SNAPSHOT_CORE,
                                                  [GS_SNAPSHOT_PAGE] = GS_SNAPSHOT_KEYS};
    if (!bootstrap->active || !bootstrap->asked || peer->id != bootstrap->link ||
        answer->session != bootstrap->session) {
        return 0;
    }
    bootstrap->asked = false;
    int error = 0;
    if (answer->op == GS_SNAPSHOT_END) {
        error = take_end(core, answer->end, update);
    } else if (answer->op != answers[bootstrap->question]) {
        error = lies(core, "the peer's response does not match the request", update);
    } else if (answer->op == GS_SNAPSHOT_ROOT) {
        error = take_root(core, peer, answer, update);
    } else if (answer->op == GS_SNAPSHOT_CHUNK) {
        error = take_chunk(core, answer, update);
    } else if (answer->op == GS_SNAPSHOT_KEYS) {
        error = gs_keys_take_page(&bootstrap->keys, answer)
                    ? 0
                    : lies(core, "the peer's idempotency keys are malformed", update);
    } else if (answer->op == GS_SNAPSHOT_CORE) {
        error = bootstrap->in_parts ? take_leaf_part(core, answer, update) : take_part(core, answer, update);
    } else if (gs_bootstrap_take_nodes(bootstrap, answer) != 0) {
        error = lies(core, "the peer's Merkle tree nodes do not match the signed root hash", update);
    }
    if (error == 0 && bootstrap->ahead_count > 0 && !bootstrap->asked) { /* its answer comes next */
        bootstrap->asked = true;
        bootstrap->question = GS_SNAPSHOT_WANT;
        bootstrap->asked_nodes[0] = bootstrap->ahead[0];
        bootstrap->asked_count = 1;
        bootstrap->asked_mono_ms = core->mono_ms;
        bootstrap->ahead_count--;
        memmove(bootstrap->ahead, bootstrap->ahead + 1, bootstrap->ahead_count * sizeof *bootstrap->ahead);
    }
    return error != 0 ? error : gs_bootstrap_tick(core, update);
}

/* How many leaves make a chunk of about the size that is aimed at. The sender's estimate omits its evicted states, and
 * it reads a chunk that is too large in vain, so the size of the states received so far sets a limit. */
static uint64_t leaves_of_chunk(const struct gs_bootstrap *bootstrap) {
    uint64_t each = bootstrap->root.leaves > 0 ? bootstrap->root.bytes / bootstrap->root.leaves + 64 : 64;
    uint64_t leaves = GS_BOOTSTRAP_CHUNK_BYTES / each + 1;
    const uint64_t fitting = bootstrap->staged_bytes > 0
                                 ? SAFE_CHUNK_BYTES * bootstrap->staged_leaves / bootstrap->staged_bytes + 1
                                 : FIRST_CHUNK_LEAVES;
    leaves = leaves < fitting ? leaves : fitting;
    return leaves < GS_SNAPSHOT_CHUNK_LEAVES ? leaves : GS_SNAPSHOT_CHUNK_LEAVES;
}

static bool is_chunk(const struct gs_bootstrap *bootstrap, const struct gs_bootstrap_node *node) {
    return (node->count <= leaves_of_chunk(bootstrap) && !node->open) || node->count == 1;
}

/* Chunks beyond the one that is asked for, as long as that is what comes next. */
static void ask_ahead(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint32_t max = bootstrap->rate > 0 ? 1 : GS_SNAPSHOT_AHEAD; /* under a cap they would come all at once */
    if (bootstrap->asked_nodes[0].alone) {
        return;
    }
    while (bootstrap->asked && bootstrap->question == GS_SNAPSHOT_WANT && bootstrap->node_count > 0 &&
           bootstrap->ahead_count < max) {
        gs_bootstrap_prefer_schemas(bootstrap);
        const struct gs_bootstrap_node *node = &bootstrap->nodes[bootstrap->node_count - 1];
        if (!is_chunk(bootstrap, node)) {
            return;
        }
        struct gs_compare_prefix prefix = gs_prefix_to_wire(&node->prefix);
        const struct gs_snapshot question = {
            .op = GS_SNAPSHOT_WANT, .session = bootstrap->session, .count = 1, .prefixes = &prefix};
        bootstrap->ahead[bootstrap->ahead_count++] = *node;
        bootstrap->node_count--;
        gs_snapshot_send(bootstrap->link, &question, update);
    }
}

static int ask_leaf_part(struct gs_core *core, struct gs_update *update) {
    const struct gs_bootstrap *bootstrap = core->bootstrap;
    uint32_t part = bootstrap->root.part_count + bootstrap->leaf_parts;
    struct gs_snapshot question = {.op = GS_SNAPSHOT_PART, .part = part};
    if (bootstrap->leaf_parts >= GS_SNAPSHOT_LEAF_PARTS_MAX || part >= GS_SNAPSHOT_PARTS_MAX) {
        return give_up(core, "an aggregate is too large for a snapshot", update);
    }
    ask(core, &question, update);
    return 0;
}

/* The next subtree: a chunk, or several that are opened at once. */
static void ask_next(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    struct gs_compare_prefix prefixes[GS_SNAPSHOT_OPEN_MAX];
    struct gs_snapshot question = {.op = GS_SNAPSHOT_WANT, .prefixes = prefixes};
    gs_bootstrap_prefer_schemas(bootstrap);
    while (bootstrap->node_count > 0 && question.count < GS_SNAPSHOT_OPEN_MAX) {
        const struct gs_bootstrap_node *node = &bootstrap->nodes[bootstrap->node_count - 1];
        bool chunk = is_chunk(bootstrap, node);
        if (chunk && question.count > 0) {
            break;
        }
        prefixes[question.count] = gs_prefix_to_wire(&node->prefix);
        bootstrap->asked_nodes[question.count++] = *node;
        bootstrap->node_count--;
        if (chunk) {
            break;
        }
        question.op = GS_SNAPSHOT_OPEN;
    }
    bootstrap->asked_count = question.count;
    ask(core, &question, update);
}

static bool may_ask(const struct gs_core *core) {
    const struct gs_bootstrap *bootstrap = core->bootstrap;
    uint64_t ms = core->mono_ms - bootstrap->began_mono_ms;
    return bootstrap->rate == 0 || bootstrap->bytes * 1000 <= bootstrap->rate * (ms + 1000);
}

/* Somebody else's word on the same cut, if there is somebody. */
static void ask_second(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint32_t weight = bootstrap->second_asked ? GS_BOOTSTRAP_UNANSWERED : 1;
    uint64_t patience = bootstrap->second_asked ? GS_COMPARE_ANSWER_MS : GS_BOOTSTRAP_SECOND_MS;
    if (bootstrap->confirmed || core->mono_ms - bootstrap->second_mono_ms < patience) {
        return;
    }
    /* The peers take turns, because one of them may never reach the cut, as a retired region does not. One that
     * has not responded may still be rebuilding states, and keeps its turn until the transfer is complete. */
    const bool is_repeated = bootstrap->second_asked && bootstrap->phase != GS_BOOTSTRAP_CONFIRMING;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const uint32_t index = (bootstrap->second_peer + (is_repeated ? 0 : 1) + i) % core->peers.count;
        const struct gs_peer_state *peer = &core->peers.list[index];
        if (peer->id == bootstrap->link || !peer->heard || is_avoided(bootstrap, &peer->key) ||
            memcmp(&peer->key, &bootstrap->key, sizeof peer->key) == 0) {
            continue;
        }
        struct gs_compare question = {.op = GS_COMPARE_ASK, .vector = bootstrap->root.vector};
        if (!bootstrap->second_asked || bootstrap->second_link != peer->id) {
            gs_rng_bytes(&core->rng, &bootstrap->second_session, sizeof bootstrap->second_session);
        }
        const struct gs_comparison session = {.peer = peer->id, .session = bootstrap->second_session};
        bootstrap->second_link = peer->id;
        bootstrap->second_peer = index;
        bootstrap->second_asked = true;
        bootstrap->second_mono_ms = core->mono_ms;
        bootstrap->second_tries += bootstrap->phase == GS_BOOTSTRAP_CONFIRMING ? weight : 0;
        memcpy(bootstrap->second_region, peer->region, sizeof bootstrap->second_region);
        gs_comparison_send(&session, &question, update);
        return;
    }
    bootstrap->second_link = 0;
}

int gs_bootstrap_second(struct gs_core *core, struct gs_peer_state *peer, struct gs_compare *answer,
                        struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (!bootstrap->active || bootstrap->second_link != peer->id || answer->session != bootstrap->second_session ||
        bootstrap->root.vector.count == 0 || (answer->op != GS_COMPARE_ROOT && answer->op != GS_COMPARE_END)) {
        return 0;
    }
    bootstrap->second_asked = false;
    bootstrap->second_mono_ms = core->mono_ms;
    if (answer->op == GS_COMPARE_END) {
        /* An erasure that has removed a state of the cut makes further requests useless. */
        const bool is_hopeless = answer->end == GS_COMPARE_DAMAGED && bootstrap->phase == GS_BOOTSTRAP_CONFIRMING;
        bootstrap->second_tries += is_hopeless ? GS_BOOTSTRAP_UNANSWERED : 0;
        return 0; /* it has no time for it, or has moved too far on */
    }
    const struct gs_comparison session = {.peer = peer->id, .session = answer->session};
    struct gs_compare end = {.op = GS_COMPARE_END, .end = GS_COMPARE_DONE};
    gs_comparison_send(&session, &end, update);
    if (!gs_vector_covers(&answer->vector, &bootstrap->root.vector)) {
        return 0; /* it is not there yet */
    }
    struct gs_attestation attestation = {
        .key = peer->key, .vector = &bootstrap->root.vector, .root = answer->root, .count = answer->leaves};
    memcpy(attestation.signature, answer->signature, sizeof attestation.signature);
    if (gs_attestation_verify(&attestation, &core->config.cluster) != 0) {
        return 0; /* no word at all */
    }
    if (memcmp(&answer->root, &bootstrap->root.root, GS_HASH_SIZE) == 0) {
        bootstrap->confirmed = true;
        return 0;
    }
    char what[140];
    snprintf(what, sizeof what, "%.48s has a different state for the same events: one of the two regions is wrong",
             peer->region);
    return lies(core, what, update);
}

static int install(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint64_t clock = 0;
    int error = gs_bootstrap_try(core, bootstrap, &clock);
    if (error != 0) {
        return error == GS_ENOMEM ? error : lies(core, "recovery from the peer's snapshot failed", update);
    }
    struct gs_besides besides = {0};
    struct gs_buffer remains = {0};
    (void)gs_besides_read(gs_slice_make(bootstrap->besides.bytes, bootstrap->besides.length), &besides); /* was tried */
    gs_buffer_append(&remains, besides.remains.bytes, besides.remains.length);
    gs_update_note(update, GS_NOTE_REMAINS, &remains);
    struct gs_core_install *installation = calloc(1, sizeof *installation);
    gs_vector_copy(&installation->heads, &bootstrap->root.vector);
    installation->clock = clock;
    installation->besides = bootstrap->besides;
    bootstrap->besides = (struct gs_buffer){0};
    update->install = installation;
    bootstrap->phase = GS_BOOTSTRAP_INSTALLING;
    return 0;
}

/* All states are there: then the rest, then the other member's word. */
static int go_on(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (bootstrap->phase == GS_BOOTSTRAP_FETCHING) {
        gs_hash root;
        uint64_t count = 0;
        gs_digest_tree_root(&bootstrap->staged.tree, &root, &count);
        if (count != bootstrap->root.leaves || memcmp(&root, &bootstrap->root.root, GS_HASH_SIZE) != 0) {
            /* cannot be: every part was checked */
            return fail(core, "the staged data does not match the peer's snapshot", 0);
        }
        bootstrap->phase = GS_BOOTSTRAP_BESIDES;
        bootstrap->parts = 0;
        bootstrap->parts_hash = (gs_hash){{0}};
        bootstrap->besides.length = 0;
    }
    if (bootstrap->phase == GS_BOOTSTRAP_BESIDES && bootstrap->parts < bootstrap->root.part_count) {
        struct gs_snapshot question = {.op = GS_SNAPSHOT_PART, .part = bootstrap->parts};
        ask(core, &question, update);
        return 0;
    }
    if (bootstrap->phase == GS_BOOTSTRAP_BESIDES) {
        if (memcmp(&bootstrap->parts_hash, &bootstrap->root.parts, GS_HASH_SIZE) != 0) {
            return lies(core, "the parts of the peer's snapshot do not match the signed hash", update);
        }
        if (!gs_keys_store_page(core, update)) {
            return 0;
        }
        if (!bootstrap->keys.has_last_page) {
            ask(core, &(struct gs_snapshot){.op = GS_SNAPSHOT_PAGE}, update);
            return 0;
        }
        bootstrap->phase = GS_BOOTSTRAP_CONFIRMING;
    }
    bool enough =
        bootstrap->confirmed || bootstrap->second_link == 0 || bootstrap->second_tries >= GS_BOOTSTRAP_SECONDS;
    return bootstrap->phase == GS_BOOTSTRAP_CONFIRMING && enough ? install(core, update) : 0;
}

static int look_for_sender(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    uint32_t heard = 0;
    if (core->mono_ms < bootstrap->retry_mono_ms) {
        return 0;
    }
    uint32_t next = 0; /* the peers take turns, beginning after the sender that has failed */
    for (uint32_t i = 0; i < core->peers.count; i++) {
        next = memcmp(&core->peers.list[i].key, &bootstrap->key, sizeof bootstrap->key) == 0 ? i + 1 : next;
    }
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[(next + i) % core->peers.count];
        heard += peer->heard ? 1 : 0;
        if (is_useful(core, peer)) {
            begin_with(core, peer, update);
            return 0;
        }
    }
    const int error = heard > 0 ? give_up(core, "no remaining peer can provide a snapshot", update) : 0;
    bootstrap->over = false; /* a peer may yet report that its log is truncated, or the sender may reconnect */
    return error;
}

int gs_bootstrap_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (!bootstrap->active || bootstrap->phase == GS_BOOTSTRAP_INSTALLING) {
        return 0;
    }
    if (bootstrap->link == 0) {
        return look_for_sender(core, update);
    }
    /* A new attempt repeats every chunk in which an aggregate has changed, so a busy sender gets more time for one. */
    const uint64_t patience_ms = bootstrap->done_leaves > 0 ? GS_COMPARE_IDLE_MS : GS_BOOTSTRAP_ANSWER_MS;
    if (bootstrap->asked && core->mono_ms - bootstrap->asked_mono_ms >= patience_ms + bootstrap->extra_patience_ms) {
        return fail(core, "the peer does not respond", 0);
    }
    if (bootstrap->phase == GS_BOOTSTRAP_ASKING) {
        return 0;
    }
    ask_second(core, update);
    int error = 0;
    if (!may_ask(core)) {
        return 0;
    }
    if (!bootstrap->asked) {
        if (bootstrap->in_parts) {
            error = ask_leaf_part(core, update);
        } else if (bootstrap->node_count > 0) {
            ask_next(core, update);
        } else {
            error = go_on(core, update);
        }
    }
    if (error == 0) {
        ask_ahead(core, update);
    }
    return error;
}

void gs_bootstrap_peer_down(struct gs_core *core, uint64_t link) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    if (bootstrap->active && bootstrap->link == link && bootstrap->phase != GS_BOOTSTRAP_INSTALLING) {
        snprintf(bootstrap->trouble, sizeof bootstrap->trouble, "%.48s: the link was lost", bootstrap->region);
        let_go(bootstrap);
    }
    if (bootstrap->second_link == link) {
        bootstrap->second_link = 0;
        bootstrap->second_asked = false;
    }
}

void gs_core_take_staged(struct gs_core *core, struct gs_staged *ret_staged) {
    struct gs_staged *staged = &core->bootstrap->staged;
    *ret_staged = *staged;
    *staged = gs_staged_like(ret_staged);
}

int gs_bootstrap_installed(struct gs_core *core, int error, struct gs_update *update) {
    if (error != GS_EUNSUPPORTED) {
        core->mode.must_reload = true; /* a start from what the store has now */
        return 0;
    }
    return give_up(core, "the store cannot install a snapshot", update);
}

uint32_t gs_bootstrap_percent(const struct gs_core *core) {
    const struct gs_bootstrap *bootstrap = core->bootstrap;
    if (bootstrap->phase == GS_BOOTSTRAP_ASKING || bootstrap->root.leaves == 0) {
        return bootstrap->phase == GS_BOOTSTRAP_ASKING ? 1 : 75;
    }
    return bootstrap->phase == GS_BOOTSTRAP_FETCHING
               ? 2 + (uint32_t)(70 * bootstrap->done_leaves / bootstrap->root.leaves)
               : 75;
}

const char *gs_bootstrap_stage(const struct gs_core *core) {
    static const char *const names[] = {[GS_BOOTSTRAP_ASKING] = "asking for a snapshot",
                                        [GS_BOOTSTRAP_FETCHING] = "fetching states",
                                        [GS_BOOTSTRAP_BESIDES] = "fetching what a start needs",
                                        [GS_BOOTSTRAP_CONFIRMING] = "waiting for a second region's word",
                                        [GS_BOOTSTRAP_INSTALLING] = "installing"};
    return names[core->bootstrap->phase];
}

uint64_t gs_bootstrap_deadline(const struct gs_core *core) {
    return core->bootstrap->active ? core->mono_ms + TICK_MS : UINT64_MAX;
}
