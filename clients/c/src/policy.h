/* The rules for region selection, idempotency keys and retries (clients/SPECIFICATION.md, sections 1 to 3, and 16).
 * The blocking and the asynchronous client share them. This module does no I/O. */
#ifndef GS_CLIENTS_C_POLICY_H
#define GS_CLIENTS_C_POLICY_H

#include "routing.h"

enum { GS_VOLATILE_TYPES = 16, GS_UNCERTAIN_KEYS = 10000, GS_RETRY = 1, GS_QUESTION_MS = 2000 };

/* A region's latest overload (rules 16.2 and 16.3). */
struct gs_overload {
    uint64_t since_ms, until_ms;
    uint64_t patience_ms; /* the longest time that a call had left when it joined the backlog */
    uint64_t burst;       /* the calls of its first second that have joined the backlog */
    uint64_t backlog, served, tokens;
    bool has_reads, is_hopeless;
};

struct gs_region {
    struct gs_text url;
    uint64_t suspended_until_ms;
    uint32_t failures;              /* the number of consecutive failures */
    char name[GS_REGION_NAME_SIZE]; /* the Idempotency-Region of the latest response that had one, or "" */
    bool is_known;                  /* `name` is set, or the node sends none */
    struct gs_overload overload;
    /* The latest answer to the question for the heir of `name`. `other` and `is_pending` are as in gs_retry. */
    struct {
        char name[GS_REGION_NAME_SIZE];
        uint64_t at_ms;
        size_t other;
        bool is_pending;
    } heir;
};

/* What a client does about overloaded regions. */
struct gs_load {
    size_t preferred, turn;      /* the index of the preferred region, and a counter that selects the next candidate */
    struct gs_region *candidate; /* the region that the client has to ask for room, or NULL; the client resets it */
    uint64_t asks_ms;            /* there is no new candidate before this time */
    uint64_t full_ms;            /* when the budget of retries is full again */
};

/* What a client and its shard clients know about the deployment's shards. */
struct gs_layout {
    uint32_t count;       /* the current number of shards, or 0 */
    bool is_auto;         /* the client learns `count`, and follows splits */
    bool needs_discovery; /* the next call waits for a discovery */
    struct gs_text held;  /* a list of causal tokens of shards that the client has not learned yet */
};

struct gs_policy {
    /* Borrowed. The policy that has the layout, the volatile types and the uncertain keys: that of the application's
     * client if it follows splits, and otherwise this one. */
    struct gs_policy *shared;
    struct gs_layout layout;
    struct gs_region *regions;
    size_t region_count;
    struct gs_load load;
    struct gs_routing routing;
    uint32_t timeout_ms;
    struct gs_text loss; /* the problem document with which the next call reports lost writes, or empty */
    char key_base[33];
    uint64_t keys, random;
    /* A ring buffer with the name hashes of types known to be volatile. Writes to these types get no generated
     * idempotency key. */
    uint64_t volatile_types[GS_VOLATILE_TYPES];
    uint32_t volatile_count;
    /* A ring buffer of the writes whose outcome is unknown, so that a resent write goes to the same region. */
    struct {
        uint64_t key;
        size_t region;
        bool has_heir; /* the region's heir may also have applied the write */
        char *name;    /* owned: the write's Idempotency-Region, or NULL if there was no memory for it */
    } uncertain[GS_UNCERTAIN_KEYS];
    uint32_t uncertain_count;
};

