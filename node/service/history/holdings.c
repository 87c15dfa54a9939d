/* The candidates come from the player's events, the lists of earlier erasures, and a search of each type. The access
 * rules then decide about each candidate. */
#include "node/service/history/holdings.h"

#include "gossip/actor.h"
#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/core/rules/schema_split.h"
#include "node/history/locate.h"
#include "node/model/internal_types.h"
#include "node/model/ownership.h"
#include "node/service/history/subject.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/store/erased.h"
#include "node/store/finder/finder.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdlib.h>

enum { LISTS_BYTES_MAX = 900 * 1024 /* one event records the lists */ };
enum { SCANNED_MAX = 100000, PAGE = 1000, ACCOUNT_VERSIONS_MAX = 64 };

enum query { BY_PREFIX, BY_ID, BY_SUB, BY_SCAN, QUERIES };

struct type {
    struct gs_slice name;
    uint64_t count;
    struct gs_rules rules;
    bool has_id_rule, is_indexed;
    bool is_traded;               /* `reader` can change, at the aggregate's home */
    const struct gs_path *reader; /* the first field in `read`, unless it is declared as a collection; or NULL */
};

struct search {
    struct gs_holdings *holdings;
    struct gs_arena *arena;
    struct gs_shard shard;
    struct gs_table table;
    uint32_t capacity;
    size_t lists_bytes;
    struct type *types;
    uint32_t type_count, next; /* `next` is the current type, and later the current holding */
    enum query query;
    struct gs_slice after, where;
    struct gs_buffer scratch;
};

static void close_search(void *state) {
    gs_table_close(&((struct search *)state)->table);
    gs_buffer_close(&((struct search *)state)->scratch);
}

/* Empties the scratch buffer, and returns a copy of its contents. */
static struct gs_slice keep_scratch(struct search *search) {
    const struct gs_slice text = gs_text_copy(search->arena, gs_contents_of(&search->scratch));
    search->scratch.length = 0;
    return text;
}

static struct gs_slice parse(struct search *search, struct gs_slice json) {
    if (gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX + 8, &search->scratch, nullptr) != 0) {
        search->scratch.length = 0;
    }
    return keep_scratch(search);
}

/* Returns NULL for the node's own types, for an aggregate of another shard, and once the lists are too long. */
static struct gs_player_item *add(struct search *search, struct gs_slice type, struct gs_slice id, bool is_known) {
    struct gs_holdings *holdings = search->holdings;
    if (search->lists_bytes > LISTS_BYTES_MAX || id.bytes == nullptr || !gs_id_valid(id) || gs_name_is_reserved(type) ||
        gs_is_foreign(search->shard, type, id)) {
        return nullptr;
    }
    uint8_t bytes[2 * GS_ID_BYTES_MAX + 1];
    memcpy(bytes, type.bytes, type.length);
    bytes[type.length] = '/';
    memcpy(bytes + type.length + 1, id.bytes, id.length);
    struct gs_slice key = gs_slice_make(bytes, type.length + 1 + id.length);
    struct gs_player_item *holding = (struct gs_player_item *)gs_table_find(&search->table, key);
    if (holding == nullptr) {
        key = gs_text_copy(search->arena, key);
        holding = gs_arena_alloc(search->arena, sizeof *holding);
        *holding = (struct gs_player_item){
            .entry.key = key, .type = {key.bytes, type.length}, .id = {key.bytes + type.length + 1, id.length}};
        gs_table_insert(&search->table, &holding->entry);
        gs_arena_grow(search->arena, (void *)&holdings->items, holdings->count, &search->capacity, 16,
                      sizeof *holdings->items);
        holdings->items[holdings->count++] = holding;
        search->lists_bytes += key.length + 3; /* with the longest header of a string */
    }
    holding->is_known |= is_known;
    return holding;
}

/* --- whom an aggregate belongs to --- */

static bool is_player(const struct search *search, struct gs_slice name) {
    return strcmp(gs_player_from_name(name).id, search->holdings->player.id) == 0;
}

