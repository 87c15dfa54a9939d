/* The causal tokens of a client with concurrent calls (clients/SPECIFICATION.md, section 4). Responses arrive in any
 * order, so the list can have one token for each call that was in progress in a region. */
#ifndef GS_CLIENTS_C_CAUSAL_H
#define GS_CLIENTS_C_CAUSAL_H

#include "policy.h"

struct gs_causal_token {
    char *text;
    uint64_t serial;                 /* positive, in order of arrival */
    const struct gs_region *region;  /* the region that has the token's events, or NULL */
    const struct gs_region *sent_to; /* the last region to which a background request carried the token */
};

/* Zero-initialize this structure. */
struct gs_causal {
    struct gs_causal_token *tokens; /* oldest first */
    size_t count, capacity;
    uint64_t serial; /* the serial of the newest token */
};

/* Copies the text. Error: GS_ENOMEM. */
int gs_causal_add(struct gs_causal *causal, const char *text, const struct gs_region *region);
void gs_causal_clear(struct gs_causal *causal);
/* Records a response. `sent_at` is causal->serial when the request was sent, and `carried` is the serial of the
 * request's token, or 0. Error: GS_ENOMEM. */
int gs_causal_record(struct gs_causal *causal, const struct gs_region *region, uint64_t sent_at, uint64_t carried,
                     const struct gs_client_response *response);

#endif
