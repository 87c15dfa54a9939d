#include "node/core/actions/definitions.h"

#include "node/base/action_type.h"
#include "node/core/actions/backend.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/script/action.h"

#include <globalstate/fields.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An entry outlives the deletion of its action, as the aggregate does, so that the deletion can be reported. */
struct entry {
    struct gs_table_entry link; /* key: `name` */
    struct entry *next_changed;
    bool exists, is_changed, is_redefined;
    bool is_single;               /* the action has an aggregate of its own */
    bool is_listed;               /* refresh has just found it in the head */
    char part[GS_PART_NAME_SIZE]; /* the skeleton that is loaded, or empty */
    struct gs_buffer value;       /* the register or the skeleton, from which the definition borrows */
    struct gs_arena arena;
    struct gs_problem defect; /* why the definition cannot be read or compiled; its code is 0 if no reason is known */
    struct gs_stored_action action;
    struct gs_action_stats stats;
    uint8_t name[];
};

struct gs_action_table {
    struct gs_table entries;
    struct entry *changed; /* the entries that gs_actions_report has yet to report */
    bool is_stale;         /* the actions of revisions are outdated; their parts may be loaded after the head */
    bool lacks_parts;
};

static struct entry *find_entry(const struct gs_core *core, struct gs_slice name) {
    return core->action_table != NULL ? (struct entry *)gs_table_find(&core->action_table->entries, name) : NULL;
}

static struct entry *get_entry(struct gs_core *core, struct gs_slice name) {
    struct entry *entry = find_entry(core, name);
    if (entry != NULL) {
        return entry;
    }
    entry = calloc(1, sizeof *entry + name.length);
    memcpy(entry->name, name.bytes, name.length);
    entry->link.key = gs_slice_make(entry->name, name.length);
    gs_table_insert(&core->action_table->entries, &entry->link);
    return entry;
}

static void mark_changed(struct gs_action_table *table, struct entry *entry) {
    if (!entry->is_changed) {
        entry->is_changed = true;
        entry->next_changed = table->changed;
        table->changed = entry;
    }
}

static void clear_definition(struct gs_core *core, struct entry *entry) {
    gs_check_free(core, entry->action.script);
    gs_buffer_close(&entry->value);
    gs_arena_close(&entry->arena);
    entry->action = (struct gs_stored_action){0};
    entry->defect.code = 0;
    entry->part[0] = '\0';
}

static void redefine(struct gs_core *core, struct entry *entry, bool exists) {
    clear_definition(core, entry);
    mark_changed(core->action_table, entry);
    entry->is_redefined = true;
    entry->exists = exists;
    if (!exists) {
        entry->stats = (struct gs_action_stats){0};
    }
}

static void read_definition(const struct gs_aggregate *aggregate, struct entry *entry) {
    const struct gs_slice member = gs_slice_make(GS_ACTION_MEMBER, strlen(GS_ACTION_MEMBER));
    struct gs_reader reader;
    (void)gs_aggregate_field(aggregate, &(struct gs_path){.depth = 1, .names = &member}, &entry->value);
    gs_reader_init(&reader, entry->value.bytes, entry->value.length);
    gs_read_array_exact(&reader, 1);
    gs_action_definition_read(gs_read_value(&reader), &entry->arena, &entry->action.definition, &entry->defect);
}

/* Records why a part could not be used. */
static void note_missing(struct gs_core *core, struct entry *entry) {
    core->action_table->lacks_parts = true;
    (void)gs_problem_set(&entry->defect, GS_ENOTFOUND, NULL, "a part of its revision is missing; apply it again");
}

/* `listed` is the action's entry in the head. An unchanged action keeps its compiled script. */
static void read_stub(struct gs_core *core, struct entry *entry, struct gs_slice listed) {
    const struct gs_slice part = gs_map_text(listed, "part");
    const struct gs_slice revision = gs_map_text(listed, "revision");
    if (part.length == 0 || !gs_slice_is(part, entry->part) || entry->defect.code == GS_ENOTFOUND) {
        redefine(core, entry, true);
        const int error = gs_backend_read_part(core, part, &entry->value);
        if (error == 0 && gs_part_is_map(gs_contents_of(&entry->value))) {
            (void)gs_action_definition_read(gs_contents_of(&entry->value), &entry->arena, &entry->action.definition,
                                            &entry->defect);
        } else {
            note_missing(core, entry);
        }
    }
    if (part.length > 0 && revision.length > 0) {
        (void)snprintf(entry->part, sizeof entry->part, "%.*s", (int)part.length, (const char *)part.bytes);
        (void)snprintf(entry->action.revision, sizeof entry->action.revision, "%.*s", (int)revision.length,
                       (const char *)revision.bytes);
    }
}

