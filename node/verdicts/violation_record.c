#include "node/verdicts/violation_record.h"

#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/redaction.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

static struct gs_slice violation_type(void) {
    return gs_slice_make(GS_VIOLATION_TYPE, strlen(GS_VIOLATION_TYPE));
}

static void write_name(const struct gs_violating_event *violating, uint32_t change, struct gs_buffer *out) {
    gs_buffer_printf(out, "%013llu-", (unsigned long long)gs_hlc_ms(violating->clock));
    gs_past_event_id_write(&violating->event.origin, violating->event.seq, out);
    gs_buffer_printf(out, "-%u", (unsigned)change);
}

enum gs_violation_state gs_violation_record_read(const struct gs_event *event, struct gs_event_name *ret_violating) {
    if (event->change_count == 0 || !gs_slice_is(event->changes[0].aggregate_type, GS_VIOLATION_TYPE)) {
        return GS_VIOLATION_OPEN;
    }
    struct gs_slice name = event->changes[0].aggregate_id;
    size_t first = 0;
    size_t end = name.length;
    while (first < end && name.bytes[first++] != '-') {
    }
    while (end > first && name.bytes[--end] != '-') {
    }
    struct gs_rollback_event named;
    if (gs_rollback_event_parse(gs_slice_make(name.bytes + first, end - first), &named) != 0) {
        return GS_VIOLATION_OPEN;
    }
    *ret_violating = (struct gs_event_name){.origin = named.origin, .seq = named.seq};
    return gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) ? GS_VIOLATION_COMPENSATED : GS_VIOLATION_STAYS;
}

/* A record whose event cannot be read counts as a flag. */
static int read_outcome(const struct gs_past *past, struct gs_slice name, bool *ret_is_compensation) {
    const struct gs_history_range first = {.first = 1, .last = 1};
    struct gs_event_cursor cursor = {.past = past};
    struct gs_history_entry entry;
    int error = gs_locate_version(past->reader, violation_type(), name, first, &entry);
    error = error != 0 ? error : gs_event_cursor_seek(&cursor, entry.position, entry.event);
    *ret_is_compensation = error == 0 && gs_slice_is(cursor.event->event_type, GS_ROLLBACK_EVENT_TYPE);
    gs_event_cursor_close(&cursor);
    return error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
}

int gs_violation_record_exists(const struct gs_past *past, const struct gs_violating_event *violating, bool *ret_exists,
                               bool *ret_is_compensation) {
    struct gs_buffer name = {0};
    struct gs_rule_finding finding;
    struct gs_reader reader;
    uint64_t version = 0;
    int error = 0;
    gs_reader_init(&reader, violating->findings.bytes, violating->findings.length);
    while (error == 0 && version == 0 && gs_rule_finding_read(&reader, &finding)) {
        name.length = 0;
        write_name(violating, finding.change, &name);
        error = past->reader->methods->version(past->reader, violation_type(), gs_slice_make(name.bytes, name.length),
                                               &version);
    }
    if (error == 0 && version > 0 && ret_is_compensation != NULL) {
        error = read_outcome(past, gs_slice_make(name.bytes, name.length), ret_is_compensation);
    }
    gs_buffer_close(&name);
    *ret_exists = version > 0;
    return error;
}

/* What all violation records on one violation have in common. */
struct ruling {
    const struct gs_past *past;
    const struct gs_violating_event *violating;
    const struct gs_event *event;
    const char *region;
    const char *done;
    const char *reason;
};

