#include "tests/support/script_host.h"

#include <globalstate/json.h>

/* Appends a word and a space to the log. */
static void note(struct script_host *host, struct gs_slice word) {
    gs_buffer_append(&host->log, word.bytes, word.length);
    gs_buffer_byte(&host->log, ' ');
}

static void begin(struct script_host *host, const char *function, const struct gs_script_target *target) {
    gs_buffer_printf(&host->log, "%s ", function);
    note(host, target->type);
    note(host, target->id);
}

/* Ends an entry of the log, with `value` unless that is empty. */
static int end(struct script_host *host, struct gs_slice value) {
    if (value.length > 0) {
        gs_json_write(value, &host->log);
    } else {
        host->log.length--;
    }
    gs_buffer_text(&host->log, "; ");
    return 0;
}

static int on_read(void *context, const struct gs_script_target *target, const struct gs_script_source **ret_state,
                   struct gs_problem *problem) {
    struct script_host *host = context;
    if (gs_slice_is(target->id, "cold")) {
        return gs_problem_set(problem, GS_EBUSY, "id", "not loaded");
    }
    host->steps += host->read_steps;
    *ret_state = gs_slice_is(target->id, "none") ? NULL : &host->state.source;
    return 0;
}

static int on_entries(void *context, const struct gs_script_target *target, struct gs_slice path, struct gs_slice query,
                      struct gs_slice *ret_value, struct gs_problem *problem) {
    (void)problem;
    begin(context, "entries", target);
    note(context, path);
    *ret_value = query;
    return end(context, query);
}

static int on_change(void *context, const struct gs_script_target *target, struct gs_slice ops,
                     struct gs_problem *problem) {
    (void)problem;
    begin(context, "change", target);
    return end(context, ops);
}

/* Only the name "used" is used. */
static int on_find_name(void *context, const struct gs_script_target *target, struct gs_slice name, bool *ret_is_used,
                        struct gs_problem *problem) {
    (void)context, (void)target, (void)problem;
    *ret_is_used = gs_slice_is(name, "used");
    return 0;
}

static int on_change_once(void *context, const struct gs_script_target *target, struct gs_slice ops,
                          struct gs_slice name, bool *ret_was_used, struct gs_problem *problem) {
    begin(context, "once", &(struct gs_script_target){target->type, name});
    (void)on_find_name(context, target, name, ret_was_used, problem);
    return end(context, ops);
}

static int on_create(void *context, struct gs_slice type, struct gs_slice state, const struct gs_slice *prefix,
                     struct gs_slice *ret_id, struct gs_problem *problem) {
    (void)problem;
    begin(context, "create", &(struct gs_script_target){type, prefix != NULL ? *prefix : gs_slice_make("-", 1)});
    *ret_id = gs_slice_make("new", 3);
    return end(context, state);
}

static int on_remove(void *context, const struct gs_script_target *target, struct gs_problem *problem) {
    (void)problem;
    begin(context, "delete", target);
    return end(context, (struct gs_slice){0});
}

static int on_schedule(void *context, const struct gs_script_target *target, struct gs_slice key,
                       struct gs_slice action, struct gs_slice args, int64_t at_ms, struct gs_problem *problem) {
    struct script_host *host = context;
    (void)problem;
    begin(host, "schedule", target);
    note(host, key);
    note(host, action);
    gs_buffer_printf(&host->log, "%lld ", (long long)at_ms);
    return end(host, args);
}

static int on_cancel(void *context, const struct gs_script_target *target, struct gs_slice key,
                     struct gs_problem *problem) {
    (void)problem;
    begin(context, "cancel", target);
    note(context, key);
    return end(context, (struct gs_slice){0});
}

static int on_has_field(void *context, const struct gs_script_target *target, struct gs_slice field, bool *ret_has,
                        struct gs_problem *problem) {
    (void)context, (void)problem;
    *ret_has = gs_slice_is(field, "bag") && !gs_slice_is(target->id, "none");
    return 0;
}

void script_host_open(struct script_host *host, const char *state_json) {
    *host = (struct script_host){
        .call = {.host = &host->callbacks,
                 .arena = &host->arena,
                 .actor = gs_slice_make("bot", 3),
                 .region = gs_slice_make("eu", 2),
                 .now_ms = 1800000000000},
        .callbacks = {host, on_read, on_entries, on_change, on_change_once, on_find_name, on_create, on_remove,
                      on_schedule, on_cancel, NULL, NULL, on_has_field, &host->steps},
    };
    script_state_open(&host->state, state_json);
}

void script_host_close(struct script_host *host) {
    script_state_close(&host->state);
    gs_arena_close(&host->arena);
    gs_buffer_close(&host->log);
}
