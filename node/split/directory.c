#include "node/split/directory.h"

#include "gossip/member.h"
#include "node/core/peers/members.h"
#include "node/core/recover.h"

#include <errno.h>
#include <inttypes.h>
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

/* Reads the first `size` bytes of a note. Returns false if there are fewer. */
static bool read_prefix(const char *directory, const char *name, void *ret_bytes, size_t size) {
    struct gs_buffer bytes = {0};
    const bool is_found = gs_notes_read(directory, name, &bytes) == 0 && bytes.length >= size;
    if (is_found) {
        memcpy(ret_bytes, bytes.bytes, size);
    }
    gs_buffer_close(&bytes);
    return is_found;
}

static bool has_note(const char *directory, const char *name) {
    return read_prefix(directory, name, &(uint8_t){0}, 1);
}

static int put_note(const struct gs_split_region *region, const char *name, struct gs_slice bytes,
                    struct gs_problem *problem) {
    const int error = gs_notes_put(region->settings.data_dir, name, bytes);
    return error == 0 ? 0 : gs_problem_set(problem, error, GS_SPLIT_DIRECTORY, "cannot write to the data directory");
}

/* Returns false also for the shorter note that a restore leaves. */
static bool read_marker(const struct gs_split_region *region, struct marker *ret_marker) {
    return read_prefix(region->settings.data_dir, GS_NOTE_SPLIT, ret_marker, sizeof *ret_marker);
}

static bool read_incarnation(const struct gs_split_region *region, gs_incarnation *ret_incarnation) {
    return read_prefix(region->settings.notes_directory, GS_NOTE_SELF, ret_incarnation, sizeof *ret_incarnation);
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
    (void)read_incarnation(region, &id.incarnation);
    return id;
}

bool gs_split_directory_is_installed(const struct gs_split_region *region, const struct gs_seal_id *id) {
    struct marker marker;
    return read_marker(region, &marker) && memcmp(&marker.id, id, sizeof *id) == 0 && marker.is_claimed &&
           names_shard(&marker, region->state.shard);
}

bool gs_split_directory_was_sealed(const struct gs_split_region *region) {
    struct marker marker;
    return read_marker(region, &marker) && !marker.is_claimed && names_shard(&marker, region->state.shard);
}

int gs_split_directory_mark(const struct gs_split_region *region, const struct gs_seal_id *id,
                            struct gs_problem *problem) {
    const char *directory = region->settings.data_dir;
    const struct marker marker = make_marker(region, id);
    if ((mkdir(directory, 0700) != 0 && errno != EEXIST) || access(directory, W_OK) != 0) {
        return gs_problem_set(problem, GS_EIO, GS_SPLIT_DIRECTORY, "cannot create or write to the data directory: %s",
                              strerror(errno));
    }
    return put_note(region, GS_NOTE_SPLIT, gs_slice_make(&marker, sizeof marker), problem);
}

enum { POSITION_DIGITS = 20 };

/* The name and content of the note about a canceled seal. */
struct cancellation {
    char name[GS_NOTES_NAME_MAX + 1];
    char position[POSITION_DIGITS + 1];
};

static struct cancellation make_cancellation(const struct gs_split_seal *seal) {
    struct cancellation note;
    (void)snprintf(note.name, sizeof note.name, "canceled-%s", seal->name);
    (void)snprintf(note.position, sizeof note.position, "%0*" PRIu64, POSITION_DIGITS, seal->position);
    return note;
}

/* The first cancellation of a name has the oldest copies. */
int gs_split_directory_record_cancellation(const struct gs_split_region *region, struct gs_problem *problem) {
    const struct cancellation note = make_cancellation(&region->state.seal);
    return has_note(region->settings.data_dir, note.name)
               ? 0
               : put_note(region, note.name, gs_slice_make(note.position, POSITION_DIGITS), problem);
}

bool gs_split_directory_reuses_name(const struct gs_split_region *region, const struct gs_split_seal *seal) {
    const struct cancellation note = make_cancellation(seal);
    char found[POSITION_DIGITS];
    return read_prefix(region->settings.data_dir, note.name, found, sizeof found) &&
           memcmp(found, note.position, sizeof found) != 0;
}

enum resident { NO_STORE, THIS_STORE, OTHER_STORE };

/* Identifies the directory's default store. With a database server, that file may be left over from a conversion. */
static enum resident find_resident(const struct gs_split_region *region) {
    const char *file = gs_store_file(region->settings.url);
    char path[PATH_MAX];
    struct stat ours, found;
    if (file == NULL || stat(file, &ours) != 0 ||
        stat(gs_split_region_path(region, GS_STORE_DEFAULT_FILE, path), &found) != 0) {
        return NO_STORE;
    }
    return ours.st_dev == found.st_dev && ours.st_ino == found.st_ino ? THIS_STORE : OTHER_STORE;
}

