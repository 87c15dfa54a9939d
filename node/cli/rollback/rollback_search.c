#include "node/cli/rollback/rollback_search.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/bulk.h"
#include "node/cli/command_line.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/model/revocable.h"

#include <globalstate/delta.h>
#include <globalstate/hlc.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { FIRST_PAGE = 20, PAGE = 500, EVENTS_MAX = 10000000, REPORT_EVENTS = 50000, HUB_EVENTS_MIN = 256 };
enum { NAME_SIZE = 2 * GS_NAME_BYTES_MAX };

struct search {
    const struct gs_shards *shards;
    const struct gs_event_filter *filter;
    struct gs_found_events *found;
    struct gs_sender_connection connection;
    struct gs_buffer response;
    struct gs_found_shard *shard;
    struct gs_problem problem;
};

void *gs_rollback_intern(struct gs_table *table, struct gs_arena *arena, struct gs_slice key, size_t size) {
    if (table->count == 0) {
        randombytes_buf(table->secret, sizeof table->secret);
    }
    struct gs_table_entry *entry = gs_table_find(table, key);
    if (entry != NULL) {
        return entry;
    }
    entry = gs_arena_alloc(arena, size);
    memset(entry, 0, size);
    entry->key = gs_slice_make(gs_arena_copy(arena, key.bytes, key.length), key.length);
    gs_table_insert(table, entry);
    return entry;
}

int64_t gs_rollback_integer(struct gs_slice map, const char *name) {
    return gs_item_integer(gs_map_get(map, name));
}

static int fetch(struct search *search, const char *path, struct gs_slice body) {
    return gs_bulk_fetch(&search->connection, search->shards->current, path, body, &search->response, &search->problem);
}

/* This request also fails for a token with aggregate patterns, from which the search hides events. */
static int check_retention(struct search *search) {
    const struct gs_slice body = gs_characters_of("{\"events\":[]}");
    const int error = fetch(search, "/rollback?dryRun=true", body);
    if (error != 0) {
        return error;
    }
    const struct gs_slice gone = gs_map_text(gs_contents_of(&search->response), "goneUntil");
    uint64_t gone_ms = 0;
    if (gone.length > 0 && gs_time_parse(gone, &gone_ms) == 0 && search->filter->since_ms <= gone_ms) {
        search->found->is_incomplete = true;
        gs_cli_fail("rollback", "the history is complete only after %.*s; earlier events may remain in effect",
                    (int)gone.length, (const char *)gone.bytes);
    }
    return 0;
}

static struct gs_found_aggregate *find_root(struct gs_found_aggregate *aggregate) {
    while (aggregate->parent != aggregate) {
        aggregate->parent = aggregate->parent->parent;
        aggregate = aggregate->parent;
    }
    return aggregate;
}

static void write_name(struct gs_slice item, char name[NAME_SIZE]) {
    const struct gs_slice type = gs_map_text(item, "aggregateType");
    const struct gs_slice id = gs_map_text(item, "aggregateId");
    (void)snprintf(name, NAME_SIZE, "%.*s/%.*s", (int)type.length, (const char *)type.bytes, (int)id.length,
                   (const char *)id.bytes);
}

struct gs_found_aggregate *gs_found_lookup(const struct gs_found_shard *shard, struct gs_slice item) {
    char name[NAME_SIZE];
    write_name(item, name);
    return (struct gs_found_aggregate *)gs_table_find(&shard->aggregates, gs_characters_of(name));
}

static void append(struct gs_arena *arena, struct gs_event_group *group, struct gs_found_event *event) {
    gs_arena_grow(arena, (void *)&group->events, group->count, &group->capacity, 2, sizeof(void *));
    group->events[group->count++] = event;
}

static void add_amounts(struct gs_arena *arena, struct gs_slice change, const struct gs_found_aggregate *aggregate,
                        struct gs_found_event *event) {
    for (struct gs_items op = gs_items_of(gs_map_get(change, "ops")); gs_items_next(&op);) {
        if (gs_slice_is(gs_map_text(op.value, "op"), "increment")) {
            struct gs_found_amount amount = {event->amounts, aggregate, gs_map_text(op.value, "path"),
                                             gs_rollback_integer(op.value, "by")};
            amount.path.bytes = gs_arena_copy(arena, amount.path.bytes, amount.path.length);
            event->amounts = gs_arena_copy(arena, &amount, sizeof amount);
        }
    }
}

const struct gs_found_amount *gs_found_spent(const struct gs_found_event *event, const struct gs_found_event *cause) {
    for (const struct gs_found_amount *spent = event->amounts; spent != NULL; spent = spent->next) {
        for (const struct gs_found_amount *gain = cause->amounts; spent->by < 0 && gain != NULL; gain = gain->next) {
            if (gain->by > 0 && gain->aggregate == spent->aggregate && gs_slice_compare(gain->path, spent->path) == 0) {
                return spent;
            }
        }
    }
    return NULL;
}

