/* Reads and writes the files of a backend's tables, data/NAME.csv and data/NAME.json, with the importer's parser. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TABLE_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TABLE_H

#include "node/cli/backend/schema_folder.h"

/* Fills in `table`, except for its name, in the folder's arena. Rows and columns with two readings go to the folder's
 * `errors`. If the file has no ids, the positions of its rows become their ids.
 *
 * An invalid file sets the table's `error`, which names the file and the line. So does a table whose image must exceed
 * `bytes_max`. */
void gs_schema_table_read(const char *path, size_t bytes_max, struct gs_schema_folder *folder,
                          struct gs_schema_table *table);

/* Calls `visit` for each row of an image, in order. Returns 0 or GS_EFORMAT. */
int gs_schema_table_visit(struct gs_slice image, void (*visit)(void *context, uint32_t index, struct gs_slice row),
                          void *context);
/* Appends the rows of an image as a JSON array, with a line for each. Returns 0 or GS_EFORMAT. */
int gs_schema_table_write_json(struct gs_slice image, struct gs_buffer *out);
/* Appends an escaped line for each of the first rows that differ, and the number of the others. It returns the same. */
int gs_schema_table_compare(struct gs_slice before, struct gs_slice after, struct gs_buffer *out);

/* Returns a page of an image, or an empty slice after the last one. */
struct gs_slice gs_schema_table_page(struct gs_slice image, uint32_t number);

#endif
