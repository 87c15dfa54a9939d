#include "node/split/directory.h"

#include "gossip/member.h"
#include "node/core/peers/members.h"
#include "node/core/recover.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The content of the marker. All members consist of bytes, so the layout is portable. */
struct marker {
    struct gs_seal_id id;
    uint8_t url_hash[16];
    uint8_t index, count; /* the store's shard */
    uint8_t is_claimed;   /* by a successor */
};

/* A restore reserves its directory with this text in place of a marker. */
static const char reservation[] = "restored";

struct marking {
    bool has_marker, is_reserved;
    struct marker marker; /* zeroed if there is none */
};

static int reject_note(const char *name, int error, struct gs_problem *problem) {
    return gs_problem_set(problem, error, GS_SPLIT_DIRECTORY,
                          "cannot read the file %s.note, which identifies the directory's store: %s; correct "
                          "GS_DATA_DIR, or delete the file if the directory belongs to this store",
                          name, gs_error_message(error));
}

static int read_marking(const struct gs_split_region *region, struct marking *marking, struct gs_problem *problem) {
    struct gs_buffer bytes = {0};
    int error = gs_notes_read(region->settings.data_dir, GS_NOTE_SPLIT, &bytes);
    *marking = (struct marking){.has_marker = bytes.length == sizeof marking->marker,
                                .is_reserved = bytes.length == strlen(reservation)};
    if (marking->has_marker) {
        memcpy(&marking->marker, bytes.bytes, sizeof marking->marker);
    } else if (error == 0 && (!marking->is_reserved || memcmp(bytes.bytes, reservation, bytes.length) != 0)) {
        error = GS_ECORRUPT;
    }
    gs_buffer_close(&bytes);
    return error == 0 || error == GS_ENOTFOUND ? 0 : reject_note(GS_NOTE_SPLIT, error, problem);
}

/* Returns GS_ENOTFOUND, without a `problem`, if no node has left the note `self`. */
static int read_incarnation(const struct gs_split_region *region, gs_incarnation *ret_incarnation,
                            struct gs_problem *problem) {
    struct gs_buffer bytes = {0};
    int error = gs_notes_read(region->settings.notes_directory, GS_NOTE_SELF, &bytes);
    error = error == 0 && bytes.length < sizeof *ret_incarnation ? GS_ECORRUPT : error;
    if (error == 0) {
        memcpy(ret_incarnation, bytes.bytes, sizeof *ret_incarnation);
    }
    gs_buffer_close(&bytes);
    return error == 0 || error == GS_ENOTFOUND ? error : reject_note(GS_NOTE_SELF, error, problem);
}

static bool names_shard(const struct marker *marker, struct gs_shard shard) {
    return marker->index == shard.index && marker->count == shard.count;
}

static struct marker make_marker(const struct gs_split_region *region, const struct gs_seal_id *id) {
    struct marker marker = {.id = *id,
                            .index = (uint8_t)region->state.shard.index,
                            .count = (uint8_t)region->state.shard.count,
                            .is_claimed = region->state.stage >= GS_SPLIT_BECOMING};
    gs_hash16("gs-split-url", id, sizeof *id, region->settings.url, strlen(region->settings.url), marker.url_hash);
    return marker;
}

struct gs_seal_id gs_split_directory_new_id(const struct gs_split_region *region) {
    struct gs_seal_id id = {.random = {0}};
    randombytes_buf(id.random, sizeof id.random);
    (void)read_incarnation(region, &id.incarnation, NULL); /* a zeroed one matches no directory */
    return id;
}

bool gs_split_directory_was_sealed(const struct gs_split_region *region) {
    struct marking found;
    return read_marking(region, &found, NULL) == 0 && found.has_marker && !found.marker.is_claimed &&
           names_shard(&found.marker, region->state.shard);
}

int gs_split_directory_mark(const struct gs_split_region *region, const struct gs_seal_id *id,
                            struct gs_problem *problem) {
    const char *directory = region->settings.data_dir;
    const struct marker marker = make_marker(region, id);
    if ((mkdir(directory, 0700) != 0 && errno != EEXIST) ||
        gs_notes_put(directory, GS_NOTE_SPLIT, gs_slice_make(&marker, sizeof marker)) != 0) {
        return gs_problem_set(problem, GS_EIO, GS_SPLIT_DIRECTORY, "cannot create or write to the data directory: %s",
                              strerror(errno));
    }
    return 0;
}

