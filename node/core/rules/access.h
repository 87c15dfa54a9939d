/* Access rules: the member `access` of a schema, which is the only source of permissions for player tokens.
 *
 *     "access":{"read":["/owner","/members"],"write":{"/settings":{"who":["/owner"],"ops":["set","unset"]}}}
 *
 * The service names the player in each command. The core evaluates the rules in the step that reads or writes the
 * state, so no other write comes between the decision and its effect. A type without readable rules permits nothing. */
#ifndef GS_NODE_CORE_RULES_ACCESS_H
#define GS_NODE_CORE_RULES_ACCESS_H

#include "node/base/player_id.h"

#include <globalstate/schema.h>

struct gs_command;
struct gs_core;

enum { GS_ACCESS_RULES_MAX = 16 /* rules in one list */, GS_ACCESS_PATHS_MAX = 64 /* paths in `write` */ };

/* The placeholder for the requesting player's id in the path of a `write` rule. It can stand for a key of a map, or for
 * a member of a set or leaderboard. */
#define GS_ACCESS_ME "{me}"

/* A list of rules. It admits a player if one of them does. */
struct gs_access_list {
    bool anybody; /* the list has the rule "*", which admits every player */
    bool by_id;   /* the list has the rule "id", which admits the player that the aggregate's id names */
    uint32_t field_count;
    const struct gs_path *fields; /* the fields that list players, as the schema document names them */
};

struct gs_access_write {
    struct gs_path path; /* the path that may be written; "*" matches any segment, and GS_ACCESS_ME the player's id */
    struct gs_access_list who;
    struct gs_slice ops; /* the names of the allowed operations, as a canonical MessagePack array */
};

/* The parsed access rules of a type. They borrow from the schema's document and its arena. A zeroed struct allows
 * players nothing. */
struct gs_access {
    struct gs_slice read_value; /* the encoded `read` rules, for detecting changes; empty if there are none */
    struct gs_access_list read;
    uint32_t write_count;
    const struct gs_access_write *writes;
    bool has_max_bytes;
    uint32_t max_bytes; /* the aggregate's size limit (size_limit.h); 0: unlimited */
};

/* Parses `value`, the `access` object of a schema whose fields are `schema`. Returns 0, or GS_EINVAL or GS_ETOOBIG with
 * a problem that points to the offending part. */
int gs_access_parse(struct gs_slice value, const struct gs_schema *schema, struct gs_arena *arena,
                    struct gs_access *ret_access, struct gs_problem *problem);
/* Lets every player read, unless the schema has its own `read` rules. */
void gs_access_default_to_public(struct gs_access *access);

/* True if the `ops` of a write rule include this name. */
bool gs_access_has_op(struct gs_slice ops, const char *name);
/* True if a segment of the path is "{me}", the placeholder for the player's id. */
bool gs_access_path_has_me(const struct gs_path *path);
/* True if fields of this type have members, as sets and leaderboards do, so that a rule's path can end in "{me}" to
 * select the player's own member. */
bool gs_access_type_has_members(int type);

/* Returns the field with this index among those that the rules of `read` and `who` name, or NULL after the last. */
const struct gs_path *gs_access_field(const struct gs_access *access, uint32_t index);
/* True if the operation `name`, at or below a field that a rule names, can undo a concurrent removal of a player. */
bool gs_access_may_restore(const struct gs_schema *schema, const struct gs_path *field, struct gs_slice name);

/* Returns the path under which `aggregate` stores `field`, which can differ if the schema has renamed the field. The
 * result borrows from `names` and `field`. */
struct gs_path gs_access_resolve(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                 const struct gs_path *field, struct gs_slice names[GS_PATH_DEPTH_MAX]);
/* True if the list admits the player to the aggregate `id`. `aggregate` is NULL if it does not exist. */
bool gs_access_admits(const struct gs_access_list *list, const struct gs_schema *schema, struct gs_slice id,
                      const struct gs_aggregate *aggregate, const struct gs_player_names *player);

/* Returns the aggregate's current state for evaluating access rules, or NULL if it does not exist or has expired. The
 * aggregate must not be evicted from memory. */
const struct gs_aggregate *gs_access_state(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the access rules let a player read the aggregate in its current state. `player` is the subject (`sub`) of the
 * player's token. */
bool gs_access_may_read(const struct gs_core *core, struct gs_slice player, struct gs_slice type, struct gs_slice id);

/* gs_access_admit_read and gs_access_admit_write enforce the access rules, and return 0 at once for a command that is
 * not a player's. The command's aggregates must be in memory. */

/* Returns 0 if the command's player may read every requested aggregate. Otherwise returns GS_EACCESS, and sets
 * command->problem. */
int gs_access_admit_read(const struct gs_core *core, struct gs_command *command);
/* Returns 0 if the access rules let the command's player make write number `index` on the current state, and otherwise
 * GS_EACCESS. Also sets `error` and `may_read` in that write's result. */
int gs_access_admit_write(const struct gs_core *core, struct gs_command *command, uint32_t index);

#endif
