/* One thread with a mutex and a condition variable. It is separate from system.h so that programs that use only the
 * blocking client need no thread library. */
#ifndef GS_CLIENTS_C_THREAD_H
#define GS_CLIENTS_C_THREAD_H

#include <stdbool.h>
#include <stdint.h>

struct gs_thread;

/* Sets `*thread`, and then starts a thread that calls `run` and receives no signals. On failure, returns false and sets
 * `*thread` to NULL. */
bool gs_thread_start(struct gs_thread **thread, void *(*run)(void *context), void *context);
/* Waits until `run` has returned, and frees `thread`. */
void gs_thread_join(struct gs_thread *thread);
void gs_thread_lock(struct gs_thread *thread);
void gs_thread_unlock(struct gs_thread *thread);
/* Waits for gs_thread_notify for at most `timeout_ms`, and may wake spuriously. The caller must hold the thread's
 * mutex. */
void gs_thread_wait(struct gs_thread *thread, uint32_t timeout_ms);
void gs_thread_notify(struct gs_thread *thread);

#endif
