#include "node/service/access/tickets.h"

#include "node/base/clock.h"
#include "node/service/access/player_quota.h"
#include "node/service/request/fault.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* A ticket is the base64url form of random bytes, followed by its index in two bytes. */
enum { NAME_BYTES = 24 /* 32 characters */, INDEX_BYTES = 2, OF_ONE_TOKEN = 64 /* then the oldest is dropped */ };

/* What issuing a ticket scans, apart from the rest so that a scan reads little memory. */
struct slot {
    uint64_t until_ms; /* 0: free */
    uint64_t holder;   /* a keyed hash of the player or of a server's token; odd for a player */
};

struct ticket {
    uint8_t name[NAME_BYTES];
    struct gs_buffer token;
};

struct gs_tickets {
    pthread_mutex_t lock;
    uint8_t secret[crypto_shorthash_KEYBYTES];
    uint32_t used; /* the slots from this index on are free */
    struct slot slots[GS_TICKETS_MAX];
    struct ticket items[GS_TICKETS_MAX];
};

struct gs_tickets *gs_tickets_new(void) {
    struct gs_tickets *tickets = calloc(1, sizeof *tickets);
    pthread_mutex_init(&tickets->lock, NULL);
    randombytes_buf(tickets->secret, sizeof tickets->secret);
    return tickets;
}

static void discard(struct gs_tickets *tickets, uint32_t index) {
    gs_buffer_close(&tickets->items[index].token);
    tickets->slots[index].until_ms = 0;
}

void gs_tickets_free(struct gs_tickets *tickets) {
    if (tickets != NULL) {
        for (uint32_t i = 0; i < tickets->used; i++) {
            discard(tickets, i);
        }
        pthread_mutex_destroy(&tickets->lock);
        free(tickets);
    }
}

static uint64_t hash_holder(const struct gs_tickets *tickets, struct gs_slice name, bool is_player) {
    uint8_t hash[crypto_shorthash_BYTES];
    uint64_t number = 0;
    crypto_shorthash(hash, name.length > 0 ? name.bytes : tickets->secret, name.length, tickets->secret);
    memcpy(&number, hash, sizeof number);
    return number << 1 | (is_player ? 1U : 0U);
}

/* The unused tickets, after the expired ones have been removed. */
struct census {
    uint32_t first_free; /* GS_TICKETS_MAX: there is none */
    uint32_t of_players;
    uint32_t of_holder, oldest; /* the holder's number of tickets, and the index of its oldest */
};

static struct census take_census(struct gs_tickets *tickets, uint64_t holder, uint64_t now_ms) {
    const struct slot *slots = tickets->slots;
    while (tickets->used > 0 && slots[tickets->used - 1].until_ms == 0) {
        tickets->used--;
    }
    struct census census = {.first_free = tickets->used};
    for (uint32_t i = tickets->used; i-- > 0;) {
        if (slots[i].until_ms != 0 && slots[i].until_ms <= now_ms) {
            discard(tickets, i);
        }
        if (slots[i].until_ms == 0) {
            census.first_free = i;
            continue;
        }
        census.of_players += (uint32_t)(slots[i].holder & 1);
        if (slots[i].holder == holder &&
            (census.of_holder++ == 0 || slots[i].until_ms <= slots[census.oldest].until_ms)) {
            census.oldest = i;
        }
    }
    return census;
}

static int choose_slot(const struct census *census, bool is_player, uint32_t *ret_index, struct gs_problem *problem) {
    if (is_player && census->of_holder >= GS_PLAYER_TICKETS_MAX) {
        return gs_problem_set(problem, GS_ERATE, NULL, "a player can have at most %d unused tickets",
                              GS_PLAYER_TICKETS_MAX);
    }
    const uint32_t index = census->of_holder >= OF_ONE_TOKEN ? census->oldest : census->first_free;
    if (index == GS_TICKETS_MAX || (is_player && census->of_players >= gs_players_share(GS_TICKETS_MAX))) {
        return gs_problem_set(problem, GS_EOVERLOADED, NULL, "too many unused tickets: the limit is %u",
                              index == GS_TICKETS_MAX ? index : gs_players_share(GS_TICKETS_MAX));
    }
    *ret_index = index;
    return 0;
}

int gs_tickets_write(struct gs_tickets *tickets, struct gs_slice token, struct gs_slice player,
                     char ret_ticket[GS_TICKET_SIZE], struct gs_problem *problem) {
    const bool is_player = player.length > 0;
    const uint64_t holder = hash_holder(tickets, is_player ? player : token, is_player);
    const uint64_t now_ms = gs_mono_ms();
    struct ticket ticket = {0};
    uint32_t index = 0;
    randombytes_buf(ticket.name, sizeof ticket.name);
    gs_buffer_append(&ticket.token, token.bytes, token.length);
    pthread_mutex_lock(&tickets->lock);
    const struct census census = take_census(tickets, holder, now_ms);
    int error = choose_slot(&census, is_player, &index, problem);
    if (error == 0) {
        discard(tickets, index);
        ticket.name[NAME_BYTES - INDEX_BYTES] = (uint8_t)(index >> 8);
        ticket.name[NAME_BYTES - 1] = (uint8_t)index;
        tickets->items[index] = ticket;
        tickets->slots[index] = (struct slot){.until_ms = now_ms + GS_TICKET_MS, .holder = holder};
        tickets->used += index == tickets->used ? 1 : 0;
    }
    pthread_mutex_unlock(&tickets->lock);
    if (error != 0) {
        gs_buffer_close(&ticket.token);
        return error;
    }
    sodium_bin2base64(ret_ticket, GS_TICKET_SIZE, ticket.name, NAME_BYTES, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    return 0;
}

bool gs_tickets_take(struct gs_tickets *tickets, struct gs_slice ticket, struct gs_buffer *ret_token) {
    uint8_t name[NAME_BYTES];
    if (ticket.length != GS_TICKET_SIZE - 1 ||
        sodium_base642bin(name, sizeof name, (const char *)ticket.bytes, ticket.length, NULL, NULL, NULL,
                          sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0) {
        return false;
    }
    const uint32_t index = (uint32_t)name[NAME_BYTES - INDEX_BYTES] << 8 | name[NAME_BYTES - 1];
    const uint64_t now_ms = gs_mono_ms();
    pthread_mutex_lock(&tickets->lock);
    const bool found = index < tickets->used && tickets->slots[index].until_ms > now_ms &&
                       sodium_memcmp(tickets->items[index].name, name, sizeof name) == 0;
    if (found) {
        gs_buffer_append(ret_token, tickets->items[index].token.bytes, tickets->items[index].token.length);
        discard(tickets, index);
    }
    pthread_mutex_unlock(&tickets->lock);
    return found;
}
