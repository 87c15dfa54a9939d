/* Reserves a part of a rate limit for some clients, although the limit is applied before the client is known. */
#ifndef GS_NODE_SERVICE_ACCESS_RATE_RESERVE_H
#define GS_NODE_SERVICE_ACCESS_RATE_RESERVE_H

#include "node/service/access/rate_limit.h"

/* To be called after gs_rate_limit_take has allowed a request. If that request has used the last `reserve` requests of
 * the bucket, it is returned to the bucket, and the result is true. */
bool gs_rate_limit_keep_reserve(struct gs_rate_limit *limit, struct gs_slice key, uint32_t reserve, int64_t now_ms);

#endif
