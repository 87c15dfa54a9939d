#include "node/store/index/kept_hash.h"

#include "gossip/bytes.h"
#include "node/base/assertion.h"
#include "node/model/manifest.h"
#include "node/store/store.h"

#include <string.h>

void gs_kept_state_hash(struct gs_slice type, struct gs_slice id, const struct gs_kept_state *state,
                        uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]) {
    struct gs_keep_state keep = {.type = type,
                                 .id = id,
                                 .version = state->version,
                                 .position = state->position,
                                 .updated = state->updated,
                                 .state = state->state};
    gs_keep_state_hash(&keep);
    memcpy(ret_hash, keep.hash, GS_LOG_CHECKSUM_SIZE);
}

enum {
    MARK_EXISTS = 1,
    MARK_RIGHTS = 2,
    MARK_LEAVES_RIGHTS = 4,
    MARK_FINGERPRINT = 8,
    MARK_EXPIRED = 16,
    SILENT_SHIFT = 5,
    SILENT_MAX = 7,
    TIMERS_AT = GS_HASH_SIZE + 9,
    INDEXED_AT = TIMERS_AT + 12,
    CHECK_SIZE = 8
};

/* A start uses a row's other columns without reading its state, so the check covers them, too. */
static void check_marks(const struct gs_keep_state *state, const uint8_t *marks, size_t length,
                        uint8_t ret_check[CHECK_SIZE]) {
    uint8_t head[GS_KEEP_HASH_SIZE + 16];
    uint8_t hash[16];
    memcpy(head, state->hash, GS_KEEP_HASH_SIZE);
    gs_put_be(head + GS_KEEP_HASH_SIZE, gs_manifest_term(state->type, state->id, state->version, state->position), 8);
    gs_put_be(head + GS_KEEP_HASH_SIZE + 8, state->updated, 8);
    gs_hash16("gs-marks-v3", head, sizeof head, marks, length, hash);
    memcpy(ret_check, hash, CHECK_SIZE);
}

/* The check that releases up to 0.3 wrote. */
static void check_marks_v2(const struct gs_keep_state *state, const uint8_t *marks, size_t length,
                           uint8_t ret_check[CHECK_SIZE]) {
    uint8_t hash[16];
    gs_hash16("gs-marks-v2", state->hash, sizeof state->hash, marks, length, hash);
    memcpy(ret_check, hash, CHECK_SIZE);
}

size_t gs_kept_marks_write(const struct gs_keep_state *state, uint8_t ret_marks[GS_KEPT_MARKS_MAX]) {
    const struct gs_keep_marks *marks = &state->marks;
    memcpy(ret_marks, marks->leaf.bytes, GS_HASH_SIZE);
    gs_put_be(ret_marks + GS_HASH_SIZE, marks->ends_ms, 8);
    ret_marks[GS_HASH_SIZE + 8] =
        (uint8_t)((marks->exists ? MARK_EXISTS : 0) | (marks->has_rights ? MARK_RIGHTS : 0) |
                  (marks->leaves_rights ? MARK_LEAVES_RIGHTS : 0) | (marks->has_fingerprint ? MARK_FINGERPRINT : 0) |
                  (marks->has_expired ? MARK_EXPIRED : 0) |
                  (marks->silent_versions < SILENT_MAX ? marks->silent_versions : SILENT_MAX) << SILENT_SHIFT);
    GS_ASSERT(marks->indexed.length <= GS_KEEP_INDEXED_MAX);
    size_t size = GS_KEPT_MARKS_SIZE;
    if (marks->timer_count > 0 || marks->indexed.length > 0) {
        gs_put_be(ret_marks + TIMERS_AT, marks->timer_ms, 8);
        gs_put_be(ret_marks + TIMERS_AT + 8, marks->timer_count, 4);
        size = GS_KEPT_MARKS_WITH_TIMERS + marks->indexed.length;
    }
    if (marks->indexed.length > 0) {
        memcpy(ret_marks + INDEXED_AT, marks->indexed.bytes, marks->indexed.length);
    }
    check_marks(state, ret_marks, size - CHECK_SIZE, ret_marks + size - CHECK_SIZE);
    return size;
}

