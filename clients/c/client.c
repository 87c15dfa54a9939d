/* A client, and one request that is sent until it is answered. */
#include "clients/c/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    TIMEOUT_MS = 30000,
    ANSWER_MS = 5000, /* for one try, beside what the region may wait */
    REST_MS = 250,    /* of a region that has failed once; doubled each time */
    REST_MAX_MS = 30000,
    PAUSE_MS = 50, /* before the second try; doubled each time */
    PAUSE_MAX_MS = 2000
};

/* What a try has come to. */
enum turn {
    TURN_DONE,      /* this is the answer */
    TURN_ELSEWHERE, /* nothing was written: any region may be asked */
    TURN_HERE,      /* nothing was written: the same region is asked again */
    TURN_UNSURE     /* it may have been written */
};

/* A request, and how it goes. */
struct call {
    const struct gs_request *request;
    const char *key;
    uint32_t wait_ms;
    uint64_t end_ms;
    bool reads;               /* changes nothing */
    bool repeatable;          /* is the same in however many regions it is done */
    bool unsure;              /* it may have been written */
    struct gs_region *holder; /* … there, and nobody else knows */
};

static uint64_t now_ms(void) {
    struct timespec now = {0};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t gs_text_hash(const char *text, size_t length) {
    uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
    for (size_t i = 0; i < length; i++) {
        hash = (hash ^ (uint8_t)text[i]) * 0x100000001b3;
    }
    return hash;
}

static int add_region(struct gs_client *client, const char *url) {
    size_t length = strlen(url);
    while (length > 0 && url[length - 1] == '/') {
        length--;
    }
    char *copy = strndup(url, length);
    if (copy == NULL) {
        return GS_ENOMEM;
    }
    client->regions[client->region_count++].url = copy;
    return 0;
}

/* Keys have to be unique among all clients, and pauses not to be the same for all. */
static int draw_random(struct gs_client *client) {
    uint8_t bytes[16];
    if (getentropy(bytes, sizeof bytes) != 0) {
        return GS_EIO;
    }
    for (size_t i = 0; i < sizeof bytes; i++) {
        snprintf(client->key_base + 2 * i, 3, "%02x", bytes[i]);
    }
    client->random = gs_text_hash(client->key_base, 32) | 1;
    return 0;
}

struct gs_client *gs_client_new(const struct gs_client_options *options) {
    struct gs_client *client = calloc(1, sizeof *client);
    size_t count = 0;
    while (options->regions != NULL && options->regions[count] != NULL) {
        count++;
    }
    int error = client == NULL || count == 0 ? GS_ENOMEM : 0;
    if (error == 0) {
        client->timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : TIMEOUT_MS;
        client->curl = curl_easy_init();
        client->regions = calloc(count, sizeof *client->regions);
        error = client->curl == NULL || client->regions == NULL ? GS_ENOMEM : draw_random(client);
    }
    for (size_t i = 0; i < count && error == 0; i++) {
        error = add_region(client, options->regions[i]);
    }
    if (error != 0 || gs_client_set_token(client, options->token) != 0) {
        gs_client_free(client);
        return NULL;
    }
    return client;
}

void gs_client_free(struct gs_client *client) {
    if (client == NULL) {
        return;
    }
    for (size_t i = 0; i < client->region_count; i++) {
        free(client->regions[i].url);
    }
    free(client->regions);
    if (client->curl != NULL) {
        curl_easy_cleanup(client->curl);
    }
    gs_answer_close(&client->answer);
    free(client->token.bytes);
    free(client->causal_token.bytes);
    free(client->key.bytes);
    free(client->detail.bytes);
    free(client);
}

int gs_client_set_token(struct gs_client *client, const char *token) {
    return gs_text_set(&client->token, token);
}

const char *gs_client_causal_token(const struct gs_client *client) {
    return gs_text_or_empty(&client->causal_token);
}

int gs_client_set_causal_token(struct gs_client *client, const char *token) {
    int error = gs_text_set(&client->causal_token, token);
    client->causal_region = error == 0 ? NULL : client->causal_region;
    return error;
}

/* The first that does not rest, or the one whose rest ends first. */
static struct gs_region *choose(struct gs_client *client) {
    struct gs_region *best = &client->regions[0];
    uint64_t now = now_ms();
    for (size_t i = 0; i < client->region_count; i++) {
        struct gs_region *region = &client->regions[i];
        if (region->rests_until_ms <= now) {
            return region;
        }
        best = region->rests_until_ms < best->rests_until_ms ? region : best;
    }
    return best;
}

static void let_rest(struct gs_region *region, uint32_t retry_after_ms) {
    uint32_t doubled = region->failures < 8 ? (uint32_t)REST_MS << region->failures : REST_MAX_MS;
    uint32_t rest_ms = doubled < REST_MAX_MS ? doubled : REST_MAX_MS;
    region->failures++;
    region->rests_until_ms = now_ms() + (retry_after_ms != 0 ? retry_after_ms : rest_ms);
}

/* What the region has answered stands for all that it had; also for what another one had, if it was told to wait. */
static int note_causal_token(struct gs_client *client, const struct gs_region *region) {
    bool knew = client->causal_region == region || client->causal_token.length == 0;
    if (client->answer.causal_token.length == 0 || (!knew && client->answer.status >= 400)) {
        return 0;
    }
    client->causal_region = region;
    return gs_text_set(&client->causal_token, client->answer.causal_token.bytes);
}

static bool is_one_of(const char *code, const char *const *codes) {
    while (*codes != NULL && strcmp(code, *codes) != 0) {
        codes++;
    }
    return *codes != NULL;
}

/* What an answer means for the request. */
static enum turn judge(struct gs_client *client, struct gs_region *region) {
    static const char *const elsewhere[] = {"overloaded",
                                            "starting",
                                            "clock_wrong",
                                            "store_unavailable",
                                            "out_of_memory",
                                            "shutting_down",
                                            "request_timeout",
                                            "region_retired",
                                            "standby",
                                            "draining",
                                            NULL};
    static const char *const here[] = {"rate_limited", "not_caught_up", NULL};
    static const char *const unsure[] = {"store_outcome_unknown", "not_yet_stored", NULL};
    const struct gs_answer *answer = &client->answer;
    if (answer->status >= 400) {
        bool is_problem =
            gs_json_find_text(gs_text_or_empty(&answer->body), "/code", client->code, sizeof client->code);
        if ((!is_problem && answer->status >= 500) || is_one_of(client->code, elsewhere)) {
            let_rest(region, answer->retry_after_ms);
            return is_problem ? TURN_ELSEWHERE : TURN_UNSURE; /* a proxy in front of the region does not know */
        }
        if (is_one_of(client->code, here) || is_one_of(client->code, unsure)) {
            return is_one_of(client->code, here) ? TURN_HERE : TURN_UNSURE;
        }
    }
    region->failures = 0;
    region->rests_until_ms = 0;
    return TURN_DONE;
}

/* Once, in one region. */
static int try_once(struct gs_client *client, const struct call *call, struct gs_region *region, enum turn *ret_turn) {
    uint64_t now = now_ms();
    uint64_t left_ms = call->end_ms > now ? call->end_ms - now : 1;
    struct gs_exchange exchange = {
        .url = region->url,
        .request = call->request,
        .token = gs_text_or_empty(&client->token),
        .causal_token = client->causal_region != region ? gs_text_or_empty(&client->causal_token) : "",
        .key = call->key,
        .timeout_ms = ANSWER_MS + call->wait_ms < left_ms ? ANSWER_MS + call->wait_ms : (uint32_t)left_ms,
    };
    enum gs_sent sent = GS_SENT_NOT;
    client->code[0] = '\0';
    int error = gs_exchange(client->curl, &exchange, &client->answer, &sent);
    if (error == 0 && sent == GS_SENT_ANSWERED) {
        error = note_causal_token(client, region);
        *ret_turn = judge(client, region);
    } else if (error == 0) {
        let_rest(region, 0);
        *ret_turn = sent == GS_SENT_NOT ? TURN_ELSEWHERE : TURN_UNSURE;
    }
    return error;
}

/* Before the next try: nothing if another region is there for it, else longer each time, and never the same for all. */
static uint32_t pause_ms(struct gs_client *client, const struct gs_region *tried, const struct gs_region *next,
                         uint32_t attempt) {
    uint32_t pause = attempt < 6 ? (uint32_t)PAUSE_MS << attempt : PAUSE_MAX_MS;
    if (next != tried && next->rests_until_ms <= now_ms()) {
        return 0;
    }
    client->random = client->random * 6364136223846793005 + 1442695040888963407;
    pause = pause / 2 + (uint32_t)(client->random >> 33) % (pause / 2);
    return client->answer.retry_after_ms > pause ? client->answer.retry_after_ms : pause;
}

static void sleep_ms(uint32_t ms) {
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    nanosleep(&pause, NULL);
}

/* 0 when a region has answered, whatever it was; else GS_ENOANSWER or GS_EUNCERTAIN. */
static int send_until_answered(struct gs_client *client, struct call *call) {
    const char *method = call->request->method;
    bool may_repeat =
        call->reads || call->key[0] != '\0' || strcmp(method, "PUT") == 0 || strcmp(method, "DELETE") == 0;
    for (uint32_t attempt = 0;; attempt++) {
        struct gs_region *region = call->holder != NULL ? call->holder : choose(client);
        enum turn turn = TURN_DONE;
        int error = try_once(client, call, region, &turn);
        if (error != 0 || turn == TURN_DONE) {
            return error;
        }
        if (turn == TURN_UNSURE && !call->reads) {
            call->unsure = true;
            call->holder = call->holder == NULL && !call->repeatable ? region : call->holder;
        }
        const struct gs_region *next = call->holder != NULL ? call->holder : choose(client);
        uint32_t pause = pause_ms(client, region, next, attempt);
        if ((call->unsure && !may_repeat) || now_ms() + pause >= call->end_ms) {
            bool is_known = client->code[0] != '\0' && (!call->unsure || strcmp(client->code, "not_yet_stored") == 0);
            return is_known ? 0 : call->unsure ? GS_EUNCERTAIN : GS_ENOANSWER;
        }
        sleep_ms(pause);
    }
}

/* The code of error.h that has the name. */
static int code_of(const char *name) {
    static const struct {
        const char *name;
        int code;
    } known[] = {
#define KNOWN(id, value, text, message) {text, id},
        GS_ERROR_TABLE(KNOWN)
#undef KNOWN
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].name, name) == 0) {
            return known[i].code;
        }
    }
    return GS_EREFUSED;
}

