#include "node/cli/backend/schema_apply.h"

#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/backend/schema_lint.h"
#include "node/cli/backend/schema_location.h"
#include "node/cli/backend/schema_revision.h"
#include "node/cli/backend/schema_shards.h"
#include "node/cli/backend/schema_table.h"
#include "node/cli/backend/schema_table_types.h"
#include "node/cli/backend/schema_text.h"
#include "node/cli/backend/schema_timers.h"
#include "node/cli/command_line.h"
#include "node/cli/show.h"
#include "node/model/action.h"

#include <globalstate/delta.h>

#include <glob.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* What one shard switches to. */
struct target {
    struct gs_deployment deployment;
    struct gs_schema_folder removed;
    struct gs_schema_folder past; /* for a rollback */
    struct gs_buffer history;     /* the same */
};

/* Converts the result of a gs_schema_client function to an exit status. */
static int status_of(const struct gs_schema_session *session, bool is_ok) {
    return is_ok ? 0 : gs_cli_fail("schema", "%s", session->client.error);
}

static bool next_shard(struct gs_schema_session *session) {
    const bool has_next = gs_shards_next(&session->shards);
    gs_http_client_name_shard(session->client.http, session->shards.current);
    return has_next;
}

static void print_contradictions(struct gs_schema_session *session) {
    const struct gs_slice result = gs_contents_of(&session->client.response);
    const bool is_complete = gs_map_get(result, "complete").length == 0 || gs_show_flag(result, "complete");
    if (gs_show_number(result, "contradicting") > 0 || !is_complete) {
        gs_print("  %" PRIu64 " of %" PRIu64 " aggregates contradict this schema%s\n",
                 gs_show_number(result, "contradicting"), gs_show_number(result, "checked"),
                 is_complete ? "" : "; the time limit ended the scan");
    }
    for (struct gs_items items = gs_items_of(gs_map_get(result, "contradictions")); gs_items_next(&items);) {
        for (struct gs_items each = gs_items_of(gs_map_get(items.value, "violations")); gs_items_next(&each);) {
            gs_print("    ");
            gs_show_print_text(items.value, "aggregateId", " ");
            gs_show_print_text(each.value, "path", ": ");
            gs_show_print_text(each.value, "detail", "\n");
        }
    }
    for (struct gs_items warnings = gs_items_of(gs_map_get(result, "warnings")); gs_items_next(&warnings);) {
        session->warning_count++;
        gs_print("  warning: ");
        gs_show_print_text(warnings.value, "detail", "\n");
    }
}

/* Names the rule of the first contradiction. A rollback has no files, so it names the type. */
static void warn_of_contradictions(struct gs_schema_session *session, const struct gs_schema_file *file) {
    const struct gs_slice result = gs_contents_of(&session->client.response);
    const char *directory = session->client.directory;
    char path[PATH_MAX];
    if (!session->is_strict || session->accepts_contradictions || gs_show_number(result, "contradicting") == 0) {
        return;
    }
    struct gs_items items = gs_items_of(gs_map_get(result, "contradictions"));
    struct gs_items violations = gs_items_of(gs_items_next(&items) ? gs_map_get(items.value, "violations") : result);
    const struct gs_slice first = gs_items_next(&violations) ? violations.value : result;
    const struct gs_slice field = gs_map_text(first, "path");
    struct gs_buffer pointer = {0};
    const bool is_undeclared = gs_slice_is(gs_map_text(first, "rule"), "closed");
    gs_buffer_text(&pointer, is_undeclared ? "/closed" : "/fields");
    gs_path_write(&(struct gs_path){.depth = is_undeclared ? 0 : 1, .names = &field}, &pointer);
    if (directory != NULL &&
        gs_schema_folder_path(directory, file->kind, gs_characters_of(file->name), ".json", path, NULL) == 0) {
        gs_print("  warning: %s:%lu: ", path, gs_schema_locate_member(path, gs_contents_of(&pointer)));
    } else {
        gs_print("  warning: ");
    }
    gs_print("stored data contradicts the schema of %s; migrate it, or accept that with --contradictions\n",
             file->name);
    session->warning_count++;
    gs_buffer_close(&pointer);
}

