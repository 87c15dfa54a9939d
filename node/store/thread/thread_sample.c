#define _GNU_SOURCE /* gettid */
#include "node/store/thread/thread_sample.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

long gs_thread_id(void) {
    return gettid();
}

/* The beginning of the file as a string; empty if it cannot be read. */
static void read_text(const char *path, char *ret_text, size_t size) {
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = file >= 0 ? read(file, ret_text, size - 1) : 0;
    ret_text[length > 0 ? length : 0] = '\0';
    if (file >= 0) {
        (void)close(file);
    }
}

/* The fourth field of /proc/loadavg is "runnable/all". */
static uint64_t read_load(void) {
    char text[128];
    read_text("/proc/loadavg", text, sizeof text);
    text[strcspn(text, "/")] = '\0';
    const char *runnable = strrchr(text, ' ');
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    return runnable != NULL && processors > 0 ? strtoull(runnable, NULL, 10) / (uint64_t)processors : 0;
}

struct gs_thread_sample gs_thread_sample_read(long thread_id) {
    static const char waits_name[] = "\nvoluntary_ctxt_switches:";
    char path[64];
    char text[8192];
    (void)snprintf(path, sizeof path, "/proc/self/task/%ld/status", thread_id);
    read_text(path, text, sizeof text);
    const char *waits = strstr(text, waits_name);
    return (struct gs_thread_sample){.is_runnable = strstr(text, "\nState:\tR") != NULL,
                                     .waits = waits != NULL ? strtoull(waits + sizeof waits_name - 1, NULL, 10) : 0,
                                     .load = read_load()};
}
