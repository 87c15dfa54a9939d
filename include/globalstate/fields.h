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

/* Returns the timestamp and the writer of the last-writer-wins register at `path`, or zeros if there is none. */
gs_hlc gs_aggregate_clock_at(const struct gs_aggregate *aggregate, const struct gs_path *path, gs_origin *ret_by);

/* Returns the number of entries in the collection at `path`, or 0 if no collection is there. It caches a map's count in
 * the map, so it must not run concurrently with another call on the same aggregate. */
uint32_t gs_aggregate_count_entries(const struct gs_aggregate *aggregate, const struct gs_path *path);

/* Appends the strings of the field at `path` to `out`, as consecutive canonical values. These are a map's keys, a set's
 * strings, or a register's string or the strings in its array. Other fields have none. */
void gs_aggregate_texts(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);
/* Returns true if the field at `path` contains `text`, a canonically encoded string: as a map key, a set element, or a
 * register's value or array element. Does not scan a set or map. Returns false when out of memory. */
bool gs_aggregate_holds_text(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice text);

/* Returns the element at `index`, in display order, of the add-wins set that must be at `path`. `index` must be in
 * range. The result is borrowed until the next change. */
struct gs_slice gs_aggregate_set_element(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                         uint32_t index);
/* Returns true if `value` is among the first `limit` elements of the set at `path`, which must be an add-wins set.
 * Numbers are compared by value, so 1 equals 1.0. */
bool gs_aggregate_set_begins_with(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                                  struct gs_slice value);

/* Calls `visit` for each field below `path`, a map before what is in it; stops at the first non-zero result and returns
 * it. The path is valid during the call. */
typedef int (*gs_field_fn)(void *context, const struct gs_path *path, int type);
int gs_aggregate_visit_fields(const struct gs_aggregate *aggregate, const struct gs_path *path, gs_field_fn visit,
                              void *context);

/* Counts the keys at the aggregate's top level, and stops at `limit`. */
uint32_t gs_aggregate_count_names(const struct gs_aggregate *aggregate, uint32_t limit);

/* Appends the sorted keys of the map at `path` to `out`, as a canonically encoded array of strings. The empty path
 * selects the aggregate's top level. The array is empty if no map is at `path`. */
void gs_aggregate_names(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);

/* Appends the canonical values of up to `limit` members of the map at `path`, starting with the member `first`. Each
 * follows its length, an unaligned uint16_t, which is 0 if the value is omitted because it is not small. A small value
 * has at most 1 KiB, and its only collections are maps and short lists, logs and add-wins sets. Nothing is unpacked. */
void gs_aggregate_small_values(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice first,
                               uint32_t limit, struct gs_buffer *out);

/* Returns a read-only view, in `arena`, of only the fields at and below `paths`, or NULL when out of memory. The view
 * shares the aggregate's data and causal context, is valid until the aggregate changes, and must not be freed. The cost
 * depends only on the selected fields. */
const struct gs_aggregate *gs_aggregate_pick(const struct gs_aggregate *aggregate, const struct gs_path *paths,
                                             uint32_t count, struct gs_arena *arena);

/* A view of an aggregate as it will be after a delta. Reading a type, scalar or entry count takes time proportional to
 * the delta. Reading the value or names of a changed collection copies the top-level field that contains it. */
struct gs_preview;

/* Creates a view of `aggregate` as it will be after `delta`, and borrows both. Returns NULL when out of memory. */
struct gs_preview *gs_preview_new(const struct gs_aggregate *aggregate, const struct gs_delta *delta);
void gs_preview_free(struct gs_preview *preview);
/* Returns the type that the field at `path` will have after the previewed delta, 0 if there is no field, or GS_ENOMEM.
 * Appends the field's canonical value to `out`, which may be NULL. */
int gs_preview_field(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);
/* Counts the entries that the collection at `path` will have after the previewed delta. The count is 0 if no collection
 * is there. Returns 0 or GS_ENOMEM. */
int gs_preview_count_entries(struct gs_preview *preview, const struct gs_path *path, uint32_t *ret_count);
/* Appends the keys that the map at `path` will have after the previewed delta, in the format of gs_aggregate_names. The
 * first call with the empty path copies the whole aggregate. May return GS_ENOMEM. */
int gs_preview_names(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);

#endif
