#include "node/core/actions/entries.h"

#include "node/base/items.h"
#include "node/core/actions/cost.h"
#include "node/core/actions/times.h"
#include "node/core/origins/merged.h"
#include "node/model/arena_take.h"
#include "node/model/entries_query.h"

#include <globalstate/json.h>

#include <stdlib.h>

enum { PAGE_BYTES_MAX = 256 * 1024, PAGE_BYTES_PER_STEP = 3 };

/* An integer stands for its digits, as in a URL. Returns 0 or GS_EINVAL for any other kind of value. */
static int read_text(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_text) {
    struct gs_reader reader;
    if (gs_value_kind(value) == GS_KIND_INT) {
        struct gs_buffer digits = {0};
        gs_json_write(value, &digits);
        *ret_text = gs_arena_take(arena, &digits);
        return 0;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    *ret_text = gs_read_str(&reader, SIZE_MAX);
    return reader.error == 0 ? 0 : GS_EINVAL;
}

/* Accepts a list, an empty table, or names with commas between them. */
static int read_members(struct gs_slice value, struct gs_arena *arena, struct gs_entries_wanted *wanted,
                        struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const enum gs_kind kind = gs_peek_kind(&reader);
    int error = 0;
    if (kind == GS_KIND_STR) {
        error = gs_entries_split_members(gs_read_str(&reader, SIZE_MAX), ',', arena, wanted);
    } else {
        wanted->member_count = kind == GS_KIND_MAP ? gs_read_map(&reader, 0) : gs_read_array(&reader, GS_ENTRIES_MAX);
        struct gs_slice *members = gs_arena_alloc(arena, ((size_t)wanted->member_count + 1) * sizeof *members);
        error = reader.error != 0 ? GS_ETOOBIG : 0;
        for (uint32_t i = 0; error == 0 && i < wanted->member_count; i++) {
            error = read_text(gs_skip_value(&reader), arena, &members[i]);
        }
        wanted->members = members;
    }
    return error == 0 ? 0
                      : gs_problem_set(problem, GS_EINVAL, "members", "must be a list of %sstrings",
                                       error == GS_ETOOBIG ? "at most 1000 " : "");
}

static int read_query(struct gs_slice map, struct gs_arena *arena, struct gs_entries_wanted *wanted,
                      struct gs_problem *problem) {
    struct gs_entries_argument arguments[GS_ENTRIES_PARAMETERS] = {{0}};
    struct gs_slice members = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice value = gs_skip_value(&reader);
        int known = 0;
        if (gs_slice_is(name, "timeMs") && gs_value_kind(value) == GS_KIND_BOOL) {
            continue;
        }
        while (known < GS_ENTRIES_PARAMETERS && !gs_slice_is(name, gs_entries_parameters[known].name)) {
            known++;
        }
        if (known == GS_ENTRIES_PARAMETERS) {
            return gs_problem_set(problem, GS_EINVAL, "", "the query has the unknown member \"%.*s\"", (int)name.length,
                                  (const char *)name.bytes);
        }
        struct gs_entries_argument *argument = &arguments[known];
        struct gs_reader number;
        gs_reader_init(&number, value.bytes, value.length);
        argument->integer = gs_read_int(&number);
        const int error =
            gs_entries_parameters[known].is_text ? read_text(value, arena, &argument->text) : number.error;
        argument->is_given = true;
        argument->is_valid = error == 0;
        members = known == GS_ENTRIES_MEMBERS ? value : members;
    }
    const int error = gs_entries_query_parse(arguments, arena, wanted, problem);
    return error != 0 || members.length == 0 ? error : read_members(members, arena, wanted, problem);
}

/* An allocator for the page's JSON. A buffer doubles, so this never fails for a page within the limit. */
static void *resize_page(void *context, void *pointer, size_t size) {
    bool *is_too_large = context;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    *is_too_large = *is_too_large || size > (size_t)2 * PAGE_BYTES_MAX;
    return *is_too_large ? NULL : realloc(pointer, size);
}

static int convert_page(struct gs_action_run *run, const struct gs_buffer *json, bool adds_ms,
                        struct gs_slice *ret_page, struct gs_problem *problem) {
    struct gs_buffer page = {0};
    int error = gs_json_parse_rounded((const char *)json->bytes, json->length, GS_VALUE_DEPTH_MAX + 4, &page, problem);
    if (error == 0 && adds_ms) {
        gs_action_add_entry_times(&page);
    }
    if (error == 0) {
        *ret_page = gs_slice_make(gs_arena_copy(run->arena, page.bytes, page.length), page.length);
    }
    run->steps += json->length / PAGE_BYTES_PER_STEP;
    gs_buffer_close(&page);
    return error;
}

/* A query that names no size and continues no page asks for all entries. */
static bool wants_all(struct gs_slice query) {
    static const char *const sizes[] = {"limit", "top", "last", "around", "members", "cursor"};
    bool wants = true;
    for (size_t i = 0; wants && i < sizeof sizes / sizeof *sizes; i++) {
        wants = gs_map_get(query, sizes[i]).length == 0;
    }
    return wants;
}

int gs_action_read_entries(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_schema *schema,
                           struct gs_slice pointer, struct gs_slice query, struct gs_slice *ret_page,
                           struct gs_problem *problem) {
    struct gs_entries_wanted wanted = {0};
    struct gs_path path;
    if (gs_path_parse(pointer, run->arena, &path) != 0) {
        return gs_problem_set(problem, GS_EINVAL, "path", "must be a JSON Pointer, like /board");
    }
    int error = read_query(query, run->arena, &wanted, problem);
    wanted.limit = wants_all(query) ? GS_ENTRIES_MAX : wanted.limit;
    *ret_page = (struct gs_slice){0};
    error = error != 0 || state == NULL ? error : gs_action_charge_search(run, state, schema, path, &wanted, problem);
    if (error != 0 || state == NULL) {
        return error;
    }
    bool is_too_large = false;
    struct gs_memory memory = {.resize = resize_page, .context = &is_too_large};
    struct gs_buffer json = {.memory = &memory};
    error = gs_merges_write_entries(gs_merged_list(run->core), state, schema, &path, &wanted, &json, problem);
    if (is_too_large || json.length > PAGE_BYTES_MAX) {
        error = gs_problem_set(problem, GS_ETOOBIG, "", "the page exceeds %d bytes: name a smaller `limit`",
                               PAGE_BYTES_MAX);
    }
    error =
        error != 0 ? error : convert_page(run, &json, gs_item_is_true(gs_map_get(query, "timeMs")), ret_page, problem);
    gs_buffer_close(&json);
    if (error == 0 && wants_all(query) && gs_map_text(*ret_page, "cursor").length > 0) {
        return gs_problem_set(problem, GS_ETOOBIG, "",
                              "there are more than %d entries: name a `limit`, and pass the page's `cursor` to get the "
                              "others",
                              GS_ENTRIES_MAX);
    }
    return error;
}
