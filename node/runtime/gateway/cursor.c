#include "node/runtime/gateway/cursor.h"

#include "node/history/locate.h"
#include "node/model/command.h"
#include "node/runtime/gateway/gateway.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The origin field of an annex entry holds the entry's index, a byte count, and those bytes. */
enum { CHUNK_BYTES = GS_ORIGIN_SIZE - 2, ENTRIES_MAX = 230 /* this many always fit in a token's text */ };

struct gs_cursor_log gs_cursor_log_of(const char *region, const struct gs_origin_name *origins, uint32_t count,
                                      struct gs_gateway *gateway) {
    struct gs_cursor_log log = {.origins = origins,
                                .origin_count = count,
                                .shard = gs_causal_gate_shard(gs_gateway_causal_gate(gateway)),
                                .is_successor = gs_gateway_is_successor(gateway),
                                .gate = gs_gateway_causal_gate(gateway)};
    for (uint32_t i = 0; i < count; i++) {
        if (origins[i].is_latest && strcmp(origins[i].region, region) == 0) {
            memcpy(log.id, origins[i].origin.bytes, sizeof log.id);
        }
    }
    return log;
}

/* Takes the text before the next period. Returns false if there is none. */
static bool take_part(struct gs_slice *rest, struct gs_slice *ret_part) {
    const uint8_t *point = rest->length == 0 ? NULL : memchr(rest->bytes, '.', rest->length);
    size_t length = point == NULL ? rest->length : (size_t)(point - rest->bytes);
    *ret_part = gs_slice_make(rest->bytes, length);
    *rest = point == NULL ? (struct gs_slice){0} : gs_slice_make(point + 1, rest->length - length - 1);
    return length > 0;
}

static bool read_number(struct gs_slice text, uint64_t *ret_number) {
    uint64_t number = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < '0' || text.bytes[i] > '9') {
            return false;
        }
        number = number * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    *ret_number = number;
    return text.length >= 1 && text.length <= 18;
}

static bool read_log(struct gs_slice text, uint8_t ret_log[GS_CURSOR_LOG_SIZE]) {
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < 2 * GS_CURSOR_LOG_SIZE && text.length == 2 * GS_CURSOR_LOG_SIZE; i++) {
        const char *digit = text.bytes[i] == 0 ? NULL : strchr(digits, text.bytes[i]);
        if (digit == NULL) {
            return false;
        }
        ret_log[i / 2] = (uint8_t)(ret_log[i / 2] << 4 | (digit - digits));
    }
    return text.length == 2 * GS_CURSOR_LOG_SIZE;
}

int gs_cursor_add_annex(struct gs_causal_token *token, struct gs_slice annex) {
    if (annex.length > GS_CURSOR_ANNEX_MAX) {
        return GS_ETOOBIG;
    }
    uint32_t chunks = (uint32_t)((annex.length + CHUNK_BYTES - 1) / CHUNK_BYTES);
    uint32_t count = 0;
    for (uint32_t i = 0; i < token->count && count + chunks < ENTRIES_MAX; i++) {
        if (token->heads[i].seq > 0) {
            token->heads[count++] = token->heads[i];
        }
    }
    token->count = count;
    for (size_t at = 0; at < annex.length; at += CHUNK_BYTES) {
        size_t length = annex.length - at < CHUNK_BYTES ? annex.length - at : CHUNK_BYTES;
        gs_origin chunk = {.bytes = {(uint8_t)(at / CHUNK_BYTES), (uint8_t)length}};
        memcpy(chunk.bytes + 2, annex.bytes + at, length);
        gs_causal_token_raise(token, &chunk, 0, 0);
    }
    return 0;
}

static void take_annex(struct gs_cursor *cursor) {
    struct gs_causal_token *token = &cursor->cut;
    uint32_t count = 0;
    cursor->annex_length = 0;
    for (uint32_t i = 0; cursor->has_cut && i < token->count; i++) {
        const uint8_t *chunk = token->heads[i].origin.bytes;
        if (token->heads[i].seq > 0) {
            token->heads[count++] = token->heads[i];
        } else if ((uint32_t)chunk[0] * CHUNK_BYTES == cursor->annex_length && chunk[1] <= CHUNK_BYTES &&
                   cursor->annex_length + chunk[1] <= GS_CURSOR_ANNEX_MAX) {
            memcpy(cursor->annex + cursor->annex_length, chunk + 2, chunk[1]);
            cursor->annex_length += chunk[1];
        }
    }
    token->count = count;
}

bool gs_cursor_parse(struct gs_slice text, struct gs_cursor *ret_cursor) {
    struct gs_slice part;
    uint64_t position = 0;
    uint64_t event = 0;
    if (!take_part(&text, &part) || !read_number(part, &position) || position == 0 || !take_part(&text, &part) ||
        !read_number(part, &event)) {
        return false;
    }
    memset(ret_cursor->log, 0, sizeof ret_cursor->log);
    ret_cursor->has_cut = text.bytes != NULL;
    if (ret_cursor->has_cut && (!take_part(&text, &part) || !read_log(part, ret_cursor->log) ||
                                gs_causal_token_parse(text, &ret_cursor->cut) != 0)) {
        return false;
    }
    take_annex(ret_cursor);
    ret_cursor->is_displaced = false;
    ret_cursor->position = position;
    ret_cursor->event = event;
    return true;
}

