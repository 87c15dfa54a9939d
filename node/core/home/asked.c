/* Other regions want homes of ours: when they get them. */
#include "node/core/home/home.h"

#include "node/core/origins/registry.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

enum {
    ASK_MS = 1000, /* a question is forgotten after that: whoever still waits has asked again */
    BUSY_MS = 5
};

struct gs_slice gs_home_ask_type(const struct gs_home_ask *ask) {
    return gs_slice_make(ask->names, ask->type_length);
}

struct gs_slice gs_home_ask_id(const struct gs_home_ask *ask) {
    return gs_slice_make(ask->names + ask->type_length, ask->id_length);
}

static struct gs_home_ask *find_ask(struct gs_homes *homes, const struct gs_home_question *question) {
    for (uint32_t i = 0; i < homes->ask_count; i++) {
        struct gs_home_ask *ask = &homes->asks[i];
        if (gs_origin_equal(&ask->asker, &question->asker) &&
            gs_slice_compare(gs_home_ask_id(ask), question->id) == 0 &&
            gs_slice_compare(gs_home_ask_type(ask), question->type) == 0) {
            return ask;
        }
    }
    return NULL;
}

/* One more is passed over: it comes again. */
static struct gs_home_ask *add_ask(struct gs_homes *homes, const struct gs_home_question *question) {
    if (homes->asks == NULL) {
        homes->asks = calloc(GS_HOME_ASKS_MAX, sizeof *homes->asks);
    }
    if (homes->asks == NULL || homes->ask_count == GS_HOME_ASKS_MAX) {
        return NULL;
    }
    struct gs_home_ask *ask = &homes->asks[homes->ask_count++];
    *ask = (struct gs_home_ask){.asker = question->asker,
                                .since_ms = UINT64_MAX,
                                .name = gs_home_name(question->type, question->id),
                                .type_length = (uint8_t)question->type.length,
                                .id_length = (uint8_t)question->id.length};
    memcpy(ask->names, question->type.bytes, question->type.length);
    memcpy(ask->names + question->type.length, question->id.bytes, question->id.length);
    return ask;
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
    struct gs_home_ask *ask = find_ask(&core->homes, question);
    ask = ask != NULL ? ask : add_ask(&core->homes, question);
    if (ask != NULL) {
        ask->since_ms = question->since_ms < ask->since_ms ? question->since_ms : ask->since_ms;
        ask->until_mono_ms = core->mono_ms + ASK_MS;
        core->homes.serve = true;
    }
    return 0;
}

/* Its time is up, and it goes with the next look: the questions may be in use now. */
void gs_home_answered(struct gs_core *core, uint64_t name, const gs_origin *asker) {
    for (uint32_t i = 0; i < core->homes.ask_count; i++) {
        struct gs_home_ask *ask = &core->homes.asks[i];
        if (ask->name == name && gs_origin_equal(&ask->asker, asker)) {
            ask->since_ms = UINT64_MAX;
            ask->until_mono_ms = 0;
        }
    }
}

/* A home that went to a region which is away would be away with it. */
static bool is_open(const struct gs_core *core, const struct gs_home_ask *ask) {
    const struct gs_origin_state *asker = gs_registry_find(core, &ask->asker);
    return core->mono_ms < ask->until_mono_ms && asker != NULL && gs_members_link(core, &asker->key) != NULL;
}

/* Of two regions that want the same home the one whose client came first is before the other. */
static bool is_first(const struct gs_homes *homes, const struct gs_home_ask *ask) {
    for (uint32_t i = 0; i < homes->ask_count; i++) {
        const struct gs_home_ask *other = &homes->asks[i];
        bool before = other->since_ms != ask->since_ms ? other->since_ms < ask->since_ms
                                                       : gs_origin_compare(&other->asker, &ask->asker) < 0;
        if (other != ask && other->name == ask->name && before) {
            return false;
        }
    }
    return true;
}

