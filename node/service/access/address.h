/* Parses and formats the IP addresses of clients. */
#ifndef GS_NODE_SERVICE_ADDRESS_H
#define GS_NODE_SERVICE_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>

/* Parses a client's address in the formats that proxies use: "192.0.2.7", "2001:db8::7", "192.0.2.7:4711" or
 * "[2001:db8::7]:4711". IPv4 is mapped to ::ffff:192.0.2.7. Returns false if the text is not an address. */
bool gs_client_address_parse(const char *text, size_t length, struct in6_addr *ret_client);
struct in6_addr gs_client_address_from_ipv4(struct in_addr address);
/* Formats the address. A mapped IPv4 address is written in dotted notation. */
void gs_client_address_text(const struct in6_addr *client, char ret_text[INET6_ADDRSTRLEN]);

#endif
