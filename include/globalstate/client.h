/* The blocking client, which reads, writes and follows the state of a game over HTTP. A game loop should use
 * client_async.h instead. The library is libgs_client.a (pkg-config: globalstate-client).
 *
 *     const char *regions[] = {"https://eu.example", "https://us.example", NULL};
 *     struct gs_client_options options = {regions, token, 0};
 *     struct gs_client *client = gs_client_new(&options);
 *     struct gs_reply reply;
 *     if (gs_client_patch_state(client, "player", "ada",
 *                               "{\"ops\":[{\"op\":\"increment\",\"path\":\"/gold\",\"by\":100}]}", &reply) == 0)
 *         printf("%lld gold\n", (long long)gs_json_find_integer(reply.json, "/state/gold", 0));
 *     gs_client_free(client);
 *
 * Documents are JSON texts, with the names that /openapi.json has. Bring the JSON library that you like, or use
 * gs_json_find below.
 *
 * What a call promises:
 *   - It is repeated until a region answers, or `timeout_ms` are over. A write counts once, however often it was sent.
 *   - The nearest region is asked first; the others while it does not answer. A write whose answer was lost stays with
 *     the region that may have it, unless it is the same in however many regions it is done: of `add`, `remove`, `max`,
 *     `min`, `unset`, `increment` with `once`, and the like.
 *   - Each region shows what this client has read and written in another one before.
 *
 * Threads: a client, and what follows with it, belong to one thread at a time. Make one for each thread. There are no
 * globals but curl's: call curl_global_init before you start threads.
 *
 * Errors are 0 or a negative code: those of error.h, where a refusal has one of these names, else one of
 * gs_client_error. */
#ifndef GLOBALSTATE_CLIENT_H
#define GLOBALSTATE_CLIENT_H

#include <globalstate/error.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gs_client;

enum gs_client_error {
    GS_EREFUSED = -1000,  /* for a reason that error.h has no name for: reply.code says which */
    GS_ECANCELED = -1002, /* gs_async_cancel ended the task */
    GS_ENOANSWER = -1001  /* no region answered in time; nothing was written. GS_EUNCERTAIN: it may have been */
};

/* Returns a static one-line description of any error code. */
const char *gs_client_strerror(int error);

struct gs_client_options {
    const char *const *regions; /* addresses, the nearest first, and NULL at the end; copied */
    const char *token;          /* NULL: none; copied */
    uint32_t timeout_ms;        /* of a call with all retries, plus any wait that it requests; 0: 30,000 */
};

/* NULL when out of memory, or without a region. */
struct gs_client *gs_client_new(const struct gs_client_options *options);
void gs_client_free(struct gs_client *client); /* NULL is allowed */
/* From now on. GS_ENOMEM: the one before stays. */
int gs_client_set_token(struct gs_client *client, const char *token);

/* --- Shards (clients/SPECIFICATION.md, section 10) --- */

enum { GS_CLIENT_SHARDS_MAX = 64 };

/* Like gs_client_new, for a deployment with `shards` shards; 0 means none. `regions` are then the routers' URLs. The
 * client sends each call to the shard of the aggregate that the call names, and rejects other calls with the code
 * "shard_required". Also returns NULL for more than GS_CLIENT_SHARDS_MAX shards. */
struct gs_client *gs_client_new_sharded(const struct gs_client_options *options, uint32_t shards);
/* Returns the client that sends all calls to one shard, such as lists, schemas and the feed, or NULL if there is no
 * such shard. It is part of `client`, and shares its thread, token and lifetime; gs_client_free ignores it. Without
 * shards, shard 0 is `client` itself. */
struct gs_client *gs_client_shard(struct gs_client *client, uint32_t shard);
/* Returns the shard of the aggregates with this id, or 0 without shards. */
uint32_t gs_client_shard_of(const struct gs_client *client, const char *id);

/* What was answered. It belongs to the client, and is good until its next call. No member is NULL. */
struct gs_reply {
    long status;        /* of HTTP; 0: no answer */
    const char *json;   /* the document; "" if there is none */
    const char *etag;   /* of a state: for `Base-Version` and `If-Match` */
    const char *code;   /* of a refusal: "version_conflict"; "" if all is well */
    const char *detail; /* … and what is wrong, for a person */
    const char *key;    /* the Idempotency-Key of a write. After GS_EUNCERTAIN, send it again under this one */
};

