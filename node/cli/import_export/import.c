/* `globalstate import` converts a table to state. It reads the file twice, because a column's type depends on all of
 * its cells. */
#include "node/model/import.h"
#include "gossip/batch.h"
#include "gossip/identity.h"
#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/import_export/import_fields.h"
#include "node/cli/import_export/import_known.h"
#include "node/cli/import_export/import_notations.h"
#include "node/cli/import_export/import_play.h"
#include "node/cli/import_export/import_send.h"
#include "node/cli/import_export/import_show.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/cli/sender.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/sheet/ids.h"
#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"

#include <globalstate/json_response.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WISHES_MAX = 256,
    REPEATS_MAX = 10, /* so many repeated ids are mistakes in single rows */
    EXIT_DIFFERENT = 3,
    ROWS_SHOWN = 5000, /* smaller imports finish too quickly for a progress bar */
    SURVEY_SHOWN_BYTES = 32 * 1024 * 1024
};

/* What an empty cell means for a field that exists. */
enum empty { EMPTY_UNDECIDED, EMPTY_KEEP, EMPTY_UNSET };

struct import {
    const char *path;
    const char *type;
    const char *event_type;
    bool json, dry, again, has_dialect, deletes;
    enum empty empty;
    struct gs_sheet_options options;
    struct gs_import_column_options wishes;

    int file;
    uint64_t size;
    struct gs_sheet sheet;
    struct gs_import_known known;
    struct gs_import_fields fields;
    struct gs_sheet_ids ids;
    struct gs_import_totals totals;
    struct gs_shards shards;
    uint64_t unnamed_line; /* the first row that is unreadable or has no valid id, or 0 */
    uint32_t home;         /* 1 + the index of the column with the home regions, or 0 */
    struct gs_import_failure failure;
    bool has_match;
    struct gs_problem ambiguity; /* the first empty cell for a field that exists */
};

static ptrdiff_t read_file(void *context, uint64_t at, void *out, size_t size) {
    const int *file = context;
    size_t done = 0;
    while (done < size) {
        ssize_t got = pread(*file, (char *)out + done, size - done, (off_t)(at + done));
        if (got < 0 && errno != EINTR) {
            return GS_EIO;
        }
        if (got == 0) {
            break;
        }
        done += got > 0 ? (size_t)got : 0;
    }
    return (ptrdiff_t)done;
}

/* Copies piped input to a temporary file, so that it can be read twice. */
static int spool(int from) {
    char block[64 * 1024];
    FILE *kept = tmpfile();
    if (kept == NULL) {
        return -1;
    }
    int file = dup(fileno(kept));
    (void)fclose(kept);
    ssize_t got = 0;
    while (file >= 0 && (got = read(from, block, sizeof block)) > 0) {
        if (write(file, block, (size_t)got) != got) {
            got = -1;
            break;
        }
    }
    if (got < 0 && file >= 0) {
        close(file);
        file = -1;
    }
    return file;
}

static int open_file(struct import *import) {
    bool is_pipe = strcmp(import->path, "-") == 0;
    int file = is_pipe ? STDIN_FILENO : open(import->path, O_RDONLY | O_CLOEXEC);
    struct stat about;
    if (file < 0 || fstat(file, &about) != 0) {
        return gs_cli_fail("import", "cannot read %s: %s", import->path, strerror(errno));
    }
    if (S_ISDIR(about.st_mode)) {
        close(file);
        return gs_cli_fail("import", "%s is a directory", import->path);
    }
    import->file = S_ISREG(about.st_mode) ? file : spool(file);
    if (import->file < 0 || fstat(import->file, &about) != 0) {
        return gs_cli_fail("import", "cannot copy %s to a temporary file: %s", import->path, strerror(errno));
    }
    import->size = (uint64_t)about.st_size;
    return 0;
}

