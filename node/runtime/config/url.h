/* Questions about the addresses that this program calls. */
#ifndef GS_NODE_SERVE_URL_H
#define GS_NODE_SERVE_URL_H

#include <stdbool.h>

/* Whether it is an http or https address with a host. */
bool gs_url_is_http(const char *url);
/* Whether it names this machine's loopback, which no proxy elsewhere can reach. "localhost:8087" is one, too. */
bool gs_url_is_loopback(const char *url);

#endif
