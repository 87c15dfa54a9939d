#include "node/runtime/config/single_region.h"

#include <stdio.h>
#include <unistd.h>

static bool exists(const char *data_dir, const char *file, char ret_path[PATH_MAX]) {
    return (size_t)snprintf(ret_path, PATH_MAX, "%s%s", data_dir, file) < PATH_MAX && access(ret_path, F_OK) == 0;
}

bool gs_single_region_find(const char *data_dir, char ret_trust_file[PATH_MAX]) {
    char key_file[PATH_MAX];
    return exists(data_dir, GS_SINGLE_REGION_TRUST, ret_trust_file) && exists(data_dir, GS_SINGLE_REGION_KEY, key_file);
}
