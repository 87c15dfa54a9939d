/* Scheduling priorities, for a machine that has more runnable threads than processors.
 *
 * Every request waits for the threads that run the core, the store and the fronts' event loops, so these threads have
 * the highest priority. Workers and pools that serve single requests come next, and background work comes last.
 *
 * Real-time scheduling (SCHED_RR, GS_SCHEDULING=realtime) puts the node ahead of all other programs. It suits a
 * dedicated machine. It is not the default, because other programs then get only the remaining time, or the twentieth
 * that Linux reserves (kernel.sched_rt_runtime_us). */
#ifndef GS_NODE_SERVE_PRIORITY_H
#define GS_NODE_SERVE_PRIORITY_H

#include <globalstate/error.h>

#include <stdbool.h>

/* What threads that serve requests are to give themselves. */
struct gs_priority {
    bool realtime; /* in turns, after the core's and the store's; else as nice as follows */
    int niceness;
};

/* Raises the calling thread, and with it those that it makes from now on. `realtime`: to real time; else by
 * GS_PRIORITY_STEP if this process may (root, CAP_SYS_NICE, LimitNICE= of a systemd unit), and not at all where it may
 * not. *ret_requests: for threads of requests; where nothing may be raised they are a little nicer instead. 0, or
 * GS_EINVAL: real time is not allowed here; nothing has changed. */
int gs_priority_raise(bool realtime, struct gs_priority *ret_requests, struct gs_problem *problem);

/* For a thread that serves requests, or stands for those that do. Where it is not real time it takes no processor away
 * from another of its kind when it wakes: each needs only some tens of microseconds; stopped in between, perhaps with a
 * lock that all want, it would be stopped for as long as thousands of others take. What may not be set stays as it is.
 */
void gs_priority_serve(const struct gs_priority *requests);

/* For an event loop that serves many clients. The thread keeps its priority, but unless that is real time, it does not
 * preempt the thread that wakes it. That thread can then queue more work before the loop runs. */
void gs_priority_batch(void);

/* For a thread that prepares output for an event loop. On busy processors, the loop then waits less for it, and the
 * thread works in larger batches. It still outranks background work. This needs no privilege. */
void gs_priority_below_loops(void);

/* Lowers the calling thread for good, so that it outranks no thread that serves requests. This needs no privilege.
 * The step is small, because the thread must keep up under full load, and may hold a lock that a request needs. */
void gs_priority_background(void);

enum {
    GS_PRIORITY_STEP = 10,
    GS_PRIORITY_STEP_DOWN = 4,
    GS_PRIORITY_REALTIME = 1 /* of 1..99: every other program that asks for real time goes before us */
};

#endif
