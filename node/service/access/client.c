#include "node/service/access/client.h"

#include "node/base/clock.h"
#include "node/front/http/address.h"
#include "node/front/http/text.h"

#include <arpa/inet.h>
#include <stdio.h>

enum { IPV6_NETWORK_SIZE = 8 };

static bool parse_proxy(const char *text, struct in6_addr *ret_address) {
    struct in_addr ipv4;
    if (inet_pton(AF_INET, text, &ipv4) == 1) {
        *ret_address = gs_http_client_from_ipv4(ipv4);
        return true;
    }
    return inet_pton(AF_INET6, text, ret_address) == 1;
}

int gs_trusted_proxies_parse(const char *text, struct gs_trusted_proxies *ret_proxies, struct gs_problem *problem) {
    struct gs_trusted_proxies proxies = {0};
    size_t length = 0;
    for (const char *at = text + strspn(text, ", "); *at != '\0'; at += length + strspn(at + length, ", ")) {
        char address[INET6_ADDRSTRLEN];
        length = strcspn(at, ", ");
        snprintf(address, sizeof address, "%.*s", (int)(length < sizeof address ? length : sizeof address - 1), at);
        if (proxies.count == GS_TRUSTED_PROXIES_MAX) {
            return gs_problem_set(problem, GS_EINVAL, NULL, "more than %d proxies", GS_TRUSTED_PROXIES_MAX);
        }
        if (length >= sizeof address || !parse_proxy(address, &proxies.addresses[proxies.count])) {
            return gs_problem_set(problem, GS_EINVAL, NULL, "\"%.*s\" is not an IP address", (int)length, at);
        }
        proxies.count++;
    }
    *ret_proxies = proxies;
    return 0;
}

static bool is_trusted(const struct gs_trusted_proxies *proxies, const struct in6_addr *address) {
    for (uint32_t i = 0; i < proxies->count; i++) {
        if (IN6_ARE_ADDR_EQUAL(&proxies->addresses[i], address)) {
            return true;
        }
    }
    return false;
}

struct in6_addr gs_http_client_behind(const struct gs_trusted_proxies *proxies, const char *peer,
                                      const char *forwarded) {
    struct in6_addr client = gs_http_client_from_ipv4((struct in_addr){0});
    if (gs_http_client_parse(peer, strlen(peer), &client) && forwarded != NULL && is_trusted(proxies, &client)) {
        const char *comma = strrchr(forwarded, ',');
        struct gs_slice last = gs_slice_trim(gs_text_slice(comma != NULL ? comma + 1 : forwarded));
        (void)gs_http_client_parse((const char *)last.bytes, last.length, &client);
    }
    return client;
}

void gs_http_client_find(struct gs_http_request *request) {
    const struct mg_request_info *info = request->info;
    const struct gs_trusted_proxies *proxies = request->context->trusted_proxies;
    const char *forwarded = NULL;
    for (int i = 0; i < info->num_headers && proxies->count > 0; i++) {
        if (strcasecmp(info->http_headers[i].name, "X-Forwarded-For") == 0) {
            forwarded = info->http_headers[i].value;
        }
    }
    request->client = gs_http_client_behind(proxies, info->remote_addr, forwarded);
}

static int take(struct gs_http_request *request, struct gs_rate_limit *limit, struct gs_slice key, const char *whose,
                struct gs_http_fault *fault) {
    if (limit == NULL) {
        return 0;
    }
    struct gs_rate_answer answer = gs_rate_limit_take(limit, key, (int64_t)gs_mono_ms());
    if (request->rate.limit == 0 || !answer.allowed || answer.remaining < request->rate.remaining) {
        request->rate = answer; /* the tighter of the two is shown */
    }
    if (answer.allowed) {
        return 0;
    }
    fault->retry_s = answer.retry_s;
    return gs_problem_set(&fault->problem, GS_HTTP_ERATE, NULL, "more than %u requests per second from this %s",
                          (unsigned)answer.limit, whose);
}

int gs_http_client_limit_address(struct gs_http_request *request, struct gs_http_fault *fault) {
    /* Whoever has an IPv6 address has all that begin with the same 64 bits. */
    bool ipv4 = IN6_IS_ADDR_V4MAPPED(&request->client);
    struct gs_slice key = gs_slice_make(&request->client, ipv4 ? sizeof request->client : IPV6_NETWORK_SIZE);
    return take(request, request->context->address_limit, key, "address", fault);
}

int gs_http_client_limit_subject(struct gs_http_request *request, struct gs_http_fault *fault) {
    return take(request, request->context->subject_limit, request->principal->subject, "subject", fault);
}
