/* Reports the process's status to the service manager with systemd's sd_notify protocol: a datagram of NAME=VALUE lines
 * to the socket in NOTIFY_SOCKET. Without that variable, nothing is sent. The protocol is public and stable
 * (sd_notify(3), "Notes"), so this module implements it instead of linking a library. */
#ifndef GS_NODE_SERVE_NOTIFY_H
#define GS_NODE_SERVE_NOTIFY_H

#include <stdint.h>

/* Sends newline-separated assignments such as "READY=1", "STOPPING=1", "STATUS=…" or "WATCHDOG=1". Never blocks, and
 * ignores an unreachable manager. */
void gs_notify(const char *state);
/* Returns the interval at which the manager expects "WATCHDOG=1", in milliseconds, or 0 if the watchdog is off
 * (WATCHDOG_USEC, WATCHDOG_PID). */
uint64_t gs_notify_watchdog_ms(void);

#endif