int gs_found_add(struct gs_found_events *found, struct gs_shard shard, struct gs_slice shown,
                 struct gs_event_group *list, struct gs_problem *problem) {
    struct gs_table *table = &found->shards[shard.index].aggregates;
    const struct gs_slice id = gs_map_text(shown, "eventId");
    struct gs_items changes = gs_items_of(gs_map_get(shown, "changes"));
    const uint32_t count = changes.left > 0 ? changes.left : 1;
    struct gs_found_event *event = gs_arena_alloc(&found->arena, sizeof *event);
    void *aggregates = gs_arena_alloc(&found->arena, count * sizeof(void *));
    char *text = gs_arena_alloc(&found->arena, id.length + 1);
    uint64_t ms = 0;
    if (id.length == 0 || gs_time_parse(gs_map_text(shown, "timestamp"), &ms) != 0) {
        return gs_problem_set(problem, GS_EFORMAT, "", "the node returned a malformed event");
    }
    memcpy(text, id.bytes, id.length);
    text[id.length] = '\0';
    *event = (struct gs_found_event){.id = text,
                                     .ms = ms,
                                     .is_timer_run = gs_slice_is(gs_map_text(shown, "cause"), "timer"),
                                     .aggregates = (struct gs_found_aggregate **)aggregates};
    bool has_effect = false;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_slice change = gs_items_next(&changes) ? changes.value : shown;
        const struct gs_slice type = gs_map_text(change, "aggregateType");
        if (!gs_aggregate_type_is_revocable(type)) {
            continue;
        }
        char name[NAME_SIZE];
        write_name(change, name);
        struct gs_found_aggregate *aggregate =
            gs_rollback_intern(table, &found->arena, gs_characters_of(name), sizeof *aggregate);
        add_amounts(&found->arena, change, aggregate, event);
        event->aggregates[event->count++] = aggregate;
        aggregate->is_erased = gs_item_is_true(gs_map_get(change, "erased"));
        event->has_erased_side |= aggregate->is_erased;
        has_effect |= !aggregate->is_erased;
    }
    found->newest_ms = ms > found->newest_ms ? ms : found->newest_ms;
    if (has_effect) {
        append(&found->arena, list, event);
    }
    return 0;
}

static void write_parameter(const char *name, struct gs_slice value, struct gs_buffer *path) {
    if (value.length > 0) {
        gs_buffer_printf(path, "&%s=", name);
    }
    for (size_t i = 0; i < value.length; i++) {
        gs_buffer_printf(path, "%%%02X", value.bytes[i]);
    }
}

/* The history of an aggregate would take a number for a version. */
static void write_time(const char *name, uint64_t ms, struct gs_buffer *path) {
    struct gs_buffer quoted = {0};
    gs_json_time(&quoted, NULL, ms);
    write_parameter(name, gs_slice_make(quoted.bytes + 1, quoted.length - 2), path);
    gs_buffer_close(&quoted);
}

static int fetch_page(struct search *search, struct gs_slice cursor) {
    const struct gs_event_filter *filter = search->filter;
    struct gs_buffer path = {0};
    gs_buffer_text(&path, filter->aggregate.length > 0 ? "/events/" : "/history");
    gs_buffer_append(&path, filter->aggregate.bytes, filter->aggregate.length);
    gs_buffer_printf(&path, "?order=desc&limit=%d", cursor.length > 0 ? PAGE : FIRST_PAGE);
    if (filter->since_ms != 0) {
        write_time("from", filter->since_ms, &path);
    }
    if (filter->until_ms != UINT64_MAX) {
        write_time("to", filter->until_ms, &path);
    }
    const char *type = filter->taken_back != NULL ? GS_ROLLBACK_EVENT_TYPE : filter->event_type;
    write_parameter("eventType", gs_characters_of(type != NULL ? type : ""), &path);
    write_parameter("subject", gs_characters_of(filter->subject != NULL ? filter->subject : ""), &path);
    write_parameter("actor", gs_characters_of(filter->actor != NULL ? filter->actor : ""), &path);
    write_parameter("cursor", cursor, &path);
    gs_buffer_byte(&path, '\0');
    const int error = fetch(search, (const char *)path.bytes, (struct gs_slice){0});
    gs_buffer_close(&path);
    return error;
}

static bool is_selected(const struct gs_event_filter *filter, struct gs_slice event) {
    const struct gs_slice data = gs_map_get(event, "data");
    if (filter->taken_back == NULL) {
        return filter->event_type != NULL || gs_event_type_is_revocable(gs_map_text(event, "eventType"));
    }
    /* An erasure removes the reason. Such a rollback cannot be canceled, which the report then says. */
    return filter->taken_back[0] == '\0' || gs_map_get(data, "cancels").length == 0 ||
           (gs_slice_is(gs_map_text(data, "reason"), filter->taken_back) && gs_map_get(data, "repairs").length == 0);
}

