#include "node/core/snapshot/giving.h"

#include "node/core/compare/compare.h"
#include "node/core/compare/session.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/exchange/update.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/snapshot/private.h"
#include "node/core/snapshot/ranges.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"

#include <globalstate/parts.h>

#include <stdlib.h>
#include <string.h>

static void drop_leaves(struct gs_giving *giving) {
    for (uint32_t i = 0; i < giving->leaf_count; i++) {
        gs_buffer_close(&giving->leaves[i].state);
    }
    giving->leaf_count = 0;
    giving->bytes = 0;
    giving->too_large = false;
}

void gs_giving_free(struct gs_giving *giving) {
    if (giving != NULL) {
        drop_leaves(giving);
        free(giving->leaves);
        free(giving->erased);
        gs_buffer_close(&giving->besides);
        gs_buffer_close(&giving->large);
        gs_buffer_close(&giving->keys.entries);
        free(giving);
    }
}

static void send_end(gs_peer peer, uint64_t session, enum gs_snapshot_end end, struct gs_update *update) {
    const struct gs_snapshot message = {.op = GS_SNAPSHOT_END, .session = session, .end = end};
    gs_snapshot_send(peer, &message, update);
}

static void end_giving(struct gs_core *core, struct gs_comparison *c, enum gs_snapshot_end end,
                       struct gs_update *update) {
    send_end(c->peer, c->session, end, update);
    gs_comparison_end(core, c);
}

/* Of the peer's snapshots one is enough: a new question ends the one before. */
static uint32_t make_room(struct gs_core *core, gs_peer peer) {
    uint32_t count = 0;
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        struct gs_comparison *c = gs_compares_at(core, i);
        if (c != NULL && c->giving != NULL && c->peer == peer) {
            gs_comparison_end(core, c);
        } else {
            count += c != NULL && c->giving != NULL ? 1 : 0;
        }
    }
    return count;
}

int gs_giving_ask(struct gs_core *core, struct gs_peer_state *peer, const struct gs_snapshot *ask,
                  struct gs_update *update) {
    struct gs_comparison *c = make_room(core, peer->id) < GS_GIVINGS_MAX && !core->bootstrap->active
                                  ? gs_comparison_new(core, peer->id, ask->session, false)
                                  : NULL;
    if (c == NULL) {
        send_end(peer->id, ask->session, GS_SNAPSHOT_BUSY, update);
        return 0;
    }
    c->giving = calloc(1, sizeof *c->giving);
    c->giving->has_pages = gs_keys_are_paged(core, peer);
    return gs_compares_tick(core, update);
}

/* With pages, the parts need only the keys in memory. A limit above their count makes the journal number them anew,
 * which closes the gaps that expired entries have left. */
static uint32_t divide_keys(const struct gs_core *core, struct gs_giving *giving) {
    const size_t count = gs_idempotency_count(core);
    giving->keys.memory.until = count > GS_GIVING_KEYS_MAX ? gs_idempotency_last_number(core) - GS_GIVING_KEYS_MAX : 0;
    return giving->has_pages && count < GS_GIVING_KEYS_MAX ? (uint32_t)count + 1 : GS_GIVING_KEYS_MAX;
}

void gs_givings_sealed(struct gs_core *core, const struct gs_digest_tree *tree) {
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        struct gs_comparison *c = gs_compares_at(core, i);
        if (c != NULL && c->giving != NULL && c->stage == GS_COMPARING_TREE && !c->giving->written) {
            const int error = gs_giving_write(core, tree, divide_keys(core, c->giving), &c->giving->besides);
            c->giving->written = true;
            c->giving->lacks_keys = error == GS_EIO;
        }
    }
}

static uint32_t part_count(const struct gs_giving *giving) {
    return (uint32_t)((giving->besides.length + GS_SNAPSHOT_PART_BYTES - 1) / GS_SNAPSHOT_PART_BYTES);
}

static struct gs_slice part_of(const struct gs_buffer *whole, uint32_t number) {
    size_t start = (size_t)number * GS_SNAPSHOT_PART_BYTES;
    size_t left = whole->length - start;
    return gs_slice_make(whole->bytes + start, left < GS_SNAPSHOT_PART_BYTES ? left : GS_SNAPSHOT_PART_BYTES);
}