static bool field_is_player(const struct search *search, struct gs_slice state, const struct gs_path *path) {
    struct gs_buffer text = {};
    for (uint32_t i = 0; i < path->depth && state.length > 0; i++) {
        gs_json_write_string(path->names[i].bytes, path->names[i].length, &text);
        state = gs_json_open_member(state, gs_contents_of(&text));
        text.length = 0;
    }
    const struct gs_slice name = gs_json_string(state);
    const bool matches = name.length > 0 &&
                         gs_json_parse((const char *)state.bytes, name.length + 2, 1, &text, nullptr) == 0 &&
                         is_player(search, gs_item_text(gs_contents_of(&text)));
    gs_buffer_close(&text);
    return matches;
}

/* An empty register counts as another player, like a free seat in a match. */
static bool names_others(const struct search *search, const struct gs_access_list *rules, struct gs_slice state) {
    bool found = false;
    for (uint32_t i = 0; !found && i < rules->field_count; i++) {
        found = !field_is_player(search, state, &rules->fields[i]);
    }
    return found;
}

static bool belongs(const struct search *search, const struct type *type, const struct gs_player_item *holding,
                    struct gs_slice state) {
    const struct gs_access *access = &type->rules.access;
    for (uint32_t i = 0; i < access->write_count; i++) {
        if (names_others(search, &access->writes[i].who, state)) {
            return false;
        }
    }
    if (type->has_id_rule || (gs_is_player_id(holding->id) && !holding->is_named)) {
        return holding->is_named;
    }
    return (type->reader != nullptr || gs_is_player_id(holding->id)) && !names_others(search, &access->read, state);
}

static struct type *find_type(const struct search *search, struct gs_slice name) {
    static struct type without_rules;
    for (uint32_t i = 0; i < search->type_count; i++) {
        if (gs_slice_compare(search->types[i].name, name) == 0) {
            return &search->types[i];
        }
    }
    return &without_rules;
}

/* --- the history of a candidate --- */

static bool is_own_id(const struct gs_holdings *holdings, struct gs_slice id) {
    for (uint32_t i = 0; i < holdings->count; i++) {
        const struct gs_player_item *holding = holdings->items[i];
        if (holding->is_own && !holding->is_named && gs_slice_compare(holding->id, id) == 0) {
            return true;
        }
    }
    return false;
}

/* Leaves the JSON of the state in the scratch buffer, which stays empty if retention has removed that version. */
static int rebuild(struct search *search, const struct gs_past *past, const struct gs_player_item *holding,
                   uint64_t version) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state state = {};
    int error = gs_past_rebuild(past, holding->type, holding->id, &point, &state, &(struct gs_problem){});
    search->scratch.length = 0;
    if (error == 0) {
        gs_aggregate_write_json(state.aggregate, &search->scratch);
    }
    gs_past_state_close(&state);
    return error == GS_EGONE ? 0 : error;
}

/* True if the erasure of the player's subject or of another aggregate removes the event's `data` and `metadata`. */
static bool loses_data(const struct gs_holdings *holdings, const struct gs_event *event) {
    bool loses = event->detached.length == 0 || gs_actor_owns_event(event->actor, event->detached, holdings->subject);
    for (uint32_t i = 0; i < event->change_count; i++) {
        loses = loses || (!gs_name_is_reserved(event->changes[i].aggregate_type) &&
                          is_own_id(holdings, event->changes[i].aggregate_id));
    }
    return loses;
}

/* True if the game has chosen this name of a member. Any other can be personal, such as the name of a character. */
static bool is_field_name(const struct search *search, const struct gs_player_item *holding, struct gs_slice name) {
    const struct gs_schema_field *field =
        gs_schema_find(&find_type(search, holding->type)->rules.schema, &(struct gs_path){.depth = 1, .names = &name});
    return find_type(search, name)->name.length > 0 || (field != nullptr && !gs_slice_is(field->declared, "*"));
}

static int check_account(struct search *search, struct gs_event_cursor *cursor, struct gs_player_item *holding) {
    const struct gs_past *past = cursor->past;
    struct gs_versions versions;
    int error = 0;
    bool is_account = holding->version <= ACCOUNT_VERSIONS_MAX;
    for (uint64_t version = 1; is_account && error == 0 && version <= holding->version; version++) {
        error = rebuild(search, past, holding, version);
        struct gs_json_walk member = gs_json_walk_into(gs_contents_of(&search->scratch));
        while (is_account && gs_json_walk_next(&member)) {
            const struct gs_slice name = gs_json_string(member.name);
            is_account =
                is_field_name(search, holding, name) && is_own_id(search->holdings, gs_json_string(member.open));
        }
    }
    gs_versions_begin(&versions, past->reader, holding->type, holding->id,
                      (struct gs_history_range){.first = 1, .last = holding->version}, ACCOUNT_VERSIONS_MAX);
    for (const struct gs_history_entry *entry;
         is_account && (entry = gs_versions_next(&versions, &error)) != nullptr;) {
        error = gs_event_cursor_visit(cursor, holding->type, holding->id, entry);
        is_account = error == 0 && loses_data(search->holdings, cursor->event);
    }
    holding->needs_deletion_only = is_account;
    return error;
}

