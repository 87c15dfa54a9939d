#include "crdt/types/log_since.h"

#include "crdt/types/log_store.h"

#include <globalstate/json_document.h>

#include <sodium.h>

/* A token is the base64url form of dots, sorted by origin. */
enum { BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

struct source {
    gs_dot seen;
    const struct gs_log_entry *next; /* the origin's first record after `seen`, or NULL */
};

struct sources {
    struct gs_arena *arena;
    struct source *list; /* sorted by origin */
    uint32_t count, capacity;
};

static int insert_source(struct sources *sources, uint32_t at, const gs_dot *seen) {
    if (gs_arena_grow(sources->arena, &sources->list, sources->count, &sources->capacity, 4, sizeof(*sources->list)) !=
        0) {
        return GS_ENOMEM;
    }
    memmove(&sources->list[at + 1], &sources->list[at], (sources->count++ - at) * sizeof(*sources->list));
    sources->list[at] = (struct source){.seen = *seen};
    return 0;
}

static int read_token(struct gs_slice token, struct sources *sources) {
    uint8_t *bytes = gs_arena_alloc(sources->arena, token.length + 1);
    size_t length = 0;
    if (!bytes || gs_slice_is(token, "0")) {
        return bytes ? 0 : GS_ENOMEM;
    }
    if (sodium_base642bin(bytes, token.length, (const char *)token.bytes, token.length, NULL, &length, NULL, BASE64) !=
            0 ||
        length == 0) {
        return GS_EINVAL;
    }
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, bytes, length);
    while (error == 0 && reader.at != reader.end) {
        const gs_dot seen = gs_dot_read_key(&reader);
        const bool is_sorted =
            sources->count == 0 || gs_origin_compare(&sources->list[sources->count - 1].seen.origin, &seen.origin) < 0;
        error = reader.error == 0 && is_sorted ? insert_source(sources, sources->count, &seen) : GS_EINVAL;
    }
    return error;
}

static int write_token(const struct sources *sources, struct gs_buffer *out) {
    struct gs_buffer bytes = {.memory = out->memory};
    for (uint32_t i = 0; i < sources->count; i++) {
        gs_dot_write_key(&sources->list[i].seen, &bytes);
    }
    const size_t size = sodium_base64_encoded_len(bytes.length, BASE64);
    char *text = bytes.failed ? NULL : gs_arena_alloc(sources->arena, size);
    if (text) {
        gs_json_text(out, "since",
                     bytes.length > 0 ? sodium_bin2base64(text, size, bytes.bytes, bytes.length, BASE64) : "0");
    }
    gs_buffer_close(&bytes);
    return text ? 0 : GS_ENOMEM;
}

/* Adds the origins that have records in the log. */
static int add_origins(const struct gs_log_store *log, struct sources *sources) {
    gs_dot passed = {.at.seq = 0};
    uint32_t at = 0;
    int error = 0;
    for (const struct gs_log_entry *first = NULL; error == 0 && (first = gs_log_store_record_after(log, &passed));) {
        passed = (gs_dot){.origin = gs_log_record_dot(first)->origin};
        while (at < sources->count && gs_origin_compare(&sources->list[at].seen.origin, &passed.origin) < 0) {
            at++;
        }
        if (at == sources->count || !gs_origin_equal(&sources->list[at].seen.origin, &passed.origin)) {
            error = insert_source(sources, at, &passed);
        }
        passed.at = gs_point_end(UINT64_MAX);
    }
    return error;
}

int gs_log_write_token(const union gs_store *store, struct gs_arena *arena, struct gs_buffer *out) {
    struct sources sources = {.arena = arena};
    int error = add_origins(store->own, &sources);
    for (uint32_t i = 0; i < sources.count; i++) {
        sources.list[i].seen = *gs_log_store_last_dot(store->own, &sources.list[i].seen.origin);
    }
    return error != 0 ? error : write_token(&sources, out);
}

static void find_next(const struct gs_log_store *log, struct source *source) {
    const struct gs_log_entry *next = gs_log_store_record_after(log, &source->seen);
    source->next = next && gs_origin_equal(&gs_log_record_dot(next)->origin, &source->seen.origin) ? next : NULL;
}

static struct source *find_oldest(const struct sources *sources) {
    struct source *oldest = NULL;
    for (uint32_t i = 0; i < sources->count; i++) {
        struct source *source = &sources->list[i];
        oldest = source->next && (!oldest || source->next->place.clock < oldest->next->place.clock) ? source : oldest;
    }
    return oldest;
}

static bool has_seen_original(const struct gs_merged_runs *merges, const struct sources *sources,
                              const struct gs_log_entry *record) {
    gs_dot dot = *gs_log_record_dot(record);
    const bool is_copy = gs_merges_show(merges, &dot) != NULL;
    for (uint32_t i = 0; is_copy && i < sources->count; i++) {
        if (gs_origin_equal(&sources->list[i].seen.origin, &dot.origin)) {
            return gs_point_compare(dot.at, sources->list[i].seen.at) <= 0;
        }
    }
    return false;
}

int gs_log_write_since(const struct gs_merged_runs *merges, const union gs_store *store, struct gs_slice token,
                       uint32_t limit, struct gs_arena *arena, struct gs_buffer *out) {
    const struct gs_log_store *log = store ? store->own : NULL;
    struct sources sources = {.arena = arena};
    uint32_t *indexes = gs_arena_alloc(arena, ((size_t)limit + 1) * sizeof(*indexes)); /* sorted */
    uint32_t count = 0;
    int error = indexes ? read_token(token, &sources) : GS_ENOMEM;
    error = error != 0 ? error : add_origins(log, &sources);
    if (error != 0) {
        return error;
    }
    for (uint32_t i = 0; i < sources.count; i++) {
        find_next(log, &sources.list[i]);
    }
    struct source *source = NULL;
    while ((source = find_oldest(&sources))) {
        uint32_t index = 0;
        if (gs_log_store_shows(log, source->next, &index) && !has_seen_original(merges, &sources, source->next)) {
            if (count == limit) {
                break;
            }
            uint32_t at = count++;
            for (; at > 0 && indexes[at - 1] > index; at--) {
                indexes[at] = indexes[at - 1];
            }
            indexes[at] = index;
        }
        source->seen = *gs_log_record_dot(source->next);
        find_next(log, source);
    }
    gs_json_array(out, "entries");
    for (uint32_t i = 0; i < count; i++) {
        gs_log_write_entries(merges, store, indexes[i], 1, out);
    }
    gs_json_end_array(out);
    if (source) {
        gs_json_bool(out, "more", true);
    }
    return write_token(&sources, out);
}
