/* Dumps and loads the schema with versions of pg_dump and pg_restore that suit both the server and the archive. */
#include "node/store/engines.h"
#include "node/store/postgres/client_programs.h"
#include "node/store/postgres/link.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { INTEGER_SIZE = 5 /* in an archive: a sign and four bytes, little-endian */, DATE_INTEGERS = 7, TEXT_MAX = 256 };

/* Major versions of PostgreSQL. */
struct archive {
    int server;        /* that was dumped */
    int writer;        /* of pg_dump */
    int oldest_reader; /* of pg_restore */
};

/* The newest client whose SQL a server is known to accept. PostgreSQL promises this only for the server's own version.
 * Clients from 17 on set transaction_timeout, which earlier servers reject. */
static int newest_client(int server) {
    return server <= 16 ? 16 : server <= 18 ? 18 : server;
}

static int read_server_version(const char *url, int *ret_major, struct gs_problem *problem) {
    struct gs_pg_link link = {0};
    int error = gs_pg_link_open(&link, url, "globalstate backup");
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "%s", link.trouble);
    }
    *ret_major = PQserverVersion(link.conn) / 10000;
    gs_pg_link_close(&link);
    return 0;
}

static bool read_text(FILE *file, char text[TEXT_MAX]) {
    uint8_t length[INTEGER_SIZE];
    memset(text, 0, TEXT_MAX);
    return fread(length, sizeof length, 1, file) == 1 && (length[0] | length[2] | length[3] | length[4]) == 0 &&
           fread(text, 1, length[1], file) == length[1];
}

/* `pg_restore --list` prints the same, but only if a suitable version is already installed. */
static bool read_header(FILE *file, struct archive *ret_archive) {
    struct {
        uint8_t magic[5], major, minor, revision, integer_size, offset_size, format;
    } head;
    char database[TEXT_MAX], server[TEXT_MAX], writer[TEXT_MAX];
    if (fread(&head, sizeof head, 1, file) != 1 || memcmp(head.magic, "PGDMP", sizeof head.magic) != 0) {
        return false;
    }
    const int compression_size = head.minor >= 15 ? 1 : INTEGER_SIZE;
    if (fseek(file, compression_size + DATE_INTEGERS * INTEGER_SIZE, SEEK_CUR) != 0 || !read_text(file, database) ||
        !read_text(file, server) || !read_text(file, writer)) {
        return false;
    }
    struct archive archive = {.server = gs_pg_major_version(server), .writer = gs_pg_major_version(writer)};
    /* Versions 12 to 15 share the format 1.14, and versions 17 and 18 share 1.16. */
    archive.oldest_reader = head.minor == 14 ? 12 : head.minor == 16 ? 17 : archive.writer;
    if (archive.server == 0 || archive.writer == 0) {
        return false;
    }
    *ret_archive = archive;
    return true;
}

/* Finds a pg_restore that loads the archive into a server of the version `target`; 0 means the dumped server's. */
static int find_reader(const char *path, int target, char ret_program[PATH_MAX], struct gs_problem *problem) {
    struct archive archive = {0};
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    const bool is_archive = read_header(file, &archive);
    (void)fclose(file);
    if (!is_archive) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s is not in a known format of pg_dump", path);
    }
    target = target != 0 ? target : archive.server;
    const int newest = newest_client(target);
    if (archive.writer > newest) {
        return gs_problem_set(
            problem, GS_EINVAL, NULL,
            "pg_dump %d wrote this backup, so it cannot be restored into PostgreSQL %d; restore it into "
            "PostgreSQL %d, with the package postgresql-client-%d",
            archive.writer, target, archive.writer, archive.writer);
    }
    const struct gs_pg_versions versions = {
        .oldest = archive.oldest_reader, .preferred = archive.writer, .newest = newest};
    return gs_pg_program_find("pg_restore", versions, ret_program, problem);
}

int gs_postgres_check_dump(const char *path, struct gs_problem *problem) {
    char program[PATH_MAX];
    char *const arguments[] = {program, "--file=/dev/null", "--", (char *)path, NULL};
    int error = find_reader(path, 0, program, problem);
    return error != 0 ? error : gs_pg_program_run(NULL, arguments, problem);
}

/* The active process's profile is omitted, because it would make the processes of another region or timeline unfit.
 * The current states are omitted, because the node derives them again. */
int gs_postgres_dump(const char *url, const char *to, struct gs_problem *problem) {
    char program[PATH_MAX];
    char *const arguments[] = {program,
                               "--format=custom",
                               "--schema=global_state",
                               "--exclude-table-data=global_state.active_profile",
                               "--exclude-table-data=global_state.current_states",
                               "--no-owner",
                               "--no-privileges",
                               "--no-password",
                               "--file",
                               (char *)to,
                               NULL};
    int server = 0;
    int error = read_server_version(url, &server, problem);
    const struct gs_pg_versions versions = {.oldest = server, .preferred = server, .newest = newest_client(server)};
    error = error != 0 ? error : gs_pg_program_find("pg_dump", versions, program, problem);
    error = error != 0 ? error : gs_pg_program_run(url, arguments, problem);
    return error != 0 ? error : gs_postgres_check_dump(to, problem);
}

int gs_postgres_load(const char *url, const char *from, struct gs_problem *problem) {
    char program[PATH_MAX];
    /* pg_restore connects only with --dbname. It takes the other parameters from the environment. With --schema, it
     * does not create the schema itself. */
    char database[] = "--dbname=postgresql://?application_name=" GS_PG_LOADER;
    char *const arguments[] = {program,
                               "--single-transaction",
                               "--exit-on-error",
                               "--no-owner",
                               "--no-privileges",
                               "--no-password",
                               "--schema=global_state",
                               database,
                               "--",
                               (char *)from,
                               NULL};
    int server = 0;
    int error = read_server_version(url, &server, problem);
    error = error != 0 ? error : find_reader(from, server, program, problem);
    return error != 0 ? error : gs_pg_program_run(url, arguments, problem);
}