static int visit_events(struct search *search, gs_rollback_visit_fn visit, void *context) {
    const struct gs_event_filter *filter = search->filter;
    struct gs_slice cursor = {0};
    int result = 0;
    do {
        result = fetch_page(search, cursor);
        const struct gs_slice page = result == 0 ? gs_contents_of(&search->response) : (struct gs_slice){0};
        for (struct gs_items each = gs_items_of(gs_map_get(page, "events")); result == 0 && gs_items_next(&each);) {
            if (filter->after != NULL && gs_slice_is(gs_map_text(each.value, "eventId"), filter->after)) {
                return 0;
            }
            result = is_selected(filter, each.value) ? visit(context, each.value) : 0;
        }
        cursor = gs_map_text(page, "next");
    } while (result == 0 && cursor.length > 0);
    return result < 0 ? result : 0;
}

int gs_rollback_visit(const struct gs_shards *shards, const struct gs_event_filter *filter, gs_rollback_visit_fn visit,
                      void *context) {
    struct search search = {
        .shards = shards, .filter = filter, .connection.client = gs_http_client_new(shards->url, shards->token)};
    const int error = visit_events(&search, visit, context);
    gs_buffer_close(&search.response);
    gs_sender_disconnect(&search.connection);
    return error;
}

static int add_match(void *context, struct gs_slice event) {
    struct search *search = context;
    struct gs_event_group *all = &search->shard->matches;
    if (search->found->count + all->count == EVENTS_MAX) {
        return gs_problem_set(&search->problem, GS_ETOOBIG, "",
                              "more than %d events match; cancel shorter periods, the latest first", EVENTS_MAX);
    }
    if (all->count > 0 && all->count % REPORT_EVENTS == 0) {
        gs_print_to(stderr, "searching: %" PRIu64 " events\n", search->found->count + all->count);
    }
    return gs_found_add(search->found, search->shards->current, event, all, &search->problem);
}

static int note_last_rollback(void *context, struct gs_slice event) {
    struct gs_found_shard *shard = context;
    const struct gs_slice id = gs_map_text(event, "eventId");
    (void)snprintf(shard->last_rollback, sizeof shard->last_rollback, "%.*s", (int)id.length, (const char *)id.bytes);
    return 1;
}

enum links { ALL, WITHOUT_HUBS, BINDING };

/* Merges the trees of the event's aggregates, and returns their root, or NULL if it skipped all of them. */
static struct gs_found_aggregate *connect_aggregates(const struct gs_found_event *event, enum links links) {
    struct gs_found_aggregate *root = NULL;
    for (uint32_t i = 0; i < event->count; i++) {
        if (links == BINDING ? event->aggregates[i]->is_binding
                             : links == ALL || event->aggregates[i]->event_count < HUB_EVENTS_MIN) {
            struct gs_found_aggregate *other = find_root(event->aggregates[i]);
            root = root != NULL ? root : other;
            other->parent = root;
        }
    }
    return root;
}

/* Takes `failure`. */
static void hold(struct gs_found_event *event, char *failure) {
    free(event->failure);
    event->failure = failure;
    event->is_held = true;
}

int gs_found_hold(struct gs_found_event *const *events, uint32_t count) {
    int held = 0;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < events[i]->count; j++) {
            struct gs_found_aggregate *on = events[i]->aggregates[j];
            on->parent = on;
            on->blocked = NULL;
            on->is_binding |= on->obstacle.length > 0;
            if (on->obstacle.length > 0 && !events[i]->is_held) {
                char why[NAME_SIZE + GS_PROBLEM_DETAIL_MAX];
                (void)snprintf(why, sizeof why, "%.*s: %.*s", (int)on->entry.key.length,
                               (const char *)on->entry.key.bytes, (int)on->obstacle.length,
                               (const char *)on->obstacle.bytes);
                hold(events[i], strdup(why));
                held++;
            }
            on->obstacle.length = 0;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        connect_aggregates(events[i], BINDING);
    }
    for (uint32_t i = 0; i < count; i++) {
        struct gs_found_aggregate *root = events[i]->is_held ? connect_aggregates(events[i], BINDING) : NULL;
        if (root != NULL) {
            root->blocked = events[i];
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_found_aggregate *root = connect_aggregates(events[i], BINDING);
        if (root != NULL && root->blocked != NULL && !events[i]->is_held) {
            hold(events[i], strdup(root->blocked->failure));
            held++;
        }
    }
    return held;
}