void gs_giving_root(struct gs_core *core, struct gs_comparison *c, struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    struct gs_snapshot root = {.op = GS_SNAPSHOT_ROOT, .session = c->session};
    if (giving->besides.length > GS_GIVING_BESIDES_MAX) {
        end_giving(core, c, GS_SNAPSHOT_LARGE, update);
        return;
    }
    /* The peer would take unreadable keys for unused ones, or a second region might not confirm the root. */
    if (giving->lacks_keys || !gs_erasures_are_recorded(core)) {
        end_giving(core, c, GS_SNAPSHOT_BUSY, update);
        return;
    }
    gs_vector_copy(&c->cut, &c->vector);
    gs_vector_copy(&root.vector, &c->vector);
    gs_digest_tree_root(&c->tree, &root.root, &root.leaves);
    root.bytes = core->stats.aggregate_bytes / 2; /* memory takes about twice what the encoding does */
    root.part_count = part_count(giving);
    for (uint32_t i = 0; i < root.part_count; i++) {
        gs_snapshot_parts_add(&root.parts, part_of(&giving->besides, i));
    }
    gs_snapshot_sign(&root, &core->config.cluster, &core->config.keys, &giving->root_hash);
    gs_snapshot_send(c->peer, &root, update);
    gs_vector_close(&root.vector);
    gs_keep_pin(core, core->log.position);
    c->stage = GS_COMPARING_OPEN;
    c->deadline_mono_ms = core->mono_ms + GS_COMPARE_IDLE_MS;
}

static void answer_open(const struct gs_comparison *c, const struct gs_snapshot *question, struct gs_update *update) {
    struct gs_snapshot nodes = {.op = GS_SNAPSHOT_NODES, .session = c->session, .count = question->count};
    nodes.children = calloc(question->count, sizeof *nodes.children);
    for (uint32_t i = 0; i < question->count; i++) {
        struct gs_digest_entry entries[GS_DIGEST_FANOUT];
        struct gs_digest_prefix prefix = gs_prefix_from_wire(&question->prefixes[i]);
        if (prefix.depth == GS_DIGEST_DEPTH_MAX) {
            continue;
        }
        gs_digest_tree_children(&c->tree, &prefix, entries);
        for (uint32_t j = 0; j < GS_DIGEST_FANOUT; j++) {
            uint16_t bit = (uint16_t)(1U << j);
            nodes.children[i].inner |= entries[j].kind == GS_DIGEST_INNER ? bit : 0;
            nodes.children[i].leaf |= entries[j].kind == GS_DIGEST_LEAF ? bit : 0;
            nodes.children[i].hashes[j] = entries[j].hash;
            nodes.children[i].counts[j] = entries[j].count;
        }
    }
    gs_snapshot_send(c->peer, &nodes, update);
    free(nodes.children);
}

void gs_snapshot_write_leaf(struct gs_slice name, uint64_t version, gs_hlc updated, struct gs_slice state,
                            struct gs_buffer *out) {
    gs_write_bin(out, name.bytes, name.length);
    gs_write_uint(out, version);
    gs_write_uint(out, updated);
    gs_write_bin(out, state.bytes, state.length);
}

/* All leaves that were collected, which go, as one signed chunk over `body`. */
static void make_chunk(struct gs_core *core, struct gs_comparison *c, struct gs_buffer *body,
                       struct gs_snapshot *ret_chunk) {
    struct gs_giving *giving = c->giving;
    gs_write_array(body, 4 * giving->leaf_count);
    for (uint32_t i = 0; i < giving->leaf_count; i++) {
        const struct gs_giving_leaf *leaf = &giving->leaves[i];
        const struct gs_giving_erased *erased = gs_giving_find_erased(giving, leaf->name);
        const bool was_erased = erased != NULL && gs_erasure_is_in_tree(core, erased->cell, &c->tree);
        gs_snapshot_write_leaf(leaf->name, was_erased ? erased->version : leaf->version,
                               was_erased ? erased->updated : leaf->updated,
                               gs_slice_make(leaf->state.bytes, leaf->state.length), body);
    }
    drop_leaves(giving);
    *ret_chunk = (struct gs_snapshot){.op = GS_SNAPSHOT_CHUNK,
                                      .session = c->session,
                                      .count = 1,
                                      .prefixes = &giving->prefix,
                                      .body = gs_slice_make(body->bytes, body->length)};
    gs_snapshot_sign_chunk(ret_chunk, &giving->root_hash, &core->config.keys);
}

