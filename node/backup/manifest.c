#include "node/backup/manifest.h"

#include "node/backup/files.h"
#include "node/base/system/file.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/text.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FORMAT = 1, HASH_SIZE = 16, DEPTH_MAX = 8, MANIFEST_BYTES_MAX = 256 * 1024 * 1024, FILES_MAX = 1 << 20 };

static const char manifest_name[] = "manifest.json";

void gs_backup_add_finding(struct gs_backup *backup, const char *format, ...) {
    char line[400];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (backup->findings++ < GS_BACKUP_NAMED_MAX) {
        gs_buffer_text(&backup->named, line);
        gs_buffer_byte(&backup->named, '\n');
    }
}

typedef void (*block_fn)(void *context, uint64_t number, const uint8_t hash[HASH_SIZE]);

/* Hashes a file block by block. 0, or GS_EIO with errno set. */
static int hash_file(int file, uint8_t *block, block_fn each, void *context, uint64_t *ret_bytes) {
    *ret_bytes = 0;
    for (uint64_t number = 0;; number++) {
        size_t length = 0;
        ssize_t count = 1;
        while (length < GS_MANIFEST_BLOCK && (count > 0 || (count < 0 && errno == EINTR))) {
            count = read(file, block + length, GS_MANIFEST_BLOCK - length);
            length += count > 0 ? (size_t)count : 0;
        }
        if (count < 0) {
            return GS_EIO;
        }
        if (length == 0) {
            return 0;
        }
        uint8_t hash[HASH_SIZE];
        (void)crypto_generichash(hash, sizeof hash, block, length, NULL, 0);
        each(context, number, hash);
        *ret_bytes += length;
    }
}

struct writing {
    const char *folder;
    struct gs_backup *backup;
    struct gs_buffer *out;
    uint8_t *block;
    struct gs_problem *problem;
};

static void write_hash(void *context, uint64_t number, const uint8_t hash[HASH_SIZE]) {
    struct writing *writing = context;
    (void)number;
    gs_json_hex(writing->out, NULL, hash, HASH_SIZE);
}

static int write_file(struct writing *writing, const char *name) {
    char path[PATH_MAX];
    uint64_t bytes = 0;
    int file = gs_backup_path(writing->folder, name, path, NULL) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    gs_json_object(writing->out, NULL);
    gs_json_text(writing->out, "name", name);
    gs_json_array(writing->out, "blocks");
    int error = file >= 0 ? hash_file(file, writing->block, write_hash, writing, &bytes) : GS_EIO;
    gs_json_end_array(writing->out);
    gs_json_uint(writing->out, "bytes", bytes);
    gs_json_end_object(writing->out);
    if (error == 0 && fsync(file) != 0) {
        error = GS_EIO;
    }
    writing->backup->bytes += bytes;
    if (error != 0) {
        gs_problem_set(writing->problem, error, NULL, "%s: %s", name, strerror(errno));
    }
    if (file >= 0) {
        close(file);
    }
    return error;
}

/* `below` is "" or the name of a folder within. */
static int write_files(struct writing *writing, const char *below) {
    char path[PATH_MAX];
    int error = gs_backup_path(writing->folder, below, path, NULL) == 0 ? 0 : GS_EIO;
    DIR *files = error == 0 ? opendir(path) : NULL;
    struct dirent *entry;
    if (files == NULL) {
        return gs_problem_set(writing->problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    while (error == 0 && (entry = readdir(files)) != NULL) {
        char name[PATH_MAX], whole[PATH_MAX];
        struct stat status;
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, manifest_name) == 0) {
            continue;
        }
        (void)snprintf(name, sizeof name, "%.300s%s%.300s", below, below[0] != '\0' ? "/" : "", entry->d_name);
        if (gs_backup_path(writing->folder, name, whole, NULL) != 0 || stat(whole, &status) != 0) {
            error = gs_problem_set(writing->problem, GS_EIO, NULL, "%s: %s", name, strerror(errno));
        } else if (S_ISDIR(status.st_mode)) {
            error = below[0] == '\0' ? write_files(writing, name) : 0;
        } else {
            error = write_file(writing, name);
        }
    }
    closedir(files);
    return error != 0 ? error : gs_file_sync(path, writing->problem);
}

/* The checksum is of the canonical encoding: white space and the order of members do not matter. */
static void checksum_of(struct gs_slice value, char ret_text[2 * HASH_SIZE + 1]) {
    uint8_t hash[HASH_SIZE];
    (void)crypto_generichash(hash, sizeof hash, value.bytes, value.length, (const uint8_t *)"globalstate/backup/v1",
                             21);
    (void)sodium_bin2hex(ret_text, 2 * HASH_SIZE + 1, hash, sizeof hash);
}

