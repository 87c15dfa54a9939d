#include "node/store/index/published_ops.h"

#include "node/base/assertion.h"
#include "node/model/commands/write.h"
#include "node/model/deletion.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"

#include <globalstate/amounts.h>
#include <globalstate/expiry.h>

#include <sodium.h>
#include <string.h>

enum {
    SKIPPED_MAX = 64, /* the most events without data that a search for an announcement passes */
    EARLIER_MAX = 64  /* the most batches that a search for a dependency reads */
};

struct inquiry {
    const struct gs_published_change *of;
    struct gs_aggregate_log log;
    struct gs_vector unseen;    /* the other origins' last events in the aggregate that the writer may have lacked */
    struct gs_aggregate *state; /* owned; as the last rebuild has left it */
    enum gs_correction correction;
};

static bool deletes_all(const struct gs_delta *delta) {
    return delta->count > 0 && delta->changes[delta->count - 1].kind == GS_OP_UNSET &&
           delta->changes[delta->count - 1].path.depth == 0;
}

static bool is_reported(const struct gs_aggregate *state, struct gs_expiry *ret_expiry) {
    return gs_aggregate_expiry(state, ret_expiry) && ret_expiry->is_reported;
}

/* A copy keeps an aggregate whose expiry is announced but not reported. */
static bool is_in_copy(const struct gs_aggregate *state) {
    return gs_aggregate_has_data(state) && !is_reported(state, &(struct gs_expiry){0});
}

static uint64_t make_key(const struct inquiry *inquiry, uint64_t seq, const struct gs_slice *parts, size_t count) {
    uint64_t keys[2] = {seq, inquiry->log.reader->generation};
    uint64_t key = 0;
    for (size_t i = 0; i < count; i++) {
        crypto_shorthash((uint8_t *)&key, parts[i].bytes, parts[i].length, (const uint8_t *)keys);
        keys[0] = key;
    }
    return key;
}

static uint64_t find_dependency(const struct gs_batch_head *head, const gs_origin *origin) {
    for (uint32_t i = 0; i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        if (gs_origin_equal(&dep.origin, origin)) {
            return dep.seq;
        }
    }
    return 0;
}

/* A batch names only the dependencies that have changed, so this looks back through its writer's batches. It returns
 * false if it cannot show that the writer had the event. A failed read then only costs a rebuild. */
static bool had_seen(const struct inquiry *inquiry, const struct gs_batch_head *head, const struct gs_head *event) {
    struct gs_history_reader *reader = inquiry->log.reader;
    const struct gs_slice pair[] = {{head->origin.bytes, GS_ORIGIN_SIZE}, {event->origin.bytes, GS_ORIGIN_SIZE}};
    const uint64_t key = make_key(inquiry, 0, pair, 2);
    struct gs_publishing_view *view = &reader->publishing->views[key % GS_PUBLISHING_VIEWS];
    if (view->key != key || view->seq > head->first_seq) {
        *view = (struct gs_publishing_view){.key = key};
    }
    uint64_t seen = find_dependency(head, &event->origin);
    if (seen == 0 && view->seen >= event->seq) {
        return true;
    }
    struct gs_buffer bytes = {0};
    struct gs_batch_head earlier = *head;
    for (int i = 0; seen == 0 && i < EARLIER_MAX && earlier.first_seq > 1 && earlier.first_seq > view->seq; i++) {
        struct gs_record record;
        const uint64_t seq = earlier.first_seq - 1;
        bytes.length = 0;
        if (reader->methods->origin_record(reader, &head->origin, seq, &bytes, NULL) != 0 ||
            gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record) != 0 ||
            gs_batch_read_head(record.batch.bytes, record.batch.length, &earlier) != 0 || earlier.first_seq > seq) {
            break;
        }
        seen = find_dependency(&earlier, &event->origin);
    }
    gs_buffer_close(&bytes);
    view->seq = head->first_seq;
    view->seen = seen > 0 ? seen : view->seen;
    return view->seen >= event->seq;
}

/* The result can include events that the batch's writer had. */
static int find_unseen(struct inquiry *inquiry, const struct gs_batch_head *head) {
    const struct gs_published_change *of = inquiry->of;
    const struct gs_version_vector *all = of->vector;
    int error = 0;
    inquiry->unseen.count = 0;
    for (uint32_t i = 0; error == 0 && all->count > 1 && i < all->count; i++) {
        struct gs_head last = {.seq = all->pairs[i].seq};
        if (of->origins != NULL) {
            last.origin = of->origins[all->pairs[i].origin - 1];
        } else {
            error = of->reader->methods->origin(of->reader, all->pairs[i].origin, &last.origin);
        }
        const bool is_seen =
            error != 0 || gs_origin_equal(&last.origin, &head->origin) || had_seen(inquiry, head, &last);
        error = is_seen ? error : gs_vector_set(&inquiry->unseen, &last);
    }
    return error;
}

