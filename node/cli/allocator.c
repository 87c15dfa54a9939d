/* Stops the program when an allocation fails, so that its code needs no checks (node/base/system/crash.h).
 *
 * The program interposes the three functions, and so also covers strdup, SQLite, libpq and every other library, whose
 * failures could otherwise become a false error or a lost response. The next definition does the work, which can be a
 * preloaded one. A sanitizer provides these functions itself, and also stops the program when they fail. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include "node/base/system/crash.h"

#include <dlfcn.h>
#include <stdlib.h>

#if GS_CRASH_HANDLES_FAULTS
static void *(*next_malloc)(size_t);
static void *(*next_calloc)(size_t, size_t);
static void *(*next_realloc)(void *, size_t);

/* The first allocation precedes the constructors and all threads. Since glibc 2.34, dlsym does not allocate. */
static void find_next(void) {
    if (next_malloc == NULL) {
        *(void **)&next_calloc = dlsym(RTLD_NEXT, "calloc");
        *(void **)&next_realloc = dlsym(RTLD_NEXT, "realloc");
        *(void **)&next_malloc = dlsym(RTLD_NEXT, "malloc");
    }
}

static void *require(void *block, size_t size) {
    if (block == NULL && size > 0) {
        gs_crash_out_of_memory(size);
    }
    return block;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library uses reserved names */
void *malloc(size_t size) {
    find_next();
    return require(next_malloc(size), size);
}

void *calloc(size_t count, size_t size) {
    size_t total = 0;
    find_next();
    return require(next_calloc(count, size), __builtin_mul_overflow(count, size, &total) ? SIZE_MAX : total);
}

void *realloc(void *block, size_t size) {
    find_next();
    return require(next_realloc(block, size), size);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
#endif
