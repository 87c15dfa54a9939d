#include "node/runtime/idempotency/request_search.h"

#include <stdlib.h>
#include <string.h>

uint64_t gs_request_fingerprint(const struct gs_idempotency *key) {
    uint8_t name[20];
    gs_idempotency_name(key, name);
    return gs_request_hash(name, sizeof name);
}

void gs_request_search_begin(struct gs_request_search *search, const char *folder, const struct gs_idempotency *key,
                             struct gs_arena *arena) {
    *search = (struct gs_request_search){.folder = folder, .arena = arena, .fingerprint = gs_request_fingerprint(key)};
    gs_idempotency_name(key, search->name);
}

/* Returns NULL if the bytes are malformed. */
static struct gs_idempotency_entry *decode(struct gs_slice bytes, struct gs_arena *arena) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    return gs_idempotency_read(&reader, arena);
}

static int add_found(void *context, struct gs_slice bytes) {
    struct gs_request_search *search = context;
    struct gs_idempotency_entry *entry = decode(bytes, search->arena);
    if (entry != NULL && memcmp(entry->name, search->name, sizeof entry->name) == 0) {
        entry->older = search->found;
        search->found = entry;
    }
    return 0;
}

int gs_request_search_run(struct gs_request_search *search, const struct gs_run_name *name) {
    struct gs_request_run run;
    int error = gs_request_run_open(search->folder, name, false, &run);
    if (error != 0) {
        return error;
    }
    error = gs_request_run_find(&run, search->fingerprint, add_found, search);
    gs_request_run_close(&run);
    return error;
}

static bool is_revocation(const struct gs_idempotency_entry *entry) {
    return entry->seq == GS_IDEMPOTENCY_REVOKED && entry->version_count == 1;
}

/* An entry and its revocation have the same identity. */
static uint64_t identify(const struct gs_idempotency_entry *entry) {
    return gs_request_hash(entry->name, sizeof entry->name) ^ gs_request_hash(entry->origin.bytes, GS_ORIGIN_SIZE) ^
           (is_revocation(entry) ? entry->versions[0] : entry->clock);
}

static bool is_revoked_by(const struct gs_idempotency_entry *revocation, const struct gs_idempotency_entry *entry) {
    while (revocation != NULL && identify(revocation) != identify(entry)) {
        revocation = revocation->older;
    }
    return revocation != NULL;
}

/* Moves the first entry of `*from` to its place in `*to`, which is sorted with the newest first. */
static void move_entry(struct gs_idempotency_entry **from, struct gs_idempotency_entry **to) {
    struct gs_idempotency_entry *entry = *from;
    *from = entry->older;
    while (*to != NULL && (*to)->clock >= entry->clock) {
        to = &(*to)->older;
    }
    entry->older = *to;
    *to = entry;
}

const struct gs_idempotency_entry *gs_request_search_result(struct gs_request_search *search, uint64_t since_ms) {
    struct gs_idempotency_entry *entries = NULL;
    struct gs_idempotency_entry *revocations = NULL;
    while (search->found != NULL) {
        move_entry(&search->found, is_revocation(search->found) ? &revocations : &entries);
    }
    for (struct gs_idempotency_entry **at = &entries; *at != NULL;) {
        if (gs_hlc_ms((*at)->clock) < since_ms || is_revoked_by(revocations, *at)) {
            *at = (*at)->older;
        } else {
            at = &(*at)->older;
        }
    }
    return entries;
}

enum { ENOUGH = 1 };

struct collection {
    uint32_t count, most;
    struct gs_buffer entries; /* newest first; each is followed by its length as a uint32_t */
    struct gs_buffer revoked; /* identities */
    size_t sorted;            /* the number of those that are in order */
};

static int compare_identities(const void *a, const void *b) {
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

static bool is_revoked(struct collection *collection, const struct gs_idempotency_entry *entry) {
    const size_t count = collection->revoked.length / sizeof(uint64_t);
    if (count == 0) {
        return false;
    }
    const uint64_t identity = identify(entry);
    if (collection->sorted < count) {
        qsort(collection->revoked.bytes, count, sizeof identity, compare_identities);
        collection->sorted = count;
    }
    return bsearch(&identity, collection->revoked.bytes, count, sizeof identity, compare_identities) != NULL;
}

/* A revocation is in a newer run than its entry, so it is met first. */
static int collect(void *context, struct gs_slice bytes) {
    struct collection *collection = context;
    struct gs_arena arena = {0};
    const struct gs_idempotency_entry *entry = decode(bytes, &arena);
    if (entry != NULL && is_revocation(entry)) {
        gs_buffer_append(&collection->revoked, &(uint64_t){identify(entry)}, sizeof(uint64_t));
    } else if (entry != NULL && !is_revoked(collection, entry)) {
        gs_buffer_append(&collection->entries, bytes.bytes, bytes.length);
        gs_buffer_append(&collection->entries, &(uint32_t){(uint32_t)bytes.length}, sizeof(uint32_t));
        collection->count++;
    }
    gs_arena_close(&arena);
    return collection->count == collection->most ? ENOUGH : 0;
}

uint32_t gs_request_search_newest(const char *folder, struct gs_run_file *runs, uint32_t run_count, uint32_t most,
                                  bool accepts_loss, struct gs_buffer *out) {
    struct collection collection = {.most = most};
    int result = most > 0 ? 0 : ENOUGH;
    for (uint32_t i = run_count; result == 0 && i > 0; i--) {
        struct gs_request_run run;
        if (gs_request_run_open(folder, &runs[i - 1].name, true, &run) == 0 ||
            gs_request_run_open(folder, &runs[i - 1].name, !accepts_loss, &run) == 0) {
            result = gs_request_run_visit(&run, collect, &collection);
            gs_request_run_close(&run);
        } else if (!accepts_loss) {
            runs[i - 1].flags |= GS_RUN_UNREADABLE;
            result = out->failed = GS_EIO;
        }
    }
    for (size_t end = collection.entries.length; out->failed == 0 && end > 0;) {
        uint32_t length;
        memcpy(&length, collection.entries.bytes + end - sizeof length, sizeof length);
        end -= sizeof length + length;
        gs_buffer_append(out, collection.entries.bytes + end, length);
    }
    gs_buffer_close(&collection.entries);
    gs_buffer_close(&collection.revoked);
    return collection.count;
}
