#define _GNU_SOURCE /* preadv2 */
#include "node/runtime/idempotency/key_index.h"

#include <globalstate/error.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    LINE_SIZE = 128,
    FILTER_BYTES = 108,
    LINE_KEYS = 54, /* on average, which gives each 16 bits */
    KEY_BITS = 8,   /* the bits that a key sets; the false positive rate is about 1 in 1,000 */
    RUN_BITS = 20,
    RUN_MASK = GS_KEY_INDEX_RUNS_MAX - 1,
    CHUNK_LINES = 256, /* that a merge reads or writes at once */
    PAUSE_CHUNKS = 8
};

static const uint64_t magic = UINT64_C(0x67732d6b65797301);

struct header {
    uint64_t magic, lines, count, run_count;
    uint64_t runs_check, check;
};

struct line {
    uint64_t first; /* the number of its first entry */
    uint32_t count, entries_check;
    uint8_t filter[FILTER_BYTES];
    uint32_t check;
};
_Static_assert(sizeof(struct line) == LINE_SIZE && sizeof(struct header) <= LINE_SIZE, "a line never spans two pages");

static uint64_t line_offset(uint64_t number) {
    return (1 + number) * LINE_SIZE;
}

static uint64_t entry_offset(uint64_t lines, uint64_t number) {
    return line_offset(lines) + number * sizeof(uint64_t);
}

/* The lines are in the order of the fingerprints, so a merge writes them one after another. */
static uint64_t line_of(uint64_t lines, uint64_t fingerprint) {
    return (fingerprint >> 32) * lines >> 32;
}

static uint32_t check_line(const struct line *line, uint64_t number) {
    return (uint32_t)(gs_request_hash(line, offsetof(struct line, check)) + number);
}

/* Returns the key's next bit in the filter. `*state` begins as the fingerprint without its lower RUN_BITS. */
static uint32_t next_bit(uint64_t *state) {
    *state = (*state ^ *state >> 29) * UINT64_C(0x9E3779B97F4A7C15);
    return (uint32_t)((*state >> 32) * (uint64_t)FILTER_BYTES * 8 >> 32);
}

static bool passes(const struct line *line, uint64_t fingerprint) {
    uint64_t state = fingerprint >> RUN_BITS;
    bool is_set = true;
    for (int i = 0; is_set && i < KEY_BITS; i++) {
        const uint32_t bit = next_bit(&state);
        is_set = (line->filter[bit / 8] >> bit % 8 & 1) != 0;
    }
    return is_set;
}

static int read_at(int file, void *bytes, size_t length, uint64_t offset, bool may_block) {
    const struct iovec into = {.iov_base = bytes, .iov_len = length};
    ssize_t count = may_block ? -1 : preadv2(file, &into, 1, (off_t)offset, RWF_NOWAIT);
    if (!may_block && count != (ssize_t)length && (count >= 0 || errno == EAGAIN)) {
        return GS_EBUSY;
    }
    count = count < 0 ? pread(file, bytes, length, (off_t)offset) : count;
    return count == (ssize_t)length ? 0 : GS_ECORRUPT;
}

int gs_key_index_open(const char *path, struct gs_key_index *ret_index) {
    struct gs_key_index index = {.file = open(path, O_RDONLY | O_CLOEXEC)};
    struct header header = {0};
    if (index.file < 0) {
        return GS_EIO;
    }
    (void)posix_fadvise(index.file, 0, 0, POSIX_FADV_RANDOM);
    int error = read_at(index.file, &header, sizeof header, 0, true);
    if (error == 0 && (header.magic != magic || header.run_count > GS_KEY_INDEX_RUNS_MAX ||
                       header.check != gs_request_hash(&header, offsetof(struct header, check)))) {
        error = GS_ECORRUPT;
    }
    const size_t size = header.run_count * sizeof *index.runs;
    index.runs = error == 0 ? malloc(size + 1) : NULL;
    error = error != 0 ? error : read_at(index.file, index.runs, size, entry_offset(header.lines, header.count), true);
    error = error == 0 && gs_request_hash(index.runs, size) != header.runs_check ? GS_ECORRUPT : error;
    if (error != 0) {
        gs_key_index_close(&index);
        return error;
    }
    index.lines = header.lines;
    index.count = header.count;
    index.run_count = (uint32_t)header.run_count;
    *ret_index = index;
    return 0;
}

void gs_key_index_close(struct gs_key_index *index) {
    if (index->file >= 0) {
        close(index->file);
    }
    free(index->runs);
    *index = (struct gs_key_index){.file = -1};
}

static int read_lines(const struct gs_key_index *index, uint64_t first, size_t count, bool may_block,
                      struct line *ret_lines) {
    int error = read_at(index->file, ret_lines, count * LINE_SIZE, line_offset(first), may_block);
    for (size_t i = 0; error == 0 && i < count; i++) {
        error = ret_lines[i].check == check_line(&ret_lines[i], first + i) ? 0 : GS_ECORRUPT;
    }
    return error;
}

