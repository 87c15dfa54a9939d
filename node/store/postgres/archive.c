#include "node/store/postgres/archive.h"

#include "node/store/postgres/client_programs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum {
    INTEGER_SIZE = 5, /* a sign and four bytes, little-endian */
    DATE_INTEGERS = 7,
    SECTION_NONE = 1, /* a comment or a grant, which belongs to the preceding entry */
    SECTION_DATA = 3,
    SECTION_POST_DATA = 4,
    TEXT_MAX = 64 << 20,
    ENTRIES_MAX = 1 << 22
};

struct reader {
    FILE *file;
    struct gs_arena *arena;
    bool failed;
};

static void skip(struct reader *reader, long bytes) {
    reader->failed |= fseek(reader->file, bytes, SEEK_CUR) != 0;
}

/* All negative numbers become 0. */
static uint32_t read_number(struct reader *reader, uint32_t max) {
    uint8_t bytes[INTEGER_SIZE] = {0};
    reader->failed |= fread(bytes, sizeof bytes, 1, reader->file) != 1;
    const uint32_t number = bytes[1] | (uint32_t)bytes[2] << 8 | (uint32_t)bytes[3] << 16 | (uint32_t)bytes[4] << 24;
    reader->failed |= number > max;
    return reader->failed || bytes[0] != 0 ? 0 : number;
}

static const char *read_text(struct reader *reader) {
    const size_t length = read_number(reader, TEXT_MAX);
    char *text = gs_arena_alloc(reader->arena, length + 1);
    if (text == NULL || fread(text, 1, length, reader->file) != length) {
        reader->failed = true;
        return "";
    }
    text[length] = '\0';
    return text;
}

/* See WriteToc in PostgreSQL's pg_backup_archiver.c. Returns whether the entry defines something. */
static bool read_entry(struct reader *reader, int minor, int offset_size, struct gs_pg_entry *entry) {
    skip(reader, 2L * INTEGER_SIZE);
    (void)read_text(reader), (void)read_text(reader); /* object ids */
    entry->name = read_text(reader);
    entry->kind = read_text(reader);
    const uint32_t section = read_number(reader, SECTION_POST_DATA);
    entry->follows_data = section == SECTION_POST_DATA || section == SECTION_NONE;
    entry->sql = read_text(reader);
    (void)read_text(reader), (void)read_text(reader); /* DROP and COPY */
    entry->schema = read_text(reader);
    entry->tablespace = read_text(reader);
    entry->access_method = read_text(reader);
    entry->is_restored = false;
    skip(reader, minor >= 16 ? INTEGER_SIZE : 0);
    (void)read_text(reader), (void)read_text(reader); /* the owner, and an obsolete flag */
    while (read_text(reader)[0] != '\0') {            /* dependencies */
    }
    skip(reader, 1L + offset_size);
    return section != SECTION_DATA && entry->sql[0] != '\0';
}

static bool read_archive(struct reader *reader, struct gs_pg_archive *archive) {
    struct {
        uint8_t magic[5], major, minor, revision, integer_size, offset_size, format;
    } head;
    if (fread(&head, sizeof head, 1, reader->file) != 1 || memcmp(head.magic, "PGDMP", sizeof head.magic) != 0) {
        return false;
    }
    skip(reader, (head.minor >= 15 ? 1 : INTEGER_SIZE) + DATE_INTEGERS * INTEGER_SIZE); /* the compression is first */
    (void)read_text(reader);                                                            /* the database */
    archive->server = gs_pg_major_version(read_text(reader));
    archive->writer = gs_pg_major_version(read_text(reader));
    /* Versions 12 to 15 share the format 1.14, and versions 17 and 18 share 1.16. */
    archive->oldest_reader = head.minor == 14 ? 12 : head.minor == 16 ? 17 : archive->writer;
    const uint32_t count = head.minor >= 14 && head.minor <= 16 ? read_number(reader, ENTRIES_MAX) : 0;
    archive->entries = gs_arena_alloc(reader->arena, (count + 1) * sizeof *archive->entries);
    reader->failed |= archive->entries == NULL;
    for (uint32_t i = 0; i < count && !reader->failed; i++) {
        archive->count += read_entry(reader, head.minor, head.offset_size, &archive->entries[archive->count]);
    }
    return !reader->failed && archive->server != 0 && archive->writer != 0;
}

int gs_pg_archive_read(const char *path, struct gs_pg_archive *archive, struct gs_problem *problem) {
    struct reader reader = {.file = fopen(path, "rbe"), .arena = &archive->arena};
    if (reader.file == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    const bool is_archive = read_archive(&reader, archive);
    (void)fclose(reader.file);
    return is_archive ? 0 : gs_problem_set(problem, GS_EINVAL, NULL, "%s is not in a known format of pg_dump", path);
}

void gs_pg_archive_close(struct gs_pg_archive *archive) {
    gs_arena_close(&archive->arena);
}