static int ask_node(struct import *import) {
    struct gs_problem problem = {0};
    struct gs_sharding sharding = {0};
    int error = gs_sharding_read(import->shards.url, import->shards.token, GS_IMPORT_ASK_S, &sharding, &problem);
    int status = error == 0 ? gs_shards_select_in(&import->shards, &sharding) : 0;
    if (status != 0) {
        return status;
    }
    error = error != 0 ? error
                       : gs_import_known_read(&import->known, &import->shards, import->type, &import->ids, &problem);
    import->wishes.names = &import->known.names;
    if (error == 0 && import->wishes.home != NULL) {
        gs_import_known_read_regions(&import->known, &import->shards);
        if (!import->known.has_homes) {
            return gs_cli_fail("import", "--home requires \"writes\":\"home\" in the schema of %s", import->type);
        }
    }
    return error != 0 ? gs_cli_fail("import", "%s", problem.code != 0 ? problem.detail : gs_error_message(error)) : 0;
}

static int check_doubts(const struct import *import, struct gs_problem *problem) {
    const struct gs_sheet *sheet = &import->sheet;
    for (uint32_t i = 0; i < import->fields.count; i++) {
        const struct gs_import_field *field = &import->fields.fields[i];
        const struct gs_sheet_column *column = &field->column;
        if (column->is_guessed && column->kind == GS_SHEET_VALUE && !column->has_json && column->first.text[0] == '{' &&
            field->op.length > 0 && field->left_out == NULL) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "column \"%s\": %s (line %llu) may be an SQL array; select to_jsonb(COLUMN) for an "
                                  "array, or append :json to the column's name for a map",
                                  sheet->names[i], column->first.text, (unsigned long long)column->first.line);
        }
        const struct gs_sheet_doubt doubt =
            gs_sheet_doubts_find(&field->doubts, &field->column, i == sheet->first && !field->column.is_verbatim);
        if (doubt.cell != NULL && i != sheet->id && field->left_out == NULL &&
            (doubt.other != GS_SHEET_NUMBER || import->wishes.said.mark == 0)) {
            return gs_problem_set(problem, GS_EINVAL, "", "column \"%s\": \"%s\" (line %llu) %s, or %s--text COLUMN",
                                  sheet->names[i], doubt.cell->text, (unsigned long long)doubt.cell->line, doubt.text,
                                  doubt.other == GS_SHEET_SWITCH   ? "declare a boolean in the schema, or specify "
                                  : doubt.other == GS_SHEET_NUMBER ? "specify --decimal comma or "
                                                                   : "specify ");
        }
    }
    return 0;
}

/* \N is text in a column of --text, unless the file is from a database that writes it for null. */
static int check_nulls(const struct import *import, struct gs_problem *problem) {
    bool is_elsewhere = import->sheet.separator == '\t';
    uint32_t found = UINT32_MAX;
    for (uint32_t i = 0; i < import->fields.count; i++) {
        const struct gs_import_field *field = &import->fields.fields[i];
        is_elsewhere |= field->null_line > 0 && !field->column.is_verbatim;
        found = field->null_line > 0 && field->column.is_verbatim ? i : found;
    }
    return import->has_dialect || !is_elsewhere || found == UINT32_MAX
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "",
                                "column \"%s\": \\N (line %llu) may be text or a database null; specify --dialect "
                                "quoted for text, or --empty '\\N'",
                                import->sheet.names[found], (unsigned long long)import->fields.fields[found].null_line);
}

/* Returns the region in the row's cell, or an empty slice. */
static struct gs_slice find_home(struct import *import, const struct gs_sheet_row *row) {
    for (uint32_t i = 0; import->wishes.home != NULL && import->home == 0 && i < import->sheet.count; i++) {
        import->home = gs_sheet_is_name(gs_characters_of(import->sheet.names[i]), import->wishes.home) ? i + 1 : 0;
    }
    const struct gs_slice text =
        import->home > 0 && import->home <= row->count ? row->cells[import->home - 1].text : (struct gs_slice){0};
    return text.length == 0 || gs_slice_is(text, "null") || gs_spelled_is_null(text) ? gs_characters_of("") : text;
}

