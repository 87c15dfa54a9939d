/* The sizes of the stores' caches, which are shares of the process's memory budget (GS_MEMORY_BYTES). */
#ifndef GS_NODE_STORE_CACHE_BUDGET_H
#define GS_NODE_STORE_CACHE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Call it before a store is opened. A process that does not has no budget. */
void gs_cache_budget_set(uint64_t process_bytes);
/* Returns the budget in bytes, or UINT64_MAX if there is none. */
uint64_t gs_cache_budget_total(void);
/* Returns the size of a cache that has no use for more than `most_bytes`. All caches shrink in proportion if the budget
 * is below 1 GiB, down to a sixteenth. */
size_t gs_cache_budget_share(size_t most_bytes);

/* A request gets this share of the budget even on a full node, where the cache makes room for it. */
enum { GS_REQUEST_BUDGET_SHARE = 8 };
/* True if a request that holds `held` bytes may allocate `wanted` more: they are within its share, or the process stays
 * within the budget. */
bool gs_cache_budget_admits(size_t held, size_t wanted);

#endif