/* A dry run counts the actions last, and includes those that the revision removes. */
static bool is_only_full(const struct gs_schema_client *client) {
    return client->answer.status == 422 && strstr(client->error, "there are already") != NULL;
}

/* A stored revision may have an `expiry` or `access` that a new schema may not. Neither affects the contradictions, so
 * a rollback tries its schemas without them. */
static bool try_file(struct gs_schema_client *client, struct gs_schema_file file, bool rolls_back) {
    struct gs_buffer rest = {0};
    if (rolls_back && file.kind == GS_FILE_TYPE) {
        struct gs_items items = gs_items_of(file.definition);
        gs_write_map(&rest, items.left - (gs_map_get(file.definition, "expiry").length > 0) -
                                (gs_map_get(file.definition, "access").length > 0));
        while (gs_items_next(&items)) {
            if (!gs_slice_is(items.name, "expiry") && !gs_slice_is(items.name, "access")) {
                gs_write_str(&rest, items.name.bytes, items.name.length);
                gs_buffer_append(&rest, items.value.bytes, items.value.length);
            }
        }
        file.definition = gs_contents_of(&rest);
    }
    const bool is_ok = gs_schema_client_put(client, &file, true);
    gs_buffer_close(&rest);
    return is_ok;
}

/* Prints what storing a changed file would change. */
static int plan_file(struct gs_schema_session *session, const struct gs_deployment *deployment,
                     const struct gs_schema_file *file, struct gs_buffer *shown) {
    const struct gs_schema_file *old = gs_schema_folder_find(deployment->stored, file);
    struct gs_buffer differences = {0};
    gs_schema_text_compare(old == NULL ? (struct gs_slice){0} : old->definition, file->definition, shown, &differences);
    const int status = status_of(session, try_file(&session->client, *file, deployment->returns_to.length > 0) ||
                                              (deployment->removed->count > 0 && is_only_full(&session->client)));
    if (status == 0) {
        gs_shard_print_label(session->shards.current);
        gs_print("%s%s: %s\n", gs_schema_file_label(file), file->name, old == NULL ? "new" : "changed");
        gs_print_lines(stdout, gs_contents_of(&differences));
        print_contradictions(session);
        warn_of_contradictions(session, file);
    }
    gs_buffer_close(&differences);
    return status;
}

static void print_line(const struct gs_schema_session *session, const char *label, const char *name, const char *what) {
    gs_shard_print_label(session->shards.current);
    gs_print("%s%s: %s\n", label, name, what);
}

/* A rollback always works, so a changed type is only a warning there. So is a failure to read the rows. */
static void plan_table(struct gs_schema_session *session, const struct gs_schema_table *old,
                       const struct gs_schema_table *new) {
    struct gs_schema_folder read = {0}; /* the old table, and in a rollback the new one */
    struct gs_buffer rows = {0};
    print_line(session, "table ", new->name, old == NULL ? "new" : "changed");
    if (old != NULL) {
        gs_schema_folder_add_table(&read, gs_characters_of(old->name), old->parts);
    }
    if (old != NULL && new->image.length == 0) {
        gs_schema_folder_add_table(&read, gs_characters_of(new->name), new->parts);
    }
    const bool is_read = old != NULL && gs_revision_read_images(&session->client, &read);
    const struct gs_schema_table *after = read.table_count > 1 ? read.tables + 1 : new;
    if (is_read && gs_schema_table_compare(read.tables->image, after->image, &rows) == 0) {
        gs_print_lines(stdout, gs_contents_of(&rows));
    }
    if (old != NULL && !session->accepts_changed_types &&
        (!is_read ||
         gs_schema_table_check_types(read.tables->image, after,
                                     after == new ? &session->error_count : &session->warning_count) != 0)) {
        session->warning_count++;
        gs_print("warning: table %s: its types cannot be compared with those in force; try again, or accept any change "
                 "with --changed-types\n",
                 new->name);
    }
    gs_buffer_close(&rows);
    gs_schema_folder_close(&read);
}

