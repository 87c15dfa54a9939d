/* Players win battles, and everybody sees it at once. Stop the node meanwhile, and start it again: nothing is lost.
 * cc example.c $(pkg-config --cflags --libs globalstate-client) && ./a.out http://localhost:8087 */
#include <globalstate/client.h>
#include <stdio.h>
#include <stdlib.h>

static int show(void *context, const char *event) {
    char name[64], what[64];
    gs_json_find_text(event, "/aggregateId", name, sizeof name);
    gs_json_find_text(event, "/eventType", what, sizeof what);
    printf("%s: %s, %d\n", name, what, ++*(int *)context);
    return 0;
}

int main(int count, char **arguments) {
    const char *local[] = {"http://localhost:8087", NULL}; /* addresses of regions, the nearest first */
    struct gs_client_options options = {count > 1 ? (const char *const *)arguments + 1 : local, getenv("TOKEN"), 0};
    struct gs_client *client = gs_client_new(&options);
    struct gs_live *live = gs_live_new("player", NULL, NULL);
    struct gs_reply reply;
    int seen = 0, error = client == NULL || live == NULL ? GS_ENOMEM : gs_live_listen(live, client, 0, show, &seen);
    for (int battle = 1; battle <= 30 && error == 0; battle++) {
        error = gs_client_patch_state(client, "player", "ada",
                                      "{\"eventType\":\"battle.won\",\"ops\":["
                                      "{\"op\":\"increment\",\"path\":\"/gold\",\"by\":10}]}",
                                      &reply);
        printf("battle %d: %s ada has %lld gold\n", battle, error != 0 ? reply.detail : "won,",
               (long long)gs_json_find_integer(reply.json, "/state/gold", 0));
        fflush(stdout);
        gs_live_listen(live, client, 100, show, &seen); /* the next call delivers any missed events */
    }
    for (int seconds = 0; seconds < 60 && error == 0 && seen < 30; seconds++)
        gs_live_listen(live, client, 1000, show, &seen);
    printf("%d battles were seen\n", seen);
    gs_live_free(live);
    gs_client_free(client);
    return error != 0;
}
