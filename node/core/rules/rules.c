#include "node/core/rules/rules.h"

#include "gossip/volatile_message.h"
#include "node/base/items.h"
#include "node/base/local_memory.h"
#include "node/core/index/indexes.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/rules/private.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/schema_split.h"
#include "node/core/state/cells.h"
#include "node/model/arena_take.h"
#include "node/model/command.h"
#include "node/script/script.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/traits.h>
#include <globalstate/whole.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct page {
    struct gs_table_entry entry; /* key: the type */
    uint64_t version;            /* the version of the schema's aggregate */
    bool readable;               /* false if only a later version can read the schema; no rule is then in force */
    struct gs_arena arena;       /* holds the rules and everything that they borrow */
    struct gs_rules rules;
};

struct gs_slice gs_rules_entry(struct gs_slice document, const char *member) {
    struct gs_slice list = gs_map_get(gs_map_get(document, "state"), member);
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    return list.length > 0 && gs_read_array(&reader, 1) == 1 ? gs_read_value(&reader) : (struct gs_slice){0};
}

static int reject_unknown(struct gs_slice name, struct gs_problem *problem) {
    char member[72];
    snprintf(member, sizeof member, "/%.*s", (int)(name.length < 64 ? name.length : 64), (const char *)name.bytes);
    return gs_problem_set(problem, GS_EINVAL, member,
                          "is unknown: a schema may have fields, closed, lifetime, expiry, writes, homeFollows, check, "
                          "onRemoteBreach, personal, access and public");
}

static bool is_text(struct gs_slice value, const char *wanted) {
    return gs_slice_is(gs_item_text(value), wanted);
}

/* Returns 0 unless the value is a whole number from 1 to `max`. */
static uint32_t read_seconds(struct gs_slice value, uint32_t max) {
    int64_t seconds = 0;
    return gs_whole_read(value, &seconds) && seconds >= 1 && seconds <= max ? (uint32_t)seconds : 0;
}

static int read_lifetime(struct gs_slice value, uint32_t *ret_volatile_ttl_ms, struct gs_problem *problem) {
    enum { TTL_MAX_S = GS_VOLATILE_TTL_MAX_MS / 1000 };
    struct gs_slice kind = gs_map_get(value, "kind");
    struct gs_slice ttl = gs_map_get(value, "ttlSeconds");
    const uint32_t members = gs_items_of(value).left;
    if (members == 1 && is_text(kind, "durable")) {
        return 0;
    }
    if (members != 2 || !is_text(kind, "volatile") || ttl.length == 0) {
        return gs_problem_set(problem, GS_EINVAL, "/lifetime",
                              "must be {\"kind\":\"durable\"} or {\"kind\":\"volatile\",\"ttlSeconds\":30}");
    }
    uint32_t seconds = read_seconds(ttl, TTL_MAX_S);
    if (seconds == 0) {
        return gs_problem_set(problem, GS_EINVAL, "/lifetime/ttlSeconds", "must be an integer from 1 to %d", TTL_MAX_S);
    }
    *ret_volatile_ttl_ms = seconds * 1000;
    return 0;
}

static int read_writes(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    rules->at_home = is_text(value, "home");
    return rules->at_home || is_text(value, "anywhere")
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/writes", "must be \"anywhere\" or \"home\"");
}

static int read_home_follows(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    rules->home_follows_player = is_text(value, "player");
    return rules->home_follows_player || is_text(value, "writer")
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/homeFollows", "must be \"writer\" or \"player\"");
}

static int read_check(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    if (gs_value_kind(value) != GS_KIND_STR) {
        return gs_problem_set(problem, GS_EINVAL, "/check",
                              "must be a string: function check(before, after, event) … end");
    }
    rules->check = gs_item_text(value);
    return rules->check.length > 0 ? 0
                                   : gs_problem_set(problem, GS_EINVAL, "/check", "must not be empty: omit it instead");
}

static int read_violation_policy(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    rules->compensates = is_text(value, "compensate");
    return rules->compensates || is_text(value, "flag")
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/onRemoteBreach", "must be \"flag\" or \"compensate\"");
}

