/* Computes the set of members among which each aggregate's designated owner is chosen, and checks that all members have
 * declared the same set in the log. Private to keepers.c and keepers_declare.c. */
#ifndef GS_NODE_CORE_PEERS_KEEPERS_VIEW_H
#define GS_NODE_CORE_PEERS_KEEPERS_VIEW_H

#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"

/* The field of the aggregate gs.member/KEY in which a member declares its view of the cluster membership. */
#define GS_KEEPERS_FIELD "sees"

enum { GS_KEEPERS_SET_SIZE = 16, GS_KEEPERS_SET_TEXT_SIZE = 2 * GS_KEEPERS_SET_SIZE + 1 };

/* The members according to this node. */
struct gs_keepers_view {
    uint32_t count;
    const struct gs_origin_state *members[GS_MEMBERS_MAX];
    char set[GS_KEEPERS_SET_TEXT_SIZE]; /* a hash of the members' origins and of `follows`, in hexadecimal */
    /* Grants are turned into rights by the holder of an aggregate's home record instead of a fixed member (the
     * *following* rule of keepers.h). */
    bool follows;
};

/* A member's declared view of the cluster membership, stored as [number, set]. `set` is a hash of the members. `number`
 * grows with each declaration, and is 0 if the member has made none. */
struct gs_keepers_declaration {
    uint64_t number;
    char set[GS_KEEPERS_SET_TEXT_SIZE];
};

/* Computes the member set. False, with the reason in `keeper`, if a key that is not pending has no event yet. */
bool gs_keepers_read_view(const struct gs_core *core, struct gs_keepers_view *view, struct gs_keeper *keeper);
/* Returns the view of the cluster membership that the member with this key last declared in the log, or zeros. */
struct gs_keepers_declaration gs_keepers_find_declared(const struct gs_core *core, const gs_public_key *key);
/* True if every member has declared the membership in `view`, under the same declaration number as this node (condition
 * 1 of keepers.h). Otherwise keeper->why has the reason. */
bool gs_keepers_all_declared(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper);
/* True if every origin that has events and is not in `view` is closed, so that it can write no more (condition 2 of
 * keepers.h). Otherwise keeper->why has the reason. */
bool gs_keepers_all_closed(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper);
/* Records that all members have agreed on `view`. */
void gs_keepers_note_agreement(struct gs_core *core, const struct gs_keepers_view *view);
/* Call before this node declares `view`. It gives up the aggregates that have another keeper there. */
void gs_keepers_note_declaration(struct gs_core *core, const struct gs_keepers_view *view);

#endif
