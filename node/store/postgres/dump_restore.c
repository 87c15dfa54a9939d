#include "node/store/postgres/dump_restore.h"

#include "node/store/engines.h"
#include "node/store/postgres/client_programs.h"
#include "node/store/postgres/dump.h"
#include "node/store/postgres/link.h"
#include "node/store/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The views and triggers of all releases. The migrations and the restore's own writes need them. */
static const char own_names[] =
    "|audit_log|audit_open_sums|audit_rows|cache_metadata|event_heads|event_rows|event_store|audit_entries_added"
    "|audit_entries_removed|audit_names_added|audit_names_removed|piece_is_unused|projection_is_reset|rows_are_deleted"
    "|rows_are_truncated|rows_are_updated|state_holds|state_is_replaced|state_lets_go|";

enum { LINE_SIZE = 256 };

/* When an entry is due. */
enum stage { BEFORE_ROWS, AFTER_ROWS, LAST, NEVER };

/* A line of pg_restore --list, such as "3512; 2620 16503 TRIGGER global_state delta_log audit game". */
struct gs_pg_entry {
    char line[LINE_SIZE];
    char kind[LINE_SIZE]; /* such as "TABLE" or "FK CONSTRAINT" */
    char name[LINE_SIZE]; /* for a part of a table, the table's name comes first */
    enum stage stage;
};

static bool is_among(const char *word, const char *words) {
    char phrase[LINE_SIZE + 2];
    (void)snprintf(phrase, sizeof phrase, "|%s|", word);
    return strstr(words, phrase) != nullptr;
}

static enum stage choose_stage(const struct gs_pg_entry *entry, enum stage section) {
    const char *space = strchr(entry->name, ' ');
    if (is_among(entry->kind, "|ACL|DEFAULT ACL|")) {
        return NEVER;
    }
    if (is_among(entry->kind, "|VIEW|TRIGGER|")) {
        return is_among(space != nullptr ? space + 1 : entry->name, own_names) ? section : LAST;
    }
    if (section == AFTER_ROWS) {
        return is_among(entry->kind, "|INDEX|INDEX ATTACH|CONSTRAINT|") ? section : LAST;
    }
    return is_among(entry->kind, "|COMMENT|MATERIALIZED VIEW|") ? LAST : section;
}

/* Appends the entries of the section that precedes or follows the rows, except the schema itself, which exists. */
static int list_section(struct gs_pg_dump_restore *restore, enum stage section) {
    char *option = section == BEFORE_ROWS ? "--section=pre-data" : "--section=post-data";
    char *const arguments[] = {restore->program, "--list", option, "--", restore->path, nullptr};
    char *list = nullptr, *rest = nullptr;
    const int error = gs_pg_program_run(nullptr, arguments, "", &list, &restore->problem);
    for (char *line = error == 0 ? strtok_r(list, "\n", &rest) : nullptr; line != nullptr;
         line = strtok_r(nullptr, "\n", &rest)) {
        struct gs_pg_entry entry = {};
        (void)snprintf(entry.line, sizeof entry.line, "%s", line);
        if (sscanf(entry.line, "%*[0-9]; %*s %*s %255[A-Z ]%*s %255[^\n]", entry.kind, entry.name) != 2 ||
            strcmp(entry.kind, "SCHEMA ") == 0) {
            continue;
        }
        char *owner = strrchr(entry.name, ' ');
        entry.name[owner != nullptr ? (size_t)(owner - entry.name) : strlen(entry.name)] = '\0';
        entry.kind[strlen(entry.kind) - 1] = '\0';
        entry.stage = choose_stage(&entry, section);
        gs_array_grow(nullptr, &restore->entries, restore->count, &restore->capacity, 256, sizeof entry);
        restore->entries[restore->count++] = entry;
    }
    free(list);
    return error;
}

/* Returns the SQL of the entries in `list`, after pg_restore's settings for the session. The caller frees it. */
static int write_script(struct gs_pg_dump_restore *restore, const char *list, bool has_tablespaces, char **ret_script) {
    char *option = has_tablespaces ? "--" : "--no-tablespaces";
    char *const arguments[] = {
        restore->program, "--use-list=/proc/self/fd/0", "--file=-", "--no-owner", option, restore->path, nullptr};
    const int error = gs_pg_program_run(nullptr, arguments, list, ret_script, &restore->problem);
    /* The script is enclosed in the commands \restrict and \unrestrict of psql, which become comments. */
    char *first = error == 0 ? strstr(*ret_script, "\n\\restrict ") : nullptr;
    if (first != nullptr) {
        memset(strrchr(first, '\\'), '-', 2);
        memset(first + 1, '-', 2);
    }
    return error;
}

