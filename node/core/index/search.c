/* Runs index queries. A long query runs in several steps, so that it does not block other work. */
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/index/private.h"
#include "node/core/index/version.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/waits/waits.h"

#include <string.h>

enum {
    STEPS = 10000,     /* the number of items scanned before a query yields */
    SEARCHES_MAX = 64, /* the limit of concurrent queries that take more than one step */
    SEARCH_MS = 1
};

/* A running query, allocated in its command's arena. */
struct gs_index_search {
    struct gs_command *command;
    struct gs_index_params params;
    struct gs_index_query query;
    struct gs_index_scan scan;      /* closed if its index has been replaced */
    const struct gs_read_key *keys; /* the keys of the result page */
    uint32_t key_count;
};

static void respond_with(struct gs_command *command, int error, struct gs_update *update) {
    command->error = error;
    gs_update_answer(update, command);
}

/* Copies the matching ids and the next page's cursor to the command's arena. */
static void take_found(struct gs_index_search *search, const char **ret_next) {
    struct gs_command *command = search->command;
    const struct gs_index_scan *scan = &search->scan;
    uint32_t limit = search->query.limit;
    uint32_t count = scan->found_count < limit ? scan->found_count : limit;
    struct gs_read_key *keys = gs_arena_alloc(&command->arena, (count + 1) * sizeof *keys);
    for (uint32_t i = 0; i < count; i++) {
        struct gs_slice id = scan->found[i]->entry.key;
        keys[i] = (struct gs_read_key){command->request.list.type,
                                       gs_slice_make(gs_arena_copy(&command->arena, id.bytes, id.length), id.length)};
    }
    search->keys = keys;
    search->key_count = count;
    *ret_next = NULL;
    if (scan->found_count > limit) {
        *ret_next = gs_index_params_cursor(&search->params, &search->query, scan->found[limit - 1], &command->arena);
    }
}

static void respond(struct gs_core *core, struct gs_index_search *search, struct gs_update *update) {
    struct gs_command *command = search->command;
    const struct gs_type_index *all = gs_type_index_find(core, command->request.list.type);
    const char *next = NULL;
    command->result.list.count = search->scan.count;
    if (!command->request.list.count_only) {
        take_found(search, &next);
    }
    gs_index_scan_close(&search->scan);
    if (command->request.list.count_only) {
        gs_group_answer(core, command, all->group, update);
        return;
    }
    if (gs_cold_holds_keys(core, command, search->keys, search->key_count, update)) {
        return; /* the query runs again once the states are loaded */
    }
    gs_list_found(core, command, search->keys, search->key_count, next, all->group, update);
}

/* Runs one step of the query. Returns true if this search has ended. */
static bool resume(struct gs_core *core, struct gs_index_search *search, struct gs_update *update) {
    if (search->scan.index == NULL) {
        gs_index_command(core, search->command, update);
        return true;
    }
    if (!gs_index_scan_run(&search->scan, STEPS)) {
        return false;
    }
    respond(core, search, update);
    return true;
}

static int read_query(struct gs_core *core, struct gs_command *command, struct gs_index_search *search,
                      const struct gs_index_version *version) {
    const struct gs_rules *rules = gs_rules_find(core, command->request.list.type);
    search->command = command;
    search->params = (struct gs_index_params){
        .schema = rules != NULL ? &rules->schema : NULL,
        .fields = version != NULL ? &version->fields : NULL,
        .where = command->request.list.where,
        .where_count = command->request.list.where_count,
        .order = command->request.list.order,
        .prefix = command->request.list.prefix,
        .cursor = command->request.list.after,
    };
    int error = gs_index_params_read(&search->params, &command->arena, &search->query, &command->problem);
    search->query.limit = gs_list_limit(command);
    search->query.counts = command->request.list.count_only;
    return error;
}

