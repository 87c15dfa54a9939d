#include "node/store/audit/postgres_compact.h"

#include "node/base/assertion.h"
#include "node/store/postgres/copy.h"

#include <sodium.h>
#include <string.h>

enum {
    DAY_MS = 86400000,
    BLOCK = 4096,        /* numbers; a prototype serves one block */
    NAME_SPAN = 1 << 24, /* a name serves at most so many numbers */
    NAME_USES = 1024,    /* and so many entries, which bounds what a search reads at once */
    RECALLED_USES = 64,
    NAMES_MAX = 1 << 18, /* in memory */
    ADDITIONS_MAX = 480, /* in a row of audit_counts, which then fits in a page */
    ID_DIGITS = 16
};

struct name {
    struct gs_table_entry entry;
    struct gs_slice address;
    uint64_t number, day;
    uint64_t summed_minute; /* the last one whose sums were counted as a use */
    uint32_t uses_left;
};

/* The members that many entries share, which are a row of audit_forms. */
struct prototype {
    struct gs_table_entry entry;
    uint64_t number, minute;
    /* The next row of audit_counts. */
    struct gs_buffer additions, repeats, addresses;
    uint32_t count;
    bool has_repeats, has_addresses;
};

/* One call's rows for each table. */
struct batch {
    struct gs_audit_writer *writer;
    struct gs_buffer names, prototypes, entries, counts;
    struct gs_buffer key; /* of the prototype that was looked up last */
};

static void put_bool(struct gs_buffer *out, bool value) {
    gs_pg_put(out, 1, 4);
    gs_pg_put(out, value, 1);
}

static void put_time(struct gs_buffer *out, uint64_t ms, uint16_t us) {
    gs_pg_put_int8(out, ms * 1000 + us - UINT64_C(946684800000000)); /* PostgreSQL counts from 2000 */
}

static void put_text_if(struct gs_buffer *out, bool is_present, struct gs_slice text) {
    is_present ? gs_pg_put_bytes(out, text) : gs_pg_put_null(out);
}

static void put_number_if(struct gs_buffer *out, bool is_present, uint64_t number) {
    is_present ? gs_pg_put_int8(out, number) : gs_pg_put_null(out);
}

static bool is_same(struct gs_slice a, struct gs_slice b) {
    return gs_slice_compare(a, b) == 0;
}

/* Returns a zeroed entry of `size` bytes with a copy of the key. */
static void *add_entry(struct gs_table *table, struct gs_arena *arena, size_t size, struct gs_slice key) {
    struct gs_table_entry *entry = gs_arena_alloc(arena, size + key.length);
    memset(entry, 0, size);
    if (key.length > 0) {
        memcpy((uint8_t *)entry + size, key.bytes, key.length);
    }
    entry->key = gs_slice_make((uint8_t *)entry + size, key.length);
    if (table->bucket_count == 0) {
        randombytes_buf(table->secret, sizeof table->secret);
    }
    gs_table_insert(table, entry);
    return entry;
}

/* --- Names --- */

/* `name` is the text's earlier name, or NULL. */
static struct name *begin_name(struct gs_audit_writer *writer, struct name *name, bool is_path, struct gs_slice text,
                               struct gs_slice address, uint64_t number, uint64_t day) {
    const bool is_first = writer->names[0].count + writer->names[1].count == 0;
    writer->first_day = is_first || day < writer->first_day ? day : writer->first_day;
    writer->last_day = is_first || day > writer->last_day ? day : writer->last_day;
    name = name != NULL ? name : add_entry(&writer->names[is_path], &writer->name_arena, sizeof *name, text);
    if (!is_same(name->address, address)) {
        const void *copy = address.length > 0 ? gs_arena_copy(&writer->name_arena, address.bytes, address.length) : "";
        name->address = gs_slice_make(copy, address.length);
    }
    name->number = number;
    name->day = day;
    /* An erasure gives such a text to single entries, which must not lie within a run. */
    static const char path[] = GS_AUDIT_SUBJECTS GS_ERASED_ACTOR;
    const bool is_blank = gs_slice_is(text, GS_ERASED_ACTOR) ||
                          (text.length >= strlen(path) && memcmp(text.bytes, path, strlen(path)) == 0);
    name->uses_left = is_blank ? 1 : NAME_USES;
    return name;
}

