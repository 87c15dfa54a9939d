/* Prints an import's plan, rejected rows and totals, as text or as JSON. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SHOW_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SHOW_H

#include "node/cli/import_export/import_fields.h"
#include "node/cli/import_export/import_send.h"

struct gs_import_totals {
    uint64_t rows;     /* rows that are not empty */
    uint64_t bare;     /* rows that have only an id */
    uint64_t empty;    /* rows without any value */
    uint64_t rejected; /* rows that were rejected before sending */
    uint64_t foreign;  /* rows of shards that --shard excludes */
    struct gs_import_results sent;
    bool is_dry;
    double seconds;
};

/* Prints the file's format and, for each column, its field, its detected type, and its first cell before and after
 * conversion. */
void gs_import_show_plan(const char *file, const char *type, const struct gs_sheet *sheet,
                         const struct gs_import_fields *fields, bool has_schema, uint64_t rows, bool json);
/* Prints a rejected row's line number and the reason to stderr, as one line. */
void gs_import_show_rejected(uint64_t line, const char *why, bool json);
void gs_import_show_totals(const char *type, const struct gs_import_totals *totals, bool json);

#endif
