/* `globalstate confirm-disk`: tells a running region that its disk holds all that it wrote, and waits until the region
 * has taken over its earlier rights and homes. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"

#include <globalstate/json.h>

enum { PAUSE_MS = 500, ATTEMPTS = 120 };

static const char command[] = "confirm-disk";

static int confirm(const struct gs_shards *shards) {
    struct gs_cli_client client = {.shards = shards, .accepts_text = true};
    bool done = false;
    int status = 0;
    for (int i = 0; status == 0 && !done && i < ATTEMPTS; i++) {
        gs_cli_pause(i > 0 ? PAUSE_MS : 0);
        status = gs_cli_request(&client, "POST", NULL, "/cluster/confirm-disk");
        done = gs_show_flag(client.json, "done");
    }
    gs_cli_client_close(&client);
    if (status == 0 && !done) {
        return gs_cli_fail(command, "%s accepted the confirmation but has not finished applying it; check its /health",
                           shards->url);
    }
    if (status == 0) {
        gs_print("the disk is confirmed: the region can use its bounded-counter rights and its homes again\n");
    }
    return status;
}

int gs_cli_confirm_disk(int argc, char **argv) {
    struct gs_shards shards = {.command = command};
    struct gs_option options[] = {
        gs_option_url(&shards, "URL of the node whose /health reports disk_unconfirmed" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&shards, GS_SHARD_HELP_ONE),
        {0},
    };
    gs_options_parse(command, "[--url URL] [--token-file FILE] [--shard I]", argc, argv, options, NULL, 0);
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    int status = gs_shards_select_one(&shards);
    return status != 0 ? status : confirm(&shards);
}
