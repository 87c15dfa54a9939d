#include "node/store/log/segment.h"

#include "gossip/bytes.h"
#include "gossip/joint.h"
#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/store/compression.h"
#include "node/store/index/version_list.h"

#include <stdlib.h>
#include <string.h>

/* These belong to the stored format, and must not follow a later format of batches. */
enum { AUTHOR_SIZE = 45, ORIGIN_AT = 17, CLOCK_LOW_BITS = 16, REQUEST_SLOT = 1, PROOF_MARK = 0x80 };
enum { VERSION = 1, HASH_SEARCH_BYTES = 4096 };
enum { BIN8 = 0xc4, STR8 = 0xd9, KEY_SIZE = 16 }; /* of MessagePack */
enum stream { NUMBERS, TEXT, NAMES, RANDOM, STREAMS };
enum form { VERBATIM, NEW_AUTHOR, CONTINUED };

/* What later records of the segment can refer to. `author` is NULL for a verbatim record. */
struct known {
    struct gs_head head;
    const uint8_t *author;
};

/* The state of the encoder, which fills `out`, or of the decoder, which consumes `in`. */
struct coder {
    struct gs_buffer out[STREAMS];
    struct gs_slice in[STREAMS];
    int error;
    uint64_t position, clock_high; /* of the previous record */
    struct known *known;           /* for each earlier record */
    uint32_t count, capacity;
    struct gs_buffer batch, record, text; /* scratch space */
};

static void fail(struct coder *coder, int error) {
    coder->error = coder->error != 0 ? coder->error : error;
}

static int close_coder(struct coder *coder) {
    for (int i = 0; i < STREAMS; i++) {
        gs_buffer_close(&coder->out[i]);
    }
    gs_buffer_close(&coder->batch);
    gs_buffer_close(&coder->record);
    gs_buffer_close(&coder->text);
    free(coder->known);
    return coder->error;
}

static void remember(struct coder *coder, const struct known *known) {
    gs_array_grow(NULL, &coder->known, coder->count, &coder->capacity, 64, sizeof *coder->known);
    coder->known[coder->count++] = *known;
}

void gs_segment_add(struct gs_segment *segment, const struct gs_log_row *row) {
    gs_array_grow(NULL, &segment->rows, segment->count, &segment->capacity, 64, sizeof *segment->rows);
    segment->rows[segment->count++] = *row;
}

static int compare_position(const void *position, const void *row) {
    const uint64_t wanted = *(const uint64_t *)position;
    const uint64_t found = ((const struct gs_log_row *)row)->position;
    return (wanted > found) - (wanted < found);
}

struct gs_log_row *gs_segment_find(const struct gs_segment *segment, uint64_t position) {
    return segment->count > 0
               ? bsearch(&position, segment->rows, segment->count, sizeof *segment->rows, compare_position)
               : NULL;
}

void gs_segment_close(struct gs_segment *segment) {
    free(segment->rows);
    gs_arena_close(&segment->arena);
    *segment = (struct gs_segment){0};
}

static void append_fixed(struct gs_buffer *out, uint64_t number, int size) {
    gs_put_be(gs_buffer_reserve(out, (size_t)size), number, size);
}

static void checksum_of(struct gs_slice bytes, uint64_t last, uint8_t ret_checksum[GS_LOG_CHECKSUM_SIZE]) {
    uint8_t position[8];
    gs_put_be(position, last, 8);
    gs_hash16("gs-segment-v1", position, sizeof position, bytes.bytes, bytes.length, ret_checksum);
}

/* The hash that a batch has of an item beside it. False for the items whose whole hash is not in the batch. */
static bool hash_item(struct gs_slice item, gs_hash *ret_hash) {
    struct gs_joint joint;
    if (gs_joint_parse(item, &joint)) {
        gs_joint_hash(&joint, ret_hash);
        return true;
    }
    if (item.length < 2 || item.bytes[0] == PROOF_MARK || (item.bytes[0] == 0 && item.bytes[1] == REQUEST_SLOT)) {
        return false;
    }
    gs_hash_bytes(item.bytes[0] > PROOF_MARK ? "gs-data-v1" : "gs-sealed-v1", item.bytes, item.length, ret_hash);
    return true;
}