void gs_audit_writer_recall(struct gs_audit_writer *writer, bool is_path, struct gs_slice text, struct gs_slice address,
                            uint64_t number, uint64_t due_ms) {
    struct name *known = (struct name *)gs_table_find(&writer->names[is_path], text);
    struct name *name = begin_name(writer, known, is_path, text, address, number, due_ms / DAY_MS);
    name->uses_left = RECALLED_USES;
}

void gs_audit_writer_end_name(struct gs_audit_writer *writer, bool is_path, struct gs_slice text) {
    struct name *name = (struct name *)gs_table_find(&writer->names[is_path], text);
    if (name != NULL) {
        name->uses_left = 0;
    }
}

static const struct name *use_name(struct batch *batch, bool is_path, struct gs_slice text,
                                   const struct gs_audit_row *row, uint64_t number) {
    const uint64_t minute = row->kept.time_ms / GS_AUDIT_MINUTE_MS;
    const uint64_t day = row->kept.time_ms / DAY_MS;
    struct name *name = (struct name *)gs_table_find(&batch->writer->names[is_path], text);
    if (name == NULL || name->day != day || name->uses_left == 0 || number - name->number >= NAME_SPAN) {
        const struct gs_slice address = is_path ? (struct gs_slice){0} : row->kept.address;
        name = begin_name(batch->writer, name, is_path, text, address, number, day);
        gs_pg_copy_row(&batch->names, 5);
        gs_pg_put_int8(&batch->names, number);
        gs_pg_put_time(&batch->names, minute * GS_AUDIT_MINUTE_MS);
        put_bool(&batch->names, is_path);
        gs_pg_put_bytes(&batch->names, text);
        gs_pg_put_bytes(&batch->names, address);
    }
    if (!row->summed || name->summed_minute != minute) {
        name->summed_minute = row->summed ? minute : name->summed_minute;
        name->uses_left--;
    }
    return name;
}

/* --- Prototypes --- */

static void put_array_if(struct gs_buffer *out, bool is_present, struct gs_buffer *elements, uint32_t count,
                         uint32_t type) {
    enum { HEAD_BYTES = 20 };
    if (is_present) {
        gs_pg_put(out, HEAD_BYTES + elements->length, 4);
        gs_pg_put_array(out, count, type);
        gs_buffer_append(out, elements->bytes, elements->length);
    } else {
        gs_pg_put_null(out);
    }
    gs_buffer_close(elements);
}

static void end_counts(struct batch *batch, struct prototype *prototype) {
    if (prototype->count > 0) {
        gs_pg_copy_row(&batch->counts, 5);
        gs_pg_put_int8(&batch->counts, prototype->minute);
        gs_pg_put_int8(&batch->counts, prototype->number);
        put_array_if(&batch->counts, true, &prototype->additions, prototype->count, GS_PG_OID_INT8);
        put_array_if(&batch->counts, prototype->has_repeats, &prototype->repeats, prototype->count, GS_PG_OID_INT8);
        put_array_if(&batch->counts, prototype->has_addresses, &prototype->addresses, prototype->count, GS_PG_OID_TEXT);
        prototype->count = 0;
        prototype->has_repeats = prototype->has_addresses = false;
    }
}

static void end_all_counts(struct batch *batch) {
    for (struct gs_table_entry *each = NULL; (each = gs_table_next(&batch->writer->prototypes, each)) != NULL;) {
        end_counts(batch, (struct prototype *)each);
    }
}

static void forget_prototypes(struct gs_audit_writer *writer) {
    gs_table_close(&writer->prototypes);
    gs_arena_close(&writer->prototype_arena);
}

