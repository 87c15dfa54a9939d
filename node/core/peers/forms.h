/* Feature levels, which gate each new kind of change or message until the members can read it.
 *
 * Each addition to the log or the peer protocol gets the next level (a *form* in identifiers), and a version reads all
 * levels up to its own. Each member declares its level and version in the log, with its first event and after each
 * upgrade. That event sets /reads and /version of gs.member/KEY, and /location if one is configured.
 *
 * No member counts as older than GS_FORM_OLDEST_PEER. An older declaration is left over from before an upgrade, or
 * belongs to a peer that admission.h rejects.
 *
 * To add a level, extend enum gs_form, and use the new format only if gs_forms_who_lacks returns NULL. The next release
 * deletes that gate.
 *
 * The result depends only on the applied log and the trust file. A key without events does not close a gate. If its
 * version is older, it quarantines what it cannot read, and lowers the level when it joins. */
#ifndef GS_NODE_CORE_FORMS_H
#define GS_NODE_CORE_FORMS_H

#include "gossip/trust.h"

enum gs_form {
    GS_FORM_BASE = 0,         /* all that version 0.1 reads */
    GS_FORM_ASKS = 1,         /* messages 18 and 19: requests between regions on behalf of a waiting client */
    GS_FORM_ONCE = 2,         /* increments that count once: GS_OP_INCREMENT_ONCE */
    GS_FORM_VOLATILE = 3,     /* adds volatile types, and peer message 20, which replicates them */
    GS_FORM_GRANTS = 4,       /* one-time increments of bounded counters: GS_OP_GRANT_ONCE, GS_OP_DRAW */
    GS_FORM_VOTES = 5,        /* a vote to close an origin counts even after an earlier closing: closing_proof.c */
    GS_FORM_HOMES = 6,        /* adds types whose aggregates have a home, and peer messages 21 to 23 */
    GS_FORM_FINGERPRINTS = 7, /* digests hash a fingerprint of each large aggregate: node/core/digest/whole.h */
    GS_FORM_SEASONS = 8,      /* leaderboard seasons: GS_OP_RESET, and all writes that follow a reset */
    GS_FORM_RENAMES = 9,      /* schemas that inherit the names of renamed fields: node/core/rules/renames.h */
    GS_FORM_RELEASES = 10,    /* rollbacks that let `once` names count again: crdt/types/release.h */
    /* An operator can close an earlier incarnation without the votes of unreachable members:
     * node/core/closing/confirm.h. */
    GS_FORM_CONFIRMATIONS = 11,
    GS_FORM_ERASURES = 12, /* deltas that erase an aggregate: node/core/state/erasure.h */
    /* The region that holds an aggregate's home record turns its grants into rights: node/core/peers/keepers.h. */
    GS_FORM_FOLLOWING = 13,
    GS_FORM_PERSONAL = 14, /* adds personal types, whose events have erasable values: gossip/sealed.h */
    GS_FORM_LOGS = 15,     /* adds the field type `log`, and `score` operations with `max` or `min` */
    GS_FORM_DRAINS = 16,   /* rights that are taken over from a drained origin: node/core/drain/drain.h */
    GS_FORM_NAMES = 17,    /* `once` for a whole change, and recorded responses that name their failed guard */
    GS_FORM_ACCESS = 18,   /* the schema member `access`: node/core/rules/access.h */
    GS_FORM_SIZES = 19,    /* the field rule `maxBytes`, and `maxLength` for elements: crdt/schema/sizes.h */
    GS_FORM_ENTRIES = 20,  /* log entries that are updated, or restored under their ids: GS_PART_IDS */
    GS_FORM_IMPORTS = 21,  /* imported `once` names, and administrators' imports: node/model/import.h */
    GS_FORM_NEW_IDS = 22,  /* events with several IDs that the node chose: node/core/write/new_id.h */
    /* Adds the leaderboard operation `strike`, scores with a season or a time, and the recording of operations that
     * changed nothing (attempts). */
    GS_FORM_LADDERS = 23,
    GS_FORM_PLAYER_IDS = 24, /* `{me}` in access rules, and bans of player ids: node/base/player_id.h */
    /* Volatile states carry the time at which a server last changed their players' access:
     * node/core/volatile/precedence.h. */
    GS_FORM_ACCESS_CLOCKS = 25,
    GS_FORM_SUBJECTS = 26,      /* erasures that hide an actor: node/model/actor.h */
    GS_FORM_ACTIONS = 27,       /* actions and timers: node/core/actions */
    GS_FORM_NAMED_CALLS = 28,   /* ctx.change with {once = NAME}, an argument that older versions ignore */
    GS_FORM_RELAYS = 29,        /* requests that travel through a third region, borrowed homes, and purges */
    GS_FORM_SUSPENSIONS = 30,   /* suspensions, leases, and `storedIn` of an action: node/core/closing/suspension.h */
    GS_FORM_REVISIONS = 31,     /* revisions, tables and nested declarations */
    GS_FORM_FAILURES = 32,      /* the notice that a region cannot write: node/core/closing/failure.h */
    GS_FORM_LOST_COPIES = 32,   /* peer message 27: node/core/forks/lost_copies.h */
    GS_FORM_REDRAWS = 32,       /* the members `redraw` and `keys` of an action */
    GS_FORM_MAP_KEYS = 32,      /* the field rule `keys` */
    GS_FORM_ANNOUNCEMENTS = 33, /* expiries that are announced before the deletion: node/core/state/expiry.h */
    GS_FORM_KEPT_IDS = 33,      /* merges that keep entry ids, cursors and tokens: node/core/origins/merged.h */
    GS_FORM_OLDEST_PEER = 33,   /* the level of the previous release */
    GS_FORM_MAJORITIES = 34,    /* a majority agrees on the first membership: node/core/peers/joining.h */
    GS_FORM_ONE_KEY_FORM = 34,  /* the member `oneKeyForm` of an action */
    GS_FORM_NEWEST = 34
};

