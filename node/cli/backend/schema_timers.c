#include "node/cli/backend/schema_timers.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/model/action.h"

#include <stdio.h>
#include <string.h>

enum { SCAN_MS = 10000, NAMED_MAX = 5 /* for each definition */ };

/* A change that can break timers: of an action's `args`, of a type's homes, or a removal. */
struct risk {
    const struct gs_schema_file *file;
    bool is_removed;
    struct gs_action_definition definition; /* of an action that stays */
    uint64_t broken;
};

struct scan {
    struct gs_schema_folder *report;
    struct gs_schema_messages *broken; /* one of its lists */
    struct gs_arena arena;
    struct risk *risks;
    uint32_t count;
};

static bool has_homes(const struct gs_schema_file *file) {
    return file != NULL && gs_slice_is(gs_map_text(file->definition, "writes"), "home");
}

static void list_risks(const struct gs_deployment *deployment, struct scan *scan) {
    const struct gs_schema_folder *stored = deployment->stored;
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct gs_schema_file *old = &stored->files[i];
        const struct gs_schema_file *next = gs_schema_folder_find(deployment->folder, old);
        struct risk risk = {.file = old, .is_removed = gs_schema_folder_find(deployment->removed, old) != NULL};
        bool is_risk = old->kind == GS_FILE_ACTION
                           ? risk.is_removed
                           : has_homes(old) && (risk.is_removed || (next != NULL && !has_homes(next)));
        if (old->kind == GS_FILE_ACTION && next != NULL && gs_map_get(next->definition, "args").length > 0) {
            is_risk =
                gs_slice_compare(gs_map_get(old->definition, "args"), gs_map_get(next->definition, "args")) != 0 &&
                gs_action_definition_read(next->definition, &scan->arena, &risk.definition, NULL) == 0;
        }
        if (is_risk) {
            scan->risks[scan->count++] = risk;
        }
    }
}

static bool breaks(const struct risk *risk, struct gs_slice timer, struct gs_problem *problem) {
    const bool is_action = risk->file->kind == GS_FILE_ACTION;
    if (!gs_slice_is(gs_map_text(timer, is_action ? "action" : "aggregateType"), risk->file->name)) {
        return false;
    }
    if (!is_action || risk->is_removed) {
        (void)gs_problem_set(problem, GS_EINVAL, NULL, "%s", is_action ? "is removed" : "has no homes");
        return true;
    }
    struct gs_arena arena = {0};
    struct gs_slice args = gs_map_get(timer, "args");
    const int error = gs_declarations_apply(&risk->definition.arguments, GS_TIMER_ARGS, &arena, &args, problem);
    gs_arena_close(&arena);
    return error == GS_EINVAL;
}

static void check_timer(struct scan *scan, struct gs_slice timer) {
    for (struct risk *risk = scan->risks; risk < scan->risks + scan->count; risk++) {
        struct gs_problem problem = {0};
        if (breaks(risk, timer, &problem) && risk->broken++ < NAMED_MAX) {
            const struct gs_slice type = gs_map_text(timer, "aggregateType");
            const struct gs_slice id = gs_map_text(timer, "aggregateId");
            const struct gs_slice key = gs_map_text(timer, "key");
            gs_schema_folder_say(scan->report, scan->broken, "the pending timer %.*s/%.*s/%.*s would fail: %s%s%s%s %s",
                                 (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes,
                                 (int)key.length, (const char *)key.bytes, gs_schema_file_label(risk->file),
                                 risk->file->name, problem.field[0] != '\0' ? ": argument " : "", problem.field,
                                 problem.detail);
        }
    }
}

static bool read_timers(struct gs_schema_client *client, struct scan *scan) {
    const uint64_t end_ms = gs_mono_ms() + SCAN_MS;
    char target[512] = "/timers?limit=1000";
    for (;;) {
        if (!gs_schema_client_send(client, "GET", target, (struct gs_slice){0})) {
            return client->answer.status == 403;
        }
        const struct gs_slice page = gs_contents_of(&client->response);
        const struct gs_slice next = gs_map_text(page, "next");
        for (struct gs_items timer = gs_items_of(gs_map_get(page, "items")); gs_items_next(&timer);) {
            check_timer(scan, timer.value);
        }
        if (next.length == 0) {
            return true;
        }
        if (gs_mono_ms() >= end_ms) {
            gs_schema_folder_say(scan->report, &scan->report->warnings,
                                 "the time limit ended the check of pending timers at %.*s", (int)next.length,
                                 (const char *)next.bytes);
            return true;
        }
        (void)snprintf(target, sizeof target, "/timers?limit=1000&cursor=%.*s", (int)next.length,
                       (const char *)next.bytes);
    }
}

bool gs_schema_timers_check(struct gs_schema_client *client, const struct gs_deployment *deployment,
                            struct gs_schema_folder *report) {
    const bool is_accepted = client->is_forced || deployment->returns_to.length > 0;
    struct scan scan = {.report = report, .broken = is_accepted ? &report->warnings : &report->errors};
    scan.risks = gs_arena_alloc(&scan.arena, ((size_t)deployment->stored->count + 1) * sizeof *scan.risks);
    list_risks(deployment, &scan);
    const bool is_ok = scan.count == 0 || read_timers(client, &scan);
    for (const struct risk *risk = scan.risks; risk < scan.risks + scan.count; risk++) {
        if (risk->broken > NAMED_MAX) {
            gs_schema_folder_say(report, scan.broken, "%llu more timers of %s%s would fail",
                                 (unsigned long long)(risk->broken - NAMED_MAX), gs_schema_file_label(risk->file),
                                 risk->file->name);
        }
    }
    gs_arena_close(&scan.arena);
    return is_ok;
}
