/* Holds the requests of other regions to become the home of an aggregate. This header is private to home/, where
 * asked.c records the requests, loans.c adds the loans, and serve.c transfers the homes. */
#ifndef GS_NODE_CORE_HOME_ASKED_H
#define GS_NODE_CORE_HOME_ASKED_H

#include "node/core/home/home.h"

enum { GS_HOME_ASK_MS = 1000 /* a request expires after this time; a region that still waits repeats it */ };

/* One region's request to become the home of an aggregate. */
struct gs_home_ask {
    struct gs_home_ask *next; /* the next request for the same home; owned */
    gs_origin asker;
    uint64_t since_ms; /* the wall-clock time at which the client request that needs the home arrived */
    uint64_t until_mono_ms;
    bool borrows;       /* the region's latest request was for a loan (loans.h) */
    uint64_t after_seq; /* the asker's last event before the request, which may have taken another path */
};

/* A home that this region holds or may receive, and the requests for it. */
struct gs_home_wanted {
    struct gs_table_entry entry;     /* key: "type/id" */
    struct gs_home_ask *asks;        /* the list of requests for this home; owned */
    struct gs_home_wanted *next_due; /* the next entry in the queue, if `is_due` is set */
    bool is_due;
    const struct gs_home_ask *kept_from; /* the oldest request, if it waits for an even older local write */
    uint32_t place;                      /* this entry's index in gs_homes_asked.all */
    uint64_t name;                       /* the home's hash, from gs_home_name */
    uint64_t look_mono_ms;
    char lender[GS_REGION_NAME_MAX + 1]; /* the region that has lent the home, or "" */
    bool is_missed;                      /* this region has needed the home during the loan */
    bool is_claimed;                     /* a claim has succeeded, but the record does not show that yet */
    char named[GS_REGION_NAME_MAX + 1];  /* with `is_claimed`: the region that the write has named as the home, or "" */
    uint64_t linger_mono_ms;             /* the loan does not end before this time */
    size_t type_length;
    uint8_t key[];
};

/* Returns the entry of a home, or NULL. */
struct gs_home_wanted *gs_home_find_wanted(const struct gs_homes_asked *asked, struct gs_slice type,
                                           struct gs_slice id);
/* Adds an entry for a home that has none. */
struct gs_home_wanted *gs_home_add_wanted(struct gs_homes_asked *asked, struct gs_slice type, struct gs_slice id);
/* Unlinks and frees the request at `*link`. */
void gs_home_drop_ask(struct gs_home_ask **link);
/* Frees the entry of a requested home, with all of its requests. The entry must not be queued for processing
 * (`is_due`). */
void gs_home_drop_wanted(struct gs_homes_asked *asked, struct gs_home_wanted *wanted);
/* Queues a requested home, so that the next call of gs_homes_serve checks whether to transfer it. */
void gs_home_make_due(struct gs_homes_asked *asked, struct gs_home_wanted *wanted);

#endif