static int check_home(struct import *import, const struct gs_sheet_row *row, struct gs_problem *problem) {
    const struct gs_slice home = find_home(import, row);
    return home.length == 0 || (gs_region_name_valid((const char *)home.bytes, home.length) &&
                                gs_import_known_has_region(&import->known, home))
               ? 0
               : gs_problem_set(
                     problem, GS_EINVAL, "",
                     "line %llu: the home \"%.*s\" is no region of the cluster (globalstate status lists them)",
                     (unsigned long long)row->line, (int)(home.length < 64 ? home.length : 64),
                     (const char *)home.bytes);
}

/* Returns the exit status for a file that has the wrong shape, or that --delete-missing cannot trust. */
static int check_shape(struct import *import) {
    const struct gs_sheet_ids *ids = &import->ids;
    const char *id = import->sheet.names[import->sheet.id];
    if (ids->repeats > REPEATS_MAX || (ids->repeats > 1 && ids->repeats * 3 >= ids->count)) {
        return gs_cli_fail("import",
                           "%s: %llu rows repeat an id, but an aggregate needs one row, so nothing was written; group "
                           "them in the query: SELECT %s, jsonb_object_agg(KEY, VALUE) AS FIELD FROM TABLE GROUP BY %s",
                           import->path, (unsigned long long)ids->repeats, id, id);
    }
    if (import->wishes.home != NULL && import->home == 0 && ids->count > 0) {
        return gs_cli_fail("import", "%s has no column \"%s\" for --home", import->path, import->wishes.home);
    }
    if (!import->deletes) {
        return 0;
    }
    uint8_t end[2] = {0}; /* UTF-16 has a zero beside the line break */
    (void)read_file(&import->file, import->size < 2 ? 0 : import->size - 2, end, sizeof end);
    const uint8_t last = end[1] != 0 ? end[1] : end[0];
    char why[96] = "";
    if (import->unnamed_line > 0) {
        (void)snprintf(why, sizeof why, "line %llu is malformed, truncated or lacks a valid id",
                       (unsigned long long)import->unnamed_line);
    }
    const char *doubt = why[0] != '\0'                               ? why
                        : ids->count == 0 && !import->sheet.is_array ? "it has no rows (the JSON array [] deletes all)"
                        : ids->count > ids->hash_count               ? "it has too many rows"
                        : !import->sheet.is_json && last != '\n' && last != '\r'
                            ? "it may be truncated, because its last line has no line break"
                            : NULL;
    return doubt == NULL
               ? 0
               : gs_cli_fail("import", "%s: --delete-missing needs a complete file, but %s; nothing was written",
                             import->path, doubt);
}