static int compare_holdings(const void *a, const void *b) {
    return gs_slice_compare((*(struct gs_player_item *const *)a)->entry.key,
                            (*(struct gs_player_item *const *)b)->entry.key);
}

/* A disk step, and the last one. A deleted aggregate still has its history, so its last state decides. */
static int judge_histories(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    struct gs_holdings *holdings = search->holdings;
    struct gs_look look = {};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    uint32_t count = 0;
    int error = gs_look_open(request, &look, fault);
    for (uint32_t i = 0; error == 0 && i < holdings->count; i++) {
        struct gs_player_item *holding = holdings->items[i];
        const bool is_deleted = !holding->exists && !holding->is_own && !holding->needs_deletion_only;
        search->scratch.length = 0;
        for (uint64_t version = holding->version;
             is_deleted && error == 0 && version > 0 && version + ACCOUNT_VERSIONS_MAX > holding->version &&
             search->scratch.length <= sizeof "{}" - 1;
             version--) {
            error = rebuild(search, &look.past, holding, version);
            holding->is_own =
                belongs(search, find_type(search, holding->type), holding, gs_contents_of(&search->scratch));
        }
        holdings->items[count] = holding;
        count += holding->is_known;
    }
    holdings->count = count;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        struct gs_player_item *holding = holdings->items[i];
        if (holding->is_own && holding->is_named && !holding->is_erased && !holding->needs_deletion_only) {
            error = check_account(search, &cursor, holding);
        }
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    if (count > 0) {
        qsort((void *)holdings->items, count, sizeof *holdings->items, compare_holdings);
    }
    if (error == 0 && count == 0 && !holdings->has_visible_events && holdings->record.length == 0 &&
        search->shard.count == 0) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, "player",
                              "this region has no event, aggregate or erasure of the player %s; give the `sub` or the "
                              "player id, without \"player:\"",
                              holdings->player.id);
    }
    return error;
}

/* --- the state of a candidate --- */

static int read_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int judge_state(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct search *search = request->state;
    struct gs_player_item *holding = search->holdings->items[search->next++];
    const struct gs_view *view = gs_step_result(request)->result.read.views[0];
    const struct gs_slice json = view->exists ? view->json : gs_text_slice("{}");
    holding->exists = view->exists;
    holding->version = view->version;
    holding->is_known |= view->exists || (view->version > 0 && !view->is_volatile);
    holding->needs_deletion_only = view->is_volatile;
    holding->is_own = belongs(search, find_type(search, holding->type), holding, gs_json_member(json, "state"));
    (void)gs_time_parse(gs_json_string(gs_json_member(json, "updatedAt")), &holding->updated_ms);
    return gs_step_then(request, read_state);
}

static int read_state(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    const struct gs_holdings *holdings = search->holdings;
    if (search->lists_bytes > LISTS_BYTES_MAX) {
        return gs_problem_set(&fault->problem, GS_ETOOBIG, "player",
                              "the player has too many aggregates; export and erase them and the subject separately");
    }
    for (; search->next < holdings->count; search->next++) {
        struct gs_player_item *holding = holdings->items[search->next];
        const struct type *type = find_type(search, holding->type);
        holding->is_named = is_player(search, holding->id);
        holding->is_erased = gs_erased_has(gs_gateway_erased(request->service->gateway), holding->type, holding->id);
        if (holding->is_erased) { /* no state is left to decide, but the status must cover an earlier erasure */
            holding->is_own |= !holding->is_recorded && is_player(search, gs_shard_tag(holding->id));
            holding->is_known = true;
        } else if (holding->is_named || type->reader != nullptr) {
            /* An erasure must not miss that another region has just given the aggregate to another player. */
            const bool newest = request->method == GS_METHOD_POST && holding->is_known && type->is_traded;
            struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_READ);
            request->view_key = (struct gs_read_key){holding->type, holding->id};
            command->request.read = (struct gs_read_request){.keys = &request->view_key, .count = 1, .newest = newest};
            return gs_await_success(request, command, judge_state);
        } else {
            holding->is_own = false;
        }
    }
    return gs_await_look(request, judge_histories);
}

