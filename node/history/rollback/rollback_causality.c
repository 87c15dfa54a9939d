#include "node/history/rollback/rollback_causality.h"

#include "node/history/locate.h"

enum {
    RECORD_COST = 1024,                   /* in bytes, besides the record's length */
    SEARCH_BYTES_MAX = 256 * 1024 * 1024, /* for all searches of one window */
    BACKWARD_BATCHES = 16,                /* after which a search also tries the other end */
    FORWARD_BATCHES = 256
};

/* No batch with a writer's events after `from`, up to `to`, names the origin. */
struct gap {
    uint64_t from, to;
    uint64_t from_position; /* the batch with the event `from` is before this position */
};

/* What the batches of `writer` say about the events of `origin`. */
struct gs_dependency {
    gs_origin writer, origin;
    struct gap latest, longest;
    uint64_t proven_at; /* from this event on, the writer had applied those of the origin up to `proven` */
    uint64_t proven;
    uint64_t exact_to; /* and no others, up to this event */
};

struct batch {
    uint64_t first, last, position;
    uint64_t listed; /* its dependency on the origin, or 0 */
};

/* Reads the batch with the event `seq`, or else the next one. */
static int read_batch(struct gs_causality *causality, const gs_origin *writer, uint64_t seq, const gs_origin *origin,
                      struct batch *ret_batch) {
    struct gs_located found = {.bytes = &causality->bytes};
    const struct gs_batch_head *head = &found.head;
    const int error = causality->bytes_read < SEARCH_BYTES_MAX
                          ? gs_locate_event(causality->past->reader, writer, seq, &found)
                          : GS_ETOOBIG;
    causality->bytes_read += RECORD_COST + causality->bytes.length;
    *ret_batch = (struct batch){.first = head->first_seq, .last = gs_batch_last_seq(head), .position = found.position};
    for (uint32_t i = 0; error == 0 && i < head->dep_count; i++) {
        struct gs_head listed;
        gs_batch_dep(head, i, &listed);
        ret_batch->listed = gs_origin_equal(&listed.origin, origin) ? listed.seq : ret_batch->listed;
    }
    return error;
}

static void note_listed(struct gs_dependency *known, const struct batch *batch, uint64_t exact_to) {
    known->proven_at = batch->first;
    known->proven = batch->listed;
    known->exact_to = exact_to;
}

/* An origin that has long been silent was last named soon after its event arrived. Returns 1 if a batch there, up to
 * the writer's event `end`, covers the event. */
static int search_forward(struct gs_causality *causality, struct gs_dependency *known, uint64_t end,
                          const struct gs_logged *earlier) {
    struct batch batch = {0};
    uint64_t low = 1;
    int error = 0;
    for (uint64_t high = end; error == 0 && low < high;) {
        const uint64_t middle = low + (high - low) / 2;
        error = read_batch(causality, &known->writer, middle, &known->origin, &batch);
        *(batch.position < earlier->position ? &low : &high) = middle + (batch.position < earlier->position);
    }
    for (int i = 0; error == 0 && i < FORWARD_BATCHES && low <= end; i++, low = batch.last + 1) {
        error = read_batch(causality, &known->writer, low, &known->origin, &batch);
        if (error == 0 && batch.first <= end && batch.listed >= earlier->seq) {
            note_listed(known, &batch, batch.last);
            return 1;
        }
    }
    return error;
}

/* Returns 1 if retention may have removed the records after `position`. */
static int is_truncated(const struct gs_causality *causality, uint64_t position) {
    struct gs_base base = {0};
    const int error = causality->past->reader->methods->base(causality->past->reader, &base);
    const bool is_reached = position <= base.position;
    gs_base_close(&base);
    return error != 0 ? error : is_reached;
}

/* Returns 1 if retention has reached the event, which every region has then applied. */
static int find_position(struct gs_causality *causality, struct gs_logged *event) {
    struct batch batch;
    const int error = read_batch(causality, &event->origin, event->seq, &event->origin, &batch);
    event->position = batch.position;
    if (error != 0 || batch.first > event->seq) {
        return error == 0 || error == GS_ENOTFOUND ? 1 : error;
    }
    return is_truncated(causality, batch.position);
}

