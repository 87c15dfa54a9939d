/* The member set that designated owners are chosen from, and the members' declarations of it. Private to keepers.c
 * and keepers_declare.c. */
#ifndef GS_NODE_CORE_PEERS_KEEPERS_VIEW_H
#define GS_NODE_CORE_PEERS_KEEPERS_VIEW_H

#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"

/* The field of a member's aggregate that holds its declaration. */
#define GS_KEEPERS_FIELD "sees"

enum { GS_KEEPERS_SET_SIZE = 16, GS_KEEPERS_SET_TEXT_SIZE = 2 * GS_KEEPERS_SET_SIZE + 1 };

/* The members according to this node. */
struct gs_keepers_view {
    uint32_t count;
    const struct gs_origin_state *members[GS_MEMBERS_MAX];
    char set[GS_KEEPERS_SET_TEXT_SIZE]; /* a hash of their origins and of the rule */
    bool follows; /* the holder of the home record draws grants (the *following* rule of keepers.h) */
};

/* A member's declaration, stored as [number, set]. The number 0 means that it has declared nothing. */
struct gs_keepers_declaration {
    uint64_t number;
    char set[GS_KEEPERS_SET_TEXT_SIZE];
};

/* Computes the member set. False, with the reason in `keeper`, if a member has not written anything yet. */
bool gs_keepers_read_view(const struct gs_core *core, struct gs_keepers_view *view, struct gs_keeper *keeper);
/* The declaration of the member with this key. */
struct gs_keepers_declaration gs_keepers_find_declared(const struct gs_core *core, const gs_public_key *key);
/* Condition 1 of keepers.h: every member has declared this set under the same number as this node. */
bool gs_keepers_all_declared(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper);
/* Condition 2 of keepers.h: every origin outside the set is closed. */
bool gs_keepers_all_closed(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper);

#endif
