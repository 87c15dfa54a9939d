/* Builds the body of a PATCH or of one event from typed operations, for client.h and client_async.h.
 *
 *     struct gs_patch *patch = gs_patch_new();
 *     gs_patch_require(patch, "/gold", GS_AT_LEAST, gs_of_integer(30), "too_poor");
 *     gs_patch_increment(patch, "/gold", -30);
 *     gs_patch_add(patch, "/items", gs_of_text("sword"));
 *     gs_async_patch_state(client, "player", "ada", gs_patch_json(patch), bought, game);
 *     gs_patch_free(patch);
 *
 * Paths are JSON Pointers, and texts are UTF-8. Arguments are copied. Every function accepts a NULL patch, and errors
 * are reported once, by gs_patch_json. */
#ifndef GLOBALSTATE_CLIENT_PATCH_H
#define GLOBALSTATE_CLIENT_PATCH_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A value for an operation. Create it with a gs_of_ function. It borrows its text. */
struct gs_operand {
    int kind;
    int64_t integer;
    double number;
    const char *text;
};

struct gs_operand gs_of_integer(int64_t value);
struct gs_operand gs_of_number(double value);
struct gs_operand gs_of_bool(bool value);
struct gs_operand gs_of_text(const char *value); /* NULL is JSON's null */
struct gs_operand gs_of_json(const char *json);  /* any JSON value, nested at most 64 deep */

struct gs_patch;

struct gs_patch *gs_patch_new(void); /* NULL when out of memory */
void gs_patch_free(struct gs_patch *patch);
/* Returns the body, which is valid until the next call that takes `patch`. Returns NULL if memory ran out or an
 * argument was invalid: a NULL path, a number that is not finite, or malformed JSON. */
const char *gs_patch_json(struct gs_patch *patch);

/* Adds a member beside `ops`, such as "once", "eventType", "data", "expectedVersion", "aggregateId" or "prefix". */
void gs_patch_member(struct gs_patch *patch, const char *name, struct gs_operand value);
/* Adds an optional member to the last operation, such as "force" for an unset. */
void gs_patch_option(struct gs_patch *patch, const char *name, struct gs_operand value);

enum gs_score_kind { GS_SCORE_TO, GS_SCORE_BY, GS_SCORE_MAX, GS_SCORE_MIN };
enum gs_requirement { GS_AT_LEAST, GS_AT_MOST, GS_EQUALS, GS_EXISTS, GS_CONTAINS };

void gs_patch_set(struct gs_patch *patch, const char *path, struct gs_operand value);
void gs_patch_unset(struct gs_patch *patch, const char *path);
void gs_patch_increment(struct gs_patch *patch, const char *path, int64_t by);
/* A grant: an increment that counts once for each `name`. */
void gs_patch_increment_once(struct gs_patch *patch, const char *path, int64_t by, const char *name);
void gs_patch_add(struct gs_patch *patch, const char *path, struct gs_operand element);
void gs_patch_remove(struct gs_patch *patch, const char *path, struct gs_operand element);
void gs_patch_observe(struct gs_patch *patch, const char *path, struct gs_operand element);
void gs_patch_max(struct gs_patch *patch, const char *path, struct gs_operand number);
void gs_patch_min(struct gs_patch *patch, const char *path, struct gs_operand number);
void gs_patch_enable(struct gs_patch *patch, const char *path);
void gs_patch_disable(struct gs_patch *patch, const char *path);
void gs_patch_score(struct gs_patch *patch, const char *path, const char *member, enum gs_score_kind kind,
                    int64_t score);
void gs_patch_reset(struct gs_patch *patch, const char *path, uint32_t season);
/* Adds an operation that removes a member from a leaderboard's ended season. To restrict a score operation to one
 * season, set its "season" with gs_patch_option. */
void gs_patch_strike(struct gs_patch *patch, const char *path, const char *member, uint32_t season);
/* Adds an operation that appends `value` to a log field. If `keep` is not 0, the log retains only its last `keep`
 * entries. */
void gs_patch_append(struct gs_patch *patch, const char *path, struct gs_operand value, uint32_t keep);
void gs_patch_insert(struct gs_patch *patch, const char *path, int64_t index, struct gs_operand value);
void gs_patch_delete(struct gs_patch *patch, const char *path, int64_t index, uint32_t count);
/* These add an operation that updates or deletes the entry with this `id` in the field at `path`. If the entry does not
 * exist, the write fails with "guard_failed". */
void gs_patch_update_entry(struct gs_patch *patch, const char *path, const char *id, struct gs_operand value);
void gs_patch_delete_entry(struct gs_patch *patch, const char *path, const char *id);
void gs_patch_create(struct gs_patch *patch, const char *path, const char *field_type);
void gs_patch_transfer(struct gs_patch *patch, const char *path, const char *region, int64_t rights);
/* Adds a condition that the value at `path` must meet for the write to succeed. If the condition fails, the error
 * response has `reason` at "/reason". `reason` may be NULL. */
void gs_patch_require(struct gs_patch *patch, const char *path, enum gs_requirement requirement,
                      struct gs_operand value, const char *reason);
void gs_patch_expire(struct gs_patch *patch, int64_t in_seconds);

#ifdef __cplusplus
}
#endif

#endif
