#include "node/backup/destination.h"

#include "node/backup/data_files.h"
#include "node/backup/files.h"
#include "node/backup/successor.h"
#include "node/base/assertion.h"
#include "node/store/restore.h"

struct gs_destination gs_destination_make(const struct gs_backup_location *to, struct gs_restore_options *options) {
    const struct gs_store_engine *engine = gs_store_engine_of(to->store, NULL);
    GS_ASSERT(engine != NULL && engine->restore != NULL);
    const char *location = gs_store_location(engine, to->store);
    return (struct gs_destination){.to = to,
                                   .options = options,
                                   .engine = engine,
                                   .location = location,
                                   .keeps_mark = engine->restore->check_finished(location, NULL) != 0};
}

static void close_store(struct gs_destination *destination) {
    if (destination->store != NULL) {
        destination->store->methods->close(destination->store);
        destination->store = NULL;
    }
}

int gs_destination_fill(struct gs_destination *destination, const char *path, struct gs_problem *problem) {
    const struct gs_store_engine *engine = destination->engine;
    char dump[PATH_MAX];
    close_store(destination);
    int error = path != NULL ? gs_backup_path(path, engine->dump_file, dump, problem) : 0;
    if (error == 0) {
        error = engine->restore->begin(destination->location, path != NULL ? dump : NULL, &destination->store, problem);
    }
    return error != 0 || path == NULL ? error
                                      : gs_backup_settle_shard(destination->store, destination->options, problem);
}

int gs_destination_finish(struct gs_destination *destination, const char *path, const struct gs_backup *backup,
                          struct gs_problem *problem) {
    GS_ASSERT(destination->store != NULL);
    destination->keeps_mark = true;
    const struct gs_restore_methods *methods = destination->engine->restore;
    int error = gs_data_files_restore(path, backup, destination, problem);
    if (error == 0 && methods->add != NULL) {
        error = methods->add(destination->store, &destination->options->ret_warnings, problem);
    }
    return error != 0 ? error : methods->finish(destination->store, problem);
}

void gs_destination_close(struct gs_destination *destination, int error) {
    const bool discards =
        !destination->keeps_mark && (error == GS_EINVAL || error == GS_ECORRUPT || error == GS_EVERSION);
    close_store(destination);
    if (discards) {
        destination->engine->restore->discard(destination->location);
    }
    destination->options->ret_is_unfinished = error != 0 && error != GS_EBUSY && !discards;
}
