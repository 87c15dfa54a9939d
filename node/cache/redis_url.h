/* Where Redis is, as an operator writes it:
 *
 *     redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]      port 6379, database 0
 *     unix://[[USER]:PASSWORD@]/PATH[?db=DATABASE]          a Unix socket
 *
 * valkey:// means the same as redis://. An IPv6 address goes in brackets; in user, password and path %XX stands for a
 * byte. */
#ifndef GS_NODE_CACHE_REDIS_URL_H
#define GS_NODE_CACHE_REDIS_URL_H

#include <globalstate/error.h>

#include <stdint.h>

struct gs_redis_url {
    char host[256]; /* The host name or IP address, or "" for a Unix socket. */
    uint16_t port;
    char path[104]; /* The path of the Unix socket. */
    char user[128]; /* The user name, or "" for the default user of Redis. */
    char password[512];
    uint32_t database;
};

/* Parses a URL without side effects. Returns 0, or GS_EINVAL with a message that never contains the password. */
int gs_redis_url_parse(const char *text, struct gs_redis_url *ret_url, struct gs_problem *problem);

#endif
