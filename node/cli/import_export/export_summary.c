#include "node/cli/import_export/export_summary.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/show.h"

#include <inttypes.h>

void gs_export_summary_see(struct gs_export_summary *summary, const struct gs_export_item *item) {
    const bool is_logged = gs_items_of(item->vector).left > 0;
    summary->aggregates++;
    summary->unlogged += !is_logged;
    summary->events += is_logged ? (uint64_t)gs_item_integer(item->version) : 0;
    summary->rights += gs_items_of(item->rights).left;
    summary->conflicts += gs_items_of(item->conflicts).left;
    summary->timers += (uint64_t)gs_item_integer(item->timers);
    summary->seasons += (uint64_t)gs_item_integer(item->seasons);
    summary->hyperloglogs += (uint64_t)gs_item_integer(item->hyperloglogs);
}

static void print_count(const char *label, uint64_t count) {
    if (count > 0) {
        gs_print_to(stderr, "  %s: %" PRIu64 "\n", label, count);
    }
}

void gs_export_summary_print(struct gs_export_summary *summary, struct gs_cli_client *client) {
    struct gs_slice next = {};
    long status = 0;
    do {
        status = gs_cli_send(client, "GET", NULL, "/bans?limit=1000%s%.*s", next.length > 0 ? "&cursor=" : "",
                             (int)next.length, next.length > 0 ? (const char *)next.bytes : "");
        summary->bans += gs_show_items(client->json, "items").left;
        next = gs_map_text(client->json, "next");
    } while (status == 200 && next.length > 0);
    gs_print_to(stderr, "exported %" PRIu64 " aggregate%s as of one moment%s\n", summary->aggregates,
                summary->aggregates == 1 ? "" : "s",
                gs_shards_are_several(client->shards)
                    ? " in each shard; a transfer between shards may be in progress in the files"
                    : "");
    print_count("volatile, and therefore read at different times", summary->unlogged);
    print_count("omitted, because they were erased during the export", summary->erased);
    gs_print_to(stderr, "an export does not carry:\n");
    gs_print_to(stderr, "  history, in changes: %" PRIu64 "\n", summary->events);
    print_count("pending timers", summary->timers);
    print_count("the seasons of leaderboards", summary->seasons);
    print_count("the contents of hyperloglogs", summary->hyperloglogs);
    print_count("the regions' shares of bounded counters", summary->rights);
    print_count("the homes of types", summary->types_with_homes);
    print_count("conflicts", summary->conflicts);
    print_count("bans", summary->bans);
    gs_print_to(stderr, "%sfor a full copy of the game, use `globalstate staging`\n",
                status == 200 ? "" : "  bans: not counted; that needs the scope admin\n");
}
