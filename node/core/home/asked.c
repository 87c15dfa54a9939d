/* Other regions want homes of ours: when they get them. A home is looked at when something has happened to it, so a
 * batch that asks for thousands costs each of them once. */
#include "node/core/home/home.h"

#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

enum {
    ASK_MS = 1000,  /* a question is forgotten after that: whoever still waits has asked again */
    SWEEP_MS = 256, /* … and what nobody asks for any more goes in steps of this */
    BUSY_MS = 5,    /* until what could not be given is tried again, … */
    TRIES_A_MS = 16 /* … and longer where many are wanted: else the tries would leave no time to make room */
};

/* One region's question. */
struct ask {
    struct ask *next; /* owned */
    gs_origin asker;
    uint64_t since_ms; /* wall clock: when its client came */
    uint64_t until_mono_ms;
};

/* A home of ours, or one that may come to us, and who has asked for it. */
struct gs_home_wanted {
    struct gs_table_entry entry;     /* key: "type/id" */
    struct ask *asks;                /* owned */
    struct gs_home_wanted *next_due; /* if `is_due` */
    bool is_due;
    const struct ask *kept_from; /* the first, who would get it but for an older client of ours; or NULL */
    uint32_t place;              /* in gs_homes_asked.all */
    uint64_t name;               /* gs_home_name */
    uint64_t look_mono_ms;
    size_t type_length;
    uint8_t key[];
};

static struct gs_slice type_of(const struct gs_home_wanted *wanted) {
    return gs_slice_make(wanted->key, wanted->type_length);
}

static struct gs_slice id_of(const struct gs_home_wanted *wanted) {
    return gs_slice_make(wanted->key + wanted->type_length + 1, wanted->entry.key.length - wanted->type_length - 1);
}

static struct gs_home_wanted *find_wanted(const struct gs_homes_asked *asked, struct gs_slice type,
                                          struct gs_slice id) {
    uint8_t key[GS_CELL_KEY_MAX];
    return (struct gs_home_wanted *)gs_table_find(&asked->table, gs_cell_key(type, id, key));
}

/* One more is passed over, also for want of memory: it comes again. */
static struct gs_home_wanted *add_wanted(struct gs_homes_asked *asked, struct gs_slice type, struct gs_slice id) {
    if (asked->count == GS_HOME_WANTED_MAX ||
        gs_array_reserve((void **)&asked->all, &asked->capacity, asked->count, sizeof(struct gs_home_wanted *)) != 0) {
        return NULL;
    }
    struct gs_home_wanted *wanted = malloc(sizeof *wanted + type.length + 1 + id.length);
    if (wanted == NULL) {
        return NULL;
    }
    *wanted =
        (struct gs_home_wanted){.place = asked->count, .name = gs_home_name(type, id), .type_length = type.length};
    wanted->entry.key = gs_cell_key(type, id, wanted->key);
    if (gs_table_insert(&asked->table, &wanted->entry) != 0) {
        free(wanted);
        return NULL;
    }
    asked->all[asked->count++] = wanted;
    return wanted;
}

static void drop_ask(struct ask **link) {
    struct ask *ask = *link;
    *link = ask->next;
    free(ask);
}

/* It is not due. */
static void drop_wanted(struct gs_homes_asked *asked, struct gs_home_wanted *wanted) {
    while (wanted->asks != NULL) {
        drop_ask(&wanted->asks);
    }
    asked->all[wanted->place] = asked->all[--asked->count];
    asked->all[wanted->place]->place = wanted->place;
    gs_table_remove(&asked->table, &wanted->entry);
    free(wanted);
}

static void make_due(struct gs_homes_asked *asked, struct gs_home_wanted *wanted) {
    if (!wanted->is_due) {
        *(asked->first_due == NULL ? &asked->first_due : &asked->last_due->next_due) = wanted;
        asked->last_due = wanted;
        wanted->next_due = NULL;
        wanted->is_due = true;
    }
}

