/* Wins three battles without blocking a frame, and follows the player's gold.
 * Usage: game_loop http://localhost:8087 */
#include <globalstate/client_async.h>
#include <globalstate/client_patch.h>

#include <stdio.h>
#include <stdlib.h>

static int battles, failures;

static void on_done(void *context, int error, const struct gs_reply *reply) {
    if (error != 0) {
        printf("%s failed: %s\n", (const char *)context, reply->detail);
        failures++;
    }
}

static void on_update(void *context, const struct gs_update *update) {
    (void)context;
    if (update->kind == GS_UPDATE_CHANGE) {
        printf("%s has %lld gold\n", update->id, (long long)gs_json_find_integer(update->json, "/state/gold", 0));
    }
}

int main(int count, char **arguments) {
    const char *regions[] = {count > 1 ? arguments[1] : "http://localhost:8087", NULL};
    static struct gs_async_options options; /* static, and therefore zeroed */
    options.regions = regions;
    options.token = getenv("TOKEN");
    struct gs_async *client = gs_async_new(&options);
    if (client == NULL) {
        return 1;
    }

    static const struct gs_selector ada = {"player", "ada", NULL};
    static struct gs_watch_options watch;
    static char watching[] = "the live query", writing[] = "a write";
    watch.aggregates = &ada;
    watch.aggregate_count = 1;
    watch.update = on_update;
    int64_t query = gs_async_watch(client, &watch, on_done, watching);

    struct gs_patch *victory = gs_patch_new();
    gs_patch_increment(victory, "/gold", 10);
    gs_patch_increment(victory, "/wins", 1);
    for (int64_t wins = 0; wins < 3 && query > 0 && failures == 0;) { /* one iteration is one frame */
        gs_async_poll(client);
        if (battles < 3) {
            failures += gs_async_patch_state(client, "player", "ada", gs_patch_json(victory), on_done, writing) < 0;
            battles++;
        }
        const char *player = gs_async_state(client, query, "player", "ada");
        wins = player != NULL ? gs_json_find_integer(player, "/state/wins", 0) : 0;
        gs_async_wait(client, 16); /* a game renders here instead */
    }
    gs_patch_free(victory);
    gs_async_free(client);
    return query < 0 || failures > 0;
}
