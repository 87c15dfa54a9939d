#include "node/service/subscriptions/reach.h"

#include "node/history/locate.h"
#include "node/history/past.h"
#include "node/model/command.h"
#include "node/service/subscriptions/settings.h"

#include <stdlib.h>
#include <string.h>

void gs_reach_close(struct gs_reach *reach) {
    free(reach->heads);
    *reach = (struct gs_reach){0};
}

/* Returns the origin's index, or its insertion point. */
static uint32_t find(const struct gs_reach *reach, const gs_origin *origin) {
    uint32_t at = 0;
    while (at < reach->count && gs_origin_compare(&reach->heads[at].origin, origin) < 0) {
        at++;
    }
    return at;
}

uint64_t gs_reach_seq(const struct gs_reach *reach, const gs_origin *origin) {
    uint32_t at = find(reach, origin);
    return at < reach->count && gs_origin_equal(&reach->heads[at].origin, origin) ? reach->heads[at].seq : 0;
}

bool gs_reach_has(const struct gs_reach *reach, const gs_origin *origin, uint64_t seq) {
    return seq <= gs_reach_seq(reach, origin);
}

void gs_reach_pass(struct gs_reach *reach, const gs_origin *origin, uint64_t seq) {
    uint32_t at = find(reach, origin);
    if (at < reach->count && gs_origin_equal(&reach->heads[at].origin, origin)) {
        reach->heads[at].prefix = seq > reach->heads[at].seq ? 0 : reach->heads[at].prefix;
        reach->heads[at].seq = seq > reach->heads[at].seq ? seq : reach->heads[at].seq;
        return;
    }
    gs_array_grow(NULL, &reach->heads, reach->count, &reach->capacity, 8, sizeof *reach->heads);
    memmove(reach->heads + at + 1, reach->heads + at, (reach->count - at) * sizeof *reach->heads);
    reach->heads[at] = (struct gs_causal_head){.origin = *origin, .seq = seq};
    reach->count++;
}

bool gs_reach_is_cursor(struct gs_slice text) {
    struct gs_cursor *cursor = malloc(sizeof *cursor);
    bool is = text.length > 0 && gs_cursor_parse(text, cursor);
    free(cursor);
    return is;
}

void gs_reach_write(const struct gs_reach *reach, const struct gs_cursor_log *log, struct gs_buffer *out) {
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    gs_causal_token_write(reach->heads, reach->count, true, token);
    gs_cursor_write(reach->position, reach->event, log, gs_slice_make(token, strlen(token)), out);
}