static void print_removed(const struct gs_schema_session *session, const struct gs_schema_folder *removed,
                          const char *what) {
    for (uint32_t i = 0; i < removed->count; i++) {
        print_line(session, gs_schema_file_label(&removed->files[i]), removed->files[i].name, what);
    }
    for (uint32_t i = 0; i < removed->table_count; i++) {
        print_line(session, "table ", removed->tables[i].name, what);
    }
}

/* A rollback keeps the schemas of types that were added since, because their aggregates stay too. */
static void list_removed(const struct gs_deployment *deployment, struct gs_schema_folder *removed) {
    const struct gs_schema_folder *stored = deployment->stored;
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct gs_schema_file *file = &stored->files[i];
        if (gs_schema_folder_find(deployment->folder, file) == NULL &&
            (file->kind == GS_FILE_ACTION || deployment->returns_to.length == 0)) {
            gs_schema_folder_add(removed, file->kind, gs_characters_of(file->name), (struct gs_slice){0});
        }
    }
    for (uint32_t i = 0; i < stored->table_count; i++) {
        if (gs_schema_folder_find_table(deployment->folder, stored->tables[i].name) == NULL) {
            gs_schema_folder_add_table(removed, gs_characters_of(stored->tables[i].name), (struct gs_slice){0});
        }
    }
}

/* The node applies these limits when it switches to a revision, which a dry run does not request. */
static int check_counts(const struct gs_deployment *deployment) {
    const struct gs_schema_folder *folder = deployment->folder;
    const struct gs_schema_folder *stored = deployment->stored;
    uint32_t actions = 0;
    uint32_t tables = folder->table_count;
    for (uint32_t i = 0; i < folder->count; i++) {
        actions += folder->files[i].kind == GS_FILE_ACTION;
    }
    for (uint32_t i = 0; !deployment->is_exclusive && i < stored->count; i++) {
        actions += stored->files[i].kind == GS_FILE_ACTION && gs_schema_folder_find(folder, &stored->files[i]) == NULL;
    }
    for (uint32_t i = 0; !deployment->is_exclusive && i < stored->table_count; i++) {
        tables += gs_schema_folder_find_table(folder, stored->tables[i].name) == NULL;
    }
    if (stored->has_revisions && tables > GS_REVISION_TABLES_MAX) {
        return gs_cli_fail("schema", "there would be more than %d tables, which is the maximum",
                           GS_REVISION_TABLES_MAX);
    }
    return actions <= GS_ACTIONS_MAX
               ? 0
               : gs_cli_fail("schema", "there would be more than %d actions, which is the maximum", GS_ACTIONS_MAX);
}

static void warn_of_files(struct gs_schema_session *session, const struct gs_schema_folder *folder);

static int check_timers(struct gs_schema_session *session, const struct gs_deployment *deployment) {
    struct gs_schema_folder report = {0};
    const int status = status_of(session, gs_schema_timers_check(&session->client, deployment, &report));
    warn_of_files(session, &report);
    if (report.errors.count > 0) {
        gs_print_to(stderr, "note: keep the definition until these timers have run, cancel them, or pass --force\n");
    }
    gs_schema_folder_close(&report);
    return status;
}

/* With --prune, a file that is not read, such as hero.json.txt, would cost its definition. */
static void check_misplaced(struct gs_schema_session *session, const struct gs_schema_folder *folder, const char *label,
                            const char *name) {
    for (uint32_t i = 0; i < folder->misplaced.count; i++) {
        const char *path = folder->misplaced.texts[i];
        const char *file = strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path;
        if (strncasecmp(file, name, strlen(name)) == 0 && file[strlen(name)] == '.') {
            gs_print_to(stderr,
                        "error: --prune would remove %s%s, because %s is not read; rename or delete that file\n", label,
                        name, path);
            session->error_count++;
        }
    }
}

