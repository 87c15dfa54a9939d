/* Addresses of clients. */
#ifndef GS_NODE_SERVICE_ADDRESS_H
#define GS_NODE_SERVICE_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>

/* A client's address, of either family; IPv4 as ::ffff:192.0.2.7. As proxies write one: "192.0.2.7", "2001:db8::7",
 * "192.0.2.7:4711", "[2001:db8::7]:4711". False: it is none. */
bool gs_client_address_parse(const char *text, size_t length, struct in6_addr *ret_client);
struct in6_addr gs_client_address_from_ipv4(struct in_addr address);
/* An IPv4 address in its usual form. */
void gs_client_address_text(const struct in6_addr *client, char ret_text[INET6_ADDRSTRLEN]);

#endif
