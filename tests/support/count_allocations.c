/* Preloaded to count and fail allocations. The file that COUNT_ALLOCATIONS names has four 64-bit words: the number of
 * allocations, the number of readings of a thread's CPU clock, the number of the allocation that fails (or 0), and the
 * size of the largest allocation. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static _Atomic uint64_t unread[4];
static _Atomic uint64_t *_Atomic counter = unread;
static uint8_t early[16384]; /* what dlsym asks for while it looks for calloc */
static size_t early_used;

/* Returns false if the allocation must fail. */
static bool count(size_t size) {
    _Atomic uint64_t *words = atomic_load_explicit(&counter, memory_order_relaxed);
    const uint64_t number = atomic_fetch_add_explicit(words, 1, memory_order_relaxed) + 1;
    /* Another thread can pass the number before the test has stored it. */
    const bool fails = words[2] > 0 && number >= words[2] && atomic_exchange(&words[2], 0) > 0;
    if (size > words[3]) {
        words[3] = size;
    }
    errno = fails ? ENOMEM : errno;
    return !fails;
}

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("COUNT_ALLOCATIONS");
    int file = path != NULL ? open(path, O_RDWR | O_CREAT, 0600) : -1;
    if (file >= 0 && ftruncate(file, sizeof unread) == 0) {
        void *shared = mmap(NULL, sizeof unread, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        if (shared != MAP_FAILED) {
            ((_Atomic uint64_t *)shared)[2] = 0;
            atomic_store(&counter, (_Atomic uint64_t *)shared);
        }
    }
}

int clock_gettime(clockid_t clock, struct timespec *ret_time) {
    static int (*real)(clockid_t, struct timespec *);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    }
    atomic_fetch_add(atomic_load(&counter) + 1, clock == CLOCK_THREAD_CPUTIME_ID ? 1 : 0);
    return real(clock, ret_time);
}

void *malloc(size_t size) {
    static void *(*real)(size_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "malloc");
    }
    return count(size) ? real(size) : NULL;
}

void *calloc(size_t count_of, size_t size) {
    static void *(*real)(size_t, size_t);
    static _Thread_local int looking;
    if (real == NULL && looking) {
        void *block = early + early_used;
        early_used += (count_of * size + 15) & ~(size_t)15;
        return block;
    }
    if (real == NULL) {
        looking = 1;
        *(void **)&real = dlsym(RTLD_NEXT, "calloc");
        looking = 0;
    }
    return count(count_of * size) ? real(count_of, size) : NULL;
}

void *realloc(void *block, size_t size) {
    static void *(*real)(void *, size_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "realloc");
    }
    return count(size) ? real(block, size) : NULL;
}

void free(void *block) {
    static void (*real)(void *);
    if ((uint8_t *)block >= early && (uint8_t *)block < early + sizeof early) {
        return;
    }
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "free");
    }
    real(block);
}
