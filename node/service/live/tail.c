#include "node/service/live/tail.h"

#include "node/history/locate.h"
#include "node/runtime/gateway/news.h"
#include "node/service/live/cached_reader.h"

#include <stdlib.h>
#include <string.h>

void gs_tail_open(struct gs_tail *tail, struct gs_gateway *gateway, const char *region) {
    *tail = (struct gs_tail){.gateway = gateway, .region = region};
    tail->past.records = &tail->records;
    tail->cursor = (struct gs_event_cursor){.past = &tail->past, .cache = &tail->records};
    tail->reader = gs_cached_reader_new(gs_gateway_history(gateway), gs_news_commits(gs_gateway_news(gateway)));
}

static int load_names(struct gs_tail *tail) {
    struct gs_command *names = gs_command_new(GS_COMMAND_ORIGINS);
    gs_gateway_call(tail->gateway, names);
    if (names->error != 0) {
        int error = names->error;
        gs_command_free(names);
        return error;
    }
    gs_command_free(tail->names);
    tail->names = names;
    tail->past.origins = names->result.origins.names;
    tail->past.origin_count = names->result.origins.count;
    tail->past.shard = names->result.origins.shard;
    tail->past.region = tail->region;
    tail->log = gs_cursor_log_of(tail->region, names->result.origins.names, names->result.origins.count, tail->gateway);
    return 0;
}

static void set_head(struct gs_tail *tail, const gs_origin *origin, uint64_t seq, uint32_t prefix) {
    uint32_t at = 0;
    while (at < tail->head_count && gs_origin_compare(&tail->heads[at].origin, origin) < 0) {
        at++;
    }
    if (at < tail->head_count && gs_origin_equal(&tail->heads[at].origin, origin)) {
        tail->heads[at].seq = seq;
        tail->heads[at].prefix = prefix;
        return;
    }
    gs_array_grow(NULL, &tail->heads, tail->head_count, &tail->head_capacity, 8, sizeof *tail->heads);
    memmove(tail->heads + at + 1, tail->heads + at, (tail->head_count - at) * sizeof *tail->heads);
    tail->heads[at] = (struct gs_causal_head){.origin = *origin, .seq = seq, .prefix = prefix};
    tail->head_count++;
}

int gs_tail_check(const struct gs_tail *tail, int error) {
    if (error == GS_ECORRUPT) {
        gs_history_pool_note_damage(gs_gateway_history(tail->gateway));
    }
    return error;
}

/* Reads a record's hash, even if the record is not indexed yet. */
static int read_hash(const struct gs_tail *tail, uint64_t position, gs_hash *ret_hash) {
    struct gs_located found = {.needs_hash = true};
    int error = gs_locate_record(tail->past.reader, position, &found);
    *ret_hash = found.head.hash;
    return error;
}

/* Starts at the end of the log. `stored` was read before the transaction, so the log has at least those events. */
static int begin(struct gs_tail *tail, const struct gs_causal_token *stored) {
    int error = load_names(tail);
    tail->head_count = 0;
    for (uint32_t i = 0; i < stored->count && error == 0; i++) {
        set_head(tail, &stored->heads[i].origin, stored->heads[i].seq, stored->heads[i].prefix);
    }
    gs_past_records_close(&tail->records);
    tail->hash = (gs_hash){0};
    if (error == 0 && tail->last > tail->base.position) {
        error = read_hash(tail, tail->last, &tail->hash);
    }
    tail->position = error == 0 ? tail->last : 0;
    tail->begun = error == 0;
    return error;
}

/* Checks that reading can continue. It cannot if unread records were removed, if events were lost, or if the log
 * lacks the last record read. Returns 0, GS_EWENTBACK, or the error of a failed read. */
