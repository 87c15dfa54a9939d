#include "node/service/live/views.h"

#include "node/base/clock.h"

#include <stdlib.h>

enum {
    SLOTS = 256,
    CURRENT_BYTES_MAX = 16 * 1024 * 1024, /* the total size of the large views in `current`, except the newest */
    TEXT_MAX = 65536,                     /* the largest text that is cached for the next client */
    FRESH_ITERATIONS = 16,                /* a view that is ahead of the index stays until that has caught up */
    /* The budget for earlier states, in replayed events: it grows with time, up to a maximum. */
    BUDGET_MAX = 16384,
    BUDGET_PER_MS = 2,
    REBUILD_COST = 16
};

/* `key` combines the aggregate, the fields that are shown and, where it matters, the version. */
struct view_slot {
    uint64_t key;
    struct gs_view *view;
    uint64_t iteration; /* when it was taken */
};

struct text_slot {
    uint64_t key;
    uint64_t from, to;
    int kind; /* 0: there is none */
    struct gs_buffer text;
};

struct gs_hub_views {
    struct view_slot current[SLOTS], earlier[SLOTS], readers[SLOTS];
    struct text_slot texts[SLOTS];
    int64_t budget;
    uint64_t budget_ms;
    uint64_t pause_end_ms; /* a last readable state is followed by a pause as long as its rebuild took */
    uint64_t erased;       /* the gs_erased_generation at which the slots were last emptied */
};

struct gs_hub_views *gs_hub_views_new(void) {
    return calloc(1, sizeof(struct gs_hub_views));
}

void gs_hub_views_clear(struct gs_hub_views *views) {
    for (int i = 0; i < SLOTS; i++) {
        gs_view_release(views->current[i].view);
        gs_view_release(views->earlier[i].view);
        gs_view_release(views->readers[i].view);
        gs_buffer_close(&views->texts[i].text);
    }
    *views = (struct gs_hub_views){0};
}

/* After an erasure, no cached view or text is used again. The views stay allocated, because callers borrow them. */
static void expire_erased(struct gs_hub *hub) {
    uint64_t generation = gs_erased_generation(gs_gateway_erased(hub->tail.gateway));
    for (int i = 0; hub->caches.views->erased != generation && i < SLOTS; i++) {
        hub->caches.views->current[i].key = hub->caches.views->earlier[i].key = 0;
        hub->caches.views->texts[i].kind = 0;
    }
    hub->caches.views->erased = generation;
}

static uint64_t key_of(const struct gs_change_ask *ask, uint64_t version) {
    return (ask->hash ^ ask->query->show_hash) + version;
}

static struct view_slot *slot_of(struct view_slot slots[SLOTS], uint64_t key) {
    struct view_slot *slot = &slots[key % SLOTS];
    if (slot->key != key) {
        gs_view_release(slot->view);
        *slot = (struct view_slot){.key = key};
    }
    return slot;
}

static struct gs_view *read_view(struct gs_hub *hub, const struct gs_change_ask *ask, int *ret_error) {
    const struct gs_view_fields fields = gs_live_query_view_fields(ask->query);
    uint8_t level = 0;
    return gs_gateway_view_from(hub->tail.gateway, ask->type, ask->id, &fields, &level, ret_error);
}

/* Each selection of fields has a view of its own, so one large aggregate could fill all slots. */
static void limit_large_views(struct view_slot slots[SLOTS]) {
    size_t bytes = 0;
    for (int i = 0; i < SLOTS; i++) {
        const size_t size = slots[i].view != NULL ? slots[i].view->json.length : 0;
        bytes += size >= GS_VIEW_LARGE ? size : 0;
        if (size >= GS_VIEW_LARGE && bytes > CURRENT_BYTES_MAX) {
            gs_view_release(slots[i].view);
            slots[i].view = NULL;
        }
    }
}

int gs_hub_current_view(struct gs_hub *hub, const struct gs_change_ask *ask, uint64_t newest,
                        const struct gs_view **ret_view) {
    expire_erased(hub);
    struct view_slot *slot = slot_of(hub->caches.views->current, key_of(ask, 0));
    /* A view from this iteration includes all changes reported so far. If it is too old, the log is ahead of the
     * core. */
    bool usable = slot->view != NULL && (!ask->query->resumed || slot->iteration > ask->query->moved_iteration) &&
                  (slot->iteration == hub->iterations ||
                   (newest > 0 && !slot->view->is_volatile && slot->view->version > ask->from &&
                    (slot->view->version == newest || hub->iterations - slot->iteration < FRESH_ITERATIONS)));
    if (!usable) {
        int error = 0;
        struct gs_view *view = read_view(hub, ask, &error);
        if (view == NULL) {
            return GS_EBUSY;
        }
        if (view->json.length >= GS_VIEW_LARGE) {
            limit_large_views(hub->caches.views->current);
        }
        gs_view_release(slot->view);
        slot->view = view;
        slot->iteration = hub->iterations;
    }
    const struct gs_view *view = slot->view;
    if (newest > 0 && !view->is_volatile && (view->version <= ask->from || view->version > newest)) {
        return GS_EBUSY;
    }
    *ret_view = view;
    return 0;
}

