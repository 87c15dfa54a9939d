#include "tests/simulation/rewinds.h"

#include "node/core/state/cells.h"
#include "node/history/locate.h"
#include "node/history/past.h"
#include "node/history/rewind.h"
#include "node/model/rewind_point.h"
#include "tests/simulation/log_reader.h"

#include <globalstate/expiry.h>

struct gs_slice sim_rewind_point(const struct sim_disk *disk) {
    for (uint32_t i = disk->keep_count; i-- > 0;) {
        const struct gs_buffer *point = &disk->keeps[i]->rewind_point;
        if (point->length > 0) {
            return gs_slice_make(point->bytes, point->length);
        }
    }
    return (struct gs_slice){0};
}

static bool is_newest(const struct sim_disk *disk, uint32_t keep, const struct gs_keep_state *state) {
    for (uint32_t i = keep + 1; i < disk->keep_count; i++) {
        for (uint32_t j = 0; j < disk->keeps[i]->count; j++) {
            const struct gs_keep_state *other = &disk->keeps[i]->states[j];
            if (gs_slice_compare(state->id, other->id) == 0 && gs_slice_compare(state->type, other->type) == 0) {
                return false;
            }
        }
    }
    return true;
}

static void drop_state(struct gs_keep *keep, uint32_t index) {
    gs_buffer_close(&keep->states[index].state);
    keep->states[index] = keep->states[--keep->count];
}

/* A real store replaces most states with their successors, but never the one that stands for removed events. */
static void thin_out(struct sim_disk *disk, struct gs_history_reader *reader) {
    for (uint32_t i = 0; i < disk->keep_count; i++) {
        for (uint32_t j = disk->keeps[i]->count; j-- > 0;) {
            const struct gs_keep_state *state = &disk->keeps[i]->states[j];
            struct gs_past_oldest oldest = {0};
            if (!is_newest(disk, i, state) &&
                gs_past_oldest(&(struct gs_past){.reader = reader}, state->type, state->id, &oldest) == 0 &&
                state->version != oldest.version) {
                drop_state(disk->keeps[i], j);
            }
        }
    }
}

/* The plan needs no journal entries. */
static int visit_kept(void *context, const struct gs_kept_visitor *visitor) {
    const struct sim_disk *disk = context;
    if (disk->keep_count == 0) {
        return GS_ENOTFOUND;
    }
    const struct gs_keep *newest = disk->keeps[disk->keep_count - 1];
    int error = visitor->checkpoint(visitor->context, newest->low, newest->position,
                                    gs_slice_make(newest->core.bytes, newest->core.length));
    error = error != 0 ? error : visitor->entries(visitor->context, GS_KEEP_REWIND_POINT, 1, 1, sim_rewind_point(disk));
    for (uint32_t i = 0; error == 0 && i < disk->keep_count; i++) {
        for (uint32_t j = 0; error == 0 && j < disk->keeps[i]->count; j++) {
            const struct gs_keep_state *state = &disk->keeps[i]->states[j];
            error = is_newest(disk, i, state) ? visitor->state(visitor->context, state) : 0;
        }
    }
    return error;
}

/* A real store has one row for each version, so the state has replaced those of its version in earlier checkpoints. */
static void drop_replaced(struct sim_disk *disk, uint32_t keep, const struct gs_keep_state *state) {
    for (uint32_t i = 0; i < keep; i++) {
        for (uint32_t j = disk->keeps[i]->count; j-- > 0;) {
            const struct gs_keep_state *other = &disk->keeps[i]->states[j];
            if (other->version == state->version && gs_slice_compare(state->id, other->id) == 0 &&
                gs_slice_compare(state->type, other->type) == 0) {
                drop_state(disk->keeps[i], j);
            }
        }
    }
}

static void return_to(struct sim_world *world, struct sim_disk *disk, struct gs_keep *checkpoint) {
    for (uint32_t i = 0; i < disk->keep_count; i++) {
        struct gs_keep *keep = disk->keeps[i];
        for (uint32_t j = keep->count; j-- > 0;) {
            if (keep->states[j].position > checkpoint->position) {
                drop_replaced(disk, i, &keep->states[j]);
                drop_state(keep, j);
            }
        }
        for (int j = 0; j < GS_KEEP_JOURNALS; j++) {
            if (keep->journals[j].last > checkpoint->journals[j].last) {
                keep->journals[j].first = keep->journals[j].last + 1;
            }
        }
    }
    for (uint32_t i = 0; i < checkpoint->count; i++) {
        gs_keep_state_hash(&checkpoint->states[i]);
    }
    world->rewound++;
    world->rebuilt_states += checkpoint->count;
    sim_keep_push(world, disk, checkpoint);
}

