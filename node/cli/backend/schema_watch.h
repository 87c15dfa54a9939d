/* `serve --dev --schemas DIR`: keeps the node's schemas and actions equal to the files of a directory.
 *
 * A thread polls the directory, because change notifications do not cross every container mount, and calls the node's
 * own HTTP API. It stores the valid files as one revision. An invalid one keeps its stored version, and the error is
 * logged. The thread deletes only definitions whose files it has seen. To notice what was removed while the node was
 * stopped, it keeps a record in the data directory, with the hash and the path of each version that it has stored. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_WATCH_H
#define GS_NODE_CLI_BACKEND_SCHEMA_WATCH_H

#include "node/cli/backend/schema_folder.h"
#include "node/runtime/config/config.h"
#include "node/runtime/gateway/controls.h"

#include <pthread.h>
#include <stdatomic.h>

enum gs_schema_load { GS_SCHEMAS_LOADING, GS_SCHEMAS_LOADED, GS_SCHEMAS_FAILED };

/* Zero-initialize the struct. */
struct gs_schema_watch {
    _Atomic enum gs_schema_load first_load; /* any thread may read this; the other members are private */
    const struct gs_serve_config *config;
    struct gs_controls *controls;
    struct gs_folder_stamp settled;    /* of the last reload; the lock of `controls` guards it */
    char error[GS_PROBLEM_DETAIL_MAX]; /* the first one of the reload in progress */
    char url[300], directory[PATH_MAX], record_path[PATH_MAX], line[2 * PATH_MAX];
    struct gs_buffer record; /* ends with a NUL until the first load saves it */
    pthread_t thread;
    bool has_thread;
    atomic_bool is_stopping;
};

/* Borrows `config` and `controls`. `port` is the node's HTTP port. Any failure is logged, and sets `first_load`. */
void gs_schema_watch_start(struct gs_schema_watch *watch, const struct gs_serve_config *config,
                           struct gs_controls *controls, uint16_t port);
/* Waits for the thread, so the node must still respond to requests. The watch need not have been started. */
void gs_schema_watch_stop(struct gs_schema_watch *watch);

#endif