/* The first pass examines the file's contents. */
static int survey(struct import *import) {
    struct gs_progress progress;
    struct gs_sheet_row row;
    struct gs_sheet_strays strays = {};
    struct gs_problem problem = {0};
    const struct gs_schema *schema = import->known.has_schema ? &import->known.schema : NULL;
    int error = gs_import_fields_follow(&import->fields, &import->sheet, schema, &import->wishes, &problem);
    int got = 1;
    if (error == 0) {
        import->fields.fields[import->sheet.id].column.is_literal = import->ids.is_trusted;
    }
    gs_progress_start(&progress, "reading", "bytes", import->size, import->json);
    while (error == 0 && (got = gs_sheet_next(&import->sheet, &row)) == 1) {
        import->totals.rows++;
        if (row.problem.code == 0) {
            error = gs_import_fields_follow(&import->fields, &import->sheet, schema, &import->wishes, &problem);
            if (error == 0) {
                gs_sheet_ids_see(&import->ids, &row.cells[import->sheet.id]);
            }
        }
        if (error == 0 && row.problem.code == 0) {
            gs_import_fields_see(&import->fields, &import->sheet, &row);
            gs_sheet_strays_see(&strays, &import->sheet, &row);
            error = check_home(import, &row, &problem);
        }
        const struct gs_slice id =
            row.problem.code == 0 ? gs_sheet_id(&row.cells[import->sheet.id]) : (struct gs_slice){0};
        if (import->unnamed_line == 0 && (id.length == 0 || !gs_sheet_id_is_valid(id))) {
            import->unnamed_line = row.line;
        }
        if (import->size > SURVEY_SHOWN_BYTES && import->totals.rows % 1024 == 0) {
            gs_progress_update(&progress, gs_sheet_position(&import->sheet));
        }
    }
    error = error != 0 ? error : got;
    if (import->size > SURVEY_SHOWN_BYTES) {
        gs_progress_finish(&progress, import->size);
    }
    gs_sheet_ids_decide(&import->ids);
    if (error == 0 && check_shape(import) != 0) {
        return 1;
    }
    const struct gs_sheet_splitter *splitter = &import->sheet.splitter;
    if (error == 0 && !import->has_dialect && splitter->has_null && splitter->escape_line > 0) {
        error = gs_problem_set(&problem, GS_EINVAL, "",
                               "line %llu has a backslash that may be a database escape, because the file contains "
                               "\\N; specify --dialect database or --dialect quoted",
                               (unsigned long long)splitter->escape_line);
    }
    if (error == 0 && !import->ids.is_trusted && strays.found > 0) {
        error = gs_problem_set(&problem, GS_EINVAL, "",
                               "line %llu may be a row of totals or a heading; delete it, or specify --trust-ids",
                               (unsigned long long)strays.found);
    }
    error = error != 0 ? error : check_nulls(import, &problem);
    error = error != 0 ? error : gs_import_fields_check_descriptions(&import->fields, &import->sheet, &problem);
    error = error != 0 ? error : gs_import_fields_decide(&import->fields, &import->sheet, &import->wishes, &problem);
    error = error != 0 ? error : check_doubts(import, &problem);
    if (error != 0) {
        return gs_cli_fail("import", "%s: %s", import->path,
                           problem.code != 0 ? problem.detail : gs_error_message(error));
    }
    return 0;
}

/* Converts a row of the file. An invalid one gets its outcome. With `only_gaps`, the cells with values are left out. */
static struct gs_import_row convert(struct import *import, const struct gs_sheet_row *row, bool only_gaps) {
    struct gs_import_row out = {.line = row->line};
    struct gs_problem problem = row->problem;
    uint32_t count = 0;
    int error =
        problem.code != 0 ? problem.code : gs_sheet_ids_check(&import->ids, &row->cells[import->sheet.id], &problem);
    if (error == 0) {
        const struct gs_slice id = gs_sheet_id(&row->cells[import->sheet.id]);
        memcpy(out.id, id.bytes, id.length);
    }
    if (error == 0 && import->empty != EMPTY_KEEP) {
        gs_import_fields_write_unsets(&import->fields, &import->sheet, row, &out.unsets);
    }
    if (error == 0 && !only_gaps) {
        const struct gs_slice home = find_home(import, row);
        (void)snprintf(out.home, sizeof out.home, "%.*s", (int)home.length, (const char *)home.bytes);
        error = gs_import_fields_write(&import->fields, &import->sheet, row, &out.ops, &count, &problem);
        error = error != 0 ? error : gs_import_notations_write(&import->fields, row, &out.ops, &problem);
        error = error != 0 ? error : gs_import_fields_write_names(&import->fields, row, &out.names, &problem);
    }
    if (error != 0) {
        out.outcome = GS_IMPORT_REJECTED;
        memcpy(out.why, problem.detail, sizeof out.why);
    } else if (out.ops.length + out.unsets.length + out.names.length == 0 && out.home[0] == '\0') {
        out.outcome = GS_IMPORT_BARE;
    }
    return out;
}