/* The retry state of one API call, across all of its attempts. */
struct gs_retry {
    /* The call's deadline, and the hashes of its idempotency key and aggregate type. A hash is 0 if the call has no key
     * or no type. */
    uint64_t end_ms, key_hash, type_hash;
    uint32_t wait_ms, attempts;
    bool reads, repeatable, may_repeat, generated_key, is_action;
    bool discovers;                 /* the call asks for the number of shards */
    bool preparing;                 /* the current attempt only sends gs_empty_read, not the request */
    bool asks_name;                 /* it does so to learn the region's name */
    bool asks_room;                 /* the call only asks `pinned` for room, in one attempt */
    bool is_polling;                /* the call is a `take` or `done` */
    bool needs_token;               /* the next attempt follows a load rejection, and has no token yet */
    uint64_t began_ms;              /* when the call began */
    bool is_backlog;                /* the call has joined the backlog of an overload */
    bool is_repaired;               /* the attempt's causal token covered lost writes, and was replaced */
    bool uncertain;                 /* a region may have applied the write */
    struct gs_region *uncertain_in; /* the region that may have applied the write, or NULL if several may have */
    struct gs_region *pinned;       /* the only region that further attempts may use, or NULL */
    struct gs_region *region;       /* the region of the current attempt */
    /* The region's failure count when the attempt began, so that concurrent calls count one outage only once. */
    uint32_t failures;
    /* True if the caller has already decided whether to avoid the region after this failed attempt. */
    bool region_handled;
    /* An uncertain write looks for the heir of `pinned` from `asks_ms` on. If `other` is not 0, the next attempt goes
     * to the region with that index plus 1: to ask it, or because it is the heir. */
    uint64_t asks_ms;
    size_t other;
    bool asks_heir, awaits_heir;
    bool is_asking;                 /* other calls wait for this call's answer about the heir */
    uint64_t answered_ms;           /* when the call began or last got such an answer; it uses only later ones */
    uint32_t misses;                /* the responses with the code wrong_region */
    char name[GS_REGION_NAME_SIZE]; /* the write's Idempotency-Region, or "" */
    char code[64];                  /* the problem code of the last attempt, or "" */
};

/* Initializes the zeroed policy of the application's client. `urls` ends with NULL. `shards` is a number, 0 or
 * GS_CLIENT_SHARDS_AUTO. Call gs_policy_close even after a failure. */
int gs_policy_open(struct gs_policy *policy, const char *const *urls, uint32_t timeout_ms, uint32_t shards);
/* Like gs_policy_open, for the client of shard `index` out of `count`. `root` must outlive it. */
int gs_policy_open_shard(struct gs_policy *policy, struct gs_policy *root, uint32_t index, uint32_t count);
/* Returns the region of `to` that corresponds to a region of `from`, or NULL for NULL. */
struct gs_region *gs_policy_same_region(const struct gs_policy *to, const struct gs_policy *from,
                                        const struct gs_region *region);
void gs_policy_close(struct gs_policy *policy);

/* A request that changes nothing and reads no aggregate. */
extern const struct gs_request gs_empty_read;

/* Records the Idempotency-Region of a response. "" changes no name. */
void gs_region_set_name(struct gs_region *region, const char *name);
void gs_region_suspend(struct gs_region *region, uint32_t retry_after_ms);
/* Returns a randomized delay that grows with the number of earlier attempts. */
uint32_t gs_policy_backoff_ms(struct gs_policy *policy, uint32_t attempts);
/* Returns a random delay between half of `longest_ms` and `longest_ms`. `longest_ms` must be at least 2. */
uint32_t gs_policy_jitter_ms(struct gs_policy *policy, uint32_t longest_ms);
/* Returns true if a write with this key, which may be NULL, has ended with an uncertain outcome. */
bool gs_policy_is_uncertain(const struct gs_policy *policy, const char *key);
/* Returns true if a response with this status and problem code allows no retry. */
bool gs_policy_is_final(long status, const char *code);
/* Returns true if a later request may succeed after this error of a call. */
bool gs_policy_is_transient(int error, const struct gs_reply *reply);

/* Returns true for a load rejection, with its delay. `code` is the response's problem code. */
bool gs_load_is_rejection(const char *code, const struct gs_client_response *response, uint32_t *ret_delay_ms);
/* Begins or extends the region's overload after a load rejection. */
void gs_load_note(struct gs_policy *policy, struct gs_region *region, uint32_t delay_ms);
/* Adds the call to the backlog of retry->region, which may make the overload hopeless. */
void gs_load_join(struct gs_retry *retry);
/* Records a final response of retry->region. */
void gs_load_serve(const struct gs_retry *retry);
/* Takes a token for a retry in the region. Returns false if the call must wait, or end if the overload is hopeless. */
bool gs_load_take_token(struct gs_policy *policy, struct gs_region *region);
/* May set load.candidate after an attempt in the region that new calls use. `is_rejected` means a load rejection. */
void gs_load_review(struct gs_policy *policy, const struct gs_region *region, bool is_rejected);
/* Moves new calls to a region that has room. */
void gs_load_prefer(struct gs_policy *policy, const struct gs_region *region);

