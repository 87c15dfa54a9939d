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
    GS_FORM_BASE = 0,         /* needs no gate */
    GS_FORM_OLDEST_PEER = 34, /* the level of the previous release */
    GS_FORM_ANSWERS = 35,     /* the formats that keep responses true after a retry, a snapshot or a suspension */
    GS_FORM_NEWEST = 35
};

/* The release that has GS_FORM_OLDEST_PEER, for messages. */
#define GS_OLDEST_PEER_NAME "0.8"

struct gs_core;
struct gs_peer_report;
struct gs_report;
struct gs_update;

/* Returns the region of a member, reachable or not, that has written events and lacks the feature level `form`, or
 * NULL. Keys that are revoked, retired or replaced by a key rotation do not count. */
const char *gs_forms_who_lacks(const struct gs_core *core, uint32_t form);
/* True if this node has the feature level, and no member lacks it. */
bool gs_forms_may_write(const struct gs_core *core, uint32_t form);
/* The same, but false while this node replays the events that it stored before it had the level. */
bool gs_forms_has_reached(const struct gs_core *core, uint32_t form);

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
