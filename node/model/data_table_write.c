/* Builds the image of a table (data_table.h). */
#include "node/base/items.h"
#include "node/base/table.h"
#include "node/model/data_table.h"
#include "node/model/revision.h"

#include <stdlib.h>
#include <string.h>

struct cell {
    uint32_t row, at, length; /* `at` is the offset of the value in the image */
    uint32_t group;           /* the first cell with the same value */
    uint32_t count, next;     /* of a group's first cell: its cells, and where its list continues */
};

struct column {
    struct gs_table_entry entry; /* key: the name */
    uint32_t number;             /* 1 + its position in `builder.stored`, or 0 if it is only a nested name */
    struct cell *cells;          /* the scalars, in the order of their rows */
    uint32_t count, capacity;
    uint32_t slots, slot_count;
};

struct builder {
    struct gs_buffer *out;
    struct gs_arena arena;
    struct gs_table by_name;
    struct column **columns; /* in `arena` */
    uint32_t count, capacity, stored_count, nested_count;
    struct gs_buffer stored; /* the names of the rows' members, as strings */
    struct gs_buffer name;
    int error;
};

static void put_word(uint8_t *at, size_t word) {
    for (size_t i = 0; i < 4; i++) {
        at[i] = (uint8_t)(word >> (8 * i));
    }
}

static void write_word(struct gs_buffer *out, size_t word) {
    uint8_t bytes[4];
    put_word(bytes, word);
    gs_buffer_append(out, bytes, sizeof bytes);
}

/* Returns NULL if the column is not indexed. */
static struct column *get_column(struct builder *builder, struct gs_slice name, bool is_nested) {
    struct column *column = (struct column *)gs_table_find(&builder->by_name, name);
    if (column != NULL || (is_nested && builder->nested_count == GS_DATA_NESTED_MAX)) {
        return column;
    }
    const struct column fresh = {
        .entry.key = gs_slice_make(gs_arena_copy(&builder->arena, name.bytes, name.length), name.length)};
    column = gs_arena_copy(&builder->arena, &fresh, sizeof fresh);
    gs_table_insert(&builder->by_name, &column->entry);
    gs_arena_grow(&builder->arena, (void *)&builder->columns, builder->count, &builder->capacity, 16,
                  sizeof(struct column *));
    builder->nested_count += is_nested ? 1 : 0;
    builder->columns[builder->count++] = column;
    return column;
}

/* Notes the scalars of a value, which has the offset `at` in the image and the name `builder->name`. */
static void index_value(struct builder *builder, uint32_t row, struct gs_slice value, size_t at, bool is_nested) {
    const size_t length = builder->name.length;
    const enum gs_kind kind = gs_value_kind(value);
    for (struct gs_items each = gs_items_of(value); kind == GS_KIND_MAP && gs_items_next(&each);) {
        gs_buffer_byte(&builder->name, '.');
        gs_buffer_append(&builder->name, each.name.bytes, each.name.length);
        index_value(builder, row, each.value, at + (size_t)(each.value.bytes - value.bytes), true);
        builder->name.length = length;
    }
    struct column *column = kind != GS_KIND_MAP && kind != GS_KIND_ARRAY
                                ? get_column(builder, gs_contents_of(&builder->name), is_nested)
                                : NULL;
    if (column != NULL) {
        gs_array_grow(NULL, &column->cells, column->count, &column->capacity, 16, sizeof(struct cell));
        column->cells[column->count++] =
            (struct cell){.row = row, .at = (uint32_t)at, .length = (uint32_t)value.length};
    }
}

static void write_row(struct builder *builder, uint32_t row, struct gs_slice map) {
    struct gs_items member = gs_items_of(map);
    gs_write_map(builder->out, member.left);
    for (struct column *column = NULL;
         gs_items_next(&member) && (column = get_column(builder, member.name, false)) != NULL;) {
        if (column->number == 0) {
            column->number = ++builder->stored_count;
            gs_write_str(&builder->stored, member.name.bytes, member.name.length);
        }
        gs_write_uint(builder->out, column->number - 1);
        builder->name.length = 0;
        gs_buffer_append(&builder->name, member.name.bytes, member.name.length);
        index_value(builder, row, member.value, builder->out->length, false);
        gs_buffer_append(builder->out, member.value.bytes, member.value.length);
    }
}

static struct gs_slice value_of(const struct gs_buffer *image, const struct cell *cell) {
    return gs_slice_make(image->bytes + cell->at, cell->length);
}

/* Fills a hash table with 1 + the first cell of each value, and returns the number of values. */
static uint32_t group_cells(const struct gs_buffer *image, struct column *column, uint32_t *slots) {
    uint32_t distinct = 0;
    memset(slots, 0, column->slot_count * sizeof *slots);
    for (uint32_t i = 0; i < column->count; i++) {
        const struct gs_slice value = value_of(image, &column->cells[i]);
        uint32_t at = gs_data_table_hash(value) % column->slot_count;
        while (slots[at] != 0 && gs_slice_compare(value_of(image, &column->cells[slots[at] - 1]), value) != 0) {
            at = (at + 1) % column->slot_count;
        }
        distinct += slots[at] == 0 ? 1 : 0;
        slots[at] = slots[at] != 0 ? slots[at] : i + 1;
        column->cells[i].group = slots[at] - 1;
        column->cells[i].count = 0;
        column->cells[slots[at] - 1].count++;
    }
    return distinct;
}

