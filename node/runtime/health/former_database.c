#include "node/runtime/health/former_database.h"

#include "node/store/engine.h"
#include "node/store/notes.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define NOTE "database-server"

static bool has_file(const char *data_dir, const char *name) {
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", data_dir, name);
    return access(path, F_OK) == 0;
}

void gs_former_database_record(const char *data_dir, const char *url) {
    if (gs_store_engine_of(url, NULL)->is_server && !has_file(data_dir, NOTE ".note")) {
        (void)gs_notes_put(data_dir, NOTE, gs_slice_make("\1", 1));
    }
}

/* Releases up to 0.7 wrote neither the note nor `last-write`. With an embedded store, they left an audit log, wherever
 * the store was. */
bool gs_former_database_find(const char *data_dir) {
    const char *audit_file = gs_store_engine_of(GS_STORE_DEFAULT_PREFIX, NULL)->audit_file;
    const bool is_implied = has_file(data_dir, "notes/self.note") && !has_file(data_dir, GS_STORE_DEFAULT_FILE) &&
                            !has_file(data_dir, audit_file) && !has_file(data_dir, "last-write");
    return is_implied || has_file(data_dir, NOTE ".note");
}
