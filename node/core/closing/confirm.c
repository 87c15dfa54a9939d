#include "node/core/closing/confirm.h"

#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/exchange/update.h"
#include "node/core/identity/catch_up.h"
#include "node/core/log/away.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/cells.h"

#include <globalstate/json.h>
#include <sodium.h>
#include <string.h>

void gs_confirm_remember(struct gs_core *core) {
    struct gs_unconfirmed *unconfirmed = core->unconfirmed;
    struct gs_buffer note = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < unconfirmed->count; i++) {
        const gs_origin *origin = &unconfirmed->origins[i].origin;
        if (gs_closing_find(core, origin) == NULL && !gs_origin_equal(origin, &core->origins.self->origin)) {
            unconfirmed->origins[count++] = unconfirmed->origins[i];
        }
    }
    if (count < GS_UNCONFIRMED_MAX) {
        unconfirmed->origins[count++] =
            (struct gs_unconfirmed_origin){.origin = core->origins.self->origin,
                                           .seq = gs_vector_seq(&core->origins.applied, &core->origins.self->origin)};
    }
    unconfirmed->count = count;
    gs_write_array(&note, 2 * count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_bin(&note, unconfirmed->origins[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(&note, unconfirmed->origins[i].seq);
    }
    gs_update_note(&core->later, GS_NOTE_UNCONFIRMED, &note);
}

void gs_confirm_recover(struct gs_core *core, struct gs_slice note) {
    struct gs_unconfirmed read = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, note.bytes, note.length);
    read.count = gs_read_array(&reader, 2 * GS_UNCONFIRMED_MAX) / 2;
    for (uint32_t i = 0; i < read.count && reader.error == 0; i++) {
        gs_read_bin_exact(&reader, read.origins[i].origin.bytes, GS_ORIGIN_SIZE);
        read.origins[i].seq = gs_read_uint(&reader);
    }
    if (reader.error == 0) {
        *core->unconfirmed = read;
    }
}

static bool is_contradicted(const struct gs_core *core, const struct gs_head *ours) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_head *told = gs_vector_find(&core->peers.list[i].told, &ours->origin);
        if (told != NULL && (told->seq > ours->seq ||
                             (told->seq == ours->seq && memcmp(&told->hash, &ours->hash, sizeof ours->hash) != 0))) {
            return true;
        }
    }
    return false;
}

bool gs_confirm_lists(const struct gs_core *core, const gs_origin *origin) {
    bool listed = false;
    for (uint32_t i = 0; i < core->unconfirmed->count; i++) {
        listed = listed || gs_origin_equal(&core->unconfirmed->origins[i].origin, origin);
    }
    return listed;
}

/* True if another proposal to close the origin may have precedence, and only votes can close its writer. */
static bool is_left_to_another(const struct gs_core *core, const gs_origin *origin) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        const struct gs_proposal *proposal = &core->closings->proposals[i];
        if (gs_origin_equal(&proposal->of, origin) && !gs_origin_equal(&proposal->by, &core->origins.self->origin) &&
            gs_closing_find(core, &proposal->by) == NULL && !gs_confirm_lists(core, &proposal->by)) {
            return true;
        }
    }
    return false;
}

/* True if the incarnation is still to be closed by this one, and nothing says that this disk lacks some of it. */
static bool is_confirmable(const struct gs_core *core, const struct gs_unconfirmed_origin *entry) {
    const struct gs_origin_state *origin = gs_registry_find(core, &entry->origin);
    const struct gs_head *ours = gs_vector_find(&core->origins.applied, &entry->origin);
    return origin != NULL && ours != NULL && ours->seq == entry->seq && origin->closed == 0 && !origin->forked &&
           origin->waiting == NULL && memcmp(&origin->key, &core->origins.self->key, sizeof origin->key) == 0 &&
           memcmp(origin->incarnation.bytes, core->origins.self->incarnation.bytes, GS_INCARNATION_SIZE) < 0 &&
           !gs_closing_may_be_a_rival(core, origin) && !is_contradicted(core, ours) &&
           !is_left_to_another(core, &entry->origin);
}

const char *gs_confirm_awaited(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->unconfirmed->count && !core->mode.retired; i++) {
        if (is_confirmable(core, &core->unconfirmed->origins[i])) {
            return gs_closing_find_unlinked(core);
        }
    }
    return NULL;
}

