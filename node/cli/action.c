/* `globalstate action run NAME ARGS`: calls an action, and prints the response. */
#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/base/player_id.h"
#include "node/base/system/terminal.h"
#include "node/cli/action_each.h"
#include "node/cli/backend/schema_location.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/runtime/gateway/controls.h"

#include <string.h>

enum { DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, TEXT_SIZE = 512, RUN_BYTES_MAX = 64 };

struct call {
    const char *name, *args;
    struct gs_player_names player; /* `id` is "" for a call without a player */
    bool is_dry_run;
};

static int report_problem(const struct call *call, struct gs_cli_client *client) {
    const struct gs_schema_file file = {.kind = GS_FILE_ACTION, .name = call->name};
    struct gs_lua_location location;
    char reason[TEXT_SIZE];
    char field[TEXT_SIZE];
    char detail[TEXT_SIZE];
    const struct gs_slice output = gs_map_text(client->json, "output");
    for (size_t i = 0; i < output.length; i++) { /* the tab between the values of `print` would be escaped */
        client->value.bytes[(size_t)(output.bytes - client->value.bytes) + i] =
            output.bytes[i] == '\t' ? ' ' : output.bytes[i];
    }
    gs_print_lines(stderr, output);
    gs_print_lines(stderr, gs_map_text(client->json, "traceback"));
    gs_show_text(client->json, "reason", reason, sizeof reason);
    gs_show_text(client->json, "field", field, sizeof field);
    gs_show_text(client->json, "detail", detail, sizeof detail);
    if (reason[0] != '\0') {
        const char *note = strstr(detail, GS_RELOAD_NOTE);
        return gs_cli_fail("action", "%s was rejected: %s%s", call->name, reason, note != NULL ? note : "");
    }
    if (gs_schema_locate_lua("", &file, detail, &location)) {
        const bool may_need_player = call->player.id[0] == '\0' && strstr(detail, " nil") != NULL;
        return gs_cli_fail("action", "%s:%lu: %s%s", location.path, location.line, location.message,
                           may_need_player ? "; ctx.player is nil without --player" : "");
    }
    if (client->answer.status == 422 && strcmp(field, "/source") == 0) {
        return gs_cli_fail("action", "actions/%s.lua: %s", call->name, detail);
    }
    gs_http_answer_refusal(&client->answer, detail, sizeof detail);
    return gs_cli_fail("action", "%s%s%s: %s", call->name, field[0] != '\0' ? ", " : "", field, detail);
}

static int send_call(const struct call *call, const struct gs_shards *shards) {
    struct gs_cli_client client = {.shards = shards};
    struct gs_buffer args = {0};
    struct gs_buffer *text = &client.answer.body;
    const bool has_player = call->player.id[0] != '\0';
    const char *dry_run = has_player ? "&dryRun=true" : "?dryRun=true";
    int status = 0;
    gs_buffer_text(&args, call->args);
    if (gs_cli_send(&client, "POST", &args, "/actions/%s%s%s%s", call->name, has_player ? "?player=" : "",
                    call->player.id, call->is_dry_run ? dry_run : "") == 0) {
        status =
            gs_cli_fail("action", "%s%s", client.problem.detail, call->is_dry_run ? "" : "; the action may have run");
    } else if (client.answer.status / 100 != 2) {
        status = report_problem(call, &client);
    } else {
        text->length -= text->length > 0 && text->bytes[text->length - 1] == '\n' ? 1 : 0;
        gs_cli_print_line(stdout, text);
    }
    gs_buffer_close(&args);
    gs_cli_client_close(&client);
    return status;
}

static int read_args(const char *args, struct gs_buffer *value) {
    struct gs_problem problem = {0};
    const bool is_json = gs_json_parse(args, strlen(args), DEPTH_MAX, value, &problem) == 0;
    const bool is_object = is_json && gs_value_kind(gs_contents_of(value)) == GS_KIND_MAP;
    return is_object ? 0
                     : gs_cli_usage("action", "ARGS must be a JSON object, such as '{\"count\":1}'%s%s",
                                    is_json ? "" : ": ", problem.detail);
}

