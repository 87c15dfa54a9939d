#include "node/base/system/cgroup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct limit_file {
    const char *controller; /* as /proc/self/cgroup lists it; version 2 has an empty list */
    const char *mount, *name;
} limit_files[] = {
    {"", "/sys/fs/cgroup", "memory.max"},
    {"", "/sys/fs/cgroup", "memory.high"},
    {"memory", "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
};

static FILE *open_file(const char *root, const char *mount, const char *group, const char *name) {
    char path[PATH_MAX];
    const int length = snprintf(path, sizeof path, "%s%s%s/%s", root, mount, group, name);
    return length > 0 && (size_t)length < sizeof path ? fopen(path, "re") : NULL;
}

/* `list` is separated by commas, and ends with a colon. */
static bool has_controller(const char *list, const char *controller) {
    for (;;) {
        const size_t length = strcspn(list, ",:");
        if (length == strlen(controller) && memcmp(list, controller, length) == 0) {
            return true;
        }
        if (list[length] != ',') {
            return false;
        }
        list += length + 1;
    }
}

/* Each line has the form ID:CONTROLLERS:GROUP. Without a line for the controller, `ret_group` stays unchanged. */
static void find_group(const char *root, const char *controller, char ret_group[PATH_MAX]) {
    FILE *file = open_file(root, "/proc/self", "", "cgroup");
    if (file == NULL) {
        return;
    }
    char line[PATH_MAX];
    while (fgets(line, sizeof line, file) != NULL) {
        const char *list = strchr(line, ':');
        const char *group = list != NULL ? strchr(list + 1, ':') : NULL;
        if (group != NULL && has_controller(list + 1, controller)) {
            (void)snprintf(ret_group, PATH_MAX, "%.*s", (int)strcspn(group + 1, "\n"), group + 1);
        }
    }
    (void)fclose(file);
}

static uint64_t read_limit(const char *root, const struct limit_file *kind, const char *group) {
    FILE *file = open_file(root, kind->mount, group, kind->name);
    if (file == NULL) {
        return UINT64_MAX;
    }
    char text[32];
    const uint64_t limit = fgets(text, sizeof text, file) != NULL ? strtoull(text, NULL, 10) : 0; /* "max" gives 0 */
    (void)fclose(file);
    return limit > 0 ? limit : UINT64_MAX;
}

uint64_t gs_cgroup_memory_limit(const char *root) {
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < sizeof limit_files / sizeof limit_files[0]; i++) {
        char group[PATH_MAX] = "";
        find_group(root, limit_files[i].controller, group);
        /* A container may have its own group mounted as the root. Only that last step then finds a file. */
        for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
            *end = '\0';
            const uint64_t limit = read_limit(root, &limit_files[i], group);
            least = limit < least ? limit : least;
        }
    }
    return least;
}
