/* Prints an import's plan, outcomes of rows, and totals, as text or as JSON. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SHOW_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SHOW_H

#include "node/cli/import_export/import_fields.h"
#include "node/cli/import_export/import_send.h"

struct gs_import_totals {
    uint64_t rows;    /* rows that are not empty */
    uint64_t foreign; /* rows of shards that --shard excludes */
    uint64_t missing; /* aggregates that the file lacks, whatever their outcome */
    uint64_t outcomes[GS_IMPORT_OUTCOMES];
    bool is_dry, has_listed; /* `missing` is valid if the aggregates were listed */
    double seconds;
};

/* Prints the file's format and, for each column, its field, its detected type, and its first cell before and after
 * conversion. */
void gs_import_show_plan(const char *file, const char *type, const struct gs_sheet *sheet,
                         const struct gs_import_fields *fields, bool has_schema, uint64_t rows, bool json);
/* Counts a row. Prints it if it was rejected or skipped, or if it is among the samples of a dry run. */
void gs_import_show_row(const struct gs_import_row *row, struct gs_import_totals *totals, bool json);
void gs_import_show_totals(const char *type, const struct gs_import_totals *totals, bool json);

#endif