/* Brings the actions of revisions up to date. */
static void refresh(struct gs_core *core) {
    struct gs_action_table *table = core->action_table;
    if (table == NULL || !table->is_stale) {
        return;
    }
    struct gs_backend_head head;
    gs_backend_read_head(core, "actions", &head);
    for (struct gs_items each = gs_items_of(gs_contents_of(&head.entries)); gs_items_next(&each);) {
        struct entry *entry = get_entry(core, each.name);
        if (!entry->is_single && gs_backend_is_in_force(&head, each.value)) {
            entry->is_listed = true;
            read_stub(core, entry, gs_backend_unwrap(each.value));
        }
    }
    for (struct gs_table_entry *link = NULL; (link = gs_table_next(&table->entries, link)) != NULL;) {
        struct entry *entry = (struct entry *)link;
        if (entry->exists && !entry->is_single && !entry->is_listed) {
            redefine(core, entry, false);
        }
        entry->is_listed = false;
    }
    gs_backend_head_close(&head);
    table->is_stale = false;
}

/* Returns NULL if the action does not exist. */
static struct entry *find_current(struct gs_core *core, struct gs_slice name) {
    refresh(core);
    struct entry *entry = find_entry(core, name);
    return entry != NULL && entry->exists ? entry : NULL;
}

static int report_absent(struct gs_slice name, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_ENOTFOUND, NULL, "there is no action \"%.*s\"", (int)name.length,
                          (const char *)name.bytes);
}

void gs_actions_follow(struct gs_core *core, const struct gs_cell *cell) {
    if (!gs_slice_is(gs_cell_type(cell), GS_ACTION_TYPE)) {
        return;
    }
    const struct gs_slice id = gs_cell_id(cell);
    if (core->action_table == NULL) {
        core->action_table = calloc(1, sizeof *core->action_table);
    }
    struct gs_action_table *table = core->action_table;
    if (gs_action_check_name(id, NULL) != 0) {
        table->is_stale = table->is_stale || table->lacks_parts || gs_slice_is(id, GS_BACKEND_HEAD);
        table->lacks_parts = table->lacks_parts && !table->is_stale;
        gs_backend_follow(core, cell);
        return;
    }
    struct entry *entry = get_entry(core, id);
    entry->is_single = gs_aggregate_exists(cell->aggregate);
    if (!entry->is_single) {
        table->is_stale = true;
        return;
    }
    redefine(core, entry, true);
    read_definition(cell->aggregate, entry);
}

int gs_actions_document(struct gs_core *core, struct gs_slice name, struct gs_buffer *out, struct gs_problem *problem) {
    const struct entry *entry = find_current(core, name);
    if (entry == NULL) {
        return report_absent(name, problem);
    }
    if (entry->is_single) {
        const struct gs_slice document = gs_backend_unwrap(gs_contents_of(&entry->value));
        gs_buffer_append(out, document.bytes, document.length);
        return 0;
    }
    const int error = gs_revision_expand(gs_contents_of(&entry->value), gs_backend_read_part, core, out);
    return error == 0 ? 0 : gs_problem_set(problem, GS_ENOTFOUND, NULL, "a part of the action's revision is missing");
}

static void limit_time(const struct gs_script_calls *calls, struct gs_scripts *sandbox, uint64_t (*busy_us)(void)) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    busy_us = NULL; /* Sanitizers slow valid actions beyond the limit. */
#endif
    calls->set_clock(sandbox, busy_us);
}

/* A failure is permanent, and is recorded in the entry. */
static void compile(struct gs_core *core, struct entry *entry) {
    struct gs_slice source = entry->action.definition.source;
    struct gs_slice lib = entry->action.definition.lib;
    struct gs_buffer document = {0};
    struct gs_problem problem = {0};
    if (core->config.scripts == NULL) {
        (void)gs_problem_set(&entry->defect, GS_EUNSUPPORTED, NULL, "the node has no Lua sandbox");
        return;
    }
    struct gs_scripts *sandbox = gs_check_sandbox(core);
    if (!entry->is_single) {
        const int error = gs_revision_expand(gs_contents_of(&entry->value), gs_backend_read_part, core, &document);
        if (error != 0) {
            gs_buffer_close(&document);
            note_missing(core, entry);
            return;
        }
        source = gs_map_text(gs_contents_of(&document), "source");
        lib = gs_map_get(gs_contents_of(&document), "lib");
    }
    /* The definition met the time limit when it was stored, and must not fail now on a slower machine. */
    const struct gs_script_calls *calls = core->config.scripts;
    calls->set_clock(sandbox, NULL);
    calls->compile_action(sandbox, source, lib, entry->action.definition.has_one_key_form, &entry->action.script, NULL,
                          &problem);
    gs_buffer_close(&document);
    limit_time(calls, sandbox, core->config.busy_us);
    entry->defect = problem;
}