/* Replaces the contents of `out` with the entries of consecutive lines. */
static int read_entries(const struct gs_key_index *index, const struct line *lines, size_t count, bool may_block,
                        struct gs_buffer *out) {
    uint64_t total = 0;
    for (size_t i = 0; i < count; i++) {
        total += lines[i].count;
    }
    out->length = 0;
    if (total == 0 || total > index->count) {
        return total == 0 ? 0 : GS_ECORRUPT;
    }
    uint8_t *at = gs_buffer_reserve(out, total * sizeof(uint64_t));
    int error = read_at(index->file, at, out->length, entry_offset(index->lines, lines->first), may_block);
    for (size_t i = 0; error == 0 && i < count; i++) {
        const size_t size = lines[i].count * sizeof(uint64_t);
        error = size == 0 || lines[i].entries_check == (uint32_t)gs_request_hash(at, size) ? 0 : GS_ECORRUPT;
        at += size;
    }
    return error;
}

static uint64_t entry_at(const struct gs_buffer *entries, size_t offset) {
    uint64_t entry;
    memcpy(&entry, entries->bytes + offset, sizeof entry);
    return entry;
}

bool gs_key_index_may_have(const struct gs_key_index *index, uint64_t fingerprint) {
    struct line line;
    return read_lines(index, line_of(index->lines, fingerprint), 1, false, &line) != 0 || passes(&line, fingerprint);
}

int gs_key_index_find(const struct gs_key_index *index, uint64_t fingerprint, bool may_block,
                      int (*visit)(void *context, const struct gs_run_name *run), void *context) {
    struct gs_buffer entries = {0};
    struct line line;
    int error = read_lines(index, line_of(index->lines, fingerprint), 1, may_block, &line);
    error = error == 0 && passes(&line, fingerprint) ? read_entries(index, &line, 1, may_block, &entries) : error;
    for (size_t at = 0; error == 0 && at < entries.length; at += sizeof(uint64_t)) {
        const uint64_t entry = entry_at(&entries, at);
        if (entry >> RUN_BITS == fingerprint >> RUN_BITS && (entry & RUN_MASK) < index->run_count) {
            error = visit(context, &index->runs[entry & RUN_MASK]);
        }
    }
    gs_buffer_close(&entries);
    return error;
}

/* Reads a source in the order of its fingerprints. */
struct cursor {
    struct gs_key_source *source;
    uint32_t *positions; /* of the source's runs in the new index; UINT32_MAX for those that are left out */
    uint64_t next;       /* the source's next line, or the next entry of a run */
    struct gs_buffer entries;
    size_t at;
    uint64_t entry; /* the current one, as the new index has it */
    bool has_entry;
};

static void read_run(struct cursor *cursor) {
    const struct gs_request_run *run = cursor->source->run;
    for (; cursor->next < run->count && cursor->entries.length < (size_t)CHUNK_LINES * LINE_SIZE; cursor->next++) {
        const uint64_t entry = gs_request_run_fingerprint(run, cursor->next) & ~(uint64_t)RUN_MASK;
        gs_buffer_append(&cursor->entries, &entry, sizeof entry);
    }
}

static int read_chunk(struct cursor *cursor) {
    const struct gs_key_index *index = cursor->source->index;
    struct line lines[CHUNK_LINES];
    const size_t count = index->lines - cursor->next < CHUNK_LINES ? index->lines - cursor->next : CHUNK_LINES;
    int error = read_lines(index, cursor->next, count, true, lines);
    error = error != 0 ? error : read_entries(index, lines, count, true, &cursor->entries);
    cursor->next += count;
    cursor->source->is_damaged = error == GS_ECORRUPT;
    return error;
}

static int advance(struct cursor *cursor) {
    const struct gs_key_index *index = cursor->source->index;
    int error = 0;
    cursor->has_entry = false;
    while (error == 0 && !cursor->has_entry) {
        if (cursor->at < cursor->entries.length) {
            const uint64_t entry = entry_at(&cursor->entries, cursor->at);
            const uint32_t position = cursor->positions[entry & RUN_MASK];
            cursor->at += sizeof entry;
            cursor->has_entry = position != UINT32_MAX && entry >> RUN_BITS >= cursor->entry >> RUN_BITS;
            cursor->entry = cursor->has_entry ? (entry & ~(uint64_t)RUN_MASK) | position : cursor->entry;
        } else if (cursor->next == (index != NULL ? index->lines : cursor->source->run->count)) {
            break;
        } else if (index != NULL) {
            cursor->at = 0;
            error = read_chunk(cursor);
        } else {
            cursor->at = cursor->entries.length = 0;
            read_run(cursor);
        }
    }
    return error;
}

struct writer {
    int file;
    struct header header;
    struct cursor cursors[GS_KEY_INDEX_SOURCES_MAX];
    uint32_t cursor_count;
    struct gs_buffer runs, entries;
};