bool gs_cursor_is_foreign(struct gs_slice text, const struct gs_causal_gate *gate) {
    struct gs_slice part;
    for (int i = 0; i < 3; i++) { /* POSITION, EVENT and LOG */
        (void)take_part(&text, &part);
    }
    return gs_causal_token_is_foreign(text, gate);
}

void gs_cursor_write(uint64_t position, uint64_t event, const struct gs_cursor_log *log, struct gs_slice token,
                     struct gs_buffer *out) {
    gs_buffer_number(out, position);
    gs_buffer_byte(out, '.');
    gs_buffer_number(out, event);
    if (token.length > 0) {
        gs_buffer_byte(out, '.');
        gs_buffer_hex(out, log->id, sizeof log->id);
        gs_buffer_byte(out, '.');
        gs_causal_token_write_mark(log->shard, log->is_successor, out);
        gs_buffer_append(out, token.bytes, token.length);
    }
}

bool gs_cursor_is_of(const struct gs_cursor *cursor, const struct gs_cursor_log *log) {
    return !cursor->has_cut || (!cursor->is_displaced && memcmp(cursor->log, log->id, sizeof log->id) == 0);
}

uint64_t gs_causal_token_seq(const struct gs_causal_token *token, const gs_origin *origin) {
    for (uint32_t i = 0; i < token->count; i++) {
        if (gs_origin_equal(&token->heads[i].origin, origin)) {
            return token->heads[i].seq;
        }
    }
    return 0;
}

void gs_causal_token_raise(struct gs_causal_token *token, const gs_origin *origin, uint64_t seq, uint32_t prefix) {
    uint32_t at = 0;
    while (at < token->count && gs_origin_compare(&token->heads[at].origin, origin) < 0) {
        at++;
    }
    if (at < token->count && gs_origin_equal(&token->heads[at].origin, origin)) {
        token->heads[at].prefix = token->heads[at].seq < seq ? prefix : token->heads[at].prefix;
        token->heads[at].seq = token->heads[at].seq < seq ? seq : token->heads[at].seq;
    } else if (token->count < GS_CAUSAL_ORIGINS_MAX) {
        memmove(&token->heads[at + 1], &token->heads[at], (token->count - at) * sizeof token->heads[0]);
        token->heads[at].origin = *origin;
        token->heads[at].seq = seq;
        token->heads[at].prefix = prefix;
        token->count++;
    }
}

void gs_causal_token_text(const struct gs_causal_token *token, char ret_text[GS_CAUSAL_TOKEN_MAX + 1]) {
    struct gs_causal_head heads[GS_CAUSAL_ORIGINS_MAX];
    for (uint32_t i = 0; i < token->count; i++) {
        heads[i].origin = token->heads[i].origin;
        heads[i].seq = token->heads[i].seq;
        heads[i].prefix = token->heads[i].prefix;
    }
    gs_causal_token_write(heads, token->count, true, ret_text);
}

/* Moves the position to the origin's event after `seq`, if that event comes earlier. */
static int find_earlier(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, uint64_t *position,
                        uint64_t *event) {
    struct gs_located found = {0};
    int error = gs_locate_event(reader, origin, seq + 1, &found);
    if (error == 0 && found.position < *position) {
        *position = found.position;
        *event = seq + 1 > found.head.first_seq ? seq + 1 - found.head.first_seq : 0;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* GS_EGONE unless the origin's events after `seq` all lie after the record at `floor`. */
static int check_floor(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, uint64_t floor) {
    struct gs_located found = {0};
    int error = gs_locate_event(reader, origin, seq + 1, &found);
    bool gone = error == GS_ENOTFOUND || (error == 0 && (found.position <= floor || found.head.first_seq > seq + 1));
    return gone ? GS_EGONE : error;
}

static int find_by_cut(const struct gs_cursor *cursor, const struct gs_cursor_log *log, const struct gs_base *base,
                       uint64_t floor, struct gs_history_reader *reader, uint64_t *position, uint64_t *event) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && floor > 0 && i < base->heads.count; i++) {
        const gs_origin *origin = &base->heads.heads[i].origin;
        uint64_t seq = gs_causal_token_seq(&cursor->cut, origin);
        if (seq < base->heads.heads[i].seq) {
            error = floor < base->position ? check_floor(reader, origin, seq, floor) : GS_EGONE;
        }
    }
    for (uint32_t i = 0; error == 0 && i < log->origin_count; i++) {
        const gs_origin *origin = &log->origins[i].origin;
        error = find_earlier(reader, origin, gs_causal_token_seq(&cursor->cut, origin), position, event);
    }
    return error;
}