/* Passes the rows of the selected shards to the sender. Returns 1 if all shards have failed, 0, or an error. */
static int send_rows(struct import *import, struct gs_import_sender *sender, bool only_gaps) {
    const struct gs_shards *shards = &import->shards;
    struct gs_progress progress;
    struct gs_sheet_row row;
    uint64_t seen = 0;
    bool goes_on = true;
    int got = gs_sheet_rewind(&import->sheet);
    import->totals.foreign = 0;
    gs_progress_start(&progress, import->dry || only_gaps ? "checking" : "importing", "rows", import->totals.rows,
                      import->json);
    while (got >= 0 && goes_on && (got = gs_sheet_next(&import->sheet, &row)) == 1) {
        const uint32_t shard = row.problem.code != 0
                                   ? shards->first
                                   : gs_shard_of(gs_sheet_id(&row.cells[import->sheet.id]), shards->count);
        if (shard < shards->first || shard >= shards->end) {
            import->totals.foreign++;
        } else {
            const struct gs_import_row converted = convert(import, &row, only_gaps);
            goes_on = gs_import_sender_put(sender, &converted);
        }
        if (import->totals.rows > ROWS_SHOWN) {
            gs_progress_update(&progress, ++seen);
        }
    }
    if (import->totals.rows > ROWS_SHOWN) {
        gs_progress_finish(&progress, seen);
    }
    return got;
}

/* Passes the aggregates that the file lacks to the sender. A token for some aggregates cannot list them, which only a
 * deletion needs. Without a sender, it only searches for one that the file has, and sets `has_match`. */
static int send_missing(struct import *import, struct gs_import_sender *sender, struct gs_shard shard) {
    struct gs_sender_connection connection = {.client = gs_http_client_new(import->shards.url, import->shards.token)};
    struct gs_buffer page = {0};
    char path[512];
    char cursor[GS_ID_BYTES_MAX + 1] = "";
    do {
        (void)snprintf(path, sizeof path, "/state/%s?ids=true&limit=1000%s%s", import->type,
                       cursor[0] != '\0' ? "&cursor=" : "", cursor);
        page.length = 0;
        import->totals.has_listed =
            gs_sender_send(&connection, &(struct gs_sender_request){.method = "GET", .path = path, .shard = shard}) ==
                0 &&
            gs_json_parse_response(gs_contents_of(&connection.answer.body), &page, NULL) == 0 &&
            gs_map_get(gs_contents_of(&page), "ids").length > 0;
        for (struct gs_items each = gs_show_items(gs_contents_of(&page), "ids"); gs_items_next(&each);) {
            const struct gs_slice id = gs_item_text(each.value);
            if (gs_sheet_ids_have(&import->ids, id)) {
                import->has_match = true;
            } else if (sender != NULL) {
                struct gs_import_row row = {.outcome = import->deletes ? GS_IMPORT_PENDING : GS_IMPORT_MISSING};
                (void)snprintf(row.id, sizeof row.id, "%.*s", (int)id.length, (const char *)id.bytes);
                gs_buffer_text(&row.ops, "{\"op\":\"unset\",\"path\":\"\"}");
                import->totals.missing++;
                (void)gs_import_sender_put(sender, &row);
            }
        }
        gs_show_text(gs_contents_of(&page), "next", cursor, sizeof cursor);
    } while (import->totals.has_listed && cursor[0] != '\0' && (sender != NULL || !import->has_match));
    const long status = connection.answer.status;
    if (!import->totals.has_listed) {
        gs_http_answer_refusal(&connection.answer, path, sizeof path);
        gs_print_to(stderr, "cannot list the aggregates that the file lacks: %s\n",
                    status == 0 ? connection.problem.detail : path);
    }
    gs_buffer_close(&page);
    gs_sender_disconnect(&connection);
    return import->totals.has_listed || (!import->deletes && status / 100 < 5 && status != 0) ? 0 : 1;
}

static void show_row(void *context, const struct gs_import_row *row) {
    struct import *import = context;
    gs_import_show_row(row, &import->totals, import->json);
}