/* Code outside the directory may read a stored table, which must not silently stay behind its file. */
static void check_undecided(struct gs_schema_session *session, const struct gs_schema_folder *folder,
                            const struct gs_schema_folder *stored) {
    for (uint32_t i = 0; i < folder->undecided.count; i++) {
        const char *name = folder->undecided.texts[i];
        if (gs_schema_folder_find_table(stored, name) != NULL) {
            gs_print_to(stderr,
                        "error: the table %s is stored, but no code of the directory names it; to update it, add the "
                        "line %s to data/" GS_TABLE_LIST_NAME "; to remove it, add !%s and pass --prune\n",
                        name, name, name);
            session->error_count++;
        }
    }
}

static int plan_shard(struct gs_schema_session *session, struct target *target) {
    struct gs_deployment *deployment = &target->deployment;
    const struct gs_schema_folder *folder = deployment->folder;
    struct gs_schema_folder *stored = &session->lists[session->shards.current.index];
    struct gs_buffer shown = {0};
    GS_ASSERT(folder != NULL);
    gs_schema_folder_close(stored);
    deployment->stored = stored;
    deployment->removed = &target->removed;
    int status = status_of(session, gs_revision_read_history(&session->client, &shown));
    gs_http_client_read_tag(session->client.http, deployment->tag);
    gs_buffer_close(&shown);
    status = status != 0
                 ? status
                 : status_of(session, gs_revision_read_stored(&session->client, stored, &session->lacks_actions));
    gs_revision_check_size(folder, stored);
    if (status == 0 && !stored->has_revisions && folder->table_count > 0) {
        status = status_of(session, gs_revision_check_tables(&session->client, folder));
    }
    check_undecided(session, folder, stored);
    status = status == 0 && session->is_dry_run ? check_counts(deployment) : status;
    if (status == 0 && deployment->is_exclusive) {
        list_removed(deployment, &target->removed);
    }
    for (uint32_t i = 0; i < folder->count && status == 0; i++) {
        status = gs_revision_file_differs(stored, &folder->files[i])
                     ? plan_file(session, deployment, &folder->files[i], &shown)
                     : 0;
    }
    gs_buffer_close(&shown);
    for (uint32_t i = 0; i < folder->table_count && status == 0 && stored->has_revisions; i++) {
        if (gs_revision_table_differs(stored, &folder->tables[i])) {
            plan_table(session, gs_schema_folder_find_table(stored, folder->tables[i].name), &folder->tables[i]);
        }
    }
    if (status == 0) {
        print_removed(session, &target->removed, "to remove");
        for (uint32_t i = 0; i < target->removed.count; i++) {
            check_misplaced(session, folder, gs_schema_file_label(&target->removed.files[i]),
                            target->removed.files[i].name);
        }
        for (uint32_t i = 0; i < target->removed.table_count; i++) {
            check_misplaced(session, folder, "table ", target->removed.tables[i].name);
        }
        status = check_timers(session, deployment);
    }
    return status;
}

void gs_schema_read_lists(struct gs_schema_session *session) {
    while (next_shard(session)) {
        struct gs_schema_folder *list = &session->lists[session->shards.current.index];
        gs_schema_folder_close(list);
        gs_shards_record(&session->shards,
                         status_of(session, gs_revision_read_stored(&session->client, list, &session->lacks_actions)));
    }
}

/* Like a compiler's diagnostics, the traps go to standard error. */
static void warn_of_files(struct gs_schema_session *session, const struct gs_schema_folder *folder) {
    for (uint32_t i = 0; i < folder->warnings.count; i++) {
        gs_print("warning: %s\n", folder->warnings.texts[i]);
    }
    (void)fflush(stdout);
    for (uint32_t i = 0; i < folder->ignored.count; i++) {
        gs_print_to(stderr, "note: %s is ignored\n", folder->ignored.texts[i]);
    }
    for (uint32_t i = 0; i < folder->notes.count; i++) {
        gs_print_to(stderr, "note: %s\n", folder->notes.texts[i]);
    }
    for (uint32_t i = 0; i < folder->traps.count; i++) {
        gs_print_to(stderr, "warning: %s\n", folder->traps.texts[i]);
    }
    for (uint32_t i = 0; i < folder->errors.count; i++) {
        gs_print_to(stderr, "error: %s\n", folder->errors.texts[i]);
    }
    session->warning_count += folder->warnings.count + folder->traps.count;
    session->error_count += folder->errors.count;
}

