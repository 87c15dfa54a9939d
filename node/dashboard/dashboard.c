#include "node/dashboard/files.h"

#include <string.h>

const struct gs_dashboard_file *gs_dashboard_file(struct gs_slice name) {
    for (size_t i = 0; i < gs_dashboard_file_count; i++) {
        const char *each = gs_dashboard_files[i].name;
        if (strlen(each) == name.length && memcmp(each, name.bytes, name.length) == 0) {
            return &gs_dashboard_files[i];
        }
    }
    return NULL;
}