/* The key is the row of audit_forms without its number. */
static struct prototype *use_prototype(struct batch *batch, const struct gs_audit_row *row, bool has_reference,
                                       uint64_t number) {
    struct gs_audit_writer *writer = batch->writer;
    const struct gs_audit_entry *entry = &row->kept;
    const char *kind = gs_audit_kind_name(entry->kind);
    if (number / BLOCK != writer->block) {
        end_all_counts(batch);
        forget_prototypes(writer);
        writer->block = number / BLOCK;
    }
    batch->key.length = 0;
    gs_pg_put_int8(&batch->key, entry->time_ms / GS_AUDIT_MINUTE_MS);
    gs_pg_put_int4(&batch->key, (uint32_t)entry->status);
    put_bool(&batch->key, row->summed);
    gs_pg_put_bytes(&batch->key, gs_slice_make(kind, strlen(kind)));
    gs_pg_put_bytes(&batch->key, entry->action);
    gs_pg_put_bytes(&batch->key, entry->code);
    put_text_if(&batch->key, has_reference, entry->target);
    const struct gs_slice key = gs_slice_make(batch->key.bytes, batch->key.length);
    struct prototype *prototype = (struct prototype *)gs_table_find(&writer->prototypes, key);
    if (prototype == NULL) {
        prototype = add_entry(&writer->prototypes, &writer->prototype_arena, sizeof *prototype, key);
        prototype->number = number;
        prototype->minute = entry->time_ms / GS_AUDIT_MINUTE_MS;
        gs_pg_copy_row(&batch->prototypes, 8);
        gs_pg_put_int8(&batch->prototypes, number);
        gs_buffer_append(&batch->prototypes, key.bytes, key.length);
    }
    return prototype;
}

/* --- Rows --- */

static bool is_instant(const struct gs_audit_row *row) {
    return row->last_ms == row->kept.time_ms && row->last_us == row->time_us;
}

/* Whether `next` has the following number, and repeats the write `row` under another path. */
static bool is_reference_of(const struct gs_audit_row *next, const struct gs_audit_row *row) {
    const struct gs_audit_entry *a = &row->kept;
    const struct gs_audit_entry *b = &next->kept;
    return next->count == 0 && !next->summed && !row->summed && is_instant(next) && a->kind == b->kind &&
           (row->number == 0 || next->number == row->number + 1) && a->time_ms == b->time_ms &&
           row->time_us == next->time_us && a->status == b->status && row->count > 0 &&
           is_same(a->request_id, b->request_id) && is_same(a->subject, b->subject) &&
           is_same(a->address, b->address) && is_same(a->action, b->action) && is_same(a->code, b->code);
}

static bool parse_id(struct gs_slice id, uint64_t *ret_bits) {
    uint64_t bits = 0;
    for (size_t i = 0; i < ID_DIGITS; i++) {
        const int digit = i < id.length ? id.bytes[i] : 0;
        if ((digit < '0' || digit > '9') && (digit < 'a' || digit > 'f')) {
            return false;
        }
        bits = bits << 4 | (uint64_t)(digit <= '9' ? digit - '0' : digit - 'a' + 10);
    }
    *ret_bits = bits;
    return true;
}

/* `reference` may be NULL. */
static void add_row(struct batch *batch, const struct gs_audit_row *row, const struct gs_audit_row *reference,
                    uint64_t number) {
    const struct gs_audit_entry *entry = &row->kept;
    const struct gs_slice target = reference != NULL ? reference->kept.target : entry->target;
    const struct prototype *prototype = use_prototype(batch, row, reference != NULL, number);
    const struct name *subject = use_name(batch, false, entry->subject, row, number);
    const struct name *path = target.length > 0 ? use_name(batch, true, target, row, number) : NULL;
    uint64_t id = 0;
    const bool has_id = parse_id(entry->request_id, &id);
    const struct gs_slice rest =
        has_id ? gs_slice_make(entry->request_id.bytes + ID_DIGITS, entry->request_id.length - ID_DIGITS)
               : entry->request_id;
    struct gs_buffer *out = &batch->entries;
    gs_pg_copy_row(out, 8);
    put_time(out, entry->time_ms, row->time_us);
    gs_pg_put_int8(out, number);
    gs_pg_put_int8(out, (number - subject->number) << 37 | (path != NULL ? (number - path->number) << 13 | 1 : 0) |
                            (number - prototype->number) << 1);
    put_number_if(out, has_id, id);
    is_instant(row) ? gs_pg_put_null(out) : put_time(out, row->last_ms, row->last_us);
    put_number_if(out, row->count != 1, row->count);
    put_text_if(out, rest.length > 0, rest);
    put_text_if(out, !is_same(entry->address, subject->address), entry->address);
}