static int compare_events(const void *a, const void *b) {
    const struct gs_found_event *left = *(struct gs_found_event *const *)a;
    const struct gs_found_event *right = *(struct gs_found_event *const *)b;
    return left->cluster != right->cluster ? (left->cluster > right->cluster) - (left->cluster < right->cluster)
                                           : (left->number > right->number) - (left->number < right->number);
}

static void sort_by_cluster(struct gs_event_group *all) {
    for (uint32_t i = 0; i < all->count; i++) {
        connect_aggregates(all->events[i], WITHOUT_HUBS);
    }
    for (uint32_t i = 0; i < all->count; i++) {
        struct gs_found_event *event = all->events[i];
        struct gs_found_aggregate *root = connect_aggregates(event, WITHOUT_HUBS);
        if (root != NULL && root->cluster == 0) {
            root->cluster = event->number;
        }
        event->cluster = root != NULL ? root->cluster : event->number;
    }
    if (all->count > 1) {
        qsort((void *)all->events, all->count, sizeof(void *), compare_events);
    }
}

void gs_found_list_pending(struct gs_found_events *found, struct gs_shard shard, struct gs_event_group *all) {
    const struct gs_event_group *matches = &found->shards[shard.index].matches;
    const struct gs_event_group *dependents = &found->shards[shard.index].dependents;
    all->count = 0;
    for (uint32_t next = 0, left = dependents->count; next < matches->count || left > 0;) {
        const bool is_dependent =
            left > 0 && (next == matches->count || dependents->events[left - 1]->ms >= matches->events[next]->ms);
        struct gs_found_event *event = is_dependent ? dependents->events[--left] : matches->events[next++];
        if (!event->is_done) {
            append(&found->arena, all, event);
        }
    }
}

/* Removes the held events, numbers the others, and resets what an earlier division has left in their aggregates. */
static void begin_division(struct gs_event_group *all) {
    const uint32_t count = all->count;
    all->count = 0;
    for (uint32_t next = 0; next < count; next++) {
        struct gs_found_event *event = all->events[next];
        if (event->is_held) {
            continue;
        }
        event->number = all->count + 1;
        for (uint32_t i = 0; i < event->count; i++) {
            struct gs_found_aggregate *aggregate = event->aggregates[i];
            aggregate->parent = aggregate;
            aggregate->group = NULL;
            aggregate->cluster = aggregate->event_count = 0;
        }
        all->events[all->count++] = event;
    }
    for (uint32_t i = 0; i < all->count; i++) {
        for (uint32_t j = 0; j < all->events[i]->count; j++) {
            all->events[i]->aggregates[j]->event_count++;
        }
    }
}

void gs_found_make_groups(struct gs_found_events *found, struct gs_shard shard, struct gs_event_group **groups) {
    struct gs_event_group all = {0};
    gs_found_list_pending(found, shard, &all);
    begin_division(&all);
    sort_by_cluster(&all);
    for (uint32_t i = 0; i < all.count; i++) {
        connect_aggregates(all.events[i], ALL);
    }
    struct gs_event_group *first = *groups;
    for (uint32_t i = 0; i < all.count; i++) {
        struct gs_found_aggregate *root = find_root(all.events[i]->aggregates[0]);
        if (root->group == NULL) {
            const struct gs_event_group group = {.next = first, .shard = shard};
            first = root->group = gs_arena_copy(&found->arena, &group, sizeof group);
        }
        append(&found->arena, root->group, all.events[i]);
    }
    *groups = first;
}

int gs_rollback_search(const struct gs_shards *shards, const struct gs_event_filter *filter,
                       struct gs_found_events *found) {
    struct search search = {.shards = shards,
                            .filter = filter,
                            .found = found,
                            .shard = &found->shards[shards->current.index],
                            .connection.client = gs_http_client_new(shards->url, shards->token)};
    int error = gs_bulk_catch_up(shards, true, &found->is_incomplete, &search.problem);
    error = error != 0 ? error : visit_events(&search, add_match, &search);
    error = error != 0 ? error : check_retention(&search); /* afterward, because retention continues meanwhile */
    search.filter = &(struct gs_event_filter){.until_ms = UINT64_MAX, .taken_back = ""};
    error = error != 0 ? error : visit_events(&search, note_last_rollback, search.shard);
    search.shard->matches.count = error == 0 ? search.shard->matches.count : 0;
    found->count += search.shard->matches.count;
    gs_buffer_close(&search.response);
    gs_sender_disconnect(&search.connection);
    return error == 0 ? 0
                      : gs_cli_fail("rollback", "%s",
                                    search.problem.code != 0 ? search.problem.detail : gs_error_message(error));
}

void gs_found_close(struct gs_found_events *found) {
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        gs_table_close(&found->shards[i].aggregates);
    }
    gs_arena_close(&found->arena);
}
