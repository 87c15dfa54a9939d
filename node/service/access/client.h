/* Who is at the other end: the client's address, also behind a proxy, and whether it asks too often.
 *
 * The address is that of the connection; if that is a trusted proxy's, it is the last one of X-Forwarded-For, which the
 * proxy has put there. What a client itself sends as that header is believed from nobody else. */
#ifndef GS_NODE_SERVICE_CLIENT_H
#define GS_NODE_SERVICE_CLIENT_H

#include "node/service/request/request.h"

#include <netinet/in.h>

enum { GS_TRUSTED_PROXIES_MAX = 16 };

struct gs_trusted_proxies {
    uint32_t count;
    struct in6_addr addresses[GS_TRUSTED_PROXIES_MAX];
    uint8_t prefix_bits[GS_TRUSTED_PROXIES_MAX]; /* of the IPv6 form; 128 for a single address */
};

/* Parses IP addresses and networks (ADDRESS/BITS), separated by commas or spaces; the list may be empty. Returns
 * GS_EINVAL with the invalid entry in the detail. */
int gs_trusted_proxies_parse(const char *text, struct gs_trusted_proxies *ret_proxies, struct gs_problem *problem);

/* The client behind a connection from `peer`. `forwarded` is the last X-Forwarded-For header, or NULL. */
struct in6_addr gs_client_address_behind(const struct gs_trusted_proxies *proxies, const char *peer,
                                         const char *forwarded);

/* Fills in request->client. */
void gs_request_find_client(struct gs_request *request);

/* Takes one request from the bucket of the client's address, or of the token's subject (request->principal), whichever
 * limits there are; what is left goes to request->rate. GS_ERATE with fault->retry_s. */
int gs_request_limit_address(struct gs_request *request, struct gs_fault *fault);
int gs_request_limit_subject(struct gs_request *request, struct gs_fault *fault);
/* Counts one message of an admitted caller as a request against both limits. GS_ERATE. */
int gs_caller_limit(struct gs_service *service, const struct gs_caller *caller, struct gs_fault *fault);
/* The same for a `subscribe` or `unsubscribe`. A player has a separate bucket for these, so that it can open all its
 * live queries at once and still send requests. */
int gs_caller_limit_query(struct gs_service *service, const struct gs_caller *caller, struct gs_fault *fault);

#endif
