/* Gives each new thread a signal stack, without which a stack overflow leaves no report (node/base/system/crash.h).
 * libuv, CivetWeb and libcurl create threads too, so the program interposes pthread_create. A sanitizer does the same,
 * and provides the stacks itself. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include "node/base/system/crash.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>

#if GS_CRASH_HANDLES_FAULTS
struct start {
    void *(*run)(void *argument);
    void *argument;
    char stack[GS_SIGNAL_STACK_SIZE]; /* not resident until a signal arrives */
};

static void release(void *start) {
    (void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    (void)munmap(start, sizeof(struct start));
}

static void *run_with_stack(void *context) {
    struct start *start = context;
    void *volatile result = NULL;
    (void)sigaltstack(&(stack_t){.ss_sp = start->stack, .ss_size = sizeof start->stack}, NULL);
    pthread_cleanup_push(release, start);
    result = start->run(start->argument);
    pthread_cleanup_pop(1);
    return result;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library uses reserved names */
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
    int (*create)(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *) = NULL;
    const void *symbol = dlsym(RTLD_NEXT, "pthread_create");
    struct start *start = symbol != NULL ? mmap(NULL, sizeof *start, PROT_READ | PROT_WRITE,
                                                MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0)
                                         : MAP_FAILED;
    if (start == MAP_FAILED) {
        return EAGAIN;
    }
    memcpy((void *)&create, (const void *)&symbol, sizeof create);
    start->run = run;
    start->argument = argument;
    const int error = create(thread, attributes, run_with_stack, start);
    if (error != 0) {
        (void)munmap(start, sizeof *start);
    }
    return error;
}
#endif
