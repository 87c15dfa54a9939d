#include "node/core/rules/unchecked.h"

#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/model/verdicts.h"

/* A node that replays or fetches an old log meets rollbacks that people may have corrected since. */
enum { LOOK_BACK_MS = 3600000 };

static int include(struct gs_judging *judging, const gs_origin *origin, uint64_t seq) {
    const struct gs_head head = {.origin = *origin, .seq = seq};
    const uint64_t first = gs_vector_seq(&judging->first_rollbacks, origin);
    const int error = first == 0 || seq < first ? gs_vector_set(&judging->first_rollbacks, &head) : 0;
    return error != 0 ? error : gs_vector_raise(&judging->last_rollbacks, &head);
}

static int add(struct gs_core *core, const struct gs_delta *delta, const gs_origin *origin, uint64_t seq) {
    struct gs_judging *judging = &core->rules->judging;
    if (!core->mode.recovering && core->origins.self != NULL &&
        !gs_origin_equal(&delta->origin, &core->origins.self->origin)) {
        gs_ack_schedule(core, 0); /* a repair waits for it */
    }
    judging->has_unsaved_rollbacks = true;
    return include(judging, origin, seq);
}

static bool is_old(const struct gs_core *core, const struct gs_delta *delta) {
    return gs_hlc_ms(delta->clock) + LOOK_BACK_MS < core->now_ms;
}

int gs_unchecked_notice(struct gs_core *core, const struct gs_delta *delta) {
    return is_old(core, delta) ? 0 : add(core, delta, &delta->origin, delta->seq);
}

/* A write from a long partition is old too, but this node has not met it before. */
int gs_unchecked_notice_deletion(struct gs_core *core, const struct gs_delta *write, const gs_origin *origin,
                                 uint64_t seq) {
    const bool is_own = core->origins.self != NULL && gs_origin_equal(origin, &core->origins.self->origin);
    const bool is_new = !core->mode.recovering && (is_own || core->mode.began_with_log);
    return is_new || !is_old(core, write) ? add(core, write, origin, seq) : 0;
}

int gs_unchecked_restore(struct gs_core *core, struct gs_slice bytes) {
    struct gs_reader reader;
    int error = 0;
    for (gs_reader_init(&reader, bytes.bytes, bytes.length);
         error == 0 && reader.error == 0 && reader.at != reader.end;) {
        gs_origin origin;
        gs_read_bin_exact(&reader, origin.bytes, sizeof origin.bytes);
        const uint64_t seq = gs_read_uint(&reader);
        error = reader.error == 0 && seq > 0 ? include(&core->rules->judging, &origin, seq) : reader.error;
    }
    return error;
}

/* The file has the first and the last event of each range, each as an origin and a sequence number. */
static void write_heads(const struct gs_vector *vector, struct gs_buffer *out) {
    for (uint32_t i = 0; i < vector->count; i++) {
        gs_write_bin(out, vector->heads[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(out, vector->heads[i].seq);
    }
}

static void save(struct gs_judging *judging, struct gs_update *update) {
    struct gs_buffer note = {0};
    judging->has_unsaved_rollbacks = false;
    write_heads(&judging->first_rollbacks, &note);
    write_heads(&judging->last_rollbacks, &note);
    gs_update_note(update, GS_NOTE_ROLLBACKS, &note);
}

void gs_unchecked_save(struct gs_core *core, struct gs_update *update) {
    if (core->rules->judging.first_rollbacks.count > 0) {
        save(&core->rules->judging, update);
    }
}

/* The file can name an origin that a cut has removed from the log. Retention would wait for it for ever. */
static void drop_unknown_origins(struct gs_core *core) {
    struct gs_judging *judging = &core->rules->judging;
    for (uint32_t i = judging->first_rollbacks.count; i-- > 0;) {
        const gs_origin origin = judging->first_rollbacks.heads[i].origin;
        if (gs_registry_find(core, &origin) == NULL) {
            gs_vector_remove(&judging->first_rollbacks, &origin);
            gs_vector_remove(&judging->last_rollbacks, &origin);
            judging->has_unsaved_rollbacks = true;
        }
    }
}

int gs_unchecked_exchange(struct gs_core *core, const struct gs_vector *checked, struct gs_verdict_origin *origins,
                          struct gs_update *update) {
    struct gs_judging *judging = &core->rules->judging;
    int error = 0;
    drop_unknown_origins(core);
    for (uint32_t i = 0; error == 0 && i < core->origins.count; i++) {
        const gs_origin *origin = &core->origins.list[i]->origin;
        const uint64_t last = gs_vector_seq(&judging->last_rollbacks, origin);
        const uint64_t done = !origins[i].is_ours || core->origins.count == 1 ? origins[i].acknowledged
                              : checked != NULL                               ? gs_vector_seq(checked, origin)
                                                                              : 0;
        uint64_t first = gs_vector_seq(&judging->first_rollbacks, origin);
        if (first != 0 && done >= first) {
            first = done + 1;
            judging->has_unsaved_rollbacks = true;
            error = gs_vector_set(&judging->first_rollbacks, &(struct gs_head){.origin = *origin, .seq = first});
        }
        if (first > last || first > origins[i].seq) { /* the file can name events that a crash has lost */
            gs_vector_remove(&judging->first_rollbacks, origin);
            gs_vector_remove(&judging->last_rollbacks, origin);
        } else if (first != 0 && origins[i].may_write && first <= origins[i].acknowledged) {
            origins[i].first_rollback = first;
            origins[i].last_rollback = last < origins[i].acknowledged ? last : origins[i].acknowledged;
        }
    }
    if (error == 0 && judging->has_unsaved_rollbacks) {
        save(judging, update);
    }
    return error;
}