static bool has_erased_state(const struct sim_disk *disk) {
    bool has = false;
    for (uint32_t i = 0; !has && i < disk->keep_count; i++) {
        for (uint32_t j = 0; !has && j < disk->keeps[i]->count; j++) {
            const struct gs_buffer *bytes = &disk->keeps[i]->states[j].state;
            struct gs_aggregate *aggregate = NULL;
            has = gs_aggregate_decode(bytes->bytes, bytes->length, NULL, &aggregate) == 0 &&
                  gs_aggregate_is_erased(aggregate);
            gs_aggregate_free(aggregate);
        }
    }
    return has;
}

/* True if a real store would lack an erased state that its rewind point attests. */
static bool lacks_attested_state(const struct sim_node *node) {
    struct gs_rewind_point point;
    uint8_t key[GS_CELL_KEY_MAX];
    const bool is_attested = gs_rewind_point_read(sim_rewind_point(&node->disk), &point) && point.is_attested;
    bool lacks = false;
    for (uint32_t i = 0; is_attested && i < node->disk.keep_count; i++) {
        for (uint32_t j = 0; !lacks && j < node->disk.keeps[i]->count; j++) {
            const struct gs_keep_state *state = &node->disk.keeps[i]->states[j];
            lacks = state->position > point.position && sim_is_removed(node, gs_cell_key(state->type, state->id, key));
        }
    }
    return lacks;
}

/* True if the aggregate had only rights at `position`, and `state` is a later version. */
static bool follows_only_rights(struct gs_history_reader *reader, const struct gs_keep_state *state,
                                uint64_t position) {
    const struct gs_history_range range = {.first = 1, .last = state->version, .descending = true};
    struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = state->version};
    const struct gs_history_entry *entry = NULL;
    struct gs_past_state past = {0};
    struct gs_versions versions;
    int error = 0;
    gs_versions_begin(&versions, reader, state->type, state->id, range, GS_VERSIONS_PAGE_MAX);
    while ((entry = gs_versions_next(&versions, &error)) != NULL && entry->position > position) {
        point.version = entry->version - 1;
    }
    const bool follows = error == 0 && point.version < state->version &&
                         gs_past_rebuild(&(struct gs_past){.reader = reader}, state->type, state->id, &point, &past,
                                         &(struct gs_problem){0}) == 0 &&
                         gs_aggregate_has_only_rights(past.aggregate);
    gs_past_state_close(&past);
    return follows;
}

/* The plan may give up for such an aggregate ("Lost history" in anomalies.md). Its state at the rewind point need
 * not be in any checkpoint. */
static bool any_follows_only_rights(const struct sim_disk *disk, struct gs_history_reader *reader, uint64_t position) {
    bool any = false;
    for (uint32_t i = 0; !any && i < disk->keep_count; i++) {
        for (uint32_t j = 0; !any && j < disk->keeps[i]->count; j++) {
            any = follows_only_rights(reader, &disk->keeps[i]->states[j], position);
        }
    }
    return any;
}

bool sim_rewind(struct sim_world *world, struct sim_node *node, uint64_t after, bool is_suspension) {
    if (node->cannot_rewind) {
        return false;
    }
    struct sim_disk *disk = &node->disk;
    struct gs_history_reader *reader = sim_log_reader_new(disk);
    struct gs_keep *checkpoint = NULL;
    struct gs_rewind_point point;
    const bool must_succeed = is_suspension && gs_rewind_point_read(sim_rewind_point(disk), &point) &&
                              point.position <= after && !has_erased_state(disk);
    int error =
        after >= disk->base.position && !lacks_attested_state(node) ? reader->methods->begin(reader) : GS_EUNSUPPORTED;
    if (error == 0 && after % 2 == 0) {
        thin_out(disk, reader);
    }
    error = error != 0 ? error : gs_rewind_plan_checkpoint(reader, visit_kept, disk, after, &checkpoint);
    if (error != 0 && must_succeed &&
        (error != GS_EUNSUPPORTED || after < disk->base.position ||
         !any_follows_only_rights(disk, reader, point.position))) {
        sim_fail(world, "keep: node %u cannot return to its rewind point: %s", node->index, gs_error_name(error));
    }
    reader->methods->close(reader);
    if (checkpoint != NULL) {
        return_to(world, disk, checkpoint);
    }
    disk->safe_keeps = disk->keep_count; /* the cut is synced */
    return error == 0;
}