/* --- the search of each type --- */

static int search_type(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);
static int read_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_page(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct search *search = request->state;
    const struct type *type = &search->types[search->next];
    const struct gs_list_result *page = &gs_step_result(request)->result.list;
    for (uint32_t i = 0; i < page->view_count; i++) {
        const struct gs_view *view = page->views[i];
        if (search->query != BY_SCAN || is_player(search, gs_view_id(view)) ||
            (type->reader != nullptr && field_is_player(search, gs_json_member(view->json, "state"), type->reader))) {
            (void)add(search, type->name, gs_view_id(view), true);
        }
    }
    search->after = gs_text_copy(search->arena, page->next);
    search->query += search->after.length == 0;
    return gs_step_then(request, search_type);
}

static int search_type(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    const struct type *type = &search->types[search->next];
    const struct gs_player_names *player = &search->holdings->player;
    const bool needs_scan = type->reader != nullptr && !type->is_indexed && !type->has_id_rule;
    const bool needs_sub = player->sub.length == 0 && (type->reader != nullptr || type->has_id_rule);
    if (needs_scan && type->count > SCANNED_MAX) {
        return gs_problem_set(
            &fault->problem, GS_ENOTINDEXED, "player",
            "the type %.*s is too large to scan; declare \"index\":true for the first field in `read`",
            (int)type->name.length, (const char *)type->name.bytes);
    }
    search->holdings->lacks_sub |= needs_sub && type->count > SCANNED_MAX;
    const bool is_wanted[QUERIES + 1] = {true, type->is_indexed, type->is_indexed && player->sub.length > 0,
                                         needs_scan || (needs_sub && type->count <= SCANNED_MAX), true};
    while (!is_wanted[search->query]) {
        search->query++;
    }
    if (search->query == QUERIES) {
        search->next++;
        return gs_step_then(request, read_schema);
    }
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_LIST);
    struct gs_list_request *list = &command->request.list;
    *list = (struct gs_list_request){.type = type->name, .after = search->after, .limit = PAGE};
    list->fields = (struct gs_view_fields){.paths = type->reader, .count = type->reader != nullptr};
    if (search->query == BY_PREFIX) {
        gs_buffer_printf(&search->scratch, "%s::", player->id);
        list->prefix = keep_scratch(search);
    } else if (search->query != BY_SCAN) {
        const struct gs_slice name = search->query == BY_ID ? gs_player_id(player) : player->sub;
        gs_path_write(type->reader, &search->scratch);
        gs_buffer_text(&search->scratch, ":eq:");
        gs_json_write_string(name.bytes, name.length, &search->scratch);
        search->where = keep_scratch(search);
        list->where = &search->where;
        list->where_count = 1;
    }
    return gs_await_success(request, command, take_page);
}

static int take_schema(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    struct type *type = &search->types[search->next];
    const struct gs_access *access = &type->rules.access;
    if (request->view->exists) {
        gs_schema_show(parse(search, request->view->json), &search->scratch);
        if (gs_rules_read(keep_scratch(search), search->arena, &type->rules, &(struct gs_problem){}) != 0) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "player", "this node cannot read the schema of %.*s",
                                  (int)type->name.length, (const char *)type->name.bytes);
        }
    }
    type->has_id_rule = access->read.by_id;
    for (uint32_t i = 0; i < access->write_count; i++) {
        type->has_id_rule |= access->writes[i].who.by_id;
    }
    const struct gs_schema_field *field =
        access->read.field_count > 0 ? gs_schema_find(&type->rules.schema, access->read.fields) : nullptr;
    if (access->read.field_count > 0 && (field == nullptr || field->type == GS_TYPE_REGISTER)) {
        type->reader = access->read.fields;
        type->is_traded = type->rules.at_home && (field == nullptr || !field->immutable);
        type->is_indexed = field != nullptr && field->index;
    }
    (void)add(search, type->name, gs_player_id(&search->holdings->player), false);
    (void)add(search, type->name, search->holdings->player.sub, false);
    search->query = BY_PREFIX;
    return gs_step_then(request, search_type);
}

