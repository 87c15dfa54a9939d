#include "node/model/data_table.h"

#include "node/base/items.h"

#include <globalstate/map_keys.h>
#include <globalstate/whole.h>

#include <stdlib.h>
#include <string.h>

enum { WORD = 4 };

/* FNV-1a, with a final step that mixes the high bits into the low ones. */
uint32_t gs_data_table_hash(struct gs_slice value) {
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < value.length; i++) {
        hash = (hash ^ value.bytes[i]) * UINT64_C(0x100000001b3);
    }
    return (uint32_t)(((hash ^ (hash >> 32)) * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
}

/* Appends a range of the image. It appends less if the image ends, and then returns GS_EFORMAT. */
static int read_range(const struct gs_data_table *table, uint64_t at, uint64_t length, struct gs_buffer *out) {
    while (length > 0) {
        struct gs_slice page = {0};
        const uint64_t number = at / GS_DATA_PAGE_BYTES;
        const size_t start = at % GS_DATA_PAGE_BYTES;
        const int error = number < table->page_count ? table->page(table->context, (uint32_t)number, &page) : 0;
        if (error != 0 || start >= page.length) {
            return error != 0 ? error : GS_EFORMAT;
        }
        const size_t taken = page.length - start < length ? page.length - start : length;
        gs_buffer_append(out, page.bytes + start, taken);
        at += taken;
        length -= taken;
    }
    return 0;
}

/* Replaces the contents of `table->scratch`. */
static int load(struct gs_data_table *table, uint64_t at, uint64_t length) {
    table->scratch.length = 0;
    return read_range(table, at, length, &table->scratch);
}

static int read_words(struct gs_data_table *table, uint64_t at, uint32_t count, uint32_t *ret_words) {
    const int error = load(table, at, (uint64_t)count * WORD);
    for (size_t i = 0; i < count && error == 0; i++) {
        const uint8_t *bytes = table->scratch.bytes + i * WORD;
        ret_words[i] = bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
    }
    return error;
}

static int read_directory(struct gs_data_table *table) {
    struct gs_reader reader;
    gs_reader_init(&reader, table->directory.bytes, table->directory.length);
    gs_read_array_exact(&reader, 9);
    const bool is_known = gs_read_uint(&reader) == GS_DATA_FORMAT;
    table->row_count = gs_read_u32(&reader, GS_DATA_ONE_ROW - 1);
    table->offsets = gs_read_u32(&reader, UINT32_MAX);
    table->ids = gs_read_u32(&reader, UINT32_MAX);
    table->ids_end = gs_read_u32(&reader, UINT32_MAX);
    table->has_integer_ids = gs_read_bool(&reader);
    table->lacks_indexes = gs_read_bool(&reader);
    table->column_count = gs_read_array(&reader, UINT32_MAX);
    table->columns = calloc((size_t)table->column_count + 1, sizeof *table->columns);
    for (uint32_t i = 0; i < table->column_count; i++) {
        table->columns[i] = gs_read_value(&reader);
    }
    table->indexes = gs_read_value(&reader);
    return is_known && gs_reader_finish(&reader) == 0 && table->ids <= table->ids_end ? 0 : GS_EFORMAT;
}

int gs_data_table_open(struct gs_data_table *table) {
    struct gs_slice last = {0};
    uint32_t length = 0;
    int error = table->page_count > 0 ? table->page(table->context, table->page_count - 1, &last) : GS_EFORMAT;
    const uint64_t end = (uint64_t)(table->page_count - 1) * GS_DATA_PAGE_BYTES + last.length - WORD;
    error = error != 0 ? error : read_words(table, end, 1, &length);
    error = error != 0 ? error : read_range(table, end - length, length, &table->directory);
    return error != 0 ? error : read_directory(table);
}

void gs_data_table_close(struct gs_data_table *table) {
    free(table->columns);
    gs_buffer_close(&table->directory);
    gs_buffer_close(&table->scratch);
    *table = (struct gs_data_table){.page = table->page, .context = table->context, .page_count = table->page_count};
}

/* No MessagePack value is the beginning of another, so equal bytes are an equal value. */
static int probe(struct gs_data_table *table, uint32_t slots, uint32_t slot_count, struct gs_slice value,
                 struct gs_data_rows *ret_rows) {
    const uint32_t hash = gs_data_table_hash(value);
    for (uint64_t step = 0; step < slot_count; step++) {
        uint32_t slot[2] = {0};
        int error = read_words(table, slots + (hash + step) % slot_count * GS_DATA_SLOT_BYTES, 2, slot);
        if (error != 0 || slot[0] == 0) {
            return error;
        }
        if ((uint64_t)slot[0] + value.length > table->offsets) {
            continue;
        }
        error = load(table, slot[0], value.length);
        if (error != 0) {
            return error;
        }
        if (gs_slice_compare(gs_contents_of(&table->scratch), value) == 0) {
            *ret_rows = (struct gs_data_rows){.count = 1, .place = slot[1]};
            return slot[1] >= GS_DATA_ONE_ROW ? 0 : read_words(table, slot[1], 1, &ret_rows->count);
        }
    }
    return 0;
}

int gs_data_table_select(struct gs_data_table *table, struct gs_slice column, struct gs_slice value,
                         struct gs_data_rows *ret_rows) {
    const struct gs_slice index = gs_items_find(table->indexes, column);
    struct gs_buffer whole = {0};
    struct gs_reader reader;
    int64_t integer = 0;
    *ret_rows = (struct gs_data_rows){0};
    if (index.length == 0) {
        return table->lacks_indexes && column.length > 0 && memchr(column.bytes, '.', column.length) != NULL
                   ? GS_ETOOBIG
                   : 0;
    }
    gs_reader_init(&reader, index.bytes, index.length);
    gs_read_array_exact(&reader, 2);
    const uint32_t slots = gs_read_u32(&reader, UINT32_MAX);
    const uint32_t slot_count = gs_read_u32(&reader, UINT32_MAX);
    if (gs_value_kind(value) == GS_KIND_DOUBLE && gs_whole_read(value, &integer)) {
        gs_write_int(&whole, integer);
        value = gs_contents_of(&whole);
    }
    const int error = reader.error != 0 ? GS_EFORMAT : probe(table, slots, slot_count, value, ret_rows);
    gs_buffer_close(&whole);
    return error;
}

int gs_data_table_find(struct gs_data_table *table, struct gs_slice id, struct gs_data_rows *ret_rows) {
    struct gs_buffer value = {0};
    int64_t integer = 0;
    if (table->has_integer_ids && gs_key_read_integer(id, &integer)) {
        gs_write_int(&value, integer);
    } else {
        gs_write_str(&value, id.bytes, id.length);
    }
    const int error = gs_data_table_select(table, gs_characters_of("id"), gs_contents_of(&value), ret_rows);
    gs_buffer_close(&value);
    return error;
}

static int validate(const struct gs_buffer *out, size_t start) {
    struct gs_reader reader;
    gs_reader_init(&reader, out->bytes + start, out->length - start);
    reader.nodes_left = UINT32_MAX;
    (void)gs_read_value(&reader);
    return gs_reader_finish(&reader) == 0 ? 0 : GS_EFORMAT;
}

int gs_data_table_row(struct gs_data_table *table, const struct gs_data_rows *rows, uint32_t index,
                      struct gs_buffer *out) {
    rows = rows != NULL && rows->place != 0 ? rows : NULL; /* the image begins with a row, and never with a list */
    uint32_t row = rows != NULL ? rows->place - GS_DATA_ONE_ROW : index;
    uint32_t range[2] = {0};
    int error = rows != NULL && rows->place < GS_DATA_ONE_ROW
                    ? read_words(table, rows->place + ((uint64_t)index + 1) * WORD, 1, &row)
                    : 0;
    error = error != 0 ? error : read_words(table, table->offsets + (uint64_t)row * WORD, 2, range);
    error = error != 0 ? error : range[0] < range[1] ? load(table, range[0], range[1] - range[0]) : GS_EFORMAT;
    if (error != 0) {
        return error;
    }
    const size_t start = out->length;
    struct gs_reader reader;
    gs_reader_init(&reader, table->scratch.bytes, table->scratch.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t left = gs_read_map(&reader, table->column_count);
    for (gs_write_map(out, left); left > 0 && reader.error == 0; left--) {
        const struct gs_slice name = table->columns[gs_read_u32(&reader, table->column_count - 1)];
        const struct gs_slice value = gs_read_value(&reader);
        gs_buffer_append(out, name.bytes, name.length);
        gs_buffer_append(out, value.bytes, value.length);
    }
    return reader.error != 0 ? GS_EFORMAT : validate(out, start);
}

int gs_data_table_ids(struct gs_data_table *table, struct gs_buffer *out) {
    const size_t start = out->length;
    int error = read_range(table, table->ids, table->ids_end - table->ids, out);
    error = error != 0 ? error : validate(out, start);
    struct gs_items id = gs_items_of(gs_slice_make(out->bytes + start, error == 0 ? out->length - start : 0));
    error = error != 0 || (!id.is_map && id.left == table->row_count) ? error : GS_EFORMAT;
    while (error == 0 && gs_items_next(&id)) {
        error = gs_item_text(id.value).length > 0 ? 0 : GS_EFORMAT;
    }
    return error;
}