/* What the caller gets to see. */
static int reply_with(struct gs_client *client, int error, struct gs_reply *ret_reply) {
    const struct gs_answer *answer = &client->answer;
    char detail[1024] = "";
    if (error != 0) {
        snprintf(client->code, sizeof client->code, "%s", error == GS_ENOMEM ? "out_of_memory" : "no_answer");
        snprintf(detail, sizeof detail, "%s", answer->error);
    } else if (answer->status >= 400) {
        error = code_of(client->code);
        gs_json_find_text(gs_text_or_empty(&answer->body), "/detail", detail, sizeof detail);
    }
    if (gs_text_set(&client->detail, detail) != 0) {
        error = GS_ENOMEM;
    }
    *ret_reply = (struct gs_reply){
        .status = answer->status,
        .json = gs_text_or_empty(&answer->body),
        .etag = gs_text_or_empty(&answer->etag),
        .code = client->code,
        .detail = gs_text_or_empty(&client->detail),
        .key = gs_text_or_empty(&client->key),
    };
    return error;
}

static bool is_read(const struct gs_request *request) {
    return strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0 ||
           (strcmp(request->method, "POST") == 0 && strcmp(request->path, "/state/read") == 0);
}

/* Where the caller gives none: writes of states and events have one, but for volatile types. */
static int make_key(struct gs_client *client, const struct gs_request *request, uint64_t type) {
    char key[64] = "";
    bool takes_one = strcmp(request->method, "POST") != 0 || strncmp(request->path, "/events", 7) == 0;
    for (uint32_t i = 0; i < client->volatile_count && i < GS_VOLATILE_TYPES; i++) {
        takes_one = takes_one && client->volatile_types[i] != type;
    }
    if (request->key == NULL && takes_one && !is_read(request)) {
        snprintf(key, sizeof key, "%s-%" PRIu64, client->key_base, ++client->keys);
    }
    return gs_text_set(&client->key, request->key != NULL ? request->key : key);
}

