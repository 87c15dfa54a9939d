/* Tells a person, or with `json` a program, what an import has understood, which rows it cannot take, and how it ended.
 */
#ifndef GS_NODE_CLI_IMPORT_SHOW_H
#define GS_NODE_CLI_IMPORT_SHOW_H

#include "node/cli/import_fields.h"
#include "node/cli/import_send.h"

struct gs_import_totals {
    uint64_t rows;    /* that have anything in them */
    uint64_t bare;    /* with nothing but an id */
    uint64_t empty;   /* without anything */
    uint64_t refused; /* before they were sent */
    uint64_t foreign; /* of shards that --shard excludes */
    struct gs_import_results sent;
    bool is_dry;
    double seconds;
};

/* The file's form, and each column: its field, what its cells are taken for, its first cell and what becomes of it. */
void gs_import_show_plan(const char *file, const char *type, const struct gs_sheet *sheet,
                         const struct gs_import_fields *fields, bool has_schema, uint64_t rows, bool json);
/* One line on stderr. */
void gs_import_show_refused(uint64_t line, const char *why, bool json);
void gs_import_show_totals(const char *type, const struct gs_import_totals *totals, bool json);

#endif
