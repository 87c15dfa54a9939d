#ifdef __APPLE__
#define _DARWIN_C_SOURCE /* _XOPEN_SOURCE would hide arc4random_buf */
#endif
#include "system.h"

#ifdef _WIN32
#include <windows.h>

#include <bcrypt.h>

uint64_t gs_system_us(void) {
    LARGE_INTEGER now, frequency;
    QueryPerformanceCounter(&now);
    QueryPerformanceFrequency(&frequency);
    uint64_t ticks = (uint64_t)now.QuadPart, per_second = (uint64_t)frequency.QuadPart;
    return ticks / per_second * 1000000 + ticks % per_second * 1000000 / per_second; /* one product would overflow */
}

void gs_system_sleep(uint32_t ms) {
    Sleep(ms);
}

bool gs_system_random(void *bytes, size_t length) {
    return BCryptGenRandom(NULL, bytes, (ULONG)length, BCRYPT_USE_SYSTEM_PREFERRED_RNG) == 0;
}

#else
#include <stdlib.h>
#include <time.h>
#ifndef __APPLE__
#include <sys/random.h>
#endif

uint64_t gs_system_us(void) {
    struct timespec now = {0};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

void gs_system_sleep(uint32_t ms) {
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    nanosleep(&pause, NULL);
}

bool gs_system_random(void *bytes, size_t length) {
#ifdef __APPLE__
    arc4random_buf(bytes, length);
    return true;
#else
    return getentropy(bytes, length) == 0;
#endif
}
#endif

uint64_t gs_system_ms(void) {
    return gs_system_us() / 1000;
}
