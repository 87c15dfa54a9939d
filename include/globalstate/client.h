/* The blocking client, which reads, writes and follows the state of a game over HTTP. A game loop should use
 * client_async.h instead. The library is libgs_client.a (pkg-config: globalstate-client) or
 * libglobalstate-client.so (globalstate-client-shared).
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
 * Documents are JSON texts, as /openapi.json describes them. Use any JSON library, or gs_json_find below.
 *
 * Each call has these guarantees:
 *   - The client retries until a region responds or `timeout_ms` has passed. A retried write is applied only once.
 *   - The client tries the nearest region first, and fails over to the others. If the response to a write is lost, it
 *     retries only in the same region, unless the write is idempotent across regions, as `add`, `remove`, `max`,
 *     `min`, `unset` and `increment` with `once` are.
 *   - Every region's response reflects this client's earlier reads and writes in other regions. If some of them were
 *     lost with a region, one call is rejected with the code "causal_token_lost", and later calls continue.
 *
 * Only one thread at a time may use a client and its listeners, so create one client for each thread. The only global
 * state is libcurl's: call curl_global_init before you start threads.
 *
 * Functions return 0 or a negative code. The code is from error.h if one matches, and otherwise a gs_client_error. */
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
    GS_EREFUSED = -1000,  /* A rejection for which error.h has no code; see reply.code. */
    GS_ECANCELED = -1002, /* gs_async_cancel ended the task */
    GS_ENOANSWER = -1001  /* No region responded in time, and nothing was written (unlike GS_EUNCERTAIN). */
};

/* Returns a static one-line description of any error code. */
const char *gs_client_strerror(int error);

struct gs_client_options {
    const char *const *regions; /* The URLs, nearest first and ending with NULL. They are copied. */
    const char *token;          /* The bearer token, which is copied, or NULL. */
    /* The timeout for a call with all retries; 0 means 30,000. If a call asks the node to wait, that time is added. */
    uint32_t timeout_ms;
};

/* Returns NULL if memory runs out or `options` has no region. */
struct gs_client *gs_client_new(const struct gs_client_options *options);
void gs_client_free(struct gs_client *client); /* NULL is allowed */
/* Replaces the token for later calls. On GS_ENOMEM, the previous token remains. */
int gs_client_set_token(struct gs_client *client, const char *token);

/* --- Shards (clients/SPECIFICATION.md, section 10) --- */

enum { GS_CLIENT_SHARDS_MAX = 64 };
/* With 0 as its number of shards, a client learns the number from responses, and follows splits (section 14). With
 * this value, it also asks before its first call. The client of a shard that was split stays valid, and passes its
 * calls to the successors. */
enum { GS_CLIENT_SHARDS_AUTO = 0x7fffffff };

/* Like gs_client_new, but with a number of shards. With shards, `regions` are the URLs of the routers. The
 * client sends each call to the shard of the aggregate that the call names, and rejects other calls with the code
 * "shard_required". Also returns NULL for more than GS_CLIENT_SHARDS_MAX shards. */
struct gs_client *gs_client_new_sharded(const struct gs_client_options *options, uint32_t shards);
/* Returns a client that sends all calls to `shard`, or NULL if there is no such shard. Use it for calls that name no
 * aggregate, such as lists, schemas and the feed. It shares the thread, token and lifetime of `client`, and
 * gs_client_free ignores it. Without shards, shard 0 is `client` itself. */
struct gs_client *gs_client_shard(struct gs_client *client, uint32_t shard);
/* Returns the shard of the aggregates with this id, or 0 without shards. */
uint32_t gs_client_shard_of(const struct gs_client *client, const char *id);
/* Returns the number of shards that was given, or learned so far. It is 1 without shards. */
uint32_t gs_client_shard_count(const struct gs_client *client);

/* A response. The client owns the strings, which are never NULL and are valid until its next call. */
struct gs_reply {
    long status;        /* The HTTP status, or 0 if no response arrived. */
    const char *json;   /* the document; "" if there is none */
    const char *etag;   /* The state's ETag, for `Base-Version` and `If-Match`. */
    const char *code;   /* The problem code of a rejection, such as "version_conflict"; "" on success. */
    const char *detail; /* A human-readable description of the problem. */
    const char *key;    /* The Idempotency-Key of a write. After GS_EUNCERTAIN, retry with this key. */
};

/* Sends GET /state/TYPE/ID. Returns GS_ENOTFOUND if the aggregate does not exist. */
int gs_client_get_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply);
/* Sends a PATCH. `patch` is {"ops":[…]}, optionally with `eventType`, `data` and `expectedVersion`. If it only
 * scores or appends, a response above 64 KiB has "stateOmitted":true in place of `state` (GS_CLIENT_RETURN_STATE). */
int gs_client_patch_state(struct gs_client *client, const char *type, const char *id, const char *patch,
                          struct gs_reply *ret_reply);
/* Sends a PUT, which replaces the whole state. */
int gs_client_put_state(struct gs_client *client, const char *type, const char *id, const char *state,
                        struct gs_reply *ret_reply);
int gs_client_delete_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply);
/* Sends POST /events. The body is a batch, or one event for one or more aggregates. */
int gs_client_post_events(struct gs_client *client, const char *events, struct gs_reply *ret_reply);
/* Sends GET /me. The response has the bearer token's `subject`, and its `playerId` if it is a player token. */
int gs_client_get_me(struct gs_client *client, struct gs_reply *ret_reply);

enum { GS_CLIENT_PLAYER_ID_SIZE = 36 }; /* including the NUL */
/* Computes the player id for the `sub` claim of a player token, given in UTF-8. Errors: GS_EINVAL, GS_ENOMEM. */
int gs_client_player_id(const char *subject, char ret_id[GS_CLIENT_PLAYER_ID_SIZE]);

