/* What a client is made of, for this folder. */
#ifndef GS_CLIENTS_C_CLIENT_H
#define GS_CLIENTS_C_CLIENT_H

#include "clients/c/http.h"

enum { GS_VOLATILE_TYPES = 16 };

struct gs_region {
    char *url;
    uint64_t rests_until_ms; /* others are asked until then */
    uint32_t failures;
};

struct gs_client {
    CURL *curl;
    struct gs_region *regions;
    size_t region_count;
    uint32_t timeout_ms;
    struct gs_text token;
    struct gs_text causal_token;
    const struct gs_region *causal_region; /* which knows what it stands for; NULL: none is known to */
    struct gs_answer answer;
    struct gs_text key;    /* of the last write */
    struct gs_text detail; /* of the last refusal */
    char code[64];
    char key_base[33];
    uint64_t keys;
    uint64_t random;
    uint64_t volatile_types[GS_VOLATILE_TYPES]; /* hashes: their writes take no keys */
    uint32_t volatile_count;
};

/* gs_client_send, where `wait_ms` is what the region may take beside the usual, and `timeout_ms` all that the call may
 * take. */
int gs_client_send_for(struct gs_client *client, const struct gs_request *request, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply);

/* Is a write the same in however many regions it is done? `body` is that of a PATCH or of POST /events. */
bool gs_is_repeatable(const char *body);

uint64_t gs_text_hash(const char *text, size_t length);

#endif
