#define _GNU_SOURCE /* memmem */
#include "node/service/actions/rejections.h"

#include "node/base/clock.h"
#include "node/base/table.h"
#include "node/model/actor.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum { PER_PLAYER = 20, BYTES_MAX = 8 * 1024 * 1024, TEXT_MAX = 260 /* bytes; an aggregate's name fits */ };
enum text { ACTION, REASON, DETAIL, AGGREGATE, TEXTS };

TAILQ_HEAD(rejection_list, rejection);

struct player {
    struct gs_table_entry entry;
    struct rejection_list list; /* the newest first; never empty */
    uint32_t count;
    char id[GS_PLAYER_ID_LENGTH];
};

struct rejection {
    TAILQ_ENTRY(rejection) in_all, in_player;
    struct player *player;
    uint64_t first_ms, last_ms, count;
    int code;
    uint16_t ends[TEXTS]; /* where each text ends in `bytes` */
    uint8_t bytes[];
};

struct gs_rejections {
    pthread_mutex_t lock;
    struct gs_table players;
    struct rejection_list all; /* the newest first; owns them */
    size_t bytes;
    uint64_t erased_us; /* monotonic: the time of the last erasure */
};

struct gs_rejections *gs_rejections_new(void) {
    struct gs_rejections *rejections = calloc(1, sizeof *rejections);
    pthread_mutex_init(&rejections->lock, NULL);
    randombytes_buf(rejections->players.secret, sizeof rejections->players.secret);
    TAILQ_INIT(&rejections->all);
    return rejections;
}

void gs_rejections_free(struct gs_rejections *rejections) {
    if (rejections != NULL) {
        gs_rejections_erase(rejections, (struct gs_slice){0});
        gs_table_close(&rejections->players);
        pthread_mutex_destroy(&rejections->lock);
        free(rejections);
    }
}

static struct gs_slice text_of(const struct rejection *rejection, enum text text) {
    const size_t start = text > 0 ? rejection->ends[text - 1] : 0;
    return gs_slice_make(rejection->bytes + start, rejection->ends[text] - start);
}

static size_t size_of(const struct rejection *rejection) {
    return sizeof *rejection + rejection->ends[TEXTS - 1];
}

static void drop(struct gs_rejections *rejections, struct rejection *rejection) {
    struct player *player = rejection->player;
    TAILQ_REMOVE(&rejections->all, rejection, in_all);
    TAILQ_REMOVE(&player->list, rejection, in_player);
    rejections->bytes -= size_of(rejection);
    free(rejection);
    if (--player->count == 0) {
        gs_table_remove(&rejections->players, &player->entry);
        rejections->bytes -= sizeof *player;
        free(player);
    }
}

static bool has_word(struct gs_slice text, struct gs_slice word) {
    const uint8_t *end = text.bytes + text.length;
    for (const uint8_t *at = text.bytes; (at = memmem(at, (size_t)(end - at), word.bytes, word.length)) != NULL; at++) {
        if ((at == text.bytes || !isalnum(at[-1])) && (at + word.length == end || !isalnum(at[word.length]))) {
            return true;
        }
    }
    return false;
}

void gs_rejections_erase(struct gs_rejections *rejections, struct gs_slice id) {
    const struct gs_player_names names = id.length > 0 ? gs_player_from_name(id) : (struct gs_player_names){0};
    pthread_mutex_lock(&rejections->lock);
    rejections->erased_us = gs_mono_us();
    for (struct rejection *one = TAILQ_FIRST(&rejections->all), *next = NULL; one != NULL; one = next) {
        next = TAILQ_NEXT(one, in_all);
        if (id.length == 0 || memcmp(one->player->id, names.id, GS_PLAYER_ID_LENGTH) == 0 ||
            has_word(text_of(one, REASON), id) || has_word(text_of(one, DETAIL), id) ||
            has_word(text_of(one, AGGREGATE), id)) {
            drop(rejections, one);
        }
    }
    pthread_mutex_unlock(&rejections->lock);
}

/* Cuts a long text between two characters. */
static struct gs_slice shorten(struct gs_slice text) {
    size_t length = text.length < TEXT_MAX ? text.length : TEXT_MAX;
    while (length > 0 && length < text.length && (text.bytes[length] & 0xC0) == 0x80) {
        length--;
    }
    return gs_slice_make(text.bytes, length);
}

static struct rejection *make_rejection(const struct gs_request *request) {
    const struct gs_fault *fault = &request->fault;
    const struct gs_slice texts[TEXTS] = {
        [ACTION] = request->target.segments[1],
        [REASON] = shorten(fault->reason),
        [DETAIL] = request->hidden_detail.length > 0 ? request->hidden_detail : gs_text_slice(fault->problem.detail),
        [AGGREGATE] = shorten(request->violated),
    };
    size_t length = 0;
    for (size_t i = 0; i < TEXTS; i++) {
        length += texts[i].length;
    }
    struct rejection *rejection = malloc(sizeof *rejection + length);
    const uint64_t now_ms = gs_wall_ms();
    *rejection = (struct rejection){.first_ms = now_ms, .last_ms = now_ms, .count = 1, .code = fault->problem.code};
    for (size_t i = 0, end = 0; i < TEXTS; i++) {
        if (texts[i].length > 0) {
            memcpy(rejection->bytes + end, texts[i].bytes, texts[i].length);
        }
        end += texts[i].length;
        rejection->ends[i] = (uint16_t)end;
    }
    return rejection;
}