/* Returns the time for which the request asks the node to wait. */
uint32_t gs_request_wait_ms(const struct gs_request *request);
bool gs_request_is_take_or_done(const struct gs_request *request);
/* Returns true if a write has the same effect even if several regions apply it. `body` is that of a PATCH or of POST
 * /events. */
bool gs_is_repeatable(const char *body);

/* Initializes `retry` for a call that times out after `timeout_ms` plus `wait_ms`, the time for which the node may
 * delay its response. Stores the call's idempotency key in `key`. Returns 0 or GS_ENOMEM. */
int gs_retry_begin(struct gs_policy *policy, struct gs_retry *retry, const struct gs_request *request, uint32_t wait_ms,
                   uint32_t timeout_ms, struct gs_text *key);
/* Pins the call to the region in which an earlier call with its key was uncertain. gs_retry_begin does this too. */
void gs_retry_recall(const struct gs_policy *policy, struct gs_retry *retry);
/* Returns true if another call's answer about the heir serves this one. If `asks_heir` is then still set, no region
 * decides the write yet. Requires `asks_heir`. */
bool gs_retry_shares_answer(struct gs_retry *retry);
/* Returns true if the call lacks a token for its next attempt. It then asks again after the delay. If that is 0, it
 * ends with its last response. */
bool gs_retry_is_held(struct gs_policy *policy, struct gs_retry *retry, uint32_t *ret_delay_ms);
/* Selects retry->region for the next attempt, and returns that attempt's timeout. */
uint32_t gs_retry_choose(struct gs_policy *policy, struct gs_retry *retry);
/* Sets retry->name for an attempt in retry->region, or `asks_name` and `preparing` if the name is not known yet. */
void gs_retry_name_region(struct gs_retry *retry);
/* Records the name in a response to the current attempt. If that attempt asked only for the name, removes the causal
 * token from the response. */
void gs_retry_note_name(struct gs_retry *retry, struct gs_client_response *response);
/* Sets and returns retry->is_repaired, which is true if the response says that a causal token covers lost writes.
 * `carried` is the gs_text_hash of the attempt's token, or 0. The caller then replaces that token with `*rest`, and
 * frees `*rest` in any case. */
bool gs_retry_finds_loss(struct gs_retry *retry, const struct gs_client_response *response, uint64_t carried,
                         struct gs_text *rest);
/* Returns true if the call must end with policy->loss, which then moves to `response`. */
bool gs_retry_takes_loss(struct gs_policy *policy, struct gs_retry *retry, const struct gs_request *request,
                         struct gs_client_response *response);
/* Decides whether to retry after an attempt. Returns GS_RETRY to retry after `*ret_delay_ms`, or 0 if `response` is the
 * call's final result. Otherwise the call fails: with GS_EUNCERTAIN if a region may have applied the write, or else
 * with GS_ENOANSWER. */
int gs_retry_evaluate(struct gs_policy *policy, struct gs_retry *retry, enum gs_sent sent,
                      const struct gs_client_response *response, uint32_t *ret_delay_ms);
/* Ends a call without a result. `in_flight` means that the current attempt may have reached its region. Returns
 * GS_ENOANSWER or GS_EUNCERTAIN. */
int gs_retry_abandon(struct gs_policy *policy, struct gs_retry *retry, bool in_flight);
/* Returns true if the node rejected the generated idempotency key because the aggregate's type is volatile. The caller
 * must then resend the request without a key. */
bool gs_retry_drops_key(struct gs_policy *policy, const struct gs_retry *retry,
                        const struct gs_client_response *response);

#endif
