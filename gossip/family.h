/* Clusters that a split has separated form a *family*. A node of another cluster of the family is a *relative*.
 * Relatives never establish a link, but they exchange authenticated labels, so that both can report why
 * (gossip/HANDSHAKE.md). */
#ifndef GS_GOSSIP_FAMILY_H
#define GS_GOSSIP_FAMILY_H

#include "gossip/trust.h"

enum { GS_FAMILY_PREFIX_SIZE = 4, GS_FAMILY_OTHERS = 2, GS_FAMILY_LABEL_SIZE = 127 };

/* A node with an empty label has no relatives. */
struct gs_family {
    uint8_t prefix[GS_FAMILY_PREFIX_SIZE]; /* cluster ids that begin with these bytes belong to the family */
    gs_cluster others[GS_FAMILY_OTHERS];   /* the family's ids that lack the prefix */
    char label[GS_FAMILY_LABEL_SIZE];      /* describes this node's cluster; padded with NUL, and sent unencrypted */
};

/* A relative that has proved a trusted key. */
struct gs_relative {
    char region[GS_REGION_NAME_MAX + 1];
    char label[GS_FAMILY_LABEL_SIZE]; /* ends with NUL, but is not otherwise validated */
    bool is_configured;               /* an operator configured the address that the initiator dialed */
};

#endif