static void note_ambiguity(void *context, const struct gs_import_row *row) {
    struct import *import = context;
    const struct gs_buffer *field = &row->difference.field;
    if (row->outcome == GS_IMPORT_DIFFERENT && import->ambiguity.code == 0) {
        gs_problem_set(&import->ambiguity, GS_EINVAL, "", "line %llu has an empty cell for %.*s, which exists in %s",
                       (unsigned long long)row->line, (int)field->length, (const char *)field->bytes, row->id);
    }
}

/* Writes the file, or compares it in a dry run. With `only_gaps`, it only looks for ambiguous empty cells. */
static int transfer(struct import *import, bool only_gaps) {
    struct gs_import_sender *sender =
        gs_import_sender_open(&(struct gs_import_task){.shards = &import->shards,
                                                       .type = import->type,
                                                       .event_type = import->event_type,
                                                       .schema = import->fields.schema,
                                                       .is_dry = import->dry || only_gaps,
                                                       .overwrites_play = import->again,
                                                       .empty_is_null = import->empty == EMPTY_UNSET,
                                                       .report = only_gaps ? note_ambiguity : show_row,
                                                       .context = import});
    if (sender == NULL) {
        return GS_ENOMEM;
    }
    int error = send_rows(import, sender, only_gaps);
    const bool lists = !only_gaps && (import->dry || import->deletes);
    const bool may_empty_type = lists && import->deletes && import->totals.rows > 0 &&
                                import->totals.outcomes[GS_IMPORT_BARE] + import->totals.foreign == import->totals.rows;
    for (uint32_t i = import->shards.first; may_empty_type && error == 0 && i < import->shards.end; i++) {
        error = send_missing(import, NULL, (struct gs_shard){i, import->shards.count});
    }
    if (may_empty_type && error == 0 && !import->has_match) {
        error = gs_cli_fail("import",
                            "no id of the file exists in %s, so --delete-missing would leave no aggregate; "
                            "check the spelling of the ids; nothing was deleted",
                            import->type);
    }
    for (uint32_t i = import->shards.first; lists && error == 0 && i < import->shards.end; i++) {
        error = send_missing(import, sender, (struct gs_shard){i, import->shards.count});
    }
    gs_import_sender_close(sender, &import->failure);
    return error;
}

static int report_failure(struct import *import) {
    gs_cli_report_shard(import->failure.shard);
    (void)gs_cli_fail("import", "%s; run the same command again to resume", import->failure.problem.detail);
    gs_cli_report_shard((struct gs_shard){0});
    import->shards.failed = import->failure.shards;
    return gs_shards_finish(&import->shards, GS_SHARDS_REPEAT);
}

static int run(struct import *import) {
    struct gs_problem problem = {0};
    uint64_t begun = gs_mono_ms();
    int status = open_file(import);
    if (status != 0) {
        return status;
    }
    const struct gs_sheet_source source = {read_file, &import->file};
    status = gs_sheet_open(&import->sheet, &source, &import->options, &problem);
    if (status != 0 && import->options.separator == '\0' && gs_sheet_has_json_name(import->path)) {
        import->options.is_json = true; /* the file is no CSV, so its errors are those of JSON */
        problem = (struct gs_problem){0};
        status = gs_sheet_open(&import->sheet, &source, &import->options, &problem);
    }
    if (status != 0) {
        return gs_cli_fail("import", "%s: %s", import->path, problem.detail);
    }
    status = ask_node(import);
    status = status != 0 ? status : survey(import);
    if (status != 0) {
        return status;
    }
    gs_import_show_plan(import->path, import->type, &import->sheet, &import->fields, import->known.has_schema,
                        import->totals.rows, import->json);
    import->totals.is_dry = import->dry;
    const bool may_be_ambiguous =
        import->empty == EMPTY_UNDECIDED && import->fields.has_gaps && import->known.may_have_aggregates;
    int error = may_be_ambiguous ? transfer(import, true) : 0;
    if (import->ambiguity.code != 0) {
        return gs_cli_fail("import",
                           "%s: %s; specify --empty unset to remove such fields, or --empty keep to leave them "
                           "unchanged; nothing was written",
                           import->path, import->ambiguity.detail);
    }
    if (import->failure.shards != 0) {
        import->failure.shards = gs_shards_selected(&import->shards); /* no shard was written */
        return report_failure(import);
    }
    error = error != 0 ? error : transfer(import, false);
    import->totals.seconds = (double)(gs_mono_ms() - begun) / 1000.0;
    for (uint32_t i = 0; i < import->fields.count; i++) {
        gs_import_warnings_print(&import->fields.fields[i].warnings, import->sheet.names[i]);
    }
    gs_import_show_totals(import->type, &import->totals, import->json);
    if (import->failure.shards != 0) {
        return report_failure(import);
    }
    if (error != 0) { /* send_missing has reported its own */
        return error > 0 ? 1 : gs_cli_fail("import", "%s: %s", import->path, gs_error_message(error));
    }
    const uint64_t *counts = import->totals.outcomes;
    if (counts[GS_IMPORT_REJECTED] > 0 || (!import->dry && counts[GS_IMPORT_SKIPPED] > 0)) {
        return 1;
    }
    const uint64_t differences =
        counts[GS_IMPORT_DIFFERENT] + counts[GS_IMPORT_NEW] + counts[GS_IMPORT_DELETED] + counts[GS_IMPORT_SKIPPED];
    return import->dry && differences > 0 ? EXIT_DIFFERENT : 0;
}