static int read_public(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    struct gs_slice age = gs_map_get(value, "maxAgeSeconds");
    const uint32_t members = gs_items_of(value).left;
    if (members != 1 || age.length == 0) {
        return gs_problem_set(problem, GS_EINVAL, "/public", "must be {\"maxAgeSeconds\":5}");
    }
    rules->public_s = read_seconds(age, GS_PUBLIC_MAX_S);
    if (rules->public_s == 0) {
        return gs_problem_set(problem, GS_EINVAL, "/public/maxAgeSeconds", "must be an integer from 1 to %d",
                              GS_PUBLIC_MAX_S);
    }
    return 0;
}

static int read_personal(struct gs_slice value, struct gs_rules *rules, struct gs_problem *problem) {
    rules->personal = gs_item_is_true(value);
    rules->is_unsealed = !rules->personal;
    return gs_value_kind(value) == GS_KIND_BOOL
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/personal", "must be true or false");
}

/* The member has no effect. Only a stored schema can say "prompt". */
static int read_expiry(struct gs_slice value, struct gs_problem *problem) {
    return is_text(value, "confirmed") || is_text(value, "prompt")
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/expiry", "must be \"confirmed\"");
}

/* Rejects the settings of a volatile type that need events in the log. */
static int check_volatile(const struct gs_rules *rules, struct gs_problem *problem) {
    if (rules->volatile_ttl_ms > 0 && rules->at_home) {
        return gs_problem_set(problem, GS_EINVAL, "/writes", "a volatile type cannot have homes");
    }
    if (rules->volatile_ttl_ms == 0 || (!rules->counts_gains && !rules->compensates)) {
        return 0;
    }
    return gs_problem_set(problem, GS_EINVAL, "/lifetime/kind", "a volatile type has no events, so it %s",
                          rules->counts_gains ? "cannot use maxGain" : "cannot compensate violations");
}

int gs_rules_read(struct gs_slice document, struct gs_arena *arena, struct gs_rules *ret_rules,
                  struct gs_problem *problem) {
    struct gs_rules rules = {0};
    int error = gs_schema_read(document, arena, &rules.schema, problem);
    struct gs_reader reader;
    gs_reader_init(&reader, document.bytes, document.length);
    for (uint32_t left = error == 0 ? gs_read_map(&reader, UINT32_MAX) : 0; left > 0 && error == 0; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_read_value(&reader);
        if (gs_slice_is(name, "lifetime")) {
            error = read_lifetime(value, &rules.volatile_ttl_ms, problem);
        } else if (gs_slice_is(name, "expiry")) {
            error = read_expiry(value, problem);
        } else if (gs_slice_is(name, "writes")) {
            error = read_writes(value, &rules, problem);
        } else if (gs_slice_is(name, "homeFollows")) {
            error = read_home_follows(value, &rules, problem);
        } else if (gs_slice_is(name, "check")) {
            error = read_check(value, &rules, problem);
        } else if (gs_slice_is(name, "onRemoteBreach")) {
            error = read_violation_policy(value, &rules, problem);
        } else if (gs_slice_is(name, "personal")) {
            error = read_personal(value, &rules, problem);
        } else if (gs_slice_is(name, "access")) {
            error = gs_access_parse(value, &rules.schema, arena, &rules.access, problem);
        } else if (gs_slice_is(name, "public")) {
            error = read_public(value, &rules, problem);
        } else if (!gs_slice_is(name, "fields") && !gs_slice_is(name, "closed") && !gs_schema_adds(name)) {
            error = reject_unknown(name, problem);
        }
    }
    for (uint32_t i = 0; i < rules.schema.count; i++) {
        rules.counts_gains = rules.counts_gains || rules.schema.fields[i].gain_seconds > 0;
    }
    if (rules.public_s > 0) {
        gs_access_default_to_public(&rules.access);
    }
    if (error == 0 && rules.home_follows_player && !rules.at_home) {
        error = gs_problem_set(problem, GS_EINVAL, "/homeFollows", "needs \"writes\":\"home\"");
    }
    error = error != 0 ? error : check_volatile(&rules, problem);
    if (error == 0) {
        *ret_rules = rules;
    }
    return error;
}

const struct gs_rules *gs_rules_find(const struct gs_core *core, struct gs_slice type) {
    if (core->rules->types.count == 0) {
        return NULL;
    }
    const struct page *page = (const struct page *)gs_table_find(&core->rules->types, type);
    return page != NULL && page->readable ? &page->rules : NULL;
}