static int read_schema(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct search *search = request->state;
    if (search->next < search->type_count) {
        return gs_await_view(request, gs_text_slice(GS_SCHEMA_TYPE), search->types[search->next].name, nullptr,
                             take_schema);
    }
    search->next = 0;
    return gs_step_then(request, read_state);
}

static int take_types(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    const struct gs_list_result *list = &gs_step_result(request)->result.list;
    search->types = gs_arena_alloc(search->arena, (list->type_count + 1) * sizeof *search->types);
    for (uint32_t i = 0; i < list->type_count; i++) {
        if (find_type(search, list->types[i].type)->name.length == 0) { /* a type with a schema is listed twice */
            search->types[search->type_count++] =
                (struct type){.name = list->types[i].type, .count = list->types[i].aggregates};
        }
    }
    return list->has_more_types
               ? gs_problem_set(&fault->problem, GS_ETOOBIG, "player", "there are too many types to search")
               : gs_step_then(request, read_schema);
}

/* --- earlier erasures, and the player's events --- */

struct gs_slice gs_holdings_read_list(struct gs_slice member) {
    struct gs_items list = gs_items_of(member);
    return gs_items_next(&list) ? list.value : (struct gs_slice){};
}

static void add_recorded(struct search *search, struct gs_slice keys, bool are_own) {
    for (struct gs_items key = gs_items_of(keys); gs_items_next(&key);) {
        struct gs_slice id = gs_item_text(key.value);
        struct gs_slice type = {};
        struct gs_player_item *holding = gs_slice_next(&id, '/', &type) ? add(search, type, id, true) : nullptr;
        if (holding != nullptr) {
            holding->is_recorded = true;
            holding->is_own |= are_own;
        }
    }
}

static int take_record(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct search *search = request->state;
    search->holdings->record = gs_map_get(parse(search, request->view->json), "state");
    for (struct gs_items member = gs_items_of(search->holdings->record); gs_items_next(&member);) {
        add_recorded(search, gs_map_get(gs_holdings_read_list(member.value), "own"), true);
        add_recorded(search, gs_map_get(gs_holdings_read_list(member.value), "shared"), false);
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_LIST);
    command->request.list = (struct gs_list_request){.types_only = true, .is_diagnosis = true};
    return gs_await_success(request, command, take_types);
}

static void add_event(struct search *search, const struct gs_event_cursor *cursor) {
    struct gs_holdings *holdings = search->holdings;
    const struct gs_event *event = cursor->event;
    if (!gs_actor_owns_event(event->actor, event->detached, holdings->subject)) {
        return;
    }
    holdings->has_visible_events |=
        gs_actor_owns_event(gs_event_cursor_actor(cursor), gs_event_cursor_detached(cursor), holdings->subject);
    if (holdings->player.sub.length == 0 && gs_actor_has_name(event->actor, holdings->subject)) {
        const size_t skipped = sizeof GS_PLAYER_PREFIX - 1;
        holdings->player = gs_player_from_sub(
            gs_text_copy(search->arena, gs_slice_make(event->actor.bytes + skipped, event->actor.length - skipped)));
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        struct gs_player_item *holding =
            add(search, event->changes[i].aggregate_type, event->changes[i].aggregate_id, true);
        if (holding != nullptr) {
            holding->is_written = true;
        }
    }
}

/* A disk step. It also reads the events of an actor that is already hidden, because no list may exist for them. */
static int read_events(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct search *search = request->state;
    struct gs_holdings *holdings = search->holdings;
    const struct gs_finder_question question = {.actor = holdings->subject, .to_ms = UINT64_MAX};
    struct gs_look look = {.past.keeps_actors = true};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    struct gs_event_scan scan = {.includes_shared = true};
    struct gs_finder *finder = nullptr;
    struct gs_base base = {};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_look_settle(request, &look, &finder, fault);
    error = error != 0 ? error : look.past.reader->methods->base(look.past.reader, &base);
    holdings->has_lost_events = gs_locate_floor(&base, nullptr, 0) > 0;
    for (uint64_t position = 1, number = 0; error == 0; position = scan.last + 1, number = 0) {
        error = gs_finder_next(finder, &question, position, false, &scan.last);
        if (error == GS_ENOTFOUND) {
            error = 0;
            break;
        }
        for (position = scan.last; error == 0 && (error = gs_event_cursor_next(&cursor, &scan, &position, &number)) > 0;
             error = 0) {
            add_event(search, &cursor);
        }
    }
    gs_base_close(&base);
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    return error != 0 ? error
                      : gs_await_view(request, gs_text_slice(GS_ERASED_SUBJECT_TYPE), gs_player_id(&holdings->player),
                                      nullptr, take_record);
}

