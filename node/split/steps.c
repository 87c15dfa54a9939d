#include "node/split/steps.h"

#include "node/split/sealed_files.h"
#include "node/split/start.h"
#include "node/store/failpoint.h"
#include "node/store/note_place.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REJECT(problem, ...) gs_problem_set(problem, GS_EINVAL, GS_SPLIT_STORE, __VA_ARGS__)

/* The note UNSEALED NAME has the log position of the canceled seal NAME. Releases up to 0.6 wrote it to the data
 * directory as CANCELED NAME. */
#define UNSEALED "unsealed-"
#define CANCELED "canceled-"

enum { NAME_DIGITS = 16, POSITION_DIGITS = 20 };

/* A generated name is "toCOUNT-DIGITS", so that the other regions can validate their count. */
static void generate_name(uint32_t count, char ret_name[GS_SPLIT_NAME_MAX + 1]) {
    uint64_t random = 0;
    randombytes_buf(&random, sizeof random);
    (void)snprintf(ret_name, GS_SPLIT_NAME_MAX + 1, "to%u-%0*" PRIx64, count, NAME_DIGITS, random);
}

/* Returns 0 for a name that was not generated. */
static unsigned long count_in_name(const char *name) {
    char *end = NULL;
    if (name == NULL || strncmp(name, "to", 2) != 0) {
        return 0;
    }
    const unsigned long count = strtoul(name + 2, &end, 10);
    return end[0] == '-' && strspn(end + 1, "0123456789abcdef") == NAME_DIGITS && end[1 + NAME_DIGITS] == '\0' ? count
                                                                                                               : 0;
}

static uint32_t count_of(struct gs_shard shard) {
    return shard.count > 0 ? shard.count : 1;
}

/* GS_SHARD may be unset. A cluster without shards counts as shard 0 of 1. */
static bool is_configured(const struct gs_split_region *region, struct gs_shard shard) {
    const struct gs_shard configured = region->settings.shard;
    return configured.count == 0 || (configured.index == shard.index && configured.count == count_of(shard));
}

static int reject_setting(const struct gs_split_region *region, const char *subject, struct gs_shard shard,
                          struct gs_problem *problem) {
    return REJECT(problem,
                  "GS_SHARD is %u/%u, but %s shard %u/%u; check that these are the settings of the intended node",
                  region->settings.shard.index, region->settings.shard.count, subject, shard.index, count_of(shard));
}

static int save(struct gs_split_region *region, enum gs_split_stage stage, struct gs_problem *problem) {
    GS_FAILPOINT("split.step");
    const int error = gs_split_region_save(region, stage, problem);
    GS_FAILPOINT("split.step");
    return error;
}

static int check_name(const char *name, uint32_t count, struct gs_problem *problem) {
    if (count_in_name(name) != 0 && count_in_name(name) != count) {
        return REJECT(problem, "the split %s was started for %lu shards, not %u; pass the same number in every region",
                      name, count_in_name(name), count);
    }
    return 0;
}

static int reject_interrupted(const struct gs_split_state *state, struct gs_problem *problem) {
    return REJECT(problem, "an earlier step was interrupted; repeat globalstate split --become %u/%u --split %s",
                  state->shard.index, state->shard.count, state->seal.name);
}

static int reset_lease(const struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_split_methods *methods = region->store->methods->split;
    return methods->reset_lease != NULL ? gs_split_region_report(region, methods->reset_lease(region->store), problem)
                                        : 0;
}

static int check_seal(const struct gs_split_region *region, uint32_t count, const char *name,
                      struct gs_problem *problem) {
    const struct gs_split_state *state = &region->state;
    const struct gs_shard shard = state->shard;
    if (state->stage == GS_SPLIT_BECOMING) {
        return reject_interrupted(state, problem);
    }
    if (state->stage == GS_SPLIT_SEALED &&
        (count != state->seal.count || (name != NULL && strcmp(name, state->seal.name) != 0))) {
        return REJECT(problem,
                      "the store is already sealed for %u shards under the name %s; to change either, run "
                      "globalstate split --unseal first",
                      state->seal.count, state->seal.name);
    }
    if (!gs_shard_descends((struct gs_shard){.index = shard.index, .count = count}, shard)) {
        return REJECT(problem,
                      "the store is shard %u/%u, so the new number of shards must be a multiple of %u and greater than "
                      "it, not %u",
                      shard.index, count_of(shard), count_of(shard), count);
    }
    const int error = check_name(name, count, problem);
    return error != 0 || is_configured(region, shard) ? error : reject_setting(region, "the store is", shard, problem);
}

