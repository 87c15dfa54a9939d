#define _GNU_SOURCE /* O_NOFOLLOW and flock */
#include "node/runtime/recovery/last_run.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
    MAGIC_SIZE = 8,
    BOOT_SIZE = 36, /* of /proc/sys/kernel/random/boot_id */
    HEAD_SIZE = MAGIC_SIZE + BOOT_SIZE + GS_PUBLIC_KEY_SIZE + GS_CLUSTER_SIZE,
    END_SIZE = 8 + GS_HASH_SIZE, /* a sequence number in native byte order, and a hash */
    SUM_SIZE = 16,               /* the checksum of all preceding bytes */
    SUM_AT = HEAD_SIZE + GS_INCARNATION_SIZE + 8 + 2 * END_SIZE,
    DISPLACED_AT = SUM_AT + SUM_SIZE + 9, /* after unused bytes; a file of release 0.7 or earlier ends before it */
    FILE_SIZE = DISPLACED_AT + GS_INCARNATION_SIZE + END_SIZE,
    PATH_SIZE = 4096,
    NAME_BYTES = 8 /* the bytes of the key that name the file */
};

const char gs_last_run_in_use[] = "another running node uses it";

struct gs_last_run {
    int file; /* -1 after the file was closed */
    bool present;
    struct gs_numbered numbered;
    uint8_t bytes[FILE_SIZE]; /* begins with the header that the file must have */
};

static uint8_t *put(uint8_t *at, const void *bytes, size_t size) {
    memcpy(at, bytes, size);
    return at + size;
}

static const uint8_t *take(const uint8_t *at, void *ret_bytes, size_t size) {
    memcpy(ret_bytes, at, size);
    return at + size;
}

static void sum_up(const uint8_t *bytes, uint8_t ret_sum[SUM_SIZE]) {
    crypto_generichash(ret_sum, SUM_SIZE, bytes, SUM_AT, NULL, 0);
}

static bool read_boot(uint8_t *ret_boot) {
    int file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    bool whole = file >= 0 && read(file, ret_boot, BOOT_SIZE) == BOOT_SIZE;
    if (file >= 0) {
        (void)close(file);
    }
    return whole;
}

/* Returns the reason why an open file is unusable, or NULL. */
static const char *find_fault(int file) {
    struct statfs system;
    struct stat status;
    if (fstatfs(file, &system) != 0 || system.f_type != TMPFS_MAGIC) {
        return "it is not on tmpfs";
    }
    if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode) || status.st_uid != geteuid()) {
        return "the file belongs to another user";
    }
    return flock(file, LOCK_EX | LOCK_NB) != 0 ? gs_last_run_in_use : NULL;
}

static const char *open_file(const char *folder, const gs_public_key *key, struct gs_shard shard, const char *suffix,
                             int *ret_file) {
    char path[PATH_SIZE];
    char name[2 * NAME_BYTES + 1];
    sodium_bin2hex(name, sizeof name, key->bytes, NAME_BYTES);
    int length = shard.count == 0 ? snprintf(path, sizeof path, "%s/globalstate-%s", folder, name)
                                  : snprintf(path, sizeof path, "%s/globalstate-%s-%u-%u%s", folder, name, shard.index,
                                             shard.count, suffix);
    if (length < 0 || (size_t)length >= sizeof path) {
        return "its path is too long";
    }
    int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file < 0) {
        return errno == ENOENT ? "the directory does not exist" : "it cannot be opened";
    }
    const char *fault = find_fault(file);
    if (fault != NULL) {
        (void)close(file);
        return fault;
    }
    *ret_file = file;
    return NULL;
}

static void read_note(struct gs_last_run *last_run) {
    uint8_t found[FILE_SIZE] = {0};
    uint8_t sum[SUM_SIZE];
    if (pread(last_run->file, found, sizeof found, 0) < SUM_AT + SUM_SIZE) {
        return;
    }
    sum_up(found, sum);
    if (memcmp(found, last_run->bytes, HEAD_SIZE) == 0 && memcmp(sum, found + SUM_AT, sizeof sum) == 0) {
        struct gs_numbered *numbered = &last_run->numbered;
        const uint8_t *at = take(found + HEAD_SIZE, numbered->incarnation.bytes, GS_INCARNATION_SIZE);
        at = take(at, &numbered->right_step_ms, sizeof numbered->right_step_ms);
        at = take(at, &numbered->stored.seq, sizeof numbered->stored.seq);
        at = take(at, numbered->stored.hash.bytes, GS_HASH_SIZE);
        at = take(at, &numbered->sealed.seq, sizeof numbered->sealed.seq);
        (void)take(at, numbered->sealed.hash.bytes, GS_HASH_SIZE);
        at = take(found + DISPLACED_AT, numbered->displaced.incarnation.bytes, GS_INCARNATION_SIZE);
        at = take(at, &numbered->displaced.seq, sizeof numbered->displaced.seq);
        (void)take(at, numbered->displaced.hash.bytes, GS_HASH_SIZE);
        last_run->present = true;
    }
}