enum verdict { WAITS, ENDS };

static void look_again(struct gs_core *core, uint64_t mono_ms) {
    core->homes.serve_mono_ms = mono_ms < core->homes.serve_mono_ms ? mono_ms : core->homes.serve_mono_ms;
}

/* 0, GS_EBUSY: later, or a failure of the core. */
static int give(struct gs_core *core, const struct gs_home_ask *ask) {
    int error = gs_home_give(core, gs_home_ask_type(ask), gs_home_ask_id(ask), &ask->asker);
    core->waits.news = core->waits.news || error == 0; /* who waits for it here has to ask now */
    return error;
}

static int serve(struct gs_core *core, const struct gs_home_ask *ask, enum verdict *ret_verdict) {
    struct gs_slice type = gs_home_ask_type(ask);
    struct gs_slice id = gs_home_ask_id(ask);
    struct gs_cell *record = gs_home_record(core, type, id);
    *ret_verdict = WAITS;
    if (record != NULL && record->aggregate == NULL) {
        look_again(core, core->mono_ms + BUSY_MS);
        return gs_cold_ask(core, record);
    }
    const struct gs_origin_state *holder = NULL;
    int error = gs_home_holder(core, type, id, &holder);
    if (error != 0) {
        look_again(core, core->mono_ms + BUSY_MS);
        return error;
    }
    if (holder == NULL && gs_keeper_is_self(core, type, id)) {
        error = gs_home_begin(core, type, id);
        holder = error == 0 ? core->self : NULL;
        if (error != 0) {
            look_again(core, core->mono_ms + BUSY_MS);
            return error;
        }
    }
    if (holder != core->self) {
        /* It may come here next; but not for who has it, whose question came after its answer. */
        *ret_verdict = holder != NULL && gs_origin_equal(&holder->origin, &ask->asker) ? ENDS : WAITS;
        return 0;
    }
    uint64_t free_mono_ms = gs_home_stays_until(core, ask->name);
    if (free_mono_ms > core->mono_ms) {
        look_again(core, free_mono_ms);
        return 0;
    }
    if (gs_homes_comes_first(core, ask) || !is_first(&core->homes, ask)) {
        return 0;
    }
    error = give(core, ask);
    *ret_verdict = error == 0 ? ENDS : WAITS;
    if (error == GS_EBUSY) {
        look_again(core, core->mono_ms + BUSY_MS);
    }
    return error;
}

int gs_homes_serve(struct gs_core *core) {
    struct gs_homes *homes = &core->homes;
    bool writes = !core->store_away && gs_homes_may_decide(core);
    int error = 0;
    if (homes->ask_count == 0 || !writes || (!homes->serve && core->mono_ms < homes->serve_mono_ms)) {
        return 0;
    }
    homes->serve = false;
    homes->serve_mono_ms = UINT64_MAX;
    for (uint32_t i = homes->ask_count; i-- > 0;) { /* first, since each keeps the younger ones waiting */
        if (!is_open(core, &homes->asks[i])) {
            homes->asks[i] = homes->asks[--homes->ask_count];
        }
    }
    for (uint32_t i = 0; i < homes->ask_count && error == 0;) {
        enum verdict verdict = ENDS;
        error = serve(core, &homes->asks[i], &verdict);
        error = error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
        if (verdict == ENDS) {
            homes->asks[i] = homes->asks[--homes->ask_count];
        } else {
            i++;
        }
    }
    return error;
}

void gs_homes_close(struct gs_core *core) {
    struct gs_homes *homes = &core->homes;
    for (struct gs_table_entry *entry = gs_table_next(&homes->types, NULL); entry != NULL;) {
        struct gs_table_entry *type = entry;
        entry = gs_table_next(&homes->types, entry);
        free(type);
    }
    gs_table_close(&homes->types);
    free(homes->asks);
    free(homes->moves);
    free(homes->ended);
    *homes = (struct gs_homes){0};
}
