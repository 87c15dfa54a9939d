/* `globalstate import` converts a table to state. It reads the file twice, because a column's type depends on all of
 * its cells. */
#include "node/model/import.h"
#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/import_export/import_fields.h"
#include "node/cli/import_export/import_known.h"
#include "node/cli/import_export/import_send.h"
#include "node/cli/import_export/import_show.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/cli/sender.h"
#include "node/cli/shards.h"
#include "node/sheet/ids.h"
#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WISHES_MAX = 256,
    ROWS_SHOWN = 5000, /* smaller imports finish too quickly for a progress bar */
    SURVEY_SHOWN_BYTES = 32 * 1024 * 1024
};

struct import {
    const char *path;
    const char *type;
    const char *event_type;
    bool json, dry, again, has_dialect;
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
    struct gs_import_replaced replaced[GS_SHARDS_MAX];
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

/* A dry run goes on without a node. */
static int ask_node(struct import *import) {
    struct gs_problem problem = {0};
    struct gs_layout layout = {0};
    import->shards.end = 1; /* for a dry run without a node */
    int error = gs_layout_read(import->shards.url, import->shards.token, GS_IMPORT_ASK_S, &layout, &problem);
    int status = error == 0 ? gs_shards_select_in(&import->shards, &layout) : 0;
    if (status != 0) {
        return status;
    }
    error = error != 0 ? error
                       : gs_import_known_read(&import->known, &import->shards, import->type, &import->ids, &problem);
    import->wishes.names = &import->known.names;
    if (error == GS_EIO && import->dry) {
        gs_print_to(stderr, "no node is reachable (%s); the preview does not use the type's schema\n", problem.detail);
        return 0;
    }
    return error != 0 ? gs_cli_fail("import", "%s", problem.code != 0 ? problem.detail : gs_error_message(error)) : 0;
}

static int check_doubts(const struct import *import, struct gs_problem *problem) {
    const struct gs_sheet *sheet = &import->sheet;
    for (uint32_t i = 0; i < import->fields.count; i++) {
        const struct gs_import_field *field = &import->fields.fields[i];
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
            error = error != 0 ? error : gs_sheet_ids_see(&import->ids, &row.cells[import->sheet.id]);
        }
        if (error == 0 && row.problem.code == 0) {
            gs_import_fields_see(&import->fields, &import->sheet, &row);
            gs_sheet_strays_see(&strays, &import->sheet, &row);
        }
        if (import->size > SURVEY_SHOWN_BYTES && import->totals.rows % 1024 == 0) {
            gs_progress_update(&progress, gs_sheet_position(&import->sheet));
        }
    }
    error = error != 0 ? error : got;
    if (import->size > SURVEY_SHOWN_BYTES) {
        gs_progress_finish(&progress, import->size);
    }
    import->totals.empty = import->sheet.empty_rows;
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
    gs_sheet_ids_decide(&import->ids);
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

/* Appends a row as an event: 1; 0 if it has nothing but an id; GS_EINVAL with the reason; GS_ENOMEM. */
static int write_event(struct import *import, const struct gs_sheet_row *row, struct gs_buffer *out,
                       struct gs_problem *problem) {
    size_t begin = out->length;
    uint32_t count = 0;
    const struct gs_sheet_cell *id_cell = &row->cells[import->sheet.id];
    int error = gs_sheet_ids_check(&import->ids, id_cell, problem);
    if (error != 0) {
        return error;
    }
    struct gs_slice id = gs_sheet_id(id_cell);
    gs_buffer_text(out, out->length == 0 ? GS_IMPORT_BATCH_BEGIN : ",");
    gs_buffer_text(out, "{\"aggregateType\":\"");
    gs_buffer_text(out, import->type);
    gs_buffer_text(out, "\",\"aggregateId\":\"");
    gs_buffer_append(out, id.bytes, id.length);
    gs_buffer_text(out, "\",\"eventType\":\"");
    gs_buffer_text(out, import->event_type);
    gs_buffer_text(out, "\",\"ops\":[");
    error = gs_import_fields_write(&import->fields, &import->sheet, row, out, &count, problem);
    gs_buffer_byte(out, ']');
    const size_t ops_end = out->length;
    error = error != 0 ? error : gs_import_fields_write_names(&import->fields, row, out, problem);
    const bool is_bare = count == 0 && out->length == ops_end;
    gs_buffer_byte(out, '}');
    if (error != 0 || is_bare) {
        out->length = begin;
        return error;
    }
    return out->failed != 0 ? out->failed : 1;
}

static void on_rejected(void *context, uint64_t line, const char *why) {
    const struct import *import = context;
    gs_import_show_rejected(line, why, import->json);
}

/* Closes a batch, sends it unless this is a dry run, and empties it. Returns false if sending has ended. */
static bool pass_on(struct gs_import_sender *sender, struct gs_import_batch *batch) {
    if (batch->count == 0 || sender == NULL) {
        batch->count = 0;
        batch->body.length = 0;
        return true;
    }
    gs_buffer_text(&batch->body, GS_IMPORT_BATCH_END);
    return gs_import_sender_put(sender, batch);
}

/* Adds a row to the batch of its shard, or counts it as rejected or skipped. Returns 0 or GS_ENOMEM. */
static int place_row(struct import *import, const struct gs_sheet_row *row, struct gs_import_batch *batches,
                     struct gs_import_batch **ret_batch) {
    const struct gs_shards *shards = &import->shards;
    struct gs_problem problem = row->problem;
    const uint32_t shard =
        problem.code != 0 ? shards->first : gs_shard_of(gs_sheet_id(&row->cells[import->sheet.id]), shards->count);
    if (shard < shards->first || shard >= shards->end) {
        import->totals.foreign++;
        return 0;
    }
    struct gs_import_batch *batch = &batches[shard - shards->first];
    int written = problem.code != 0 ? problem.code : write_event(import, row, &batch->body, &problem);
    if (written == GS_ENOMEM) {
        return written;
    }
    if (written < 0) {
        import->totals.rejected++;
        gs_import_show_rejected(row->line, problem.detail, import->json);
    } else if (written == 0) {
        import->totals.bare++;
    } else {
        batch->shard = (struct gs_shard){shard, shards->count};
        batch->ends[batch->count] = batch->body.length;
        batch->lines[batch->count++] = row->line;
        *ret_batch = batch;
    }
    return 0;
}

/* The second pass writes or rejects every row. Each selected shard has one batch that is being filled. */
static int write_rows(struct import *import, struct gs_import_sender *sender) {
    const uint32_t count = import->shards.end - import->shards.first;
    struct gs_import_batch *batches = calloc(count, sizeof *batches);
    struct gs_progress progress;
    struct gs_sheet_row row;
    uint64_t seen = 0;
    bool goes_on = true;
    if (batches == NULL) {
        return GS_ENOMEM;
    }
    int got = gs_sheet_rewind(&import->sheet);
    gs_progress_start(&progress, import->dry ? "checking" : "importing", "rows", import->totals.rows, import->json);
    while (got >= 0 && goes_on && (got = gs_sheet_next(&import->sheet, &row)) == 1) {
        struct gs_import_batch *batch = NULL;
        got = place_row(import, &row, batches, &batch);
        if (batch != NULL && (batch->count == GS_IMPORT_BATCH_ROWS || batch->body.length > GS_IMPORT_BATCH_BYTES)) {
            goes_on = pass_on(sender, batch);
        }
        seen++;
        if (import->totals.rows > ROWS_SHOWN) {
            gs_progress_update(&progress, seen);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        goes_on = goes_on && pass_on(sender, &batches[i]);
        gs_buffer_close(&batches[i].body);
    }
    free(batches);
    if (import->totals.rows > ROWS_SHOWN) {
        gs_progress_finish(&progress, seen);
    }
    return got < 0 ? got : 0;
}

static int transfer(struct import *import) {
    char salt[33] = "";
    uint8_t random[16];
    if (import->again) {
        randombytes_buf(random, sizeof random);
        sodium_bin2hex(salt, sizeof salt, random, sizeof random);
    }
    if (import->dry) {
        return write_rows(import, NULL);
    }
    struct gs_import_sender *sender = gs_import_sender_open(&import->shards, import->known.is_volatile ? NULL : salt,
                                                            import->replaced, on_rejected, import);
    if (sender == NULL) {
        return GS_ENOMEM;
    }
    int error = write_rows(import, sender);
    gs_import_sender_close(sender, &import->totals.sent);
    return error;
}

/* Returns the exit status. */
static int check_replaced(struct import *import) {
    struct gs_shards *shards = &import->shards;
    uint64_t count = 0;
    const char *example = "";
    while (gs_shards_next(shards)) {
        struct gs_problem problem = {0};
        struct gs_import_replaced *replaced = &import->replaced[shards->current.index];
        if (gs_import_replaced_find(replaced, shards, import->type, import->event_type, &problem) != 0) {
            gs_print_to(stderr, "warning: cannot determine whether another import has changed the skipped rows: %s\n",
                        problem.detail);
        }
        count += replaced->count;
        example = replaced->count > 0 ? replaced->first : example;
    }
    return count == 0
               ? 0
               : gs_cli_fail("import",
                             "another import has changed %llu of these rows since this file was imported, such as %s; "
                             "they were not written; use --again to overwrite them",
                             (unsigned long long)count, example);
}

static int report_failure(struct import *import) {
    const struct gs_import_results *sent = &import->totals.sent;
    gs_cli_report_shard(sent->failure_shard);
    (void)gs_cli_fail("import", "%s; run the same command again to resume", sent->failure.detail);
    gs_cli_report_shard((struct gs_shard){0});
    import->shards.failed = sent->failed_shards;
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
    int error = transfer(import);
    import->totals.seconds = (double)(gs_mono_ms() - begun) / 1000.0;
    for (uint32_t i = 0; i < import->fields.count; i++) {
        gs_import_warnings_print(&import->fields.fields[i].warnings, import->sheet.names[i]);
    }
    gs_import_show_totals(import->type, &import->totals, import->json);
    if (import->totals.sent.failed_shards != 0) {
        return report_failure(import);
    }
    if (error != 0) {
        return gs_cli_fail("import", "%s: %s", import->path, gs_error_message(error));
    }
    status = import->totals.sent.known > 0 ? check_replaced(import) : 0;
    return import->totals.rejected + import->totals.sent.rejected > 0 ? 1 : status;
}

static void close_import(struct import *import) {
    gs_sheet_close(&import->sheet);
    gs_import_fields_close(&import->fields);
    gs_sheet_ids_close(&import->ids);
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        gs_import_replaced_close(&import->replaced[i]);
    }
    gs_import_known_close(&import->known);
    if (import->file > STDIN_FILENO) {
        close(import->file);
    }
}

/* The text values of the flags. */
struct words {
    const char *decimal, *dates, *separator, *dialect;
};

static bool read_words(const struct words *words, struct import *import) {
    import->wishes.said.order = -1;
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

static bool is_name(const char *text) {
    size_t length = strlen(text);
    return length >= 1 && length <= 128 &&
           strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.:-") == length;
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
        {"dry-run", "preview columns and rejected rows without writing", .flag = &import.dry},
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
        {"empty", "value that means an empty cell, like n/a", .value = &import.options.empty},
        {"trust-ids", "accept ids that a spreadsheet may have altered", .flag = &import.ids.is_trusted},
        {"again", "also write the rows that were imported from this file in the last 24 hours", .flag = &import.again},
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
    if (import.type != NULL && !is_name(import.type)) {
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
    import.event_type = skips_rules ? GS_IMPORT_EVENT_TYPE : "state.import";
    int status = !gs_connection_read_token(&import.shards) ? 1 : run(&import);
    close_import(&import);
    return status;
}
