/* What the members of a cluster can read: the gate for every new kind of change or message.
 *
 * A *form* is anything in the log, or between peers, that an older version does not know. Forms are numbered in the
 * order in which they came to be, and a version reads all up to its newest. Each member declares that number, with its
 * version, in the log: an event of its own sets /reads and /version of gs.member/KEY, and /location if it was told
 * where it is. Versions before 0.2 take that event like any other, declare nothing, and read no form.
 *
 * To add one: a line in enum gs_form, and wherever it would be written
 *
 *     if (gs_forms_may_write(core, GS_FORM_…))  …the new form…
 *     else                                      …what older versions read, for as long as that takes…
 *
 * The answer is a matter of the applied log and the trust file. It is no by live members that declare it too late: a
 * key that is trusted and new to the cluster closes the gate until it has declared itself. */
#ifndef GS_NODE_CORE_FORMS_H
#define GS_NODE_CORE_FORMS_H

#include "gossip/trust.h"

enum gs_form {
    GS_FORM_BASE = 0,           /* all that version 0.1 reads */
    GS_FORM_ASKS = 1,           /* messages 18 and 19: what regions ask of each other for a client that waits */
    GS_FORM_ONCE = 2,           /* increments that count once: GS_OP_INCREMENT_ONCE */
    GS_FORM_VOLATILE = 3,       /* message 20, and types that schemas declare volatile */
    GS_FORM_GRANTS = 4,         /* GS_FORM_ONCE of bounded counters, and who draws it: GS_OP_GRANT_ONCE, GS_OP_DRAW */
    GS_FORM_VOTES = 5,          /* closings that count votes which came after an earlier closing: closing_proof.c */
    GS_FORM_HOMES = 6,          /* messages 21 to 23, and types whose schemas give each aggregate one home */
    GS_FORM_FINGERPRINTS = 7,   /* digests by the fingerprints of large aggregates: node/core/digest/whole.h */
    GS_FORM_SEASONS = 8,        /* of leaderboards: GS_OP_RESET, and all that is written behind one */
    GS_FORM_RENAMES = 9,        /* schemas that inherit the names of renamed fields: node/core/rules/renames.h */
    GS_FORM_RELEASES = 10,      /* rollbacks that let `once` names count again: crdt/types/release.h */
    GS_FORM_CONFIRMATIONS = 11, /* closings that an operator confirms: node/core/closing/confirm.h */
    GS_FORM_ERASURES = 12,      /* deltas that erase an aggregate: node/core/state/erasure.h */
    GS_FORM_FOLLOWING = 13,     /* the holder of a home record draws grants: node/core/peers/keepers.h */
    GS_FORM_PERSONAL = 14,      /* sealed events, and types that schemas declare personal: gossip/sealed.h */
    GS_FORM_LOGS = 15,          /* the field type log, and `score` with `max` or `min` */
    GS_FORM_DRAINS = 16,        /* rights that are taken over from a drained origin: node/core/drain/drain.h */
    GS_FORM_NAMES = 17,         /* `once` for a whole change, and recorded responses that name their failed guard */
    GS_FORM_ACCESS = 18,        /* the schema member `access`: node/core/rules/access.h */
    GS_FORM_SIZES = 19,         /* the field rule `maxBytes`, and `maxLength` for elements: crdt/schema/sizes.h */
    GS_FORM_ENTRIES = 20,       /* log entries that are updated, or restored under their ids: GS_PART_IDS */
    GS_FORM_IMPORTS = 21,       /* imported `once` names, and administrators' imports: node/model/import.h */
    GS_FORM_NEW_IDS = 22,       /* events with several IDs that the node chose: node/core/write/new_id.h */
    GS_FORM_LADDERS = 23,       /* attempts in deltas, `strike`, and scores with a season or a time */
    GS_FORM_PLAYER_IDS = 24,    /* `{me}` in access rules, and bans of player ids: node/base/player_id.h */
    GS_FORM_ACCESS_CLOCKS = 25, /* volatile states with an access clock: node/core/volatile/precedence.h */
    GS_FORM_SUBJECTS = 26,      /* erasures that hide an actor: node/model/actor.h */
    GS_FORM_NEWEST = GS_FORM_SUBJECTS
};

struct gs_core;
struct gs_peer_report;
struct gs_report;
struct gs_buffer;
struct gs_update;

/* True if every live member can read the form: each key that is trusted and neither revoked, retired nor succeeded,
 * whether it can be reached or not. */
bool gs_forms_may_write(const struct gs_core *core, uint32_t form);
/* The region of a live member that cannot read the form, or NULL. */
const char *gs_forms_who_lacks(const struct gs_core *core, uint32_t form);
/* The same for one that is known to be unable. A region declares itself before its first write: one that has written
 * nothing may only be new. */
const char *gs_forms_who_is_too_old(const struct gs_core *core, uint32_t form);
/* 0 if every live member can read fields of `type`. Otherwise GS_EOLDREGION, with `field` as the problem's field. */
int gs_forms_admit_type(const struct gs_core *core, int type, const char *field, struct gs_problem *problem);

enum gs_undeclared {
    GS_UNDECLARED_NONE,    /* all live members have declared, or one is known to run a version that never does */
    GS_UNDECLARED_LINKED,  /* some have not declared yet, and all of those can be reached */
    GS_UNDECLARED_UNLINKED /* some have not declared yet, and one of those cannot be reached */
};
/* Whether a gate that is closed may still open by itself. */
enum gs_undeclared gs_forms_undeclared(const struct gs_core *core);

/* True if this member can read the form: for messages that only it gets. */
bool gs_forms_may_send(const struct gs_core *core, const gs_public_key *to, uint32_t form);

/* True if the log has this node's current feature level, version and location. `*ret_moved`: the location differs. */
bool gs_forms_are_declared(const struct gs_core *core, const char *location, bool *ret_moved);

/* Declares what this node can read: of a new region before its first write, … */
int gs_forms_join(struct gs_core *core);
/* … otherwise once there is a log to do so in, or all members are linked and empty. 0, or a failure of the core. */
int gs_forms_tick(struct gs_core *core, struct gs_update *update);
/* What stands between a member's version and ours, in a sentence (static storage), or NULL. */
const char *gs_forms_notice(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* True if a batch of the member is held because this version cannot read it. */
bool gs_forms_are_too_new(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Sets the `version`, `notice`, `ignores_schemas` and `location` of a member. */
void gs_forms_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted, struct gs_peer_report *peer);

#endif