static uint32_t begin_items(struct gs_reader *reader, struct gs_slice detached) {
    gs_reader_init(reader, detached.bytes, detached.length);
    return gs_read_array(reader, 2 * GS_RECORD_PARTS_MAX) / 2;
}

static struct gs_slice next_item(struct gs_reader *reader) {
    (void)gs_read_uint(reader);
    return gs_read_bin(reader, GS_RECORD_BYTES_MAX);
}

static void put(struct coder *coder, uint64_t number) {
    gs_version_number_write(number, &coder->out[NUMBERS]);
}

/* Whether one of eight bytes can begin a header. The XOR makes such a byte 0, and the subtraction sets its top bit. */
static bool may_have_header(const uint8_t *bytes) {
    const uint64_t ones = UINT64_MAX / 0xff;
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    const uint64_t strings = word ^ STR8 * ones, bins = word ^ BIN8 * ones;
    return ((((strings - ones) & ~strings) | ((bins - ones) & ~bins)) & 0x80 * ones) != 0;
}

/* The offset of the first two bytes that look like the header of a key, a hash or a long string, or else the length. */
static size_t find_header(const uint8_t *bytes, size_t length) {
    for (size_t at = 0; at + 2 <= length;) {
        while (at + 8 <= length && !may_have_header(bytes + at)) {
            at += 8;
        }
        for (const size_t end = at + 8; at < end && at + 2 <= length; at++) {
            const uint8_t size = bytes[at + 1];
            if (bytes[at] == STR8 || (bytes[at] == BIN8 && (size == KEY_SIZE || size == GS_HASH_SIZE))) {
                return at;
            }
        }
    }
    return length;
}

static bool is_name(struct gs_slice text) {
    return text.length >= 2 * KEY_SIZE && gs_id_valid(text);
}

/* Random bytes and generated ids would spoil the entropy coding of the text, so they move to their own streams. The
 * encoding is correct even where the bytes only look like a header. */
static void put_bytes(struct coder *coder, struct gs_slice bytes) {
    for (size_t at = 0; at < bytes.length;) {
        const size_t header = at + find_header(bytes.bytes + at, bytes.length - at);
        const size_t end = header < bytes.length ? header + 2 : header;
        gs_buffer_append(&coder->out[TEXT], bytes.bytes + at, end - at);
        at = end;
        if (header < bytes.length) {
            const struct gs_slice value = gs_slice_make(bytes.bytes + end, bytes.bytes[header + 1]);
            const bool is_random = bytes.bytes[header] == BIN8;
            const bool moves = value.length <= bytes.length - end && (is_random || is_name(value));
            gs_buffer_byte(&coder->out[TEXT], moves ? 1 : 0);
            gs_buffer_append(&coder->out[is_random ? RANDOM : NAMES], value.bytes, moves ? value.length : 0);
            at += moves ? value.length : 0;
        }
    }
}

static void put_text(struct coder *coder, struct gs_slice text) {
    put(coder, text.length);
    put_bytes(coder, text);
}

static void put_position(struct coder *coder, uint64_t position) {
    GS_ASSERT(position > coder->position);
    put(coder, position - coder->position);
    coder->position = position;
}

/* How many records ago the batch with this head was, or 0. */
static uint32_t distance_to(const struct coder *coder, const struct gs_head *head) {
    for (uint32_t i = coder->count; i-- > 0;) {
        const struct known *known = &coder->known[i];
        if (known->author != NULL && known->head.seq == head->seq &&
            gs_origin_equal(&known->head.origin, &head->origin) &&
            memcmp(&known->head.hash, &head->hash, GS_HASH_SIZE) == 0) {
            return coder->count - i;
        }
    }
    return 0;
}

