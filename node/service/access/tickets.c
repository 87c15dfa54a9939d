#include "node/service/access/tickets.h"

#include "node/base/clock.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { RANDOM_BYTES = 24 /* 32 characters */, OF_ONE_TOKEN = 64 /* then its oldest one goes */ };

struct ticket {
    char name[GS_TICKET_SIZE];
    uint64_t until_ms; /* 0: free */
    struct gs_buffer token;
};

struct gs_tickets {
    pthread_mutex_t lock;
    int used; /* the items from this index on are free */
    struct ticket items[GS_TICKETS_MAX];
};

struct gs_tickets *gs_tickets_new(void) {
    struct gs_tickets *tickets = calloc(1, sizeof *tickets);
    if (tickets != NULL) {
        pthread_mutex_init(&tickets->lock, NULL);
    }
    return tickets;
}

static void forget(struct ticket *ticket) {
    gs_buffer_close(&ticket->token);
    ticket->until_ms = 0;
}

static bool is_of(const struct ticket *ticket, struct gs_slice token) {
    return ticket->until_ms != 0 &&
           gs_slice_compare(gs_slice_make(ticket->token.bytes, ticket->token.length), token) == 0;
}

void gs_tickets_free(struct gs_tickets *tickets) {
    if (tickets != NULL) {
        for (int i = 0; i < tickets->used; i++) {
            forget(&tickets->items[i]);
        }
        pthread_mutex_destroy(&tickets->lock);
        free(tickets);
    }
}

int gs_tickets_write(struct gs_tickets *tickets, struct gs_slice token, char ret_ticket[GS_TICKET_SIZE]) {
    uint8_t bytes[RANDOM_BYTES];
    uint64_t now_ms = gs_mono_ms();
    struct ticket *free_one = NULL;
    struct ticket *oldest = NULL; /* of this token */
    uint32_t count = 0;
    randombytes_buf(bytes, sizeof bytes);
    sodium_bin2base64(ret_ticket, GS_TICKET_SIZE, bytes, sizeof bytes, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    pthread_mutex_lock(&tickets->lock);
    while (tickets->used > 0 && tickets->items[tickets->used - 1].until_ms == 0) {
        tickets->used--;
    }
    for (int i = 0; i < tickets->used; i++) {
        struct ticket *ticket = &tickets->items[i];
        if (ticket->until_ms != 0 && ticket->until_ms <= now_ms) {
            forget(ticket);
        }
        free_one = free_one == NULL && ticket->until_ms == 0 ? ticket : free_one;
        if (is_of(ticket, token)) {
            oldest = oldest == NULL || ticket->until_ms < oldest->until_ms ? ticket : oldest;
            count++;
        }
    }
    if (count >= OF_ONE_TOKEN) {
        forget(oldest);
        free_one = oldest;
    }
    if (free_one == NULL && tickets->used < GS_TICKETS_MAX) {
        free_one = &tickets->items[tickets->used++];
    }
    int error = free_one == NULL ? GS_EOVERLOADED : 0;
    if (error == 0) {
        gs_buffer_append(&free_one->token, token.bytes, token.length);
        error = free_one->token.failed;
    }
    if (error == 0) {
        memcpy(free_one->name, ret_ticket, GS_TICKET_SIZE);
        free_one->until_ms = now_ms + GS_TICKET_MS;
    }
    pthread_mutex_unlock(&tickets->lock);
    return error;
}

bool gs_tickets_take(struct gs_tickets *tickets, struct gs_slice name, struct gs_buffer *ret_token) {
    uint64_t now_ms = gs_mono_ms();
    bool found = false;
    pthread_mutex_lock(&tickets->lock);
    for (int i = 0; i < tickets->used && name.length == GS_TICKET_SIZE - 1 && !found; i++) {
        struct ticket *ticket = &tickets->items[i];
        if (ticket->until_ms > now_ms && sodium_memcmp(ticket->name, name.bytes, name.length) == 0) {
            gs_buffer_append(ret_token, ticket->token.bytes, ticket->token.length);
            forget(ticket);
            found = true;
        }
    }
    pthread_mutex_unlock(&tickets->lock);
    return found;
}