static int check_each(const struct gs_each_options *each, bool has_player) {
    if (each->type == NULL) {
        const char *option = each->run != NULL        ? "run"
                             : each->skips_rules      ? "skip-rules"
                             : each->filter_count > 0 ? "where"
                                                      : NULL;
        return option == NULL ? 0 : gs_cli_usage("action", "--%s requires --each TYPE", option);
    }
    if (!gs_id_valid(gs_characters_of(each->type)) || strncmp(each->type, "gs.", 3) == 0) {
        return gs_cli_usage("action", "--each must name a type of your aggregates");
    }
    if (each->run == NULL && !each->is_dry_run) {
        return gs_cli_usage("action", "--each requires --run NAME: the same name continues a run and repeats no call, "
                                      "and a new name calls the action for every aggregate again");
    }
    if (each->run != NULL && (!gs_id_valid(gs_characters_of(each->run)) || strlen(each->run) > RUN_BYTES_MAX)) {
        return gs_cli_usage("action", "--run must be 1 to %d letters, digits or the characters _ . : -", RUN_BYTES_MAX);
    }
    return has_player || gs_map_get(each->args, "id").length > 0
               ? gs_cli_usage("action", "--each sets the argument id; omit it from ARGS, and omit --player")
               : 0;
}

int gs_cli_action(int argc, char **argv) {
    struct gs_shards shards = {.command = "action"};
    const char *player = NULL;
    const char *words[3] = {"", "", "{}"};
    struct gs_each_options each = {0};
    struct gs_option options[] = {
        {"dry-run", "print the event that the call would write, and write nothing", .flag = &each.is_dry_run},
        {"player", "call the action for this player: a player id, or a token's sub claim", .value = &player},
        {"each", "call it for each aggregate of this type, as args.id; also needs sync:read", .value = &each.type},
        {"run", "required with --each: the run's name, under which it continues and repeats no call",
         .value = &each.run},
        {"where", "with --each: only aggregates whose indexed field matches, as in /level:gte:10 (repeatable)",
         .value = each.filters, .max = GS_EACH_FILTERS_MAX, .count = &each.filter_count},
        {"skip-rules", "with --each: skip transitions, maxGain and the check (needs the scope admin)",
         .flag = &each.skips_rules},
        gs_option_url(&shards, GS_URL_HELP),
        gs_option_token_file(&shards, GS_TOKEN_HELP " with scopes events:write and state:read"),
        gs_option_shard(&shards, "with shards: the shard to use (default: that of --player; all for --each)"),
        {0},
    };
    gs_options_parse("action",
                     "run NAME [ARGS] [--player PLAYER | --each TYPE --run NAME [--where FILTER]] [--dry-run] "
                     "[--url URL] [--token-file FILE] [--shard I]",
                     argc, argv, options, words, 3);
    if (strcmp(words[0], "run") != 0 || !gs_id_valid(gs_characters_of(words[1]))) {
        return gs_cli_usage("action", "specify run and an action's name: globalstate action run buy '{\"count\":1}'");
    }
    if (player != NULL && player[0] == '\0') {
        return gs_cli_usage("action", "--player must not be empty");
    }
    struct call call = {.name = words[1], .args = words[2], .is_dry_run = each.is_dry_run};
    call.player = player != NULL ? gs_player_from_name(gs_characters_of(player)) : call.player;
    struct gs_buffer args = {0};
    int status = read_args(call.args, &args);
    each.action = call.name;
    each.args = gs_contents_of(&args);
    status = status != 0 ? status : check_each(&each, player != NULL);
    status = status == 0 && !gs_connection_read_token(&shards) ? 1 : status;
    if (status == 0 && each.type != NULL) {
        status = gs_action_run_each(&each, &shards);
    } else if (status == 0) {
        status = player != NULL && shards.option == NULL ? gs_shards_select_owner(&shards, call.player.id)
                                                         : gs_shards_select_one(&shards);
        status = status != 0 ? status : send_call(&call, &shards);
    }
    gs_buffer_close(&args);
    return status;
}
