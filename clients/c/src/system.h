/* The clock and the random source. This module, thread.h and digest.h contain all system-specific code. */
#ifndef GS_CLIENTS_C_SYSTEM_H
#define GS_CLIENTS_C_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* These return the monotonic time, in microseconds or milliseconds. */
uint64_t gs_system_us(void);
uint64_t gs_system_ms(void);
void gs_system_sleep(uint32_t ms);
/* Fills at most 256 bytes with unpredictable values. Returns false on failure. */
bool gs_system_random(void *bytes, size_t length);

#endif
