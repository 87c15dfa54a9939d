#include "node/service/access/loss_reports.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    ROWS = 2048, /* for servers, and as many for players */
    PLACES = 8,
    PLACES_PER_SUBJECT = 4, /* in one row */
    ROWS_PER_SERVER = 1024,
    ROWS_PER_PLAYER = 2
};

struct place {
    uint64_t key;     /* 0: the place is free */
    uint64_t used_ms; /* of the latest request */
    uint64_t ends_ms; /* of the current period */
    uint32_t subject;
    uint32_t period; /* counts from 0; the loss is reported in the even periods */
};

struct gs_loss_reports {
    pthread_mutex_t lock;
    uint8_t secret[crypto_shorthash_KEYBYTES];
    struct place rows[2][ROWS][PLACES];
};

struct gs_loss_reports *gs_loss_reports_new(const uint8_t secret[16]) {
    struct gs_loss_reports *reports = calloc(1, sizeof *reports);
    if (reports != NULL) {
        pthread_mutex_init(&reports->lock, NULL);
        memcpy(reports->secret, secret, sizeof reports->secret);
    }
    return reports;
}

void gs_loss_reports_free(struct gs_loss_reports *reports) {
    if (reports != NULL) {
        pthread_mutex_destroy(&reports->lock);
        free(reports);
    }
}

static uint64_t hash(const struct gs_loss_reports *reports, const void *bytes, size_t length) {
    uint64_t result = 0;
    crypto_shorthash((uint8_t *)&result, bytes, length, reports->secret);
    return result;
}

/* Returns the place of `key`, or else the least recently used one that the subject may take. */
static struct place *find_place(struct place *row, uint64_t key, uint32_t subject) {
    struct place *oldest = row;
    struct place *oldest_own = NULL;
    uint32_t own_count = 0;
    for (struct place *place = row; place < row + PLACES; place++) {
        if (place->key == key) {
            return place;
        }
        oldest = place->key == 0 || place->used_ms < oldest->used_ms ? place : oldest;
        if (place->key != 0 && place->subject == subject) {
            oldest_own = own_count++ == 0 || place->used_ms < oldest_own->used_ms ? place : oldest_own;
        }
    }
    return own_count >= PLACES_PER_SUBJECT ? oldest_own : oldest;
}

static uint64_t period_ms(uint32_t period) {
    uint64_t ms = GS_LOSS_HIDDEN_MS;
    for (uint32_t earlier = 1; earlier < period && ms < GS_LOSS_HIDDEN_MS_MAX; earlier += 2) {
        ms *= 2;
    }
    return period % 2 == 0 ? GS_LOSS_REPORTED_MS : ms;
}

bool gs_loss_reports_take(struct gs_loss_reports *reports, const struct gs_loss_sender *sender, uint64_t now_ms) {
    const uint64_t parts[] = {hash(reports, sender->subject.bytes, sender->subject.length),
                              hash(reports, sender->address.bytes, sender->address.length),
                              hash(reports, sender->token.bytes, sender->token.length)};
    const uint64_t key = hash(reports, parts, sizeof parts) | 1;
    const uint32_t subject = (uint32_t)parts[0];
    const uint64_t row = (parts[0] >> 32) + ((key >> 32) % (sender->is_player ? ROWS_PER_PLAYER : ROWS_PER_SERVER));
    pthread_mutex_lock(&reports->lock);
    struct place *place = find_place(reports->rows[sender->is_player ? 1 : 0][row % ROWS], key, subject);
    if (place->key != key) {
        *place = (struct place){.key = key, .subject = subject};
    } else if (now_ms >= place->ends_ms) {
        place->ends_ms = now_ms + period_ms(++place->period);
    }
    place->used_ms = now_ms;
    const bool is_reported = place->period % 2 == 0;
    pthread_mutex_unlock(&reports->lock);
    return is_reported;
}
