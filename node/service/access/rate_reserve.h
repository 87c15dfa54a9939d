/* Reserves a part of a rate limit for some clients, although the limit is applied before the client is known. */
#ifndef GS_NODE_SERVICE_ACCESS_RATE_RESERVE_H
#define GS_NODE_SERVICE_ACCESS_RATE_RESERVE_H

#include "node/service/access/rate_limit.h"

/* Keeps the last `reserve` requests of the rate limit of `key` for game servers. Call it after gs_rate_limit_take has
 * allowed a request of a player. If fewer than `reserve` are left, it refunds that request and returns true, and the
 * caller must reject the request. */
bool gs_rate_limit_keep_reserve(struct gs_rate_limit *limit, struct gs_slice key, uint32_t reserve, int64_t now_ms);

#endif
