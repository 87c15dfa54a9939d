#include "node/history/event_cursor.h"
#include "node/history/event_rows.h"
#include "node/history/index_check.h"

#include "node/base/assertion.h"
#include "node/model/ban.h"
#include "node/model/internal_types.h"
#include "node/model/render/event_changes.h"

#include <globalstate/attempts.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/once.h>
#include <globalstate/purge.h>
#include <globalstate/timers.h>

#include <stdlib.h>

void gs_past_event_id_write(const gs_origin *origin, uint64_t seq, struct gs_buffer *out) {
    gs_buffer_hex(out, origin->bytes, GS_ORIGIN_SIZE);
    gs_buffer_byte(out, '-');
    gs_buffer_number(out, seq);
}

const struct gs_merged_runs *gs_past_merges(const struct gs_past *past) {
    const struct gs_merged_runs *last = past->origin_count > 0 ? &past->origins[past->origin_count - 1].merged : NULL;
    return last == NULL || last->keeps_ids ? last : last->next;
}

bool gs_past_is_copy(const struct gs_past *past, const gs_origin *origin, uint64_t seq) {
    const struct gs_origin_name *name = gs_past_origin(past, origin);
    gs_origin original = *origin;
    if (name != NULL) {
        gs_merged_runs_to_original(&name->merged, &original, &seq);
    }
    return !gs_origin_equal(&original, origin);
}

void gs_past_shown_id_write(const struct gs_past *past, const gs_origin *origin, uint64_t seq, struct gs_buffer *out) {
    const struct gs_origin_name *name = gs_past_origin(past, origin);
    gs_origin shown = *origin;
    if (name != NULL) {
        gs_merged_runs_to_original(&name->merged, &shown, &seq);
    }
    gs_past_event_id_write(&shown, seq, out);
}

void gs_past_resolve_id(const struct gs_past *past, gs_origin *origin, uint64_t *seq) {
    for (uint32_t i = 0; i < past->origin_count; i++) {
        const uint64_t copy = gs_merged_runs_find_copy(&past->origins[i].merged, origin, *seq);
        if (copy > 0 && copy <= past->origins[i].merged.applied_seq) {
            *origin = past->origins[i].origin;
            *seq = copy;
            return;
        }
    }
}

/* The signature covers the whole batch, and through its chain all that the origin wrote before. */
static const char *signature_status(const struct gs_past *past, struct gs_past_record *record) {
    if (record->signature == NULL) {
        const struct gs_origin_name *origin = gs_past_origin(past, &record->head.origin);
        if (origin == NULL) {
            record->signature = "unknown_key";
        } else {
            record->signature = gs_batch_verify(&record->head, &origin->key) == 0 ? "valid" : "invalid";
        }
    }
    return record->signature;
}

static int compare_pairs(const void *a, const void *b) {
    const struct gs_version_pair *left = a, *right = b;
    return (left->origin > right->origin) - (left->origin < right->origin);
}

static int write_clock(const struct gs_past *past, const struct gs_version_vector *vector, struct gs_buffer *out) {
    struct gs_namer namer = gs_past_namer(past);
    gs_json_object(out, "vectorClock");
    for (uint32_t i = 0; i < vector->count; i++) {
        gs_origin origin;
        int error = past->reader->methods->origin(past->reader, vector->pairs[i].origin, &origin);
        if (error != 0) {
            return error == GS_ENOTFOUND || error == GS_ECORRUPT ? gs_index_note_damage(past->reader) : error;
        }
        gs_json_open_text(out, NULL);
        namer.write(namer.context, &origin, out);
        gs_json_close_key(out);
        gs_json_uint(out, NULL, vector->pairs[i].seq);
    }
    gs_json_end_object(out);
    return 0;
}

static int publish(const struct gs_event_cursor *cursor, const struct gs_event_change *change, uint64_t version,
                   const struct gs_version_vector *vector, struct gs_buffer *out, enum gs_correction *ret_correction) {
    const struct gs_published_change published = {.reader = cursor->past->reader,
                                                  .head = &cursor->record->head,
                                                  .event = cursor->event,
                                                  .change = change,
                                                  .version = version,
                                                  .vector = vector,
                                                  .merges = gs_past_merges(cursor->past)};
    return gs_published_ops_write(&published, out, ret_correction);
}

int gs_event_cursor_write_ops(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                              struct gs_buffer *out, enum gs_correction *ret_correction) {
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    int error = gs_event_cursor_version(cursor, change, &version, &vector);
    error = error != 0 ? error : publish(cursor, change, version, &vector, out, ret_correction);
    gs_version_vector_close(&vector);
    return error;
}

enum ops { NO_OPS, OWN_OPS, PUBLISHED_OPS, OPS_WITHOUT_REASON };

static bool withholds_reason(const struct gs_past_filter *filter, const struct gs_event_change *change) {
    return filter != NULL && !filter->shows_reasons && gs_slice_is(change->aggregate_type, GS_BAN_TYPE);
}

