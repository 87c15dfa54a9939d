#include "node/service/access/client.h"

#include "node/base/clock.h"
#include "node/service/access/address.h"
#include "node/service/access/caller.h"
#include "node/service/access/player_quota.h"
#include "node/service/access/rate_reserve.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

enum { IPV6_NETWORK_SIZE = 8, IPV4_BITS = 32, IPV6_BITS = 128 };

/* Parses ADDRESS or ADDRESS/BITS, and overwrites the slash. */
static bool parse_proxy(char *text, struct in6_addr *ret_address, uint8_t *ret_prefix_bits) {
    char *slash = strchr(text, '/');
    unsigned long bits = 0;
    if (slash != NULL) {
        char *end = NULL;
        bits = strtoul(slash + 1, &end, 10);
        if (slash[1] < '0' || slash[1] > '9' || *end != '\0') {
            return false;
        }
        *slash = '\0';
    }
    struct in_addr ipv4;
    const bool is_ipv4 = inet_pton(AF_INET, text, &ipv4) == 1;
    const unsigned long width = is_ipv4 ? IPV4_BITS : IPV6_BITS;
    if (bits > width || (!is_ipv4 && inet_pton(AF_INET6, text, ret_address) != 1)) {
        return false;
    }
    if (is_ipv4) {
        *ret_address = gs_client_address_from_ipv4(ipv4);
    }
    *ret_prefix_bits = (uint8_t)(slash != NULL ? IPV6_BITS - width + bits : IPV6_BITS);
    return true;
}

int gs_trusted_proxies_parse(const char *text, struct gs_trusted_proxies *ret_proxies, struct gs_problem *problem) {
    struct gs_trusted_proxies proxies = {0};
    size_t length = 0;
    for (const char *at = text + strspn(text, ", "); *at != '\0'; at += length + strspn(at + length, ", ")) {
        char address[INET6_ADDRSTRLEN + sizeof "/128"];
        length = strcspn(at, ", ");
        snprintf(address, sizeof address, "%.*s", (int)(length < sizeof address ? length : sizeof address - 1), at);
        if (proxies.count == GS_TRUSTED_PROXIES_MAX) {
            return gs_problem_set(problem, GS_EINVAL, "GS_TRUSTED_PROXIES", "more than %d proxies",
                                  GS_TRUSTED_PROXIES_MAX);
        }
        if (length >= sizeof address ||
            !parse_proxy(address, &proxies.addresses[proxies.count], &proxies.prefix_bits[proxies.count])) {
            return gs_problem_set(problem, GS_EINVAL, "GS_TRUSTED_PROXIES",
                                  "\"%.*s\" is not an IP address or a network such as 10.0.0.0/8", (int)length, at);
        }
        proxies.count++;
    }
    *ret_proxies = proxies;
    return 0;
}

static bool is_in_network(const struct in6_addr *address, const struct in6_addr *network, unsigned prefix_bits) {
    const unsigned bytes = prefix_bits / 8;
    const unsigned rest = prefix_bits % 8;
    return memcmp(address, network, bytes) == 0 &&
           (rest == 0 || (address->s6_addr[bytes] ^ network->s6_addr[bytes]) >> (8 - rest) == 0);
}

static bool is_trusted(const struct gs_trusted_proxies *proxies, const struct in6_addr *address) {
    for (uint32_t i = 0; i < proxies->count; i++) {
        if (is_in_network(address, &proxies->addresses[i], proxies->prefix_bits[i])) {
            return true;
        }
    }
    return false;
}

struct in6_addr gs_client_address_behind(const struct gs_trusted_proxies *proxies, const char *peer,
                                         const char *forwarded) {
    struct in6_addr client = gs_client_address_from_ipv4((struct in_addr){0});
    if (gs_client_address_parse(peer, strlen(peer), &client) && forwarded != NULL && is_trusted(proxies, &client)) {
        const char *comma = strrchr(forwarded, ',');
        struct gs_slice last = gs_slice_trim(gs_text_slice(comma != NULL ? comma + 1 : forwarded));
        (void)gs_client_address_parse((const char *)last.bytes, last.length, &client);
    }
    return client;
}

