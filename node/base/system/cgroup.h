/* The memory limit that Linux control groups impose on this process, as containers and systemd units set it.
 * The kernel's documents admin-guide/cgroup-v2 and admin-guide/cgroup-v1/memory describe the files. */
#ifndef GS_NODE_BASE_SYSTEM_CGROUP_H
#define GS_NODE_BASE_SYSTEM_CGROUP_H

#include <stdint.h>

/* Returns the smallest limit of the process's group and its ancestors, in bytes, or UINT64_MAX if none can be read.
 * Version 1 reports a group without a limit as a number near 2^63. In version 2, the threshold `memory.high` counts as
 * a limit, because the kernel throttles a group above it. `root` precedes /proc and /sys; it is "" except in tests. */
uint64_t gs_cgroup_memory_limit(const char *root);

#endif
