#include "tests/faults/injection.h"

#include "tests/faults/site.h"
#include "tests/faults/unsynced.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

/* plan.py repeats these two definitions. */
enum effect { LIST, FAIL, KILL, LOSE_POWER, LOSE_POWER_PARTLY, LOSE_REQUEST, LOSE_RESPONSE };

struct plan {
    _Atomic int32_t is_armed, is_reached, write_backs;
    int32_t effect;
    int32_t error, duration_ms; /* for FAIL */
    int32_t occurrences_left;
    int32_t postgres_port, ignores_syncs;
    uint64_t seed;
    int64_t reached_ms;
    char site[SITE_SIZE];
};

static struct plan *plan;
static const char *disk;
static char spare_prefix[PATH_MAX];
static int site_list;
static int32_t write_backs_done;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local bool is_inside;

static const char *path_in(const char *folder, const char *name, char ret_path[PATH_MAX]) {
    (void)snprintf(ret_path, PATH_MAX, "%.4000s/%.20s", folder, name);
    return ret_path;
}

__attribute__((constructor)) static void load_plan(void) {
    char path[PATH_MAX];
    (void)unsetenv("LD_PRELOAD"); /* Child processes, such as pg_restore, run without faults. */
    const char *folder = getenv("FAULT_PLAN");
    disk = getenv("FAULT_DISK");
    if (folder == NULL || disk == NULL) {
        abort();
    }
    site_load_functions(path_in(folder, "functions", path));
    (void)path_in(folder, "spare", spare_prefix);
    site_list = open(path_in(folder, "sites", path), O_WRONLY | O_APPEND | O_CLOEXEC);
    const int fd = open(path_in(folder, "plan", path), O_RDWR | O_CLOEXEC);
    void *shared = mmap(NULL, sizeof *plan, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (site_list < 0 || shared == MAP_FAILED) {
        abort();
    }
    close(fd);
    plan = shared;
}

static int64_t now_ms(void) {
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static const char *name_on_disk(const char *path) {
    path += strlen(disk);
    return *path == '/' ? path + 1 : ".";
}

static bool loses_power(void) {
    return plan->effect == LOSE_POWER || plan->effect == LOSE_POWER_PARTLY;
}

/* In a partial loss, the seed selects about half of the files and directories by their names. */
static bool is_lost(const char *path) {
    char name[SITE_SIZE];
    uint64_t hash = plan->seed;
    for (size_t i = 0, length = site_begin("", name_on_disk(path), name); i < length; i++) {
        hash = (hash ^ (uint8_t)name[i]) * 0x9e3779b97f4a7c15U;
        hash ^= hash >> 32;
    }
    return plan->effect == LOSE_POWER || hash % 2 == 0;
}

/* Lists the call, or returns true if it is the planned one. */
static bool reaches_point(const char *call, const char *file) {
    char site[SITE_SIZE + 1];
    if (!plan->is_armed || plan->is_reached) {
        return false;
    }
    const size_t length = site_begin(call, file, site);
    if (plan->effect != LIST && strncmp(site, plan->site, length) != 0) {
        return false;
    }
    site_add_callers(site);
    if (plan->effect == LIST) {
        const size_t end = strlen(site);
        site[end] = '\n';
        if (write(site_list, site, end + 1) < 0) {
            abort();
        }
        return false;
    }
    if (strcmp(site, plan->site) != 0 || --plan->occurrences_left > 0) {
        return false;
    }
    plan->reached_ms = now_ms();
    plan->is_reached = true;
    return true;
}

static void end_process_if_planned(void) {
    if (loses_power()) {
        unsynced_undo(is_lost);
    }
    if (loses_power() || plan->effect == KILL) {
        (void)raise(SIGKILL);
    }
}

/* A full disk still permits everything that needs no space. */
static bool is_still_failing(const char *call) {
    const bool reads = strcmp(call, "read") == 0 || strcmp(call, "open") == 0;
    const bool needs_space = strcmp(call, "write") == 0 || strcmp(call, "create") == 0 || strcmp(call, "mkdir") == 0;
    return plan->is_armed && plan->is_reached && now_ms() < plan->reached_ms + plan->duration_ms &&
           (plan->error == ENOSPC ? needs_space : !reads);
}

static void enter(void) {
    pthread_mutex_lock(&lock);
    is_inside = true;
    const int32_t write_backs = plan->write_backs;
    if (write_backs != write_backs_done) {
        write_backs_done = write_backs;
        unsynced_sync_all();
    }
}

/* SQLite maps its -shm file into memory, and rebuilds it after a crash. */
bool injection_enter(const char *path) {
    if (plan == NULL || is_inside || strncmp(path, disk, strlen(disk)) != 0 || strstr(path, ".db-shm") != NULL) {
        return false;
    }
    enter();
    return true;
}

void injection_leave(void) {
    is_inside = false;
    pthread_mutex_unlock(&lock);
}

bool injection_fails(const char *call, const char *path) {
    if (!reaches_point(call, name_on_disk(path)) && !is_still_failing(call)) {
        return false;
    }
    end_process_if_planned();
    errno = plan->error;
    return true;
}

void injection_note_write(const char *path, off_t offset, size_t length) {
    if (loses_power()) {
        unsynced_add_write(path, offset, length);
    }
}

void injection_note_rename(const char *from, const char *to) {
    if (loses_power()) {
        unsynced_add_rename(from, to, spare_prefix);
    }
}

void injection_note_sync(const char *path) {
    if (!plan->ignores_syncs) {
        unsynced_sync(path);
    }
}

enum drop injection_drops(int socket) {
    struct sockaddr_in peer = {0};
    if (plan == NULL || plan->postgres_port == 0 || !plan->is_armed ||
        getpeername(socket, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) != 0 || peer.sin_family != AF_INET ||
        ntohs(peer.sin_port) != plan->postgres_port) {
        return DROP_NOTHING;
    }
    enter();
    const bool is_point = reaches_point("send", "postgres");
    if (is_point) {
        end_process_if_planned();
    }
    injection_leave();
    return !is_point ? DROP_NOTHING : plan->effect == LOSE_REQUEST ? DROP_REQUEST : DROP_RESPONSE;
}

/* The power can also fail after a command has reported its success, so the exit status stays as it is. */
__attribute__((destructor)) static void reach_exit(void) {
    enter();
    if (reaches_point("exit", ".")) {
        unsynced_undo(is_lost);
    }
    injection_leave();
}
