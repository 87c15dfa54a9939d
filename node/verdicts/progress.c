#include "node/verdicts/progress.h"

#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

enum { PROGRESS_VERSION = 1 };

static void write_cursor(const struct gs_sweep_cursor *cursor, struct gs_buffer *out) {
    gs_write_array(out, 4);
    gs_write_bin(out, cursor->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, cursor->seq);
    gs_write_uint(out, cursor->floor);
    gs_write_array(out, 2 * cursor->seen.count);
    for (uint32_t i = 0; i < cursor->seen.count; i++) {
        gs_write_bin(out, cursor->seen.heads[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(out, cursor->seen.heads[i].seq);
    }
}

static void write_violation(const struct gs_violating_event *violating, struct gs_buffer *out) {
    gs_write_array(out, violating->is_excess ? 7 : 6);
    gs_write_bin(out, violating->event.origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, violating->event.seq);
    gs_write_uint(out, violating->found_ms);
    gs_write_bool(out, violating->compensates);
    gs_write_uint(out, violating->state);
    gs_write_bin(out, violating->findings.bytes, violating->findings.length);
    if (violating->is_excess) {
        gs_write_bool(out, true);
    }
}

void gs_validator_progress_write(const struct gs_sweep *sweep, const struct gs_violation_set *violation_set,
                                 struct gs_buffer *out) {
    gs_write_array(out, 5);
    gs_write_uint(out, PROGRESS_VERSION);
    gs_write_uint(out, sweep->clock);
    gs_write_uint(out, sweep->began);
    gs_write_array(out, sweep->count);
    for (uint32_t i = 0; i < sweep->count; i++) {
        write_cursor(&sweep->cursors[i], out);
    }
    gs_write_array(out, violation_set->count);
    for (uint32_t i = 0; i < violation_set->count; i++) {
        write_violation(violation_set->items[i], out);
    }
}

static int read_cursor(struct gs_reader *reader, struct gs_sweep *sweep) {
    gs_origin origin;
    gs_read_array_exact(reader, 4);
    gs_read_bin_exact(reader, origin.bytes, GS_ORIGIN_SIZE);
    struct gs_sweep_cursor *cursor = gs_sweep_obtain(sweep, &origin);
    cursor->seq = gs_read_uint(reader);
    cursor->floor = gs_read_uint(reader);
    int error = 0;
    for (uint32_t left = gs_read_array(reader, 2 * GS_VECTOR_MAX); left >= 2 && error == 0; left -= 2) {
        struct gs_head seen = {0};
        gs_read_bin_exact(reader, seen.origin.bytes, GS_ORIGIN_SIZE);
        seen.seq = gs_read_uint(reader);
        error = gs_vector_set(&cursor->seen, &seen);
    }
    return error;
}

/* Progress that was saved before a split also has findings about foreign aggregates. */
static int copy_own_findings(const struct gs_event_cursor *cursor, struct gs_slice findings, struct gs_buffer *out) {
    struct gs_rule_finding finding;
    struct gs_reader reader;
    gs_reader_init(&reader, findings.bytes, findings.length);
    for (const uint8_t *start = reader.at; gs_rule_finding_read(&reader, &finding); start = reader.at) {
        if (finding.change >= cursor->event->change_count) {
            return GS_EFORMAT;
        }
        if (gs_event_cursor_owns(cursor, &cursor->event->changes[finding.change])) {
            gs_buffer_append(out, start, (size_t)(reader.at - start));
        }
    }
    return reader.error != 0 ? GS_EFORMAT : 0;
}

/* A violation is left out if its event is no longer stored, or if only other shards have to record it. */
static int read_violation(struct gs_reader *reader, struct gs_event_cursor *cursor,
                          struct gs_violation_set *violation_set) {
    struct gs_violating_event violating = {0};
    const uint32_t members = gs_read_array(reader, 7);
    gs_read_bin_exact(reader, violating.event.origin.bytes, GS_ORIGIN_SIZE);
    violating.event.seq = gs_read_uint(reader);
    violating.found_ms = gs_read_uint(reader);
    violating.compensates = gs_read_bool(reader);
    violating.state = (enum gs_violation_state)gs_read_u32(reader, GS_VIOLATION_STAYS);
    struct gs_slice findings = gs_read_bin(reader, SIZE_MAX);
    violating.is_excess = members == 7 && gs_read_bool(reader);
    if (reader->error != 0 || members < 6 ||
        gs_violation_set_find(violation_set, &violating.event.origin, violating.event.seq) != NULL) {
        return GS_EFORMAT;
    }
    int error = gs_event_cursor_find(cursor, &violating.event.origin, violating.event.seq);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    violating.clock = cursor->event->clock;
    violating.position = cursor->record->position;
    error = copy_own_findings(cursor, findings, &violating.findings);
    bool is_flagged = false; /* After stale progress, the sweep skips a record that retention has reached. */
    if (error == 0 && !violating.compensates && violating.findings.length > 0) {
        error = gs_violation_record_exists(cursor->past, &violating, &is_flagged, NULL);
    }
    if (error == 0 && !is_flagged && (findings.length == 0 || violating.findings.length > 0)) {
        gs_violation_set_add(violation_set, &violating, cursor->event);
    }
    gs_buffer_close(&violating.findings);
    return error;
}

int gs_validator_progress_read(struct gs_slice bytes, const struct gs_past *past, struct gs_sweep *sweep,
                               struct gs_violation_set *violation_set) {
    struct gs_event_cursor cursor = {.past = past};
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    gs_read_array_exact(&reader, 5);
    int error = gs_read_uint(&reader) == PROGRESS_VERSION ? 0 : GS_EFORMAT;
    sweep->clock = gs_read_uint(&reader);
    sweep->began = gs_read_uint(&reader);
    for (uint32_t left = gs_read_array(&reader, GS_VECTOR_MAX); left > 0 && error == 0; left--) {
        error = read_cursor(&reader, sweep);
    }
    for (uint32_t left = gs_read_array(&reader, 2 * GS_VIOLATION_SET_MAX); left > 0 && error == 0; left--) {
        error = read_violation(&reader, &cursor, violation_set);
    }
    gs_event_cursor_close(&cursor);
    return error == 0 && gs_reader_finish(&reader) != 0 ? GS_EFORMAT : error;
}
