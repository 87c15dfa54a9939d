/* The causal tokens of a client with concurrent calls (clients/SPECIFICATION.md, section 4). Responses arrive in any
 * order, so the list can have one token for each call that was in progress in a region. */
#ifndef GS_CLIENTS_C_CAUSAL_H
#define GS_CLIENTS_C_CAUSAL_H

#include "policy.h"

struct gs_causal_token {
    char *text;
    uint64_t serial;                /* the token's number in order of arrival, starting at 1 */
    const struct gs_region *region; /* the region that has the token's events, or NULL */
    /* The last region to which the client sent this token in a background read, to wait until that region has the
     * token's events. */
    const struct gs_region *sent_to;
};

/* The causal tokens whose events a client's later requests must see. Zero-initialize this structure. */
struct gs_causal {
    struct gs_causal_token *tokens; /* oldest first */
    size_t count, capacity;
    uint64_t serial;   /* the serial of the newest token */
    uint64_t reported; /* the value of `serial` when a call last reported lost writes */
};

/* Adds a copy of the causal token `text` as the newest token. `region` is known to have the token's events, or is NULL.
 * Returns 0 or GS_ENOMEM. */
int gs_causal_add(struct gs_causal *causal, const char *text, const struct gs_region *region);
void gs_causal_clear(struct gs_causal *causal);
/* Stores the causal token of a response from `region`, and drops the older tokens that it covers. `sent_at` is the
 * value of causal->serial when the request was sent. `carried` is the serial number of the token sent with the request,
 * or 0. Returns 0 or GS_ENOMEM. */
int gs_causal_record(struct gs_causal *causal, const struct gs_region *region, uint64_t sent_at, uint64_t carried,
                     const struct gs_client_response *response);
/* Replaces the tokens whose gs_text_hash is `carried` with `rest`. Returns 1 if a call must report the loss, 0 if the
 * last report has covered it, or GS_ENOMEM. */
int gs_causal_repair(struct gs_causal *causal, uint64_t carried, const char *rest);

#endif