static void add_to_sum(struct batch *batch, const struct gs_audit_row *row, uint64_t number) {
    const struct gs_audit_entry *entry = &row->kept;
    struct prototype *prototype = use_prototype(batch, row, false, number);
    const struct name *subject = use_name(batch, false, entry->subject, row, number);
    const bool has_address = !is_same(entry->address, subject->address);
    gs_pg_put_int8(&prototype->additions, (number - subject->number) << 28 | (number - prototype->number) << 16 |
                                              entry->time_ms % GS_AUDIT_MINUTE_MS);
    gs_pg_put_int8(&prototype->repeats, row->count << 16 | row->last_ms % GS_AUDIT_MINUTE_MS);
    put_text_if(&prototype->addresses, has_address, entry->address);
    prototype->has_repeats = prototype->has_repeats || row->count != 1 || !is_instant(row);
    prototype->has_addresses = prototype->has_addresses || has_address;
    if (++prototype->count == ADDITIONS_MAX) {
        end_counts(batch, prototype);
    }
}

static bool is_addition(const struct gs_audit_row *row) {
    return row->summed && row->number == 0;
}

static void encode(struct batch *batch, const struct gs_audit_row *first, uint64_t number) {
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next) {
        if (!is_addition(row)) {
            const struct gs_audit_row *reference =
                row->next != NULL && is_reference_of(row->next, row) ? row->next : NULL;
            add_row(batch, row, reference, row->number > 0 ? row->number : number);
            number += reference != NULL ? 2 : 1;
            row = reference != NULL ? reference : row;
        }
    }
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next) {
        if (is_addition(row)) {
            add_to_sum(batch, row, number++);
        }
    }
    end_all_counts(batch);
}

static int prepare_minutes(struct gs_pg_link *link, const struct gs_audit_row *first) {
    struct gs_buffer minutes[2] = {{0}}; /* of rows, and of additions */
    uint64_t last[2] = {UINT64_MAX, UINT64_MAX};
    uint32_t counts[2] = {0};
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next) {
        const bool list = is_addition(row);
        if (last[list] != row->kept.time_ms / GS_AUDIT_MINUTE_MS) {
            last[list] = row->kept.time_ms / GS_AUDIT_MINUTE_MS;
            gs_pg_put_int8(&minutes[list], last[list]);
            counts[list]++;
        }
    }
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_array(&parameters, &minutes[0], counts[0], GS_PG_OID_INT8);
    gs_pg_add_array(&parameters, &minutes[1], counts[1], GS_PG_OID_INT8);
    int error = gs_pg_link_prepare(link, "", "SELECT audit_prepare($1::bigint[], $2::bigint[])");
    error = error != 0 ? error : gs_pg_link_run(link, "", &parameters, NULL);
    gs_buffer_close(&minutes[0]);
    gs_buffer_close(&minutes[1]);
    return error;
}

int gs_audit_writer_write(struct gs_audit_writer *writer, struct gs_pg_link *link, const struct gs_audit_row *first,
                          uint64_t number) {
    GS_ASSERT(first != NULL && (first->number > 0 || number > 0));
    if (writer->names[0].count + writer->names[1].count > NAMES_MAX ||
        first->kept.time_ms / DAY_MS > writer->last_day) {
        gs_audit_writer_forget(writer);
    }
    struct batch batch = {.writer = writer};
    encode(&batch, first, number);
    int error = prepare_minutes(link, first);
    error = error != 0 ? error : gs_pg_copy(link, "COPY audit_names FROM STDIN (FORMAT binary)", &batch.names);
    error = error != 0 ? error : gs_pg_copy(link, "COPY audit_forms FROM STDIN (FORMAT binary)", &batch.prototypes);
    error = error != 0 ? error : gs_pg_copy(link, "COPY audit_entries FROM STDIN (FORMAT binary)", &batch.entries);
    error = error != 0 ? error : gs_pg_copy(link, "COPY audit_counts FROM STDIN (FORMAT binary)", &batch.counts);
    gs_buffer_close(&batch.names);
    gs_buffer_close(&batch.prototypes);
    gs_buffer_close(&batch.entries);
    gs_buffer_close(&batch.counts);
    gs_buffer_close(&batch.key);
    return error;
}

void gs_audit_writer_forget(struct gs_audit_writer *writer) {
    forget_prototypes(writer);
    gs_table_close(&writer->names[0]);
    gs_table_close(&writer->names[1]);
    gs_arena_close(&writer->name_arena);
    *writer = (struct gs_audit_writer){0};
}

void gs_audit_writer_expire(struct gs_audit_writer *writer, uint64_t before_ms) {
    if (before_ms / DAY_MS >= writer->first_day) {
        gs_audit_writer_forget(writer);
    }
}