/* The one leaf is more than a chunk: whoever takes it asks for its parts. */
static void hold_leaf(struct gs_core *core, struct gs_comparison *c) {
    struct gs_giving *giving = c->giving;
    struct gs_snapshot chunk;
    gs_buffer_close(&giving->large);
    make_chunk(core, c, &giving->large, &chunk);
    gs_buffer_append(&giving->large, chunk.signature, sizeof chunk.signature);
    giving->large_prefix = giving->prefix;
}

/* The chunk is complete. */
static void send_chunk(struct gs_core *core, struct gs_comparison *c, struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    struct gs_snapshot chunk;
    struct gs_buffer body = {0};
    c->answering = false;
    if (giving->too_large || c->rebuild_error != 0) {
        enum gs_snapshot_end end = giving->too_large ? GS_SNAPSHOT_LARGE : GS_SNAPSHOT_DAMAGED;
        if (giving->too_large && giving->leaf_count == 1) {
            hold_leaf(core, c);
        }
        c->rebuild_error = 0;
        drop_leaves(giving);
        send_end(c->peer, c->session, end, update);
        return;
    }
    make_chunk(core, c, &body, &chunk);
    gs_snapshot_send(c->peer, &chunk, update);
    gs_buffer_close(&body);
}

static int note_leaf(void *context, const struct gs_digest_leaf *leaf) {
    struct gs_giving *giving = context;
    if (giving->leaf_count >= GS_SNAPSHOT_CHUNK_LEAVES) {
        giving->too_large = true;
        return 1;
    }
    gs_array_reserve((void **)&giving->leaves, &giving->leaf_capacity, giving->leaf_count, sizeof *giving->leaves);
    giving->leaves[giving->leaf_count++] = (struct gs_giving_leaf){.name = leaf->name};
    return 0;
}

/* From memory, if that is what the leaf was made of. */
static int fill(struct gs_core *core, struct gs_comparison *c, uint32_t item, struct gs_update *update) {
    struct gs_giving_leaf *leaf = &c->giving->leaves[item];
    struct gs_digest_leaf found;
    struct gs_slice type, id;
    gs_digest_path path = gs_digest_path_of(c->tree.key, leaf->name);
    const struct gs_aggregate *memory =
        gs_digest_tree_find(&c->tree, &path, &found) ? gs_comparison_memory(core, c, &found) : NULL;
    struct gs_cell *cell =
        memory != NULL && gs_name_split(leaf->name, &type, &id) ? gs_cell_find(core, type, id) : NULL;
    if (cell == NULL) {
        return gs_compares_rebuild(core, c, GS_REBUILD_GIVE, item, leaf->name, update);
    }
    gs_aggregate_encode_parts(memory, &leaf->state);
    leaf->version = cell->version;
    leaf->updated = cell->updated;
    c->giving->bytes += leaf->state.length;
    c->giving->too_large = c->giving->too_large || c->giving->bytes > GS_SNAPSHOT_CHUNK_BYTES;
    return 0;
}

static int answer_want(struct gs_core *core, struct gs_comparison *c, const struct gs_snapshot *question,
                       struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    struct gs_digest_prefix prefix = gs_prefix_from_wire(question->prefixes);
    if (giving->large.length > 0 &&
        memcmp(&giving->large_prefix, question->prefixes, sizeof giving->large_prefix) == 0) {
        send_end(c->peer, c->session, GS_SNAPSHOT_LARGE, update);
        return 0;
    }
    drop_leaves(giving);
    giving->prefix = *question->prefixes;
    c->answering = true;
    (void)gs_digest_tree_visit(&c->tree, &prefix, note_leaf, giving);
    int error = 0;
    for (uint32_t i = 0; error == 0 && !giving->too_large && i < giving->leaf_count; i++) {
        error = fill(core, c, i, update);
    }
    if (error == GS_EOVERLOADED) {
        error = 0;
        c->rebuild_error = GS_EOVERLOADED;
    }
    if (error == 0 && c->rebuilding == 0) {
        send_chunk(core, c, update);
    }
    return error;
}