/* Searches for a retained record after the position `floor` that the origin wrote no later than its event `seq`. */
static int follows_floor(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, uint64_t floor,
                         bool *ret_follows) {
    int error = 0;
    *ret_follows = floor == 0;
    for (uint64_t low = 1, high = seq; (error == 0 || error == GS_ENOTFOUND) && !*ret_follows && low <= high;) {
        const uint64_t middle = low + (high - low) / 2;
        struct gs_located found = {0};
        error = gs_locate_event(reader, origin, middle, &found);
        const bool is_earlier = error == 0 && found.head.first_seq <= seq;
        *ret_follows = is_earlier && found.position > floor;
        low = is_earlier ? middle + 1 : low;
        high = is_earlier ? high : middle - 1;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Skips an origin's removed events up to its next retained record, and lowers `*next` to that record if necessary.
 * Only those up to the position `floor` can have matched. */
static int skip_origin(struct gs_reach *reach, const struct gs_head *head, struct gs_history_reader *reader,
                       uint64_t floor, uint64_t *next) {
    int error = 0;
    for (uint64_t seq = gs_reach_seq(reach, &head->origin); error == 0 && seq < head->seq;) {
        struct gs_located found = {.position = UINT64_MAX, .head.first_seq = head->seq + 1};
        error = gs_locate_event(reader, &head->origin, seq + 1, &found);
        if (error != 0 && error != GS_ENOTFOUND) {
            return error;
        }
        const uint64_t position = found.position;
        const uint64_t first = found.head.first_seq;
        uint64_t passed = position <= reach->position ? gs_batch_last_seq(&found.head) : first > seq ? first - 1 : seq;
        bool is_harmless = position < reach->position || passed == seq; /* a cursor may say less than was read */
        error = is_harmless ? 0 : follows_floor(reader, &head->origin, seq, floor, &is_harmless);
        reach->gap += error != 0 || is_harmless ? 0 : passed - seq;
        if (error == 0) {
            gs_reach_pass(reach, &head->origin, passed);
        }
        if (position > reach->position) {
            *next = position < *next ? position : *next;
            break;
        }
        seq = passed;
    }
    return error;
}

int gs_reach_resume(struct gs_reach *reach, const gs_origin *origin, uint64_t seq, struct gs_history_reader *reader) {
    const uint64_t passed = gs_reach_seq(reach, origin);
    if (seq >= passed) {
        if (seq > passed) {
            gs_reach_pass(reach, origin, seq);
        }
        return 0;
    }
    struct gs_located found = {0};
    const int error = gs_locate_event(reader, origin, seq + 1, &found);
    if (error != 0 && error != GS_ENOTFOUND) {
        return error;
    }
    const uint64_t position = error == 0 && found.head.first_seq <= seq + 1 ? found.position : 1;
    reach->heads[find(reach, origin)] = (struct gs_causal_head){.origin = *origin, .seq = seq};
    reach->event = position <= reach->position ? 0 : reach->event;
    reach->position = position < reach->position ? position : reach->position;
    return 0;
}

int gs_reach_check(struct gs_reach *reach, const struct gs_past *past, uint64_t last) {
    int result = 0;
    for (uint32_t i = 0; reach->checked != last && i < reach->count; i++) {
        const struct gs_causal_head head = reach->heads[i];
        const struct gs_origin_name *name = gs_past_origin(past, &head.origin);
        const bool is_forked = name != NULL && name->decided_at != 0 && name->shared_seq < head.seq;
        struct gs_located at = {0};
        int error = head.prefix > 0 ? gs_cursor_check_event(past->reader, &head.origin, head.seq, head.prefix, &at) : 0;
        if (error == GS_EGONE || (error == GS_EINVAL && is_forked)) {
            result = is_forked ? result : GS_EGONE;
            error = gs_reach_resume(reach, &head.origin, is_forked ? name->shared_seq : 0, past->reader);
        }
        if (error != 0 && error != GS_EINVAL) {
            return error;
        }
        reach->heads[i].prefix = error == 0 ? 0 : head.prefix;
    }
    reach->checked = last;
    return result;
}

int gs_reach_skip_removed(struct gs_reach *reach, const struct gs_queue_settings *settings,
                          const struct gs_past *past) {
    struct gs_base base = {0};
    int error = past->reader->methods->base(past->reader, &base);
    error = error == 0 && reach->position > base.position ? GS_ECORRUPT : error;
    uint64_t next = base.position + 1;
    const uint64_t floor = gs_locate_floor(&base, settings->types, settings->type_count);
    const struct gs_slice here = gs_slice_make(past->region, strlen(past->region));
    for (uint32_t i = 0; i < base.heads.count && error == 0; i++) {
        const struct gs_origin_name *name = gs_past_origin(past, &base.heads.heads[i].origin);
        const bool may_match =
            floor >= reach->position && (name == NULL || gs_queue_settings_deliver(settings, here, name->region));
        error = skip_origin(reach, &base.heads.heads[i], past->reader, may_match ? floor : 0, &next);
    }
    if (error == 0) {
        reach->position = next;
        reach->event = 0;
    }
    gs_base_close(&base);
    return error;
}

/* Determines whether the origin's event `seq` precedes the read position. */
static int lies_before(const struct gs_reach *reach, struct gs_history_reader *reader, const gs_origin *origin,
                       uint64_t seq, bool *ret_before) {
    struct gs_located found = {0};
    int error = gs_locate_event(reader, origin, seq, &found);
    const uint64_t first = found.head.first_seq;
    *ret_before = error == 0 && (found.position < reach->position ||
                                 (found.position == reach->position && (seq < first || seq - first < reach->event)));
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Looks up each origin's last event before the position, for a cursor without a token. */
static int find_heads(struct gs_reach *reach, const struct gs_cursor_log *log, struct gs_history_reader *reader) {
    int error = 0;
    for (uint32_t i = 0; i < log->origin_count && error == 0; i++) {
        const gs_origin *origin = &log->origins[i].origin;
        bool before = true;
        uint64_t low = 0;
        uint64_t high = 1;
        while (error == 0 && (error = lies_before(reach, reader, origin, high, &before)) == 0 && before) {
            low = high;
            high *= 2;
        }
        while (error == 0 && low + 1 < high) {
            uint64_t middle = low + (high - low) / 2;
            error = lies_before(reach, reader, origin, middle, &before);
            low = before ? middle : low;
            high = before ? high : middle;
        }
        if (error == 0 && low > 0) {
            gs_reach_pass(reach, origin, low);
        }
    }
    return error;
}

static int move_to_cursor(struct gs_reach *reach, struct gs_cursor *cursor, const struct gs_cursor_log *log,
                          struct gs_history_reader *reader) {
    (void)gs_cursor_rewind(cursor, log, reader);
    (void)gs_cursor_check(cursor, reader); /* after a failure, the cursor counts as foreign; gs_reach_check follows */
    int error = gs_cursor_find(cursor, log, reader, &reach->position, &reach->event);
    if (error != 0 && error != GS_EGONE) {
        return error;
    }
    /* the retained events after the cursor are still delivered */
    if (error == GS_EGONE && gs_cursor_is_of(cursor, log)) {
        reach->position = cursor->position;
        reach->event = cursor->event;
    }
    error = 0;
    for (uint32_t i = 0; cursor->has_cut && i < cursor->cut.count; i++) {
        gs_reach_pass(reach, &cursor->cut.heads[i].origin, cursor->cut.heads[i].seq);
        reach->heads[i].prefix = cursor->cut.heads[i].prefix; /* both have the same order */
    }
    return cursor->has_cut ? error : find_heads(reach, log, reader);
}

int gs_reach_move(struct gs_reach *reach, struct gs_slice to, const struct gs_cursor_log *log,
                  struct gs_history_reader *reader) {
    struct gs_reach moved = {.position = 1};
    struct gs_cursor *cursor = malloc(sizeof *cursor);
    uint64_t last = 0;
    uint64_t indexed = 0;
    struct gs_base base = {0};
    int error = reader->methods->extent(reader, &last, &indexed);
    error = error == 0 ? reader->methods->base(reader, &base) : error;
    if (error == 0 && gs_slice_is(to, "now")) {
        moved.position = indexed + 1;
        error = find_heads(&moved, log, reader);
    } else if (error == 0 && gs_slice_is(to, "start")) {
        moved.position = base.position + 1;
    } else if (error == 0) {
        error = gs_cursor_parse(to, cursor) ? move_to_cursor(&moved, cursor, log, reader) : GS_EINVAL;
    }
    for (uint32_t i = 0; moved.position > base.position && i < base.heads.count && error == 0; i++) {
        gs_reach_pass(&moved, &base.heads.heads[i].origin, base.heads.heads[i].seq);
    }
    gs_base_close(&base);
    free(cursor);
    if (error != 0) {
        gs_reach_close(&moved);
        return error;
    }
    gs_reach_close(reach);
    *reach = moved;
    return 0;
}
