#define _DEFAULT_SOURCE /* htole64 */
#include "node/runtime/idempotency/request_run.h"

#include "node/core/state/idempotency.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22
#endif

enum { HEAD_SIZE = 24, LINE_SIZE = 64 };

static const char magic[8] = {'g', 's', 'r', 'e', 'q', 0, 0, 1};
static const uint8_t hash_key[crypto_shorthash_KEYBYTES] = "gs-old-requests";

struct place {
    uint64_t fingerprint, offset, length, hash; /* little-endian in the file */
};

void gs_run_name_write(const struct gs_run_name *name, char ret_text[GS_RUN_NAME_SIZE]) {
    snprintf(ret_text, GS_RUN_NAME_SIZE, "%016" PRIx64 "-%" PRIx64, name->newest_ms, name->number);
}

bool gs_run_name_read(const char *text, struct gs_run_name *ret_name) {
    char *end = NULL;
    *ret_name = (struct gs_run_name){.newest_ms = strtoull(text, &end, 16)};
    bool has_number = *end == '-';
    ret_name->number = has_number ? strtoull(end + 1, &end, 16) : 0;
    return has_number && *end == '\0';
}

int gs_run_name_compare(const void *a, const void *b) {
    const struct gs_run_name *left = a;
    const struct gs_run_name *right = b;
    return left->newest_ms != right->newest_ms ? (left->newest_ms > right->newest_ms ? 1 : -1)
                                               : (left->number > right->number) - (left->number < right->number);
}

uint64_t gs_request_hash(const void *bytes, size_t length) {
    uint64_t value;
    crypto_shorthash((uint8_t *)&value, bytes, length, hash_key);
    return value;
}

static uint64_t read_number(const uint8_t *bytes) {
    uint64_t value;
    memcpy(&value, bytes, sizeof value);
    return le64toh(value);
}

/* A failed read of a mapped page raises SIGBUS, unless this call meets it first. Linux before 5.14 lacks the call. */
static bool load(const struct gs_request_run *run, size_t offset, size_t length) {
    const size_t start = run->is_loaded ? 0 : offset - offset % (size_t)sysconf(_SC_PAGESIZE);
    return run->is_loaded ||
           madvise((void *)(uintptr_t)(run->bytes + start), offset + length - start, MADV_POPULATE_READ) == 0 ||
           errno == EINVAL;
}

/* An unreadable place is zeroed, and so matches no entry. */
static struct place read_place(const struct gs_request_run *run, uint64_t number) {
    struct place place = {0};
    const size_t offset = HEAD_SIZE + run->lines * LINE_SIZE + number * sizeof place;
    if (load(run, offset, sizeof place)) {
        memcpy(&place, run->bytes + offset, sizeof place);
    }
    return (struct place){.fingerprint = le64toh(place.fingerprint),
                          .offset = le64toh(place.offset),
                          .length = le64toh(place.length),
                          .hash = le64toh(place.hash)};
}

/* The first place whose fingerprint is not less. */
static uint64_t find_first(const struct gs_request_run *run, uint64_t fingerprint) {
    uint64_t low = 0;
    uint64_t high = run->count;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (read_place(run, middle).fingerprint < fingerprint) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t gs_request_run_fingerprint(const struct gs_request_run *run, uint64_t position) {
    return read_place(run, position).fingerprint;
}

/* Returns false if the place or its entry is damaged. */
static bool read_entry(const struct gs_request_run *run, struct place place, struct gs_slice *ret_entry) {
    const size_t entries = HEAD_SIZE + run->lines * LINE_SIZE + run->count * sizeof(struct place);
    if (place.offset > run->size - entries || place.length > run->size - entries - place.offset ||
        !load(run, entries + place.offset, place.length)) {
        return false;
    }
    struct gs_reader reader;
    uint8_t name[20] = {0};
    *ret_entry = gs_slice_make(run->bytes + entries + place.offset, place.length);
    gs_reader_init(&reader, ret_entry->bytes, ret_entry->length);
    (void)gs_read_array(&reader, UINT8_MAX);
    gs_read_bin_exact(&reader, name, sizeof name);
    return gs_request_hash(ret_entry->bytes, ret_entry->length) == place.hash &&
           gs_request_hash(name, sizeof name) == place.fingerprint;
}

int gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                        int (*visit)(void *context, struct gs_slice entry), void *context) {
    (void)posix_madvise((void *)(uintptr_t)run->bytes, run->size, POSIX_MADV_RANDOM);
    const uint64_t first = find_first(run, fingerprint);
    bool is_proven = true;
    bool has_passed = false;
    int error = 0;
    for (uint64_t i = first > 0 ? first - 1 : 0; error == 0 && !has_passed && i < run->count; i++) {
        const struct place place = read_place(run, i);
        struct gs_slice entry;
        const bool is_intact = read_entry(run, place, &entry) && (i < first) == (place.fingerprint < fingerprint);
        error = is_intact && place.fingerprint == fingerprint ? visit(context, entry) : 0;
        is_proven = is_proven && is_intact;
        has_passed = place.fingerprint > fingerprint;
    }
    return error != 0 || is_proven ? error : GS_ENOTFOUND;
}

static int compare_offsets(const void *a, const void *b) {
    const struct place *left = a;
    const struct place *right = b;
    return (left->offset < right->offset) - (left->offset > right->offset);
}