/* GET /state/TYPE/ID. GS_ENOTFOUND: there is none. */
int gs_client_get_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply);
/* PATCH: `patch` is {"ops":[…]}, with `eventType`, `data` and `expectedVersion` if you like. */
int gs_client_patch_state(struct gs_client *client, const char *type, const char *id, const char *patch,
                          struct gs_reply *ret_reply);
/* PUT: the whole state. */
int gs_client_put_state(struct gs_client *client, const char *type, const char *id, const char *state,
                        struct gs_reply *ret_reply);
int gs_client_delete_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply);
/* POST /events: an event, one over several aggregates, or a batch. */
int gs_client_post_events(struct gs_client *client, const char *events, struct gs_reply *ret_reply);
/* GET /me: the token's `subject`, and its `playerId` if it is a player token. */
int gs_client_get_me(struct gs_client *client, struct gs_reply *ret_reply);

enum { GS_CLIENT_PLAYER_ID_SIZE = 36 }; /* including the NUL */
/* Computes the player id for the `sub` claim of a player token, given in UTF-8. Errors: GS_EINVAL, GS_ENOMEM. */
int gs_client_player_id(const char *subject, char ret_id[GS_CLIENT_PLAYER_ID_SIZE]);

/* Any request of the API. All is borrowed until the call returns; of the last reply only `key` may be given back. */
struct gs_request {
    const char *method; /* "GET" */
    const char *path;   /* "/state/player?limit=100", percent-encoded where it has to be */
    const char *body;   /* JSON; NULL: none */
    /* NULL generates a key for PUT, PATCH, DELETE, POST /events and POST /state/TYPE. "" sends none; a PATCH or POST
     * whose response is lost is then not retried. */
    const char *key;
    const char *const *headers; /* more of them, "Stored-In: 2", and NULL at the end; NULL: none */
};
int gs_client_send(struct gs_client *client, const struct gs_request *request, struct gs_reply *ret_reply);

/* Stands for all that this client has read and written; "" at first. Given to another client, in another thread or
 * program, that one sees it, too. The text is the client's, until its next call. With shards, it lists a
 * token for each shard that the client has used. */
const char *gs_client_causal_token(const struct gs_client *client);
/* Copied. NULL: what was seen need not be seen again, if a region was lost with what only it had. With shards,
 * the list replaces the tokens of the shards that it names, and any other text is GS_EINVAL. */
int gs_client_set_causal_token(struct gs_client *client, const char *token);

/* --- Live changes ---
 *
 *     struct gs_live *live = gs_live_new("player", NULL, NULL);
 *     while (running)
 *         gs_live_listen(live, client, 1000, heard, context);
 *
 * Each event comes once, in the order of the region, over lost connections, restarts of the node and changes of region.
 */
struct gs_live;

/* Of the aggregates of a type, or of one of them; NULL: of all. `since` is where an earlier one has stopped
 * (gs_live_cursor); NULL: from now on. All are copied. NULL when out of memory. */
struct gs_live *gs_live_new(const char *type, const char *id, const char *since);
void gs_live_free(struct gs_live *live); /* NULL is allowed */

/* Gives `heard` what has happened, and waits up to `wait_ms` if nothing has. `event` is a document as GET /events has
 * them, good until `heard` returns; `heard` may use the client. If it returns something else than 0, that is returned,
 * and the event comes again at the next call.
 *
 * GS_EGONE: what came next is no longer kept. It goes on from now; read the states that you need again.
 * GS_ENOANSWER: no region answers; call it again, nothing will be missed.
 *
 * With shards, `client` must be a shard client unless `live` follows one aggregate. A cursor belongs to one shard. */
int gs_live_listen(struct gs_live *live, struct gs_client *client, uint32_t wait_ms,
                   int (*heard)(void *context, const char *event), void *context);
/* All before it was heard. Keep it to go on there after a restart of your program. "" before the first call. It is good
 * until the next one. */
const char *gs_live_cursor(const struct gs_live *live);

/* --- Looking into a document --- */

/* The value at a JSON Pointer ("/state/gold", "/items/0"), as it stands in the text; NULL: there is none. */
const char *gs_json_find(const char *json, const char *pointer, size_t *ret_length);
/* An integer, or `otherwise` where there is none. */
int64_t gs_json_find_integer(const char *json, const char *pointer, int64_t otherwise);
/* A text, decoded, with a NUL at the end. False: there is none, or it does not fit; then `ret_text` is "". */
bool gs_json_find_text(const char *json, const char *pointer, char *ret_text, size_t size);

#ifdef __cplusplus
}
#endif

#endif