int gs_action_try_compiling(const struct gs_script_calls *calls, const struct gs_action_definition *definition,
                            uint64_t (*busy_us)(void), uint32_t *line, struct gs_problem *problem) {
    struct gs_scripts *sandbox = NULL;
    struct gs_script *script = NULL;
    struct gs_script_location location = {0};
    struct gs_problem cause = {0};
    int error = calls->open(NULL, &sandbox);
    if (error == 0) {
        limit_time(calls, sandbox, busy_us);
        error = calls->compile_action(sandbox, definition->source, definition->lib, definition->has_one_key_form,
                                      &script, &location, &cause);
    }
    if (error != 0 && problem != NULL) {
        *problem = cause;
    }
    *line = error != 0 ? location.line : 0;
    calls->free(script);
    calls->close(sandbox);
    return error;
}

uint64_t gs_actions_precompile(struct gs_core *core, struct gs_slice name) {
    struct entry *entry = core->config.busy_us != NULL ? find_current(core, name) : NULL;
    if (entry == NULL || entry->action.script != NULL || entry->defect.code != 0) {
        return 0;
    }
    const uint64_t start_us = core->config.busy_us();
    compile(core, entry);
    return core->config.busy_us() - start_us;
}

int gs_actions_find(struct gs_core *core, struct gs_slice name, const struct gs_stored_action **ret_action,
                    struct gs_problem *problem) {
    struct entry *entry = find_current(core, name);
    if (entry == NULL) {
        return report_absent(name, problem);
    }
    if (entry->action.script == NULL && entry->defect.code == 0) {
        compile(core, entry);
    }
    if (entry->action.script == NULL) {
        return gs_problem_set(problem, GS_ECHECK, entry->defect.field, "this version cannot run the action: %s",
                              entry->defect.detail);
    }
    *ret_action = &entry->action;
    return 0;
}

const struct gs_action_definition *gs_actions_definition(struct gs_core *core, struct gs_slice name) {
    const struct entry *entry = find_current(core, name);
    return entry != NULL ? &entry->action.definition : NULL;
}

bool gs_actions_is_failure(int error) {
    static const int codes[] = {GS_ECHECK,     GS_ERULE,  GS_EPATH,     GS_ETYPE,  GS_EOVERFLOW,
                                GS_EUNKNOWNOP, GS_EDEPTH, GS_EVOLATILE, GS_ERANGE, GS_ETOOBIG};
    bool found = false;
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        found = found || codes[i] == error;
    }
    return found;
}

void gs_actions_count(struct gs_core *core, struct gs_slice name, int error, const struct gs_problem *problem,
                      uint64_t steps) {
    struct entry *entry = find_entry(core, name);
    if (entry == NULL || !entry->exists) {
        return;
    }
    struct gs_action_stats *stats = &entry->stats;
    stats->calls++;
    stats->steps += steps;
    const char *detail = problem != NULL && problem->detail[0] != '\0' ? problem->detail : gs_error_message(error);
    if (gs_actions_is_failure(error)) {
        stats->failures++;
        stats->last_error_ms = core->now_ms;
        (void)gs_problem_set(&stats->last_error, error, NULL, "%s", detail);
    } else if (error != 0) {
        stats->rejections++;
    }
    if (error == GS_EHOME) {
        stats->home_rejections++;
        stats->last_home_error_ms = core->now_ms;
        (void)gs_problem_set(&stats->last_home_error, error, NULL, "%s", detail);
    }
    mark_changed(core->action_table, entry);
}

void gs_actions_report(struct gs_core *core, bool all, gs_action_report_fn receive, void *context) {
    struct gs_action_table *table = core->action_table;
    if (table == NULL) {
        return;
    }
    refresh(core);
    for (struct gs_table_entry *link = NULL; all && (link = gs_table_next(&table->entries, link)) != NULL;) {
        mark_changed(table, (struct entry *)link);
    }
    while (table->changed != NULL) {
        struct entry *entry = table->changed;
        const struct gs_action_definition *definition = &entry->action.definition;
        const struct gs_action_summary summary = {.name = entry->link.key,
                                                  .args = definition->args,
                                                  .result = definition->result,
                                                  .players = definition->players,
                                                  .stats = entry->stats};
        const enum gs_action_change change = entry->is_redefined ? GS_ACTION_DEFINED : GS_ACTION_CALLED;
        if (receive(context, entry->exists ? change : GS_ACTION_DELETED, &summary) != 0) {
            return;
        }
        entry->is_changed = entry->is_redefined = false;
        table->changed = entry->next_changed;
    }
}

void gs_actions_close(struct gs_core *core) {
    struct gs_action_table *table = core->action_table;
    if (table == NULL) {
        return;
    }
    for (struct gs_table_entry *link = gs_table_next(&table->entries, NULL); link != NULL;) {
        struct entry *entry = (struct entry *)link;
        link = gs_table_next(&table->entries, link);
        clear_definition(core, entry);
        free(entry);
    }
    gs_table_close(&table->entries);
    free(table);
    core->action_table = NULL;
}
