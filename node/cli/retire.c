/* `globalstate retire REGION`: asks a running region to retire another one for good. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"

#include "gossip/identity.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

struct request {
    const char *region, *url, *token_file, *rights_to, *reason;
    bool json;
};

static int make_body(const struct request *request, struct gs_buffer *body) {
    gs_json_object(body, NULL);
    if (request->rights_to != NULL) {
        gs_json_text(body, "rightsTo", request->rights_to);
    }
    if (request->reason != NULL) {
        gs_json_text(body, "reason", request->reason);
    }
    gs_json_end_object(body);
    return body->failed;
}

static int retire(const struct request *request, const char *token) {
    struct gs_http_client *client = gs_http_client_new(request->url, token);
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    struct gs_buffer body = {0};
    char path[GS_REGION_NAME_MAX + 32];
    char refusal[512] = "";
    snprintf(path, sizeof path, "/peers/%s/retire", request->region);
    int error = client == NULL || make_body(request, &body) != 0
                    ? GS_ENOMEM
                    : gs_http_client_call(client, "POST", path, gs_slice_make(body.bytes, body.length), NULL, &answer,
                                          &problem);
    if (error == 0 && answer.status != 200) {
        gs_http_answer_refusal(&answer, refusal, sizeof refusal);
    } else if (error == 0 && request->json) {
        gs_print("%.*s\n", (int)answer.body.length, (const char *)answer.body.bytes);
    } else if (error == 0) {
        gs_print("%s is retired; %s receives its bounded-counter rights\n", request->region,
                 request->rights_to != NULL ? request->rights_to : "the region at --url");
    }
    gs_buffer_close(&body);
    gs_buffer_close(&answer.body);
    gs_http_client_free(client);
    if (error != 0) {
        return gs_cli_fail("retire", "%s: %s", request->url,
                           problem.detail[0] != '\0' ? problem.detail : gs_error_message(error));
    }
    return refusal[0] == '\0' ? 0 : gs_cli_fail("retire", "%s: %s", request->url, refusal);
}

int gs_cli_retire(int argc, char **argv) {
    static const char synopsis[] =
        "REGION [--url URL] [--rights-to REGION] [--reason TEXT] [--token-file FILE] [--json]";
    struct request request = {.url = "http://127.0.0.1:8087"};
    const char *region = NULL;
    struct gs_option options[] = {
        {"url", &request.url, 1, 0, "node of a remaining region (default http://127.0.0.1:8087)"},
        {"rights-to", &request.rights_to, 1, 0,
         "region that receives the bounded-counter rights (default: the region at --url)"},
        {"reason", &request.reason, 1, 0, "reason for the retirement, recorded in the event history"},
        {"token-file", &request.token_file, 1, 0, "file containing a JWT with scope admin"},
        {"json", NULL, 1, 0, "print JSON"},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse("retire", synopsis, argc, argv, options, &region, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (words != 1) {
        return gs_cli_usage("retire", "specify the one region to retire permanently");
    }
    if (!gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage("retire", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)", region,
                            GS_REGION_NAME_MAX);
    }
    request.region = region;
    request.json = options[4].count > 0;
    struct gs_buffer token = {0};
    if (gs_region_token("retire", request.token_file, &token) != 0) {
        return 1;
    }
    int status = retire(&request, (const char *)token.bytes);
    gs_buffer_close(&token);
    return status;
}
