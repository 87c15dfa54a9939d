/* What the cache of views holds of a load that it has no room for, next to what the best possible cache would hold.
 *
 * usage: cache_bench [NAMES [ROOM_PERCENT [REQUESTS]]]       100000 names, room for 10 % of them, 2000000 requests
 *
 * Requests follow Zipf(1.0): the name of rank n is asked for n times less often than the first. The same requests go
 * through node/runtime/gateway/view_cache.h, a list by last use (LRU), and Belady's optimum, which knows what will be
 * asked for and keeps what is needed again soonest. The first half fills the caches, the second one counts. Then
 * everything is read once, in order, and the next requests tell what that has pushed out. */
#include "node/runtime/gateway/view_cache.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { JSON_BYTES = 400, AFTER_SCAN = 100000 };

static uint32_t name_count = 100000, request_count = 2000000;
static uint32_t *requests;
static char (*keys)[20];

/* Those that tell something: the first half fills the caches. */
static uint32_t counted(void) {
    return request_count - request_count / 2;
}

static void *get_memory(size_t count, size_t size) {
    void *memory = calloc(count, size);
    if (memory == NULL) {
        (void)fprintf(stderr, "out of memory\n");
        exit(1);
    }
    return memory;
}

static double draw(uint64_t *state) { /* splitmix64 */
    uint64_t z = *state += UINT64_C(0x9E3779B97F4A7C15);
    z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
    return (double)((z ^ (z >> 31)) >> 11) / 9007199254740992.0;
}

static void make_requests(void) {
    double *up_to = get_memory(name_count, sizeof *up_to);
    double sum = 0;
    uint64_t seed = 1;
    for (uint32_t i = 0; i < name_count; i++) {
        up_to[i] = sum += 1.0 / (i + 1);
        (void)snprintf(keys[i], sizeof keys[i], "player/%u", i);
    }
    for (uint32_t i = 0; i < request_count; i++) {
        double wanted = draw(&seed) * sum;
        uint32_t low = 0, high = name_count - 1;
        while (low < high) {
            uint32_t middle = low + (high - low) / 2;
            *(up_to[middle] < wanted ? &low : &high) = up_to[middle] < wanted ? middle + 1 : middle;
        }
        requests[i] = low;
    }
    free(up_to);
}

/* ---- the node's cache ---- */

static bool read_view(struct gs_view_cache *cache, uint32_t name) {
    static const uint8_t json[JSON_BYTES];
    struct gs_slice key = gs_slice_make(keys[name], strlen(keys[name]));
    struct gs_view *view = gs_view_cache_get(cache, key);
    bool hit = view != NULL;
    if (!hit) {
        view = gs_view_new(key, gs_slice_make(json, sizeof json), (struct gs_slice){0});
        gs_view_cache_put(cache, view);
    }
    gs_view_release(view);
    return hit;
}

static double rate_of_views(struct gs_view_cache *cache, uint32_t first, uint32_t end) {
    uint32_t hits = 0;
    for (uint32_t i = first; i < end; i++) {
        hits += read_view(cache, requests[i]) ? 1 : 0;
    }
    return 100.0 * hits / (end - first);
}

/* What one entry takes. */
static size_t entry_bytes(void) {
    const uint8_t secret[16] = {0};
    struct gs_view_cache *cache = gs_view_cache_new((size_t)1 << 30, secret);
    struct gs_view_cache_stats stats;
    (void)read_view(cache, name_count / 2);
    gs_view_cache_get_stats(cache, &stats);
    gs_view_cache_free(cache);
    return stats.bytes;
}

/* ---- by last use ---- */

static double rate_of_lru(uint32_t room) {
    uint32_t *older = get_memory(name_count + 1, sizeof *older);
    uint32_t *newer = get_memory(name_count + 1, sizeof *newer);
    bool *in = get_memory(name_count, sizeof *in);
    uint32_t ends = name_count, count = 0, hits = 0; /* a ring whose ends meet in `ends` */
    older[ends] = newer[ends] = ends;
    for (uint32_t i = 0; i < request_count; i++) {
        uint32_t name = requests[i];
        uint32_t out = in[name] ? name : count == room ? newer[ends] : ends;
        hits += in[name] && i >= request_count / 2 ? 1 : 0;
        count += out == ends ? 1 : 0;
        if (out != ends) {
            older[newer[out]] = older[out];
            newer[older[out]] = newer[out];
            in[out] = false;
        }
        in[name] = true;
        older[name] = older[ends];
        newer[name] = ends;
        newer[older[ends]] = name;
        older[ends] = name;
    }
    free(older);
    free(newer);
    free(in);
    return 100.0 * hits / counted();
}

