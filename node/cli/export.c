/* `globalstate export`: everything that a region has written down about one aggregate or one subject, one JSON
 * document a line. */
#include "node/base/system/terminal.h"
#include "node/cli/aggregate_path.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_DEPTH = 40, PAGE = 500 };

static void print_all(struct gs_slice answer, const char *list, const char *kind) {
    struct gs_slice items = gs_map_get(answer, list);
    struct gs_reader reader;
    gs_reader_init(&reader, items.bytes, items.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_value_kind(items) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0;
         left--) {
        struct gs_buffer line = {0};
        gs_json_object(&line, NULL);
        gs_json_value(&line, kind, gs_skip_value(&reader));
        gs_json_end_object(&line);
        gs_cli_print_line(stdout, &line);
    }
    fflush(stdout);
}

static void print_page(struct gs_slice page) {
    struct gs_slice state = gs_map_get(page, "state");
    if (state.length > 0) {
        struct gs_buffer line = {0};
        gs_json_object(&line, NULL);
        gs_json_value(&line, "state", state);
        gs_json_end_object(&line);
        gs_cli_print_line(stdout, &line);
    }
    print_all(page, "timers", "timer");
    print_all(page, "events", "event");
    print_all(page, "conflicts", "conflict");
    print_all(page, "violations", "violation");
    print_all(page, "audit", "audit");
}

/* One page: the exit status; `ret_next` (owned by the caller) is NULL at the end. */
static int show_page(struct gs_region_view *region, const struct gs_buffer *route, const char *cursor,
                     char **ret_next) {
    struct gs_buffer path = {0};
    struct gs_buffer value = {0};
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    int status = 0;
    gs_buffer_append(&path, route->bytes, route->length);
    gs_buffer_printf(&path, "?limit=%d%s%s", PAGE, cursor != NULL ? "&cursor=" : "", cursor != NULL ? cursor : "");
    gs_buffer_byte(&path, '\0');
    if (path.failed != 0 || gs_http_client_call(region->client, "GET", (const char *)path.bytes, (struct gs_slice){0},
                                                NULL, &answer, &problem) != 0) {
        status = gs_cli_fail("export", "%s: %s", region->url, problem.detail);
    } else if (answer.status != 200) {
        status = gs_cli_fail("export", "%s returned %ld: %.*s", region->url, answer.status, (int)answer.body.length,
                             (const char *)answer.body.bytes);
    } else if (gs_json_parse((const char *)answer.body.bytes, answer.body.length, ANSWER_DEPTH, &value, &problem) !=
               0) {
        status = gs_cli_fail("export", "%s returned invalid JSON: %s", region->url, problem.detail);
    }
    if (status == 0) {
        struct gs_slice map = gs_slice_make(value.bytes, value.length);
        struct gs_slice next = gs_map_get(map, "next");
        print_page(map);
        if (gs_value_kind(next) == GS_KIND_STR) {
            struct gs_reader reader;
            gs_reader_init(&reader, next.bytes, next.length);
            struct gs_slice text = gs_read_str(&reader, SIZE_MAX);
            *ret_next = calloc(1, text.length + 1); /* no strndup: the text has no end of its own */
            if (*ret_next != NULL) {
                memcpy(*ret_next, text.bytes, text.length);
            }
            status = *ret_next == NULL ? gs_cli_fail("export", "out of memory") : 0;
        }
    }
    gs_buffer_close(&path);
    gs_buffer_close(&value);
    gs_buffer_close(&answer.body);
    return status;
}

static int show(struct gs_region_view *region, struct gs_shard shard, const struct gs_buffer *route, const char *from) {
    char *cursor = from != NULL ? strdup(from) : NULL;
    int status = 0;
    gs_http_client_name_shard(region->client, shard);
    do {
        char *next = NULL;
        status = show_page(region, route, cursor, &next);
        if (status != 0 && cursor != NULL && shard.count > 0) {
            gs_print_to(stderr, "to resume the export, add: --shard %u --cursor %s\n", shard.index, cursor);
        } else if (status != 0 && cursor != NULL) {
            gs_print_to(stderr, "to resume the export, add: --cursor %s\n", cursor);
        }
        free(cursor);
        cursor = next;
    } while (status == 0 && cursor != NULL);
    free(cursor);
    return status;
}

/* A subject's events can be in any shard, but a cursor belongs to one. */
static int show_shards(struct gs_region_view *region, struct gs_shards *shards, const struct gs_buffer *route,
                       const char *cursor) {
    int status = cursor != NULL ? gs_shards_select_one(shards) : gs_shards_select_all(shards);
    while (status == 0 && gs_shards_next(shards)) {
        gs_shards_record(shards, show(region, shards->current, route, cursor));
    }
    return status != 0 ? status : gs_shards_finish(shards, "the export is incomplete; --shard exports a single shard");
}

int gs_cli_export(int argc, char **argv) {
    const char *url = "http://127.0.0.1:8087";
    const char *token_file = NULL;
    const char *subject = NULL;
    const char *cursor = NULL;
    const char *shard = NULL;
    struct gs_option options[] = {
        {"subject", &subject, 1, 0, "export what this token subject wrote, instead of an aggregate"},
        {"url", &url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"cursor", &cursor, 1, 0, "resume at the cursor that a failed export printed"},
        {"shard", &shard, 1, 0, "with --subject: cover only this shard (default: all shards, through the router)"},
        {NULL, NULL, 0, 0, NULL},
    };
    const char *name = NULL;
    char path[GS_AGGREGATE_PATH_SIZE];
    uint32_t words = 0;
    int parsed = gs_options_parse(
        "export", "(TYPE/ID | --subject SUBJECT [--shard I]) [--url URL] [--token-file FILE] [--cursor CURSOR]", argc,
        argv, options, &name, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if ((subject == NULL) == (name == NULL)) {
        return gs_cli_usage("export", "exactly one of TYPE/ID and --subject is required");
    }
    if (name != NULL && shard != NULL) {
        return gs_cli_usage("export", GS_SHARD_IMPLIED);
    }
    if (name != NULL && !gs_aggregate_path(name, "export", path)) {
        return 2;
    }
    struct gs_buffer token = {0};
    struct gs_buffer route = {0};
    struct gs_region_view region = {0};
    if (gs_region_token("export", token_file, &token) != 0) {
        return 1;
    }
    if (name != NULL) {
        gs_buffer_text(&route, path);
    } else {
        gs_subject_path_write(subject, "export", &route);
    }
    struct gs_shards shards = {.command = "export", .url = url, .token = (const char *)token.bytes, .option = shard};
    int status = route.failed != 0 || gs_region_open(&region, url, (const char *)token.bytes) != 0
                     ? gs_cli_fail("export", "out of memory")
                 : name != NULL ? show(&region, (struct gs_shard){0}, &route, cursor)
                                : show_shards(&region, &shards, &route, cursor);
    gs_region_close(&region);
    gs_buffer_close(&route);
    gs_buffer_close(&token);
    return status;
}
