/* What the shell asks the operating system about itself. */
#ifndef GS_NODE_SERVE_PROCESS_H
#define GS_NODE_SERVE_PROCESS_H

#include <stdint.h>

/* Lets the process open as many files as the system allows it, up to a million; returns how many. */
uint64_t gs_allow_files(void);
/* The machine's memory, or the limit of the process's container or systemd unit if that is smaller. */
uint64_t gs_memory_bytes(void);
/* Memory of the process that is in RAM; 0 if that cannot be told. */
uint64_t gs_resident_bytes(void);

#endif
