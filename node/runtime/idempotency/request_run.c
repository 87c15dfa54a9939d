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

enum {
    HEAD_SIZE = 24,
    LINE_SIZE = 64, /* a line of the filter is one cache line */
    LINE_REQUESTS = 32,
    LINE_BITS = 6 /* the bits that a request sets; the false positive rate is about 1 in 1,000 */
};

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

/* All filter bits of a request are in one line, which its fingerprint selects. */
static uint64_t find_line(uint64_t lines, uint64_t fingerprint) {
    return fingerprint % lines * LINE_SIZE;
}

static uint32_t find_bit(uint64_t fingerprint, int number) {
    return (uint32_t)((fingerprint * UINT64_C(0x9E3779B97F4A7C15)) >> (9 * number)) % (LINE_SIZE * 8);
}

static bool may_have(const struct gs_request_run *run, uint64_t fingerprint) {
    const uint8_t *line = run->bytes + HEAD_SIZE + find_line(run->lines, fingerprint);
    for (int i = 0; i < LINE_BITS; i++) {
        uint32_t bit = find_bit(fingerprint, i);
        if ((line[bit / 8] >> (bit % 8) & 1) == 0) {
            return false;
        }
    }
    return true;
}

static struct place read_place(const struct gs_request_run *run, uint64_t number) {
    struct place place;
    memcpy(&place, run->bytes + HEAD_SIZE + run->lines * LINE_SIZE + number * sizeof place, sizeof place);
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

/* Skips an entry that is damaged. */
static int visit_place(const struct gs_request_run *run, struct place place,
                       int (*visit)(void *context, struct gs_slice entry), void *context) {
    size_t entries = HEAD_SIZE + run->lines * LINE_SIZE + run->count * sizeof(struct place);
    if (place.offset > run->size - entries || place.length > run->size - entries - place.offset) {
        return 0;
    }
    const uint8_t *bytes = run->bytes + entries + place.offset;
    return gs_request_hash(bytes, place.length) == place.hash ? visit(context, gs_slice_make(bytes, place.length)) : 0;
}

int gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                        int (*visit)(void *context, struct gs_slice entry), void *context) {
    int error = 0;
    (void)posix_madvise((void *)(uintptr_t)run->bytes, run->size, POSIX_MADV_RANDOM);
    if (!may_have(run, fingerprint)) {
        return 0;
    }
    for (uint64_t i = find_first(run, fingerprint);
         error == 0 && i < run->count && read_place(run, i).fingerprint == fingerprint; i++) {
        error = visit_place(run, read_place(run, i), visit, context);
    }
    return error;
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
    if (places == NULL) {
        return GS_ENOMEM;
    }
    (void)posix_madvise((void *)(uintptr_t)run->bytes, run->size, POSIX_MADV_WILLNEED);
    for (uint64_t i = 0; i < run->count; i++) {
        places[i] = read_place(run, i);
    }
    qsort(places, run->count, sizeof *places, compare_offsets);
    for (uint64_t i = 0; error == 0 && i < run->count; i++) {
        error = visit_place(run, places[i], visit, context);
    }
    free(places);
    return error;
}

int gs_request_run_open(const char *folder, const struct gs_run_name *name, struct gs_request_run *ret_run) {
    char text[GS_RUN_NAME_SIZE];
    char path[PATH_MAX];
    uint8_t head[HEAD_SIZE] = {0};
    struct stat status;
    gs_run_name_write(name, text);
    snprintf(path, sizeof path, "%s/%s", folder, text);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return errno == ENOENT ? GS_ENOTFOUND : GS_EIO;
    }
    int error = fstat(file, &status) == 0 && pread(file, head, sizeof head, 0) >= 0 ? 0 : GS_EIO;
    struct gs_request_run run = {.size = error == 0 ? (size_t)status.st_size : 0,
                                 .count = read_number(head + 8),
                                 .lines = read_number(head + 16)};
    uint64_t most = run.size / sizeof(struct place);
    if (error == 0 &&
        (memcmp(head, magic, sizeof magic) != 0 || run.lines == 0 || run.lines > most || run.count > most ||
         HEAD_SIZE + run.lines * LINE_SIZE + run.count * sizeof(struct place) > run.size)) {
        error = GS_ENOTFOUND;
    }
    void *bytes = error == 0 ? mmap(NULL, run.size, PROT_READ, MAP_SHARED, file, 0) : MAP_FAILED;
    close(file);
    if (bytes == MAP_FAILED) {
        return error != 0 ? error : GS_EIO;
    }
    run.bytes = bytes;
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

/* The places of all entries. 0, GS_ENOMEM or GS_ECORRUPT. */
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
            error = reader.error != 0 ? GS_ECORRUPT : GS_ENOMEM;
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
    return error != 0 ? error : out->failed;
}

static void fill_filter(uint8_t *filter, uint64_t lines, const struct place *places, uint64_t count) {
    memset(filter, 0, lines * LINE_SIZE);
    for (uint64_t i = 0; i < count; i++) {
        uint8_t *line = filter + find_line(lines, places[i].fingerprint);
        for (int j = 0; j < LINE_BITS; j++) {
            uint32_t bit = find_bit(places[i].fingerprint, j);
            line[bit / 8] |= (uint8_t)(1 << bit % 8);
        }
    }
}

int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms) {
    struct gs_buffer list = {0};
    *ret_newest_ms = 0;
    int error = list_places(entries, &list, ret_newest_ms);
    if (error != 0) {
        gs_buffer_close(&list);
        return error;
    }
    struct place *places = (struct place *)list.bytes;
    uint64_t count = list.length / sizeof *places;
    uint64_t lines = count / LINE_REQUESTS + 1;
    const uint64_t numbers[] = {htole64(count), htole64(lines)};
    gs_buffer_append(out, magic, sizeof magic);
    gs_buffer_append(out, numbers, sizeof numbers);
    uint8_t *filter = gs_buffer_reserve(out, lines * LINE_SIZE);
    if (filter != NULL && count > 0) {
        qsort(places, count, sizeof *places, compare_places);
        fill_filter(filter, lines, places, count);
    }
    for (uint64_t i = 0; i < count; i++) {
        places[i] = (struct place){.fingerprint = htole64(places[i].fingerprint),
                                   .offset = htole64(places[i].offset),
                                   .length = htole64(places[i].length),
                                   .hash = htole64(places[i].hash)};
    }
    gs_buffer_append(out, places, list.length);
    gs_buffer_close(&list);
    return out->failed;
}