void gs_rules_visit_readable(const struct gs_core *core, gs_rules_reader_fn visit, void *context) {
    for (const struct gs_table_entry *it = gs_table_next(&core->rules->types, NULL); it != NULL;
         it = gs_table_next(&core->rules->types, it)) {
        const struct page *page = (const struct page *)it;
        if (page->readable) {
            visit(context, it->key, &page->rules);
        }
    }
}

static void free_page(struct gs_core *core, struct page *page) {
    gs_check_free(core, page->rules.script);
    gs_arena_close(&page->arena);
    free(page);
}

/* The document that the aggregate has, in the arena; empty if there is none. */
static struct gs_slice copy_document(const struct gs_aggregate *aggregate, struct gs_arena *arena) {
    const struct gs_slice names[2] = {gs_slice_make("schema", 6), gs_slice_make("index", 5)};
    struct gs_buffer value = {0};
    struct gs_buffer index = {0};
    struct gs_buffer document = {0};
    struct gs_reader reader;
    (void)gs_aggregate_field(aggregate, &(struct gs_path){.depth = 1, .names = &names[0]}, &value);
    (void)gs_aggregate_field(aggregate, &(struct gs_path){.depth = 1, .names = &names[1]}, &index);
    gs_reader_init(&reader, value.bytes, value.length);
    if (value.length > 0 && gs_read_array(&reader, 1) == 1) {
        gs_schema_join(gs_read_value(&reader), gs_slice_make(index.bytes, index.length), &document);
    }
    gs_buffer_close(&value);
    gs_buffer_close(&index);
    return gs_arena_take(arena, &document);
}

static void inherit_names(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_rules *rules) {
    const struct gs_slice name = gs_slice_make(GS_SCHEMA_LINKS, strlen(GS_SCHEMA_LINKS));
    struct gs_buffer links = {0};
    if (gs_aggregate_field(aggregate, &(struct gs_path){.depth = 1, .names = &name}, &links) == 0) {
        return;
    }
    gs_schema_inherit(&rules->schema, gs_arena_take(arena, &links), arena);
}

int gs_rules_read_stored(struct gs_slice state, struct gs_arena *arena, struct gs_rules *ret_rules,
                         struct gs_problem *problem) {
    int error = gs_rules_read(gs_rules_entry(state, "schema"), arena, ret_rules, problem);
    if (error == 0) {
        gs_schema_inherit(&ret_rules->schema, gs_map_get(gs_map_get(state, "state"), GS_SCHEMA_LINKS), arena);
    }
    return error;
}

void gs_rules_load(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_rules *ret_rules,
                   bool *ret_readable) {
    const struct gs_slice document = copy_document(aggregate, arena);
    struct gs_problem problem;
    *ret_readable = document.length > 0 && gs_rules_read(document, arena, ret_rules, &problem) == 0;
    if (*ret_readable) {
        inherit_names(aggregate, arena, ret_rules);
    }
}

void gs_rules_follow(struct gs_core *core, const struct gs_cell *cell) {
    if (!gs_slice_is(gs_cell_type(cell), GS_SCHEMA_TYPE)) {
        return;
    }
    core->rules->judging.has_schemas = true;
    struct page *old = (struct page *)gs_table_find(&core->rules->types, gs_cell_id(cell));
    gs_indexes_note_schema_change(core);
    if (old != NULL) {
        if (old->rules.schema.rename_count > 0) {
            gs_cells_invalidate_views(core);
        }
        gs_table_remove(&core->rules->types, &old->entry);
    }
    struct page *page = gs_aggregate_exists(cell->aggregate) ? calloc(1, sizeof *page) : NULL;
    struct gs_problem problem;
    if (page != NULL) {
        gs_rules_load(cell->aggregate, &page->arena, &page->rules, &page->readable);
    }
    gs_readers_follow_rules(core, gs_cell_id(cell), cell->version, old != NULL && old->readable ? &old->rules : NULL,
                            page != NULL && page->readable ? &page->rules : NULL);
    if (old != NULL) {
        free_page(core, old);
    }
    if (page == NULL) {
        return;
    }
    page->entry.key = gs_cell_id(cell);
    page->version = cell->version;
    if (page->readable && page->rules.schema.rename_count > 0) {
        gs_cells_invalidate_views(core);
    }
    if (page->rules.check.length > 0) {
        /* The check compiled when it was written. If it does not compile now, gs_check_judge rejects writes. */
        (void)gs_check_compile(core, page->rules.check, &page->rules.script, &problem);
    }
    gs_table_insert(&core->rules->types, &page->entry);
}

