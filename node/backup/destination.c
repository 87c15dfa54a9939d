#include "node/backup/destination.h"

#include "node/backup/data_files.h"
#include "node/backup/files.h"
#include "node/backup/successor.h"
#include "node/store/engine.h"

static void close_store(struct gs_destination *destination) {
    if (destination->store != NULL) {
        destination->store->methods->close(destination->store);
        destination->store = NULL;
    }
}

static int unload(struct gs_destination *destination, struct gs_problem *problem) {
    const char *url = destination->to->store;
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    if (!destination->is_loaded) {
        return 0;
    }
    gs_store_remove_files(url);
    const int error = engine->is_server ? engine->unload(gs_store_location(engine, url), problem) : 0;
    destination->is_loaded = error != 0;
    return error;
}

int gs_destination_load(struct gs_destination *destination, const char *path, struct gs_problem *problem) {
    const struct gs_backup_location *to = destination->to;
    const struct gs_store_engine *engine = gs_store_engine_of(to->store, NULL);
    const char *location = gs_store_location(engine, to->store);
    char from[PATH_MAX];
    close_store(destination);
    int error = unload(destination, problem);
    error = error != 0 ? error : gs_backup_path(path, engine->dump_file, from, problem);
    if (error != 0) {
        return error;
    }
    error = engine->is_server ? engine->load(location, from, problem) : gs_backup_copy_file(from, location, problem);
    destination->is_loaded = error == 0 || (!engine->is_server && error != GS_EBUSY); /* a copy is not atomic */
    error = error != 0 ? error : gs_store_open(to->store, &destination->store, problem);
    error = error != 0 ? error : gs_backup_settle_shard(destination->store, destination->options, problem);
    return error != 0 ? error : gs_data_files_share(destination->store, to, destination->options, problem);
}

void gs_destination_close(struct gs_destination *destination, int error) {
    close_store(destination);
    if (error != 0 && error != GS_EBUSY) {
        (void)unload(destination, NULL); /* the next restore reports a store that is left */
    }
}
