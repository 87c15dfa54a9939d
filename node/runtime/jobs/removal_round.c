#include "node/runtime/jobs/removal_round.h"

#include "node/core/log/ledger_journal.h"
#include "node/history/erase.h"
#include "node/store/engine.h"
#include "node/store/failpoint.h"

#include <string.h>

enum { LEDGER_ROWS_AT_ONCE = 32, LEDGER_BYTES_AT_ONCE = 256 * 1024 };

/* Sets the version to that of the newest checkpointed state, or to 0 if nothing is left to remove. */
static int find_version(struct gs_history_reader *reader, struct gs_erased_state *state) {
    char id[GS_ERASURE_ID_SIZE];
    const struct gs_erased_state marker = gs_removal_marker(state, id);
    struct gs_kept_state kept = {0};
    uint64_t removed = 0;
    state->version = 0;
    if (reader->methods->removed_version == NULL) {
        return 0;
    }
    int error = reader->methods->removed_version(reader, marker.type, marker.id, &removed, &(bool){false});
    error = error != 0 ? error : reader->methods->state(reader, marker.type, marker.id, GS_SEQ_MAX, &kept);
    state->version = error == 0 && kept.version > removed ? kept.version : 0;
    gs_buffer_close(&kept.state);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int select_states(struct gs_removal_round *round, struct gs_history_reader *reader) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < round->count; i++) {
        error = find_version(reader, &round->states[i]);
    }
    if (error != 0) {
        return error;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < round->count; i++) {
        const struct gs_erased_state state = round->states[i];
        if (state.version > 0) {
            round->states[count] = state;
            round->removals[count++] =
                gs_removal_sign(round->config->keys, round->config->cluster, state.type, state.id);
        }
    }
    round->count = count;
    round->stage = count > 0 ? GS_STAGE_WRITERS : GS_STAGE_DONE;
    return 0;
}

static int read_records(struct gs_removal_round *round, struct gs_history_reader *reader) {
    gs_buffer_close(&round->rewrites);
    round->next_walk = round->walk;
    int error =
        gs_removal_walk_step(&round->next_walk, reader, round->states, round->removals, round->count, &round->rewrites);
    if (error == 0 && round->rewrites.length > 0) {
        round->stage = GS_STAGE_WRITE;
    } else if (error == 0) {
        round->walk = round->next_walk;
        round->stage = round->walk.is_done ? GS_STAGE_NOTES : GS_STAGE_READ;
    }
    return error;
}

static int strip_record(void *list, struct gs_slice record, struct gs_buffer *out) {
    return gs_record_strip(record, &(struct gs_strip){.find = gs_removal_list_find, .context = list}, out,
                           &(bool){false});
}

/* The core strips the other notes that hold records (node/core/state/strip.h), and has queued them before this step. */
static int strip_notes(struct gs_removal_round *round, struct gs_store *store) {
    struct gs_removal_list list = {.removals = round->removals, .count = round->count};
    const int error = gs_erase_from_notes(store, strip_record, &list, &round->problem);
    round->stage = error == 0 ? GS_STAGE_ASIDES : round->stage;
    return error;
}

static int strip_asides(struct gs_removal_round *round) {
    const char *url = round->config->database_url;
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    struct gs_removal_list list = {.removals = round->removals, .count = round->count};
    const struct gs_aside_removal removal = {
        .states = round->states, .count = round->count, .strip = strip_record, .context = &list};
    int error = engine->strip_asides != NULL
                    ? engine->strip_asides(gs_store_location(engine, url), &removal, &round->asides, &round->problem)
                    : GS_ENOTFOUND;
    round->stage = error == GS_ENOTFOUND ? GS_STAGE_SCRUB : round->stage;
    return error == GS_ENOTFOUND ? 0 : error;
}

int gs_removal_round_read(struct gs_removal_round *round) {
    struct gs_history_reader *reader = NULL;
    round->problem.detail[0] = '\0';
    if (round->stage == GS_STAGE_ASIDES) {
        return strip_asides(round);
    }
    /* Once the index covers the erased states, later steps need not wait for it. */
    const bool selects = round->stage == GS_STAGE_SELECT;
    int error = selects ? gs_history_borrow(round->config->history, &reader)
                        : gs_history_borrow_early(round->config->history, &reader);
    if (error == 0) {
        error = selects ? select_states(round, reader) : read_records(round, reader);
        gs_history_return(round->config->history, reader);
        if (error == GS_ECORRUPT) {
            gs_history_pool_note_damage(round->config->history);
        }
    }
    /* A reader also returns GS_EIO if a server is down or a table is locked, and then no disk has failed. */
    if (error == GS_EIO && gs_store_engine_of(round->config->database_url, NULL)->is_server) {
        return gs_problem_set(&round->problem, error, NULL,
                              "the database server is unavailable or has rejected a read");
    }
    return error;
}