static struct gs_slice format_position(const struct gs_split_region *region, char text[POSITION_DIGITS + 1]) {
    (void)snprintf(text, POSITION_DIGITS + 1, "%0*" PRIu64, POSITION_DIGITS, region->position);
    return gs_slice_make(text, POSITION_DIGITS);
}

static int record_cancellation(const struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_note_place place = {.store = region->store};
    char name[GS_NOTES_NAME_MAX + 1], text[POSITION_DIGITS + 1];
    (void)snprintf(name, sizeof name, UNSEALED "%s", region->state.seal.name);
    return gs_split_region_report(region, gs_note_place_put(&place, name, format_position(region, text)), problem);
}

/* Returns 1 if the log has not changed since the cancellation that this note records, and otherwise 0. */
static int is_recent(void *region, const char *name, struct gs_slice bytes) {
    char text[POSITION_DIGITS + 1];
    (void)name;
    return bytes.length == POSITION_DIGITS &&
           memcmp(bytes.bytes, format_position(region, text).bytes, bytes.length) == 0;
}

/* --become could not tell the copies of a canceled seal from those of a later one with the same name. */
static int check_reuse(struct gs_split_region *region, const char *split, struct gs_problem *problem) {
    char name[GS_NOTES_NAME_MAX + 1];
    struct gs_buffer bytes = {0};
    (void)snprintf(name, sizeof name, UNSEALED "%s", split);
    int error = gs_note_rows_read(region->store, name, &bytes, NULL);
    if (error == GS_ENOTFOUND) {
        (void)snprintf(name, sizeof name, CANCELED "%s", split);
        error = gs_notes_read(region->settings.data_dir, name, &bytes);
    }
    if (error == 0 && is_recent(region, name, gs_slice_make(bytes.bytes, bytes.length)) == 0) {
        error = REJECT(problem,
                       "a canceled split had the name %s, and its copies are outdated; use a new name in all regions",
                       split);
    } else if (error != 0 && error != GS_ENOTFOUND) {
        REJECT(problem, "cannot read the note %s: %s; correct that, or use a new name in all regions", name,
               gs_error_message(error));
    }
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int write_seal(struct gs_split_region *region, uint32_t count, const char *name, struct gs_problem *problem) {
    const struct gs_seal_id id = gs_split_directory_new_id(region);
    struct gs_split_seal seal = {.count = count, .position = region->position};
    if (name != NULL) {
        (void)snprintf(seal.name, sizeof seal.name, "%s", name);
    } else {
        generate_name(count, seal.name);
    }
    int error = check_reuse(region, seal.name, problem);
    if (error != 0) {
        return error;
    }
    error = save(region, GS_SPLIT_NONE, problem); /* deletes the files of an earlier attempt */
    error = error != 0 ? error : gs_split_directory_mark(region, &id, problem);
    error = error != 0 ? error : gs_sealed_files_save(region, &id, problem);
    if (error != 0) {
        (void)save(region, GS_SPLIT_NONE, NULL); /* otherwise the next node or seal frees the space */
        return error;
    }
    region->state.seal = seal;
    return save(region, GS_SPLIT_SEALED, problem);
}

/* Without this, damaged files would leave a store that can neither become a successor nor be unsealed. */
static int repeat_seal(struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_split_seal seal = region->state.seal;
    int error = gs_sealed_files_verify(region, problem);
    if (error != GS_ECORRUPT) {
        return error;
    }
    error = gs_split_directory_check_source(region, problem);
    error = error != 0 ? error : record_cancellation(region, problem);
    return error != 0 ? error : write_seal(region, seal.count, seal.name, problem);
}

int gs_split_seal(struct gs_split_region *region, uint32_t count, const char *name, struct gs_problem *problem) {
    int error = check_seal(region, count, name, problem);
    if (error == 0 && region->state.stage == GS_SPLIT_SEALED) {
        error = repeat_seal(region, problem);
    } else if (error == 0) {
        /* A successor that has never run still has the files of the last split, which the new seal replaces. */
        error = region->state.stage == GS_SPLIT_READY ? gs_split_prepare_successor(region, problem) : 0;
        error = error != 0 ? error : gs_split_directory_check_source(region, problem);
        error = error != 0 ? error : write_seal(region, count, name, problem);
    }
    return error != 0 ? error : gs_split_region_flush(region, problem);
}

/* A store without a seal accepts only a repetition of the step that created it. */
static int check_repetition(const struct gs_split_state *state, struct gs_shard shard, const char *name,
                            struct gs_problem *problem) {
    if (strcmp(state->lineage.name, name) != 0) {
        return REJECT(problem,
                      "the store is not sealed for the split %s, and may be an outdated copy; run "
                      "globalstate split --seal on the original, and copy it afterward",
                      name);
    }
    if (!gs_shard_equal(state->shard, shard)) {
        return REJECT(
            problem,
            "the store is already shard %u/%u, and a node has written to it; for shard %u/%u, use another copy "
            "of the sealed store, or back up this one and run globalstate restore with --become",
            state->shard.index, state->shard.count, shard.index, shard.count);
    }
    return 0;
}

static int check_become(const struct gs_split_region *region, struct gs_shard shard, const char *name,
                        struct gs_problem *problem) {
    const struct gs_split_state *state = &region->state;
    const struct gs_shard predecessor = state->stage == GS_SPLIT_SEALED ? state->shard : state->lineage.predecessor;
    if (strcmp(state->seal.name, name) != 0) {
        return REJECT(problem,
                      "the store is not sealed for the split %s, but for %s; correct the name, or copy the "
                      "original again if this copy is outdated",
                      name, state->seal.name);
    }
    if (shard.count != state->seal.count) {
        return REJECT(problem, "the store was sealed for %u shards, not %u; pass --become J/%u", state->seal.count,
                      shard.count, state->seal.count);
    }
    if (!gs_shard_descends(shard, predecessor)) {
        return REJECT(problem, "shard %u/%u is not a successor of this store's shard %u/%u; use a copy of shard %u/%u",
                      shard.index, shard.count, predecessor.index, count_of(predecessor),
                      shard.index % count_of(predecessor), count_of(predecessor));
    }
    if (region->position != state->seal.position) {
        return REJECT(problem,
                      "the log has changed since the seal: it ends at position %" PRIu64 " instead of %" PRIu64
                      "; copy the sealed store again",
                      region->position, state->seal.position);
    }
    return is_configured(region, shard) || is_configured(region, predecessor) || is_configured(region, state->shard)
               ? 0
               : reject_setting(region, "--become names", shard, problem);
}

static void extend_lineage(struct gs_split_state *state) {
    struct gs_lineage *lineage = &state->lineage;
    lineage->root = gs_lineage_is_successor(lineage) ? lineage->root : state->shard;
    lineage->predecessor = state->shard;
    memcpy(lineage->predecessor_name, lineage->name, sizeof lineage->name);
    memcpy(lineage->name, state->seal.name, sizeof lineage->name);
    state->position = state->seal.position;
}

int gs_split_become(struct gs_split_region *region, struct gs_shard shard, const char *name,
                    struct gs_problem *problem) {
    struct gs_split_state *state = &region->state;
    struct gs_seal_id id;
    if (state->stage == GS_SPLIT_NONE || (state->stage == GS_SPLIT_READY && region->position > state->seal.position)) {
        return check_repetition(state, shard, name, problem);
    }
    int error = check_become(region, shard, name, problem);
    error = error != 0 ? error : gs_sealed_files_verify(region, problem);
    error = error != 0 ? error : gs_sealed_files_read_id(region, &id, problem);
    error = error != 0 ? error : gs_split_directory_check_target(region, &id, shard, problem);
    /* If the directory is not writable, this first marker fails while the store can still be unsealed. */
    if (error == 0 && state->stage == GS_SPLIT_SEALED) {
        error = gs_split_directory_mark(region, &id, problem);
    }
    if (error != 0) {
        return error;
    }
    if (state->stage == GS_SPLIT_SEALED) {
        extend_lineage(state);
    }
    state->shard = shard;
    error = save(region, GS_SPLIT_BECOMING, problem);
    error = error != 0 ? error : gs_split_directory_mark(region, &id, problem);
    error = error != 0 ? error : gs_sealed_files_install(region, problem);
    error = error != 0 ? error : reset_lease(region, problem);
    error = error != 0 ? error : save(region, GS_SPLIT_READY, problem);
    return error != 0 ? error : gs_split_region_flush(region, problem);
}

/* The store may be a copy whose data directory is empty, so the files are installed before they are deleted. */
static int remove_seal(struct gs_split_region *region, struct gs_problem *problem) {
    struct gs_seal_id id;
    int error = gs_sealed_files_verify(region, problem);
    error = error != 0 ? error : gs_sealed_files_read_id(region, &id, problem);
    error = error != 0 ? error : gs_split_directory_check_target(region, &id, region->state.shard, problem);
    error = error != 0 ? error : gs_split_directory_mark(region, &id, problem);
    error = error != 0 ? error : gs_sealed_files_install(region, problem);
    error = error != 0 ? error : record_cancellation(region, problem);
    return error != 0 ? error : save(region, GS_SPLIT_NONE, problem);
}

int gs_split_unseal(struct gs_split_region *region, struct gs_problem *problem) {
    static const struct gs_seal_id no_id;
    const struct gs_split_state *state = &region->state;
    int error = 0;
    if (state->stage == GS_SPLIT_SEALED) {
        error = remove_seal(region, problem);
    } else if (state->stage == GS_SPLIT_NONE && gs_split_directory_was_sealed(region)) {
        error = save(region, GS_SPLIT_NONE, problem); /* a repetition, or the end of an interrupted seal */
    } else if (state->stage == GS_SPLIT_NONE &&
               gs_note_rows_visit(region->store, UNSEALED, is_recent, region, NULL) == 1) {
        return gs_split_region_flush(region, problem); /* a repetition in another directory */
    } else if (gs_lineage_is_successor(&state->lineage)) {
        error = REJECT(problem,
                       "the store is not sealed: --become has already made it shard %u/%u; complete the split, or "
                       "unseal a copy that is still sealed if no successor has started",
                       state->shard.index, state->shard.count);
    } else {
        error = REJECT(problem, "the store is not sealed, so there is no split to cancel");
    }
    /* Copies of the sealed store are now outdated, and must not claim this directory. */
    error = error != 0 ? error : gs_split_directory_mark(region, &no_id, problem);
    return error != 0 ? error : gs_split_region_flush(region, problem);
}

static int check_rename(const struct gs_split_region *region, const char *name, struct gs_problem *problem) {
    const struct gs_split_state *state = &region->state;
    if (state->stage == GS_SPLIT_BECOMING) {
        return reject_interrupted(state, problem);
    }
    /* A new name would let an outdated copy pass --become. */
    if (state->stage == GS_SPLIT_SEALED) {
        return REJECT(problem,
                      "the store is still sealed; unseal the original, seal it with --split %s, and copy it again",
                      name);
    }
    if (!gs_lineage_is_successor(&state->lineage)) {
        return REJECT(problem, "no split created this store; if the region was left out, use --seal and --become");
    }
    return is_configured(region, state->shard) ? check_name(name, state->shard.count, problem)
                                               : reject_setting(region, "the store is", state->shard, problem);
}

int gs_split_rename(struct gs_split_region *region, const char *name, struct gs_problem *problem) {
    struct gs_split_state *state = &region->state;
    int error = check_rename(region, name, problem);
    if (error == 0 && strcmp(state->lineage.name, name) != 0) {
        (void)snprintf(state->lineage.name, sizeof state->lineage.name, "%s", name);
        memcpy(state->seal.name, state->lineage.name, sizeof state->seal.name);
        error = reset_lease(region, problem); /* its profile has the old name */
        error = error != 0 ? error : save(region, state->stage, problem);
    }
    return error != 0 ? error : gs_split_region_flush(region, problem);
}