static struct ask *find_ask(const struct gs_home_wanted *wanted, const gs_origin *asker) {
    struct ask *ask = wanted->asks;
    while (ask != NULL && !gs_origin_equal(&ask->asker, asker)) {
        ask = ask->next;
    }
    return ask;
}

static void note_question(const struct gs_core *core, struct gs_home_wanted *wanted,
                          const struct gs_home_question *question) {
    struct ask *ask = find_ask(wanted, &question->asker);
    if (ask == NULL) {
        ask = malloc(sizeof *ask);
        if (ask == NULL) {
            return;
        }
        *ask = (struct ask){.next = wanted->asks, .asker = question->asker, .since_ms = UINT64_MAX};
        wanted->asks = ask;
    }
    ask->since_ms = question->since_ms < ask->since_ms ? question->since_ms : ask->since_ms;
    ask->until_mono_ms = core->mono_ms + ASK_MS;
}

int gs_home_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_home_question *question) {
    const struct gs_origin_state *asker = gs_registry_find(core, &question->asker);
    bool known =
        asker != NULL && gs_registry_is_present(core, asker) && memcmp(&asker->key, &peer->key, sizeof peer->key) == 0;
    if (!known || gs_home_step_of(core, question->type) != GS_HOME_OWNED) {
        return 0;
    }
    if (question->since_ms > core->homes.latest_since_ms &&
        question->since_ms <= core->now_ms + core->config.max_skew_ms) {
        core->homes.latest_since_ms = question->since_ms;
    }
    struct gs_home_wanted *wanted = find_wanted(&core->homes.asked, question->type, question->id);
    wanted = wanted != NULL ? wanted : add_wanted(&core->homes.asked, question->type, question->id);
    if (wanted != NULL) {
        note_question(core, wanted, question);
        make_due(&core->homes.asked, wanted);
    }
    return 0;
}

/* A question that is answered has had its time, and goes with the next look: it may be in use now. */
void gs_home_changed(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *given_to) {
    struct gs_home_wanted *wanted = find_wanted(&core->homes.asked, type, id);
    struct ask *ask = wanted != NULL && given_to != NULL ? find_ask(wanted, given_to) : NULL;
    if (ask != NULL) {
        ask->since_ms = UINT64_MAX;
        ask->until_mono_ms = 0;
    }
    if (wanted != NULL) {
        make_due(&core->homes.asked, wanted);
    }
}

/* A home that went to a region which is away would be away with it. */
static bool is_open(const struct gs_core *core, const struct ask *ask) {
    const struct gs_origin_state *asker = gs_registry_find(core, &ask->asker);
    return core->mono_ms < ask->until_mono_ms && asker != NULL && gs_members_link(core, &asker->key) != NULL;
}

/* Drops the questions that are over, and that of who has it, which came after its answer. Of the others the one whose
 * client came first; or NULL. */
static const struct ask *find_first(const struct gs_core *core, struct gs_home_wanted *wanted,
                                    const struct gs_origin_state *holder) {
    const struct ask *first = NULL;
    for (struct ask **link = &wanted->asks; *link != NULL;) {
        const struct ask *ask = *link;
        if (!is_open(core, ask) || (holder != NULL && gs_origin_equal(&holder->origin, &ask->asker))) {
            drop_ask(link);
            continue;
        }
        if (first == NULL || ask->since_ms < first->since_ms ||
            (ask->since_ms == first->since_ms && gs_origin_compare(&ask->asker, &first->asker) < 0)) {
            first = ask;
        }
        link = &(*link)->next;
    }
    return first;
}

static void look_again(struct gs_homes_asked *asked, struct gs_home_wanted *wanted, uint64_t mono_ms) {
    wanted->look_mono_ms = mono_ms;
    asked->look_mono_ms = mono_ms < asked->look_mono_ms ? mono_ms : asked->look_mono_ms;
}