bool gs_confirm_covers(const struct gs_core *core, const struct gs_origin_state *origin) {
    for (uint32_t i = 0; i < core->unconfirmed->count; i++) {
        const struct gs_unconfirmed_origin *entry = &core->unconfirmed->origins[i];
        if (entry->is_confirmed && gs_origin_equal(&entry->origin, &origin->origin)) {
            return is_confirmable(core, entry);
        }
    }
    return false;
}

bool gs_confirm_is_given(const struct gs_core *core) {
    bool is_given = false;
    for (uint32_t i = 0; i < core->unconfirmed->count; i++) {
        is_given = is_given || core->unconfirmed->origins[i].is_confirmed;
    }
    return is_given;
}

int gs_confirm_disk(struct gs_core *core, bool *ret_done, struct gs_problem *problem) {
    if (core->mode.retired) {
        return gs_problem_set(problem, GS_ERETIRED, NULL, "%s", gs_error_message(GS_ERETIRED));
    }
    const bool ends_wait = gs_catch_up_has_waited_after_reboot(core);
    if (core->origins.self == NULL || core->mode.waiting_for_peers || (core->mode.catching_up && !ends_wait) ||
        gs_left_behind_is_stale(core)) {
        return gs_problem_set(problem, GS_EBUSY, NULL, "the node accepts no confirmation now; see its /health");
    }
    bool open = false;
    bool closed = false;
    for (uint32_t i = 0; i < core->unconfirmed->count; i++) {
        struct gs_unconfirmed_origin *entry = &core->unconfirmed->origins[i];
        if (!is_confirmable(core, entry)) {
            closed = closed || (entry->is_confirmed && gs_closing_find(core, &entry->origin) != NULL);
        } else {
            entry->is_confirmed = open = true;
        }
    }
    if (!open && !closed) {
        return gs_problem_set(problem, GS_ENOTFOUND, NULL,
                              "there is nothing to confirm: no earlier incarnation is waiting to be closed, or this "
                              "disk is known to be restored, moved or outdated");
    }
    *ret_done = !open && gs_closing_are_own_stored(core);
    return 0;
}

void gs_confirm_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_CONFIRM_DISK);
    bool done = false;
    if (core->mode.store_away) {
        gs_away_answer(command, update);
        return;
    }
    command->error = gs_confirm_disk(core, &done, &command->problem);
    command->result.confirm_disk.is_done = done;
    gs_update_answer(update, command);
}

static bool was_confirmed(const struct gs_core *core, const gs_origin *origin) {
    char id[2 * GS_ORIGIN_SIZE + 1];
    struct gs_buffer value = {0};
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_ORIGIN_TYPE, strlen(GS_ORIGIN_TYPE)), gs_slice_make(id, sizeof id - 1));
    bool confirmed = cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0 &&
                     gs_map_get(gs_slice_make(value.bytes, value.length), GS_CONFIRMED_FIELD).length > 0;
    gs_buffer_close(&value);
    return confirmed;
}

const struct gs_origin_state *gs_confirm_first_of(const struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_origin_state *first = origin;
    /* Newest first: an incarnation closes others before it is closed itself. */
    for (uint32_t i = core->closings->closed_count; i > 0; i--) {
        const struct gs_closed *closed = &core->closings->closed[i - 1];
        if (!gs_origin_equal(&closed->by, &origin->origin) && !gs_origin_equal(&closed->by, &first->origin)) {
            continue;
        }
        const struct gs_origin_state *of = gs_registry_find(core, &closed->of);
        if (of != NULL && memcmp(&of->key, &origin->key, sizeof of->key) == 0 &&
            memcmp(of->incarnation.bytes, first->incarnation.bytes, GS_INCARNATION_SIZE) < 0 &&
            was_confirmed(core, &closed->of)) {
            first = of;
        }
    }
    return first;
}

/* Two processes with one key replace each other's links, so silence does not prove that the other one has ended. */
bool gs_closing_may_be_a_rival(const struct gs_core *core, const struct gs_origin_state *of) {
    uint64_t told = core->closings->rival_mono_ms;
    return told != 0 && core->mono_ms - told < core->config.close_after_ms &&
           memcmp(&of->key, &core->origins.self->key, sizeof of->key) == 0;
}

const char *gs_closing_find_unlinked(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !gs_relay_reaches(core, &trusted->key) &&
            !gs_suspension_holds(core, &trusted->key)) {
            return trusted->region;
        }
    }
    return NULL;
}
