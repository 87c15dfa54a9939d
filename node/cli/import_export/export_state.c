/* `globalstate export-state` writes all aggregates of a type as a table or as JSON lines, which `globalstate import`
 * can read. For a table, the states first go to a temporary file, because the columns are known only at the end. */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/import_export/export_columns.h"
#include "node/cli/import_export/import_fields.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PAGE = 1000, RETRY_MS_MAX = 60000, PAUSE_MS = 200 };

struct exporting {
    struct gs_cli_client client;
    struct gs_shards shards;
    const char *type;
    bool is_table;
    bool values_only; /* without the used names */
    struct gs_export_style style;
    FILE *out;
    uint64_t count;
    FILE *kept; /* a table's temporary file of length-prefixed canonical values */
    struct gs_export_columns columns;
};

static int complain(const struct exporting *exporting, int error) {
    (void)exporting;
    return gs_cli_fail("export-state", "%s", error == GS_EIO ? strerror(errno) : gs_error_message(error));
}

/* An item's state; for one without fields {"gs.empty":true}, because a row with nothing but an id is not imported. */
static struct gs_slice state_of(struct gs_slice item) {
    static const char empty[] = "\x81\xa8" GS_IMPORT_EMPTY "\xc3";
    struct gs_slice state = gs_map_get(item, "state");
    return state.length > 1 ? state : gs_slice_make(empty, sizeof empty - 1);
}

/* {"id":…, and the state's members}. */
static int write_line(struct exporting *exporting, struct gs_slice id, struct gs_slice state) {
    struct gs_buffer line = {0};
    struct gs_reader reader;
    if (gs_map_get(state, exporting->style.id).length > 0) {
        return gs_cli_fail("export-state",
                           "%s/%.*s has a field named \"%s\"; choose another name for the id column with --id",
                           exporting->type, (int)id.length, (const char *)id.bytes, exporting->style.id);
    }
    gs_json_object(&line, NULL);
    gs_json_key(&line, gs_slice_make(exporting->style.id, strlen(exporting->style.id)));
    gs_json_slice(&line, NULL, id);
    gs_reader_init(&reader, state.bytes, state.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        gs_json_key(&line, gs_read_str(&reader, SIZE_MAX));
        gs_json_value(&line, NULL, gs_skip_value(&reader));
    }
    gs_json_end_object(&line);
    gs_cli_print_line(exporting->out, &line);
    return 0;
}

static int spool(struct exporting *exporting, struct gs_slice item, struct gs_slice state) {
    int error = gs_export_columns_see(&exporting->columns, &exporting->style, state);
    if (error == 0 && (fwrite(&item.length, sizeof item.length, 1, exporting->kept) != 1 ||
                       fwrite(item.bytes, 1, item.length, exporting->kept) != item.length)) {
        error = GS_EIO;
    }
    return error != 0 ? complain(exporting, error) : 0;
}

/* Appends a copy of the item whose state has the used names as one more field. */
static void add_names(struct gs_slice item, struct gs_slice names, struct gs_buffer *out) {
    const struct gs_slice id = gs_map_get(item, "aggregateId");
    const struct gs_slice state = state_of(item);
    struct gs_reader reader;
    gs_reader_init(&reader, state.bytes, state.length);
    reader.nodes_left = UINT32_MAX;
    gs_write_map(out, 2);
    gs_write_str(out, "aggregateId", strlen("aggregateId"));
    gs_buffer_append(out, id.bytes, id.length);
    gs_write_str(out, "state", strlen("state"));
    gs_write_map(out, gs_read_map(&reader, UINT32_MAX) + 1);
    gs_buffer_append(out, reader.at, (size_t)(reader.end - reader.at));
    gs_write_str(out, GS_IMPORT_NAMES, strlen(GS_IMPORT_NAMES));
    gs_buffer_append(out, names.bytes, names.length);
}

static int take_items(struct exporting *exporting, struct gs_slice page) {
    struct gs_items lists = gs_show_items(page, "usedNames");
    struct gs_buffer extended = {0};
    int status = 0;
    for (struct gs_items each = gs_show_items(page, "items"); status == 0 && gs_items_next(&each);) {
        struct gs_slice item = each.value;
        struct gs_slice names = gs_items_next(&lists) ? lists.value : (struct gs_slice){0};
        if (names.length > 1) {
            extended.length = 0;
            add_names(item, names, &extended);
            item = gs_slice_make(extended.bytes, extended.length);
        }
        if (extended.failed != 0) {
            status = complain(exporting, GS_ENOMEM);
            break;
        }
        struct gs_slice state = state_of(item);
        exporting->count++;
        status = exporting->is_table ? spool(exporting, item, state)
                                     : write_line(exporting, gs_map_text(item, "aggregateId"), state);
    }
    gs_buffer_close(&extended);
    return status;
}

