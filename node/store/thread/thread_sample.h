/* What the scheduler reports about a thread of this process, from /proc. Reading it never waits for a disk. */
#ifndef GS_NODE_STORE_THREAD_THREAD_SAMPLE_H
#define GS_NODE_STORE_THREAD_THREAD_SAMPLE_H

#include <stdbool.h>
#include <stdint.h>

struct gs_thread_sample {
    bool is_runnable; /* the thread runs, or waits for a processor */
    uint64_t waits;   /* The number of times that the thread has blocked. */
    uint64_t load;    /* runnable threads of the whole machine per processor, rounded down */
};

/* The kernel's id of the calling thread. */
long gs_thread_id(void);
/* Reads a thread's scheduler state from /proc. Members that cannot be read are zero. */
struct gs_thread_sample gs_thread_sample_read(long thread_id);

#endif
