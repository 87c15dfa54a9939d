/* `globalstate home TYPE/ID` shows an aggregate's home. With --move, it transfers the ownership. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"

#include "gossip/batch.h"
#include "gossip/identity.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { RESPONSE_DEPTH = 8, NAME_SIZE = 129, PATH_SIZE = 2 * NAME_SIZE + 16 };

struct request {
    const char *aggregate, *url, *token_file, *move;
    bool json;
};

static bool is_true(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 && gs_value_kind(value) == GS_KIND_BOOL && gs_read_bool(&reader);
}

/* Returns a string of the response, or an empty slice for null. */
static struct gs_slice read_text(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 && gs_value_kind(value) == GS_KIND_STR ? gs_read_str(&reader, SIZE_MAX)
                                                                   : (struct gs_slice){0};
}

static void show_missing(struct gs_slice missing) {
    struct gs_reader reader;
    gs_reader_init(&reader, missing.bytes, missing.length);
    gs_print(
        "Homes are not active for this type yet. All regions can write to it until these regions confirm the schema:");
    for (uint32_t left = missing.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        gs_print(" %.*s", (int)name.length, (const char *)name.bytes);
    }
    gs_print("\n");
}

static void show(const struct request *request, struct gs_slice answer) {
    struct gs_slice region = read_text(gs_map_get(answer, "region"));
    struct gs_slice since = read_text(gs_map_get(answer, "since"));
    if (!is_true(gs_map_get(answer, "agreed"))) {
        show_missing(gs_map_get(answer, "missing"));
    } else if (region.length == 0) {
        gs_print("%s has no home yet: the regions are still agreeing on the cluster membership\n", request->aggregate);
    } else if (since.length == 0) {
        gs_print("%.*s becomes the home of %s at the first write\n", (int)region.length, (const char *)region.bytes,
                 request->aggregate);
    } else {
        gs_print("%.*s is the home of %s since %.*s\n", (int)region.length, (const char *)region.bytes,
                 request->aggregate, (int)since.length, (const char *)since.bytes);
    }
}

static int show_response(const struct request *request, const struct gs_http_answer *answer) {
    struct gs_buffer value = {0};
    struct gs_problem problem = {0};
    int status = 0;
    if (request->json) {
        gs_print("%.*s\n", (int)answer->body.length, (const char *)answer->body.bytes);
    } else if (gs_json_parse((const char *)answer->body.bytes, answer->body.length, RESPONSE_DEPTH, &value, &problem) !=
               0) {
        status = gs_cli_fail("home", "%s returned invalid JSON: %s", request->url, problem.detail);
    } else {
        show(request, gs_slice_make(value.bytes, value.length));
    }
    gs_buffer_close(&value);
    return status;
}

static int call(const struct request *request, const char *token) {
    struct gs_http_client *client = gs_http_client_new(request->url, token);
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    struct gs_buffer body = {0};
    char path[PATH_SIZE];
    char refusal[512] = "";
    snprintf(path, sizeof path, "/state/%s/home", request->aggregate);
    if (request->move != NULL) {
        gs_json_object(&body, NULL);
        gs_json_text(&body, "region", request->move);
        gs_json_end_object(&body);
    }
    int error = client == NULL || body.failed != 0
                    ? GS_ENOMEM
                    : gs_http_client_call(client, request->move != NULL ? "POST" : "GET", path,
                                          gs_slice_make(body.bytes, body.length), NULL, &answer, &problem);
    int status = 0;
    if (error != 0) {
        status = gs_cli_fail("home", "%s: %s", request->url,
                             problem.detail[0] != '\0' ? problem.detail : gs_error_message(error));
    } else if (answer.status != 200) {
        gs_http_answer_refusal(&answer, refusal, sizeof refusal);
        status = gs_cli_fail("home", "%s: %s", request->url, refusal);
    } else {
        status = show_response(request, &answer);
    }
    gs_buffer_close(&body);
    gs_buffer_close(&answer.body);
    gs_http_client_free(client);
    return status;
}

/* Returns true for a text such as "player/ada". */
static bool names_aggregate(const char *text) {
    const char *slash = strchr(text, '/');
    return slash != NULL && gs_id_valid(gs_slice_make(text, (size_t)(slash - text))) &&
           gs_id_valid(gs_slice_make(slash + 1, strlen(slash + 1)));
}

int gs_cli_home(int argc, char **argv) {
    static const char synopsis[] = "TYPE/ID [--move REGION] [--url URL] [--token-file FILE] [--json]";
    struct request request = {.url = "http://127.0.0.1:8087"};
    struct gs_option options[] = {
        {"move", &request.move, 1, 0, "transfer ownership to this region"},
        {"url", &request.url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &request.token_file, 1, 0, "file containing a JWT; --move requires scope admin"},
        {"json", NULL, 1, 0, "print JSON"},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse("home", synopsis, argc, argv, options, &request.aggregate, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (words != 1 || !names_aggregate(request.aggregate)) {
        return gs_cli_usage("home", "specify one aggregate, such as sword/excalibur");
    }
    if (request.move != NULL && !gs_region_name_valid(request.move, strlen(request.move))) {
        return gs_cli_usage("home", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)",
                            request.move, GS_REGION_NAME_MAX);
    }
    request.json = options[3].count > 0;
    struct gs_buffer token = {0};
    if (gs_region_token("home", request.token_file, &token) != 0) {
        return 1;
    }
    int status = call(&request, (const char *)token.bytes);
    gs_buffer_close(&token);
    return status;
}