static int store_text(const char *folder, const struct gs_buffer *text, struct gs_problem *problem) {
    char path[PATH_MAX];
    const int error = gs_backup_path(folder, manifest_name, path, NULL) == 0
                          ? gs_file_write(path, S_IRUSR | S_IWUSR, gs_slice_make(text->bytes, text->length), problem)
                          : GS_EIO;
    return error != 0 ? error : gs_file_sync(path, problem);
}

int gs_manifest_write(const char *folder, struct gs_backup *backup, struct gs_problem *problem) {
    struct gs_buffer out = {0}, value = {0}, text = {0};
    char checksum[2 * HASH_SIZE + 1], shard[GS_SHARD_TEXT_SIZE];
    struct writing writing = {
        .folder = folder, .backup = backup, .out = &out, .block = malloc(GS_MANIFEST_BLOCK), .problem = problem};
    gs_json_object(&out, NULL);
    gs_json_int(&out, "format", FORMAT);
    gs_json_text(&out, "engine", backup->engine);
    gs_json_text(&out, "region", backup->region);
    gs_json_text(&out, "madeAt", backup->made_at);
    gs_json_text(&out, "timeline", backup->timeline);
    gs_shard_format(backup->shard, shard);
    gs_json_text(&out, "shard", shard);
    gs_json_uint(&out, "records", backup->records);
    gs_json_text(&out, "notIncluded", "the region's key, the trust file, the secrets and keys of tokens");
    gs_json_array(&out, "files");
    backup->bytes = 0;
    int error = write_files(&writing, "");
    gs_json_end_array(&out);
    gs_json_end_object(&out);
    error = error != 0 ? error : gs_json_parse((const char *)out.bytes, out.length, DEPTH_MAX, &value, NULL);
    if (error == 0) {
        checksum_of(gs_slice_make(value.bytes, value.length), checksum);
        gs_json_object(&text, NULL);
        gs_json_raw(&text, "manifest", gs_slice_make(out.bytes, out.length));
        gs_json_text(&text, "checksum", checksum);
        gs_json_end_object(&text);
        gs_buffer_byte(&text, '\n');
        error = store_text(folder, &text, problem);
    }
    free(writing.block);
    gs_buffer_close(&out);
    gs_buffer_close(&value);
    gs_buffer_close(&text);
    return error == 0 || problem->detail[0] != '\0'
               ? error
               : gs_problem_set(problem, error, NULL, "the manifest cannot be written: %s", gs_error_message(error));
}

static void read_text(struct gs_slice map, const char *member, char *ret_text, size_t size) {
    struct gs_slice value = gs_map_get(map, member);
    struct gs_reader reader;
    ret_text[0] = '\0';
    if (gs_value_kind(value) == GS_KIND_STR) {
        gs_reader_init(&reader, value.bytes, value.length);
        struct gs_slice text = gs_read_str(&reader, SIZE_MAX);
        (void)snprintf(ret_text, size, "%.*s", (int)text.length, (const char *)text.bytes);
    }
}

static uint64_t read_number(struct gs_slice map, const char *member) {
    struct gs_slice value = gs_map_get(map, member);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_INT ? gs_read_uint(&reader) : 0;
}

struct checking {
    struct gs_backup *backup;
    const char *name;
    struct gs_reader blocks;
    uint32_t left;
};

static void check_block(void *context, uint64_t number, const uint8_t hash[HASH_SIZE]) {
    struct checking *checking = context;
    char text[2 * HASH_SIZE + 1];
    if (checking->left == 0) {
        return; /* The size check reports this. */
    }
    checking->left--;
    struct gs_slice expected = gs_read_str(&checking->blocks, 2 * HASH_SIZE);
    (void)sodium_bin2hex(text, sizeof text, hash, HASH_SIZE);
    if (expected.length != 2 * HASH_SIZE || memcmp(expected.bytes, text, 2 * HASH_SIZE) != 0) {
        gs_backup_add_finding(checking->backup, "%s is damaged between byte %" PRIu64 " and %" PRIu64, checking->name,
                              number * GS_MANIFEST_BLOCK, (number + 1) * GS_MANIFEST_BLOCK - 1);
    }
}

/* A name from a manifest never leads out of the folder. */
static bool is_plain(const char *name) {
    return name[0] != '\0' && name[0] != '/' && strstr(name, "..") == NULL;
}