/* The release that has GS_FORM_OLDEST_PEER, for messages. */
#define GS_OLDEST_PEER_NAME "0.7"

struct gs_core;
struct gs_event;
struct gs_peer_report;
struct gs_report;
struct gs_update;

/* Returns the region of a member, reachable or not, that has written events and lacks the feature level `form`, or
 * NULL. Keys that are revoked, retired or replaced by a key rotation do not count. */
const char *gs_forms_who_lacks(const struct gs_core *core, uint32_t form);
/* True if this node has the feature level, and no member lacks it. */
bool gs_forms_may_write(const struct gs_core *core, uint32_t form);
#define gs_forms_who_is_too_old gs_forms_who_lacks
/* True if the member's latest applied declaration is below GS_FORM_OLDEST_PEER. */
bool gs_forms_is_outdated(const struct gs_core *core, const gs_public_key *key);
/* True if the event declares that the member with this key has at least GS_FORM_OLDEST_PEER. */
bool gs_forms_is_upgrade(const struct gs_event *event, const gs_public_key *key);

/* True if this member has the feature level. Use it for messages that only this member receives. */
bool gs_forms_may_send(const struct gs_core *core, const gs_public_key *to, uint32_t form);

/* True if the log has this node's current feature level, software version and location. Sets `*ret_moved` to whether
 * the location in the log differs from `location`. */
bool gs_forms_are_declared(const struct gs_core *core, const char *location, bool *ret_moved);

/* Declares the feature level of a new region, before its first write. */
int gs_forms_join(struct gs_core *core);
/* Writes this node's feature level to the log, unless it is already there. A node with an empty log waits until all
 * members are connected and empty too. Returns 0 or an error that is fatal to the core. */
int gs_forms_tick(struct gs_core *core, struct gs_update *update);
/* Returns a static sentence that describes an incompatibility between the member's version and this one, or NULL. */
const char *gs_forms_notice(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* True if a batch of the member is quarantined because this version cannot read it. */
bool gs_forms_are_too_new(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Fills in `version`, `notice` and `location` in `peer`, the status report of the member `trusted`. */
void gs_forms_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted, struct gs_peer_report *peer);

#endif
