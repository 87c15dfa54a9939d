#include "node/subscriptions/reach.h"

#include "gossip/batch.h"
#include "node/core/exchange/command.h"

#include <stdlib.h>
#include <string.h>

void gs_reach_close(struct gs_reach *reach) {
    free(reach->heads);
    *reach = (struct gs_reach){0};
}

/* Where the origin is, or belongs. */
static uint32_t find(const struct gs_reach *reach, const gs_origin *origin) {
    uint32_t at = 0;
    while (at < reach->count && gs_origin_compare(&reach->heads[at].origin, origin) < 0) {
        at++;
    }
    return at;
}

static uint64_t seq_of(const struct gs_reach *reach, const gs_origin *origin) {
    uint32_t at = find(reach, origin);
    return at < reach->count && gs_origin_equal(&reach->heads[at].origin, origin) ? reach->heads[at].seq : 0;
}

bool gs_reach_has(const struct gs_reach *reach, const gs_origin *origin, uint64_t seq) {
    return seq <= seq_of(reach, origin);
}

int gs_reach_pass(struct gs_reach *reach, const gs_origin *origin, uint64_t seq) {
    uint32_t at = find(reach, origin);
    if (at < reach->count && gs_origin_equal(&reach->heads[at].origin, origin)) {
        reach->heads[at].seq = seq > reach->heads[at].seq ? seq : reach->heads[at].seq;
        return 0;
    }
    if (gs_array_grow(NULL, &reach->heads, reach->count, &reach->capacity, 8, sizeof *reach->heads) != 0) {
        return GS_ENOMEM;
    }
    memmove(reach->heads + at + 1, reach->heads + at, (reach->count - at) * sizeof *reach->heads);
    reach->heads[at] = (struct gs_causal_head){.origin = *origin, .seq = seq};
    reach->count++;
    return 0;
}

bool gs_reach_is_cursor(struct gs_slice text) {
    struct gs_cursor *cursor = malloc(sizeof *cursor);
    bool is = cursor != NULL && text.length > 0 && gs_cursor_parse(text, cursor);
    free(cursor);
    return is;
}

void gs_reach_write(const struct gs_reach *reach, const struct gs_cursor_log *log, struct gs_buffer *out) {
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    gs_causal_token_write(reach->heads, reach->count, token);
    gs_cursor_write(reach->position, reach->event, log, gs_slice_make(token, strlen(token)), out);
}

int gs_reach_skip_gone(struct gs_reach *reach, struct gs_history_reader *reader) {
    struct gs_base base = {0};
    int error = reader->methods->base(reader, &base);
    if (error == 0 && reach->position <= base.position) {
        for (uint32_t i = 0; i < base.heads.count && error == 0; i++) {
            const gs_origin *origin = &base.heads.heads[i].origin;
            uint64_t seq = seq_of(reach, origin);
            reach->gone += base.heads.heads[i].seq > seq ? base.heads.heads[i].seq - seq : 0;
            error = gs_reach_pass(reach, origin, base.heads.heads[i].seq);
        }
        reach->position = base.position + 1;
        reach->event = 0;
    }
    gs_base_close(&base);
    return error;
}

/* Does event `seq` of the origin lie before the place? */
static int lies_before(const struct gs_reach *reach, struct gs_history_reader *reader, const gs_origin *origin,
                       uint64_t seq, bool *ret_before) {
    struct gs_buffer bytes = {0};
    struct gs_record parts;
    struct gs_batch_head head;
    uint64_t position = 0;
    int error = reader->methods->origin_record(reader, origin, seq, &bytes, &position);
    error = error == 0 ? gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &parts) : error;
    error = error == 0 ? gs_batch_parse_head(parts.batch.bytes, parts.batch.length, &head) : error;
    *ret_before =
        error == 0 && (position < reach->position ||
                       (position == reach->position && (seq < head.first_seq || seq - head.first_seq < reach->event)));
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* A cursor that says no more than a place: what the log holds up to there is looked up, origin by origin. */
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
        error = error == 0 && low > 0 ? gs_reach_pass(reach, origin, low) : error;
    }
    return error;
}

static int move_to_cursor(struct gs_reach *reach, const struct gs_cursor *cursor, const struct gs_cursor_log *log,
                          struct gs_history_reader *reader) {
    int error = gs_cursor_find(cursor, log, reader, &reach->position, &reach->event);
    if (error != 0 && error != GS_EGONE) {
        return error;
    }
    reach->position = error == 0 ? reach->position : 1;
    error = 0;
    for (uint32_t i = 0; cursor->has_cut && i < cursor->cut.count && error == 0; i++) {
        error = gs_reach_pass(reach, &cursor->cut.heads[i].origin, cursor->cut.heads[i].seq);
    }
    return error != 0 || cursor->has_cut ? error : find_heads(reach, log, reader);
}

int gs_reach_move(struct gs_reach *reach, struct gs_slice to, const struct gs_cursor_log *log,
                  struct gs_history_reader *reader) {
    struct gs_reach moved = {.position = 1};
    struct gs_cursor *cursor = malloc(sizeof *cursor);
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = cursor == NULL ? GS_ENOMEM : reader->methods->extent(reader, &last, &indexed);
    if (error == 0 && gs_slice_is(to, "now")) {
        moved.position = indexed + 1;
        error = find_heads(&moved, log, reader);
    } else if (error == 0 && !gs_slice_is(to, "start")) {
        error = gs_cursor_parse(to, cursor) ? move_to_cursor(&moved, cursor, log, reader) : GS_EINVAL;
    }
    /* The beginning is wherever the log begins; of a cursor something may be missing. */
    error = error == 0 ? gs_reach_skip_gone(&moved, reader) : error;
    moved.gone = gs_slice_is(to, "start") ? 0 : moved.gone;
    free(cursor);
    if (error != 0) {
        gs_reach_close(&moved);
        return error;
    }
    gs_reach_close(reach);
    *reach = moved;
    return 0;
}
