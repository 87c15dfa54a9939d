#define _DEFAULT_SOURCE /* madvise, htole64 */
#include "node/runtime/idempotency/request_run.h"

#include "node/core/state/idempotency.h"

#include <endian.h>
#include <fcntl.h>
#include <sodium.h>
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

static uint64_t hash(const void *bytes, size_t length) {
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

bool gs_request_run_may_have(const struct gs_request_run *run, uint64_t fingerprint) {
    if (run->filter == NULL) {
        return true;
    }
    const uint8_t *line = run->filter + find_line(run->lines, fingerprint);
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

uint64_t gs_request_fingerprint(const uint8_t name[20]) {
    return hash(name, 20);
}

static const struct gs_idempotency_entry *search(const struct gs_request_run *run, uint64_t fingerprint,
                                                 const uint8_t name[20], struct gs_arena *arena) {
    size_t entries = HEAD_SIZE + run->lines * LINE_SIZE + run->count * sizeof(struct place);
    for (uint64_t i = find_first(run, fingerprint); i < run->count; i++) {
        struct place place = read_place(run, i);
        if (place.fingerprint != fingerprint) {
            return NULL;
        }
        if (place.offset > run->size - entries || place.length > run->size - entries - place.offset) {
            continue;
        }
        const uint8_t *bytes = run->bytes + entries + place.offset;
        struct gs_reader reader;
        gs_reader_init(&reader, bytes, place.length);
        const struct gs_idempotency_entry *entry =
            hash(bytes, place.length) == place.hash ? gs_idempotency_read(&reader, arena) : NULL;
        if (entry != NULL && memcmp(entry->name, name, sizeof entry->name) == 0) {
            return entry;
        }
    }
    return NULL;
}

/* Otherwise the filter's false positives would gradually make every file's index resident. The pages stay cached. */
static void release_pages(const struct gs_request_run *run) {
    (void)madvise((void *)(uintptr_t)run->bytes, run->size, MADV_DONTNEED);
}

const struct gs_idempotency_entry *gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                                                       const uint8_t name[20], struct gs_arena *arena) {
    if (!gs_request_run_may_have(run, fingerprint)) {
        return NULL;
    }
    const struct gs_idempotency_entry *entry = search(run, fingerprint, name, arena);
    if (entry == NULL) {
        release_pages(run);
    }
    return entry;
}

bool gs_request_run_open(const char *path, struct gs_request_run *ret_run) {
    struct gs_request_run run = {0};
    struct stat status;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    void *bytes = file >= 0 && fstat(file, &status) == 0 && status.st_size >= HEAD_SIZE
                      ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, file, 0)
                      : MAP_FAILED;
    if (file >= 0) {
        close(file);
    }
    if (bytes == MAP_FAILED) {
        return false;
    }
    run.bytes = bytes;
    run.size = (size_t)status.st_size;
    run.count = read_number(run.bytes + 8);
    run.lines = read_number(run.bytes + 16);
    uint64_t most = run.size / sizeof(struct place);
    if (memcmp(run.bytes, magic, sizeof magic) != 0 || run.lines == 0 || run.lines > most || run.count > most ||
        HEAD_SIZE + run.lines * LINE_SIZE + run.count * sizeof(struct place) > run.size) {
        munmap(bytes, run.size);
        return false;
    }
    run.filter = malloc(run.lines * LINE_SIZE);
    if (run.filter != NULL) {
        memcpy(run.filter, run.bytes + HEAD_SIZE, run.lines * LINE_SIZE);
    }
    release_pages(&run);
    (void)madvise(bytes, run.size, MADV_RANDOM);
    *ret_run = run;
    return true;
}

void gs_request_run_close(struct gs_request_run *run) {
    free(run->filter);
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
            const struct place place = {.fingerprint = gs_request_fingerprint(entry->name),
                                        .offset = (uint64_t)(start - entries.bytes),
                                        .length = length,
                                        .hash = hash(start, length)};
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
