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

void gs_client_address_text(const struct in6_addr *client, char ret_text[INET6_ADDRSTRLEN]) {
    bool ipv4 = IN6_IS_ADDR_V4MAPPED(client) || IN6_IS_ADDR_UNSPECIFIED(client);
    const void *address = ipv4 ? client->s6_addr + 12 : client->s6_addr;
    if (inet_ntop(ipv4 ? AF_INET : AF_INET6, address, ret_text, INET6_ADDRSTRLEN) == NULL) {
        ret_text[0] = '\0';
    }
}
