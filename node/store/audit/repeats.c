#include "node/store/audit/repeats.h"

#include "node/store/audit/engine.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { ADDRESS_MAX = 47 /* bytes, which suffice for every IP address */ };

struct gs_audit_repeat {
    struct gs_table_entry entry;
    STAILQ_ENTRY(gs_audit_repeat) link;
    uint64_t count; /* the reads since the last release */
    uint64_t last_ms;
    uint8_t address_length;
    uint8_t address[ADDRESS_MAX]; /* of the last read */
    uint8_t key[];
};

/* A key has the subject, the action and the code, each followed by NUL, and then these numbers. */
struct key_numbers {
    uint64_t kind, status, minute;
};

static uint8_t *put_text(uint8_t *at, struct gs_slice text) {
    if (text.length > 0) {
        memcpy(at, text.bytes, text.length);
    }
    at[text.length] = 0;
    return at + text.length + 1;
}

static struct gs_slice take_text(const uint8_t **at) {
    const struct gs_slice text = gs_slice_make(*at, strlen((const char *)*at));
    *at += text.length + 1;
    return text;
}

struct gs_slice gs_audit_sum_key(const struct gs_audit_entry *entry, uint8_t space[GS_AUDIT_SUM_KEY_MAX]) {
    const struct key_numbers numbers = {.kind = (uint64_t)entry->kind,
                                        .status = (uint64_t)entry->status,
                                        .minute = entry->time_ms / GS_AUDIT_MINUTE_MS};
    uint8_t *at = put_text(put_text(put_text(space, entry->subject), entry->action), entry->code);
    memcpy(at, &numbers, sizeof numbers);
    return gs_slice_make(space, (size_t)(at - space) + sizeof numbers);
}

static struct gs_audit_entry last_entry(const struct gs_audit_repeat *repeat) {
    struct gs_audit_entry entry = {.time_ms = repeat->last_ms,
                                   .address = gs_slice_make(repeat->address, repeat->address_length)};
    struct key_numbers numbers;
    const uint8_t *at = repeat->key;
    entry.subject = take_text(&at);
    entry.action = take_text(&at);
    entry.code = take_text(&at);
    memcpy(&numbers, at, sizeof numbers);
    entry.kind = (enum gs_audit_kind)numbers.kind;
    entry.status = (int)numbers.status;
    return entry;
}

void gs_audit_repeats_open(struct gs_audit_repeats *repeats) {
    *repeats = (struct gs_audit_repeats){0};
    randombytes_buf(repeats->sums.secret, sizeof repeats->sums.secret);
    STAILQ_INIT(&repeats->order);
}

void gs_audit_repeats_close(struct gs_audit_repeats *repeats) {
    for (struct gs_audit_repeat *repeat = STAILQ_FIRST(&repeats->order), *next; repeat != NULL; repeat = next) {
        next = STAILQ_NEXT(repeat, link);
        free(repeat);
    }
    gs_table_close(&repeats->sums);
}

void gs_audit_repeats_watch(struct gs_audit_repeats *repeats, struct gs_slice key) {
    struct gs_table_entry *watched = NULL;
    struct gs_audit_repeat *repeat =
        repeats->sums.count < GS_AUDIT_REPEATS_MAX ? malloc(sizeof *repeat + key.length) : NULL;
    if (repeat == NULL) {
        return;
    }
    *repeat = (struct gs_audit_repeat){.entry.key = gs_slice_make(repeat->key, key.length)};
    memcpy(repeat->key, key.bytes, key.length);
    if (gs_table_insert_new(&repeats->sums, &repeat->entry, &watched) != 0 || watched != NULL) {
        free(repeat);
        return;
    }
    STAILQ_INSERT_TAIL(&repeats->order, repeat, link);
}

bool gs_audit_repeats_count(struct gs_audit_repeats *repeats, const struct gs_audit_entry *entry, struct gs_slice key) {
    struct gs_audit_repeat *repeat = (struct gs_audit_repeat *)gs_table_find(&repeats->sums, key);
    if (repeat == NULL || entry->address.length > ADDRESS_MAX) {
        return false;
    }
    repeat->count++;
    repeat->last_ms = entry->time_ms;
    repeat->address_length = (uint8_t)entry->address.length;
    if (entry->address.length > 0) {
        memcpy(repeat->address, entry->address.bytes, entry->address.length);
    }
    return true;
}

void gs_audit_repeats_release(struct gs_audit_repeats *repeats, size_t turns, gs_audit_release_fn *release,
                              void *context) {
    const size_t watched = repeats->sums.count;
    const size_t share = watched / GS_AUDIT_REPEATS_CYCLE + 1;
    const size_t visits = turns * (share > GS_AUDIT_REPEATS_TURN ? share : GS_AUDIT_REPEATS_TURN);
    for (size_t i = 0; i < visits && i < watched; i++) {
        struct gs_audit_repeat *repeat = STAILQ_FIRST(&repeats->order);
        STAILQ_REMOVE_HEAD(&repeats->order, link);
        if (repeat->count == 0) {
            gs_table_remove(&repeats->sums, &repeat->entry);
            free(repeat);
            continue;
        }
        const struct gs_audit_entry last = last_entry(repeat);
        release(context, &last, repeat->entry.key, repeat->count);
        repeat->count = 0;
        STAILQ_INSERT_TAIL(&repeats->order, repeat, link);
    }
}
