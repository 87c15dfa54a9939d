/* Compares a row with its aggregate, and reduces the row's operations to those that change something. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_COMPARE_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_COMPARE_H

#include <globalstate/schema.h>

/* Zero-initialize the struct. All buffers are empty if the row equals the aggregate. */
struct gs_import_difference {
    struct gs_buffer ops;           /* the elements of a JSON array, each followed by a comma */
    struct gs_buffer field;         /* the first field that differs */
    struct gs_buffer file, cluster; /* its values as JSON, or empty where it does not exist */
};

/* Adds what the JSON array `ops` would change in `item`, an aggregate as POST /state/read returns it. A null equals a
 * field that does not exist. `schema` may be NULL. Returns 0, or an error with the reason in `problem`. */
int gs_import_compare(const struct gs_schema *schema, struct gs_slice ops, struct gs_slice item,
                      struct gs_import_difference *difference, struct gs_problem *problem);
/* Records the first difference. The values are canonical, or empty. */
void gs_import_difference_note(struct gs_import_difference *difference, struct gs_slice field, struct gs_slice file,
                               struct gs_slice cluster);
void gs_import_difference_close(struct gs_import_difference *difference);

#endif
