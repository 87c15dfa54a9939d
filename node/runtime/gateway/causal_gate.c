#include "node/runtime/gateway/causal_gate.h"

#include "gossip/bytes.h"
#include "node/core/show/ends.h"
#include "node/runtime/gateway/merged_tokens.h"

#include <globalstate/merges.h>

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FORMAT = 1, ENTRY_MAX = GS_ORIGIN_SIZE + 10, BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

/* A mark is MARK and the shard's number as one digit. A successor can have the same number as its ancestors, so its
 * mark is SUCCESSOR_MARK, its number, and the highest number of a shard. A token without a mark begins with "A", which
 * encodes FORMAT. */
enum { MARK = 'S', SUCCESSOR_MARK = 'T' };
enum { ROOT_UNKNOWN = GS_SHARDS_MAX };
static const char mark_digits[GS_SHARDS_MAX + 1] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_";

struct gs_causal_gate {
    struct gs_shard shard;
    _Atomic bool is_successor;
    _Atomic uint32_t root_index; /* the number in the mark of the shard that began the log, or ROOT_UNKNOWN */
    _Atomic bool is_awaited;
    void (*wake)(void *context);
    void *wake_context;
    pthread_mutex_t lock;
    struct gs_signal opened_signal;
    struct gs_causal_head *announced; /* owned */
    struct gs_causal_head *opened;    /* owned */
    uint32_t announced_count, opened_count;
    struct gs_ends ends;
    const struct gs_merged_runs *merges; /* in `merges_arena` */
    struct gs_arena merges_arena;
    uint64_t merges_version;
    size_t token_length;
    char token[GS_CAUSAL_TOKEN_MAX + 1]; /* of `announced` */
};

struct gs_causal_gate *gs_causal_gate_new(void) {
    struct gs_causal_gate *gate = calloc(1, sizeof *gate);
    pthread_mutex_init(&gate->lock, NULL);
    gs_signal_init(&gate->opened_signal);
    gs_causal_gate_announce(gate, NULL, 0);
    return gate;
}

void gs_causal_gate_free(struct gs_causal_gate *gate) {
    if (gate == NULL) {
        return;
    }
    pthread_mutex_destroy(&gate->lock);
    gs_signal_destroy(&gate->opened_signal);
    free(gate->announced);
    free(gate->opened);
    gs_vector_close(&gate->ends.first_lost);
    gs_arena_close(&gate->merges_arena);
    free(gate);
}

void gs_causal_gate_set_shard(struct gs_causal_gate *gate, struct gs_shard shard) {
    gate->shard = shard;
    gate->root_index = ROOT_UNKNOWN;
}

void gs_causal_gate_set_lineage(struct gs_causal_gate *gate, const struct gs_lineage *lineage) {
    gate->root_index = lineage->root.count > 0 ? lineage->root.index : gate->shard.index;
    gate->is_successor = gs_lineage_is_successor(lineage);
}

struct gs_shard gs_causal_gate_shard(const struct gs_causal_gate *gate) {
    return gate->shard;
}

void gs_causal_token_write_mark(struct gs_shard shard, bool is_successor, struct gs_buffer *out) {
    if (shard.count != 0) {
        gs_buffer_byte(out, is_successor ? SUCCESSOR_MARK : MARK);
        gs_buffer_byte(out, (uint8_t)mark_digits[shard.index]);
        if (is_successor) {
            gs_buffer_byte(out, (uint8_t)mark_digits[shard.count - 1]);
        }
    }
}

/* Returns the length of the mark, or 0 if there is none. `ret_issuer->count` is 0 if the mark has no count. */
static size_t read_mark(struct gs_slice text, struct gs_shard *ret_issuer) {
    if (text.length <= 3 || (text.bytes[0] != MARK && text.bytes[0] != SUCCESSOR_MARK)) {
        return 0;
    }
    const bool has_count = text.bytes[0] == SUCCESSOR_MARK;
    const char *index = memchr(mark_digits, text.bytes[1], GS_SHARDS_MAX);
    const char *highest = memchr(mark_digits, text.bytes[2], GS_SHARDS_MAX);
    if (index == NULL || highest == NULL) {
        return 0;
    }
    *ret_issuer = (struct gs_shard){.index = (uint32_t)(index - mark_digits),
                                    .count = has_count ? (uint32_t)(highest - mark_digits) + 1 : 0};
    return has_count ? 3 : 2;
}

