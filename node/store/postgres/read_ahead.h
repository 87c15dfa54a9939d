/* Fetches the scattered records of an aggregate with one statement, in both layouts.
 *
 * A reader that has listed index entries usually reads their records next. When it asks for the second of them, the
 * following ones come with it. Whatever is missing or damaged is left to the statement for a single record. */
#ifndef GS_NODE_STORE_POSTGRES_READ_AHEAD_H
#define GS_NODE_STORE_POSTGRES_READ_AHEAD_H

#include "node/store/history.h"
#include "node/store/postgres/link.h"

enum { GS_PG_EXPECTED_MAX = 256 };

/* Zero-initialize it. It is valid for one snapshot. */
struct gs_pg_read_ahead {
    uint64_t positions[GS_PG_EXPECTED_MAX];
    uint32_t count, asked; /* `asked` counts the requests for these positions */
    PGresult *fetched;     /* owned, or NULL */
};

void gs_pg_read_ahead_clear(struct gs_pg_read_ahead *ahead);
/* Replaces the expected positions, unless these are too few to gain from it. */
void gs_pg_read_ahead_expect(struct gs_pg_read_ahead *ahead, const struct gs_history_entry *entries, uint32_t count);
/* Appends the record. GS_ENOTFOUND if the caller must read it alone; or the link's error. */
int gs_pg_read_ahead_record(struct gs_pg_read_ahead *ahead, struct gs_pg_link *link, uint64_t position,
                            struct gs_buffer *ret_record);
/* Appends the version list of a fetched row. Returns false if the caller must read it alone. */
bool gs_pg_read_ahead_versions(const struct gs_pg_read_ahead *ahead, uint64_t position, struct gs_buffer *ret_list);

#endif