int gs_client_send_for(struct gs_client *client, const struct gs_request *request, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply) {
    /* "/state/TYPE": types whose writes take no keys are found out once. */
    const char *type = strncmp(request->path, "/state/", 7) == 0 ? request->path + 7 : "";
    uint64_t hash = gs_text_hash(type, strcspn(type, "/?"));
    struct call call = {
        .request = request, .wait_ms = wait_ms, .end_ms = now_ms() + timeout_ms, .reads = is_read(request)};
    call.repeatable = request->body != NULL && gs_is_repeatable(request->body) &&
                      (strcmp(request->method, "PATCH") == 0 || strcmp(request->path, "/events") == 0);
    int error = make_key(client, request, hash);
    call.key = gs_text_or_empty(&client->key);
    error = error == 0 ? send_until_answered(client, &call) : error;
    char field[32] = "";
    if (error == 0 && request->key == NULL && call.key[0] != '\0' && strcmp(client->code, "volatile_type") == 0 &&
        gs_json_find_text(gs_text_or_empty(&client->answer.body), "/field", field, sizeof field) &&
        strcmp(field, "Idempotency-Key") == 0) {
        if (*type != '\0') {
            client->volatile_types[client->volatile_count++ % GS_VOLATILE_TYPES] = hash;
        }
        struct gs_request without = *request;
        without.key = "";
        return gs_client_send_for(client, &without, wait_ms, timeout_ms, ret_reply);
    }
    return reply_with(client, error, ret_reply);
}