/* ---- Belady's optimum ---- */

struct future {
    uint32_t next, name;
};

static void push(struct future *heap, size_t *count, struct future item) {
    size_t at = (*count)++;
    for (; at > 0 && heap[(at - 1) / 2].next < item.next; at = (at - 1) / 2) {
        heap[at] = heap[(at - 1) / 2];
    }
    heap[at] = item;
}

static struct future pop(struct future *heap, size_t *count) {
    struct future first = heap[0], last = heap[--*count];
    size_t at = 0;
    for (size_t child = 1; child < *count; child = 2 * at + 1) {
        child += child + 1 < *count && heap[child + 1].next > heap[child].next ? 1 : 0;
        if (heap[child].next <= last.next) {
            break;
        }
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = last;
    return first;
}

/* The heap has an item for each request; those that a later one has replaced are passed over. */
static double rate_of_optimum(uint32_t room) {
    uint32_t *next = get_memory(request_count, sizeof *next); /* when the name of a request is asked for again */
    uint32_t *due = get_memory(name_count, sizeof *due);      /* of what is in: when; 0: it is not */
    struct future *heap = get_memory(request_count, sizeof *heap);
    uint32_t in = 0, hits = 0;
    size_t count = 0;
    memset(due, 0xff, name_count * sizeof *due);
    for (uint32_t i = request_count; i-- > 0;) {
        next[i] = due[requests[i]];
        due[requests[i]] = i;
    }
    memset(due, 0, name_count * sizeof *due);
    for (uint32_t i = 0; i < request_count; i++) {
        uint32_t name = requests[i];
        hits += due[name] != 0 && i >= request_count / 2 ? 1 : 0;
        in += due[name] == 0 ? 1 : 0;
        due[name] = next[i];
        push(heap, &count, (struct future){next[i], name});
        while (in > room) {
            struct future last = pop(heap, &count);
            if (due[last.name] == last.next) {
                due[last.name] = 0;
                in--;
            }
        }
    }
    free(next);
    free(due);
    free(heap);
    return 100.0 * hits / counted();
}

int main(int argc, char **argv) {
    const uint8_t secret[16] = {0};
    name_count = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : name_count;
    uint32_t percent = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 10;
    request_count = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : request_count;
    requests = get_memory(request_count, sizeof *requests);
    keys = get_memory(name_count, sizeof *keys);
    make_requests();
    uint32_t room = (uint32_t)((uint64_t)name_count * percent / 100);
    struct gs_view_cache *cache = gs_view_cache_new(room * entry_bytes(), secret);
    printf("%u names, room for %u, %u requests by Zipf(1.0)\n", name_count, room, request_count);
    (void)rate_of_views(cache, 0, request_count / 2);
    struct timespec begin, end;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    double rate = rate_of_views(cache, request_count / 2, request_count);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &end);
    double ns = (double)(end.tv_sec - begin.tv_sec) * 1e9 + (double)(end.tv_nsec - begin.tv_nsec);
    printf("hit rate: the node's cache %.1f %%, by last use %.1f %%, the best possible %.1f %%\n", rate,
           rate_of_lru(room), rate_of_optimum(room));
    printf("a request: %.0f ns of processor time, with making what the cache lacks\n", ns / counted());
    double before = rate_of_views(cache, 0, AFTER_SCAN);
    for (uint32_t i = 0; i < name_count; i++) {
        (void)read_view(cache, i);
    }
    printf("%d requests before everything is read once: %.1f %%, after it: %.1f %%\n", AFTER_SCAN, before,
           rate_of_views(cache, AFTER_SCAN, 2 * AFTER_SCAN));
    gs_view_cache_free(cache);
    free(requests);
    free(keys);
    return 0;
}