/* An action whose file was removed stays callable, which is easy to overlook. */
static void warn_of_leftovers(struct gs_schema_session *session, const struct gs_schema_folder *folder) {
    const struct gs_schema_folder *stored = &session->lists[session->shards.first];
    const bool has_actions = folder->count > 0 && folder->files[folder->count - 1].kind == GS_FILE_ACTION;
    for (uint32_t i = 0; has_actions && !session->prunes && i < stored->count; i++) {
        const struct gs_schema_file *file = &stored->files[i];
        if (file->kind == GS_FILE_ACTION && gs_schema_folder_find(folder, file) == NULL) {
            session->warning_count++;
            gs_print("warning: the action %s has no file; DELETE /actions/%s removes it\n", file->name, file->name);
        }
    }
}

static int store_shard(struct gs_schema_session *session, const struct gs_deployment *deployment) {
    GS_ASSERT(deployment->folder != NULL && deployment->removed != NULL);
    const struct gs_schema_folder *folder = deployment->folder;
    const uint32_t removed = deployment->removed->count + deployment->removed->table_count;
    char id[GS_REVISION_ID_SIZE] = "";
    uint32_t count = 0;
    if (!session->is_dry_run && !gs_revision_deploy(&session->client, deployment, id)) {
        return status_of(session, false);
    }
    const uint32_t total =
        folder->count +
        ((session->is_dry_run ? deployment->stored->has_revisions : id[0] != '\0') ? folder->table_count : 0);
    for (uint32_t i = 0; i < total; i++) {
        const struct gs_schema_file *file = i < folder->count ? &folder->files[i] : NULL;
        const struct gs_schema_table *table = file == NULL ? &folder->tables[i - folder->count] : NULL;
        const bool differs = file != NULL ? gs_revision_file_differs(deployment->stored, file)
                                          : gs_revision_table_differs(deployment->stored, table);
        count += differs ? 1 : 0;
        if (differs && !session->is_dry_run) {
            print_line(session, file != NULL ? gs_schema_file_label(file) : "table ",
                       file != NULL ? file->name : table->name, "applied");
        }
    }
    if (!session->is_dry_run) {
        print_removed(session, deployment->removed, "removed");
    }
    if (id[0] != '\0' && (count + removed > 0 || deployment->returns_to.length > 0)) {
        print_line(session, "revision ", id, "in force");
    } else if (id[0] == '\0' && !session->is_dry_run && count + removed > 1) {
        gs_print_to(stderr,
                    "note: the files were stored one by one, because a revision requires " GS_REVISION_NEEDS "\n");
    }
    gs_shard_print_label(session->shards.current);
    gs_print("%u %s, %u unchanged", (unsigned)count, session->is_dry_run ? "to apply (dry run)" : "applied",
             (unsigned)(total - count));
    if (removed > 0) {
        gs_print(", %u %s", (unsigned)removed, session->is_dry_run ? "to remove" : "removed");
    }
    gs_print("\n");
    return 0;
}

/* Prints the diagnostics of a folder, or of nothing for a rollback. Fails if they prevent the deployment. */
static int warn(struct gs_schema_session *session, const struct gs_schema_folder *folder) {
    if (folder != NULL) {
        warn_of_files(session, folder);
        warn_of_leftovers(session, folder);
    }
    if (session->error_count > 0) {
        return gs_cli_fail("schema", "nothing was stored, because of %u error%s", (unsigned)session->error_count,
                           session->error_count == 1 ? "" : "s");
    }
    return session->is_strict && session->warning_count > 0
               ? gs_cli_fail("schema", "nothing was stored, because --strict allows no warnings")
               : 0;
}

