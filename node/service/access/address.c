#include "node/service/access/address.h"

#include <arpa/inet.h>
#include <string.h>

struct in6_addr gs_client_address_from_ipv4(struct in_addr address) {
    struct in6_addr client = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(client.s6_addr + 12, &address, sizeof address);
    return client;
}

bool gs_client_address_parse(const char *text, size_t length, struct in6_addr *ret_client) {
    char copy[INET6_ADDRSTRLEN + 8]; /* with brackets and a port */
    if (length >= sizeof copy) {
        return false;
    }
    memcpy(copy, text, length);
    copy[length] = '\0';
    char *host = copy;
    char *colon = strchr(copy, ':');
    if (copy[0] == '[') {
        host = copy + 1;
        copy[strcspn(copy, "]")] = '\0';
    } else if (colon != NULL && strchr(colon + 1, ':') == NULL) {
        *colon = '\0'; /* one colon alone is before a port */
    }
    struct in_addr ipv4;
    if (inet_pton(AF_INET, host, &ipv4) == 1) {
        *ret_client = gs_client_address_from_ipv4(ipv4);
        return true;
    }
    struct in6_addr ipv6;
    if (inet_pton(AF_INET6, host, &ipv6) != 1) {
        return false;
    }
    *ret_client = ipv6;
    return true;
}

/* Every audited request needs it, and inet_ntop is slow because it uses sprintf. */
static void write_ipv4(const uint8_t bytes[4], char *text) {
    for (int i = 0; i < 4; i++) {
        if (bytes[i] >= 100) {
            *text++ = (char)('0' + bytes[i] / 100);
        }
        if (bytes[i] >= 10) {
            *text++ = (char)('0' + bytes[i] / 10 % 10);
        }
        *text++ = (char)('0' + bytes[i] % 10);
        *text++ = i < 3 ? '.' : '\0';
    }
}

void gs_client_address_text(const struct in6_addr *client, char ret_text[INET6_ADDRSTRLEN]) {
    if (IN6_IS_ADDR_V4MAPPED(client) || IN6_IS_ADDR_UNSPECIFIED(client)) {
        write_ipv4(client->s6_addr + 12, ret_text);
    } else if (inet_ntop(AF_INET6, client, ret_text, INET6_ADDRSTRLEN) == NULL) {
        ret_text[0] = '\0';
    }
}
