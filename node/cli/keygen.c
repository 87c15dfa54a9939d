#include "gossip/trust.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/core/write/dot_names.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

int gs_cli_keygen(int argc, char **argv) {
    const char *region = NULL;
    const char *out = NULL;
    struct gs_option options[] = {
        {"region", "region name (required)", .value = &region},
        {"out", "key file to create; never overwritten (required)", .value = &out},
        {0},
    };
    gs_options_parse("keygen", "--region NAME --out FILE", argc, argv, options, NULL, 0);
    if (region == NULL || out == NULL) {
        return gs_cli_usage("keygen", "--region and --out are required");
    }
    if (!gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage("keygen", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)", region,
                            GS_REGION_NAME_MAX);
    }
    if (gs_is_dot_name(gs_slice_make(region, strlen(region)))) {
        return gs_cli_usage("keygen", "--region: " GS_DOT_NAME_REASON);
    }
    struct gs_key_pair pair;
    struct gs_problem problem = {0};
    if (gs_key_file_create(out, &pair, &problem) != 0) {
        return gs_cli_fail("keygen", "%s", problem.detail);
    }
    char text[45];
    gs_public_key_text(&pair.public_key, text);
    gs_print("%s %s\n", region, text);
    sodium_memzero(&pair, sizeof pair);
    return 0;
}
