/* What the shell asks the operating system about itself. */
#ifndef GS_NODE_SERVE_PROCESS_H
#define GS_NODE_SERVE_PROCESS_H

#include <stdint.h>

/* Lets the process open as many files as the system allows it, up to a million; returns how many. */
uint64_t gs_allow_files(void);
/* What this machine has, or what the container that the process runs in may have of it. */
uint64_t gs_memory_bytes(void);
/* Memory of the process that is in RAM; 0 if that cannot be told. */
uint64_t gs_resident_bytes(void);

#endif