static void put_head(struct coder *coder, const struct gs_batch_head *head) {
    const struct gs_head previous = {.origin = head->origin, .seq = head->first_seq - 1, .hash = head->prev_hash};
    const uint32_t distance = distance_to(coder, &previous);
    if (distance > 0 &&
        memcmp(coder->known[coder->count - distance].author, head->signed_bytes.bytes, AUTHOR_SIZE) == 0) {
        put(coder, CONTINUED + distance - 1);
    } else {
        put(coder, NEW_AUTHOR);
        put(coder, previous.seq);
        gs_buffer_append(&coder->out[TEXT], head->signed_bytes.bytes, AUTHOR_SIZE);
        gs_buffer_append(&coder->out[RANDOM], &previous.hash, GS_HASH_SIZE);
    }
    const uint64_t high = head->clock_first >> CLOCK_LOW_BITS;
    put(coder, head->count);
    put(coder, high >= coder->clock_high ? 2 * (high - coder->clock_high) : 2 * (coder->clock_high - high) - 1);
    put(coder, head->clock_first - (high << CLOCK_LOW_BITS));
    put(coder, head->clock_last - head->clock_first);
    coder->clock_high = high;
    put(coder, head->dep_count);
    for (uint32_t i = 0; i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        const uint32_t dep_distance = distance_to(coder, &dep);
        put(coder, dep_distance);
        if (dep_distance == 0) {
            put(coder, dep.seq);
            gs_buffer_append(&coder->out[TEXT], &dep.origin, GS_ORIGIN_SIZE);
            gs_buffer_append(&coder->out[RANDOM], &dep.hash, GS_HASH_SIZE);
        }
    }
}

/* One more than the offset of the item's hash near the start of `body`, or 0. */
static size_t find_hash(struct gs_slice body, struct gs_slice item) {
    gs_hash hash;
    const bool has_hash = hash_item(item, &hash);
    for (size_t at = 0; has_hash && at < HASH_SEARCH_BYTES && at + GS_HASH_SIZE <= body.length; at++) {
        if (body.bytes[at] == hash.bytes[0] && memcmp(body.bytes + at, &hash, GS_HASH_SIZE) == 0) {
            return at + 1;
        }
    }
    return 0;
}

static void put_body(struct coder *coder, struct gs_slice body, struct gs_slice detached) {
    struct gs_reader reader;
    put_text(coder, detached);
    for (uint32_t left = begin_items(&reader, detached); left > 0; left--) {
        const size_t found = find_hash(body, next_item(&reader));
        put(coder, found);
        if (found > 0) {
            put_bytes(coder, gs_slice_make(body.bytes, found - 1));
            body = gs_slice_make(body.bytes + found - 1 + GS_HASH_SIZE, body.length - (found - 1 + GS_HASH_SIZE));
        }
    }
    put_text(coder, body);
}

/* The record parser accepts only the shortest MessagePack headers, so the decoder can write them again. */
static void put_record(struct coder *coder, const struct gs_log_row *row) {
    struct gs_record record;
    struct gs_batch_head head;
    put_position(coder, row->position);
    if (gs_record_parse_head(row->record, &record, &head) != 0 || !gs_origin_equal(&head.origin, &row->origin) ||
        head.first_seq != row->first_seq || gs_batch_last_seq(&head) != row->last_seq) {
        put(coder, VERBATIM);
        put(coder, row->first_seq);
        put(coder, row->last_seq);
        gs_buffer_append(&coder->out[TEXT], &row->origin, GS_ORIGIN_SIZE);
        put_text(coder, row->record);
        remember(coder, &(struct known){.author = NULL});
        return;
    }
    put_head(coder, &head);
    put_body(coder, head.body, record.detached);
    gs_buffer_append(&coder->out[RANDOM], head.signature, GS_SIGNATURE_SIZE);
    remember(coder, &(struct known){{head.origin, row->last_seq, head.hash}, record.batch.bytes});
}