static int write_at(int file, const void *bytes, size_t length, uint64_t offset) {
    return length == 0 || pwrite(file, bytes, length, (off_t)offset) == (ssize_t)length ? 0 : GS_EIO;
}

/* Adds the source's runs to the new index, and their keys to `*keys`. */
static int add_source(struct writer *writer, struct gs_key_source *source, uint64_t expired_ms, uint64_t *keys) {
    const struct gs_run_name *runs = source->index != NULL ? source->index->runs : &source->name;
    const uint32_t count = source->index != NULL ? source->index->run_count : 1;
    struct cursor *cursor = &writer->cursors[writer->cursor_count++];
    cursor->source = source;
    cursor->positions = calloc(count + 1, sizeof *cursor->positions);
    for (uint32_t i = 0; i < count; i++) {
        cursor->positions[i] = runs[i].newest_ms < expired_ms ? UINT32_MAX : (uint32_t)writer->header.run_count++;
        if (cursor->positions[i] != UINT32_MAX) {
            gs_buffer_append(&writer->runs, &runs[i], sizeof *runs);
            *keys += runs[i].count;
        }
    }
    return writer->header.run_count > GS_KEY_INDEX_RUNS_MAX ? GS_ETOOBIG : advance(cursor);
}

/* Takes the line's entries from the sources. */
static int fill_line(struct writer *writer, uint64_t number, struct line *line) {
    const size_t begin = writer->entries.length;
    int error = 0;
    *line = (struct line){.first = writer->header.count};
    while (error == 0) {
        struct cursor *least = NULL;
        for (struct cursor *it = writer->cursors; it < writer->cursors + writer->cursor_count; it++) {
            least = it->has_entry && (least == NULL || it->entry < least->entry) ? it : least;
        }
        if (least == NULL || line_of(writer->header.lines, least->entry) > number) {
            break;
        }
        uint64_t state = least->entry >> RUN_BITS;
        for (int i = 0; i < KEY_BITS; i++) {
            const uint32_t bit = next_bit(&state);
            line->filter[bit / 8] |= (uint8_t)(1 << bit % 8);
        }
        gs_buffer_append(&writer->entries, &least->entry, sizeof least->entry);
        line->count++;
        error = advance(least);
    }
    if (error == 0 && line->count > 0) {
        line->entries_check = (uint32_t)gs_request_hash(writer->entries.bytes + begin, writer->entries.length - begin);
    }
    line->check = check_line(line, number);
    writer->header.count += line->count;
    return error;
}

static int write_chunk(struct writer *writer, uint64_t first) {
    struct line lines[CHUNK_LINES];
    const uint64_t offset = entry_offset(writer->header.lines, writer->header.count);
    size_t count = 0;
    int error = 0;
    writer->entries.length = 0;
    for (; error == 0 && count < CHUNK_LINES && first + count < writer->header.lines; count++) {
        error = fill_line(writer, first + count, &lines[count]);
    }
    error = error != 0 ? error : write_at(writer->file, lines, count * LINE_SIZE, line_offset(first));
    return error != 0 ? error : write_at(writer->file, writer->entries.bytes, writer->entries.length, offset);
}

static int finish(struct writer *writer) {
    struct header *header = &writer->header;
    const struct gs_buffer *runs = &writer->runs;
    header->runs_check = gs_request_hash(runs->length > 0 ? (const void *)runs->bytes : "", runs->length);
    header->check = gs_request_hash(header, offsetof(struct header, check));
    const int error = write_at(writer->file, runs->bytes, runs->length, entry_offset(header->lines, header->count));
    return error != 0 ? error : write_at(writer->file, header, sizeof *header, 0);
}

int gs_key_index_write(int file, struct gs_key_merge *merge) {
    struct writer writer = {.file = file, .header = {.magic = magic}};
    uint64_t keys = 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < merge->source_count; i++) {
        error = add_source(&writer, &merge->sources[i], merge->expired_ms, &keys);
    }
    writer.header.lines = keys / LINE_KEYS + 1;
    for (uint64_t chunk = 0; error == 0 && chunk * CHUNK_LINES < writer.header.lines; chunk++) {
        error = write_chunk(&writer, chunk * CHUNK_LINES);
        /* A large amount of unflushed data would delay the commits of the log. */
        if (error == 0 && merge->pause != NULL && (chunk + 1) % PAUSE_CHUNKS == 0) {
            error = fdatasync(file) != 0 ? GS_EIO : merge->pause(merge->context) ? 0 : GS_ESHUTDOWN;
        }
    }
    error = error != 0 ? error : finish(&writer);
    for (uint32_t i = 0; i < writer.cursor_count; i++) {
        free(writer.cursors[i].positions);
        gs_buffer_close(&writer.cursors[i].entries);
    }
    gs_buffer_close(&writer.runs);
    gs_buffer_close(&writer.entries);
    return error;
}