static int fail_unchanged(const struct gs_shards *shards) {
    char list[GS_SHARDS_LIST_SIZE];
    return !gs_shards_are_several(shards)
               ? 1
               : gs_cli_fail("schema", "no shard was changed, because the validation failed on %s",
                             gs_shards_list(shards->failed, list));
}

/* `folder` is NULL for a rollback. */
static int deploy(struct gs_schema_session *session, struct gs_schema_folder *folder, struct target *targets) {
    struct gs_shards *shards = &session->shards;
    while (next_shard(session)) {
        gs_shards_record(shards, plan_shard(session, &targets[shards->current.index]));
    }
    if (folder != NULL && gs_schema_lint(session->client.directory,
                                         session->prunes ? NULL : &session->lists[shards->first], folder) != 0) {
        return gs_cli_fail("schema", "out of memory");
    }
    const bool may_stop =
        session->is_strict || session->error_count > 0 || (folder != NULL && folder->errors.count > 0);
    int status = may_stop ? warn(session, folder) : 0;
    status = shards->failed != 0 ? fail_unchanged(shards) : status;
    while (status == 0 && next_shard(session)) {
        gs_shards_record(shards, store_shard(session, &targets[shards->current.index].deployment));
    }
    status = status != 0 ? status
                         : gs_shards_finish(shards, folder != NULL ? GS_SHARDS_REPEAT
                                                                   : "name the revision, and run the command again");
    if (!may_stop) { /* advice is easier to see at the end */
        (void)warn(session, folder);
    }
    if (status == 0 && gs_shards_are_several(shards)) { /* what has no file only causes warnings */
        gs_schema_read_lists(session);
        (void)(shards->failed == 0 ? gs_schema_shards_report(shards, session->lists) : 0);
    }
    return status;
}

static void close_targets(struct target *targets) {
    for (struct target *target = targets; target < targets + GS_SHARDS_MAX; target++) {
        gs_schema_folder_close(&target->removed);
        gs_schema_folder_close(&target->past);
        gs_buffer_close(&target->history);
    }
}

static void suggest_subdirectory(const char *directory) {
    char pattern[PATH_MAX];
    glob_t found = {0};
    (void)snprintf(pattern, sizeof pattern, "%s/*/actions", directory);
    if (glob(pattern, 0, NULL, &found) == 0) {
        gs_print_to(stderr, "note: did you mean `schema apply %s`?\n", dirname(found.gl_pathv[0]));
    }
    globfree(&found);
}

static int read_folder(struct gs_schema_session *session, struct gs_schema_folder *folder) {
    struct gs_problem problem = {0};
    folder->encoding = session->encoding;
    if (gs_schema_folder_read(session->client.directory, folder, &problem) == 0) {
        return 0;
    }
    warn_of_files(session, folder);
    return gs_cli_fail("schema", "%s", problem.detail);
}

int gs_schema_apply(struct gs_schema_session *session) {
    const char *directory = session->client.directory;
    struct gs_schema_folder folder = {0};
    struct target targets[GS_SHARDS_MAX] = {0};
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        targets[i].deployment =
            (struct gs_deployment){.folder = &folder, .is_exclusive = session->prunes, .records_baseline = true};
    }
    int status = read_folder(session, &folder);
    if (status == 0 && folder.count + folder.table_count == 0) {
        gs_print("%s has no TYPE.json files, such as player.json, and no actions\n", directory);
        status = warn(session, &folder);
        status = status != 0 || !session->prunes ? status : gs_cli_fail("schema", "--prune refuses an empty directory");
        suggest_subdirectory(directory);
    } else if (status == 0) {
        status = gs_shards_select_all(&session->shards);
        status = status != 0 ? status : deploy(session, &folder, targets);
    }
    close_targets(targets);
    gs_schema_folder_close(&folder);
    return status;
}

static int read_history(struct gs_schema_session *session, struct gs_buffer *history) {
    return status_of(session, gs_revision_read_history(&session->client, history) && history->length > 0);
}

static struct gs_slice current_id(const struct target *target) {
    return gs_map_text(gs_revision_current(gs_contents_of(&target->history)), "revision");
}

