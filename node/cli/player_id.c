/* `globalstate player-id SUB`: prints a player id. It needs no node. */
#include "node/base/player_id.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"

#include <globalstate/codec.h>

#include <string.h>

int gs_cli_player_id(int argc, char **argv) {
    struct gs_option options[] = {{0}};
    const char *sub = NULL;
    const uint32_t words = gs_options_parse("player-id", "SUB", argc, argv, options, &sub, 1);
    if (words != 1 || sub[0] == '\0' || !gs_utf8_valid(sub, strlen(sub))) {
        return gs_cli_usage("player-id", "specify the sub claim of a player's token in UTF-8, such as 'auth0|ada'");
    }
    const struct gs_player_names player = gs_player_from_sub(gs_slice_make(sub, strlen(sub)));
    gs_print("%s\n", player.id);
    return 0;
}