/* Adds a warning with the SQL of the entry. The comments around that SQL tell where the session's settings end. */
static int warn(struct gs_pg_dump_restore *restore, const struct gs_pg_entry *entry, const char *fate,
                const char *cause) {
    char *script = nullptr;
    const int error = write_script(restore, entry->line, true, &script);
    if (error == 0) {
        const char *title = strstr(script, "\n-- Name: ");
        const char *start = title != nullptr ? strstr(title, "\n\n") : nullptr;
        char *end = strstr(script, "\n\n--\n-- PostgreSQL database dump complete");
        if (end != nullptr) {
            *end = '\0';
        }
        gs_restore_warn(&restore->warnings, start != nullptr ? start + 2 : script, "%s %s %s: %s", entry->kind,
                        entry->name, fate, cause);
    }
    free(script);
    return error;
}

/* Creates the entries in `list` in one transaction. GS_EIO means that the server has rejected them. */
static int create(struct gs_pg_dump_restore *restore, struct gs_pg_link *link, const char *list, bool has_tablespaces) {
    char *script = nullptr;
    if (write_script(restore, list, has_tablespaces, &script) != 0) {
        return GS_ESTORE;
    }
    int error = gs_pg_link_command(link, script);
    error = error != 0 ? error : gs_pg_link_command(link, "RESET default_tablespace");
    free(script);
    return error == 0 ? 0 : gs_problem_set(&restore->problem, error, nullptr, "%s", link->trouble);
}

/* The server has rejected a statement because an object is missing or forbidden, or a function has failed. */
static bool lacks_object(const struct gs_pg_link *link) {
    const char class[] = {link->sqlstate[0], link->sqlstate[1], '\0'};
    return is_among(class, "|42|3F|22|2F|38|39|P0|") && strcmp(link->sqlstate, "42601") != 0; /* bad syntax */
}

/* Creates one entry, if necessary in the default tablespace. If it is a failing addition, it is due last. */
static int create_entry(struct gs_pg_dump_restore *restore, struct gs_pg_link *link, struct gs_pg_entry *entry) {
    char cause[GS_PG_TROUBLE_MAX];
    int error = create(restore, link, entry->line, true);
    if (error == GS_EIO && lacks_object(link)) {
        memcpy(cause, link->trouble, sizeof cause);
        error = create(restore, link, entry->line, false);
        error = error != 0 ? error : warn(restore, entry, "is in the default tablespace", cause);
    }
    if (error == GS_EIO && entry->stage == LAST) {
        return warn(restore, entry, "was not restored", link->trouble);
    }
    if (error != GS_EIO || !lacks_object(link)) {
        return error;
    }
    if (is_among(entry->kind, "|TABLE|SEQUENCE|")) {
        return gs_problem_set(&restore->problem, GS_EINVAL, nullptr, "create what %s %s needs, and restore again: %s",
                              entry->kind, entry->name, link->trouble);
    }
    entry->stage = LAST;
    return 0;
}

/* Forced row security applies to the owner too. It ends on a table if no policy admits the node's role, or if an
 * addition has failed, which may have been a policy. It stays in effect for other roles. */
static int admit_node(struct gs_pg_dump_restore *restore, struct gs_pg_link *link, bool has_failure) {
    PGresult *tables = nullptr;
    int error = gs_pg_link_query(
        link,
        "SELECT relname, format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', c.oid::regclass), "
        "format('ALTER TABLE %s FORCE ROW LEVEL SECURITY;', c.oid::regclass), EXISTS (SELECT FROM pg_policy, "
        "unnest(polroles) AS r WHERE polrelid = c.oid AND polpermissive AND polcmd <> 'r' AND CASE r WHEN 0 THEN true "
        "ELSE pg_has_role(r, 'USAGE') END) FROM pg_class c WHERE relnamespace = 'global_state'::regnamespace AND "
        "relforcerowsecurity AND row_security_active(c.oid)",
        &tables);
    for (int row = 0; error == 0 && row < PQntuples(tables); row++) {
        if (has_failure || PQgetvalue(tables, row, 3)[0] == 'f') {
            error = gs_pg_link_command(link, PQgetvalue(tables, row, 1));
            gs_restore_warn(&restore->warnings, PQgetvalue(tables, row, 2),
                            "row security no longer applies to the owner of %s, because it could lock the node out",
                            PQgetvalue(tables, row, 0));
        }
    }
    PQclear(tables);
    return error == 0 ? 0 : gs_problem_set(&restore->problem, error, nullptr, "%s", link->trouble);
}