static enum ops ops_of(const struct gs_event_cursor *cursor, const struct gs_past_filter *filter,
                       const struct gs_event_change *change) {
    return withholds_reason(filter, change) ? OPS_WITHOUT_REASON : cursor->publishes ? PUBLISHED_OPS : OWN_OPS;
}

static void write_ban_without_reason(const struct gs_event_change *change, struct gs_buffer *out) {
    struct gs_delta shown = change->delta;
    struct gs_buffer value = {0};
    struct gs_change decision;
    shown.count = 0;
    for (uint32_t i = 0; i < change->delta.count && shown.count == 0; i++) {
        struct gs_ban ban;
        decision = change->delta.changes[i];
        if (decision.kind == GS_OP_SET && gs_ban_read(change->aggregate_id, decision.value, &ban) == 0) {
            ban.reason.length = 0;
            gs_ban_write(&ban, &value);
            decision.value = gs_slice_make(value.bytes, value.length);
            shown.changes = &decision;
            shown.count = 1;
        }
    }
    gs_delta_write_json(&shown, out);
    gs_buffer_close(&value);
}

/* The members of what an event did to one aggregate. */
static int write_change(const struct gs_event_cursor *cursor, const struct gs_event_change *change, enum ops ops,
                        struct gs_buffer *out) {
    const struct gs_past *past = cursor->past;
    enum gs_correction correction = GS_CORRECTION_NONE;
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    int error = gs_event_cursor_version(cursor, change, &version, &vector);
    if (vector.count > 1) { /* into the order that the event's row has */
        qsort(vector.pairs, vector.count, sizeof *vector.pairs, compare_pairs);
    }
    if (error == 0) {
        gs_json_slice(out, "aggregateType", change->aggregate_type);
        gs_json_slice(out, "aggregateId", change->aggregate_id);
        gs_json_uint(out, "version", version);
        error = write_clock(past, &vector, out);
    }
    const struct gs_slice name = gs_delta_name(&change->delta);
    if (error == 0 && ops != NO_OPS && name.length > 0) {
        gs_json_slice(out, "once", name);
    }
    if (error == 0 && ops != NO_OPS) {
        gs_json_name(out, "ops");
        static const struct gs_delta none;
        bool hidden = cursor->omits_ops;
        for (uint32_t i = 0; i < change->delta.count && !hidden; i++) {
            hidden = gs_past_quotes_erased(past, change->aggregate_type, change->delta.changes[i].value);
        }
        if (!hidden && ops == OPS_WITHOUT_REASON) {
            write_ban_without_reason(change, out);
        } else if (hidden || ops == OWN_OPS) {
            gs_render_event_ops(gs_past_merges(past), cursor->event, hidden ? &none : &change->delta, out);
        } else {
            error = publish(cursor, change, version, &vector, out, &correction);
        }
    }
    if (correction == GS_CORRECTION_OMITTED) {
        gs_json_bool(out, "stateOmitted", true);
    }
    if (error == 0 && ops != NO_OPS && gs_delta_has_attempts(&change->delta)) {
        gs_json_name(out, "attempts");
        gs_attempts_write_json(&change->delta, out);
    }
    if (error == 0 && change->delta.erases) {
        gs_json_bool(out, "erased", true);
    }
    gs_version_vector_close(&vector);
    return error;
}

static bool shows(const struct gs_past_filter *filter, const struct gs_event_change *change) {
    return filter == NULL ||
           ((filter->type.length == 0 || gs_slice_compare(filter->type, change->aggregate_type) == 0) &&
            (filter->id.length == 0 || gs_slice_compare(filter->id, change->aggregate_id) == 0) &&
            filter->covers(filter->context, change->aggregate_type, change->aggregate_id));
}

static bool withholds_data(const struct gs_past_filter *filter, const struct gs_event *event) {
    bool found = false;
    for (uint32_t i = 0; filter != NULL && i < event->change_count && !found; i++) {
        const struct gs_event_change *change = &event->changes[i];
        found = withholds_reason(filter, change) ||
                (!gs_type_is_internal(change->aggregate_type) &&
                 !filter->covers(filter->context, change->aggregate_type, change->aggregate_id));
    }
    return found;
}

struct gs_slice gs_past_filter_detached(const struct gs_past_filter *filter, const struct gs_event *event) {
    return withholds_data(filter, event) ? (struct gs_slice){0} : event->detached;
}

static void write_others(const struct gs_event *event, const struct gs_event_change *only,
                         const struct gs_past_filter *filter, struct gs_buffer *out) {
    gs_json_array(out, "alsoChanged");
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (change != only && shows(filter, change)) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "aggregateType", change->aggregate_type);
            gs_json_slice(out, "aggregateId", change->aggregate_id);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
}