bool gs_rules_are_current(const struct gs_core *core) {
    size_t count = 0;
    for (struct gs_table_entry *it = gs_table_next(&core->cells.table, NULL); it != NULL;
         it = gs_table_next(&core->cells.table, it)) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        if (cell->listed && gs_slice_is(gs_cell_type(cell), GS_SCHEMA_TYPE)) {
            const struct page *page = (const struct page *)gs_table_find(&core->rules->types, gs_cell_id(cell));
            count++;
            if (page == NULL || page->version != cell->version) {
                return false;
            }
        }
    }
    return count == core->rules->types.count;
}

void gs_rules_count(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event,
                    const struct gs_delta *delta) {
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    if (rules != NULL && rules->counts_gains) {
        gs_gains_note(&core->rules->gains, &rules->schema, cell->entry.key,
                      (struct gs_gain_source){event->event_type, event->actor}, delta);
    }
}

void gs_rules_close(struct gs_core *core) {
    struct gs_rulebook *book = core->rules;
    for (struct gs_table_entry *entry = gs_table_next(&book->types, NULL); entry != NULL;) {
        struct page *page = (struct page *)entry;
        entry = gs_table_next(&book->types, entry);
        free_page(core, page);
    }
    gs_table_close(&book->types);
    free(book->sizes);
    if (book->scripts != NULL) {
        core->config.scripts->close(book->scripts);
    }
    gs_gains_close(&book->gains);
    gs_buffer_close(&book->reader_changes);
}

struct asker {
    const struct gs_core *core;
    struct gs_slice aggregate;
    const struct gs_gains *rehearsed;
};

static int64_t report_gained(void *context, const struct gs_schema_field *rule, const struct gs_path *path) {
    const struct asker *asker = context;
    uint64_t now_ms = asker->core->now_ms;
    int64_t sum = gs_gains_sum(&asker->core->rules->gains, asker->aggregate, path, rule, now_ms);
    int64_t more = asker->rehearsed != NULL ? gs_gains_sum(asker->rehearsed, asker->aggregate, path, rule, now_ms) : 0;
    return __builtin_add_overflow(sum, more, &sum) ? INT64_MAX : sum;
}

void gs_rules_judge(const struct gs_core *core, const struct gs_write_change *change,
                    const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    const struct gs_gains *rehearsed, struct gs_violations *violations) {
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    if (rules == NULL) {
        return;
    }
    GS_LOCAL_MEMORY(local, 256);
    struct gs_buffer name = {.memory = &local.memory};
    gs_buffer_append(&name, change->aggregate_type.bytes, change->aggregate_type.length);
    gs_buffer_byte(&name, '/');
    gs_buffer_append(&name, change->aggregate_id.bytes, change->aggregate_id.length);
    struct asker asker = {.core = core, .aggregate = gs_slice_make(name.bytes, name.length), .rehearsed = rehearsed};
    gs_schema_judge(&rules->schema, aggregate, delta, report_gained, &asker, violations);
    gs_buffer_close(&name);
}

int gs_rules_refuse(const struct gs_violations *violations, struct gs_write_result *result) {
    struct gs_buffer path = {0};
    gs_path_write(&violations->items[0].path, &path);
    gs_buffer_byte(&path, '\0');
    bool of_all = violations->items[0].path.depth == 0; /* a check has rejected the whole aggregate */
    char more[32] = "";
    if (violations->count > 1) {
        snprintf(more, sizeof more, "; and %u more", (unsigned)violations->count - 1);
    }
    gs_violations_copy(violations, result->arena, &result->violations);
    int error = gs_problem_set(&result->problem, GS_ERULE, (const char *)path.bytes, "%s%s%s%s%s", of_all ? "" : "\"",
                               (const char *)path.bytes, of_all ? "" : "\" ", violations->items[0].detail, more);
    gs_buffer_close(&path);
    return error;
}
