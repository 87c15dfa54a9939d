/* Classifies the URLs to which this program sends requests. */
#ifndef GS_NODE_SERVE_URL_H
#define GS_NODE_SERVE_URL_H

#include <stdbool.h>
#include <stddef.h>

/* Returns true for an http or https URL with a host. */
bool gs_url_is_http(const char *url);
/* Returns true if the URL names a loopback address, which a remote proxy cannot reach. The scheme is optional, as in
 * "localhost:8087". */
bool gs_url_is_loopback(const char *url);
/* Copies the host of such a URL, without the brackets of an IPv6 address. The host of an invalid URL is empty. */
void gs_url_copy_host(const char *url, char *out, size_t size);

#endif
