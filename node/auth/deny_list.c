#include "node/auth/deny_list.h"

#include "node/auth/words.h"
#include "node/base/stray.h"

#include <stdlib.h>
#include <string.h>

bool gs_jwt_id_valid(struct gs_slice id) {
    bool valid = id.length >= 1 && id.length <= GS_JWT_ID_MAX && gs_stray_describe_id(id) == NULL;
    for (size_t i = 0; i < id.length && valid; i++) {
        valid = id.bytes[i] > ' ' && id.bytes[i] < 0x7f && id.bytes[i] != '#';
    }
    return valid;
}

static int compare(const void *a, const void *b) {
    return gs_slice_compare(((const struct gs_denied *)a)->id, ((const struct gs_denied *)b)->id);
}

static int read_time(const struct gs_words *line, int64_t *ret_s, struct gs_problem *problem) {
    struct gs_slice text = line->words[1];
    uint64_t value = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < '0' || text.bytes[i] > '9' || i >= 12) {
            return gs_words_refuse(line, "the expiry time must be a number of seconds since 1970", problem);
        }
        value = value * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    *ret_s = (int64_t)value;
    return 0;
}

static int read_line(const struct gs_words *line, struct gs_denied *ret_denied, struct gs_problem *problem) {
    if (gs_words_check_id(line, "the token id", problem) != 0) {
        return GS_EINVAL;
    }
    if (line->count > 2) {
        return gs_words_refuse(line, "expected JTI [EXPIRES]", problem);
    }
    if (!gs_jwt_id_valid(line->words[0])) {
        return gs_words_refuse(line, "the token id is longer than 128 bytes or is not printable ASCII", problem);
    }
    *ret_denied = (struct gs_denied){.id = line->words[0], .expires_s = INT64_MAX};
    return line->count == 2 ? read_time(line, &ret_denied->expires_s, problem) : 0;
}

/* Adds the lines that still do something to an empty list. The caller frees its entries. */
static int read_lines(struct gs_slice rest, int64_t now_s, struct gs_deny_list *list, struct gs_problem *problem) {
    struct gs_words line = {0};
    uint32_t capacity = 0;
    int error = 0;
    while (error == 0 && gs_words_next(&rest, &line)) {
        struct gs_denied denied = {0};
        error = line.count > 0 ? read_line(&line, &denied, problem) : 0;
        if (error != 0 || line.count == 0 || denied.expires_s <= now_s - GS_JWT_LEEWAY_S) {
            continue;
        }
        if (list->count == GS_DENIED_MAX) {
            return gs_words_refuse(&line, "the list has more than 65536 unexpired tokens", problem);
        }
        gs_array_grow(NULL, &list->entries, list->count, &capacity, 16, sizeof denied);
        list->entries[list->count++] = denied;
    }
    return error;
}

void gs_deny_list_copy(const struct gs_deny_list *list, struct gs_arena *arena, struct gs_deny_list *ret_list) {
    struct gs_denied *entries = gs_arena_alloc(arena, (list->count + 1) * sizeof *entries);
    for (uint32_t i = 0; i < list->count; i++) {
        const void *id = gs_arena_copy(arena, list->entries[i].id.bytes, list->entries[i].id.length);
        entries[i] = list->entries[i];
        entries[i].id = gs_slice_make(id, list->entries[i].id.length);
    }
    *ret_list = (struct gs_deny_list){.entries = entries, .count = list->count};
}

int gs_deny_list_parse(const char *text, size_t length, int64_t now_s, struct gs_arena *arena,
                       struct gs_deny_list *ret_list, struct gs_problem *problem) {
    struct gs_deny_list found = {0};
    int error = read_lines(gs_slice_make(text, length), now_s, &found, problem);
    if (found.count > 1) {
        qsort(found.entries, found.count, sizeof *found.entries, compare);
    }
    if (error == 0) {
        gs_deny_list_copy(&found, arena, ret_list);
    }
    free(found.entries);
    return error;
}

bool gs_deny_list_has(const struct gs_deny_list *list, struct gs_slice id) {
    const struct gs_denied wanted = {.id = id};
    return list->count > 0 && id.length > 0 &&
           bsearch(&wanted, list->entries, list->count, sizeof *list->entries, compare) != NULL;
}