bool gs_causal_token_is_foreign(struct gs_slice text, const struct gs_causal_gate *gate) {
    const struct gs_shard own = gate->shard;
    struct gs_shard issuer;
    if (read_mark(text, &issuer) == 0) {
        return false;
    }
    if (issuer.count > 0) {
        return !gs_shard_equal(own, issuer) && !gs_shard_descends(own, issuer);
    }
    const uint32_t root = gate->root_index;
    const bool is_root = root == ROOT_UNKNOWN ? issuer.index < own.index : issuer.index == root;
    return own.count == 0 || (issuer.index != own.index && !is_root);
}

/* FORMAT, then for each origin its id and its number, little end first, seven bits a byte; base64url. In a cursor,
 * entries with the number 0 follow, whose id is three bytes 0xff, an index, and the prefixes of four other entries. */
enum { WIDTH = 3, PREFIXES = 4, PREFIXES_AT = 4, PREFIXED_MAX = 184 /* entries, which always leave room for that */ };
static const uint8_t prefix_entry[] = {0xff, 0xff, 0xff};

void gs_causal_token_write(const struct gs_causal_head *heads, uint32_t count, bool for_cursor,
                           char ret_token[GS_CAUSAL_TOKEN_MAX + 1]) {
    uint8_t bytes[GS_CAUSAL_TOKEN_MAX / 4 * 3];
    size_t length = 0;
    bytes[length++] = FORMAT;
    for (uint32_t i = 0; i < count && i < GS_CAUSAL_ORIGINS_MAX && length + ENTRY_MAX <= sizeof bytes; i++) {
        memcpy(bytes + length, heads[i].origin.bytes, GS_ORIGIN_SIZE);
        length += GS_ORIGIN_SIZE;
        uint64_t seq = heads[i].seq;
        for (; seq >= 0x80; seq >>= 7) {
            bytes[length++] = (uint8_t)(0x80 | (seq & 0x7f));
        }
        bytes[length++] = (uint8_t)seq;
    }
    const bool has_prefixes = for_cursor && count > 0 && count <= PREFIXED_MAX &&
                              memcmp(heads[count - 1].origin.bytes, prefix_entry, sizeof prefix_entry) < 0;
    for (size_t first = 0; has_prefixes && first < count; first += PREFIXES) {
        uint8_t entry[GS_ORIGIN_SIZE + 1] = {0xff, 0xff, 0xff, (uint8_t)(first / PREFIXES)};
        bool is_needed = false;
        for (size_t i = 0; i < PREFIXES && first + i < count; i++) {
            gs_put_be(entry + PREFIXES_AT + (i * WIDTH), heads[first + i].prefix, WIDTH);
            is_needed = is_needed || heads[first + i].prefix != 0;
        }
        memcpy(bytes + length, entry, sizeof entry);
        length += is_needed ? sizeof entry : 0;
    }
    sodium_bin2base64(ret_token, sodium_base64_encoded_len(length, BASE64), bytes, length, BASE64);
}

void gs_causal_gate_announce(struct gs_causal_gate *gate, const struct gs_causal_head *heads, uint32_t count) {
    struct gs_causal_head *copy = malloc((count + 1) * sizeof *copy);
    if (count > 0) {
        memcpy(copy, heads, count * sizeof *copy);
    }
    pthread_mutex_lock(&gate->lock);
    struct gs_causal_head *old = gate->announced;
    gate->announced = copy;
    gate->announced_count = count;
    gs_causal_token_write(copy, count, false, gate->token);
    gate->token_length = strlen(gate->token);
    pthread_mutex_unlock(&gate->lock);
    free(old);
}

void gs_causal_gate_open(struct gs_causal_gate *gate) {
    pthread_mutex_lock(&gate->lock);
    struct gs_causal_head *copy = malloc((gate->announced_count + 1) * sizeof *copy);
    memcpy(copy, gate->announced, gate->announced_count * sizeof *copy);
    free(gate->opened);
    gate->opened = copy;
    gate->opened_count = gate->announced_count;
    gate->is_awaited = false;
    pthread_mutex_unlock(&gate->lock);
    gs_signal_raise(&gate->opened_signal);
}

void gs_causal_gate_shut(struct gs_causal_gate *gate) {
    gs_signal_close(&gate->opened_signal);
}

struct gs_signal *gs_causal_gate_signal(struct gs_causal_gate *gate) {
    return &gate->opened_signal;
}

void gs_causal_gate_write_token(struct gs_causal_gate *gate, struct gs_buffer *out) {
    gs_causal_token_write_mark(gate->shard, gate->is_successor, out);
    pthread_mutex_lock(&gate->lock);
    gs_buffer_append(out, gate->token, gate->token_length);
    pthread_mutex_unlock(&gate->lock);
}

