#include "node/split/region.h"

#include "node/model/shard_cluster.h"
#include "node/store/note_place.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { ATTEMPTS = 20 };

static void pause_briefly(void) {
    (void)nanosleep(&(struct timespec){.tv_nsec = 100L * 1000 * 1000}, NULL);
}

int gs_split_region_report(const struct gs_split_region *region, int error, struct gs_problem *problem) {
    const char *trouble = region->store->trouble;
    return error == 0 ? 0
                      : gs_problem_set(problem, error, GS_SPLIT_STORE, "%s; correct that and repeat the command",
                                       trouble[0] != '\0' ? trouble : gs_error_message(error));
}

const char *gs_split_region_path(const struct gs_split_region *region, const char *name, char ret_path[PATH_MAX]) {
    (void)snprintf(ret_path, PATH_MAX, "%s/%s", region->settings.data_dir, name);
    return ret_path;
}

/* An outdated copy must stay usable with its release. */
static int check_migration(const struct gs_split_settings *settings, struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    struct gs_split_state state = {.stage = GS_SPLIT_NONE};
    int error = gs_store_look(settings->url, &reader, NULL);
    if (error == 0) {
        error = reader->methods->begin(reader);
        error = error != 0 ? error : reader->methods->split(reader, &state);
        reader->methods->end(reader);
        reader->methods->close(reader);
    }
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot read the seal: %s", gs_error_message(error));
    }
    return state.stage != GS_SPLIT_NONE || (settings->migrates_successor && gs_lineage_is_successor(&state.lineage))
               ? 0
               : gs_problem_set(
                     problem, GS_EVERSION, NULL,
                     "the store was last used by an earlier release, and is not sealed; it may be an outdated copy");
}

static int open_store(struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_store_engine *engine = region->engine;
    struct gs_problem cause = {0};
    bool is_current = false;
    if (engine->find == NULL) {
        return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_STORE, "a %s store cannot be split", engine->name);
    }
    int error = engine->find(gs_store_location(engine, region->settings.url), &is_current, &cause);
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(problem, error, GS_SPLIT_STORE,
                              "the store does not exist or is empty, so it is not sealed and cannot be split; check "
                              "DATABASE_URL and GS_DATA_DIR");
    }
    if (error == 0 && !is_current && !region->settings.migrates_any) {
        error = check_migration(&region->settings, &cause);
    }
    error = error != 0 ? error : gs_store_open(region->settings.url, &region->store, &cause);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, GS_SPLIT_STORE, "%s%s",
                                       error == GS_EBUSY ? "stop the running node and its standbys first: " : "",
                                       cause.detail);
}

/* The server needs a moment to end the session of a process that has just exited. */
static int check_standbys(const struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_split_methods *methods = region->store->methods->split;
    for (int i = 0; i < ATTEMPTS; i++) {
        uint32_t count = 0;
        const int error = methods->count_standbys != NULL ? methods->count_standbys(region->store, &count) : 0;
        if (error != 0 || count == 0) {
            return gs_split_region_report(region, error, problem);
        }
        pause_briefly();
    }
    return gs_problem_set(problem, GS_EBUSY, GS_SPLIT_STORE,
                          "the store is in use by a running standby; stop all processes of the region first");
}

static int read_log(struct gs_split_region *region) {
    struct gs_history_reader *reader = region->reader;
    struct gs_buffer bytes = {0};
    uint64_t indexed = 0;
    int error = reader->methods->begin(reader);
    error = error != 0 ? error : reader->methods->extent(reader, &region->position, &indexed);
    region->cluster = region->store->log_base.cluster;
    if (error == 0 && region->position > region->store->log_base.position) {
        struct gs_record record;
        struct gs_batch_head head = {.count = 0};
        error = reader->methods->record(reader, region->position, &bytes);
        error = error != 0 ? error : gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record);
        error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
        region->cluster = head.cluster;
    }
    reader->methods->end(reader);
    gs_buffer_close(&bytes);
    return error;
}