static void put_list(struct coder *coder, const struct gs_log_row *row) {
    put_position(coder, row->position);
    put_text(coder, row->record);
}

static int encode(const struct gs_segment *segment, uint64_t last,
                  void (*put_row)(struct coder *coder, const struct gs_log_row *row), struct gs_buffer *out) {
    GS_ASSERT(out->length == 0 && (segment->count == 0 || segment->rows[segment->count - 1].position <= last));
    struct coder coder = {.error = segment->count > GS_SEGMENT_ROWS_MAX ? GS_ETOOBIG : 0};
    size_t size = 0;
    for (int stream = NUMBERS; stream < RANDOM; stream++) {
        gs_buffer_byte(&coder.out[stream], VERSION); /* so that no stream begins like a zstd frame */
    }
    put(&coder, segment->count);
    for (uint32_t i = 0; coder.error == 0 && i < segment->count; i++) {
        put_row(&coder, &segment->rows[i]);
        size += segment->rows[i].record.length;
        fail(&coder, size > GS_SEGMENT_BYTES_MAX ? GS_ETOOBIG : 0);
    }
    (void)gs_buffer_reserve(out, GS_LOG_CHECKSUM_SIZE);
    for (int stream = NUMBERS; stream < RANDOM; stream++) {
        const struct gs_slice stored = gs_value_compress(gs_contents_of(&coder.out[stream]), &coder.batch);
        gs_version_number_write(stored.length, out);
        gs_buffer_append(out, stored.bytes, stored.length);
    }
    gs_buffer_append(out, coder.out[RANDOM].bytes, coder.out[RANDOM].length);
    if (coder.error == 0) {
        checksum_of(gs_slice_make(out->bytes + GS_LOG_CHECKSUM_SIZE, out->length - GS_LOG_CHECKSUM_SIZE), last,
                    out->bytes);
    }
    return close_coder(&coder);
}

/* After an error, all reads return zeros or nothing. */
static uint64_t take_from(struct coder *coder, enum stream stream, uint64_t max) {
    uint64_t number = 0;
    if (coder->error != 0 || gs_version_number_read(&coder->in[stream], &number) != 0 || number > max) {
        fail(coder, GS_ECORRUPT);
        return 0;
    }
    return number;
}

static uint64_t take(struct coder *coder, uint64_t max) {
    return take_from(coder, NUMBERS, max);
}

static struct gs_slice take_bytes(struct coder *coder, enum stream stream, uint64_t length) {
    const struct gs_slice rest = coder->in[stream];
    fail(coder, length > rest.length ? GS_ECORRUPT : 0);
    if (coder->error != 0 || length == 0) {
        return gs_slice_make("", 0);
    }
    coder->in[stream] = gs_slice_make(rest.bytes + length, rest.length - length);
    return gs_slice_make(rest.bytes, length);
}

static void take_into(struct coder *coder, enum stream stream, uint64_t length, struct gs_buffer *out) {
    const struct gs_slice bytes = take_bytes(coder, stream, length);
    gs_buffer_append(out, bytes.bytes, bytes.length);
}

/* The inverse of put_bytes. */
static void restore_bytes(struct coder *coder, uint64_t length, struct gs_buffer *out) {
    while (coder->error == 0 && length > 0) {
        const struct gs_slice text = coder->in[TEXT];
        const size_t searched = length < text.length ? length : text.length;
        const size_t header = find_header(text.bytes, searched);
        const uint64_t copied = header < searched ? header + 2 : length;
        take_into(coder, TEXT, copied, out);
        length -= copied;
        if (header < searched && take_from(coder, TEXT, text.bytes[header + 1] <= length ? 1 : 0) == 1) {
            take_into(coder, text.bytes[header] == BIN8 ? RANDOM : NAMES, text.bytes[header + 1], out);
            length -= text.bytes[header + 1];
        }
    }
}

