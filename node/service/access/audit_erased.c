#include "node/service/access/audit_erased.h"

#include "node/service/request/json_walk.h"
#include "node/service/request/target.h"
#include "node/store/erased.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { ENTRY_DEPTH_MAX = 2 };

/* Appends the replacement to `out` if `target` names an erased subject. 0 or GS_ENOMEM. */
static int redact_target(struct gs_erased *erased, struct gs_slice target, struct gs_buffer *out) {
    static const char prefix[] = "/subjects/";
    if (target.length < sizeof prefix || memcmp(target.bytes, prefix, sizeof prefix - 1) != 0) {
        return 0;
    }
    char path[GS_AUDIT_TEXT_MAX + 1];
    struct gs_arena arena = {0};
    struct gs_target parsed = {0};
    struct gs_fault fault = {0};
    (void)snprintf(path, sizeof path, "%.*s", (int)target.length, (const char *)target.bytes);
    const int error = gs_target_parse(path, NULL, &arena, &parsed, &fault);
    if (error == 0 && gs_erased_cutoff(erased, gs_actor_id_from_name(parsed.segments[1])) != 0) {
        const char *name = path + sizeof prefix - 1;
        gs_buffer_printf(out, "%s%s%s", prefix, GS_ERASED_ACTOR, name + strcspn(name, "/"));
    }
    gs_arena_close(&arena);
    return error == GS_ENOMEM ? error : out->failed;
}

/* An empty `target` leaves the entry's target unchanged. */
static void write_entry(struct gs_slice entry, bool is_hidden, struct gs_slice target, struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(entry);
    gs_json_object(out, NULL);
    while (gs_json_walk_next(&walk)) {
        const struct gs_slice name = gs_json_string(walk.name);
        gs_json_key(out, name);
        if (is_hidden && gs_slice_is(name, "subject")) {
            gs_json_text(out, NULL, GS_ERASED_ACTOR);
        } else if (is_hidden && gs_slice_is(name, "address")) {
            gs_json_text(out, NULL, "");
        } else if (target.length > 0 && gs_slice_is(name, "target")) {
            gs_json_slice(out, NULL, target);
        } else {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_json_end_object(out);
}

static int redact_entry(struct gs_erased *erased, struct gs_slice entry, bool omits_hidden, struct gs_buffer *out) {
    struct gs_buffer value = {0};
    struct gs_buffer target = {0};
    uint64_t time_ms = 0;
    int error = gs_json_parse((const char *)entry.bytes, entry.length, ENTRY_DEPTH_MAX, &value, NULL);
    const struct gs_slice map = gs_slice_make(value.bytes, value.length);
    error = error != 0 ? error : gs_time_parse(gs_map_text(map, "time"), &time_ms);
    error = error != 0 ? error : redact_target(erased, gs_map_text(map, "target"), &target);
    if (error == 0) {
        const bool is_hidden = gs_erased_hides_actor(erased, gs_map_text(map, "subject"), gs_hlc_from_ms(time_ms));
        if (!is_hidden || !omits_hidden) {
            write_entry(entry, is_hidden, gs_slice_make(target.bytes, target.length), out);
        }
    }
    gs_buffer_close(&value);
    gs_buffer_close(&target);
    return error;
}

int gs_audit_query_redacted(const struct gs_service *service, const struct gs_audit_query *query, struct gs_buffer *out,
                            uint64_t *ret_next) {
    struct gs_erased *erased = gs_gateway_erased(service->gateway);
    if (gs_erased_generation(erased) == 0) {
        return gs_audit_query(service->audit, query, out, ret_next);
    }
    const bool by_subject = query->subject.length > 0;
    const uint64_t cutoff_ms =
        by_subject ? gs_hlc_ms(gs_erased_cutoff(erased, gs_actor_id_from_name(query->subject))) : 0;
    struct gs_audit_query narrowed = *query; /* so that omitted entries do not fill the pages */
    struct gs_buffer entries = {0};
    narrowed.since_ms = cutoff_ms > query->since_ms ? cutoff_ms : query->since_ms;
    int error = gs_audit_query(service->audit, &narrowed, &entries, ret_next);
    struct gs_json_walk walk = gs_json_walk_into(gs_slice_make(entries.bytes, error == 0 ? entries.length : 0));
    gs_json_array(out, NULL);
    while (error == 0 && gs_json_walk_next(&walk)) {
        error = redact_entry(erased, gs_json_walk_value(&walk), by_subject, out);
    }
    gs_json_end_array(out);
    gs_buffer_close(&entries);
    return error != 0 ? error : out->failed;
}