static int answer_next(struct gs_core *core, struct gs_comparison *c, struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    int error = 0;
    while (error == 0 && !c->answering && giving->next_count > 0) {
        struct gs_compare_prefix prefix = giving->next[0];
        const struct gs_snapshot question = {.op = GS_SNAPSHOT_WANT, .count = 1, .prefixes = &prefix};
        giving->next_count--;
        memmove(giving->next, giving->next + 1, giving->next_count * sizeof *giving->next);
        error = answer_want(core, c, &question, update);
    }
    return error;
}

/* True if the aggregate was erased after the tree was taken, and its state in the snapshot is no longer held. */
static bool is_erased_since(const struct gs_core *core, const struct gs_comparison *c, struct gs_slice name,
                            struct gs_slice rebuilt) {
    struct gs_slice type;
    struct gs_slice id;
    struct gs_digest_leaf leaf;
    gs_hash hash;
    if (!gs_name_split(name, &type, &id) || !gs_erasure_has(core, type, id)) {
        return false;
    }
    gs_digest_path path = gs_digest_path_of(c->tree.key, name);
    return !gs_digest_tree_find(&c->tree, &path, &leaf) || gs_rebuilt_hash(c, name, rebuilt, &hash) != 0 ||
           memcmp(&hash, &leaf.hash, sizeof hash) != 0;
}

int gs_giving_rebuilt(struct gs_core *core, struct gs_comparison *c, const struct gs_rebuild_slot *slot,
                      const struct gs_core_event *event, struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    if (slot->item < giving->leaf_count) {
        struct gs_giving_leaf *leaf = &giving->leaves[slot->item];
        if (is_erased_since(core, c, leaf->name, event->rebuilt.state)) {
            end_giving(core, c, GS_SNAPSHOT_BUSY, update); /* the peer keeps its chunks, and asks again */
            return 0;
        }
        int error = event->rebuilt.error != 0 ? event->rebuilt.error : event->rebuilt.version == 0 ? GS_ENOTFOUND : 0;
        c->rebuild_error = error != 0 ? error : c->rebuild_error;
        leaf->version = event->rebuilt.version;
        leaf->updated = event->rebuilt.updated;
        if (!giving->too_large) { /* otherwise the chunk is not sent */
            gs_buffer_append(&leaf->state, event->rebuilt.state.bytes, event->rebuilt.state.length);
        }
        giving->bytes += leaf->state.length;
        giving->too_large = giving->too_large || giving->bytes > GS_SNAPSHOT_CHUNK_BYTES;
    }
    if (!c->answering || c->rebuilding > 0) {
        return 0;
    }
    send_chunk(core, c, update);
    return answer_next(core, c, update);
}

/* Parts of what a start needs, and behind them those of the leaf that is held: one that is not full is the last. */
static void answer_part(const struct gs_comparison *c, const struct gs_snapshot *question, struct gs_update *update) {
    struct gs_giving *giving = c->giving;
    uint32_t count = part_count(giving);
    bool is_leaf = question->part >= count;
    const struct gs_buffer *whole = is_leaf ? &giving->large : &giving->besides;
    uint32_t number = is_leaf ? question->part - count : question->part;
    if (whole->length / GS_SNAPSHOT_PART_BYTES < number || whole->length == 0) {
        send_end(c->peer, c->session, GS_SNAPSHOT_BUSY, update);
        return;
    }
    const struct gs_snapshot part = {
        .op = GS_SNAPSHOT_CORE, .session = c->session, .part = question->part, .body = part_of(whole, number)};
    gs_snapshot_send(c->peer, &part, update);
    if (is_leaf && part.body.length < GS_SNAPSHOT_PART_BYTES) {
        gs_buffer_close(&giving->large);
    }
}

static void answer_page(struct gs_core *core, struct gs_comparison *c, struct gs_update *update) {
    struct gs_buffer page = {0};
    const int outcome = gs_keys_write_page(core, &c->giving->keys, &c->cut, &page);
    const struct gs_snapshot keys = {.op = GS_SNAPSHOT_KEYS,
                                     .session = c->session,
                                     .is_last = outcome == GS_ENOTFOUND,
                                     .body = gs_slice_make(page.bytes, page.length)};
    if (outcome == 0 || keys.is_last) {
        gs_snapshot_send(c->peer, &keys, update);
    } else {
        end_giving(core, c, GS_SNAPSHOT_DAMAGED, update);
    }
    gs_buffer_close(&page);
}