/* The result is valid until the next call. */
static struct gs_slice take_text(struct coder *coder, uint64_t length_max) {
    coder->text.length = 0;
    restore_bytes(coder, take(coder, length_max), &coder->text);
    return coder->error == 0 && coder->text.length > 0 ? gs_contents_of(&coder->text) : gs_slice_make("", 0);
}

static void take_copy(struct coder *coder, enum stream stream, void *to, size_t length) {
    const struct gs_slice bytes = take_bytes(coder, stream, length);
    memcpy(to, bytes.bytes, bytes.length);
}

static struct known known_at(struct coder *coder, uint64_t distance) {
    if (distance > coder->count || coder->known[coder->count - distance].author == NULL) {
        fail(coder, GS_ECORRUPT);
        return (struct known){.author = NULL};
    }
    return coder->known[coder->count - distance];
}

static struct known take_previous(struct coder *coder, uint64_t form) {
    if (form >= CONTINUED) {
        return known_at(coder, form - CONTINUED + 1);
    }
    struct known previous = {.head.seq = take(coder, GS_SEQ_MAX)};
    previous.author = take_bytes(coder, TEXT, AUTHOR_SIZE).bytes;
    take_copy(coder, RANDOM, &previous.head.hash, GS_HASH_SIZE);
    return previous;
}

/* Writes the head and the deps to `batch`, with a body length of 0. */
static void take_head(struct coder *coder, const struct known *previous, struct gs_log_row *row) {
    struct gs_buffer *batch = &coder->batch;
    const uint64_t count = take(coder, GS_BATCH_EVENTS_MAX);
    const uint64_t step = take(coder, UINT64_MAX);
    coder->clock_high += step % 2 == 0 ? step / 2 : 0 - (step / 2 + 1);
    const uint64_t clock = (coder->clock_high << CLOCK_LOW_BITS) + take(coder, UINT64_MAX);
    memcpy(&row->origin, previous->author + ORIGIN_AT, GS_ORIGIN_SIZE);
    row->first_seq = previous->head.seq + 1;
    row->last_seq = previous->head.seq + count;
    gs_buffer_append(batch, previous->author, AUTHOR_SIZE);
    append_fixed(batch, row->first_seq, 8);
    append_fixed(batch, count, 4);
    append_fixed(batch, clock, 8);
    append_fixed(batch, clock + take(coder, UINT64_MAX), 8);
    gs_buffer_append(batch, &previous->head.hash, GS_HASH_SIZE);
    const uint64_t dep_count = take(coder, GS_BATCH_DEPS_MAX);
    append_fixed(batch, dep_count, 2);
    append_fixed(batch, 0, 4);
    for (uint64_t i = 0; coder->error == 0 && i < dep_count; i++) {
        const uint64_t distance = take(coder, GS_SEGMENT_ROWS_MAX);
        struct gs_head dep =
            distance > 0 ? known_at(coder, distance).head : (struct gs_head){.seq = take(coder, GS_SEQ_MAX)};
        if (distance == 0) {
            take_copy(coder, TEXT, &dep.origin, GS_ORIGIN_SIZE);
            take_copy(coder, RANDOM, &dep.hash, GS_HASH_SIZE);
        }
        gs_buffer_append(batch, &dep.origin, GS_ORIGIN_SIZE);
        append_fixed(batch, dep.seq, 8);
        gs_buffer_append(batch, &dep.hash, GS_HASH_SIZE);
    }
}

