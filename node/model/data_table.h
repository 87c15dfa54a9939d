/* The image of a designer's table, which actions read with `ctx.data`.
 *
 * The image contains its indexes, so a node reads it in place, and a lookup takes the same time in a table of any size.
 * It is divided into pages, which are loaded on demand. Numbers outside MessagePack have 32 bits, little-endian.
 *
 *     rows       for each row, a MessagePack map from the numbers of its columns to their values
 *     offsets    where each row begins, and where the last one ends
 *     ids        the sorted ids, as a MessagePack array of strings
 *     indexes    for each column, the lists [count, row, …] of its repeated values, and then a hash table of slots
 *     directory  a MessagePack array that locates the sections, followed by its length
 *
 * A slot is [offset of a value, 2^31 + its only row, or the offset of its list], or zeros. Members of nested maps have
 * indexes too, with names such as "stats.attack". The readers validate all that they read, and return GS_EFORMAT. */
#ifndef GS_NODE_MODEL_DATA_TABLE_H
#define GS_NODE_MODEL_DATA_TABLE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_DATA_PAGE_BYTES = 256 * 1024, /* of each page except the last */
    GS_DATA_NESTED_MAX = 256         /* the indexes of members of nested maps, whose names may be data */
};

/* Writes the image to the empty buffer `out`. `rows` is a canonical array of maps, without floats that are whole. Their
 * members `id` are distinct, and are all strings or all integers. Returns 0 or GS_ETOOBIG. */
int gs_data_table_write(struct gs_slice rows, struct gs_buffer *out);
/* Returns a lower bound of the bytes that one of these rows adds to the image. */
size_t gs_data_table_row_bytes(struct gs_slice row);

/* The owner sets the first three members, and zeroes the others. */
struct gs_data_table {
    int (*page)(void *context, uint32_t number, struct gs_slice *ret_bytes); /* valid until the table is closed */
    void *context;
    uint32_t page_count;

    uint32_t row_count;
    uint32_t offsets, ids, ids_end, column_count;
    bool has_integer_ids, lacks_indexes;
    struct gs_slice *columns, indexes; /* in `directory` */
    struct gs_buffer directory, scratch;
};

/* The rows that have some value, in the order of the file. */
struct gs_data_rows {
    uint32_t count;
    uint32_t place; /* 0 for all rows of the table; otherwise private */
};

/* These functions return 0, GS_EFORMAT or an error of `page`. */
int gs_data_table_open(struct gs_data_table *table);
/* `value` is a canonical scalar. Returns GS_ETOOBIG for a nested column beyond GS_DATA_NESTED_MAX. */
int gs_data_table_select(struct gs_data_table *table, struct gs_slice column, struct gs_slice value,
                         struct gs_data_rows *ret_rows);
/* Selects the row whose id has this text, if there is one. */
int gs_data_table_find(struct gs_data_table *table, struct gs_slice id, struct gs_data_rows *ret_rows);
/* Appends the row at `index` of `rows`, or of the whole table for NULL, as a canonical map. */
int gs_data_table_row(struct gs_data_table *table, const struct gs_data_rows *rows, uint32_t index,
                      struct gs_buffer *out);
/* Appends the sorted ids, as a canonical array of strings. */
int gs_data_table_ids(struct gs_data_table *table, struct gs_buffer *out);

void gs_data_table_close(struct gs_data_table *table);

/* The constants and the hash function that the writer and the readers share. */
enum { GS_DATA_FORMAT = 1, GS_DATA_SLOT_BYTES = 8 };
#define GS_DATA_ONE_ROW (UINT32_C(1) << 31)
uint32_t gs_data_table_hash(struct gs_slice value);

#endif