void gs_index_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_LIST);
    const struct gs_type_index *all = gs_type_index_find(core, command->request.list.type);
    struct gs_index_version *version = all != NULL ? all->ready : NULL;
    struct gs_index_search *search = gs_arena_alloc(&command->arena, sizeof *search);
    *search = (struct gs_index_search){0};
    int error = read_query(core, command, search, version);
    if (error == GS_EINDEXING && all != NULL && all->has_no_room) {
        char field[GS_PROBLEM_FIELD_MAX];
        memcpy(field, command->problem.field, sizeof field);
        (void)gs_problem_set(&command->problem, error, field, "\"%s\" has no index: %s", field, GS_INDEX_NO_ROOM);
    }
    if (error != 0) {
        respond_with(command, error, update);
        return;
    }
    gs_index_scan_open(&search->scan, &version->index, &search->query);
    if (resume(core, search, update)) {
        return;
    }
    if (gs_waits_count(core, GS_LINE_QUERY) >= SEARCHES_MAX) {
        gs_index_scan_close(&search->scan);
        respond_with(command, GS_EOVERLOADED, update);
        return;
    }
    command->wait.search = search;
    gs_gate_wait(command, GS_WAIT_QUERY, UINT64_MAX);
    gs_waits_add(core, command, update);
    core->indexes->search_mono_ms = core->mono_ms + SEARCH_MS;
}

/* Runs one step of the oldest query, and moves it to the end of the queue. */
void gs_searches_resume(struct gs_core *core, struct gs_update *update) {
    struct gs_indexes *indexes = core->indexes;
    if (core->stats.waiting[GS_WAIT_QUERY] == 0 || core->mono_ms < indexes->search_mono_ms) {
        return;
    }
    struct gs_command *command = gs_waits_pop(core, GS_LINE_QUERY);
    indexes->search_mono_ms = core->mono_ms + SEARCH_MS;
    if (!resume(core, command->wait.search, update)) {
        gs_waits_add(core, command, update);
    }
}

void gs_searches_restart(struct gs_core *core, const struct gs_index *index) {
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_QUERY); it != NULL; it = it->wait.newer) {
        if (it->wait.search->scan.index == index) {
            gs_index_scan_close(&it->wait.search->scan);
        }
    }
}

void gs_indexes_fail_all(struct gs_core *core, int error, struct gs_update *update) {
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_QUERY); it != NULL; it = it->wait.newer) {
        gs_index_scan_close(&it->wait.search->scan);
        gs_waits_abandon(core, it, error, update);
    }
}

/* Returns the field's path as the schema declares it. */
static struct gs_slice report_name(struct gs_report *report, const struct gs_schema_field *field) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_buffer text = {0};
    memcpy(names, field->path.names, field->path.depth * sizeof *names);
    names[0] = field->declared;
    gs_path_write(&(struct gs_path){.depth = field->path.depth, .names = names}, &text);
    struct gs_slice name = gs_report_slice(report, gs_slice_make(text.bytes, text.length));
    gs_buffer_close(&text);
    return name;
}

static bool has_field(const struct gs_index_version *version, const struct gs_schema_field *field) {
    bool has = false;
    for (uint32_t i = 0; version != NULL && i < version->fields.count; i++) {
        has = has || gs_index_is_field(&version->fields, i, field);
    }
    return has;
}

static struct gs_index_progress report_progress(struct gs_report *report, const struct gs_type_index *all,
                                                const struct gs_schema_field *field, uint64_t count) {
    bool ready = has_field(all->ready, field);
    uint64_t done = all->next != NULL ? all->next->index.ids.count : 0;
    return (struct gs_index_progress){
        .field = report_name(report, field),
        .is_ready = ready,
        .percent = ready               ? 100
                   : all->next == NULL ? 0
                   : count > done      ? 100 * done / count
                                       : 99,
        .problem = !ready && all->has_no_room ? GS_INDEX_NO_ROOM : NULL,
    };
}

void gs_indexes_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_INDEXES);
    const struct gs_type_index *all = gs_type_index_find(core, command->request.indexes.type);
    const struct gs_rules *rules = gs_rules_find(core, command->request.indexes.type);
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_indexes_result *result = &command->result.indexes;
    uint64_t count = 0;
    gs_list_count(core, &(struct gs_list_request){.type = command->request.indexes.type}, &command->arena, &count);
    uint32_t fields = all != NULL && rules != NULL ? rules->schema.count : 0;
    *result = (struct gs_indexes_result){.items = gs_report_array(&report, fields, sizeof *result->items)};
    for (uint32_t i = 0; i < fields; i++) {
        const struct gs_schema_field *field = &rules->schema.fields[i];
        if (field->index) {
            result->items[result->count++] = report_progress(&report, all, field, count);
        }
    }
    respond_with(command, 0, update);
}
