/* The periodic work for homes: declares the next step of each type (agree.c), and ends the homes of deleted
 * aggregates (ended.c). */
#include "node/base/items.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

enum { CHECK_MS = 500 /* the interval of checks for changes in trust and membership */ };

static int declare(struct gs_core *core, struct gs_slice type, struct gs_home_step_taken taken) {
    struct gs_buffer value = {0};
    char key[GS_MEMBER_ID_SIZE];
    const struct gs_slice path = gs_member_id(&core->config.keys.public_key, key);
    gs_write_array(&value, 2);
    gs_write_uint(&value, taken.round);
    gs_write_uint(&value, taken.step);
    const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &path}, .value = gs_slice_make(value.bytes, value.length)};
    int error =
        gs_write_own_ops(core, "gs.homes.step", (struct gs_slice){0}, gs_characters_of(GS_HOMES_TYPE), type, &op, 1);
    gs_buffer_close(&value);
    return error;
}

/* True if all other members are linked, and this node has applied every event that they reported. */
static bool has_all_events(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_peer_state *peer = gs_relay_peer(core, &trusted->key);
        if (gs_stable_counts(core, trusted) &&
            (peer == NULL || !peer->heard || !gs_vector_covers(&core->origins.applied, &peer->told))) {
            return false;
        }
    }
    return true;
}

/* A peer announces a round before it reports its events (announce.c). If no member has an event of that round, the
 * events were lost or discarded, and the announcement must not block writes any longer. */
static void drop_lost_round(struct gs_core *core, struct gs_home_type *home) {
    if (home->told_round > home->greatest.round && has_all_events(core)) {
        home->told_round = 0;
        gs_cells_invalidate_views(core); /* state documents name their homes */
        gs_waits_wake(core);
    }
}

static int take_step(struct gs_core *core, struct gs_home_type *home) {
    struct gs_home_step_taken next = home->ours;
    gs_home_next_step(core, home, &next);
    bool moves = next.round != home->ours.round || next.step != home->ours.step;
    return moves ? declare(core, home->entry.key, next) : 0;
}

enum { PER_TICK = 64 };

/* 0, GS_EBUSY, or a failure of the core. */
static int end(struct gs_core *core, const struct gs_home_ended *ended) {
    struct gs_slice type = gs_slice_make(ended->names, ended->type_length);
    struct gs_slice id = gs_slice_make(ended->names + ended->type_length, ended->id_length);
    const struct gs_origin_state *holder = NULL;
    const struct gs_cell *record = gs_home_record(core, type, id);
    if (gs_home_aggregate_exists(gs_cell_find(core, type, id)) || record == NULL || record->unreadable) {
        return 0;
    }
    int error = gs_home_load(core, type, id);
    if (error != 0 || gs_home_holder(core, type, id, &holder) != 0 || holder != core->origins.self) {
        return error;
    }
    error = gs_home_end(core, type, id);
    return error == GS_EINVAL ? 0 : error;
}

static int end_some(struct gs_core *core) {
    struct gs_homes *homes = core->homes;
    int error = 0;
    for (int i = 0; i < PER_TICK && homes->ended_count > 0 && error == 0; i++) {
        const struct gs_home_ended *next = &homes->ended[homes->ended_head];
        if (next->due_mono_ms > core->mono_ms) {
            return 0;
        }
        error = end(core, next);
        if (error != GS_EBUSY) {
            homes->ended_head = (homes->ended_head + 1) % GS_HOME_ENDED_MAX;
            homes->ended_count--;
        }
    }
    homes->look = homes->look || (error == 0 && homes->ended_count > 0); /* more may be due */
    return error == GS_EBUSY ? 0 : error;
}

int gs_homes_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    struct gs_homes *homes = core->homes;
    bool due = homes->look || core->mono_ms >= homes->look_mono_ms;
    int error = 0;
    if (homes->types.count == 0 || !due || !gs_writer_may(core, GS_WRITER_HOMES)) {
        return 0;
    }
    homes->look = false;
    homes->look_mono_ms = core->mono_ms + CHECK_MS;
    for (struct gs_table_entry *it = gs_table_next(&homes->types, NULL); it != NULL && error == 0;
         it = gs_table_next(&homes->types, it)) {
        drop_lost_round(core, (struct gs_home_type *)it);
        error = take_step(core, (struct gs_home_type *)it);
    }
    error = error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* a later tick retries */
    return error != 0 ? error : end_some(core);
}

uint64_t gs_homes_deadline(const struct gs_core *core) {
    const struct gs_homes *homes = core->homes;
    if ((homes->types.count == 0 && homes->asked.count == 0) || !gs_writer_may(core, GS_WRITER_HOMES)) {
        return UINT64_MAX; /* due work cannot run now, so it must not cause a tick */
    }
    uint64_t look = homes->types.count == 0 ? UINT64_MAX : homes->look ? core->mono_ms : homes->look_mono_ms;
    uint64_t serve = homes->asked.count == 0 ? UINT64_MAX : homes->asked.look_mono_ms;
    return look < serve ? look : serve;
}
