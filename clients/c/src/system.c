#include "system.h"

#include <sys/random.h>
#include <time.h>

uint64_t gs_system_us(void) {
    struct timespec now = {0};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t gs_system_ms(void) {
    return gs_system_us() / 1000;
}

void gs_system_sleep(uint32_t ms) {
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    nanosleep(&pause, NULL);
}

bool gs_system_random(void *bytes, size_t length) {
    return getentropy(bytes, length) == 0;
}