static void close_import(struct import *import) {
    gs_sheet_close(&import->sheet);
    gs_import_fields_close(&import->fields);
    gs_sheet_ids_close(&import->ids);
    gs_import_known_close(&import->known);
    if (import->file > STDIN_FILENO) {
        close(import->file);
    }
}

/* The text values of the flags. */
struct words {
    const char *decimal, *dates, *separator, *dialect, *empties[2];
    uint32_t empty_count;
};

static bool read_words(const struct words *words, struct import *import) {
    import->wishes.said.order = -1;
    for (uint32_t i = 0; i < words->empty_count; i++) {
        const bool keeps = strcmp(words->empties[i], "keep") == 0;
        const bool is_reading = keeps || strcmp(words->empties[i], "unset") == 0;
        if (is_reading ? import->empty != EMPTY_UNDECIDED : import->options.empty != NULL) {
            gs_cli_usage("import", "--empty takes one of keep and unset, and one other value");
            return false;
        }
        import->empty = !is_reading ? import->empty : keeps ? EMPTY_KEEP : EMPTY_UNSET;
        import->options.empty = is_reading ? import->options.empty : words->empties[i];
    }
    if (words->decimal != NULL) {
        bool comma = strcmp(words->decimal, "comma") == 0 || strcmp(words->decimal, ",") == 0;
        if (!comma && strcmp(words->decimal, "point") != 0 && strcmp(words->decimal, ".") != 0) {
            gs_cli_usage("import", "--decimal must be point or comma, not \"%s\"", words->decimal);
            return false;
        }
        import->wishes.said.mark = comma ? ',' : '.';
    }
    if (words->dates != NULL) {
        bool month = strcmp(words->dates, "month-first") == 0;
        if (!month && strcmp(words->dates, "day-first") != 0) {
            gs_cli_usage("import", "--dates must be day-first or month-first, not \"%s\"", words->dates);
            return false;
        }
        import->wishes.said.order = month ? GS_MONTH_FIRST : GS_DAY_FIRST;
    }
    if (words->separator != NULL) {
        bool tab = strcmp(words->separator, "tab") == 0 || strcmp(words->separator, "\\t") == 0;
        if (!tab && (strlen(words->separator) != 1 || strchr("\"\r\n", words->separator[0]) != NULL)) {
            gs_cli_usage("import", "--separator must be one character, or tab");
            return false;
        }
        import->options.separator = tab ? '\t' : words->separator[0];
    }
    import->has_dialect = words->dialect != NULL;
    if (import->has_dialect && strcmp(words->dialect, "quoted") != 0) {
        bool plain = strcmp(words->dialect, "plain") == 0;
        if (!plain && strcmp(words->dialect, "database") != 0) {
            gs_cli_usage("import", "--dialect must be quoted, plain or database, not \"%s\"", words->dialect);
            return false;
        }
        import->options.dialect = plain ? GS_SHEET_PLAIN : GS_SHEET_DATABASE;
    }
    return true;
}