static int write_one(const struct gs_event_cursor *cursor, const struct gs_event_change *only,
                     const struct gs_past_filter *filter, struct gs_buffer *out) {
    int error = write_change(cursor, only, ops_of(cursor, filter, only), out);
    gs_timers_write_changes(&only->delta, out);
    if (error == 0 && cursor->event->change_count > 1) {
        write_others(cursor->event, only, filter, out);
    }
    return error;
}

int gs_event_cursor_write_change(const struct gs_event_cursor *cursor, bool ops, struct gs_buffer *out) {
    GS_ASSERT(cursor->change != NULL);
    return write_change(cursor, cursor->change, ops ? OWN_OPS : NO_OPS, out);
}

static int write_several(const struct gs_event_cursor *cursor, const struct gs_past_filter *filter,
                         struct gs_buffer *out) {
    const struct gs_event *event = cursor->event;
    int error = 0;
    gs_json_array(out, "changes");
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        if (shows(filter, &event->changes[i])) {
            gs_json_object(out, NULL);
            error = write_change(cursor, &event->changes[i], ops_of(cursor, filter, &event->changes[i]), out);
            gs_timers_write_changes(&event->changes[i].delta, out);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    return error;
}

static uint32_t count_shown(const struct gs_event *event, const struct gs_past_filter *filter) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < event->change_count; i++) {
        count += shows(filter, &event->changes[i]) ? 1 : 0;
    }
    return count;
}

static void begin_event(const struct gs_past *past, const gs_origin *origin, uint64_t seq, struct gs_slice event_type,
                        struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_shown_id_write(past, origin, seq, out);
    gs_json_close_text(out);
    gs_json_slice(out, "eventType", event_type);
}

static void write_author(const struct gs_past *past, const gs_origin *origin, const struct gs_event *event,
                         struct gs_buffer *out) {
    struct gs_namer namer = gs_past_namer(past);
    gs_json_open_text(out, "region");
    namer.write(namer.context, origin, out);
    gs_json_close_text(out);
    gs_json_uint(out, "seq", event->seq);
    gs_json_clock(out, "timestamp", event->clock);
    gs_json_slice(out, "actor", event->actor);
}

static void end_event(const char *signature, uint64_t position, struct gs_buffer *out) {
    gs_json_text(out, "signature", signature);
    gs_json_uint(out, "position", position);
    gs_json_end_object(out);
}

int gs_event_row_write(const struct gs_past *past, const struct gs_event_row *row, bool omits_ops,
                       struct gs_buffer *out) {
    gs_origin origin;
    int error = past->reader->methods->origin(past->reader, row->origin, &origin);
    if (error != 0) {
        return error == GS_ENOTFOUND || error == GS_ECORRUPT ? gs_index_note_damage(past->reader) : error;
    }
    begin_event(past, &origin, row->seq, row->event_type, out);
    gs_json_slice(out, "aggregateType", row->type);
    gs_json_slice(out, "aggregateId", row->id);
    gs_json_uint(out, "version", row->entry.version);
    error = write_clock(past, &row->vector, out);
    gs_json_raw(out, "ops", omits_ops ? gs_slice_make("[]", 2) : row->ops);
    write_author(past, &origin, &(struct gs_event){.seq = row->seq, .clock = row->entry.clock, .actor = row->actor},
                 out);
    gs_json_raw(out, "data", row->data.length > 0 ? row->data : gs_slice_make("{}", 2));
    if (row->metadata.length > 0) {
        gs_json_raw(out, "metadata", row->metadata);
    }
    const char *signature = gs_past_origin(past, &origin) != NULL ? "valid" : "unknown_key";
    if (error == 0) {
        end_event(signature, row->entry.position, out);
    }
    return error;
}

int gs_event_cursor_write(const struct gs_event_cursor *cursor, const struct gs_past_filter *filter,
                          struct gs_buffer *out, bool *ret_shown) {
    GS_ASSERT(cursor->event != NULL);
    const struct gs_past *past = cursor->past;
    struct gs_past_record *record = cursor->record;
    const struct gs_event *event = cursor->event;
    const bool is_shown = cursor->change != NULL || count_shown(event, filter) > 0;
    if (ret_shown != NULL) {
        *ret_shown = is_shown;
    }
    if (!is_shown) {
        return 0;
    }
    begin_event(past, &record->head.origin, event->seq, event->event_type, out);
    const struct gs_event_change *only = event->change_count == 1 ? event->changes : cursor->change;
    int error = only != NULL ? write_one(cursor, only, filter, out) : write_several(cursor, filter, out);
    if (error != 0) {
        return error;
    }
    write_author(past, &record->head.origin, event, out);
    if (withholds_data(filter, event)) {
        gs_render_event_data(&(struct gs_event){0}, out);
        gs_json_bool(out, "dataWithheld", true);
    } else {
        gs_render_event_data(event, out);
    }
    end_event(signature_status(past, record), record->position, out);
    return 0;
}
