/* Looks up many aggregates with one statement, in the order of their names (gs_history_methods.expect_keys).
 *
 * The first read of an expected key fetches the states or the index entries of all keys. A function that returns false
 * leaves the read to the caller. Otherwise `*ret_error` is the read's result, or an error of gs_pg_link_run. */
#ifndef GS_NODE_STORE_POSTGRES_LOOKUP_H
#define GS_NODE_STORE_POSTGRES_LOOKUP_H

#include "node/store/history.h"
#include "node/store/postgres/link.h"

/* Zero it, and set `link`. It serves one snapshot. */
struct gs_pg_lookup {
    struct gs_pg_link *link; /* borrowed */
    struct gs_arena arena;   /* of the keys and their names */
    struct gs_pg_lookup_key *keys;
    uint32_t count;
    PGresult *rows[2];             /* of the index, and of the states; owned, or NULL until they are needed */
    struct gs_history_range range; /* with `max`, the request that the rows of the index answer */
    uint32_t max;
};

/* Replaces the expected keys with a copy of these. With none, it frees everything. */
void gs_pg_lookup_expect(struct gs_pg_lookup *lookup, const struct gs_history_key *keys, uint32_t count);
/* These are the methods `state`, `version` and `entries`. Only the first uses the key's version. */
bool gs_pg_lookup_state(struct gs_pg_lookup *lookup, struct gs_history_key wanted, struct gs_kept_state *ret_state,
                        int *ret_error);
bool gs_pg_lookup_version(struct gs_pg_lookup *lookup, struct gs_history_key wanted, uint64_t *ret_version,
                          int *ret_error);
bool gs_pg_lookup_entries(struct gs_pg_lookup *lookup, struct gs_history_key wanted, struct gs_history_range range,
                          struct gs_history_entry *ret_entries, uint32_t max, uint32_t *ret_count, int *ret_error);
/* Reads a row that begins with version, position, event and clock. */
struct gs_history_entry gs_pg_entry_load(const PGresult *rows, int row);

#endif