static struct gs_comparison *find(struct gs_core *core, gs_peer peer, uint64_t session) {
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        struct gs_comparison *c = gs_compares_at(core, i);
        if (c != NULL && c->giving != NULL && c->peer == peer && c->session == session) {
            return c;
        }
    }
    return NULL;
}

int gs_giving_question(struct gs_core *core, struct gs_peer_state *peer, const struct gs_snapshot *question,
                       struct gs_update *update) {
    struct gs_comparison *c = find(core, peer->id, question->session);
    if (c == NULL) {
        if (question->op != GS_SNAPSHOT_END) {
            send_end(peer->id, question->session, GS_SNAPSHOT_BUSY, update);
        }
        return 0;
    }
    if (question->op == GS_SNAPSHOT_END) {
        gs_comparison_end(core, c);
        return 0;
    }
    if (c->stage != GS_COMPARING_OPEN) {
        return 0;
    }
    if (c->answering) {
        if (question->op == GS_SNAPSHOT_WANT && c->giving->next_count < GS_SNAPSHOT_AHEAD) {
            c->giving->next[c->giving->next_count++] = *question->prefixes;
        }
        return 0; /* one question at a time, and chunks that wait for it */
    }
    c->deadline_mono_ms = core->mono_ms + GS_COMPARE_IDLE_MS;
    if (question->op == GS_SNAPSHOT_PAGE) {
        answer_page(core, c, update);
        return 0;
    }
    if (question->op == GS_SNAPSHOT_OPEN) {
        answer_open(c, question, update);
        return 0;
    }
    if (question->op == GS_SNAPSHOT_WANT) {
        return answer_want(core, c, question, update);
    }
    answer_part(c, question, update);
    return 0;
}

/* Everything, not only what no keep has yet; and attested, whether our own log needs that or not. */
int gs_giving_write(struct gs_core *core, const struct gs_digest_tree *tree, uint32_t keys_max, struct gs_buffer *out) {
    struct gs_keep keep = {0};
    gs_checkpoint_write_snapshot(core, tree, keys_max, &keep);
    const int error = keep.journals[GS_KEEP_IDEMPOTENCY].entries.failed;
    struct gs_buffer remains = {0};
    gs_expiry_list_write(core, true, &remains);
    const bool has_remains = remains.length > 0;
    gs_write_array(out, 1 + 3 * GS_KEEP_JOURNALS + has_remains);
    gs_write_bin(out, keep.core.bytes, keep.core.length);
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        struct gs_keep_entries *entries = &keep.journals[i];
        gs_write_uint(out, entries->first);
        gs_write_uint(out, entries->last);
        gs_write_bin(out, entries->entries.bytes, entries->entries.length);
        gs_buffer_close(&entries->entries);
    }
    if (has_remains) {
        gs_write_bin(out, remains.bytes, remains.length);
    }
    gs_buffer_close(&remains);
    gs_buffer_close(&keep.core);
    return error;
}

int gs_besides_read(struct gs_slice bytes, struct gs_besides *ret_besides) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    const uint32_t lacking = 2 + 3 * GS_KEEP_JOURNALS - gs_read_array(&reader, 2 + 3 * GS_KEEP_JOURNALS);
    ret_besides->checkpoint = gs_read_bin(&reader, UINT32_MAX);
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        uint64_t first = ret_besides->journals[i].first = gs_read_uint(&reader);
        uint64_t last = ret_besides->journals[i].last = gs_read_uint(&reader);
        struct gs_slice entries = ret_besides->journals[i].entries = gs_read_bin(&reader, UINT32_MAX);
        bool plausible = reader.error == 0 && first > 0 && last >= first - 1 && last - first + 1 <= entries.length;
        if (!plausible) {
            return GS_EFORMAT;
        }
    }
    ret_besides->remains = lacking == 0 ? gs_read_bin(&reader, UINT32_MAX) : (struct gs_slice){0};
    return gs_reader_finish(&reader) != 0 || lacking > 1 ? GS_EFORMAT : 0;
}
