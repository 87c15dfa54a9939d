#include "node/runtime/config/url.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* Returns a part of the URL, or NULL. Free it with curl_free. `flags` are CURLU_ constants. */
static char *part_of(const char *url, CURLUPart part, unsigned flags) {
    CURLU *parts = curl_url();
    char *text = NULL;
    if (parts == NULL || curl_url_set(parts, CURLUPART_URL, url, flags) != CURLUE_OK ||
        curl_url_get(parts, part, &text, 0) != CURLUE_OK) {
        text = NULL;
    }
    curl_url_cleanup(parts);
    return text;
}

bool gs_url_is_http(const char *url) {
    char *scheme = part_of(url, CURLUPART_SCHEME, 0);
    char *host = part_of(url, CURLUPART_HOST, 0);
    bool is = scheme != NULL && host != NULL && (strcasecmp(scheme, "http") == 0 || strcasecmp(scheme, "https") == 0);
    curl_free(scheme);
    curl_free(host);
    return is;
}

bool gs_url_is_loopback(const char *url) {
    char *host = part_of(url, CURLUPART_HOST, CURLU_DEFAULT_SCHEME);
    struct in_addr address;
    bool is = host != NULL && (strcasecmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
                               (inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127));
    curl_free(host);
    return is;
}

void gs_url_copy_host(const char *url, char *out, size_t size) {
    char *host = part_of(url, CURLUPART_HOST, CURLU_DEFAULT_SCHEME);
    const char *begin = host != NULL ? host + strspn(host, "[") : "";
    snprintf(out, size, "%.*s", (int)strcspn(begin, "]"), begin);
    curl_free(host);
}