int gs_request_run_visit(const struct gs_request_run *run, int (*visit)(void *context, struct gs_slice entry),
                         void *context) {
    struct place *places = calloc(run->count + 1, sizeof *places);
    int error = 0;
    (void)posix_madvise((void *)(uintptr_t)run->bytes, run->size, POSIX_MADV_WILLNEED);
    for (uint64_t i = 0; i < run->count; i++) {
        places[i] = read_place(run, i);
    }
    qsort(places, run->count, sizeof *places, compare_offsets);
    for (uint64_t i = 0; error == 0 && i < run->count; i++) {
        struct gs_slice entry;
        error = read_entry(run, places[i], &entry) ? visit(context, entry) : 0;
    }
    free(places);
    return error;
}

/* Completes a run that has its bytes. */
static bool parse(struct gs_request_run *run, bool verifies) {
    if (run->size < HEAD_SIZE || !load(run, 0, verifies ? run->size : HEAD_SIZE)) {
        return false;
    }
    const uint64_t most = run->size / sizeof(struct place);
    run->count = read_number(run->bytes + 8);
    run->lines = read_number(run->bytes + 16);
    run->is_loaded = verifies;
    bool is_intact = memcmp(run->bytes, magic, sizeof magic) == 0 && run->count > 0 && run->count <= most &&
                     run->lines > 0 && run->lines <= most &&
                     HEAD_SIZE + run->lines * LINE_SIZE + run->count * sizeof(struct place) <= run->size;
    for (uint64_t i = 0, previous = 0; verifies && is_intact && i < run->count; i++) {
        const struct place place = read_place(run, i);
        is_intact = place.fingerprint >= previous && read_entry(run, place, &(struct gs_slice){0});
        previous = place.fingerprint;
    }
    return is_intact;
}

bool gs_request_run_is_intact(struct gs_slice file) {
    return parse(&(struct gs_request_run){.bytes = file.bytes, .size = file.length, .is_loaded = true}, true);
}

int gs_request_run_open(const char *folder, const struct gs_run_name *name, bool verifies,
                        struct gs_request_run *ret_run) {
    char text[GS_RUN_NAME_SIZE];
    char path[PATH_MAX];
    struct stat status = {0};
    gs_run_name_write(name, text);
    snprintf(path, sizeof path, "%s/%s", folder, text);
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return GS_ENOTFOUND;
    }
    void *bytes =
        fstat(file, &status) == 0 ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, file, 0) : MAP_FAILED;
    close(file);
    if (bytes == MAP_FAILED) {
        return GS_ENOTFOUND;
    }
    struct gs_request_run run = {.bytes = bytes, .size = (size_t)status.st_size};
    if (!parse(&run, verifies)) {
        gs_request_run_close(&run);
        return GS_ENOTFOUND;
    }
    *ret_run = run;
    return 0;
}

void gs_request_run_close(struct gs_request_run *run) {
    munmap((void *)(uintptr_t)run->bytes, run->size);
}

static int compare_places(const void *a, const void *b) {
    const struct place *left = a;
    const struct place *right = b;
    return (left->fingerprint > right->fingerprint) - (left->fingerprint < right->fingerprint);
}

/* The places of all entries. 0 or GS_ECORRUPT. */
static int list_places(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, entries.bytes, entries.length);
    reader.nodes_left = UINT32_MAX;
    while (error == 0 && reader.at < reader.end) {
        struct gs_arena arena = {0};
        const uint8_t *start = reader.at;
        const struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, &arena);
        if (entry == NULL) {
            error = GS_ECORRUPT;
        } else {
            size_t length = (size_t)(reader.at - start);
            const struct place place = {.fingerprint = gs_request_hash(entry->name, sizeof entry->name),
                                        .offset = (uint64_t)(start - entries.bytes),
                                        .length = length,
                                        .hash = gs_request_hash(start, length)};
            uint64_t ms = gs_hlc_ms(entry->clock);
            *ret_newest_ms = ms > *ret_newest_ms ? ms : *ret_newest_ms;
            gs_buffer_append(out, &place, sizeof place);
        }
        gs_arena_close(&arena);
    }
    return error;
}

int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms) {
    struct gs_buffer list = {.memory = out->memory};
    *ret_newest_ms = 0;
    int error = list_places(entries, &list, ret_newest_ms);
    if (error != 0) {
        gs_buffer_close(&list);
        return error;
    }
    struct place *places = (struct place *)list.bytes;
    uint64_t count = list.length / sizeof *places;
    const uint64_t numbers[] = {htole64(count), htole64(1)};
    uint8_t line[LINE_SIZE];
    memset(line, 0xff, sizeof line);
    gs_buffer_append(out, magic, sizeof magic);
    gs_buffer_append(out, numbers, sizeof numbers);
    gs_buffer_append(out, line, sizeof line);
    if (count > 0) {
        qsort(places, count, sizeof *places, compare_places);
    }
    for (uint64_t i = 0; i < count; i++) {
        places[i] = (struct place){.fingerprint = htole64(places[i].fingerprint),
                                   .offset = htole64(places[i].offset),
                                   .length = htole64(places[i].length),
                                   .hash = htole64(places[i].hash)};
    }
    gs_buffer_append(out, places, list.length);
    gs_buffer_close(&list);
    return 0;
}