void gs_request_find_client(struct gs_request *request) {
    const struct gs_request_head *head = &request->head;
    const struct gs_caller *caller = request->caller;
    const struct gs_trusted_proxies *proxies = &request->service->trusted_proxies;
    const char *forwarded = NULL;
    for (uint32_t i = 0; i < head->header_count && proxies->count > 0; i++) {
        if (strcasecmp(head->headers[i].name, "X-Forwarded-For") == 0) {
            forwarded = head->headers[i].value;
        }
    }
    request->client = caller->admitted ? caller->client : gs_client_address_behind(proxies, caller->peer, forwarded);
}

static int take(struct gs_request *request, struct gs_rate_limit *limit, struct gs_slice key, const char *whose,
                struct gs_fault *fault) {
    if (limit == NULL) {
        return 0;
    }
    struct gs_rate_answer answer = gs_rate_limit_take(limit, key, (int64_t)(gs_elapsed_us() / 1000));
    if (request->rate.limit == 0 || !answer.allowed || answer.remaining < request->rate.remaining) {
        request->rate = answer; /* the tighter of the two is shown */
    }
    if (answer.allowed) {
        return 0;
    }
    fault->retry_s = answer.retry_s;
    return gs_problem_set(&fault->problem, GS_ERATE, NULL, "more than %u requests per second from this %s",
                          (unsigned)answer.limit, whose);
}

static struct gs_slice address_key(const struct gs_request *request) {
    /* Whoever has an IPv6 address has all that begin with the same 64 bits. */
    bool ipv4 = IN6_IS_ADDR_V4MAPPED(&request->client);
    return gs_slice_make(&request->client, ipv4 ? sizeof request->client : IPV6_NETWORK_SIZE);
}

int gs_request_limit_address(struct gs_request *request, struct gs_fault *fault) {
    return take(request, request->service->address_limit, address_key(request), "address", fault);
}

/* Behind a proxy, players and servers have the same address. `request->rate` is still the result for that address. */
static int limit_player(struct gs_request *request, struct gs_rate_limit *players, struct gs_fault *fault) {
    struct gs_rate_limit *limit = request->service->address_limit;
    const uint32_t share = gs_players_share(request->rate.limit);
    const uint32_t reserve = share > 0 ? request->rate.limit - share : 0;
    if (limit != NULL && request->rate.remaining < reserve &&
        gs_rate_limit_keep_reserve(limit, address_key(request), reserve, (int64_t)(gs_elapsed_us() / 1000))) {
        request->rate.allowed = false;
        request->rate.remaining = 0;
        fault->retry_s = request->rate.retry_s = 1;
        return gs_problem_set(
            &fault->problem, GS_ERATE, NULL,
            "too many requests from this address; the rest of its rate limit is reserved for servers");
    }
    return take(request, players, request->principal->subject, "player", fault);
}

static int limit_subject(struct gs_request *request, struct gs_rate_limit *players, struct gs_fault *fault) {
    const struct gs_principal *principal = request->principal;
    int error = principal->player ? limit_player(request, players, fault) : 0;
    return error != 0 ? error : take(request, request->service->subject_limit, principal->subject, "subject", fault);
}

int gs_request_limit_subject(struct gs_request *request, struct gs_fault *fault) {
    return limit_subject(request, request->service->player_limit, fault);
}

static int limit_message(struct gs_service *service, const struct gs_caller *caller, struct gs_rate_limit *players,
                         struct gs_fault *fault) {
    struct gs_request message = {
        .service = service, .client = caller->client, .principal = gs_caller_principal(caller)};
    int error = gs_request_limit_address(&message, fault);
    return error != 0 ? error : limit_subject(&message, players, fault);
}

int gs_caller_limit(struct gs_service *service, const struct gs_caller *caller, struct gs_fault *fault) {
    return limit_message(service, caller, service->player_limit, fault);
}

int gs_caller_limit_query(struct gs_service *service, const struct gs_caller *caller, struct gs_fault *fault) {
    return limit_message(service, caller, service->player_query_limit, fault);
}
