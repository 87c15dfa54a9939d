#include "node/service/subscriptions/statement.h"

#include <globalstate/codec.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { PLACE_MEMBERS = 5, LEASE_MEMBERS = 2, GROUP_HEAD = 5, PARKED_MEMBERS = 4, ORIGIN_TEXT = 2 * GS_ORIGIN_SIZE };

void gs_statement_write_origin(const gs_origin *origin, struct gs_buffer *out) {
    char text[ORIGIN_TEXT + 1];
    sodium_bin2hex(text, sizeof text, origin->bytes, GS_ORIGIN_SIZE);
    gs_write_str(out, text, ORIGIN_TEXT);
}

gs_origin gs_statement_read_origin(struct gs_reader *reader) {
    gs_origin origin = {0};
    size_t length = 0;
    struct gs_slice text = gs_read_str(reader, ORIGIN_TEXT);
    if (reader->error == 0 && (sodium_hex2bin(origin.bytes, GS_ORIGIN_SIZE, (const char *)text.bytes, text.length, NULL,
                                              &length, NULL) != 0 ||
                               length != GS_ORIGIN_SIZE)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    return origin;
}

static int compare_numbers(uint64_t a, uint64_t b) {
    return a < b ? -1 : a > b ? 1 : 0;
}

/* Returns 0 if the events have the same delivery state. */
static int compare_delivery_states(const struct gs_work_item *a, const struct gs_work_item *b) {
    int order = gs_origin_compare(&a->origin, &b->origin);
    order = order != 0 ? order : compare_numbers(a->lease, b->lease);
    order = order != 0 ? order : compare_numbers(a->attempts, b->attempts);
    order = order != 0 ? order : compare_numbers(a->unanswered, b->unanswered);
    return order != 0 ? order : compare_numbers(a->due_ms, b->due_ms);
}

static int compare_items(const void *a, const void *b) {
    const struct gs_work_item *one = *(const struct gs_work_item *const *)a;
    const struct gs_work_item *other = *(const struct gs_work_item *const *)b;
    int order = compare_delivery_states(one, other);
    return order != 0 ? order : compare_numbers(one->seq, other->seq);
}

static uint32_t lease_index(const struct gs_work *work, uint32_t number) {
    uint32_t at = 0;
    while (at < work->lease_count && work->leases[at].number != number) {
        at++;
    }
    return number == 0 || at == work->lease_count ? 0 : at + 1;
}

static uint32_t group_end(struct gs_work_item *const *sorted, uint32_t count, uint32_t first) {
    uint32_t end = first + 1;
    while (end < count && compare_delivery_states(sorted[first], sorted[end]) == 0) {
        end++;
    }
    return end;
}

static void write_group(const struct gs_work *work, struct gs_work_item *const *sorted, uint32_t first, uint32_t end,
                        struct gs_buffer *out) {
    const struct gs_work_item *item = sorted[first];
    uint64_t before = 0;
    gs_write_array(out, GROUP_HEAD + end - first);
    gs_statement_write_origin(&item->origin, out);
    gs_write_uint(out, lease_index(work, item->lease));
    gs_write_uint(out, item->attempts);
    gs_write_uint(out, item->unanswered ? 1 : 0);
    gs_write_uint(out, item->due_ms);
    for (uint32_t i = first; i < end; i++) {
        gs_write_uint(out, sorted[i]->seq - before);
        before = sorted[i]->seq;
    }
}

static void write_items(const struct gs_work *work, struct gs_buffer *out) {
    struct gs_work_item **sorted = malloc((work->count + 1) * sizeof *sorted);
    uint32_t groups = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        sorted[i] = &work->items[i];
    }
    qsort(sorted, work->count, sizeof *sorted, compare_items);
    for (uint32_t at = 0; at < work->count; at = group_end(sorted, work->count, at)) {
        groups++;
    }
    gs_write_array(out, groups);
    for (uint32_t at = 0; at < work->count;) {
        uint32_t end = group_end(sorted, work->count, at);
        write_group(work, sorted, at, end, out);
        at = end;
    }
    free(sorted);
}