/* Fetches one page. After the first page, it retries while the node is briefly unavailable. */
static long ask(struct gs_cli_client *client, const char *path, bool is_first) {
    const uint64_t end = gs_mono_ms() + (is_first ? 0 : RETRY_MS_MAX);
    while ((gs_cli_send(client, "GET", NULL, "%s", path) == 0 || gs_http_may_try_again(0, client->answer.status)) &&
           gs_mono_ms() < end) {
        gs_cli_pause(PAUSE_MS);
    }
    return client->answer.status;
}

/* Fetches all pages. */
static int fetch(struct exporting *exporting) {
    struct gs_cli_client *client = &exporting->client;
    struct gs_buffer path = {0};
    struct gs_slice next = {0};
    int status = 0;
    do {
        path.length = 0;
        gs_buffer_printf(&path, "/state/%s?limit=%d%s%.*s", exporting->type, PAGE, next.length > 0 ? "&cursor=" : "",
                         (int)next.length, next.length > 0 ? (const char *)next.bytes : "");
        gs_buffer_text(&path, exporting->values_only ? "" : "&usedNames=true");
        gs_buffer_byte(&path, '\0');
        if (path.failed != 0 || ask(client, (const char *)path.bytes, next.length == 0) == 0) {
            status = gs_cli_fail("export-state", "%s", path.failed != 0 ? "out of memory" : client->problem.detail);
        } else if (client->answer.status != 200) {
            char why[GS_PROBLEM_DETAIL_MAX];
            gs_http_answer_refusal(&client->answer, why, sizeof why);
            status = gs_cli_fail("export-state", "%s returned %s", exporting->shards.url, why);
        } else if (gs_cli_check(client) != 0) {
            status = 1;
        } else {
            status = take_items(exporting, client->json);
            next = gs_map_text(client->json, "next");
        }
    } while (status == 0 && next.length > 0);
    gs_buffer_close(&path);
    return status;
}

/* A token without the scope admin cannot list timers, and gets no warning. */
static void warn_about_timers(struct exporting *exporting) {
    if (gs_cli_send(&exporting->client, "GET", NULL, "/timers?limit=1&type=%s", exporting->type) == 200) {
        const struct gs_slice page = exporting->client.json;
        if (gs_show_items(page, "items").left > 0 || gs_map_text(page, "next").length > 0) {
            gs_print_to(stderr,
                        "warning: aggregates of type %s have pending timers, which the export omits; GET "
                        "/timers?type=%s lists them\n",
                        exporting->type, exporting->type);
        }
    }
}

static int fetch_shards(struct exporting *exporting) {
    while (gs_shards_next(&exporting->shards)) {
        gs_shards_record(&exporting->shards, fetch(exporting));
        warn_about_timers(exporting);
    }
    return gs_shards_finish(&exporting->shards, "the export is incomplete; " GS_SHARDS_REPEAT);
}

/* Writes the row in `row`, and empties it. A file or a pipe gets the exact bytes. */
static void flush_row(FILE *stream, bool is_terminal, struct gs_buffer *row) {
    if (is_terminal && row->length >= 2) {
        gs_print_to(stream, "%.*s\n", (int)row->length - 2, (const char *)row->bytes); /* without its CR LF */
    } else if (row->length > 0) {
        (void)fwrite(row->bytes, 1, row->length, stream);
    }
    row->length = 0;
}

/* Writes the states in the temporary file as rows. */
static int write_table(struct exporting *exporting) {
    struct gs_buffer out = {0};
    struct gs_buffer item = {0};
    size_t length = 0;
    bool is_terminal = isatty(fileno(exporting->out)) == 1;
    int error = gs_export_columns_settle(&exporting->columns);
    gs_buffer_text(&out, exporting->style.is_for_excel ? "\xef\xbb\xbf" : ""); /* Excel needs this BOM */
    if (error == 0) {
        gs_export_write_header(&exporting->columns, &exporting->style, &out);
        flush_row(exporting->out, is_terminal, &out);
    }
    error = error == 0 && fseek(exporting->kept, 0, SEEK_SET) != 0 ? GS_EIO : error;
    while (error == 0 && fread(&length, sizeof length, 1, exporting->kept) == 1) {
        item.length = 0;
        uint8_t *to = gs_buffer_reserve(&item, length);
        if (to == NULL || fread(to, 1, length, exporting->kept) != length) {
            error = to == NULL ? GS_ENOMEM : GS_EIO;
            break;
        }
        struct gs_slice map = gs_slice_make(item.bytes, item.length);
        error = gs_export_write_row(&exporting->columns, &exporting->style, gs_map_text(map, "aggregateId"),
                                    state_of(map), &out);
        flush_row(exporting->out, is_terminal, &out);
    }
    gs_buffer_close(&out);
    gs_buffer_close(&item);
    return error != 0 ? complain(exporting, error) : 0;
}

