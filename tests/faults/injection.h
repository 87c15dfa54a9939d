/* Decides what happens to each storage call, by the plan that the process shares with the sweep (plan.py).
 *
 * FAULT_PLAN names the folder of the plan, and FAULT_DISK the folder whose files are affected. The calls that this
 * library itself makes between `injection_enter` and `injection_leave` are never affected. */
#ifndef GS_TESTS_FAULTS_INJECTION_H
#define GS_TESTS_FAULTS_INJECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum drop { DROP_NOTHING, DROP_REQUEST, DROP_RESPONSE };

/* Returns false if the call needs no further attention. Otherwise it excludes the storage calls of other threads. */
bool injection_enter(const char *path);
/* Preserves errno. */
void injection_leave(void);

/* These functions need a successful `injection_enter`. */

/* Returns true, and sets errno, if the call must fail. It does not return if the fault ends the process. */
bool injection_fails(const char *call, const char *path);
/* They describe a change that is about to happen, as in unsynced.h. */
void injection_note_write(const char *path, off_t offset, size_t length);
void injection_note_rename(const char *from, const char *to);
void injection_note_sync(const char *path);

/* Decides about a message that is about to be sent. It does not return if the fault ends the process. */
enum drop injection_drops(int socket);

#endif
