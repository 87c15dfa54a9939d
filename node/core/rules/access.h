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

/* In a path of `write`: the player id, as a key of a map or as the member of a set or leaderboard. */
#define GS_ACCESS_ME "{me}"

/* A list of rules. It admits a player if one of them does. */
struct gs_access_list {
    bool anybody; /* the list has the rule "*", which admits every player */
    bool by_id;   /* the list has the rule "id", which admits the player that the aggregate's id names */
    uint32_t field_count;
    const struct gs_path *fields; /* the fields that list players, as the schema document names them */
};

struct gs_access_write {
    struct gs_path path; /* a name of "*" stands for any name; see also GS_ACCESS_ME */
    struct gs_access_list who;
    struct gs_slice ops; /* a canonical array of names */
};

/* Borrows from the schema's document and its arena. All zero: players may do nothing. */
struct gs_access {
    struct gs_slice read_value; /* the member `read`, for comparisons; empty if there is none */
    struct gs_access_list read;
    uint32_t write_count;
    const struct gs_access_write *writes;
    bool has_max_bytes;
    uint32_t max_bytes; /* the aggregate's size limit (size_limit.h); 0: unlimited */
};

/* Reads the member `access` of a schema whose fields are `schema`. Errors name the member: GS_EINVAL, GS_ETOOBIG,
 * GS_ENOMEM. */
int gs_access_parse(struct gs_slice value, const struct gs_schema *schema, struct gs_arena *arena,
                    struct gs_access *ret_access, struct gs_problem *problem);
/* Lets every player read, unless the schema has its own `read` rules. */
void gs_access_default_to_public(struct gs_access *access);

/* True if the `ops` of a write rule include this name. */
bool gs_access_has_op(struct gs_slice ops, const char *name);
/* True if a rule lets some players use this kind of operation. */
bool gs_access_lists_op(const struct gs_access *access, enum gs_op_kind kind);
/* True if a name in the path is GS_ACCESS_ME. */
bool gs_access_path_has_me(const struct gs_path *path);
/* True if GS_ACCESS_ME names a member after a field of this type. */
bool gs_access_type_has_members(int type);

/* The path under which `aggregate` stores the field of a rule. The result borrows from `names`. */
struct gs_path gs_access_resolve(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                 const struct gs_path *field, struct gs_slice names[GS_PATH_DEPTH_MAX]);
/* True if the list admits the player to the aggregate `id`. `aggregate` is NULL if it does not exist. */
bool gs_access_admits(const struct gs_access_list *list, const struct gs_schema *schema, struct gs_slice id,
                      const struct gs_aggregate *aggregate, const struct gs_player_names *player);

/* The state that the rules are evaluated against, or NULL if the aggregate does not exist. It must be in memory. */
const struct gs_aggregate *gs_access_state(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the player with this `sub` may read that state. */
bool gs_access_may_read(const struct gs_core *core, struct gs_slice player, struct gs_slice type, struct gs_slice id);

/* Both return 0 at once for a command that names no player. The aggregates must be in memory. */

/* GS_EACCESS, with command->problem, unless the player may read every key of the command. */
int gs_access_admit_read(const struct gs_core *core, struct gs_command *command);
/* GS_EACCESS, which is also set in the write's result, unless the player may make the write on the present state. Sets
 * `may_read` in the result. */
int gs_access_admit_write(const struct gs_core *core, struct gs_command *command, uint32_t index);

#endif