void gs_causal_gate_copy_token(struct gs_causal_gate *gate, struct gs_causal_token *ret_token) {
    pthread_mutex_lock(&gate->lock);
    ret_token->count = gate->announced_count < GS_CAUSAL_ORIGINS_MAX ? gate->announced_count : GS_CAUSAL_ORIGINS_MAX;
    for (uint32_t i = 0; i < ret_token->count; i++) {
        ret_token->heads[i].origin = gate->announced[i].origin;
        ret_token->heads[i].seq = gate->announced[i].seq;
        ret_token->heads[i].prefix = gate->announced[i].prefix;
    }
    pthread_mutex_unlock(&gate->lock);
}

static bool read_seq(const uint8_t *bytes, size_t length, size_t *at, uint64_t *ret_seq) {
    uint64_t seq = 0;
    for (uint32_t shift = 0; *at < length && shift < 63; shift += 7) {
        uint8_t byte = bytes[(*at)++];
        seq |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            *ret_seq = seq;
            return true;
        }
    }
    return false;
}

int gs_causal_token_parse(struct gs_slice text, struct gs_causal_token *ret_token) {
    uint8_t bytes[GS_CAUSAL_TOKEN_MAX / 4 * 3];
    size_t length = 0;
    struct gs_shard issuer;
    const size_t mark_length = read_mark(text, &issuer);
    if (mark_length > 0) {
        text = gs_slice_make(text.bytes + mark_length, text.length - mark_length);
    }
    if (text.length > GS_CAUSAL_TOKEN_MAX ||
        sodium_base642bin(bytes, sizeof bytes, (const char *)text.bytes, text.length, NULL, &length, NULL, BASE64) !=
            0 ||
        length < 1 || bytes[0] != FORMAT) {
        return GS_EFORMAT;
    }
    ret_token->count = 0;
    for (size_t at = 1; at < length;) {
        uint32_t count = ret_token->count;
        if (count == GS_CAUSAL_ORIGINS_MAX || length - at <= GS_ORIGIN_SIZE) {
            return GS_EFORMAT;
        }
        memcpy(ret_token->heads[count].origin.bytes, bytes + at, GS_ORIGIN_SIZE);
        at += GS_ORIGIN_SIZE;
        bool sorted =
            count == 0 || gs_origin_compare(&ret_token->heads[count - 1].origin, &ret_token->heads[count].origin) < 0;
        if (!sorted || !read_seq(bytes, length, &at, &ret_token->heads[count].seq)) {
            return GS_EFORMAT;
        }
        const uint8_t *entry = ret_token->heads[count].origin.bytes;
        const bool is_extra = ret_token->heads[count].seq == 0 && memcmp(entry, prefix_entry, sizeof prefix_entry) == 0;
        const size_t first = is_extra ? entry[PREFIXES_AT - 1] * (size_t)PREFIXES : count;
        for (size_t i = 0; i < PREFIXES && first + i < count; i++) {
            ret_token->heads[first + i].prefix = (uint32_t)gs_get_be(entry + PREFIXES_AT + (i * WIDTH), WIDTH);
        }
        ret_token->heads[ret_token->count++].prefix = 0;
    }
    return 0;
}

static void add_lag(struct gs_causal_lag *lag, const gs_origin *origin, const char *region, uint64_t events) {
    lag->events = events > UINT64_MAX - lag->events ? UINT64_MAX : lag->events + events;
    if (lag->count == GS_CAUSAL_LAG_REGIONS_MAX) {
        return;
    }
    char *name = lag->regions[lag->count].region;
    if (region != NULL) {
        memcpy(name, region, GS_CAUSAL_NAME_SIZE);
    } else {
        snprintf(name, GS_CAUSAL_NAME_SIZE, "unknown~%02x%02x", origin->bytes[0], origin->bytes[1]);
    }
    lag->regions[lag->count++].events = events;
}

void gs_causal_gate_set_merges(struct gs_causal_gate *gate, const struct gs_merged_runs *merges, uint64_t version) {
    pthread_mutex_lock(&gate->lock);
    if (version == 0 || version != gate->merges_version) {
        gs_arena_close(&gate->merges_arena);
        gate->merges = NULL;
        gs_merges_copy(merges, &gate->merges_arena, &gate->merges);
        gate->merges_version = version;
    }
    pthread_mutex_unlock(&gate->lock);
}

static struct gs_merged_log open_log(const struct gs_causal_gate *gate) {
    return (struct gs_merged_log){gate->merges, gate->opened, gate->opened_count};
}

enum gs_translation gs_causal_gate_translate(struct gs_causal_gate *gate, struct gs_causal_token *token) {
    pthread_mutex_lock(&gate->lock);
    const enum gs_translation result = gs_merged_log_translate(open_log(gate), token);
    pthread_mutex_unlock(&gate->lock);
    return result;
}