/* An element of `headers`. The write, action or rollback returns each home that it acquires to its region. */
#define GS_CLIENT_BORROW_HOME "Home: borrow"
/* An element of `headers`. If a server's write, action or rollback succeeds, its homes stay in the server's region. */
#define GS_CLIENT_CLAIM_HOME "Home: claim"
/* An element of `headers`. A score or an append also returns a state above 64 KiB. */
#define GS_CLIENT_RETURN_STATE "Prefer: return=representation"

/* Describes any request of the HTTP API. All members are borrowed until the call returns. They must not point into the
 * client's previous gs_reply, except that `key` may be that reply's `key`. */
struct gs_request {
    const char *method; /* The HTTP method, such as "GET". */
    const char *path;   /* The percent-encoded path and query, such as "/state/player?limit=100". */
    const char *body;   /* The JSON body, or NULL for none. */
    /* The Idempotency-Key. If it is NULL, the client generates one for PUT, PATCH, DELETE, POST /events, POST
     * /state/TYPE and actions. If it is "", the client sends none, and does not retry a PATCH or POST whose response is
     * lost. */
    const char *key;
    const char *const *headers; /* Additional headers such as "Stored-In: 2", ending with NULL. May be NULL. */
};
int gs_client_send(struct gs_client *client, const struct gs_request *request, struct gs_reply *ret_reply);

/* Describes a call of an action. Zero-initialize it. The members are borrowed, as those of gs_request are. */
struct gs_client_action {
    const char *name;
    const char *args;           /* A JSON object, or NULL for no arguments. */
    const char *player;         /* The player id for which a server makes the call, or NULL. */
    const char *key;            /* The Idempotency-Key. If it is NULL, the client generates one. */
    const char *const *headers; /* As in gs_request. */
    bool dry_run;               /* A server gets the event at "/event", and nothing is written. */
};
/* Calls an action, which takes effect at most once. The reply's JSON has "/result", and "/eventId" if the call wrote.
 * "/resultGone" is true if an earlier attempt was applied, but the region no longer has its result. After ctx.reject,
 * the reply has the code "guard_failed", and its JSON has "/reason". After GS_EUNCERTAIN, repeat the call on the same
 * client with the reply's key. With shards, the call goes to the shard of `player`, or else of the token's player. */
int gs_client_call_action(struct gs_client *client, const struct gs_client_action *action, struct gs_reply *ret_reply);

/* Calls GET /health. Unless the number of shards is fixed, that updates gs_client_shard_count. */
int gs_client_discover_shards(struct gs_client *client, struct gs_reply *ret_reply);

/* Returns the causal token that covers this client's reads and writes, initially "". Pass it to a client in another
 * thread or program to make that client see them. The text is valid until this client's next call. With shards, it
 * lists a token for each shard that the client has used. */
const char *gs_client_causal_token(const struct gs_client *client);
/* Sets the causal token to a copy of `token`. NULL clears it, so that calls stop waiting for earlier
 * writes. With shards, `token` must be a list from gs_client_causal_token, or the result is GS_EINVAL. Only the tokens
 * of the listed shards are replaced. */
int gs_client_set_causal_token(struct gs_client *client, const char *token);

/* --- Live changes ---
 *
 *     struct gs_live *live = gs_live_new("player", NULL, NULL);
 *     while (running)
 *         gs_live_listen(live, client, 1000, heard, context);
 *
 * Each event is delivered once, in the region's order, even across reconnects, node restarts and failovers. */
struct gs_live;

/* Creates a listener for one aggregate, for a type (`id` is NULL), or for all aggregates (`type` is NULL too). `since`
 * is a cursor from gs_live_cursor, or NULL to start now. The arguments are copied. Returns NULL when out of memory. */
struct gs_live *gs_live_new(const char *type, const char *id, const char *since);
void gs_live_free(struct gs_live *live); /* NULL is allowed */

/* Calls `heard` for each new event, and waits up to `wait_ms` if there is none. `event` has the format of GET /events
 * and is valid during the callback, which may use the client. If the callback returns nonzero, this function returns
 * that value, and the next call delivers the event again.
 *
 * GS_EGONE means that the next events are no longer retained. The listener continues from now, so read the states that
 * you need again. GS_ENOANSWER means that no region responded; call again, and no event is missed.
 *
 * With shards, `client` must be a shard client unless `live` follows one aggregate. A cursor belongs to one shard. */
int gs_live_listen(struct gs_live *live, struct gs_client *client, uint32_t wait_ms,
                   int (*heard)(void *context, const char *event), void *context);
/* Returns the cursor after the delivered events, or "" before the first gs_live_listen. Save it to resume after your
 * program restarts. The text is valid until the next gs_live_listen. */
const char *gs_live_cursor(const struct gs_live *live);

/* --- Reading JSON documents --- */

/* Returns the raw text of the value at a JSON Pointer ("/state/gold", "/items/0"), or NULL if there is none. */
const char *gs_json_find(const char *json, const char *pointer, size_t *ret_length);
/* Returns the integer at `pointer`, or `otherwise` if there is none. */
int64_t gs_json_find_integer(const char *json, const char *pointer, int64_t otherwise);
/* Returns the boolean at `pointer`, or `otherwise` if there is none. */
bool gs_json_find_boolean(const char *json, const char *pointer, bool otherwise);
/* Decodes the string at `pointer` into `ret_text`, with a terminating NUL. If there is no string or it does not fit,
 * returns false and sets `ret_text` to "". */
bool gs_json_find_text(const char *json, const char *pointer, char *ret_text, size_t size);

#ifdef __cplusplus
}
#endif

#endif