static struct gs_publishing_fact *find_fact(const struct inquiry *inquiry, const struct gs_head *last,
                                            uint64_t *ret_key) {
    const struct gs_aggregate_log *log = &inquiry->log;
    const struct gs_slice parts[] = {{last->origin.bytes, GS_ORIGIN_SIZE}, log->type, log->id};
    *ret_key = make_key(inquiry, last->seq, parts, 3);
    return &log->reader->publishing->facts[*ret_key % GS_PUBLISHING_FACTS];
}

static void remember(const struct inquiry *inquiry, const struct gs_head *last, uint64_t version, gs_hlc clock) {
    uint64_t key = 0;
    struct gs_publishing_fact *fact = find_fact(inquiry, last, &key);
    *fact = (struct gs_publishing_fact){.key = key, .version = version, .clock = clock};
}

static int rebuild(struct inquiry *inquiry, uint64_t version) {
    gs_aggregate_free(inquiry->state);
    inquiry->state = NULL;
    return gs_aggregate_log_rebuild(&inquiry->log, version, &inquiry->state);
}

/* An event has its plain effect if its writer had all earlier ones. `inquiry->unseen` must be that of its batch. */
static int check_survival(struct inquiry *inquiry, uint64_t version, bool *ret_survives) {
    const int error = inquiry->unseen.count > 0 ? rebuild(inquiry, version) : 0;
    *ret_survives = error == 0 && inquiry->unseen.count > 0 && is_in_copy(inquiry->state);
    return error;
}

/* Finds the announcement after which no data has been written. The result is 0 if there is none. */
static int find_announcement(struct inquiry *inquiry, uint64_t *ret_version) {
    struct gs_aggregate_log *log = &inquiry->log;
    const uint64_t newest = inquiry->of->version - 1;
    *ret_version = 0;
    for (uint64_t version = newest; version > 0 && newest - version < SKIPPED_MAX; version--) {
        const int error = gs_aggregate_log_seek(log, version);
        if (error != 0 || gs_event_type_has(log->event->event_type, GS_EVENTS_WRITE_DATA)) {
            return error == GS_ENOTFOUND ? 0 : error;
        }
        if (gs_event_reports_announcement(log->event)) {
            *ret_version = version;
            return find_unseen(inquiry, log->head);
        }
    }
    return 0;
}

/* The copy is empty already if no data has been written since an announcement that was in effect. */
static int correct_silent_deletion(struct inquiry *inquiry) {
    const struct gs_published_change *of = inquiry->of;
    uint64_t announcement = 0;
    bool has_copy = true;
    int error = find_announcement(inquiry, &announcement);
    if (error == 0 && announcement > 0) {
        if (inquiry->unseen.count == 0) {
            return 0;
        }
        error = check_survival(inquiry, announcement, &has_copy);
    }
    if (error == 0 && announcement == of->version - 1 && announcement > 0) {
        gs_aggregate_apply(inquiry->state, &of->change->delta);
    } else if (error == 0 || error == GS_ENOTFOUND) {
        has_copy = has_copy || error != 0;
        error = rebuild(inquiry, of->version);
    }
    inquiry->correction = error == 0 && is_in_copy(inquiry->state) ? GS_CORRECTION_STATE
                          : has_copy                               ? GS_CORRECTION_UNSET
                                                                   : GS_CORRECTION_NONE;
    return error;
}

/* Returns 1 if the event may lift an announcement of that origin. No region accepts a write with an effect while its
 * announcement is in effect. */
static int may_lift(struct inquiry *inquiry, const struct gs_head *last) {
    uint64_t key = 0;
    const struct gs_publishing_fact *fact = find_fact(inquiry, last, &key);
    if (fact->key == key && fact->version < inquiry->of->version && inquiry->of->event->clock < fact->clock) {
        return 0;
    }
    const int error = gs_aggregate_log_find(&inquiry->log, &last->origin, last->seq);
    if (error == 0 && inquiry->log.delta->count > 0 &&
        gs_event_type_has(inquiry->log.event->event_type, GS_EVENTS_PLAY)) {
        remember(inquiry, last, 0, UINT64_MAX);
        return 0;
    }
    return error == 0 || error == GS_ENOTFOUND ? 1 : error;
}

/* Only a rollback, or a creation after a deletion, lifts an announcement that its writer had. */
static int correct_renewal(struct inquiry *inquiry) {
    const struct gs_published_change *of = inquiry->of;
    int result = gs_slice_is(of->event->event_type, GS_ROLLBACK_EVENT_TYPE);
    for (uint32_t i = 0; result == 0 && inquiry->unseen.count > 0 && i < of->change->delta.count; i++) {
        result = gs_change_marks_deletion(&of->change->delta.changes[i]);
    }
    for (uint32_t i = 0; result == 0 && i < inquiry->unseen.count; i++) {
        result = may_lift(inquiry, &inquiry->unseen.heads[i]);
    }
    if (result <= 0) {
        return result;
    }
    struct gs_expiry expiry;
    int error = rebuild(inquiry, of->version - 1);
    if (error != 0) {
        return error;
    }
    const bool was_reported = is_reported(inquiry->state, &expiry);
    gs_aggregate_apply(inquiry->state, &of->change->delta);
    inquiry->correction = was_reported && is_in_copy(inquiry->state) ? GS_CORRECTION_STATE : GS_CORRECTION_NONE;
    const gs_hlc winning = is_reported(inquiry->state, &expiry) ? expiry.clock : UINT64_MAX;
    for (uint32_t i = 0; i < inquiry->unseen.count; i++) {
        remember(inquiry, &inquiry->unseen.heads[i], of->version, winning);
    }
    return 0;
}