static void write_document(const struct ruling *ruling, const struct gs_rule_finding *finding, struct gs_buffer *out) {
    const struct gs_event *event = ruling->event;
    gs_json_object(out, NULL);
    gs_json_array(out, "violation");
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_shown_id_write(ruling->past, &ruling->violating->event.origin, event->seq, out);
    gs_json_close_text(out);
    gs_json_slice(out, "eventType", event->event_type);
    gs_json_slice(out, "aggregateType", event->changes[finding->change].aggregate_type);
    gs_json_slice(out, "aggregateId", event->changes[finding->change].aggregate_id);
    gs_json_text(out, "region", ruling->region);
    gs_json_slice(out, "actor", event->actor);
    gs_json_clock(out, "timestamp", event->clock);
    gs_json_text(out, "done", ruling->done);
    if (ruling->reason != NULL) {
        gs_json_text(out, "reason", ruling->reason);
    }
    gs_json_raw(out, "violations", finding->violations);
    gs_json_end_object(out);
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static bool make_change(const struct ruling *ruling, const struct gs_rule_finding *finding, struct gs_arena *arena,
                        struct gs_write_change *ret_change) {
    struct gs_buffer id = {0};
    struct gs_buffer json = {0};
    struct gs_buffer value = {0};
    struct gs_problem problem;
    write_name(ruling->violating, finding->change, &id);
    write_document(ruling, finding, &json);
    bool parsed = gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, &problem) == 0;
    const void *name = parsed ? gs_arena_copy(arena, id.bytes, id.length) : NULL;
    const void *document = parsed ? gs_arena_copy(arena, value.bytes, value.length) : NULL;
    *ret_change = (struct gs_write_change){.aggregate_type = violation_type(),
                                           .aggregate_id = gs_slice_make(name, id.length),
                                           .kind = GS_WRITE_PUT,
                                           .document = gs_slice_make(document, value.length),
                                           .precondition = {.must_not_exist = true}};
    gs_buffer_close(&id);
    gs_buffer_close(&json);
    gs_buffer_close(&value);
    return name != NULL && document != NULL;
}

/* A schema that cannot be read counts as personal. */
static const char *redact(const struct gs_past *past, const struct gs_event *event, const char *reason,
                          struct gs_arena *arena) {
    bool is_sealed = false;
    bool is_personal = false;
    for (const struct gs_event_change *it = event->changes; !is_personal && it < event->changes + event->change_count;
         it++) {
        if (it->seal != GS_SEAL_NONE) {
            struct gs_cached_rules found = {};
            is_sealed = true;
            is_personal = gs_rules_at_change(past, it, &found) != 0 || (found.exists && found.rules.personal);
            gs_arena_close(&found.arena);
        }
    }
    return is_personal ? GS_PERSONAL_DETAIL : is_sealed ? gs_redact_reason(reason, arena) : reason;
}

struct gs_command *gs_violation_record_command(const struct gs_past *past, const struct gs_violating_event *violating,
                                               const struct gs_event *event, bool compensated, const char *reason,
                                               struct gs_write **ret_write, struct gs_write_change **ret_changes) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    reason = reason != NULL ? redact(past, event, reason, &command->arena) : NULL;
    reason = violating->is_excess ? "too many other events are waiting for their compensation" : reason;
    const struct ruling ruling = {.past = past,
                                  .violating = violating,
                                  .event = event,
                                  .region = gs_past_region(past, &violating->event.origin),
                                  .done = compensated ? "compensated" : "flagged",
                                  .reason = reason};
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, sizeof *changes * 2 * event->change_count);
    struct gs_rule_finding finding;
    struct gs_reader reader;
    uint32_t count = 0;
    bool made = true;
    gs_reader_init(&reader, violating->findings.bytes, violating->findings.length);
    while (made && gs_rule_finding_read(&reader, &finding)) {
        made = finding.change < event->change_count && count < event->change_count &&
               make_change(&ruling, &finding, &command->arena, &changes[count++]);
    }
    if (!made || count == 0) {
        gs_command_free(command);
        return NULL;
    }
    *write = (struct gs_write){
        .event_type = violation_type(), .internal = true, .undivided = true, .change_count = count, .changes = changes};
    command->request.write.writes = write;
    command->request.write.count = 1;
    *ret_write = write;
    *ret_changes = changes;
    return command;
}