/* The first record in the note of members is the node's own. */
static bool has_other_member(const struct gs_split_region *region) {
    const gs_public_key *key = region->settings.key;
    struct gs_buffer bytes = {0};
    bool is_other = false;
    if (region->position > 0 && gs_notes_read(region->settings.notes_directory, GS_NOTE_MEMBERS, &bytes) == 0) {
        struct gs_reader reader;
        struct gs_member_head head;
        gs_reader_init(&reader, bytes.bytes, bytes.length);
        (void)gs_read_array(&reader, GS_MEMBERS_MAX + 1);
        const int error = gs_member_read_head(gs_read_bin(&reader, GS_MEMBER_BYTES_MAX), &region->cluster, &head);
        is_other = error == GS_ECLUSTER || (error == 0 && key != NULL && memcmp(&head.key, key, sizeof *key) != 0);
    }
    gs_buffer_close(&bytes);
    return is_other;
}

/* True if the origin is a later incarnation of this region, or is the `noted` incarnation of another region. */
static bool contradicts(const struct gs_split_region *region, const gs_origin *origin, const gs_incarnation *noted) {
    struct gs_buffer bytes = {0};
    struct gs_record record;
    struct gs_batch_head head;
    bool is_contrary = false;
    if (region->reader->methods->origin_record(region->reader, origin, 1, &bytes, NULL) == 0 &&
        gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record) == 0 &&
        gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0) {
        const gs_origin own = gs_origin_derive(region->settings.key, &head.incarnation);
        const int order = memcmp(&head.incarnation, noted, sizeof *noted);
        is_contrary = gs_origin_equal(&own, origin) ? order > 0 : order == 0;
    }
    gs_buffer_close(&bytes);
    return is_contrary;
}

/* An incarnation that the log lacks proves nothing, because it may not have written yet. */
static bool has_other_incarnation(const struct gs_split_region *region) {
    struct gs_history_reader *reader = region->reader;
    gs_incarnation noted;
    gs_origin origin;
    bool is_other = false;
    if (region->settings.key == NULL || !read_incarnation(region, &noted)) {
        return false;
    }
    if (reader->methods->begin(reader) == 0) {
        for (uint32_t number = 1; !is_other && reader->methods->origin(reader, number, &origin) == 0; number++) {
            is_other = contradicts(region, &origin, &noted);
        }
    }
    reader->methods->end(reader);
    return is_other;
}

static bool has_other_shard(const struct gs_split_region *region) {
    struct marker marker;
    return read_marker(region, &marker) && marker.count == region->state.shard.count &&
           marker.index != region->state.shard.index;
}

int gs_split_directory_check_source(const struct gs_split_region *region, struct gs_problem *problem) {
    if (!region->sharing.in_use && access(region->settings.notes_directory, F_OK) != 0) {
        return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_DIRECTORY,
                              "this is not the node's data directory (notes: %s); set GS_DATA_DIR as for the node, or "
                              "start and stop the node once if its directory was lost",
                              strerror(errno));
    }
    if (find_resident(region) != THIS_STORE &&
        (has_other_shard(region) ||
         (!region->sharing.in_use && (has_other_member(region) || has_other_incarnation(region))))) {
        return gs_problem_set(problem, GS_EINVAL, GS_SPLIT_DIRECTORY,
                              "the data directory is outdated, or belongs to another region or shard; set GS_DATA_DIR "
                              "and GS_KEY_FILE as in the node's last run");
    }
    return 0;
}

/* A restore reserves its directory. With standbys, the notes are in the database, and another process of the restored
 * region may have run --seal. */
static bool is_reserved(const struct gs_split_region *region) {
    return !region->sharing.in_use && has_note(region->settings.data_dir, GS_NOTE_SPLIT);
}

int gs_split_directory_check_target(const struct gs_split_region *region, const struct gs_seal_id *id,
                                    struct gs_shard shard, struct gs_problem *problem) {
    const enum resident resident = find_resident(region);
    const struct marker ours = make_marker(region, id);
    struct marker found = {.count = 0};
    gs_incarnation incarnation = id->incarnation;
    const bool has_marker = read_marker(region, &found);
    const bool is_used = read_incarnation(region, &incarnation);
    bool is_allowed = false;
    if (!has_marker || memcmp(&found.id, id, sizeof *id) != 0) {
        /* The directory is new, was restored with a sealed store, or was copied ahead of its store. */
        is_allowed = resident == THIS_STORE ? memcmp(&incarnation, &id->incarnation, sizeof incarnation) == 0
                                            : resident == NO_STORE && !has_marker && !is_used && !is_reserved(region);
    } else if (resident == THIS_STORE || memcmp(found.url_hash, ours.url_hash, sizeof ours.url_hash) == 0) {
        is_allowed = true;
    } else {
        /* The directory was copied, or the store has a new URL. */
        is_allowed = resident == NO_STORE && (!found.is_claimed || (!is_used && names_shard(&found, shard)));
    }
    if (is_allowed) {
        return 0;
    }
    char owner[48] = "";
    if (found.is_claimed) {
        (void)snprintf(owner, sizeof owner, ", which became shard %u/%u", found.index, found.count);
    }
    return gs_problem_set(
        problem, GS_EBUSY, GS_SPLIT_DIRECTORY,
        "the data directory is not empty, and belongs to another store%s; set GS_DATA_DIR to an empty directory",
        owner);
}
