/* `globalstate export-state` writes the aggregates of one moment as tables or as JSON lines, which `globalstate import`
 * can read. For a table, the states first go to a temporary file, because the columns are known only at the end. */
#include "gossip/batch.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/import_export/export_columns.h"
#include "node/cli/import_export/export_summary.h"
#include "node/cli/import_export/import_fields.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PAGE = 1000, RETRY_MS_MAX = 60000, PAUSE_MS = 200, TYPES_MAX = 1000, NAME_SIZE = 129 };

struct exporting {
    struct gs_cli_client client;
    struct gs_shards shards;
    char moments[GS_SHARDS_MAX][NAME_SIZE];
    struct gs_buffer types; /* a map whose keys are the selected types */
    const char *path, *format;
    bool is_all, is_folder, is_table;
    bool values_only; /* without the notations */
    struct gs_export_summary summary;
    struct gs_export_style style;

    char type[NAME_SIZE]; /* the one that is being written */
    bool has_homes, is_terminal;
    FILE *out;
    FILE *kept; /* a table's temporary file: for each row two lengths, the id and the canonical state */
    struct gs_export_columns columns;
};

static int complain(void) {
    return gs_cli_fail("export-state", "%s", strerror(errno));
}

/* Takes one pass, because each lookup would skip the state again. A state without fields becomes {"gs.empty":true},
 * because a row with nothing but an id is not imported. */
static struct gs_export_item read_item(struct gs_slice map, struct gs_slice hidden) {
    static const char empty[] = "\x81\xa8" GS_IMPORT_EMPTY "\xc3";
    struct gs_export_item item = {};
    for (struct gs_items each = gs_items_of(map); gs_items_next(&each);) {
        *(gs_slice_is(each.name, "aggregateId")   ? &item.id
          : gs_slice_is(each.name, "state")       ? &item.state
          : gs_slice_is(each.name, "expiresAt")   ? &item.expiry
          : gs_slice_is(each.name, "home")        ? &item.home
          : gs_slice_is(each.name, "vectorClock") ? &item.vector
          : gs_slice_is(each.name, "version")     ? &item.version
          : gs_slice_is(each.name, "rights")      ? &item.rights
          : gs_slice_is(each.name, "conflicts")   ? &item.conflicts
                                                  : &(struct gs_slice){}) = each.value;
    }
    for (struct gs_items each = gs_items_of(hidden); gs_items_next(&each);) {
        *(gs_slice_is(each.name, "usedNames")      ? &item.names
          : gs_slice_is(each.name, "types")        ? &item.types
          : gs_slice_is(each.name, "timers")       ? &item.timers
          : gs_slice_is(each.name, "seasons")      ? &item.seasons
          : gs_slice_is(each.name, "hyperloglogs") ? &item.hyperloglogs
                                                   : &(struct gs_slice){}) = each.value;
    }
    item.state = item.state.length > 1 ? item.state : gs_slice_make(empty, sizeof empty - 1);
    return item;
}

/* {"id":…, and the state's members}. */
static int write_line(struct exporting *exporting, struct gs_slice id, struct gs_slice state) {
    struct gs_buffer line = {0};
    if (gs_map_get(state, exporting->style.id).length > 0) {
        return gs_cli_fail("export-state",
                           "%s/%.*s has a field named \"%s\"; choose another name for the id column with --id",
                           exporting->type, (int)id.length, (const char *)id.bytes, exporting->style.id);
    }
    gs_json_object(&line, NULL);
    gs_json_key(&line, gs_slice_make(exporting->style.id, strlen(exporting->style.id)));
    gs_json_slice(&line, NULL, id);
    for (struct gs_items each = gs_items_of(state); gs_items_next(&each);) {
        gs_json_key(&line, each.name);
        gs_json_value(&line, NULL, each.value);
    }
    gs_json_end_object(&line);
    gs_buffer_byte(&line, '\n');
    if (exporting->is_terminal) {
        gs_print_lines(exporting->out, gs_contents_of(&line));
    } else {
        (void)fwrite(line.bytes, 1, line.length, exporting->out);
    }
    gs_buffer_close(&line);
    return 0;
}

static int spool(struct exporting *exporting, struct gs_slice id, struct gs_slice state) {
    const size_t lengths[] = {id.length, state.length};
    gs_export_columns_see(&exporting->columns, &exporting->style, state);
    if (fwrite(lengths, sizeof lengths, 1, exporting->kept) != 1 ||
        fwrite(id.bytes, id.length, 1, exporting->kept) != 1 ||
        fwrite(state.bytes, state.length, 1, exporting->kept) != 1) {
        return complain();
    }
    return 0;
}