/* What is open lacks of the token. Both are sorted. */
static void measure(const struct gs_causal_gate *gate, const struct gs_causal_token *token, struct gs_causal_lag *lag) {
    *lag = (struct gs_causal_lag){0};
    uint32_t at = 0;
    for (uint32_t i = 0; i < token->count; i++) {
        const gs_origin *origin = &token->heads[i].origin;
        while (at < gate->opened_count && gs_origin_compare(&gate->opened[at].origin, origin) < 0) {
            at++;
        }
        bool known = at < gate->opened_count && gs_origin_equal(&gate->opened[at].origin, origin);
        uint64_t seq = known ? gate->opened[at].seq : 0;
        seq = seq < token->heads[i].seq ? gs_merged_log_extend(open_log(gate), origin, seq, false) : seq;
        if (seq < token->heads[i].seq) {
            add_lag(lag, origin, known ? gate->opened[at].region : NULL, token->heads[i].seq - seq);
        }
    }
}

int gs_causal_gate_check(struct gs_causal_gate *gate, const struct gs_causal_token *token,
                         struct gs_causal_lag *ret_lag) {
    pthread_mutex_lock(&gate->lock);
    measure(gate, token, ret_lag);
    pthread_mutex_unlock(&gate->lock);
    if (ret_lag->events == 0) {
        return 0;
    }
    if (gs_signal_is_closed(&gate->opened_signal)) {
        return GS_ESHUTDOWN;
    }
    if (!atomic_exchange(&gate->is_awaited, true) && gate->wake != NULL) {
        gate->wake(gate->wake_context);
    }
    return GS_EBUSY;
}

bool gs_causal_gate_is_awaited(const struct gs_causal_gate *gate) {
    return gate->is_awaited;
}

void gs_causal_gate_set_wake(struct gs_causal_gate *gate, void (*wake)(void *context), void *context) {
    gate->wake = wake;
    gate->wake_context = context;
}

bool gs_causal_gate_set_ends(struct gs_causal_gate *gate, const struct gs_ends *ends) {
    pthread_mutex_lock(&gate->lock);
    struct gs_ends old = gate->ends;
    gate->ends = *ends;
    const bool has_changed = old.is_retired != ends->is_retired || !gs_vector_equal(&old.first_lost, &ends->first_lost);
    pthread_mutex_unlock(&gate->lock);
    gs_vector_close(&old.first_lost);
    if (has_changed) {
        gs_signal_raise(&gate->opened_signal);
    }
    return has_changed;
}

bool gs_causal_gate_is_retired(struct gs_causal_gate *gate) {
    pthread_mutex_lock(&gate->lock);
    const bool is_retired = gate->ends.is_retired;
    pthread_mutex_unlock(&gate->lock);
    return is_retired;
}

/* Returns the origin's last event that can arrive. Without peers, that is the last one announced, even of the node's
 * own origin, which continues on a restored copy of the disk. */
static uint64_t find_last(const struct gs_causal_gate *gate, const gs_origin *origin, uint64_t heard_after_ms) {
    for (uint32_t i = 0; gate->ends.heard_mono_ms == UINT64_MAX && i < gate->announced_count; i++) {
        if (gs_origin_equal(&gate->announced[i].origin, origin)) {
            return gate->announced[i].seq;
        }
    }
    const uint64_t first_lost = gs_vector_seq(&gate->ends.first_lost, origin);
    const bool has_no_source = first_lost == 0 || gate->ends.heard_mono_ms == UINT64_MAX;
    return !has_no_source ? first_lost - 1 : gate->ends.heard_mono_ms > heard_after_ms ? 0 : UINT64_MAX;
}

bool gs_causal_gate_is_lost(struct gs_causal_gate *gate, const struct gs_causal_token *token, uint64_t heard_after_ms,
                            struct gs_causal_token *rest) {
    bool is_lost = false;
    uint32_t count = 0;
    pthread_mutex_lock(&gate->lock);
    for (uint32_t i = 0; i < token->count; i++) {
        uint64_t last = find_last(gate, &token->heads[i].origin, heard_after_ms);
        /* Declared copies get the whole wait to arrive. */
        const uint64_t merged =
            gs_merged_log_extend(open_log(gate), &token->heads[i].origin, last, heard_after_ms == UINT64_MAX);
        is_lost = is_lost || token->heads[i].seq > merged;
        last = gs_merged_log_extend(open_log(gate), &token->heads[i].origin, last, false);
        if (rest != NULL && last > 0) {
            rest->heads[count] = token->heads[i];
            rest->heads[count++].seq = token->heads[i].seq < last ? token->heads[i].seq : last;
        }
    }
    pthread_mutex_unlock(&gate->lock);
    if (rest != NULL) {
        rest->count = count;
    }
    return is_lost;
}
