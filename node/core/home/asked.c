/* Records the requests of other regions for homes, and queues a home for serve.c whenever something happens to it. A
 * batch that requests thousands of homes therefore costs one pass over each of them. */
#include "node/core/home/home.h"

#include "node/core/exchange/update.h"
#include "node/core/home/asked.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

struct gs_home_wanted *gs_home_find_wanted(const struct gs_homes_asked *asked, struct gs_slice type,
                                           struct gs_slice id) {
    uint8_t key[GS_CELL_KEY_MAX];
    return (struct gs_home_wanted *)gs_table_find(&asked->table, gs_cell_key(type, id, key));
}

struct gs_home_wanted *gs_home_add_wanted(struct gs_homes_asked *asked, struct gs_slice type, struct gs_slice id) {
    gs_array_reserve((void **)&asked->all, &asked->capacity, asked->count, sizeof(struct gs_home_wanted *));
    struct gs_home_wanted *wanted = malloc(sizeof *wanted + type.length + 1 + id.length);
    *wanted =
        (struct gs_home_wanted){.place = asked->count, .name = gs_home_name(type, id), .type_length = type.length};
    wanted->entry.key = gs_cell_key(type, id, wanted->key);
    gs_table_insert(&asked->table, &wanted->entry);
    asked->all[asked->count++] = wanted;
    return wanted;
}

void gs_home_drop_ask(struct gs_home_ask **link) {
    struct gs_home_ask *ask = *link;
    *link = ask->next;
    free(ask);
}

void gs_home_drop_wanted(struct gs_homes_asked *asked, struct gs_home_wanted *wanted) {
    while (wanted->asks != NULL) {
        gs_home_drop_ask(&wanted->asks);
    }
    asked->all[wanted->place] = asked->all[--asked->count];
    asked->all[wanted->place]->place = wanted->place;
    gs_table_remove(&asked->table, &wanted->entry);
    free(wanted);
}

void gs_home_make_due(struct gs_homes_asked *asked, struct gs_home_wanted *wanted) {
    if (!wanted->is_due) {
        *(asked->first_due == NULL ? &asked->first_due : &asked->last_due->next_due) = wanted;
        asked->last_due = wanted;
        wanted->next_due = NULL;
        wanted->is_due = true;
    }
}

static struct gs_home_ask *find_ask(const struct gs_home_wanted *wanted, const gs_origin *asker) {
    struct gs_home_ask *ask = wanted->asks;
    while (ask != NULL && !gs_origin_equal(&ask->asker, asker)) {
        ask = ask->next;
    }
    return ask;
}

static void note_question(const struct gs_core *core, struct gs_home_wanted *wanted,
                          const struct gs_home_question *question, uint64_t after_seq) {
    struct gs_home_ask *ask = find_ask(wanted, &question->asker);
    if (ask == NULL) {
        ask = malloc(sizeof *ask);
        *ask = (struct gs_home_ask){.next = wanted->asks, .asker = question->asker, .since_ms = UINT64_MAX};
        wanted->asks = ask;
    }
    ask->since_ms = question->since_ms < ask->since_ms ? question->since_ms : ask->since_ms;
    ask->until_mono_ms = core->mono_ms + GS_HOME_ASK_MS;
    ask->borrows = question->borrows;
    ask->after_seq = after_seq > ask->after_seq ? after_seq : ask->after_seq;
}

void gs_home_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_home_question *question) {
    const struct gs_origin_state *asker = gs_registry_find(core, &question->asker);
    bool known =
        asker != NULL && gs_registry_is_present(core, asker) && memcmp(&asker->key, &peer->key, sizeof peer->key) == 0;
    if (!known || (gs_home_step_of(core, question->type) != GS_HOME_OWNED && !gs_follow_covers(core, question->type))) {
        return;
    }
    if (question->since_ms > core->homes->latest_since_ms &&
        question->since_ms <= core->now_ms + core->config.max_skew_ms) {
        core->homes->latest_since_ms = question->since_ms;
    }
    struct gs_home_wanted *wanted = gs_home_find_wanted(&core->homes->asked, question->type, question->id);
    if (wanted == NULL && core->homes->asked.count < GS_HOME_WANTED_MAX) { /* the peer repeats an ignored request */
        wanted = gs_home_add_wanted(&core->homes->asked, question->type, question->id);
    }
    if (wanted != NULL) {
        note_question(core, wanted, question, gs_relay_sent_after(peer, &question->asker));
        gs_home_make_due(&core->homes->asked, wanted);
    }
}

/* A fulfilled request may still be in use, so it is only marked as expired here and freed by the next pass. */
void gs_home_changed(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *given_to) {
    struct gs_home_wanted *wanted = gs_home_find_wanted(&core->homes->asked, type, id);
    struct gs_home_ask *ask = wanted != NULL && given_to != NULL ? find_ask(wanted, given_to) : NULL;
    if (ask != NULL) {
        ask->since_ms = UINT64_MAX;
        ask->until_mono_ms = 0;
    }
    if (wanted != NULL) {
        gs_home_make_due(&core->homes->asked, wanted);
    }
}

void gs_homes_close(struct gs_core *core) {
    struct gs_homes *homes = core->homes;
    for (struct gs_table_entry *entry = gs_table_next(&homes->types, NULL); entry != NULL;) {
        struct gs_table_entry *type = entry;
        entry = gs_table_next(&homes->types, entry);
        free(type);
    }
    gs_table_close(&homes->types);
    while (homes->asked.count > 0) {
        gs_home_drop_wanted(&homes->asked, homes->asked.all[0]);
    }
    gs_table_close(&homes->asked.table);
    free(homes->asked.all);
    free(homes->moves);
    free(homes->ended);
    free(homes->deferred);
    *homes = (struct gs_homes){0};
}