/* The restored backup of an earlier release has a log, but no recorded shard. */
static int read_shard(struct gs_split_region *region, struct gs_problem *problem) {
    const int error = region->store->methods->read_shard(region->store, &region->state.shard);
    if (error != GS_ENOTFOUND) {
        return gs_split_region_report(region, error, problem);
    }
    if (region->position == 0) {
        return gs_problem_set(problem, error, GS_SPLIT_STORE,
                              "the store is empty, and no node has used it; check DATABASE_URL and GS_DATA_DIR");
    }
    return gs_shard_of_cluster(region->settings.cluster_name, &region->cluster, &region->state.shard)
               ? 0
               : gs_problem_set(problem, GS_ECLUSTER, GS_SPLIT_STORE,
                                "the store belongs to another cluster; check GS_CLUSTER");
}

int gs_split_region_open(struct gs_split_region *region, const struct gs_split_settings *settings,
                         struct gs_problem *problem) {
    *region = (struct gs_split_region){.settings = *settings, .engine = gs_store_engine_of(settings->url, problem)};
    if (region->engine == NULL) {
        return GS_EINVAL;
    }
    if (settings->data_dir[0] == '\0' || strlen(settings->data_dir) >= PATH_MAX - GS_SPLIT_PATH_MAX - 1) {
        return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_DIRECTORY,
                              "the path of the data directory is empty or too long");
    }
    int error = open_store(region, problem);
    error = error != 0 ? error : check_standbys(region, problem);
    if (error != 0) {
        return error;
    }
    error = gs_split_read(region->store, &region->state);
    error = error != 0 ? error : region->store->methods->open_history(region->store, &region->reader);
    error = error != 0 ? error : read_log(region);
    error = error != 0 ? gs_split_region_report(region, error, problem) : read_shard(region, problem);
    return error != 0 ? error : gs_split_region_attach(region, problem);
}

/* The row counts even if it is damaged, as in gs_notes_import. */
static int set_migrated(void *context, const struct gs_note_row *row) {
    (void)row;
    ((struct gs_split_region *)context)->is_migrated = true;
    return 0;
}

int gs_split_region_attach(struct gs_split_region *region, struct gs_problem *problem) {
    gs_shared_open(region->settings.url, GS_SHARED_WRITER, &region->shared);
    int error = gs_note_rows_inspect(region->store, GS_NOTE_MIGRATED, set_migrated, region, problem);
    return error == 0 && region->shared != NULL
               ? region->shared->methods->read_state(region->shared, &region->sharing, problem)
               : error;
}

bool gs_split_region_needs_directory(const struct gs_split_region *region) {
    return region->shared == NULL || !region->is_migrated;
}

void gs_split_region_close(struct gs_split_region *region) {
    gs_shared_close(region->shared);
    if (region->reader != NULL) {
        region->reader->methods->close(region->reader);
    }
    if (region->store != NULL) {
        region->store->methods->close(region->store);
    }
}

int gs_split_region_save(struct gs_split_region *region, enum gs_split_stage stage, struct gs_problem *problem) {
    region->state.stage = stage;
    if (stage == GS_SPLIT_NONE) {
        region->state.seal = (struct gs_split_seal){.count = 0};
    }
    return gs_split_region_report(region, region->store->methods->split->write(region->store, &region->state), problem);
}

int gs_split_region_flush(const struct gs_split_region *region, struct gs_problem *problem) {
    for (int i = 0; i < ATTEMPTS; i++) {
        const int error = region->store->methods->scrub(region->store);
        if (error != GS_EBUSY) {
            return gs_split_region_report(region, error, problem);
        }
        pause_briefly();
    }
    return gs_problem_set(problem, GS_EBUSY, GS_SPLIT_STORE,
                          "another process, such as a backup, is reading the store, so its file is not ready to be "
                          "copied; repeat the command when that process has finished");
}