int gs_split_directory_claim(const struct gs_split_region *region, const struct gs_seal_id *id,
                             struct gs_problem *problem) {
    const struct gs_split_state *state = &region->state;
    const bool is_needed = gs_split_region_needs_directory(region);
    struct marking found;
    gs_incarnation incarnation;
    if (!is_needed && region->sharing.in_use) {
        return 0; /* every process has its own directory, and the witness decides about the incarnation */
    }
    int error = read_marking(region, &found, problem);
    if (error != 0 || (found.marker.is_claimed && memcmp(&found.marker.id, id, sizeof *id) == 0 &&
                       names_shard(&found.marker, state->shard))) {
        return error;
    }
    error = is_needed || found.marker.is_claimed ? 0 : read_incarnation(region, &incarnation, problem);
    if (error != 0) {
        return error == GS_ENOTFOUND ? gs_split_directory_mark(region, id, problem) : error;
    }
    return gs_problem_set(
        problem, GS_ECLUSTER, GS_SPLIT_DIRECTORY,
        "--become did not install the files here, but they may be installed in another data directory; "
        "correct GS_DATA_DIR, or repeat globalstate split --become %u/%u --split %s with the node's settings",
        state->shard.index, state->shard.count, state->seal.name);
}

enum resident { NO_STORE, THIS_STORE, OTHER_STORE };

/* Identifies the directory's default store. With a database server, that file may be left over from a conversion. */
static enum resident find_resident(const struct gs_split_region *region) {
    const char *file = gs_store_file(region->settings.url);
    char path[PATH_MAX];
    struct stat ours, found;
    if (file == NULL) {
        return NO_STORE;
    }
    if (stat(gs_split_region_path(region, GS_STORE_DEFAULT_FILE, path), &found) != 0) {
        return errno == ENOENT ? NO_STORE : OTHER_STORE;
    }
    return stat(file, &ours) == 0 && ours.st_dev == found.st_dev && ours.st_ino == found.st_ino ? THIS_STORE
                                                                                                : OTHER_STORE;
}

static int reject_source(struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_DIRECTORY,
                          "the data directory is outdated, or belongs to another region or shard; set GS_DATA_DIR "
                          "and GS_KEY_FILE as in the node's last run");
}

/* The first record in the note of members is the node's own. */
static int check_member(const struct gs_split_region *region, struct gs_problem *problem) {
    const gs_public_key *key = region->settings.key;
    struct gs_buffer bytes = {0};
    struct gs_member_head head = {.number = 0};
    int error = gs_notes_read(region->settings.notes_directory, GS_NOTE_MEMBERS, &bytes);
    if (error == 0) {
        struct gs_reader reader;
        gs_reader_init(&reader, bytes.bytes, bytes.length);
        (void)gs_read_array(&reader, GS_MEMBERS_MAX + 1);
        error = gs_member_read_head(gs_read_bin(&reader, GS_MEMBER_BYTES_MAX), &region->cluster, &head);
    }
    gs_buffer_close(&bytes);
    if (error == GS_ECLUSTER || (error == 0 && key != NULL && memcmp(&head.key, key, sizeof *key) != 0)) {
        return reject_source(problem);
    }
    return error == 0 || error == GS_ENOTFOUND ? 0 : reject_note(GS_NOTE_MEMBERS, error, problem);
}

/* Returns GS_ECLUSTER if the origin is the `noted` incarnation of another region, or shows that a directory which the
 * store needs is outdated. */