void gs_statement_write_place(const struct gs_place_statement *statement, const struct gs_work *work,
                              struct gs_buffer *out) {
    gs_write_array(out, PLACE_MEMBERS);
    gs_write_str(out, statement->cursor.bytes, statement->cursor.length);
    gs_write_uint(out, statement->gone);
    gs_write_uint(out, statement->written_ms);
    gs_write_array(out, work->lease_count);
    for (uint32_t i = 0; i < work->lease_count; i++) {
        gs_write_array(out, LEASE_MEMBERS);
        gs_write_str(out, work->leases[i].id, strlen(work->leases[i].id));
        gs_write_uint(out, work->leases[i].until_ms);
    }
    write_items(work, out);
}

void gs_statement_write_parked(const struct gs_work *work, struct gs_buffer *out) {
    gs_write_array(out, work->parked_count);
    for (uint32_t i = 0; i < work->parked_count; i++) {
        const struct gs_parked *parked = &work->parked[i];
        gs_write_array(out, PARKED_MEMBERS);
        gs_statement_write_origin(&parked->origin, out);
        gs_write_uint(out, parked->seq);
        gs_write_uint(out, parked->attempts);
        gs_write_uint(out, parked->parked_ms);
    }
}

static void read_leases(struct gs_reader *reader, struct gs_work *work) {
    for (uint32_t left = gs_read_array(reader, GS_WORK_ITEMS_MAX); left > 0 && reader->error == 0; left--) {
        struct gs_worker_lease lease = {.number = work->lease_count + 1};
        gs_read_array_exact(reader, LEASE_MEMBERS);
        struct gs_slice id = gs_read_str(reader, GS_LEASE_ID_SIZE - 1);
        lease.until_ms = gs_read_uint(reader);
        if (reader->error == 0) {
            memcpy(lease.id, id.bytes, id.length);
            gs_array_grow(NULL, &work->leases, work->lease_count, &work->lease_capacity, 8, sizeof lease);
            work->leases[work->lease_count++] = lease;
        }
    }
    work->lease_last = work->lease_count;
}

static void read_group(struct gs_reader *reader, struct gs_work *work) {
    struct gs_work_item item = {0};
    uint32_t count = gs_read_array(reader, GROUP_HEAD + GS_WORK_ITEMS_MAX);
    item.origin = gs_statement_read_origin(reader);
    item.lease = gs_read_u32(reader, work->lease_count);
    item.attempts = gs_read_u32(reader, UINT32_MAX);
    item.unanswered = gs_read_uint(reader) != 0;
    item.due_ms = gs_read_uint(reader);
    for (uint32_t i = GROUP_HEAD; i < count && reader->error == 0; i++) {
        item.seq += gs_read_uint(reader);
        if (reader->error == 0) {
            gs_work_add(work, &item);
        }
    }
}

int gs_statement_read_place(struct gs_slice value, struct gs_place_statement *ret_statement, struct gs_work *work) {
    struct gs_reader reader;
    struct gs_place_statement statement = {0};
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, PLACE_MEMBERS);
    statement.cursor = gs_read_str(&reader, SIZE_MAX);
    statement.gone = gs_read_uint(&reader);
    statement.written_ms = gs_read_uint(&reader);
    read_leases(&reader, work);
    for (uint32_t left = gs_read_array(&reader, GS_WORK_ITEMS_MAX); left > 0 && reader.error == 0; left--) {
        read_group(&reader, work);
    }
    if (reader.error != 0) {
        return GS_ECORRUPT;
    }
    *ret_statement = statement;
    return 0;
}

int gs_statement_read_parked(struct gs_slice value, struct gs_work *work) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint32_t left = gs_read_array(&reader, GS_PARKED_MAX); left > 0 && reader.error == 0; left--) {
        struct gs_parked parked = {0};
        gs_read_array_exact(&reader, PARKED_MEMBERS);
        parked.origin = gs_statement_read_origin(&reader);
        parked.seq = gs_read_uint(&reader);
        parked.attempts = gs_read_u32(&reader, UINT32_MAX);
        parked.parked_ms = gs_read_uint(&reader);
        gs_array_grow(NULL, &work->parked, work->parked_count, &work->parked_capacity, 8, sizeof parked);
        work->parked[work->parked_count++] = parked;
    }
    return reader.error != 0 ? GS_ECORRUPT : 0;
}