/* Lists `player` and all players who listen to the aggregate, so that one command serves all checks of an iteration. */
static void list_listeners(const struct gs_hub *hub, uint64_t hash, const struct gs_player_names *player,
                           struct gs_command *read) {
    const struct gs_selector *first = hub->watchers[hash & (hub->watcher_count - 1)];
    size_t capacity = 1;
    for (const struct gs_selector *it = first; it != NULL; it = it->next) {
        capacity++;
    }
    struct gs_player_names *players = gs_arena_alloc(&read->arena, capacity * sizeof *players);
    uint32_t count = 0;
    players[count++] = *player;
    for (const struct gs_selector *it = first; it != NULL; it = it->next) {
        if (it->hash == hash && it->query->is_admitted) {
            players[count++] = it->query->client->principal->player_names;
        }
    }
    read->request.read.players = players;
    read->request.read.player_count = count;
}

static struct gs_view *read_readers(struct gs_hub *hub, uint64_t hash, const struct gs_read_key *key,
                                    const struct gs_player_names *player, int *ret_error) {
    struct gs_command *read = gs_command_new(GS_COMMAND_READ);
    list_listeners(hub, hash, player, read);
    read->request.read.keys = key;
    read->request.read.count = 1;
    gs_gateway_call(hub->tail.gateway, read);
    *ret_error = read->error;
    struct gs_view *view = *ret_error == 0 ? gs_view_retain(read->result.read.views[0]) : NULL;
    gs_command_free(read);
    return view;
}

/* A cached view can only admit: the player may have become a reader since it was taken. */
int gs_hub_check_reader(struct gs_hub *hub, uint64_t hash, struct gs_slice type, struct gs_slice id,
                        const struct gs_player_names *player) {
    struct view_slot *slot = slot_of(hub->caches.views->readers, hash);
    if (slot->view != NULL && slot->iteration == hub->iterations && gs_readers_include(slot->view->readers, player)) {
        return 0;
    }
    int error = 0;
    gs_view_release(slot->view);
    slot->view = gs_gateway_cached_view(hub->tail.gateway, type, id, &(struct gs_view_fields){0});
    if (slot->view == NULL || slot->view->readers == NULL) {
        const struct gs_read_key key = {.aggregate_type = type, .aggregate_id = id};
        gs_view_release(slot->view);
        slot->view = read_readers(hub, hash, &key, player, &error);
    }
    slot->iteration = hub->iterations;
    if (slot->view == NULL) {
        return GS_EBUSY;
    }
    return gs_readers_include(slot->view->readers, player) ? 0 : GS_EACCESS;
}

void gs_hub_invalidate_readers(struct gs_hub *hub) {
    for (int i = 0; i < SLOTS; i++) {
        gs_view_release(hub->caches.views->readers[i].view);
        hub->caches.views->readers[i].view = NULL;
    }
}

static bool has_budget(struct gs_hub_views *views) {
    uint64_t now_ms = gs_mono_ms();
    uint64_t passed_ms = now_ms - views->budget_ms;
    bool is_full = views->budget_ms == 0 || (int64_t)passed_ms > (BUDGET_MAX - views->budget) / BUDGET_PER_MS;
    views->budget = is_full ? BUDGET_MAX : views->budget + ((int64_t)passed_ms * BUDGET_PER_MS);
    views->budget_ms = now_ms;
    return views->budget > 0;
}

/* The core writes the document, because it knows the names of the schema and the home. NULL on any error. */
static struct gs_view *render(struct gs_hub *hub, const struct gs_change_ask *ask, const struct gs_past_state *state) {
    const struct gs_document document = {.type = ask->type,
                                         .id = ask->id,
                                         .version = state->version,
                                         .updated = state->updated,
                                         .aggregate = state->aggregate};
    struct gs_read_key key = {.aggregate_type = ask->type, .aggregate_id = ask->id};
    struct gs_command *read = gs_command_new(GS_COMMAND_READ);
    read->request.read.keys = &key;
    read->request.read.count = 1;
    read->request.read.earlier = &document;
    gs_gateway_call(hub->tail.gateway, read);
    struct gs_view *view = read->error == 0 ? gs_view_retain(read->result.read.views[0]) : NULL;
    gs_command_free(read);
    return view;
}