static void check_file(const char *folder, struct gs_slice entry, uint8_t *block, struct gs_backup *backup) {
    char name[700], path[PATH_MAX];
    struct gs_slice blocks = gs_map_get(entry, "blocks");
    struct checking checking = {.backup = backup, .name = name};
    uint64_t bytes = 0;
    read_text(entry, "name", name, sizeof name);
    gs_reader_init(&checking.blocks, blocks.bytes, blocks.length);
    checking.left = gs_value_kind(blocks) == GS_KIND_ARRAY ? gs_read_array(&checking.blocks, UINT32_MAX) : 0;
    int file = is_plain(name) && gs_backup_path(folder, name, path, NULL) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) {
        gs_backup_add_finding(backup, "%s cannot be read: %s", name, strerror(errno));
        return;
    }
    if (hash_file(file, block, check_block, &checking, &bytes) != 0) {
        gs_backup_add_finding(backup, "%s cannot be read after byte %" PRIu64 ": %s", name, bytes, strerror(errno));
    } else if (bytes != read_number(entry, "bytes")) {
        gs_backup_add_finding(backup, "%s has %" PRIu64 " bytes, but the manifest lists %" PRIu64, name, bytes,
                              read_number(entry, "bytes"));
    }
    close(file);
    backup->bytes += bytes;
}

static int load(const char *folder, struct gs_buffer *ret_value, struct gs_problem *problem) {
    char path[PATH_MAX];
    struct gs_buffer text = {0};
    int file = gs_backup_path(folder, manifest_name, path, NULL) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    ssize_t count = file >= 0 ? 1 : -1;
    while (count > 0 && text.length < MANIFEST_BYTES_MAX) {
        uint8_t chunk[65536];
        count = read(file, chunk, sizeof chunk);
        gs_buffer_append(&text, chunk, count > 0 ? (size_t)count : 0);
    }
    if (file >= 0) {
        close(file);
    }
    if (count < 0) {
        gs_buffer_close(&text);
        return gs_problem_set(problem, GS_EIO, NULL, "%s is not a backup: %s cannot be read: %s", folder, manifest_name,
                              strerror(errno));
    }
    struct gs_slice json = gs_slice_make(text.bytes, text.length);
    int error = gs_text_refuse_wide(json, manifest_name, problem) != 0
                    ? GS_EIO
                    : gs_text_parse_json(json, DEPTH_MAX, ret_value, NULL);
    gs_buffer_close(&text);
    return error;
}

static int read_manifest(const char *folder, bool checks_files, struct gs_backup *ret_backup,
                         struct gs_problem *problem) {
    struct gs_buffer value = {0};
    char checksum[2 * HASH_SIZE + 1], expected[2 * HASH_SIZE + 2], shard[GS_SHARD_TEXT_SIZE];
    int error = load(folder, &value, problem);
    if (error == GS_EIO) {
        gs_buffer_close(&value);
        return error;
    }
    struct gs_slice whole = gs_slice_make(value.bytes, value.length);
    struct gs_slice manifest = error == 0 ? gs_map_get(whole, "manifest") : (struct gs_slice){0};
    checksum_of(manifest, checksum);
    read_text(whole, "checksum", expected, sizeof expected);
    if (manifest.length == 0 || strcmp(checksum, expected) != 0) {
        gs_backup_add_finding(ret_backup, "%s is damaged", manifest_name);
        gs_buffer_close(&value);
        return 0;
    }
    read_text(manifest, "engine", ret_backup->engine, sizeof ret_backup->engine);
    read_text(manifest, "region", ret_backup->region, sizeof ret_backup->region);
    read_text(manifest, "madeAt", ret_backup->made_at, sizeof ret_backup->made_at);
    read_text(manifest, "timeline", ret_backup->timeline, sizeof ret_backup->timeline);
    read_text(manifest, "shard", shard, sizeof shard);
    (void)gs_shard_parse(gs_slice_make(shard, strlen(shard)), &ret_backup->shard); /* it may be absent */
    ret_backup->records = read_number(manifest, "records");
    error = read_number(manifest, "format") == FORMAT
                ? 0
                : gs_problem_set(problem, GS_EVERSION, NULL, "%s was created by a newer program", folder);
    uint8_t *block = malloc(GS_MANIFEST_BLOCK);
    struct gs_slice files = gs_map_get(manifest, "files");
    struct gs_reader reader;
    gs_reader_init(&reader, files.bytes, files.length);
    for (uint32_t left = gs_read_array(&reader, FILES_MAX); checks_files && error == 0 && left > 0 && reader.error == 0;
         left--) {
        check_file(folder, gs_skip_value(&reader), block, ret_backup);
    }
    free(block);
    gs_buffer_close(&value);
    return error;
}

int gs_manifest_read(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem) {
    return read_manifest(folder, false, ret_backup, problem);
}

int gs_manifest_check(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem) {
    return read_manifest(folder, true, ret_backup, problem);
}

int gs_manifest_require_intact(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem) {
    const int error = gs_manifest_check(folder, ret_backup, problem);
    if (error != 0 || ret_backup->findings == 0) {
        return error;
    }
    const struct gs_buffer *named = &ret_backup->named;
    const uint8_t *end = memchr(named->bytes, '\n', named->length);
    return gs_problem_set(problem, GS_ECORRUPT, NULL, "%.*s (globalstate backup --check lists all damage)",
                          (int)(end != NULL ? (size_t)(end - named->bytes) : named->length),
                          (const char *)named->bytes);
}