/* Creates the entries that are due. If the server rejects them together, it receives them one by one. */
static int run_stage(struct gs_pg_dump_restore *restore, const char *url, enum stage stage) {
    struct gs_pg_link link = {};
    struct gs_buffer list = {};
    int error = gs_pg_link_open(&link, url, GS_PG_RESTORER);
    if (error != 0) {
        return gs_problem_set(&restore->problem, error, nullptr, "%s", link.trouble);
    }
    link.wait_ms = -1; /* tables of any size */
    for (uint32_t i = 0; i < restore->count; i++) {
        gs_buffer_printf(&list, "%s%s\n", restore->entries[i].stage == stage ? "" : ";", restore->entries[i].line);
    }
    gs_buffer_byte(&list, '\0');
    /* The settings come first, because some of them decide how the server reads the text of a query. */
    error = create(restore, &link, "", true);
    error = error != 0 ? error : create(restore, &link, (const char *)list.bytes, true);
    const bool has_failure = error == GS_EIO;
    error = has_failure ? 0 : error;
    for (uint32_t i = 0; has_failure && error == 0 && i < restore->count; i++) {
        error = restore->entries[i].stage == stage ? create_entry(restore, &link, &restore->entries[i]) : 0;
    }
    error = error != 0 || stage != LAST ? error : admit_node(restore, &link, has_failure);
    gs_buffer_close(&list);
    gs_pg_link_close(&link);
    return error;
}

/* Lists the entries, and adds the warnings that do not depend on the destination. */
static int open_dump(struct gs_pg_dump_restore *restore, const char *path, int server, bool with_needs) {
    (void)snprintf(restore->path, sizeof restore->path, "%s", path);
    int error = gs_pg_dump_find_reader(path, server, restore->program, &restore->problem);
    error = error != 0 ? error : list_section(restore, BEFORE_ROWS);
    error = error != 0 ? error : list_section(restore, AFTER_ROWS);
    for (uint32_t i = 0; error == 0 && i < restore->count; i++) {
        if (restore->entries[i].stage == NEVER) {
            error = warn(restore, &restore->entries[i], "is omitted", "a restore drops all grants");
        }
    }
    gs_pg_dump_read_warnings(path, with_needs, &restore->warnings);
    return error;
}

int gs_pg_dump_restore_begin(struct gs_pg_dump_restore *restore, const char *url, int server, const char *path) {
    /* pg_restore connects only with --dbname. It takes the other parameters from the environment. */
    char database[] = "--dbname=postgresql://?application_name=" GS_PG_RESTORER;
    char *const restore_rows[] = {restore->program, "--section=data", "--single-transaction",
                                  "--no-password",  database,         "--",
                                  restore->path,    nullptr};
    int error = open_dump(restore, path, server, false);
    error = error != 0 ? error : run_stage(restore, url, BEFORE_ROWS);
    error = error != 0 ? error : gs_pg_program_run(url, restore_rows, "", nullptr, &restore->problem);
    return error != 0 ? error : run_stage(restore, url, AFTER_ROWS);
}

int gs_pg_dump_restore_additions(struct gs_pg_dump_restore *restore, const char *url) {
    return run_stage(restore, url, LAST);
}

void gs_pg_dump_restore_close(struct gs_pg_dump_restore *restore) {
    free(restore->entries);
    gs_buffer_close(&restore->warnings);
}

int gs_pg_dump_restore_predict(const char *path, struct gs_buffer *warnings, struct gs_problem *problem) {
    struct gs_pg_dump_restore restore = {};
    const int error = open_dump(&restore, path, 0, true);
    gs_buffer_append(warnings, restore.warnings.bytes, restore.warnings.length);
    gs_pg_dump_restore_close(&restore);
    return error == 0 ? 0 : gs_problem_set(problem, error, nullptr, "%s", restore.problem.detail);
}
