/* An allocator for large, temporary buffers, whose pages return to the system when they are freed.
 *
 * malloc keeps a freed block in the heap of the thread that allocated it. A job that moves between the threads of a
 * pool would therefore leave its largest buffers in each of their heaps. */
#ifndef GS_NODE_BASE_SYSTEM_MAPPED_MEMORY_H
#define GS_NODE_BASE_SYSTEM_MAPPED_MEMORY_H

#include <globalstate/memory.h>

/* Each block takes a system call and at least a page. */
struct gs_memory gs_mapped_memory(void);

#endif
