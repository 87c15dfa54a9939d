/* The schema rules in force in this region. Each type's rules come from the replicated aggregate gs.schema/TYPE.
 *
 * Rules validate clients' writes before they become events. An event in the log is applied regardless of the rules,
 * because replicas would otherwise diverge. */
#ifndef GS_NODE_CORE_RULES_H
#define GS_NODE_CORE_RULES_H

#include "node/core/rules/access.h"
#include "node/core/rules/gains.h"
#include "node/core/rules/judging.h"
#include "node/model/internal_types.h"

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_command;
struct gs_core;
struct gs_event;
struct gs_script;
struct gs_scripts;
struct gs_update;
struct gs_write_change;
struct gs_write_result;

/* The map in which a schema's aggregate records renamed fields; see renames.h. */
#define GS_SCHEMA_LINKS "names"
enum { GS_PUBLIC_MAX_S = 86400 };

/* Extracts the schema or violation record from the `document` of a gs.schema or gs.violation aggregate. The field
 * `member` holds it as the only element of an array. Returns an empty slice if it is missing. */
struct gs_slice gs_rules_entry(struct gs_slice document, const char *member);

struct gs_rules {
    struct gs_schema schema;
    bool counts_gains;        /* some field has a `maxGain` rule */
    bool compensates;         /* an event that violates the rules after a merge is undone (node/verdicts) */
    uint32_t volatile_ttl_ms; /* 0: aggregates of the type are durable */
    bool at_home;             /* each aggregate has one owner region (node/core/home) */
    bool home_follows_player; /* only the requests of an aggregate's player move its home (node/core/home/loans.h) */
    bool personal;            /* "personal" is true: violations are recorded without details */
    bool is_unsealed;         /* "personal" is false: an erasure cannot remove values from the log (write/personal.h) */
    uint32_t public_s;        /* reads need no token, and may be cached for this many seconds; 0: not public */
    struct gs_access access;  /* what players may do */
    struct gs_slice check;    /* the text of a function in Lua, or empty */
    struct gs_script *script; /* the compiled `check`, once the rules are in force (checks.h) */
};

/* Parses the body of `PUT /schema/{type}`: the field rules (gs_schema_read), and the settings of the whole type, such
 * as `access` and `check`. On an error, the problem points to the offending part. */
int gs_rules_read(struct gs_slice document, struct gs_arena *arena, struct gs_rules *ret_rules,
                  struct gs_problem *problem);

/* Parses the rules from `state`, the document of a gs.schema aggregate. The result includes the field renames inherited
 * from earlier schemas, but no index declarations. The errors are those of gs_rules_read. */
int gs_rules_read_stored(struct gs_slice state, struct gs_arena *arena, struct gs_rules *ret_rules,
                         struct gs_problem *problem);

/* Parses the rules in a gs.schema aggregate into `arena`, without compiling the Lua check. Sets `*ret_readable` to
 * false if the aggregate has no rules, or rules that only a later release understands. */
void gs_rules_load(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_rules *ret_rules,
                   bool *ret_readable);

/* The rules of a type, or NULL. Borrowed until its schema changes. */
const struct gs_rules *gs_rules_find(const struct gs_core *core, struct gs_slice type);
/* Calls `visit` for each type whose schema this version can read, in no order. */
typedef void (*gs_rules_reader_fn)(void *context, struct gs_slice type, const struct gs_rules *rules);
void gs_rules_visit_readable(const struct gs_core *core, gs_rules_reader_fn visit, void *context);
/* Call after each change of an aggregate. If the aggregate holds a type's schema, this reloads that type's rules. */
void gs_rules_follow(struct gs_core *core, const struct gs_cell *cell);
/* Records the delta's counter increases if the aggregate's type has a `maxGain` rule. Call for each applied delta. */
void gs_rules_count(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event,
                    const struct gs_delta *delta);
/* Checks the invariant that the rules in force match the schema aggregates. */
bool gs_rules_are_current(const struct gs_core *core);
void gs_rules_close(struct gs_core *core);

/* Appends to `violations` the rules that a client's delta would break. `rehearsed` has counter increases that are not
 * applied yet but must count toward `maxGain` limits, or is NULL. */
void gs_rules_judge(const struct gs_core *core, const struct gs_write_change *change,
                    const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    const struct gs_gains *rehearsed, struct gs_violations *violations);
/* Rejects a write with GS_ERULE, and puts all its violations in the result. */
int gs_rules_refuse(const struct gs_violations *violations, struct gs_write_result *result);

/* Runs GS_COMMAND_CONTRADICTIONS, which validates existing aggregates against a proposed schema. */
void gs_contradictions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* Returns the table of recent counter increases, against which `maxGain` rules are checked. */
struct gs_gains *gs_rules_gains(struct gs_core *core);

#endif