static int drop_states(struct gs_removal_round *round, struct gs_store *store) {
    bool more = false;
    struct gs_erased_state state = round->states[round->next_state];
    state.version = state.is_foreign ? GS_SEQ_MAX : state.version; /* no state of a foreign aggregate stays */
    int error = store->methods->removal->drop_older(store, &state, &more);
    round->next_state += error == 0 && !more ? 1 : 0;
    round->stage = round->next_state == round->count ? GS_STAGE_PIECES : round->stage;
    return error;
}

static int sweep_pieces(struct gs_removal_round *round, struct gs_store *store) {
    bool more = false;
    int error = store->methods->sweep_pieces != NULL ? store->methods->sweep_pieces(store, &more) : 0;
    round->stage = error == 0 && !more ? GS_STAGE_LEDGER : round->stage;
    return error;
}

static bool is_in_round(void *context, struct gs_slice type, struct gs_slice id) {
    const struct gs_removal_round *round = context;
    struct gs_removal_list list = {.removals = round->removals, .count = round->count};
    return gs_removal_list_find(&list, &(struct gs_event_change){.aggregate_type = type, .aggregate_id = id}) != NULL;
}

/* Stops after the first row that it replaces. */
static int empty_ledger(struct gs_removal_round *round, struct gs_store *store) {
    size_t bytes = 0;
    bool changed = false;
    int error = 0;
    for (uint32_t i = 0; error == 0 && !changed && i < LEDGER_ROWS_AT_ONCE && bytes < LEDGER_BYTES_AT_ONCE; i++) {
        struct gs_keep_entries row = {0};
        error = store->methods->removal->read_ledger(store, round->ledger_after, &row);
        bytes += row.entries.length;
        error = error != 0 ? error : gs_ledger_journal_erase(&row.entries, is_in_round, round, &changed);
        error = error != 0 || !changed ? error : store->methods->removal->replace_ledger(store, &row);
        round->ledger_after = error == 0 ? row.last : round->ledger_after;
        gs_buffer_close(&row.entries);
    }
    round->stage = error == GS_ENOTFOUND ? GS_STAGE_READ : round->stage;
    return error == GS_ENOTFOUND ? 0 : error;
}

/* If retention or the erasure of an actor has changed a record in the meantime, the records are read again. */
static int write_records(struct gs_removal_round *round, struct gs_store *store) {
    int error = store->methods->removal->rewrite_list(
        store, gs_slice_make(round->rewrites.bytes, round->rewrites.length), round->states, round->count);
    round->walk = error == 0 ? round->next_walk : round->walk;
    round->stage = error == GS_EBUSY ? GS_STAGE_WRITE : GS_STAGE_READ;
    return error == GS_ENOTFOUND || error == GS_EINVAL ? GS_EBUSY : error;
}

static int mark_complete(const struct gs_removal_round *round, struct gs_store *store) {
    struct gs_erased_state markers[GS_ROUND_AGGREGATES] = {0};
    char ids[GS_ROUND_AGGREGATES][GS_ERASURE_ID_SIZE];
    for (uint32_t i = 0; i < round->count; i++) {
        markers[i] = gs_removal_marker(&round->states[i], ids[i]);
        markers[i].is_unsealed = (round->walk.unsealed >> i & 1) != 0;
    }
    return store->methods->removal->mark(store, markers, round->count);
}

int gs_removal_round_write(struct gs_removal_round *round, struct gs_store *store) {
    int error = 0;
    switch (round->stage) {
    case GS_STAGE_STATES:
        return drop_states(round, store);
    case GS_STAGE_PIECES:
        return sweep_pieces(round, store);
    case GS_STAGE_LEDGER:
        return empty_ledger(round, store);
    case GS_STAGE_WRITE:
        return write_records(round, store);
    case GS_STAGE_NOTES:
        return strip_notes(round, store);
    case GS_STAGE_SCRUB:
        error = store->methods->scrub(store);
        round->stage = error == 0 ? GS_STAGE_REDIS : round->stage;
        return error;
    case GS_STAGE_MARK:
        GS_FAILPOINT("removal.mark");
        error = mark_complete(round, store);
        round->stage = error == 0 ? GS_STAGE_DONE : round->stage;
        return error;
    default:
        return GS_EINVAL;
    }
}
