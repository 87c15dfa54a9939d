/* Single fields of an aggregate, and of the one that a delta is about to make of it: for rules that judge a write
 * before it is carried out. Where a name holds two types, what is said is about the one shown. */
#ifndef GLOBALSTATE_FIELDS_H
#define GLOBALSTATE_FIELDS_H

#include <globalstate/aggregate.h>

/* The type of the field at `path`, 0 if there is none; appends its canonical value to `out`, if that is not NULL.
 * Costs the field's size; without `out`, the path's. */
int gs_aggregate_field(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out);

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

/* The aggregate as the delta will leave it. Only what is asked for is copied: the fields of the root that a path begins
 * with. */
struct gs_preview;

/* Borrows both. NULL when out of memory. */
struct gs_preview *gs_preview_new(const struct gs_aggregate *aggregate, const struct gs_delta *delta);
void gs_preview_free(struct gs_preview *preview);
/* As gs_aggregate_field; GS_ENOMEM. */
int gs_preview_field(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);
/* As gs_aggregate_names; GS_ENOMEM. The empty path copies the whole aggregate, once. */
int gs_preview_names(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out);

#endif