/* Appends the body to `batch`, sets its length in the head, and returns the detached data. */
static struct gs_slice take_body(struct coder *coder) {
    struct gs_buffer *batch = &coder->batch;
    struct gs_reader reader;
    const size_t start = batch->length;
    const struct gs_slice detached = take_text(coder, GS_RECORD_BYTES_MAX);
    for (uint32_t left = begin_items(&reader, detached); coder->error == 0 && left > 0; left--) {
        const struct gs_slice item = next_item(&reader);
        const uint64_t found = take(coder, HASH_SEARCH_BYTES);
        gs_hash hash = {0};
        if (found > 0) {
            fail(coder, hash_item(item, &hash) ? 0 : GS_ECORRUPT);
            restore_bytes(coder, found - 1, batch);
            gs_buffer_append(batch, &hash, GS_HASH_SIZE);
        }
    }
    restore_bytes(coder, take(coder, GS_BATCH_BYTES_MAX), batch);
    for (int i = 0; coder->error == 0 && i < 4; i++) {
        batch->bytes[GS_BATCH_HEAD_SIZE - 1 - i] = (uint8_t)((batch->length - start) >> 8 * i);
    }
    return detached;
}

static void take_record(struct coder *coder, struct gs_log_row *row) {
    const uint64_t form = take(coder, CONTINUED + GS_SEGMENT_ROWS_MAX);
    if (form == VERBATIM) {
        row->first_seq = take(coder, UINT64_MAX);
        row->last_seq = take(coder, UINT64_MAX);
        take_copy(coder, TEXT, &row->origin, GS_ORIGIN_SIZE);
        row->record = take_text(coder, GS_SEGMENT_BYTES_MAX);
        remember(coder, &(struct known){.author = NULL});
        return;
    }
    const struct known previous = take_previous(coder, form);
    if (coder->error != 0) {
        return;
    }
    coder->batch.length = coder->record.length = 0;
    take_head(coder, &previous, row);
    const struct gs_slice detached = take_body(coder);
    struct known known = {.head = {.origin = row->origin, .seq = row->last_seq}, .author = previous.author};
    gs_hash_bytes("gs-batch-v1", coder->batch.bytes, coder->batch.length, &known.head.hash);
    remember(coder, &known);
    take_into(coder, RANDOM, GS_SIGNATURE_SIZE, &coder->batch);
    gs_write_array(&coder->record, 2);
    gs_write_bin(&coder->record, coder->batch.bytes, coder->batch.length);
    gs_buffer_append(&coder->record, detached.bytes, detached.length);
    row->record = gs_contents_of(&coder->record);
}

static void take_list(struct coder *coder, struct gs_log_row *row) {
    row->record = take_text(coder, GS_SEGMENT_BYTES_MAX);
}

/* The other streams precede the random bytes, so they are taken from there. */
static void open_streams(struct coder *coder, struct gs_slice bytes, uint64_t last) {
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
    coder->in[RANDOM] = bytes;
    const struct gs_slice stored = take_bytes(coder, RANDOM, sizeof checksum);
    checksum_of(coder->in[RANDOM], last, checksum);
    fail(coder, gs_slice_compare(stored, gs_slice_make(checksum, sizeof checksum)) != 0 ? GS_ECORRUPT : 0);
    for (enum stream stream = NUMBERS; stream < RANDOM; stream++) {
        coder->in[stream] = take_bytes(coder, RANDOM, take_from(coder, RANDOM, UINT64_MAX));
        fail(coder, gs_value_expand(&coder->in[stream], 2 * (size_t)GS_SEGMENT_BYTES_MAX, &coder->out[stream]));
        fail(coder, take_from(coder, stream, VERSION) != VERSION ? GS_ECORRUPT : 0);
    }
}