static bool covers_decision(const struct gs_causal_token *cut, const struct gs_origin_name *forked,
                            struct gs_history_reader *reader) {
    struct gs_located found = {0};
    const uint64_t seq = gs_causal_token_seq(cut, &forked->decided_by);
    const int error = seq > 0 ? gs_locate_event(reader, &forked->decided_by, seq, &found) : 0;
    return error == GS_ENOTFOUND || found.head.clock_last >= forked->decided_at; /* retention removes only old events */
}

bool gs_cursor_rewind(struct gs_cursor *cursor, const struct gs_cursor_log *log, struct gs_history_reader *reader) {
    struct gs_causal_token *cut = &cursor->cut;
    const enum gs_translation translation =
        cursor->has_cut && log->gate != NULL ? gs_causal_gate_translate(log->gate, cut) : GS_TRANSLATION_NONE;
    bool has_moved = translation == GS_TRANSLATION_REPEATS;
    if (translation != GS_TRANSLATION_NONE) {              /* the position is one of a log that has been cut */
        has_moved = has_moved || cursor->annex_length > 0; /* the annex may name the originals */
        cursor->log[0] = (uint8_t)~log->id[0];
    }
    for (uint32_t i = 0; !gs_cursor_is_of(cursor, log) && i < log->origin_count; i++) {
        const struct gs_origin_name *name = &log->origins[i];
        for (uint32_t j = 0; name->decided_at != 0 && j < cut->count; j++) {
            if (gs_origin_equal(&cut->heads[j].origin, &name->origin) && cut->heads[j].seq > name->shared_seq &&
                !covers_decision(cut, name, reader)) {
                cut->heads[j].seq = name->shared_seq;
                cut->heads[j].prefix = 0;
                has_moved = true;
            }
        }
    }
    return has_moved;
}

int gs_cursor_check_event(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, uint32_t prefix,
                          struct gs_located *found) {
    found->needs_hash = true;
    const int located = gs_locate_event(reader, origin, seq, found);
    if (located == 0 && found->head.first_seq <= seq) {
        return gs_cursor_prefix(&found->head.hash) == prefix ? 0 : GS_EGONE;
    }
    struct gs_base base = {0};
    int error = located == 0 || located == GS_ENOTFOUND ? reader->methods->base(reader, &base) : located;
    const struct gs_head *removed = gs_vector_find(&base.heads, origin);
    error = error == 0 && located != 0 && (removed == NULL || removed->seq < seq) ? GS_EINVAL : error;
    error = removed != NULL && removed->seq == seq && gs_cursor_prefix(&removed->hash) != prefix ? GS_EGONE : error;
    gs_base_close(&base);
    found->position = 0;
    return error == GS_ECORRUPT ? 0 : error;
}

/* If all covered events precede the position, they are the only ones there, since the issuer had as many records. */
int gs_cursor_check(struct gs_cursor *cursor, struct gs_history_reader *reader) {
    int error = 0;
    cursor->is_displaced = false;
    for (uint32_t i = 0; error == 0 && cursor->has_cut && i < cursor->cut.count; i++) {
        const uint64_t seq = cursor->cut.heads[i].seq;
        const uint32_t prefix = cursor->cut.heads[i].prefix;
        struct gs_located found = {0};
        error = prefix != 0 ? gs_cursor_check_event(reader, &cursor->cut.heads[i].origin, seq, prefix, &found) : 0;
        const bool is_split = cursor->event > 0 && found.position > 0 && seq < gs_batch_last_seq(&found.head);
        cursor->is_displaced |=
            error != 0 || (found.position == cursor->position ? seq - found.head.first_seq >= cursor->event
                                                              : found.position > cursor->position || is_split);
    }
    return error;
}

int gs_cursor_find(const struct gs_cursor *cursor, const struct gs_cursor_log *log, struct gs_history_reader *reader,
                   uint64_t *ret_position, uint64_t *ret_event) {
    return gs_cursor_find_above(cursor, log, reader, UINT64_MAX, ret_position, ret_event);
}

int gs_cursor_find_above(const struct gs_cursor *cursor, const struct gs_cursor_log *log,
                         struct gs_history_reader *reader, uint64_t floor, uint64_t *ret_position,
                         uint64_t *ret_event) {
    uint64_t last = 0;
    uint64_t indexed = 0;
    struct gs_base base = {0};
    int error = reader->methods->extent(reader, &last, &indexed);
    error = error == 0 ? reader->methods->base(reader, &base) : error;
    uint64_t position = last + 1;
    uint64_t event = 0;
    floor = floor < base.position ? floor : base.position;
    if (error == 0 && gs_cursor_is_of(cursor, log)) {
        error = cursor->position <= floor ? GS_EGONE : cursor->position > last + 1 ? GS_EINVAL : 0;
        position = cursor->position;
        event = cursor->event;
    } else if (error == 0) {
        error = find_by_cut(cursor, log, &base, floor, reader, &position, &event);
    }
    gs_base_close(&base);
    if (error == 0) {
        *ret_position = position;
        *ret_event = event;
    }
    return error;
}
