#include "node/service/request/timing.h"

#include "node/model/command.h"
#include "node/model/internal_types.h"
#include "node/service/request/request.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

#define DESCRIBE(kind, name) [kind] = {name, name ";dur=", sizeof name ";dur=" - 1},
static const struct {
    const char *name;
    char prefix[16];
    size_t length;
} kinds[] = {GS_TIMING_KINDS(DESCRIBE)};

static void add_name(struct gs_request_subjects *subjects, const char *name) {
    for (size_t i = 0; i < GS_SUBJECT_AGGREGATES_MAX && strcmp(subjects->aggregates[i], name) != 0; i++) {
        if (subjects->aggregates[i][0] == '\0') {
            memcpy(subjects->aggregates[i], name, strlen(name) + 1);
            return;
        }
    }
}

static void add_aggregate(struct gs_request_subjects *subjects, struct gs_slice type, struct gs_slice id) {
    char name[GS_AGGREGATE_NAME_SIZE];
    if (gs_id_valid(type) && gs_id_valid(id) && !gs_name_is_reserved(type)) {
        gs_aggregate_name_format(type, id, name);
        add_name(subjects, name);
    }
}

static void add_aggregates(struct gs_request_subjects *subjects, const struct gs_command *command) {
    const char *last = subjects->aggregates[GS_SUBJECT_AGGREGATES_MAX - 1];
    for (uint32_t i = 0; command->kind == GS_COMMAND_READ && i < command->request.read.count && *last == '\0'; i++) {
        add_aggregate(subjects, command->request.read.keys[i].aggregate_type,
                      command->request.read.keys[i].aggregate_id);
    }
    for (uint32_t i = 0; command->kind == GS_COMMAND_WRITE && i < command->request.write.count && *last == '\0'; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count && *last == '\0'; j++) {
            add_aggregate(subjects, write->changes[j].aggregate_type, write->changes[j].aggregate_id);
        }
    }
}

void gs_request_note_subjects(struct gs_request *request, const struct gs_command *command) {
    const struct gs_awaited *awaited = command->awaited;
    if ((awaited == NULL || awaited->aggregate[0] == '\0') &&
        request->timing.mark_us - request->begun_us < GS_SLOW_REQUEST_US) {
        return;
    }
    if (request->subjects == NULL) {
        request->subjects = gs_arena_copy(&request->arena, &(struct gs_request_subjects){0}, sizeof *request->subjects);
    }
    if (awaited != NULL) {
        memcpy(request->subjects->regions, awaited->regions, sizeof awaited->regions);
        add_name(request->subjects, awaited->aggregate);
    }
    add_aggregates(request->subjects, command);
}

const char *gs_timing_name(int kind) {
    return kinds[kind].name;
}

/* Writes milliseconds with one decimal. Every write has this header, so printf would be too costly. */
static char *put_ms(char *at, uint64_t us) {
    const uint64_t tenths = us / 100;
    size_t length = 1;
    for (uint64_t rest = tenths; rest >= 100; rest /= 10) {
        length++;
    }
    for (uint64_t rest = tenths / 10, i = length; i > 0; rest /= 10) {
        at[--i] = (char)('0' + rest % 10);
    }
    at[length] = '.';
    at[length + 1] = (char)('0' + tenths % 10);
    return at + length + 2;
}

void gs_timing_write_header(const struct gs_request *request, struct gs_buffer *out) {
    static const char name[] = "Server-Timing: ";
    static const char total[] = "total;dur=";
    const struct gs_timing *timing = &request->timing;
    char line[sizeof name + (GS_TIMING_COUNT + 1) * (sizeof kinds[0].prefix + sizeof "18446744073709551.6, ")];
    char *at = (char *)memcpy(line, name, sizeof name) + sizeof name - 1;
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        if (timing->us[kind] >= GS_TIMING_SHOWN_US) {
            memcpy(at, kinds[kind].prefix, sizeof kinds[kind].prefix);
            at = put_ms(at + kinds[kind].length, timing->us[kind]);
            *at++ = ',';
            *at++ = ' ';
        }
    }
    at = put_ms((char *)memcpy(at, total, sizeof total) + sizeof total - 1,
                timing->mark_us - request->begun_us - timing->us[GS_TIMING_IDLE]);
    *at++ = '\r';
    *at++ = '\n';
    gs_buffer_append(out, line, (size_t)(at - line));
}

void gs_timing_write_json(const uint64_t us[GS_TIMING_COUNT], struct gs_buffer *out) {
    gs_json_object(out, "waits");
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        if (us[kind] >= GS_TIMING_SHOWN_US) {
            gs_json_decimal(out, kinds[kind].name, (double)us[kind] / 1000, 1);
        }
    }
    gs_json_end_object(out);
}
