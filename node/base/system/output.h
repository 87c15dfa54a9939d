/* Standard error and standard output of a server, which must keep running when their readers do not.
 *
 * After gs_output_start, each stream has a bounded queue and a thread that writes it. Only that thread can block on the
 * descriptor, whether it is a pipe, socket, terminal or file. The descriptor's flags, which other processes share, do
 * not change. The threads sleep while their queues are empty.
 *
 * A caller normally waits until its text is written, so that a line precedes what the caller does next and survives
 * SIGKILL. These waits are limited to 200 ms at once and to 1% of the time on average. */
#ifndef GS_NODE_BASE_SYSTEM_OUTPUT_H
#define GS_NODE_BASE_SYSTEM_OUTPUT_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

/* The priority of a log message. Routine messages may fill only half of the output queue, which leaves space for
 * important ones, such as the reason for an exit. */
enum gs_output_kind { GS_OUTPUT_ROUTINE, GS_OUTPUT_IMPORTANT };

/* Starts the threads that write queued text to standard error and standard output. Call it once, before other threads
 * start. The threads inherit the caller's priority. With glibc, the queues also receive what libraries and assertions
 * print to `stderr` and `stdout`. From then on, exit() calls gs_output_flush. Returns 0 or GS_ENOMEM. */
int gs_output_start(void);

/* Queues a copy of whole lines for standard error, or drops them if the queue is full. Before gs_output_start, it
 * writes directly and may block. */
void gs_output_write(struct gs_slice lines, enum gs_output_kind kind);

/* Waits until the text queued so far is written: for at most 5 s, or 1 s without progress. Call it before _exit().
 * Async-signal-safe. */
void gs_output_flush(void);

/* Returns whether standard error is a terminal. */
bool gs_output_is_terminal(void);

/* Returns the number of output lines that were dropped because a queue was full or a write failed. */
uint64_t gs_output_dropped_lines(void);

#endif