static int decode(struct gs_slice bytes, uint64_t last, uint64_t until,
                  void (*take_row)(struct coder *coder, struct gs_log_row *row), struct gs_segment *ret_segment) {
    struct coder coder = {.error = 0};
    size_t size = 0;
    gs_segment_close(ret_segment);
    open_streams(&coder, bytes, last);
    for (uint64_t left = take(&coder, GS_SEGMENT_ROWS_MAX); coder.error == 0 && left > 0; left--) {
        const uint64_t step = take(&coder, last - coder.position);
        struct gs_log_row row = {.position = coder.position += step};
        fail(&coder, step == 0 ? GS_ECORRUPT : 0);
        if (row.position > until) {
            break;
        }
        take_row(&coder, &row);
        size += row.record.length;
        fail(&coder, size > GS_SEGMENT_BYTES_MAX ? GS_ECORRUPT : 0);
        if (coder.error == 0) {
            row.record.bytes = gs_arena_copy(&ret_segment->arena, row.record.bytes, row.record.length);
            gs_segment_add(ret_segment, &row);
        }
    }
    const int error = close_coder(&coder);
    if (error != 0) {
        gs_segment_close(ret_segment);
    }
    return error;
}

int gs_segment_decode_records(struct gs_slice bytes, uint64_t last, uint64_t until, struct gs_segment *ret_segment) {
    return decode(bytes, last, until, take_record, ret_segment);
}

int gs_segment_decode_lists(struct gs_slice bytes, uint64_t last, struct gs_segment *ret_segment) {
    return decode(bytes, last, last, take_list, ret_segment);
}

static int verify(const struct gs_segment *segment, uint64_t last,
                  void (*take_row)(struct coder *coder, struct gs_log_row *row), const struct gs_buffer *encoded) {
    struct gs_segment decoded = {0};
    int error = decode(gs_contents_of(encoded), last, last, take_row, &decoded);
    error = error == 0 && decoded.count != segment->count ? GS_ECORRUPT : error;
    for (uint32_t i = 0; error == 0 && i < decoded.count; i++) {
        const struct gs_log_row *a = &segment->rows[i];
        const struct gs_log_row *b = &decoded.rows[i];
        const bool is_same = a->position == b->position && gs_origin_equal(&a->origin, &b->origin) &&
                             a->first_seq == b->first_seq && a->last_seq == b->last_seq &&
                             gs_slice_compare(a->record, b->record) == 0;
        error = is_same ? 0 : GS_ECORRUPT;
    }
    gs_segment_close(&decoded);
    return error;
}

int gs_segment_encode_records(const struct gs_segment *segment, uint64_t last, struct gs_buffer *out) {
    const int error = encode(segment, last, put_record, out);
    return error != 0 ? error : verify(segment, last, take_record, out);
}

int gs_segment_encode_lists(const struct gs_segment *segment, uint64_t last, struct gs_buffer *out) {
    const int error = encode(segment, last, put_list, out);
    return error != 0 ? error : verify(segment, last, take_list, out);
}

void gs_segment_outline(const struct gs_segment *segment, const gs_origin *origin, struct gs_buffer *out) {
    struct gs_log_row before = {0};
    for (const struct gs_log_row *row = segment->rows; row != segment->rows + segment->count; row++) {
        if (gs_origin_equal(&row->origin, origin)) {
            const bool is_next_event = row->first_seq == before.last_seq + 1 && row->last_seq == row->first_seq;
            gs_version_number_write(2 * (row->position - before.position) + (is_next_event ? 0 : 1), out);
            if (!is_next_event) {
                gs_version_number_write(row->first_seq - before.last_seq - 1, out);
                gs_version_number_write(row->last_seq - row->first_seq, out);
            }
            before = *row;
        }
    }
}

bool gs_segment_outline_next(struct gs_slice *outline, struct gs_log_row *row) {
    uint64_t step = 0, skipped = 0, further = 0;
    if (gs_version_number_read(outline, &step) != 0 ||
        (step % 2 == 1 &&
         (gs_version_number_read(outline, &skipped) != 0 || gs_version_number_read(outline, &further) != 0))) {
        return false;
    }
    row->position += step / 2;
    row->first_seq = row->last_seq + 1 + skipped;
    row->last_seq = row->first_seq + further;
    return true;
}