struct gs_last_run *gs_last_run_open(const char *folder, const gs_public_key *key, const gs_cluster *cluster,
                                     struct gs_shard shard, bool is_successor, const char **ret_reason) {
    static const uint8_t magic[MAGIC_SIZE] = "gs-wit1";
    struct gs_last_run *last_run = calloc(1, sizeof *last_run);
    uint8_t *boot = put(last_run->bytes, magic, sizeof magic);
    uint8_t *at = put(boot + BOOT_SIZE, key->bytes, GS_PUBLIC_KEY_SIZE);
    (void)put(at, cluster->bytes, GS_CLUSTER_SIZE);
    char suffix[2 * NAME_BYTES + 2] = "-";
    sodium_bin2hex(suffix + 1, sizeof suffix - 1, cluster->bytes, NAME_BYTES);
    const char *fault = read_boot(boot) ? open_file(folder, key, shard, is_successor ? suffix : "", &last_run->file)
                                        : "the boot id cannot be read";
    if (fault != NULL) {
        free(last_run);
        *ret_reason = fault;
        return NULL;
    }
    read_note(last_run);
    return last_run;
}

void gs_last_run_name_machine(gs_instance *machine) {
    static const char context[] = "gs-machine-v1";
    char text[64];
    int file = open("/etc/machine-id", O_RDONLY | O_CLOEXEC);
    ssize_t length = file >= 0 ? read(file, text, sizeof text) : -1;
    if (file >= 0) {
        (void)close(file);
    }
    if (length >= 32) { /* the raw machine id must not leave the machine */
        crypto_generichash(machine->bytes, sizeof machine->bytes, (const uint8_t *)text, 32, (const uint8_t *)context,
                           sizeof context - 1);
    }
}

const struct gs_numbered *gs_last_run_read(const struct gs_last_run *last_run) {
    return last_run != NULL && last_run->file >= 0 && last_run->present ? &last_run->numbered : NULL;
}

static bool is_noted(const struct gs_last_run *last_run, const struct gs_numbered *numbered) {
    const struct gs_numbered *noted = &last_run->numbered;
    return last_run->present && noted->stored.seq == numbered->stored.seq &&
           noted->sealed.seq == numbered->sealed.seq &&
           memcmp(noted->incarnation.bytes, numbered->incarnation.bytes, GS_INCARNATION_SIZE) == 0 &&
           memcmp(noted->sealed.hash.bytes, numbered->sealed.hash.bytes, GS_HASH_SIZE) == 0;
}

void gs_last_run_write(struct gs_last_run *last_run, const struct gs_numbered *numbered) {
    if (last_run == NULL || last_run->file < 0 || is_noted(last_run, numbered)) {
        return;
    }
    const struct gs_numbered *before = &last_run->numbered;
    const struct gs_displaced displaced =
        memcmp(&before->incarnation, &numbered->incarnation, sizeof before->incarnation) == 0
            ? before->displaced
            : (struct gs_displaced){before->incarnation, before->stored.seq, before->stored.hash};
    last_run->numbered = *numbered;
    last_run->numbered.displaced = displaced;
    last_run->present = true;
    uint8_t *at = put(last_run->bytes + DISPLACED_AT, displaced.incarnation.bytes, GS_INCARNATION_SIZE);
    (void)put(put(at, &displaced.seq, sizeof displaced.seq), displaced.hash.bytes, GS_HASH_SIZE);
    at = put(last_run->bytes + HEAD_SIZE, numbered->incarnation.bytes, GS_INCARNATION_SIZE);
    at = put(at, &numbered->right_step_ms, sizeof numbered->right_step_ms);
    at = put(at, &numbered->stored.seq, sizeof numbered->stored.seq);
    at = put(at, numbered->stored.hash.bytes, GS_HASH_SIZE);
    at = put(at, &numbered->sealed.seq, sizeof numbered->sealed.seq);
    at = put(at, numbered->sealed.hash.bytes, GS_HASH_SIZE);
    sum_up(last_run->bytes, at);
    /* A single call writes either all or nothing if the process is killed. */
    if (pwrite(last_run->file, last_run->bytes, sizeof last_run->bytes, 0) != (ssize_t)sizeof last_run->bytes) {
        gs_last_run_erase(last_run);
    }
}

void gs_last_run_erase(struct gs_last_run *last_run) {
    if (last_run != NULL && last_run->file >= 0) {
        (void)ftruncate(last_run->file, 0);
        (void)close(last_run->file);
        last_run->file = -1;
    }
}

void gs_last_run_free(struct gs_last_run *last_run) {
    if (last_run != NULL && last_run->file >= 0) {
        (void)close(last_run->file);
    }
    free(last_run);
}
