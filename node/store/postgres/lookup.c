#include "node/store/postgres/lookup.h"

#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>

enum {
    KEYS_MIN = 4, /* for fewer keys, planning the statement costs more than it saves */
    KEYS_MAX = 4096,
    ENTRIES_MAX = 65536,
    STATE_BYTES = 8 << 20, /* divided among the keys; a state that exceeds its share is read alone */
    NEWEST_STATES = 3      /* the limit in "states_of_keys" */
};

struct gs_pg_lookup_key {
    struct gs_history_key key;
    int first[2], end[2]; /* its rows in each result */
};

static int compare(const void *a, const void *b) {
    const struct gs_history_key *left = a, *right = b;
    const int order = gs_slice_compare(left->type, right->type);
    return order != 0 ? order : gs_slice_compare(left->id, right->id);
}

void gs_pg_lookup_expect(struct gs_pg_lookup *lookup, const struct gs_history_key *keys, uint32_t count) {
    PQclear(lookup->rows[0]);
    PQclear(lookup->rows[1]);
    gs_arena_close(&lookup->arena);
    *lookup = (struct gs_pg_lookup){.link = lookup->link};
    if (count < KEYS_MIN) {
        return;
    }
    struct gs_history_key *sorted = gs_arena_copy(&lookup->arena, keys, count * sizeof *keys);
    qsort(sorted, count, sizeof *sorted, compare);
    lookup->keys = gs_arena_alloc(&lookup->arena, count * sizeof *lookup->keys);
    for (uint32_t i = 0; i < count && lookup->count < KEYS_MAX; i++) {
        struct gs_history_key key = sorted[i];
        key.type.bytes = gs_arena_copy(&lookup->arena, key.type.bytes, key.type.length);
        key.id.bytes = gs_arena_copy(&lookup->arena, key.id.bytes, key.id.length);
        lookup->keys[lookup->count] = (struct gs_pg_lookup_key){.key = key};
        lookup->count += i == 0 || compare(&sorted[i - 1], &key) != 0;
    }
}

static uint64_t clamp(uint64_t number) {
    return number < INT64_MAX ? number : INT64_MAX;
}

/* Each row ends with its key's place in the arrays. */
static int fetch(struct gs_pg_lookup *lookup, bool is_states) {
    struct gs_pg_parameters parameters = {};
    struct gs_buffer types = {}, ids = {}, versions = {};
    for (uint32_t i = 0; i < lookup->count; i++) {
        gs_pg_put_bytes(&types, lookup->keys[i].key.type);
        gs_pg_put_bytes(&ids, lookup->keys[i].key.id);
        gs_pg_put_int8(&versions, clamp(lookup->keys[i].key.version));
    }
    gs_pg_add_array(&parameters, &types, lookup->count, GS_PG_OID_TEXT);
    gs_pg_add_array(&parameters, &ids, lookup->count, GS_PG_OID_TEXT);
    if (is_states) {
        gs_pg_add_array(&parameters, &versions, lookup->count, GS_PG_OID_INT8);
    } else {
        gs_pg_add_number(&parameters, clamp(lookup->range.first));
        gs_pg_add_number(&parameters, clamp(lookup->range.last));
    }
    gs_pg_add_number(&parameters, is_states ? STATE_BYTES / lookup->count : lookup->max);
    PGresult **rows = &lookup->rows[is_states];
    const int error = gs_pg_link_run(lookup->link, is_states ? "states_of_keys" : "entries_of_keys", &parameters, rows);
    for (int row = 0; error == 0 && row < PQntuples(*rows); row++) {
        struct gs_pg_lookup_key *key = &lookup->keys[gs_pg_number(*rows, row, PQnfields(*rows) - 1) - 1];
        key->first[is_states] = key->end[is_states] > 0 ? key->first[is_states] : row;
        key->end[is_states] = row + 1;
    }
    gs_buffer_close(&types);
    gs_buffer_close(&ids);
    gs_buffer_close(&versions);
    return error;
}

/* Returns null if the key is not expected. After an error, it has no rows. */
static const struct gs_pg_lookup_key *find(struct gs_pg_lookup *lookup, struct gs_history_key wanted, bool is_states,
                                           int *ret_error) {
    const struct gs_pg_lookup_key *key =
        lookup->count > 0 ? bsearch(&wanted, lookup->keys, lookup->count, sizeof *key, compare) : nullptr;
    *ret_error = key != nullptr && lookup->rows[is_states] == nullptr ? fetch(lookup, is_states) : 0;
    return key;
}

bool gs_pg_lookup_state(struct gs_pg_lookup *lookup, struct gs_history_key wanted, struct gs_kept_state *ret_state,
                        int *ret_error) {
    const struct gs_pg_lookup_key *key = find(lookup, wanted, true, ret_error);
    const PGresult *rows = lookup->rows[1];
    if (key == nullptr || *ret_error != 0 || wanted.version > key->key.version) {
        return *ret_error != 0;
    }
    for (int row = key->first[1]; row < key->end[1]; row++) {
        if ((int64_t)gs_pg_number(rows, row, 0) <= (int64_t)clamp(wanted.version)) {
            const bool is_whole = !PQgetisnull(rows, row, 4) && !gs_pieces_is_list(gs_pg_bytes(rows, row, 4));
            *ret_error = is_whole ? gs_pg_kept_state(rows, row, wanted.type, wanted.id, ret_state) : 0;
            return is_whole;
        }
    }
    *ret_error = GS_ENOTFOUND;
    return key->end[1] - key->first[1] < (key->key.version >= INT64_MAX ? NEWEST_STATES : 1);
}

/* An aggregate without entries in the range has a row too. */
bool gs_pg_lookup_version(struct gs_pg_lookup *lookup, struct gs_history_key wanted, uint64_t *ret_version,
                          int *ret_error) {
    const struct gs_pg_lookup_key *key = find(lookup, wanted, false, ret_error);
    *ret_version = key != nullptr && key->end[0] > 0 ? gs_pg_number(lookup->rows[0], key->first[0], 4) : 0;
    return key != nullptr;
}

struct gs_history_entry gs_pg_entry_load(const PGresult *rows, int row) {
    return (struct gs_history_entry){gs_pg_number(rows, row, 0), gs_pg_number(rows, row, 1),
                                     gs_pg_number4(rows, row, 2), gs_pg_number(rows, row, 3)};
}

bool gs_pg_lookup_entries(struct gs_pg_lookup *lookup, struct gs_history_key wanted, struct gs_history_range range,
                          struct gs_history_entry *ret_entries, uint32_t max, uint32_t *ret_count, int *ret_error) {
    if (lookup->rows[0] == nullptr && (uint64_t)max * lookup->count <= ENTRIES_MAX) {
        lookup->range = range;
        lookup->max = max;
    }
    const bool fits = !range.descending && lookup->range.first == range.first && lookup->range.last == range.last;
    const struct gs_pg_lookup_key *key = fits && lookup->max == max ? find(lookup, wanted, false, ret_error) : nullptr;
    if (key == nullptr) {
        return false;
    }
    *ret_count = 0;
    for (int row = key->first[0]; row < key->end[0] && !PQgetisnull(lookup->rows[0], row, 0); row++) {
        ret_entries[(*ret_count)++] = gs_pg_entry_load(lookup->rows[0], row);
    }
    return true;
}