static int check_origin(const struct gs_split_region *region, const gs_origin *origin, const gs_incarnation *noted) {
    struct gs_buffer bytes = {0};
    struct gs_record record;
    struct gs_batch_head head = {.count = 0};
    int error = region->reader->methods->origin_record(region->reader, origin, 1, &bytes, NULL);
    error = error != 0 ? error : gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
    if (error == 0) {
        const gs_origin own = gs_origin_derive(region->settings.key, &head.incarnation);
        const int order = memcmp(&head.incarnation, noted, sizeof *noted);
        const bool is_outdated = order > 0 && gs_split_region_needs_directory(region);
        error = (gs_origin_equal(&own, origin) ? is_outdated : order == 0) ? GS_ECLUSTER : 0;
    }
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* An incarnation that the log lacks proves nothing, because it may not have written yet. */
static int check_incarnation(const struct gs_split_region *region, struct gs_problem *problem) {
    struct gs_history_reader *reader = region->reader;
    gs_incarnation noted;
    gs_origin origin;
    int error = read_incarnation(region, &noted, problem);
    if (error != 0 || region->settings.key == NULL) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    error = reader->methods->begin(reader);
    for (uint32_t number = 1; error == 0; number++) {
        error = reader->methods->origin(reader, number, &origin);
        error = error != 0 ? error : check_origin(region, &origin, &noted);
    }
    reader->methods->end(reader);
    return error == GS_ECLUSTER ? reject_source(problem)
                                : gs_split_region_report(region, error == GS_ENOTFOUND ? 0 : error, problem);
}

/* Even a directory that the store does not need must not be another store's, because the marker lets --become clear it.
 */
int gs_split_directory_check_source(const struct gs_split_region *region, struct gs_problem *problem) {
    const struct gs_shard shard = region->state.shard;
    struct marking found;
    if (gs_split_region_needs_directory(region) && access(region->settings.notes_directory, F_OK) != 0) {
        return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_DIRECTORY,
                              "this is not the node's data directory (notes: %s); set GS_DATA_DIR as for the node, or "
                              "start and stop the node once if its directory was lost",
                              strerror(errno));
    }
    if (find_resident(region) == THIS_STORE) {
        return 0;
    }
    int error = read_marking(region, &found, problem);
    if (error == 0 && found.has_marker && found.marker.count == shard.count && found.marker.index != shard.index) {
        return reject_source(problem);
    }
    error = error == 0 && region->position > 0 ? check_member(region, problem) : error;
    return error != 0 ? error : check_incarnation(region, problem);
}

int gs_split_directory_check_target(const struct gs_split_region *region, const struct gs_seal_id *id,
                                    struct gs_shard shard, struct gs_problem *problem) {
    const enum resident resident = find_resident(region);
    const struct marker ours = make_marker(region, id);
    struct marking found;
    gs_incarnation incarnation = id->incarnation;
    int error = read_marking(region, &found, problem);
    const struct marker *marker = &found.marker;
    const bool has_id = found.has_marker && memcmp(&marker->id, id, sizeof *id) == 0;
    if (error != 0 ||
        (has_id && (resident == THIS_STORE || memcmp(marker->url_hash, ours.url_hash, sizeof ours.url_hash) == 0))) {
        return error;
    }
    error = read_incarnation(region, &incarnation, problem);
    if (error != 0 && error != GS_ENOTFOUND) {
        return error;
    }
    const bool is_used = error == 0;
    bool is_allowed = false;
    if (has_id) { /* The directory was copied, or the store has a new URL. */
        is_allowed = resident == NO_STORE && (!marker->is_claimed || (!is_used && names_shard(marker, shard)));
    } else if (resident == THIS_STORE) { /* It was restored with a sealed store, or copied ahead of its store. */
        is_allowed = memcmp(&incarnation, &id->incarnation, sizeof incarnation) == 0;
    } else { /* With standbys, another process of a restored region may have run --seal. */
        is_allowed =
            resident == NO_STORE && !found.has_marker && !is_used && (!found.is_reserved || region->sharing.in_use);
    }
    if (is_allowed) {
        return 0;
    }
    char owner[48] = "";
    if (marker->is_claimed) {
        (void)snprintf(owner, sizeof owner, ", which became shard %u/%u", marker->index, marker->count);
    }
    return gs_problem_set(
        problem, GS_EBUSY, GS_SPLIT_DIRECTORY,
        "the data directory is not empty, and belongs to another store%s; set GS_DATA_DIR to an empty directory",
        owner);
}