static bool contains(const struct gap *gap, uint64_t seq) {
    return seq > gap->from && seq <= gap->to;
}

static int search_backward(struct gs_causality *causality, struct gs_dependency *known, const struct gs_logged *event,
                           struct gs_logged *earlier) {
    uint64_t seq = event->seq;
    uint64_t position = event->position;
    int result = 0;
    for (uint32_t steps = 1; result == 0 && seq > 0 && position > earlier->position; steps++) {
        struct batch batch;
        const struct gap *gap = contains(&known->longest, seq) ? &known->longest : &known->latest;
        if (seq >= known->proven_at && seq <= known->exact_to) {
            known->exact_to = event->seq > known->exact_to ? event->seq : known->exact_to;
            return known->proven >= earlier->seq;
        }
        if (contains(gap, seq)) {
            batch = (struct batch){.first = gap->from + 1, .position = gap->from_position};
        } else if ((result = read_batch(causality, &known->writer, seq, &known->origin, &batch)) != 0) {
            return result;
        }
        if (batch.first > seq) {
            result = is_truncated(causality, earlier->position);
            return result > 0 ? GS_EGONE : result;
        }
        if (batch.listed != 0) {
            note_listed(known, &batch, event->seq);
            return known->proven >= earlier->seq;
        }
        seq = batch.first - 1;
        position = batch.position;
        if (event->seq - seq > known->longest.to - known->longest.from) {
            known->longest = (struct gap){.from = seq, .to = event->seq, .from_position = position};
        }
        result = earlier->position == 0 ? find_position(causality, earlier) : 0;
        result = result == 0 && steps == BACKWARD_BATCHES ? search_forward(causality, known, seq, earlier) : result;
    }
    known->latest = (struct gap){.from = seq, .to = event->seq, .from_position = position};
    return result;
}

int gs_causality_has_seen(struct gs_causality *causality, const struct gs_logged *event, struct gs_logged earlier) {
    const struct gs_past *past = causality->past;
    const struct gs_origin_name *writer = gs_past_origin(past, &event->origin);
    if (gs_origin_equal(&event->origin, &earlier.origin) ||
        (writer != NULL && writer->is_latest && past->region != NULL && strcmp(writer->region, past->region) == 0 &&
         !gs_past_is_copy(past, &event->origin, event->seq))) {
        return 1; /* this node applied events in the order of its log */
    }
    uint32_t i = 0;
    while (i < causality->count && !(gs_origin_equal(&causality->dependencies[i].writer, &event->origin) &&
                                     gs_origin_equal(&causality->dependencies[i].origin, &earlier.origin))) {
        i++;
    }
    if (i == causality->count) {
        gs_array_grow(NULL, &causality->dependencies, i, &causality->capacity, 4, sizeof(struct gs_dependency));
        causality->dependencies[causality->count++] =
            (struct gs_dependency){.writer = event->origin, .origin = earlier.origin};
    }
    struct gs_dependency *known = &causality->dependencies[i];
    const bool is_proven = event->seq >= known->proven_at && earlier.seq <= known->proven;
    const int result = is_proven ? 1 : search_backward(causality, known, event, &earlier);
    const bool is_unknown =
        result == GS_EGONE || result == GS_ETOOBIG || result == GS_ENOTFOUND || result == GS_ECORRUPT;
    causality->has_assumed |= is_unknown;
    return is_unknown ? 1 : result;
}

bool gs_causality_is_exhausted(const struct gs_causality *causality) {
    return causality->bytes_read >= SEARCH_BYTES_MAX;
}

void gs_causality_close(struct gs_causality *causality) {
    gs_memory_free(NULL, causality->dependencies, causality->capacity * sizeof *causality->dependencies);
    gs_buffer_close(&causality->bytes);
    *causality = (struct gs_causality){0};
}
