#include "node/store/postgres/load.h"

#include "node/store/engines.h"
#include "node/store/migration.h"
#include "node/store/postgres/client_programs.h"
#include "node/store/postgres/dump.h"
#include "node/store/postgres/link.h"
#include "node/store/restore.h"

#include <stdio.h>
#include <string.h>

#define GRANTS "|ACL|DEFAULT ACL|"
#define STORAGE "|TABLE|TABLE ATTACH|DEFAULT|SEQUENCE|SEQUENCE OWNED BY|INDEX|INDEX ATTACH|CONSTRAINT|"

static bool is_kind(const struct gs_pg_entry *entry, const char *kinds) {
    char word[GS_PG_NAME_MAX];
    (void)snprintf(word, sizeof word, "|%s|", entry->kind);
    return strstr(kinds, word) != NULL;
}

/* Whether one of the node's scripts has "KIND name", followed by a space or a parenthesis. Unless `part` is NULL, the
 * rest of that statement must contain it. */
static bool is_in_scripts(const char *kind, const char *name, const char *part) {
    char phrase[2 * GS_PG_NAME_MAX];
    (void)snprintf(phrase, sizeof phrase, "%s %.*s", kind, (int)strcspn(name, "("), name);
    const size_t migrations = gs_postgresql_migration_count;
    for (size_t i = 0; i < migrations + gs_compact_migration_count; i++) {
        const char *sql = i < migrations ? gs_postgresql_migrations[i].sql : gs_compact_migrations[i - migrations].sql;
        for (const char *at = strstr(sql, phrase); at != NULL; at = strstr(at + 1, phrase)) {
            const char *found = part != NULL ? strstr(at, part) : at, *end = strstr(at, ";\n");
            if ((at[strlen(phrase)] == ' ' || at[strlen(phrase)] == '(') && found != NULL &&
                (end == NULL || found < end)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_own(const struct gs_pg_entry *entry) {
    const char *trigger = is_kind(entry, "|TRIGGER|") ? strchr(entry->name, ' ') : NULL;
    return is_kind(entry, "|TABLE|VIEW|FUNCTION|TYPE|TRIGGER|") &&
           is_in_scripts(entry->kind, trigger != NULL ? trigger + 1 : entry->name, NULL);
}

/* The other entries describe the session, the database, and the schema itself, which exists. */
static bool is_content(const struct gs_pg_entry *entry) {
    return strcmp(entry->schema, "global_state") == 0 || strcmp(entry->name, "SCHEMA global_state") == 0;
}

/* The server has rejected a statement because an object is missing or forbidden, or a function has failed. */
static bool lacks_object(const struct gs_pg_link *link) {
    const char class[] = {'|', link->sqlstate[0], link->sqlstate[1], '|', '\0'};
    return strstr("|42|3F|22|2F|38|39|P0|", class) != NULL && strcmp(link->sqlstate, "42601") != 0; /* bad syntax */
}

/* Runs the SQL in `text` in one transaction, and frees it. */
static int run_text(struct gs_pg_link *link, struct gs_buffer *text) {
    gs_buffer_byte(text, '\0');
    const int error = text->failed != 0 ? text->failed : gs_pg_link_command(link, (const char *)text->bytes);
    gs_buffer_close(text);
    return error;
}

/* The session has the settings of pg_restore. The removal of the mark makes its commits durable. */
static int open_link(const struct gs_pg_load *load, const char *url, struct gs_pg_link *link) {
    struct gs_buffer sql = {0};
    const int error = gs_pg_link_open(link, url, GS_PG_LOADER);
    if (error != 0) {
        return error;
    }
    link->wait_ms = -1; /* tables of any size */
    gs_buffer_text(&sql,
                   "SET check_function_bodies = off; SET xmloption = content; SET row_security = off; "
                   "SET synchronous_commit = off; SELECT set_config(name, '0', false) FROM pg_settings WHERE name "
                   "~ '^(statement|lock|transaction|idle_session|idle_in_transaction_session)_timeout$';");
    for (uint32_t i = 0; i < load->archive.count; i++) {
        const struct gs_pg_entry *entry = &load->archive.entries[i];
        gs_buffer_text(&sql, is_kind(entry, "|ENCODING|STDSTRINGS|SEARCHPATH|") ? entry->sql : "");
    }
    return run_text(link, &sql);
}

static int close_link(struct gs_pg_link *link, int error, struct gs_problem *problem) {
    gs_pg_link_close(link);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "%s",
                                       error == GS_ENOMEM ? gs_error_message(error) : link->trouble);
}

/* Runs `sql` with the entry's tablespace and access method, or else with the defaults. */
static int run_placed(struct gs_pg_load *load, struct gs_pg_link *link, const struct gs_pg_entry *entry,
                      const char *sql) {
    struct gs_buffer text = {0};
    char cause[GS_PG_TROUBLE_MAX];
    const char *method = entry->access_method[0] != '\0' ? entry->access_method : "heap";
    char *tablespace = PQescapeLiteral(link->conn, entry->tablespace, strlen(entry->tablespace));
    char *quoted = PQescapeLiteral(link->conn, method, strlen(method));
    text.failed = tablespace == NULL || quoted == NULL ? GS_ENOMEM : 0;
    if (text.failed == 0) {
        gs_buffer_printf(&text, "SET LOCAL default_tablespace = %s; SET LOCAL default_table_access_method = %s; %s",
                         tablespace, quoted, sql);
    }
    PQfreemem(tablespace);
    PQfreemem(quoted);
    int error = run_text(link, &text);
    if (error == GS_EIO && lacks_object(link) && (entry->tablespace[0] != '\0' || strcmp(method, "heap") != 0)) {
        memcpy(cause, link->trouble, sizeof cause);
        error = gs_pg_link_command(link, sql);
        if (error == 0) {
            gs_restore_warn(&load->warnings, sql, "%s %s has the default tablespace and access method: %s", entry->kind,
                            entry->name, cause);
        }
    }
    return error;
}

/* The first place where one of two words begins outside of quotes and parentheses, or else the end of the list. */
static const char *find_outside(const char *at, const char *word, const char *other) {
    char quote = '\0';
    for (int depth = 0; *at != '\0'; at++) {
        if (quote != '\0' || *at == '\'' || *at == '"') {
            quote = quote == '\0' ? *at : quote == *at ? '\0' : quote;
        } else if (depth == 0 &&
                   (*at == ')' || strncmp(at, word, strlen(word)) == 0 || strncmp(at, other, strlen(other)) == 0)) {
            break;
        } else {
            depth += (*at == '(' || *at == '[') - (*at == ')' || *at == ']');
        }
    }
    return at;
}

/* Appends the column or constraint from `at` to `end` to the unfinished CREATE TABLE in `sql`. If the server rejects
 * it, a column loses its default or expression and NOT NULL, and then its type. It keeps its stored values. */
static int add_element(struct gs_pg_load *load, struct gs_pg_link *link, const struct gs_pg_entry *table,
                       const char *at, const char *end, struct gs_buffer *sql) {
    static const char collation[] = " COLLATE pg_catalog.\"C\"";
    const size_t before = sql->length;
    const char *value = find_outside(at, " DEFAULT ", " GENERATED "), *collated = strstr(at, collation);
    const char *const ends[] = {end, value < end ? value : end, find_outside(at, " ", ",")};
    const char *const suffixes[] = {"", collated != NULL && collated < end && value < end ? collation : "", " text"};
    const size_t forms = strncmp(at, "CONSTRAINT ", strlen("CONSTRAINT ")) == 0 ? 1 : 3;
    char cause[GS_PG_TROUBLE_MAX] = "";
    int error = sql->failed != 0 ? sql->failed : GS_EIO;
    for (size_t i = 0; error == GS_EIO && i < forms; i++) {
        struct gs_buffer probe = {0};
        gs_buffer_printf(sql, "%s%.*s%s", sql->bytes[before - 1] == '(' ? "" : ", ", (int)(ends[i] - at), at,
                         suffixes[i]);
        gs_buffer_printf(&probe, "BEGIN; %.*s)", (int)sql->length, (const char *)sql->bytes);
        error = run_text(link, &probe);
        if (error == GS_EIO && i == 0) {
            memcpy(cause, link->trouble, sizeof cause);
        }
        sql->length = error == 0 ? sql->length : before;
        error = gs_pg_link_command(link, "ROLLBACK") != 0 ? GS_ESTORE : error;
    }
    if (cause[0] != '\0') {
        struct gs_buffer fix = {0};
        const int kept = (int)(sql->length - before);
        gs_buffer_printf(&fix, "ALTER TABLE global_state.\"%s\" ADD %.*s;%c", table->name, (int)(end - at), at, '\0');
        gs_restore_warn(&load->warnings, fix.failed == 0 ? (const char *)fix.bytes : "",
                        "a part of TABLE %s was not restored%s%.*s: %s", table->name, kept > 0 ? "; it is only" : "",
                        kept > 0 ? kept - 1 : 0, (const char *)sql->bytes + before + (kept > 0), cause);
        gs_buffer_close(&fix);
    }
    return error == GS_EIO ? 0 : error;
}

/* Creates a table without the parts that the server rejects. */
static int run_reduced(struct gs_pg_load *load, struct gs_pg_link *link, const struct gs_pg_entry *table) {
    struct gs_buffer sql = {0};
    const char *at = find_outside(table->sql, "(", "(");
    int error = *at == '(' ? 0 : GS_EIO;
    gs_buffer_append(&sql, table->sql, (size_t)(at - table->sql) + 1);
    while (error == 0 && (*at == '(' || *at == ',')) {
        const char *start = at + 1 + strspn(at + 1, " \n");
        at = find_outside(start, ",", "\n)");
        error = add_element(load, link, table, start, at, &sql);
    }
    gs_buffer_append(&sql, at, strlen(at) + 1);
    error = error != 0 ? error : sql.failed;
    error = error != 0 ? error : run_placed(load, link, table, (const char *)sql.bytes);
    gs_buffer_close(&sql);
    return error;
}

/* Creates what precedes or follows the rows, except the additions that can wait. */
static int run_early(struct gs_pg_load *load, struct gs_pg_link *link, bool follows_data, bool *ret_has_code) {
    for (uint32_t i = 0; i < load->archive.count; i++) {
        struct gs_pg_entry *entry = &load->archive.entries[i];
        const bool own = is_own(entry), is_code = !own && !is_kind(entry, STORAGE);
        if (entry->follows_data != follows_data || !is_content(entry) ||
            (is_code && (follows_data || load->is_bare || is_kind(entry, "|VIEW|MATERIALIZED VIEW|")))) {
            continue;
        }
        int error = run_placed(load, link, entry, entry->sql);
        if (error == GS_EIO && lacks_object(link) && is_kind(entry, "|TABLE|")) {
            error = run_reduced(load, link, entry);
        }
        if (error != 0 && (error != GS_EIO || own || !(is_code || lacks_object(link)))) {
            return error;
        }
        entry->is_restored = error == 0;
        *ret_has_code |= is_code;
    }
    return 0;
}

/* Lets pg_restore load the rows of the existing tables and sequences, or everything if the entries are unknown. */
static int load_rows(struct gs_pg_load *load, const char *url, const char *path, char *program,
                     struct gs_problem *problem) {
    /* pg_restore connects only with --dbname. It takes the other parameters from the environment. With --schema, it
     * does not create the schema itself. */
    char database[] = "--dbname=postgresql://?application_name=" GS_PG_LOADER;
    char *const first[] = {program,           "--single-transaction", "--exit-on-error",       "--no-owner",
                           "--no-privileges", "--no-password",        "--schema=global_state", database};
    struct gs_buffer arguments = {0};
    gs_buffer_append(&arguments, first, sizeof first);
    gs_buffer_append(&arguments, &(const char *){"--data-only"}, load->archive.count > 0 ? sizeof(char *) : 0);
    for (uint32_t i = 0; i < load->archive.count; i++) {
        const struct gs_pg_entry *entry = &load->archive.entries[i];
        if (entry->is_restored && is_kind(entry, "|TABLE|SEQUENCE|")) {
            gs_buffer_append(&arguments, (const char *[]){"--table", entry->name}, 2 * sizeof(char *));
        }
    }
    gs_buffer_append(&arguments, (const char *[]){"--", path, NULL}, 3 * sizeof(char *));
    const int error = arguments.failed != 0 ? gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory")
                                            : gs_pg_program_run(url, (char **)(void *)arguments.bytes, problem);
    gs_buffer_close(&arguments);
    return error;
}

/* Adds the warnings that do not depend on the destination. Returns false for a dump of 0.7 or earlier. */
static bool warn_of_dump(const struct gs_pg_archive *archive, const char *path, bool with_needs,
                         struct gs_buffer *warnings) {
    for (uint32_t i = 0; i < archive->count; i++) {
        const struct gs_pg_entry *entry = &archive->entries[i];
        if (is_content(entry) && is_kind(entry, GRANTS)) {
            gs_restore_warn(warnings, entry->sql, "a restore drops the grants on %s", entry->name);
        } else if (is_kind(entry, "|FUNCTION|") && !is_own(entry)) {
            gs_restore_warn(warnings, "",
                            "the body of FUNCTION %s may need objects outside the backup; without them, a trigger, "
                            "default, constraint or index that calls it makes the node's writes fail",
                            entry->name);
        }
    }
    const bool has_record = gs_pg_dump_read_warnings(path, with_needs, warnings);
    if (!has_record) {
        gs_restore_warn(warnings, "",
                        "a restore drops all grants and publications, and this backup is too old to list them");
    }
    return has_record;
}

int gs_pg_load_begin(struct gs_pg_load *load, const char *url, const char *path, struct gs_problem *problem) {
    struct gs_pg_link link = {0};
    char program[PATH_MAX];
    bool has_code = false;
    int error = gs_pg_archive_read(path, &load->archive, problem);
    if (error != 0) {
        return error;
    }
    error = open_link(load, url, &link);
    if (error == 0 &&
        gs_pg_dump_find_reader(&load->archive, PQserverVersion(link.conn) / 10000, program, problem) != 0) {
        gs_pg_link_close(&link);
        return GS_EINVAL;
    }
    error = close_link(&link, error != 0 ? error : run_early(load, &link, false, &has_code), problem);
    if (error == 0) {
        error = load_rows(load, url, path, program, problem);
        load->could_be_bare = error == GS_ESTORE && has_code;
    }
    if (error == 0) {
        error = open_link(load, url, &link);
        error = close_link(&link, error != 0 ? error : run_early(load, &link, true, &has_code), problem);
    }
    (void)warn_of_dump(&load->archive, path, false, &load->warnings);
    return error;
}

/* Whether a part of a table has not been restored. */
static bool has_failed(const struct gs_pg_load *load, const char *kinds, const char *table) {
    for (uint32_t i = 0; i < load->archive.count; i++) {
        const struct gs_pg_entry *entry = &load->archive.entries[i];
        if (!entry->is_restored && is_kind(entry, kinds) && strncmp(entry->name, table, strlen(table)) == 0 &&
            entry->name[strlen(table)] == ' ') {
            return true;
        }
    }
    return false;
}

/* A trigger that has failed may have filled a studio's column in one of the node's tables. The plain layout has created
 * event_rows under the name event_store. */
static int allow_nulls(struct gs_pg_load *load, struct gs_pg_link *link) {
    PGresult *columns = NULL;
    int error = gs_pg_link_query(
        link,
        "SELECT c.relname, replace(root.relname, 'event_rows', 'event_store'), format(' %s ', attname), "
        "format('ALTER TABLE %s ALTER %I DROP NOT NULL', attrelid::regclass, attname), "
        "format('ALTER TABLE %s ALTER %I SET NOT NULL;', attrelid::regclass, attname) FROM pg_class c JOIN pg_class "
        "root ON root.oid = coalesce(pg_partition_root(c.oid), c.oid) JOIN pg_attribute ON attrelid = root.oid WHERE "
        "c.relnamespace = 'global_state'::regnamespace AND attnum > 0 AND attnotnull AND NOT atthasdef AND "
        "attidentity = ''",
        &columns);
    for (int row = 0; error == 0 && row < PQntuples(columns); row++) {
        const char *name = PQgetvalue(columns, row, 0), *root = PQgetvalue(columns, row, 1);
        const char *column = PQgetvalue(columns, row, 2);
        if (has_failed(load, "|TRIGGER|", name) && is_in_scripts("TABLE", root, NULL) &&
            !is_in_scripts("TABLE", root, column)) {
            error = gs_pg_link_command(link, PQgetvalue(columns, row, 3));
            gs_restore_warn(&load->warnings, error == 0 ? PQgetvalue(columns, row, 4) : "",
                            "a missing trigger may have filled the column%sof %s, which %s", column, name,
                            error == 0 ? "now allows NULL" : "can make the node's writes fail");
            error = error == GS_EIO ? 0 : error;
        }
    }
    PQclear(columns);
    return error;
}

/* Forced row security applies to the owner too. It ends on the node's tables if a policy of the table has failed, or if
 * none admits the node's role. It stays in effect for other roles. */
static int admit_node(struct gs_pg_load *load, struct gs_pg_link *link) {
    PGresult *tables = NULL;
    int error = gs_pg_link_query(
        link,
        "SELECT c.relname, root.relname, format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', c.oid::regclass), "
        "format('ALTER TABLE %s FORCE ROW LEVEL SECURITY;', c.oid::regclass), EXISTS (SELECT FROM pg_policy, "
        "unnest(polroles) AS r WHERE polrelid = c.oid AND polpermissive AND polcmd <> 'r' AND CASE r WHEN 0 THEN true "
        "ELSE pg_has_role(r, 'USAGE') END) FROM pg_class c JOIN pg_class root ON root.oid = "
        "coalesce(pg_partition_root(c.oid), c.oid) WHERE c.relnamespace = 'global_state'::regnamespace AND "
        "c.relforcerowsecurity AND row_security_active(c.oid)",
        &tables);
    for (int row = 0; error == 0 && row < PQntuples(tables); row++) {
        const char *name = PQgetvalue(tables, row, 0), *root = PQgetvalue(tables, row, 1);
        const bool is_admitted = PQgetvalue(tables, row, 4)[0] == 't' && !has_failed(load, "|POLICY|", name);
        if (!is_admitted && is_in_scripts("TABLE", root, NULL)) {
            error = gs_pg_link_command(link, PQgetvalue(tables, row, 2));
            gs_restore_warn(&load->warnings, PQgetvalue(tables, row, 3),
                            "row security no longer applies to the owner of %s, because it could lock the node out",
                            name);
        }
    }
    PQclear(tables);
    return error;
}

int gs_pg_load_additions(struct gs_pg_load *load, const char *url, struct gs_problem *problem) {
    struct gs_pg_link link = {0};
    int error = open_link(load, url, &link);
    for (uint32_t i = 0; error == 0 && i < load->archive.count; i++) {
        struct gs_pg_entry *entry = &load->archive.entries[i];
        if (entry->is_restored || !is_content(entry) || is_kind(entry, GRANTS)) {
            continue;
        }
        error = run_placed(load, &link, entry, entry->sql);
        entry->is_restored = error == 0;
        if (error == GS_EIO) {
            gs_restore_warn(&load->warnings, entry->sql, "%s %s was not restored: %s", entry->kind, entry->name,
                            link.trouble);
            error = 0;
        } else if (error == 0 && is_kind(entry, "|TABLE|")) {
            gs_restore_warn(&load->warnings, "", "TABLE %s was restored without its rows", entry->name);
        }
    }
    error = error != 0 ? error : allow_nulls(load, &link);
    error = error != 0 ? error : admit_node(load, &link);
    return close_link(&link, error != 0 ? error : load->warnings.failed, problem);
}

void gs_pg_load_close(struct gs_pg_load *load) {
    gs_pg_archive_close(&load->archive);
    gs_buffer_close(&load->warnings);
}

int gs_pg_load_predict(const char *path, struct gs_buffer *warnings, struct gs_problem *problem) {
    struct gs_pg_archive archive = {0};
    const int error = gs_pg_archive_read(path, &archive, problem);
    const bool has_record = error != 0 || warn_of_dump(&archive, path, true, warnings);
    for (uint32_t i = 0; error == 0 && i < archive.count; i++) {
        const struct gs_pg_entry *entry = &archive.entries[i];
        if (is_content(entry) && entry->tablespace[0] != '\0') {
            gs_restore_warn(warnings, "", "%s %s depends on tablespace %s, which is not in the backup", entry->kind,
                            entry->name, entry->tablespace);
        } else if (!has_record && is_content(entry) && !is_kind(entry, "|FUNCTION|COMMENT|ROW SECURITY|") &&
                   (strstr(entry->sql, "public.") != NULL || (!is_own(entry) && !is_kind(entry, STORAGE)))) {
            gs_restore_warn(warnings, entry->sql, "%s %s may depend on objects outside the backup", entry->kind,
                            entry->name);
        }
    }
    gs_pg_archive_close(&archive);
    return error;
}
