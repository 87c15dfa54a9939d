#include "node/core/rules/duplicates.h"

#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/core/state/idempotency.h"
#include "node/core/write/new_id.h"

static void add(struct gs_judging *judging, const struct gs_duplicate *duplicate) {
    if (judging->duplicate_count < GS_DUPLICATES_MAX) {
        gs_array_reserve((void **)&judging->duplicates, &judging->duplicate_capacity, judging->duplicate_count,
                         sizeof *duplicate);
        judging->duplicates[judging->duplicate_count++] = *duplicate;
        judging->has_duplicates_file = true;
    }
}

bool gs_duplicates_notice(struct gs_core *core, const gs_origin *origin, const struct gs_event *event,
                          const struct gs_idempotency_entry *known) {
    /* The events of one batch share their millisecond, so all of them are earlier or all are later. */
    const uint64_t ms = gs_hlc_ms(event->clock);
    const uint64_t known_ms = gs_hlc_ms(known->clock);
    const bool is_later = ms != known_ms ? ms > known_ms : gs_origin_compare(origin, &known->origin) > 0;
    const uint64_t apart_ms = is_later ? ms - known_ms : known_ms - ms;
    if (apart_ms >= core->config.idempotency_ms || !gs_new_id_same_request(event, known->request)) {
        return is_later && apart_ms >= core->config.idempotency_ms;
    }
    /* A success that changed nothing is also true of the other event, whereas a rejection contradicts it. */
    int error = 0;
    const bool was_answer = gs_idempotency_is_answer(known, &error, &(uint32_t){0});
    const bool is_answer = event->change_count == 1 && gs_slice_is(event->changes->aggregate_type, GS_REQUEST_TYPE);
    const bool was_idle = was_answer && error == 0;
    const bool is_idle = is_answer && gs_slice_is(event->changes->aggregate_id, gs_error_name(0));
    const bool is_final = (event->flags & GS_EVENT_FINAL) != 0;
    const bool survives = is_final != gs_idempotency_is_final(known) ? is_final
                          : is_idle == was_idle                      ? is_later
                                                                     : was_idle;
    /* Operators may have corrected what release 0.8 stored. */
    if (!(survives ? was_answer : is_answer) && core->config.judges && gs_forms_has_reached(core, GS_FORM_ANSWERS)) {
        add(&core->rules->judging, &(struct gs_duplicate){.origin = survives ? known->origin : *origin,
                                                          .seq = survives ? known->seq : event->seq,
                                                          .clock = survives ? known->clock : event->clock,
                                                          .key = event->idempotency});
        if (!core->mode.recovering) {
            gs_ack_schedule(core, 0); /* the duplicate's writer waits for it */
        }
    }
    return survives;
}

/* Clients cannot choose this key, because theirs are hashed. */
static struct gs_idempotency derive_key(const struct gs_duplicate *duplicate) {
    struct gs_idempotency key = {.present = true, .item = duplicate->key.item};
    for (size_t i = 0; i < sizeof key.key; i++) {
        key.key[i] = duplicate->key.key[i] ^ duplicate->origin.bytes[i] ^ (uint8_t)(duplicate->clock >> i % 8 * 8);
    }
    return key;
}

/* A suspension would lose the cancellation of an unreplicated event, and the earlier writes to its aggregates too. */
static bool is_due(const struct gs_core *core, const struct gs_verdict_origin *origins,
                   const struct gs_duplicate *duplicate) {
    bool may_write = false;
    bool is_replicated = !gs_origin_equal(&duplicate->origin, &core->origins.self->origin);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_origin_equal(&origin->origin, &duplicate->origin)) {
            may_write = origins[i].may_write;
            is_replicated |= origins[i].acknowledged >= duplicate->seq;
        } else {
            is_replicated |= gs_vector_seq(&origin->witnessed, &duplicate->origin) >= duplicate->seq;
        }
    }
    return may_write && is_replicated;
}

/* Returns 1 if the duplicate needs no cancellation, 0 if it may, or an error of the key files, which only `may_block`
 * reads. A fork or a suspension may have removed either event from the log. */
