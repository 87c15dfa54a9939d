/* Tells the service manager how this process is doing (systemd's sd_notify protocol: a datagram of NAME=VALUE lines to
 * the socket that NOTIFY_SOCKET names). Without that variable nothing is said. The protocol is public and stable; a few
 * lines of ours spare the program a library (sd_notify(3), "Notes"). */
#ifndef GS_NODE_SERVE_NOTIFY_H
#define GS_NODE_SERVE_NOTIFY_H

#include <stdint.h>

/* "READY=1", "STOPPING=1", "STATUS=…", "WATCHDOG=1"; several with newlines between. Never blocks; a manager that does
 * not listen is no error. */
void gs_notify(const char *state);
/* How often "WATCHDOG=1" is expected, in milliseconds; 0: it is not (WATCHDOG_USEC, WATCHDOG_PID). */
uint64_t gs_notify_watchdog_ms(void);

#endif