static struct player *find_or_add_player(struct gs_rejections *rejections, struct gs_slice id) {
    struct player *player = (struct player *)gs_table_find(&rejections->players, id);
    if (player != NULL) {
        return player;
    }
    player = calloc(1, sizeof *player);
    TAILQ_INIT(&player->list);
    player->entry.key = gs_slice_make(memcpy(player->id, id.bytes, sizeof player->id), sizeof player->id);
    gs_table_insert(&rejections->players, &player->entry);
    rejections->bytes += sizeof *player;
    return player;
}

static bool repeats(const struct rejection *a, const struct rejection *b) {
    return a->code == b->code && gs_slice_compare(text_of(a, ACTION), text_of(b, ACTION)) == 0 &&
           gs_slice_compare(text_of(a, REASON), text_of(b, REASON)) == 0;
}

/* Takes `rejection`. */
static void add(struct gs_rejections *rejections, struct player *player, struct rejection *rejection) {
    struct rejection *earlier = TAILQ_FIRST(&player->list);
    while (earlier != NULL && !repeats(earlier, rejection)) {
        earlier = TAILQ_NEXT(earlier, in_player);
    }
    rejection->player = player;
    TAILQ_INSERT_HEAD(&rejections->all, rejection, in_all);
    TAILQ_INSERT_HEAD(&player->list, rejection, in_player);
    rejections->bytes += size_of(rejection);
    player->count++;
    if (earlier != NULL) {
        rejection->first_ms = earlier->first_ms;
        rejection->count += earlier->count;
        drop(rejections, earlier);
    } else if (player->count > PER_PLAYER) {
        drop(rejections, TAILQ_LAST(&player->list, rejection_list));
    }
}

static void make_room(struct gs_rejections *rejections) {
    for (struct rejection *oldest = TAILQ_LAST(&rejections->all, rejection_list), *newer = NULL;
         oldest != NULL && rejections->bytes > BYTES_MAX; oldest = newer) {
        newer = TAILQ_PREV(oldest, rejection_list, in_all);
        drop(rejections, oldest);
    }
}

/* The id of the call's player, or empty. Only a token that may call for a player can add to that player's list. */
static struct gs_slice find_caller(const struct gs_request *request) {
    const struct gs_principal *principal = request->principal;
    if (principal->player) {
        return gs_player_id(&principal->player_names);
    }
    const struct gs_slice id = gs_query_text(request, "player");
    const bool may_call = !principal->limited && gs_principal_has(principal, request->route->scopes) &&
                          gs_principal_has(principal, GS_SCOPE_STATE_READ);
    return may_call && gs_is_player_id(id) && !gs_query_is(request, "dryRun", "true") ? id : (struct gs_slice){0};
}

void gs_request_record_rejection(const struct gs_request *request) {
    const int code = request->fault.problem.code;
    if (request->route == NULL || request->route->handle != gs_handle_call_action || request->principal == NULL ||
        request->is_applied || code == GS_ENOTSTORED || code == GS_EUNCERTAIN ||
        !gs_id_valid(request->target.segments[1])) {
        return;
    }
    struct gs_rejections *rejections = request->service->rejections;
    const struct gs_slice id = find_caller(request);
    if (id.length == 0) {
        return;
    }
    struct rejection *rejection = make_rejection(request);
    pthread_mutex_lock(&rejections->lock);
    struct player *player = request->begun_us >= rejections->erased_us ? find_or_add_player(rejections, id) : NULL;
    if (player != NULL) {
        add(rejections, player, rejection);
        make_room(rejections);
    } else {
        free(rejection);
    }
    pthread_mutex_unlock(&rejections->lock);
}

static void write_text(const struct rejection *rejection, enum text text, const char *name, struct gs_buffer *out) {
    if (text_of(rejection, text).length > 0) {
        gs_json_slice(out, name, text_of(rejection, text));
    }
}

/* A detail can quote a state, and that of a failed function also its source. */
static void write_rejection(const struct rejection *rejection, const struct gs_principal *principal,
                            struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_time(out, "time", rejection->first_ms);
    gs_json_time(out, "lastTime", rejection->last_ms);
    gs_json_uint(out, "count", rejection->count);
    write_text(rejection, ACTION, "action", out);
    gs_json_text(out, "code", gs_fault_info(rejection->code).name);
    write_text(rejection, REASON, "reason", out);
    if (gs_principal_has(principal, rejection->code == GS_ECHECK ? GS_SCOPE_ADMIN : GS_SCOPE_STATE_READ)) {
        write_text(rejection, DETAIL, "detail", out);
        write_text(rejection, AGGREGATE, "aggregate", out);
    }
    gs_json_end_object(out);
}

void gs_request_write_rejections(const struct gs_request *request, struct gs_slice subject, uint64_t since_ms,
                                 uint64_t until_ms, struct gs_buffer *out) {
    if (request->principal->limited) { /* a call can read any aggregate */
        return;
    }
    struct gs_rejections *rejections = request->service->rejections;
    const struct gs_actor_id id = gs_actor_id_from_name(subject);
    bool is_open = false;
    pthread_mutex_lock(&rejections->lock);
    const struct player *player = (const struct player *)gs_table_find(&rejections->players, gs_actor_id_text(&id));
    for (const struct rejection *one = player != NULL ? TAILQ_FIRST(&player->list) : NULL; one != NULL;
         one = TAILQ_NEXT(one, in_player)) {
        if (one->last_ms >= since_ms && one->first_ms <= until_ms) {
            if (!is_open) {
                gs_json_array(out, "rejections");
            }
            is_open = true;
            write_rejection(one, request->principal, out);
        }
    }
    pthread_mutex_unlock(&rejections->lock);
    if (is_open) {
        gs_json_end_array(out);
    }
}
