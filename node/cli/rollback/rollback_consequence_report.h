/* Sums up the `consequences` of rollbacks, and prints them for `globalstate rollback`. Not thread-safe. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_CONSEQUENCE_REPORT_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_CONSEQUENCE_REPORT_H

#include "node/cli/rollback/rollback_places.h"

/* Zero-initialize it, and free it with gs_consequence_report_close. */
struct gs_consequence_report {
    struct gs_arena arena;
    struct gs_table events, types; /* the dependent events by id, and their numbers by type */
    uint64_t count, kept;
    struct gs_places places;
    struct gs_buffer dependents_json; /* like the other JSON members, the items of an array */
    struct gs_buffer kept_lines;
    uint64_t other_players; /* the most that one round has found */
    /* Each round of searches replaces the remaining members. */
    struct gs_buffer lines, caveat, rules_json, timers_json;
    uint64_t overwrites, round_players;
    bool breaks_bound, has_timers, is_incomplete;
};

void gs_consequence_report_begin_round(struct gs_consequence_report *report);
/* Adds a parsed `consequences` object, except for its dependent events. */
void gs_consequence_report_add(struct gs_consequence_report *report, struct gs_slice shown);
/* Adds one of these events. Returns true if it is new to the report, and is not kept. */
bool gs_consequence_report_add_dependent(struct gs_consequence_report *report, struct gs_slice shown);
/* Makes the report ignore an event. */
void gs_consequence_report_exclude(struct gs_consequence_report *report, struct gs_slice id);
/* Records that a search has failed. */
void gs_consequence_report_fail(struct gs_consequence_report *report, const char *why);
/* Adds a line if no dependent event has the type that --keep names. */
void gs_consequence_report_check_keep(struct gs_consequence_report *report, const char *type);
/* Prints the report on stdout. */
void gs_consequence_report_print(struct gs_consequence_report *report, bool follows);
void gs_consequence_report_close(struct gs_consequence_report *report);

#endif