/* Writes an item's state, with the notations as further fields. */
static int take_item(struct exporting *exporting, struct gs_slice map, struct gs_slice hidden) {
    const struct gs_export_item item = read_item(map, hidden);
    const char *const names[] = {GS_IMPORT_NAMES, GS_IMPORT_TYPES, GS_IMPORT_EXPIRY};
    const struct gs_slice values[] = {item.names, item.types, item.expiry};
    const struct gs_slice id = gs_item_text(item.id);
    const struct gs_slice state = item.state;
    struct gs_buffer row = {};
    int status = 0;
    gs_buffer_append(&row, state.bytes, state.length);
    for (size_t i = 0; !exporting->values_only && status == 0 && i < sizeof names / sizeof *names; i++) {
        if (gs_map_get(state, names[i]).length > 0) {
            status = gs_cli_fail("export-state", "%s/%.*s has a field named \"%s\"; rename it, or use --values-only",
                                 exporting->type, (int)id.length, (const char *)id.bytes, names[i]);
        } else if (values[i].length > 1) {
            gs_items_set(&row, gs_characters_of(names[i]), values[i]);
        }
    }
    gs_export_summary_see(&exporting->summary, &item);
    exporting->has_homes |= item.home.length > 0;
    status = status != 0 ? status : (exporting->is_table ? spool : write_line)(exporting, id, gs_contents_of(&row));
    gs_buffer_close(&row);
    return status;
}

/* Returns the exit status. It waits for a busy node and, once the export has its moment, for an unavailable one. */
static int ask(struct exporting *exporting, const char *path, bool has_moment) {
    struct gs_cli_client *client = &exporting->client;
    const uint64_t end = gs_mono_ms() + RETRY_MS_MAX;
    while ((gs_cli_send(client, "GET", NULL, "%s", path) == 0 || gs_http_may_try_again(0, client->answer.status)) &&
           (has_moment || gs_slice_is(gs_map_text(client->json, "code"), "overloaded")) && gs_mono_ms() < end) {
        gs_cli_pause(PAUSE_MS);
    }
    return gs_cli_check(client);
}

/* Fetches all pages of the current type in the current shard. */
static int fetch(struct exporting *exporting) {
    struct gs_buffer path = {};
    struct gs_slice next = {};
    int status = 0;
    do {
        path.length = 0;
        gs_buffer_printf(&path, "/state/%s?limit=%d&moment=%s%s", exporting->type, PAGE,
                         exporting->moments[exporting->shards.current.index], next.length > 0 ? "&cursor=" : "");
        gs_buffer_append(&path, next.bytes, next.length);
        gs_buffer_byte(&path, '\0');
        status = ask(exporting, (const char *)path.bytes, true);
        struct gs_items items = {}, hidden = {};
        next = (struct gs_slice){};
        for (struct gs_items each = gs_items_of(exporting->client.json); gs_items_next(&each);) { /* in one pass */
            items = gs_slice_is(each.name, "items") ? gs_items_of(each.value) : items;
            hidden = gs_slice_is(each.name, "hidden") ? gs_items_of(each.value) : hidden;
            next = gs_slice_is(each.name, "next") ? gs_item_text(each.value) : next;
        }
        while (status == 0 && gs_items_next(&items) && gs_items_next(&hidden)) {
            status = take_item(exporting, items.value, hidden.value);
        }
        exporting->summary.erased += gs_show_number(exporting->client.json, "erased");
    } while (status == 0 && next.length > 0);
    gs_buffer_close(&path);
    return status;
}

static void select_type(struct exporting *exporting, struct gs_slice type) {
    gs_items_set(&exporting->types, type, gs_slice_make("\xc3", 1));
}

static int take_moment(struct exporting *exporting) {
    const int status = ask(exporting, "/state?moment=now", false);
    const struct gs_slice list = exporting->client.json;
    gs_show_text(list, "moment", exporting->moments[exporting->shards.current.index], NAME_SIZE);
    for (struct gs_items each = gs_show_items(list, "types"); exporting->is_all && gs_items_next(&each);) {
        select_type(exporting, gs_map_text(each.value, "aggregateType"));
    }
    return exporting->is_all && gs_show_flag(list, "truncated")
               ? gs_cli_fail("export-state", "the game has more than %d types; name them with --type", TYPES_MAX)
               : status;
}