int gs_cli_import(int argc, char **argv) {
    struct import import = {.options = {.id = "id"}, .file = -1, .shards = {.command = "import"}};
    struct words given = {0};
    const char *columns[WISHES_MAX];
    const char *texts[WISHES_MAX];
    const char *numbers[WISHES_MAX];
    bool skips_rules = false;
    struct gs_option options[] = {
        {"type", "aggregate type (required)", .value = &import.type},
        {"id", "name of the id column (default: id)", .value = &import.options.id},
        {"dry-run", "preview the columns and compare the rows without writing; exit with 3 if they differ",
         .flag = &import.dry},
        {"column", "\"NAME=FIELD\" maps a column to a field; \"NAME=\" skips it", .value = columns, .max = WISHES_MAX,
         .count = &import.wishes.column_count},
        {"text", "import this column's cells as text, exactly as they are written", .value = texts, .max = WISHES_MAX,
         .count = &import.wishes.text_count},
        {"numbers", "import this column's cells or list elements as numbers", .value = numbers, .max = WISHES_MAX,
         .count = &import.wishes.number_count},
        {"dialect", "quoted (default), plain (quotes are ordinary text) or database (plain, with backslash escapes)",
         .value = &given.dialect},
        {"decimal", "decimal mark: point or comma (default: detected from the file)", .value = &given.decimal},
        {"dates", "date order: day-first or month-first (default: detected from the file)", .value = &given.dates},
        {"encoding", "encoding of a file without a byte-order mark, such as WINDOWS-1250 (default: UTF-8)",
         .value = &import.options.encoding},
        {"separator", "cell separator: one character, or tab (default: detected from the file)",
         .value = &given.separator},
        {"empty", "keep or unset the existing field of an empty cell; any other value means an empty cell, like n/a",
         .value = given.empties, .max = 2, .count = &given.empty_count},
        {"delete-missing", "delete the type's aggregates that the file lacks", .flag = &import.deletes},
        {"home", "name of the column with each aggregate's home region", .value = &import.wishes.home},
        {"trust-ids", "accept ids that a spreadsheet may have altered", .flag = &import.ids.is_trusted},
        {"again", "also overwrite or delete the aggregates that play has changed", .flag = &import.again},
        {"skip-rules", "skip transitions, maxGain and the check (needs the scope admin)", .flag = &skips_rules},
        gs_option_url(&import.shards, GS_URL_HELP),
        gs_option_token_file(&import.shards, GS_TOKEN_HELP),
        gs_option_json(&import.json),
        gs_option_shard(&import.shards,
                        "with shards: import only the rows of this shard (default: all rows, through the router)"),
        gs_option_move_homes(),
        {0},
    };
    gs_options_parse("import", "FILE --type TYPE [--id COLUMN] [--dry-run] …", argc, argv, options, &import.path, 1);
    if (import.type != NULL && !gs_id_valid(gs_characters_of(import.type))) {
        return gs_cli_usage("import", "\"%s\" is not a type name (up to 128 characters from A-Z a-z 0-9 _ . : -)",
                            import.type);
    }
    if (import.path == NULL || import.type == NULL) {
        return gs_cli_usage("import", "a file (or - for standard input) and --type are required");
    }
    if (!read_words(&given, &import)) {
        return 2;
    }
    import.wishes.columns = columns;
    import.wishes.texts = texts;
    import.wishes.numbers = numbers;
    import.event_type = skips_rules ? GS_IMPORT_EVENT_TYPE : GS_IMPORT_ROW_EVENT_TYPE;
    int status = !gs_connection_read_token(&import.shards) ? 1 : run(&import);
    close_import(&import);
    return status;
}
