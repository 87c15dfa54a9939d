/* Reads single fields of an aggregate, before or after a delta, so that rules can validate a write before it is
 * applied. If a name has fields of two types, these functions use the visible one. */
#ifndef GLOBALSTATE_FIELDS_H
#define GLOBALSTATE_FIELDS_H

#include <globalstate/aggregate.h>

/* Returns the type of the field at `path`, or 0 if there is none. Appends its canonical value to `out`, which may be
 * NULL. The cost is proportional to the field's size, or without `out` to the path's length. */
int gs_aggregate_field(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);
/* Like gs_aggregate_field, but reads and appends only the last `limit` entries of a log. */
int gs_aggregate_field_recent(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                              struct gs_buffer *out);

/* The number of entries of the map, set, list or leaderboard at `path`; 0 for anything else. A map is counted once and
 * remembers the result, so this must not run beside another call with the same aggregate. */
uint32_t gs_aggregate_count_entries(const struct gs_aggregate *aggregate, const struct gs_path *path);

/* The texts of a field are the keys of a map, the strings in a set, and the string or the strings in the array that a
 * register holds. Other fields have none. Appends them as canonical values, one after the other. */
void gs_aggregate_texts(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);
/* True if gs_aggregate_texts would include `text`, a canonical string. Does not scan a set or map. Returns false when
 * out of memory. */
bool gs_aggregate_holds_text(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice text);

/* Returns the element at `index`, in display order, of the add-wins set that must be at `path`. `index` must be in
 * range. The result is borrowed until the next change. */
struct gs_slice gs_aggregate_set_element(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                         uint32_t index);
/* True if `value` is among the first `limit` elements of the add-wins set that must be at `path`. 1 equals 1.0. */
bool gs_aggregate_set_begins_with(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                                  struct gs_slice value);

/* Calls `visit` for each field below `path`, a map before what is in it; stops at the first non-zero result and returns
 * it. The path is valid during the call. */
typedef int (*gs_field_fn)(void *context, const struct gs_path *path, int type);
int gs_aggregate_visit_fields(const struct gs_aggregate *aggregate, const struct gs_path *path, gs_field_fn visit,
                              void *context);

/* Appends the names in the map at `path`, the aggregate itself for the empty path, as a canonical array of str, sorted;
 * an empty one if no map is there. */
void gs_aggregate_names(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);

/* Returns a read-only view, in `arena`, of only the fields at and below `paths`, or NULL when out of memory. The view
 * shares the aggregate's data and causal context, is valid until the aggregate changes, and must not be freed. The cost
 * depends only on the selected fields. */
const struct gs_aggregate *gs_aggregate_pick(const struct gs_aggregate *aggregate, const struct gs_path *paths,
                                             uint32_t count, struct gs_arena *arena);

/* A view of an aggregate as it will be after a delta. Reading a type, scalar or entry count takes time proportional to
 * the delta. Reading the value or names of a changed collection copies the top-level field that contains it. */
struct gs_preview;

/* Borrows both arguments. Returns NULL when out of memory. */
struct gs_preview *gs_preview_new(const struct gs_aggregate *aggregate, const struct gs_delta *delta);
void gs_preview_free(struct gs_preview *preview);
/* Like gs_aggregate_field, but may return GS_ENOMEM. */
int gs_preview_field(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);
/* As gs_aggregate_count_entries. 0 or GS_ENOMEM. */
int gs_preview_count_entries(struct gs_preview *preview, const struct gs_path *path, uint32_t *ret_count);
/* Like gs_aggregate_names, but may return GS_ENOMEM. The empty path copies the whole aggregate, once. */
int gs_preview_names(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);

#endif