/* Who holds it, which is us if it was ours to make. 0, GS_EBUSY or GS_EINVAL: later, or a failure of the core. */
static int find_holder(struct gs_core *core, const struct gs_home_wanted *wanted,
                       const struct gs_origin_state **ret_holder) {
    int error = gs_home_load(core, type_of(wanted), id_of(wanted));
    error = error != 0 ? error : gs_home_holder(core, type_of(wanted), id_of(wanted), ret_holder);
    if (error == 0 && *ret_holder == NULL && gs_keeper_is_self(core, type_of(wanted), id_of(wanted))) {
        error = gs_home_begin(core, type_of(wanted), id_of(wanted));
        *ret_holder = core->self;
    }
    return error;
}

static bool is_kept(const struct gs_core *core, const struct gs_home_wanted *wanted, const struct ask *from) {
    return gs_homes_comes_first(core, wanted->name, &from->asker, from->since_ms);
}

/* Somebody still asks for it. Errors as above. */
static int serve(struct gs_core *core, struct gs_home_wanted *wanted) {
    const struct gs_origin_state *holder = NULL;
    int error = find_holder(core, wanted, &holder);
    const struct ask *first = error == 0 ? find_first(core, wanted, holder) : NULL;
    if (first == NULL || holder != core->self) { /* it may come here next */
        return error;
    }
    uint64_t free_mono_ms = gs_home_stays_until(core, wanted->name);
    if (free_mono_ms > core->mono_ms) {
        look_again(&core->homes.asked, wanted, free_mono_ms);
        return 0;
    }
    if (is_kept(core, wanted, first)) {
        wanted->kept_from = first;
        return 0;
    }
    error = gs_home_give(core, type_of(wanted), id_of(wanted), &first->asker);
    core->waits.news = core->waits.news || error == 0; /* who waits for it here has to ask now */
    return error;
}

/* Those whose time has come, and those that no client here stands before any more. */
static void find_due(struct gs_core *core) {
    struct gs_homes_asked *asked = &core->homes.asked;
    asked->look_mono_ms = UINT64_MAX;
    for (uint32_t i = 0; i < asked->count; i++) {
        struct gs_home_wanted *wanted = asked->all[i];
        if (wanted->look_mono_ms <= core->mono_ms ||
            (asked->line_moved && wanted->kept_from != NULL && !is_kept(core, wanted, wanted->kept_from))) {
            make_due(asked, wanted);
        } else {
            look_again(asked, wanted, wanted->look_mono_ms);
        }
    }
    asked->line_moved = false;
}

int gs_homes_serve(struct gs_core *core) {
    struct gs_homes_asked *asked = &core->homes.asked;
    if (asked->count == 0 || core->store_away || !gs_homes_may_decide(core)) {
        return 0;
    }
    if (asked->line_moved || core->mono_ms >= asked->look_mono_ms) {
        find_due(core);
    }
    while (asked->first_due != NULL) {
        struct gs_home_wanted *wanted = asked->first_due;
        asked->first_due = wanted->next_due;
        wanted->is_due = false;
        wanted->kept_from = NULL;
        if (find_first(core, wanted, NULL) == NULL) {
            drop_wanted(asked, wanted);
            continue;
        }
        look_again(asked, wanted, ((core->mono_ms + ASK_MS) / SWEEP_MS + 1) * SWEEP_MS);
        int error = serve(core, wanted);
        if (error != 0) {
            look_again(asked, wanted, core->mono_ms + BUSY_MS + asked->count / TRIES_A_MS);
        }
        if (error != 0 && error != GS_EBUSY && error != GS_EINVAL) {
            return error;
        }
    }
    return 0;
}

void gs_homes_close(struct gs_core *core) {
    struct gs_homes *homes = &core->homes;
    for (struct gs_table_entry *entry = gs_table_next(&homes->types, NULL); entry != NULL;) {
        struct gs_table_entry *type = entry;
        entry = gs_table_next(&homes->types, entry);
        free(type);
    }
    gs_table_close(&homes->types);
    while (homes->asked.count > 0) {
        drop_wanted(&homes->asked, homes->asked.all[0]);
    }
    gs_table_close(&homes->asked.table);
    free(homes->asked.all);
    free(homes->moves);
    free(homes->ended);
    free(homes->deferred);
    *homes = (struct gs_homes){0};
}
