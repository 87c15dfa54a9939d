/* Serves a peer's request for rights with an ordinary transfer. The peer gets the requested amount, or an equal share
 * if that is more, so that its next write needs no request. */
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/index/where.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <globalstate/rights.h>

#include <string.h>

struct holding {
    const struct gs_core *core;
    const struct gs_path *path;
    int64_t held;
    int64_t pool; /* the granted amount that no region has drawn yet */
};

static int find_held(void *context, const struct gs_rights *rights) {
    struct holding *holding = context;
    const bool same = gs_index_is_path(&rights->path, holding->path);
    for (uint32_t i = 0; same && i < rights->count; i++) {
        if (gs_drain_may_spend(holding->core, &rights->holders[i].origin) &&
            __builtin_add_overflow(holding->held, rights->holders[i].rights, &holding->held)) {
            holding->held = INT64_MAX;
        }
    }
    holding->pool = same && rights->pool > 0 ? rights->pool : holding->pool;
    return 0;
}

/* If two regions lack rights of one counter, the older write has priority. All regions compute the same order. */
static bool comes_before(const struct gs_core *core, const struct gs_command *ours,
                         const struct gs_rights_question *question) {
    uint64_t since_ms = ours->progress.write.since_ms;
    return since_ms != question->since_ms ? since_ms < question->since_ms
                                          : gs_origin_compare(&core->origins.self->origin, &question->asker) < 0;
}

/* True if a local write waits for the same rights. Sets `*ret_first` if it has priority over the peer's request. */
static bool is_wanted_here(const struct gs_core *core, const struct gs_rights_question *question,
                           const struct gs_path *path, bool *ret_first) {
    uint8_t counter[16];
    bool wanted = false;
    gs_rights_name(question->type, question->id, path, counter);
    for (const struct gs_command *it = gs_waits_first(core, GS_LINE_REGIONS); it != NULL; it = it->wait.newer) {
        for (uint32_t j = 0; it->wait.reason == GS_WAIT_RIGHTS && j < it->wait.lacking_count; j++) {
            if (memcmp(it->progress.write.lacking[j].counter, counter, sizeof counter) == 0) {
                wanted = true;
                *ret_first = *ret_first || comes_before(core, it, question);
            }
        }
    }
    return wanted;
}

/* `*ret_hands_over`: the other region is to draw the pool itself, and gets rights only for the remainder. */
static int64_t choose_amount(const struct gs_core *core, const struct gs_rights_question *question,
                             const struct gs_cell *cell, const struct gs_path *path, bool *ret_hands_over) {
    struct holding holding = {.core = core, .path = path};
    bool first = false;
    bool wanted = is_wanted_here(core, question, path, &first);
    int error = gs_aggregate_visit_rights(cell->aggregate, find_held, &holding);
    bool draws = error == 0 && holding.pool > 0 && gs_keeper_is_self(core, gs_cell_type(cell), gs_cell_id(cell));
    *ret_hands_over = draws && !wanted && gs_follow_may_hand_over(core, gs_cell_type(cell), gs_cell_id(cell));
    if (draws && !*ret_hands_over) { /* the transfer draws it */
        holding.held = holding.held < INT64_MAX - holding.pool ? holding.held + holding.pool : INT64_MAX;
    }
    if (error != 0 || holding.held <= 0 || first) {
        return 0;
    }
    int64_t under_way =
        gs_aggregate_rights_given(cell->aggregate, path, &core->origins.self->origin, &question->asker) -
        question->given;
    int64_t amount = under_way > 0 ? question->by - under_way : question->by;
    amount = *ret_hands_over && amount > 0 ? amount - holding.pool : amount;
    int64_t share = wanted ? 0 : holding.held / ((int64_t)gs_relay_peer_count(core) + 1);
    amount = amount > 0 && amount < share ? share : amount;
    return amount < holding.held ? amount : holding.held;
}

/* Limits the transfers per second. The peer repeats a request that exceeds the limit. */
static bool may_transfer(const struct gs_core *core, struct gs_peer_state *peer) {
    if (core->mono_ms - peer->transfers_mono_ms >= 1000) {
        peer->transfers_mono_ms = core->mono_ms;
        peer->transfers = 0;
    }
    return peer->transfers < GS_RIGHTS_TRANSFERS_MAX;
}

static int write_transfer(struct gs_core *core, const struct gs_cell *cell, const struct gs_path *path,
                          const gs_origin *to, int64_t amount) {
    struct gs_buffer number = {0};
    gs_write_int(&number, amount);
    struct gs_op op = {.kind = GS_OP_TRANSFER, .path = *path, .target = *to, .has_target = true};
    op.value = gs_slice_make(number.bytes, number.length);
    int error = gs_write_own_ops(core, "gs.rights.transfer", (struct gs_slice){0}, gs_cell_type(cell), gs_cell_id(cell),
                                 &op, 1);
    gs_buffer_close(&number);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* the peer repeats its request */
}

int gs_rights_asked(struct gs_core *core, struct gs_peer_state *peer, const struct gs_rights_question *question) {
    const struct gs_origin_state *asker = gs_registry_find(core, &question->asker);
    struct gs_cell *cell = gs_cell_find(core, question->type, question->id);
    const struct gs_path path = {.depth = question->depth, .names = question->names};
    bool known = asker != NULL && asker->is_latest && memcmp(&asker->key, &peer->key, sizeof peer->key) == 0;
    if (!gs_writer_may(core, GS_WRITER_RIGHTS) || !known || cell == NULL || !may_transfer(core, peer)) {
        return 0;
    }
    if (cell->aggregate == NULL) { /* the peer repeats its request */
        gs_cold_ask(core, cell);
        return 0;
    }
    bool hands_over = false;
    int64_t amount = choose_amount(core, question, cell, &path, &hands_over);
    const struct gs_home_question for_record = {
        .asker = question->asker, .since_ms = question->since_ms, .type = question->type, .id = question->id};
    if (hands_over) {
        gs_home_asked(core, peer, &for_record);
    }
    if (amount <= 0) {
        return 0;
    }
    peer->transfers++;
    return write_transfer(core, cell, &path, &question->asker, amount);
}