/* Names a temporary file next to the output, so that a failure leaves the output unchanged. A pipe or a device is
 * written directly. */
static bool name_next(const char *path, char *ret_next, size_t size) {
    struct stat about;
    bool is_file = stat(path, &about) != 0 || S_ISREG(about.st_mode);
    int length = snprintf(ret_next, size, "%s%s", path, is_file ? ".next" : "");
    return length > 0 && (size_t)length < size;
}

static int run(struct exporting *exporting, const char *path) {
    char next[PATH_MAX] = "";
    if (path != NULL && !name_next(path, next, sizeof next)) {
        return gs_cli_fail("export-state", "the path %s is too long", path);
    }
    exporting->out = path != NULL ? fopen(next, "w") : stdout;
    if (exporting->out == NULL) {
        return gs_cli_fail("export-state", "cannot write %s: %s", path, strerror(errno));
    }
    exporting->kept = exporting->is_table ? tmpfile() : NULL;
    int status = exporting->is_table && exporting->kept == NULL ? complain(exporting, GS_EIO) : fetch_shards(exporting);
    status = status == 0 && exporting->is_table ? write_table(exporting) : status;
    bool is_written = fflush(exporting->out) == 0 && ferror(exporting->out) == 0;
    is_written = (path == NULL || fclose(exporting->out) == 0) && is_written;
    if (path != NULL && strcmp(next, path) != 0) {
        is_written = is_written && (status != 0 || gs_file_commit(next, path, NULL) == 0);
        (void)(status != 0 || !is_written ? unlink(next) : 0);
    }
    if (status == 0 && exporting->count == 0) {
        gs_print_to(stderr, "no aggregates of type %s exist\n", exporting->type);
    }
    if (status == 0 && !is_written) {
        status =
            gs_cli_fail("export-state", "cannot write %s: %s", path != NULL ? path : "the output", strerror(errno));
    }
    if (exporting->kept != NULL) {
        (void)fclose(exporting->kept);
    }
    gs_export_columns_close(&exporting->columns);
    return status;
}

/* "point" or "comma" selects the spreadsheet's decimal separator. */
static bool read_style(const char *format, const char *sheet, struct exporting *exporting) {
    exporting->is_table = strcmp(format, "csv") == 0;
    if (!exporting->is_table && strcmp(format, "jsonl") != 0) {
        gs_cli_usage("export-state", "--format must be csv or jsonl, not \"%s\"", format);
        return false;
    }
    bool comma = sheet != NULL && strcmp(sheet, "comma") == 0;
    if (sheet != NULL && !comma && strcmp(sheet, "point") != 0) {
        gs_cli_usage("export-state", "--excel must be point or comma, not \"%s\"", sheet);
        return false;
    }
    exporting->style.is_for_excel = sheet != NULL;
    exporting->style.separator = comma ? ';' : ',';
    exporting->style.mark = comma ? ',' : '.';
    return true;
}

int gs_cli_export_state(int argc, char **argv) {
    struct exporting exporting = {.shards = {.command = "export-state"}, .style = {.id = "id"}};
    const char *format = "csv";
    const char *sheet = NULL;
    const char *out = NULL;
    struct gs_option options[] = {
        {"type", "aggregate type (required)", .value = &exporting.type},
        {"values-only", "omit the used `once` names, which keep rewards from being paid again",
         .flag = &exporting.values_only},
        {"format", "csv (default) or jsonl", .value = &format},
        {"excel", "format for Excel in a locale whose decimal mark is point (1.5) or comma (1,5)", .value = &sheet},
        {"id", "name of the id column (default: id)", .value = &exporting.style.id},
        {"out", "output file (default: standard output)", .value = &out},
        gs_option_url(&exporting.shards, GS_URL_HELP),
        gs_option_token_file(&exporting.shards, GS_TOKEN_HELP),
        gs_option_shard(&exporting.shards, GS_SHARD_HELP_ALL),
        {0},
    };
    gs_options_parse("export-state", "--type TYPE [--format csv|jsonl] [--out FILE] …", argc, argv, options, NULL, 0);
    if (exporting.type == NULL) {
        return gs_cli_usage("export-state", "--type is required");
    }
    if (!read_style(format, sheet, &exporting)) {
        return 2;
    }
    if (!gs_connection_read_token(&exporting.shards)) {
        return 1;
    }
    exporting.client.shards = &exporting.shards;
    int status = gs_shards_select_all(&exporting.shards);
    status = status != 0 ? status : run(&exporting, out);
    gs_cli_client_close(&exporting.client);
    return status;
}