static void write_index(struct builder *builder, struct column *column) {
    struct gs_buffer *out = builder->out;
    column->slot_count = 2 * column->count + 1;
    uint32_t *slots = malloc(column->slot_count * sizeof *slots);
    const uint32_t distinct = group_cells(out, column, slots);
    column->slot_count = distinct + distinct / 2 + 1;
    (void)group_cells(out, column, slots);
    for (uint32_t i = 0; i < column->count; i++) {
        struct cell *first = &column->cells[column->cells[i].group];
        if (first->count > 1 && column->cells[i].group == i) {
            write_word(out, first->count);
            first->next = (uint32_t)out->length;
            for (uint32_t left = first->count; left > 0; left--) {
                write_word(out, 0);
            }
        }
        if (first->count > 1) {
            put_word(out->bytes + first->next, column->cells[i].row);
            first->next += 4;
        }
    }
    column->slots = (uint32_t)out->length;
    for (uint32_t i = 0; i < column->slot_count; i++) {
        const struct cell *first = slots[i] != 0 ? &column->cells[slots[i] - 1] : NULL;
        write_word(out, first != NULL ? first->at : 0);
        write_word(out, first == NULL       ? 0
                        : first->count == 1 ? GS_DATA_ONE_ROW + first->row
                                            : first->next - 4 * (first->count + 1));
    }
    free(slots);
}

static int compare_slices(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

static int compare_columns(const void *a, const void *b) {
    return gs_slice_compare((*(struct column *const *)a)->entry.key, (*(struct column *const *)b)->entry.key);
}

/* Returns true if the ids are integers. */
static bool write_ids(struct builder *builder, struct gs_slice rows) {
    struct gs_items row = gs_items_of(rows);
    struct gs_slice *ids = gs_arena_alloc(&builder->arena, ((size_t)row.left + 1) * sizeof *ids);
    uint32_t count = 0;
    bool are_integers = false;
    while (gs_items_next(&row)) {
        const struct gs_slice id = gs_map_get(row.value, "id");
        ids[count] = gs_item_text(id);
        are_integers = gs_value_kind(id) == GS_KIND_INT;
        if (are_integers) {
            builder->name.length = 0;
            gs_json_write(id, &builder->name);
            ids[count].length = builder->name.length;
            ids[count].bytes = gs_arena_copy(&builder->arena, builder->name.bytes, builder->name.length);
        }
        count++;
    }
    qsort(ids, count, sizeof *ids, compare_slices);
    gs_write_array(builder->out, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_str(builder->out, ids[i].bytes, ids[i].length);
    }
    return are_integers;
}

static void write_sections(struct builder *builder, struct gs_slice rows, struct gs_buffer *offsets) {
    struct gs_buffer *out = builder->out;
    uint32_t row_count = 0;
    for (struct gs_items row = gs_items_of(rows); builder->error == 0 && gs_items_next(&row);) {
        write_word(offsets, out->length);
        write_row(builder, row_count++, row.value);
        builder->error = out->length > GS_REVISION_TABLE_BYTES_MAX ? GS_ETOOBIG : builder->error;
    }
    const size_t rows_end = out->length;
    write_word(offsets, rows_end);
    gs_buffer_append(out, offsets->bytes, offsets->length);
    const size_t ids = out->length;
    const bool has_integer_ids = write_ids(builder, rows);
    const size_t ids_end = out->length;
    if (builder->count > 0) {
        qsort((void *)builder->columns, builder->count, sizeof(struct column *), compare_columns);
    }
    for (uint32_t i = 0; i < builder->count && builder->error == 0; i++) {
        write_index(builder, builder->columns[i]);
    }
    const size_t directory = out->length;
    gs_write_array(out, 9);
    gs_write_uint(out, GS_DATA_FORMAT);
    gs_write_uint(out, row_count);
    gs_write_uint(out, rows_end);
    gs_write_uint(out, ids);
    gs_write_uint(out, ids_end);
    gs_write_bool(out, has_integer_ids);
    gs_write_bool(out, builder->nested_count == GS_DATA_NESTED_MAX);
    gs_write_array(out, builder->stored_count);
    gs_buffer_append(out, builder->stored.bytes, builder->stored.length);
    gs_write_map(out, builder->count);
    for (uint32_t i = 0; i < builder->count; i++) {
        const struct column *column = builder->columns[i];
        gs_write_str(out, column->entry.key.bytes, column->entry.key.length);
        gs_write_array(out, 2);
        gs_write_uint(out, column->slots);
        gs_write_uint(out, column->slot_count);
    }
    write_word(out, out->length - directory);
}

size_t gs_data_table_row_bytes(struct gs_slice row) {
    enum { WORD = 4, UNIQUE_BYTES = GS_DATA_SLOT_BYTES * 3 / 2 };
    size_t bytes = 1 + WORD; /* its header and its offset */
    for (struct gs_items member = gs_items_of(row); gs_items_next(&member);) {
        const enum gs_kind kind = gs_value_kind(member.value);
        bytes += 1 + member.value.length;
        if (gs_slice_is(member.name, "id")) {
            bytes += UNIQUE_BYTES + (kind == GS_KIND_STR ? member.value.length : 0); /* the list of ids repeats it */
        } else if (kind != GS_KIND_MAP && kind != GS_KIND_ARRAY) {
            bytes += WORD; /* its index has the row in a list, or a slot for it */
        }
    }
    return bytes;
}

int gs_data_table_write(struct gs_slice rows, struct gs_buffer *out) {
    struct builder builder = {.out = out};
    struct gs_buffer offsets = {0};
    write_sections(&builder, rows, &offsets);
    for (uint32_t i = 0; i < builder.count; i++) {
        gs_memory_free(NULL, builder.columns[i]->cells, builder.columns[i]->capacity * sizeof(struct cell));
    }
    gs_buffer_close(&offsets);
    gs_buffer_close(&builder.stored);
    gs_buffer_close(&builder.name);
    gs_table_close(&builder.by_name);
    gs_arena_close(&builder.arena);
    return builder.error;
}
