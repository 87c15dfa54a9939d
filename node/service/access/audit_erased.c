#include "node/service/access/audit_erased.h"

#include "node/service/request/json_walk.h"
#include "node/store/audit/erasure.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum { ENTRY_DEPTH_MAX = 2 };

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
        } else if (gs_slice_is(name, "target")) {
            gs_json_slice(out, NULL, target);
        } else {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_json_end_object(out);
}

static int redact_entry(struct gs_erased *erased, struct gs_slice entry, bool omits_hidden, struct gs_buffer *out) {
    struct gs_buffer value = {0};
    char target[GS_AUDIT_TARGET_SIZE];
    int error = gs_json_parse((const char *)entry.bytes, entry.length, ENTRY_DEPTH_MAX, &value, NULL);
    const struct gs_slice map = gs_slice_make(value.bytes, value.length);
    struct gs_audit_entry shown = {0};
    error = error != 0 ? error : gs_time_parse(gs_map_text(map, "time"), &shown.time_ms);
    if (error == 0) {
        const bool is_hidden =
            gs_erased_hides_actor(erased, gs_map_text(map, "subject"), gs_hlc_from_ms(shown.time_ms));
        shown.target = gs_map_text(map, "target");
        (void)gs_audit_entry_blank(erased, &shown, target);
        if (!is_hidden || !omits_hidden) {
            write_entry(entry, is_hidden, shown.target, out);
        }
    }
    gs_buffer_close(&value);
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
    return error;
}
