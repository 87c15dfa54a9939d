/* `globalstate compact`: converts the database of a stopped node to the compact layout (postgresql.md). */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/store/conversion.h"
#include "node/store/engine.h"

#include <stdlib.h>

static void name_loss(const char *text) {
    gs_print_to(stderr, "globalstate compact: the conversion would lose the %s\n", text);
}

int gs_cli_compact(int argc, char **argv) {
    const char *url = NULL;
    bool is_confirmed = false;
    struct gs_progress display = {.json = false};
    struct gs_option options[] = {
        {"store", "PostgreSQL database of a stopped region (default: DATABASE_URL)", .value = &url},
        {"yes", "confirm that the database cannot return to the plain layout (required)", .flag = &is_confirmed},
        gs_option_json(&display.json),
        {0},
    };
    gs_options_parse("compact", "[--store URL] --yes [--json]", argc, argv, options, NULL, 0);
    url = url != NULL ? url : getenv("DATABASE_URL");
    if (url == NULL || url[0] == '\0') {
        return gs_cli_usage("compact", "--store is required, unless DATABASE_URL is set");
    }
    struct gs_problem problem = {0};
    const struct gs_store_engine *engine = gs_store_engine_of(url, &problem);
    if (engine == NULL || engine->compact == NULL) {
        return gs_cli_usage("compact", "%s",
                            engine == NULL ? problem.detail : "only a PostgreSQL database has a layout to convert");
    }
    if (!is_confirmed) {
        return gs_cli_usage("compact",
                            "the conversion is permanent; read \"Layouts\" in docs/operations/postgresql.md, take a "
                            "backup, and add --yes");
    }
    const struct gs_copy_progress progress = {.report = gs_progress_report, .context = &display};
    if (engine->compact(gs_store_location(engine, url), &progress, name_loss, &problem) != 0) {
        gs_progress_interrupt(&display);
        return gs_cli_fail("compact", "%s", problem.detail);
    }
    gs_print("%s\n", display.json ? "{\"layout\":\"compact\"}" : "The database has the compact layout.");
    return 0;
}