void gs_kept_marks_read(struct gs_slice bytes, struct gs_keep_state *state) {
    uint8_t check[CHECK_SIZE];
    state->marks = (struct gs_keep_marks){.known = false};
    const bool is_long = bytes.length >= GS_KEPT_MARKS_WITH_TIMERS && bytes.length <= GS_KEPT_MARKS_MAX;
    if (bytes.length != GS_KEPT_MARKS_SIZE && !is_long) {
        return;
    }
    const size_t checked = bytes.length - CHECK_SIZE;
    check_marks(state, bytes.bytes, checked, check);
    if (memcmp(check, bytes.bytes + checked, CHECK_SIZE) != 0) {
        check_marks_v2(state, bytes.bytes, checked, check);
    }
    if (memcmp(check, bytes.bytes + checked, CHECK_SIZE) != 0) {
        return;
    }
    uint8_t flags = bytes.bytes[GS_HASH_SIZE + 8];
    state->marks = (struct gs_keep_marks){
        .known = true,
        .exists = (flags & MARK_EXISTS) != 0,
        .has_rights = (flags & MARK_RIGHTS) != 0,
        .leaves_rights = (flags & MARK_LEAVES_RIGHTS) != 0,
        .has_expired = (flags & MARK_EXPIRED) != 0,
        .has_fingerprint = (flags & MARK_FINGERPRINT) != 0,
        .silent_versions = flags >> SILENT_SHIFT,
        .ends_ms = gs_get_be(bytes.bytes + GS_HASH_SIZE, 8),
    };
    if (is_long) {
        state->marks.indexed = gs_slice_make(bytes.bytes + INDEXED_AT, checked - INDEXED_AT);
        state->marks.timer_ms = gs_get_be(bytes.bytes + TIMERS_AT, 8);
        state->marks.timer_count = (uint32_t)gs_get_be(bytes.bytes + TIMERS_AT + 8, 4);
    }
    memcpy(state->marks.leaf.bytes, bytes.bytes, GS_HASH_SIZE);
}

void gs_kept_row_hash(const char *personal, const uint64_t *numbers, size_t count, struct gs_slice bytes,
                      uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]) {
    uint8_t head[3 * 8];
    for (size_t i = 0; i < count; i++) {
        gs_put_be(head + 8 * i, numbers[i], 8);
    }
    gs_hash16(personal, head, 8 * count, bytes.bytes, bytes.length, ret_hash);
}

static bool has_hash(const char *personal, const uint64_t *numbers, size_t count, struct gs_slice bytes,
                     struct gs_slice hash) {
    uint8_t expected[GS_LOG_CHECKSUM_SIZE];
    gs_kept_row_hash(personal, numbers, count, bytes, expected);
    return gs_slice_compare(hash, gs_slice_make(expected, sizeof expected)) == 0;
}

int gs_kept_visit_checkpoint(const struct gs_kept_visitor *visitor, const uint64_t numbers[2], struct gs_slice hash,
                             struct gs_slice core, uint64_t last, struct gs_problem *problem) {
    if (!has_hash("gs-keep-core-v1", numbers, 2, core, hash) || numbers[0] > numbers[1] || numbers[1] > last) {
        return gs_problem_set(problem, GS_ECORRUPT, NULL, "the checkpoint is damaged");
    }
    return visitor->checkpoint(visitor->context, numbers[0], numbers[1], core);
}

int gs_kept_visit_entries(const struct gs_kept_visitor *visitor, const uint64_t numbers[3], struct gs_slice hash,
                          struct gs_slice entries, struct gs_problem *problem) {
    const bool is_intact = has_hash("gs-keep-entry-v1", numbers, 3, entries, hash);
    if (numbers[0] == GS_KEEP_REWIND_POINT && (!is_intact || !visitor->wants_rewind_point)) {
        return 0;
    }
    if (!is_intact || numbers[0] > GS_KEEP_REWIND_POINT) {
        return gs_problem_set(problem, GS_ECORRUPT, NULL, "checkpoint entries up to %llu are damaged",
                              (unsigned long long)numbers[1]);
    }
    return visitor->entries(visitor->context, (enum gs_keep_journal)numbers[0], numbers[2], numbers[1], entries);
}

void gs_base_row_hash(uint64_t position, struct gs_slice body, uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]) {
    gs_kept_row_hash("gs-log-base-v1", &position, 1, body, ret_hash);
}

int gs_base_row_load(uint64_t position, struct gs_slice hash, struct gs_slice body, struct gs_base *ret_base) {
    uint8_t expected[GS_LOG_CHECKSUM_SIZE];
    struct gs_base base = {0};
    gs_base_row_hash(position, body, expected);
    const bool matches = body.length > 0 && gs_slice_compare(hash, gs_slice_make(expected, sizeof expected)) == 0;
    int error = matches ? gs_base_read(body, &base) : GS_ECORRUPT;
    error = error == 0 && (base.position != position || position == 0) ? GS_ECORRUPT : error;
    gs_base_close(error == 0 ? ret_base : &base);
    if (error == 0) {
        *ret_base = base;
    }
    return error;
}
