/* What is held, for people. */
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static const char *reason_of(int reason) {
    switch (reason) {
    case GS_ESKEW:
        return "clock";
    case GS_EOVERCLAIM:
        return "claims";
    case GS_EENDED:
        return "closed";
    case GS_ECLOSING:
        return "closing";
    case GS_EFORMAT:
    case GS_ETOOBIG:
    case GS_EVERSION:
        return "form";
    default:
        return "rights";
    }
}

static void write_record(struct gs_slice bytes, struct gs_buffer *out) {
    size_t size = sodium_base64_ENCODED_LEN(bytes.length, sodium_base64_VARIANT_ORIGINAL);
    char *text = malloc(size);
    if (text == NULL) {
        out->failed = GS_ENOMEM;
        return;
    }
    sodium_bin2base64(text, size, bytes.bytes, bytes.length, sodium_base64_VARIANT_ORIGINAL);
    gs_json_text(out, "record", text);
    free(text);
}

static void write_origin(const struct gs_core *core, const gs_origin *origin, struct gs_buffer *out) {
    gs_json_open_text(out, "region");
    gs_registry_write_name(core, origin, out);
    gs_json_close_text(out);
    gs_json_hex(out, "origin", origin->bytes, GS_ORIGIN_SIZE);
}

static void write_held(const struct gs_core *core, const struct gs_held *held, bool with_record,
                       struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "id", held->id);
    gs_json_text(out, "reason", reason_of(held->reason));
    gs_json_text(out, "detail", gs_error_message(held->reason));
    gs_json_bool(out, "releasable", gs_held_releasable(held->reason));
    write_origin(core, &held->origin, out);
    gs_json_uint(out, "firstSeq", held->first_seq);
    gs_json_uint(out, "lastSeq", held->last_seq);
    gs_json_uint(out, "bytes", held->length);
    gs_json_time(out, "heldAt", held->held_ms);
    if (held->reason == GS_ESKEW) {
        uint64_t ms = gs_hlc_ms(held->clock_last);
        gs_json_time(out, "dueAt", ms > core->config.max_skew_ms ? ms - core->config.max_skew_ms : 0);
    }
    if (with_record) {
        write_record(gs_slice_make(held->record, held->length), out);
    }
    gs_json_end_object(out);
}

/* The two sides of a fork: their ends and hashes. */
static void write_sides(const struct gs_origin_state *origin, struct gs_buffer *out) {
    struct gs_message message = {0};
    if (gs_message_decode(origin->proof.bytes, origin->proof.length, &message) != 0) {
        return;
    }
    gs_json_array(out, "branches");
    for (uint32_t i = 0; i < message.record_count; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        if (gs_record_parse(message.records[i], &record) == 0 &&
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) == 0) {
            gs_json_object(out, NULL);
            gs_json_uint(out, "firstSeq", head.first_seq);
            gs_json_uint(out, "lastSeq", gs_batch_last_seq(&head));
            gs_json_hex(out, "hash", head.hash.bytes, GS_HASH_SIZE);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_message_close(&message);
}

static void write_fork(const struct gs_core *core, const struct gs_origin_state *origin, bool with_record,
                       struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_hex(out, "id", origin->origin.bytes, GS_ORIGIN_SIZE);
    gs_json_text(out, "reason", "fork");
    gs_json_text(out, "detail", gs_error_message(GS_EFORK));
    gs_json_bool(out, "releasable", false);
    write_origin(core, &origin->origin, out);
    gs_json_uint(out, "appliedSeq", gs_vector_seq(&core->log.stored, &origin->origin));
    gs_json_uint(out, "bytes", origin->proof.length);
    write_sides(origin, out);
    if (with_record) {
        write_record(gs_slice_make(origin->proof.bytes, origin->proof.length), out);
    }
    gs_json_end_object(out);
}

static int answer_one(const struct gs_core *core, struct gs_command *command) {
    for (const struct gs_held *held = core->quarantine.oldest; held != NULL; held = held->next) {
        if (gs_slice_compare(command->request.quarantine.id, gs_slice_make(held->id, strlen(held->id))) == 0) {
            command->result.quarantine.reason = held->reason;
            command->result.quarantine.releasable = gs_held_releasable(held->reason);
            write_held(core, held, true, &command->json);
            return command->json.failed;
        }
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        char id[2 * GS_ORIGIN_SIZE + 1];
        sodium_bin2hex(id, sizeof id, origin->origin.bytes, GS_ORIGIN_SIZE);
        if (origin->forked && gs_slice_compare(command->request.quarantine.id, gs_slice_make(id, sizeof id - 1)) == 0) {
            command->result.quarantine.reason = GS_EFORK;
            write_fork(core, origin, true, &command->json);
            return command->json.failed;
        }
    }
    return GS_ENOTFOUND;
}

static int answer_all(const struct gs_core *core, struct gs_command *command) {
    struct gs_buffer *out = &command->json;
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (const struct gs_held *held = core->quarantine.oldest; held != NULL; held = held->next) {
        write_held(core, held, false, out);
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (core->origins.list[i]->forked) {
            write_fork(core, core->origins.list[i], false, out);
        }
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
    return out->failed;
}

int gs_quarantine_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_QUARANTINE);
    command->error = command->request.quarantine.id.length > 0 ? answer_one(core, command) : answer_all(core, command);
    return gs_update_answer(update, command);
}