static int check_log(struct gs_tail *tail, uint64_t generation) {
    gs_hash hash = {0};
    if (!tail->begun || tail->last < tail->position || tail->position < tail->base.position ||
        gs_history_went_back(gs_gateway_history(tail->gateway), tail->generation)) {
        return GS_EWENTBACK;
    }
    if (tail->generation == generation || tail->position == 0) {
        return 0;
    }
    int error = read_hash(tail, tail->position, &hash);
    if (error == GS_EIO) {
        return error;
    }
    return error == 0 && memcmp(&hash, &tail->hash, sizeof hash) == 0 ? 0 : GS_EWENTBACK;
}

static int look(struct gs_tail *tail, uint64_t generation, const struct gs_causal_token *stored) {
    struct gs_history_reader *reader = tail->reader;
    gs_cached_reader_seek(reader, tail->position + 1);
    int error = reader->methods->begin(reader);
    if (error != 0) {
        return error;
    }
    tail->past.reader = reader;
    error = reader->methods->extent(reader, &tail->last, &tail->indexed);
    error = error == 0 ? reader->methods->base(reader, &tail->base) : error;
    error = error == 0 ? check_log(tail, generation) : error;
    if (error == GS_EWENTBACK) {
        bool was_another = tail->names != NULL; /* unlike `begun`, this survives a failed attempt to begin */
        error = begin(tail, stored);
        error = error == 0 && was_another ? GS_EWENTBACK : error;
    }
    tail->generation = error == 0 || error == GS_EWENTBACK ? generation : tail->generation;
    return error;
}

int gs_tail_begin_read(struct gs_tail *tail) {
    gs_tail_end_read(tail);
    const uint64_t generation = gs_history_generation(gs_gateway_history(tail->gateway));
    gs_causal_gate_copy_token(gs_gateway_causal_gate(tail->gateway), &tail->stored);
    int error = look(tail, generation, &tail->stored);
    if (error != 0 && error != GS_EWENTBACK) {
        gs_tail_end_read(tail);
    }
    return error;
}

void gs_tail_end_read(struct gs_tail *tail) {
    if (tail->past.reader != NULL) {
        tail->reader->methods->end(tail->reader);
        tail->past.reader = NULL;
    }
}

void gs_tail_suspend(struct gs_tail *tail) {
    gs_tail_end_read(tail);
    gs_cached_reader_suspend(tail->reader);
}

void gs_tail_close(struct gs_tail *tail) {
    if (tail->reader != NULL) {
        tail->reader->methods->close(tail->reader);
    }
    gs_past_records_close(&tail->records);
    gs_command_free(tail->names);
    gs_base_close(&tail->base);
    free(tail->heads);
    *tail = (struct gs_tail){0};
}

int gs_tail_read(struct gs_tail *tail, int (*read)(void *context), void *context, bool *ret_more) {
    uint64_t end =
        tail->indexed < tail->position + GS_TAIL_RECORDS_MAX ? tail->indexed : tail->position + GS_TAIL_RECORDS_MAX;
    uint32_t changes = 0;
    int error = 0;
    while (error == 0 && tail->position < end && changes < GS_TAIL_CHANGES_MAX) {
        error = gs_tail_check(tail, gs_event_cursor_seek(&tail->cursor, tail->position + 1, 0));
        const struct gs_past_record *record = tail->cursor.record;
        if (error == 0 && gs_past_origin(&tail->past, &record->head.origin) == NULL) {
            error = load_names(tail); /* the record has a new origin */
        }
        error = error == 0 ? read(context) : error;
        const uint32_t prefix = error == 0 ? gs_cursor_prefix(&record->head.hash) : 0;
        if (error == 0) {
            set_head(tail, &record->head.origin, gs_batch_last_seq(&record->head), prefix);
        }
        for (uint32_t i = 0; error == 0 && i < record->head.count; i++) {
            changes += record->events[i].change_count;
        }
        if (error == 0) {
            tail->hash = record->head.hash;
            tail->position++;
        }
    }
    *ret_more = tail->position < tail->last;
    return error;
}

void gs_tail_write_cursor(const struct gs_tail *tail, struct gs_buffer *out) {
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    gs_causal_token_write(tail->heads, tail->head_count, true, token);
    gs_cursor_write(tail->position + 1, 0, &tail->log, gs_slice_make(token, strlen(token)), out);
}