static int find_correction(struct inquiry *inquiry) {
    const struct gs_published_change *of = inquiry->of;
    const struct gs_delta *delta = &of->change->delta;
    if (gs_event_type_has(of->event->event_type, GS_EVENTS_SILENT)) {
        return deletes_all(delta) ? correct_silent_deletion(inquiry) : 0;
    }
    if (gs_slice_is(of->event->event_type, GS_EXPIRED_EVENT_TYPE)) {
        const bool announces = gs_event_announces_expiry(of->event);
        bool survives = false;
        int error = announces || deletes_all(delta) ? find_unseen(inquiry, of->head) : 0;
        error = error != 0 ? error : check_survival(inquiry, of->version, &survives);
        inquiry->correction = !survives ? GS_CORRECTION_NONE : announces ? GS_CORRECTION_VOID : GS_CORRECTION_STATE;
        return error;
    }
    if (!gs_delta_changes_expiry(delta) || gs_event_type_has(of->event->event_type, GS_EVENTS_EXPIRE)) {
        return 0;
    }
    const int error = find_unseen(inquiry, of->head);
    return error != 0 ? error : correct_renewal(inquiry);
}

/* Adds a `set` of the aggregate to the array that begins at `start`, or an `unset` if `state` is NULL. */
static void append_op(struct gs_buffer *out, size_t start, const struct gs_buffer *state) {
    out->length -= out->failed == 0 ? 1 : 0;
    gs_buffer_text(out, out->length > start + 1 ? "," : "");
    gs_buffer_text(out, state != NULL ? "{\"op\":\"set\",\"path\":\"\",\"value\":" : "{\"op\":\"unset\",\"path\":\"\"");
    if (state != NULL) {
        gs_buffer_append(out, state->bytes, state->length);
    }
    gs_buffer_text(out, "}]");
}

static int write_ops(struct inquiry *inquiry, struct gs_buffer *out) {
    static const struct gs_delta none;
    const struct gs_published_change *of = inquiry->of;
    const size_t start = out->length;
    struct gs_buffer state = {0};
    const bool is_empty =
        inquiry->correction == GS_CORRECTION_VOID || gs_slice_is(of->event->event_type, GS_EXPIRY_ANNOUNCED_EVENT_TYPE);
    struct gs_arena arena = {0};
    struct gs_delta shown = is_empty ? none : of->change->delta;
    if (of->shows_amounts) {
        gs_delta_show_amounts(&shown, &arena);
    }
    gs_render_event_ops(of->merges, of->event, &shown, out);
    gs_arena_close(&arena);
    const bool spends = out->length > start + strlen("[]") && deletes_all(&of->change->delta) &&
                        gs_event_type_has(of->event->event_type, GS_EVENTS_SILENT);
    if (inquiry->correction == GS_CORRECTION_STATE) {
        gs_aggregate_write_json(inquiry->state, &state);
    }
    if (state.length > GS_PUBLISHED_STATE_BYTES_MAX) {
        inquiry->correction = GS_CORRECTION_OMITTED;
    } else if (inquiry->correction == GS_CORRECTION_STATE) {
        append_op(out, start, &state);
    } else if (inquiry->correction == GS_CORRECTION_UNSET || spends) { /* an increment creates a counter in a copy */
        append_op(out, start, NULL);
    }
    gs_buffer_close(&state);
    return out->failed;
}

int gs_published_ops_write(const struct gs_published_change *change, struct gs_buffer *out,
                           enum gs_correction *ret_correction) {
    GS_ASSERT(change->reader->publishing != NULL);
    struct inquiry inquiry = {.of = change,
                              .log = {.reader = change->reader,
                                      .records = &change->reader->publishing->records,
                                      .type = change->change->aggregate_type,
                                      .id = change->change->aggregate_id,
                                      .newest = change->unindexed}};
    int error = change->version > 1 ? find_correction(&inquiry) : 0;
    inquiry.correction = error == 0 ? inquiry.correction : GS_CORRECTION_NONE;
    error = error == GS_EIO ? error : write_ops(&inquiry, out);
    if (error == 0) {
        *ret_correction = inquiry.correction;
    }
    gs_aggregate_free(inquiry.state);
    gs_vector_close(&inquiry.unseen);
    return error;
}