static int take_peers(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct search *search = request->state;
    const struct gs_status_result *status = &gs_step_result(request)->result.status;
    for (uint32_t i = 0; i < status->peer_count; i++) {
        const struct gs_peer_report *peer = &status->peers[i];
        if (peer->reach == GS_REACH_NONE && !peer->is_retired) {
            search->holdings->unreachable = gs_arena_copy(search->arena, peer->region, strlen(peer->region) + 1);
        }
    }
    return gs_await_look(request, read_events);
}

int gs_await_holdings(struct gs_request *request, struct gs_holdings *ret_holdings, gs_step_fn next) {
    struct gs_slice name = {};
    if (gs_subject_read(request, &name, &request->fault) != 0) {
        return request->fault.problem.code;
    }
    gs_step_push(request, next);
    struct search *search = gs_step_state(request, sizeof *search, close_search);
    *search = (struct search){.holdings = ret_holdings, .arena = &request->arena, .shard = request->service->shard};
    randombytes_buf(search->table.secret, sizeof search->table.secret);
    ret_holdings->player = gs_player_from_name(name);
    ret_holdings->subject = gs_actor_name_by_id(gs_player_id(&ret_holdings->player),
                                                gs_arena_alloc(search->arena, GS_ACTOR_NAME_BY_ID_LENGTH));
    /* The audit log and the request log must not gain the `sub` from the request that erases it. */
    const struct gs_slice verb = request->target.segments[2];
    gs_buffer_printf(&search->scratch, "/players/%s/%.*s", ret_holdings->player.id, (int)verb.length,
                     (const char *)verb.bytes);
    gs_buffer_byte(&search->scratch, '\0');
    request->head.path = (const char *)keep_scratch(search).bytes;
    return gs_await_success(request, gs_step_command(request, GS_COMMAND_STATUS), take_peers);
}

void gs_holdings_begin_item(const struct gs_player_item *holding, struct gs_buffer *out) {
    gs_json_object(out, nullptr);
    gs_json_slice(out, "aggregateType", holding->type);
    gs_json_slice(out, "aggregateId", holding->id);
}

void gs_holdings_write(const struct gs_request *request, const struct gs_holdings *holdings, struct gs_buffer *out) {
    gs_json_text(out, "player", holdings->player.id);
    gs_json_text(out, "region", request->service->region);
    if (request->service->shard.count > 1) {
        gs_json_bool(out, "needsAllShards", true);
    }
    bool has_unattributed = false;
    gs_json_array(out, "shared");
    for (uint32_t i = 0; i < holdings->count; i++) {
        const struct gs_player_item *holding = holdings->items[i];
        has_unattributed |= holding->is_own && !holding->is_named && !holding->is_written && !holding->is_recorded;
        if (!holding->is_own) {
            gs_holdings_begin_item(holding, out);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_json_array(out, "gaps");
    if (holdings->has_lost_events) {
        gs_json_text(out, nullptr,
                     "Retention has removed old events. The lists lack shared and deleted aggregates that the player "
                     "wrote to only then.");
    }
    if (holdings->lacks_sub) {
        gs_json_text(out, nullptr,
                     "No event has the player's sub. The lists lack aggregates that name the player by it, unless you "
                     "give the sub.");
    }
    if (has_unattributed) {
        gs_json_text(out, nullptr,
                     "Servers write the player's aggregates without metadata.player. The lists lack such aggregates "
                     "that were deleted or have expired; erase those by their ids.");
    }
    if (holdings->unreachable != nullptr) {
        gs_json_format(out, nullptr,
                       "The region %s is unreachable. The lists lack what the player has gained there since; repeat "
                       "the request when it is back.",
                       holdings->unreachable);
    }
    if (gs_gateway_is_successor(request->service->gateway)) {
        gs_json_text(out, nullptr,
                     "After a split, the other shards' logs also have the player's aggregates. The status covers only "
                     "this shard's log.");
    }
    gs_json_end_array(out);
}