/* GS_EBUSY, or an error of gs_past_rebuild. `ret_cost` is in the units of the budget. */
static int rebuild(struct gs_hub *hub, const struct gs_change_ask *ask, struct gs_view **ret_view, int64_t *ret_cost) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = ask->to};
    struct gs_past_state state = {0};
    struct gs_problem problem = {0};
    const int error = gs_past_rebuild(&hub->tail.past, ask->type, ask->id, &point, &state, &problem);
    if (error != 0) {
        return error;
    }
    *ret_cost = (int64_t)(state.replayed + (gs_aggregate_bytes(state.aggregate) / 1024));
    *ret_view = render(hub, ask, &state);
    gs_past_state_close(&state);
    return *ret_view != NULL ? 0 : GS_EBUSY;
}

static struct gs_view *rebuild_if_small(struct gs_hub *hub, const struct gs_change_ask *ask) {
    struct gs_view *view = NULL;
    int64_t cost = 0;
    int error = 0;
    struct gs_view *current = read_view(hub, ask, &error);
    bool is_small =
        current != NULL && !current->is_volatile && !current->is_part && current->json.length < GS_VIEW_LARGE;
    gs_view_release(current);
    if (is_small) {
        (void)rebuild(hub, ask, &view, &cost);
    }
    hub->caches.views->budget -= REBUILD_COST + cost;
    return view;
}

int gs_hub_last_readable_view(struct gs_hub *hub, const struct gs_change_ask *ask, const struct gs_view **ret_view) {
    expire_erased(hub);
    struct view_slot *slot = slot_of(hub->caches.views->earlier, ask->hash + ask->to);
    if (slot->view == NULL || hub->iterations - slot->iteration >= FRESH_ITERATIONS) {
        const uint64_t begin_ms = gs_mono_ms();
        int64_t cost = 0;
        if (begin_ms < hub->caches.views->pause_end_ms) {
            return GS_EBUSY;
        }
        gs_view_release(slot->view);
        slot->view = NULL;
        slot->iteration = hub->iterations;
        const int error = rebuild(hub, ask, &slot->view, &cost);
        hub->caches.views->pause_end_ms = begin_ms + (2 * (gs_mono_ms() - begin_ms));
        if (error != 0) {
            return error == GS_EGONE || error == GS_ECORRUPT || error == GS_EERASED ? GS_EACCESS : GS_EBUSY;
        }
    }
    *ret_view = slot->view;
    return 0;
}

const struct gs_view *gs_hub_earlier_view(struct gs_hub *hub, const struct gs_change_ask *ask) {
    expire_erased(hub);
    struct view_slot *slot = slot_of(hub->caches.views->earlier, ask->hash + ask->to);
    if (slot->view == NULL || slot->iteration != hub->iterations) { /* an erasure changes the past */
        gs_view_release(slot->view);
        slot->view = has_budget(hub->caches.views) ? rebuild_if_small(hub, ask) : NULL;
        slot->iteration = hub->iterations;
    }
    return slot->view;
}

/* A player usually is the only listener of its own aggregate. */
static bool may_have_other_listeners(const struct gs_hub *hub, const struct gs_change_ask *ask) {
    const struct gs_selector *it = hub->watchers[ask->hash & (hub->watcher_count - 1)];
    while (it != NULL && (it->hash != ask->hash || it->query == ask->query)) {
        it = it->next;
    }
    return it != NULL || ask->query->has_patterns;
}

int gs_hub_change_text(struct gs_hub *hub, const struct gs_change_ask *ask, struct gs_buffer *out, bool *ret_wanted) {
    expire_erased(hub);
    uint64_t key = key_of(ask, ask->to);
    struct text_slot *slot = &hub->caches.views->texts[key % SLOTS];
    int kind = ask->ops ? 1 : 2;
    kind = ask->view != NULL ? 3 : kind;
    bool shared = ask->query->field_count == 0 && !ask->query->resumed && ask->to != ask->from;
    if (shared && slot->key == key && slot->kind == kind && slot->from == ask->from && slot->to == ask->to) {
        gs_buffer_append(out, slot->text.bytes, slot->text.length);
        *ret_wanted = true;
        return out->failed;
    }
    size_t begin = out->length;
    int error = gs_change_write(&hub->tail, &hub->caches.journal, ask, out, ret_wanted);
    if (error == 0 && shared && out->length - begin <= TEXT_MAX && may_have_other_listeners(hub, ask)) {
        gs_buffer_close(&slot->text);
        *slot = (struct text_slot){.key = key, .from = ask->from, .to = ask->to};
        gs_buffer_append(&slot->text, out->bytes + begin, out->length - begin);
        slot->kind = kind;
    }
    return error;
}
