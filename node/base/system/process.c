#include "node/base/system/process.h"

#include "node/base/system/cgroup.h"

#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

enum { FILES_MAX = 1 << 20 /* libraries make tables of this size */ };

uint64_t gs_allow_files(void) {
    struct rlimit limit = {.rlim_cur = RLIM_INFINITY};
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        const rlim_t most = limit.rlim_max < FILES_MAX ? limit.rlim_max : FILES_MAX;
        const struct rlimit all = {.rlim_cur = most, .rlim_max = limit.rlim_max};
        limit = setrlimit(RLIMIT_NOFILE, &all) == 0 ? all : limit;
    }
    return limit.rlim_cur;
}

uint64_t gs_memory_bytes(void) {
    const uint64_t machine = uv_get_total_memory();
    const uint64_t allowed = gs_cgroup_memory_limit("");
    return allowed < machine ? allowed : machine;
}

uint64_t gs_resident_bytes(void) {
    unsigned long long total = 0;
    unsigned long long resident = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    if (file != NULL) {
        if (fscanf(file, "%llu %llu", &total, &resident) != 2) {
            resident = 0;
        }
        fclose(file);
    }
    return resident * (uint64_t)sysconf(_SC_PAGESIZE);
}