static struct gs_slice target_id(const struct target *target) {
    return gs_map_text(target->deployment.returns_to, "revision");
}

/* Names the shards in which `id_of` is not as in the first one, and returns whether there are any. */
static bool report_shards(const struct gs_shards *shards, const struct target *targets,
                          struct gs_slice (*id_of)(const struct target *), const char *which) {
    char list[GS_SHARDS_LIST_SIZE];
    uint64_t differing = 0;
    for (uint32_t i = shards->first; i < shards->end; i++) {
        differing |= (uint64_t)(gs_slice_compare(id_of(&targets[i]), id_of(&targets[shards->first])) != 0) << i;
    }
    return differing != 0 && gs_cli_fail("schema", "the %s revision of %s differs from that of shard %u", which,
                                         gs_shards_list(differing, list), (unsigned)shards->first) != 0;
}

static int find_target(struct gs_schema_session *session, const char *id, struct target *target) {
    const int status = read_history(session, &target->history);
    const struct gs_slice history = gs_contents_of(&target->history);
    const struct gs_slice item =
        id[0] != '\0' ? gs_revision_find(history, "revision", gs_characters_of(id))
                      : gs_revision_find(history, "key", gs_map_text(gs_revision_current(history), "previous"));
    if (status != 0 || item.length == 0) {
        return status != 0 ? status
               : id[0] != '\0'
                   ? gs_cli_fail("schema", "the history has no revision %s; see `schema history`", id)
                   : gs_cli_fail("schema", "no revision is older than the one in force; you can name an id");
    }
    target->deployment = (struct gs_deployment){.folder = &target->past, .is_exclusive = true, .returns_to = item};
    return status_of(session, gs_revision_read_past(&session->client, item, &target->past));
}

int gs_schema_rollback(struct gs_schema_session *session, const char *id) {
    struct gs_shards *shards = &session->shards;
    struct target targets[GS_SHARDS_MAX] = {0};
    int status = gs_shards_select_all(shards);
    while (status == 0 && next_shard(session)) {
        gs_shards_record(shards, find_target(session, id, &targets[shards->current.index]));
    }
    status = status == 0 && shards->failed != 0 ? fail_unchanged(shards) : status;
    if (status == 0 && id[0] == '\0' &&
        (report_shards(shards, targets, current_id, "current") ||
         report_shards(shards, targets, target_id, "previous"))) {
        status = gs_cli_fail("schema", "no shard was changed; name the revision to return to");
    }
    status = status != 0 ? status : deploy(session, NULL, targets);
    close_targets(targets);
    return status;
}

static void print_history(const struct gs_schema_session *session, struct gs_items items) {
    if (!gs_items_next(&items)) {
        return;
    }
    print_history(session, items); /* the newest comes first */
    gs_shard_print_label(session->shards.current);
    gs_show_print_text(items.value, "revision", "  ");
    gs_show_print_text(items.value, "time", "  ");
    gs_show_print_text(items.value, "kind", "");
    if (gs_map_text(items.value, "author").length > 0) {
        gs_print(" by ");
        gs_show_print_text(items.value, "author", "");
    }
    gs_print("%s\n", gs_slice_is(gs_map_get(items.value, "current"), "\xc3") ? "  (in force)" : "");
}

int gs_schema_history(struct gs_schema_session *session) {
    struct gs_shards *shards = &session->shards;
    struct target targets[GS_SHARDS_MAX] = {0};
    int status = gs_shards_select_all(shards);
    while (status == 0 && next_shard(session)) {
        struct gs_buffer *history = &targets[shards->current.index].history;
        gs_shards_record(shards, read_history(session, history));
        print_history(session, gs_items_of(gs_map_get(gs_contents_of(history), "items")));
    }
    status = status != 0 ? status : gs_shards_finish(shards, GS_SHARDS_REPEAT);
    if (status == 0) {
        (void)report_shards(shards, targets, current_id, "current");
    }
    close_targets(targets);
    return status;
}