static int in_each_shard(struct exporting *exporting, int (*step)(struct exporting *exporting)) {
    while (gs_shards_next(&exporting->shards)) {
        gs_shards_record(&exporting->shards, step(exporting));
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
    size_t lengths[2];
    gs_export_columns_settle(&exporting->columns);
    gs_buffer_text(&out, exporting->style.is_for_excel ? "\xef\xbb\xbf" : ""); /* Excel needs this BOM */
    gs_export_write_header(&exporting->columns, &exporting->style, &out);
    flush_row(exporting->out, exporting->is_terminal, &out);
    int error = fseek(exporting->kept, 0, SEEK_SET) != 0 ? GS_EIO : 0;
    while (error == 0 && fread(lengths, sizeof lengths, 1, exporting->kept) == 1) {
        const size_t length = lengths[0] + lengths[1];
        item.length = 0;
        uint8_t *to = gs_buffer_reserve(&item, length);
        if (fread(to, 1, length, exporting->kept) != length) {
            error = GS_EIO;
            break;
        }
        gs_export_write_row(&exporting->columns, &exporting->style, gs_slice_make(to, lengths[0]),
                            gs_slice_make(to + lengths[0], lengths[1]), &out);
        flush_row(exporting->out, exporting->is_terminal, &out);
    }
    gs_buffer_close(&out);
    gs_buffer_close(&item);
    return error != 0 ? complain() : 0;
}

struct output {
    char path[PATH_MAX], next[PATH_MAX + sizeof ".next"];
};

/* Makes `type` the current one. Its output has a temporary file next to it, so that a failure leaves the output
 * unchanged. A pipe or a device is written directly. */
static struct output begin_type(struct exporting *exporting, struct gs_slice type) {
    struct output output = {};
    struct stat about;
    (void)snprintf(exporting->type, NAME_SIZE, "%.*s", (int)type.length, (const char *)type.bytes);
    if (exporting->is_folder) {
        (void)snprintf(output.path, PATH_MAX, "%s/%s.%s", exporting->path, exporting->type, exporting->format);
    } else if (exporting->path != NULL) {
        (void)snprintf(output.path, PATH_MAX, "%s", exporting->path);
    }
    const bool is_file = exporting->path != NULL && (stat(output.path, &about) != 0 || S_ISREG(about.st_mode));
    (void)snprintf(output.next, sizeof output.next, "%s%s", output.path, is_file ? ".next" : "");
    return output;
}

static int cannot_write(const char *path) {
    return gs_cli_fail("export-state", "cannot write %s: %s", *path != '\0' ? path : "the output", strerror(errno));
}

static int write_type(struct exporting *exporting, const struct output *output) {
    const uint64_t before = exporting->summary.aggregates;
    exporting->out = exporting->path != NULL ? fopen(output->next, "w") : stdout;
    if (exporting->out == NULL) {
        return cannot_write(output->path);
    }
    exporting->has_homes = false;
    exporting->is_terminal = isatty(fileno(exporting->out)) == 1;
    exporting->kept = exporting->is_table ? tmpfile() : NULL;
    int status = exporting->is_table && exporting->kept == NULL ? complain() : in_each_shard(exporting, fetch);
    status = status == 0 && exporting->is_table ? write_table(exporting) : status;
    bool is_written = fflush(exporting->out) == 0 && ferror(exporting->out) == 0;
    is_written = (exporting->path == NULL || fclose(exporting->out) == 0) && is_written;
    status = status == 0 && !is_written ? cannot_write(output->path) : status;
    if (status == 0 && exporting->summary.aggregates == before) {
        gs_print_to(stderr, "no aggregates of type %s exist\n", exporting->type);
    }
    exporting->summary.types_with_homes += exporting->has_homes;
    if (exporting->kept != NULL) {
        (void)fclose(exporting->kept);
    }
    gs_export_columns_close(&exporting->columns);
    return status;
}

/* A folder with the files of two exports would not be from one moment. */
static int check_folder(const struct exporting *exporting) {
    DIR *folder = mkdir(exporting->path, 0777) == 0 || errno == EEXIST ? opendir(exporting->path) : NULL;
    if (folder == NULL) {
        return cannot_write(exporting->path);
    }
    int status = 0;
    for (const struct dirent *each; exporting->is_all && status == 0 && (each = readdir(folder)) != NULL;) {
        const char *dot = strrchr(each->d_name, '.');
        if (dot != NULL && strcmp(dot + 1, exporting->format) == 0 &&
            gs_items_find(gs_contents_of(&exporting->types), gs_slice_make(each->d_name, (size_t)(dot - each->d_name)))
                    .length == 0) {
            status = gs_cli_fail("export-state",
                                 "%s/%s would not be replaced, because the game has no aggregates of that type; remove "
                                 "the file, or choose another folder",
                                 exporting->path, each->d_name);
        }
    }
    (void)closedir(folder);
    return status;
}

/* No output is replaced before all are complete. */
static int run(struct exporting *exporting) {
    if (exporting->path != NULL && strlen(exporting->path) >= PATH_MAX - (2 * NAME_SIZE)) {
        return gs_cli_fail("export-state", "the path %s is too long", exporting->path);
    }
    int status = in_each_shard(exporting, take_moment);
    status = status == 0 && exporting->is_folder ? check_folder(exporting) : status;
    const struct gs_items types = gs_items_of(gs_contents_of(&exporting->types));
    for (struct gs_items each = types; status == 0 && gs_items_next(&each);) {
        const struct output output = begin_type(exporting, each.name);
        status = write_type(exporting, &output);
    }
    for (struct gs_items each = types; gs_items_next(&each);) {
        const struct output output = begin_type(exporting, each.name);
        if (strcmp(output.next, output.path) != 0 && status != 0) {
            (void)unlink(output.next);
        } else if (strcmp(output.next, output.path) != 0 && gs_file_commit(output.next, output.path, NULL) != 0) {
            status = cannot_write(output.path);
        }
    }
    if (status == 0) {
        gs_export_summary_print(&exporting->summary, &exporting->client);
    }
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
    struct exporting exporting = {.shards = {.command = "export-state"}, .format = "csv", .style = {.id = "id"}};
    const char *types[TYPES_MAX];
    uint32_t type_count = 0;
    const char *sheet = NULL;
    struct gs_option options[] = {
        {"type", "aggregate type; can be repeated", .value = types, .max = TYPES_MAX, .count = &type_count},
        {"all", "export every type that the token covers", .flag = &exporting.is_all},
        {"values-only", "omit field types, expiry times, and the `once` names that prevent repeated rewards",
         .flag = &exporting.values_only},
        {"format", "csv (default) or jsonl", .value = &exporting.format},
        {"excel", "format for Excel in a locale whose decimal mark is point (1.5) or comma (1,5)", .value = &sheet},
        {"id", "name of the id column (default: id)", .value = &exporting.style.id},
        {"out", "output file (default: standard output), or the folder for several types", .value = &exporting.path},
        gs_option_url(&exporting.shards, GS_URL_HELP),
        gs_option_token_file(&exporting.shards, GS_TOKEN_HELP),
        gs_option_shard(&exporting.shards, GS_SHARD_HELP_ALL),
        {0},
    };
    gs_options_parse("export-state", "--type TYPE…|--all [--format csv|jsonl] [--out FILE|FOLDER] …", argc, argv,
                     options, NULL, 0);
    if (exporting.is_all == (type_count > 0)) {
        return gs_cli_usage("export-state", "either --type or --all is required");
    }
    struct stat about;
    exporting.is_folder =
        type_count != 1 || (exporting.path != NULL && stat(exporting.path, &about) == 0 && S_ISDIR(about.st_mode));
    if (exporting.is_folder && exporting.path == NULL) {
        return gs_cli_usage("export-state", "several types need --out FOLDER");
    }
    if (!read_style(exporting.format, sheet, &exporting)) {
        return 2;
    }
    if (!gs_connection_read_token(&exporting.shards)) {
        return 1;
    }
    exporting.client.shards = &exporting.shards;
    int status = gs_shards_select_all(&exporting.shards);
    for (uint32_t i = 0; status == 0 && i < type_count; i++) {
        select_type(&exporting, gs_characters_of(types[i]));
        if (!gs_id_valid(gs_characters_of(types[i]))) {
            status =
                gs_cli_fail("export-state", "\"%s\" is not a type name; repeat --type for several types", types[i]);
        }
    }
    status = status != 0 ? status : run(&exporting);
    gs_buffer_close(&exporting.types);
    gs_cli_client_close(&exporting.client);
    return status;
}