static int is_obsolete(const struct gs_core *core, const struct gs_duplicate *duplicate, bool may_block) {
    const struct gs_idempotency derived = derive_key(duplicate);
    const struct gs_idempotency_entry *settled = gs_idempotency_find(core, &derived);
    const struct gs_idempotency_entry *survivor = gs_idempotency_find(core, &duplicate->key);
    struct gs_arena arena = {0};
    int error = may_block ? gs_idempotency_search(core, &derived, &arena, &settled) : 0;
    error = error == 0 && may_block ? gs_idempotency_search(core, &duplicate->key, &arena, &survivor) : error;
    const bool is_alone =
        survivor == NULL ? may_block
                         : survivor->seq == duplicate->seq && gs_origin_equal(&survivor->origin, &duplicate->origin);
    const bool is_lost = gs_vector_seq(&core->origins.applied, &duplicate->origin) < duplicate->seq &&
                         !gs_origin_equal(&duplicate->origin, &core->origins.self->origin);
    const bool has_expired = gs_clocks_have_passed(core, gs_hlc_ms(duplicate->clock) + core->config.idempotency_ms);
    gs_arena_close(&arena);
    return error != 0 ? error : settled != NULL || is_alone || is_lost || has_expired;
}

/* The newest come first, because a later write of a batch may have spent what an earlier one gave. */
void gs_duplicates_exchange(struct gs_core *core, struct gs_verdict_exchange *exchange) {
    struct gs_judging *judging = &core->rules->judging;
    uint32_t first_kept = judging->duplicate_count;
    exchange->duplicate_count = 0;
    for (uint32_t i = judging->duplicate_count, searches = 0; i-- > 0;) {
        struct gs_duplicate duplicate = judging->duplicates[i];
        const bool is_next = searches < GS_DUPLICATES_PER_ROUND && is_due(core, exchange->origins, &duplicate);
        const int result = is_obsolete(core, &duplicate, is_next);
        searches += is_next && result <= 0;
        if (result <= 0) {
            judging->duplicates[--first_kept] = duplicate;
        }
        if (result == 0 && is_next) {
            duplicate.key = derive_key(&duplicate);
            exchange->duplicates[exchange->duplicate_count++] = duplicate;
        }
    }
    judging->duplicate_count -= first_kept;
    for (uint32_t i = 0; i < judging->duplicate_count; i++) {
        judging->duplicates[i] = judging->duplicates[first_kept + i];
    }
}

/* The file has the origin, the sequence number, the timestamp, the key and the item of each duplicate. */
void gs_duplicates_save(struct gs_core *core, struct gs_update *update) {
    struct gs_judging *judging = &core->rules->judging;
    struct gs_buffer note = {0};
    const bool is_needed = judging->has_duplicates_file;
    judging->has_duplicates_file = judging->duplicate_count > 0;
    for (uint32_t i = 0; i < judging->duplicate_count; i++) {
        const struct gs_duplicate *duplicate = &judging->duplicates[i];
        gs_write_bin(&note, duplicate->origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(&note, duplicate->seq);
        gs_write_uint(&note, duplicate->clock);
        gs_write_bin(&note, duplicate->key.key, sizeof duplicate->key.key);
        gs_write_uint(&note, duplicate->key.item);
    }
    if (is_needed) {
        gs_update_note(update, GS_NOTE_DUPLICATES, &note);
    }
}

int gs_duplicates_restore(struct gs_core *core, struct gs_slice bytes) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at != reader.end) {
        struct gs_duplicate duplicate = {.key.present = true};
        gs_read_bin_exact(&reader, duplicate.origin.bytes, GS_ORIGIN_SIZE);
        duplicate.seq = gs_read_uint(&reader);
        duplicate.clock = gs_read_uint(&reader);
        gs_read_bin_exact(&reader, duplicate.key.key, sizeof duplicate.key.key);
        duplicate.key.item = gs_read_u32(&reader, UINT32_MAX);
        add(&core->rules->judging, &duplicate);
    }
    return reader.error;
}
