/* Single fields of an aggregate, and of the one that a delta is about to make of it: for rules that judge a write
 * before it is carried out. Where a name holds two types, what is said is about the one shown. */
#ifndef GLOBALSTATE_FIELDS_H
#define GLOBALSTATE_FIELDS_H

#include <globalstate/aggregate.h>

/* The type of the field at `path`, 0 if there is none; appends its canonical value to `out`, if that is not NULL.
 * Costs the field's size; without `out`, the path's. */
int gs_aggregate_field(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);
/* The same, except that only the last `limit` entries of a log are appended, at their cost. */
int gs_aggregate_field_recent(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                              struct gs_buffer *out);

/* The number of entries of the map, set, list or leaderboard at `path`; 0 for anything else. A map is counted once and
 * remembers the result, so this must not run beside another call with the same aggregate. */
uint32_t gs_aggregate_count_entries(const struct gs_aggregate *aggregate, const struct gs_path *path);

/* The texts of a field are the keys of a map, the strings in a set, and the string or the strings in the array that a
 * register holds. Other fields have none. Appends them as canonical values, one after the other. */
void gs_aggregate_texts(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);
/* True if `text`, a canonical string, is one of them. A set or a map is not scanned. False when out of memory. */
bool gs_aggregate_holds_text(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice text);

/* These need an add-wins set at `path`. The element at `index`, which is less than their number, in the order in which
 * the set is shown; borrowed until the next change. */
struct gs_slice gs_aggregate_set_element(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                         uint32_t index);
/* True if one of its first `limit` elements is the value; 1 and 1.0 are the same. */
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

/* An aggregate that has the fields at these paths alone, with what lies below them, for who shows some of a large one:
 * a picture in `arena`, made of what the aggregate has. It is read until that changes, never changed, and not freed.
 * Its context is the aggregate's. Costs what the paths name, not what lies beside them. NULL when out of memory. */
const struct gs_aggregate *gs_aggregate_pick(const struct gs_aggregate *aggregate, const struct gs_path *paths,
                                             uint32_t count, struct gs_arena *arena);

/* The aggregate as the delta will leave it. Types, single values and numbers of entries cost what the delta changes.
 * The value or the names of a changed collection cost a copy of the field of the root that the path begins with. */
struct gs_preview;

/* Borrows both. NULL when out of memory. */
struct gs_preview *gs_preview_new(const struct gs_aggregate *aggregate, const struct gs_delta *delta);
void gs_preview_free(struct gs_preview *preview);
/* As gs_aggregate_field; GS_ENOMEM. */
int gs_preview_field(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);
/* As gs_aggregate_count_entries. 0 or GS_ENOMEM. */
int gs_preview_count_entries(struct gs_preview *preview, const struct gs_path *path, uint32_t *ret_count);
/* As gs_aggregate_names; GS_ENOMEM. The empty path copies the whole aggregate, once. */
int gs_preview_names(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);

#endif
