#include "node/runtime/recovery/last_write.h"

#include "node/base/system/file.h"

#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Numbers are in native byte order. The checksum covers the preceding bytes, the key and the cluster. */
struct contents {
    uint8_t directory[8];
    gs_incarnation first, incarnation;
    uint8_t seq[8];
    gs_hash hash;
    uint8_t sum[16];
};

struct gs_last_write_file {
    int descriptor; /* -1 if the file cannot be written */
    struct {
        gs_public_key key;
        gs_cluster cluster;
    } owner;
    struct gs_last_write stored, expected;
};

static struct contents encode(const struct gs_last_write_file *file, const struct gs_last_write *record) {
    struct contents contents = {.first = record->first, .incarnation = record->incarnation, .hash = record->hash};
    memcpy(contents.directory, &record->directory, sizeof contents.directory);
    memcpy(contents.seq, &record->seq, sizeof contents.seq);
    crypto_generichash(contents.sum, sizeof contents.sum, (const uint8_t *)&contents, offsetof(struct contents, sum),
                       (const uint8_t *)&file->owner, sizeof file->owner);
    return contents;
}

static bool load(struct gs_last_write_file *file) {
    struct contents found;
    if (pread(file->descriptor, &found, sizeof found, 0) != (ssize_t)sizeof found) {
        return false;
    }
    file->stored = (struct gs_last_write){.first = found.first, .incarnation = found.incarnation, .hash = found.hash};
    memcpy(&file->stored.directory, found.directory, sizeof found.directory);
    memcpy(&file->stored.seq, found.seq, sizeof found.seq);
    const struct contents expected = encode(file, &file->stored);
    return memcmp(&found, &expected, sizeof found) == 0;
}

static bool save(const struct gs_last_write_file *file) {
    const struct contents contents = encode(file, &file->stored);
    return pwrite(file->descriptor, &contents, sizeof contents, 0) == (ssize_t)sizeof contents;
}

struct gs_last_write_file *gs_last_write_open(const char *data_directory, const gs_public_key *key,
                                              const gs_cluster *cluster) {
    char path[PATH_MAX];
    struct gs_last_write_file *file = malloc(sizeof *file);
    const bool fits = snprintf(path, sizeof path, "%s/last-write", data_directory) < (int)sizeof path;
    *file = (struct gs_last_write_file){.descriptor = fits ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1,
                                        .owner = {*key, *cluster}};
    if (!load(file)) {
        file->stored = (struct gs_last_write){0};
        randombytes_buf(&file->stored.directory, sizeof file->stored.directory);
        file->stored.directory |= 1;
        if (save(file) && gs_file_sync(path, NULL) == 0) { /* the witness in the database will name this id */
            (void)gs_file_sync_parent(path, NULL);
        }
    }
    file->expected = file->stored;
    return file;
}

void gs_last_write_sync(const struct gs_last_write_file *file) {
    if (file != NULL && file->descriptor >= 0) {
        (void)fdatasync(file->descriptor);
    }
}

void gs_last_write_free(struct gs_last_write_file *file) {
    gs_last_write_sync(file);
    if (file != NULL && file->descriptor >= 0) {
        (void)close(file->descriptor);
    }
    free(file);
}

struct gs_last_write gs_last_write_read(const struct gs_last_write_file *file) {
    return file != NULL ? file->stored : (struct gs_last_write){0};
}

uint64_t gs_last_write_directory(const struct gs_last_write_file *file) {
    return file != NULL ? file->expected.directory : 0; /* the store's thread does not write `expected` */
}

void gs_last_write_expect(struct gs_last_write_file *file, const struct gs_numbered *numbered) {
    if (file == NULL) {
        return;
    }
    file->expected = file->stored;
    if (numbered != NULL) {
        file->expected.first = numbered->first;
        file->expected.incarnation = numbered->incarnation;
        file->expected.seq = numbered->sealed.seq;
        file->expected.hash = numbered->sealed.hash;
    }
}

void gs_last_write_confirm(struct gs_last_write_file *file) {
    if (file != NULL && memcmp(&file->expected.hash, &file->stored.hash, sizeof file->stored.hash) != 0) {
        file->stored = file->expected;
        (void)save(file);
    }
}
