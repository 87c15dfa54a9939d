/* GET /quarantine and GET /quarantine/{id}. */
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdlib.h>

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
    sodium_bin2base64(text, size, bytes.bytes, bytes.length, sodium_base64_VARIANT_ORIGINAL);
    gs_json_text(out, "record", text);
    free(text);
}

static void write_branches(const struct gs_quarantine_branch *branches, uint32_t count, struct gs_buffer *out) {
    gs_json_array(out, "branches");
    for (uint32_t i = 0; i < count; i++) {
        gs_json_object(out, NULL);
        gs_json_uint(out, "firstSeq", branches[i].first_seq);
        gs_json_uint(out, "lastSeq", branches[i].last_seq);
        gs_json_hex(out, "hash", branches[i].hash.bytes, GS_HASH_SIZE);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_item(const struct gs_quarantine_item *item, bool with_record, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "id", item->id);
    gs_json_text(out, "reason", item->is_proof ? "fork" : reason_of(item->reason));
    gs_json_text(out, "detail", gs_error_message(item->reason));
    gs_json_bool(out, "releasable", item->is_releasable);
    gs_json_text(out, "region", item->region.text);
    gs_json_hex(out, "origin", item->origin.bytes, GS_ORIGIN_SIZE);
    if (item->is_proof) {
        gs_json_uint(out, "appliedSeq", item->proof.applied_seq);
        gs_json_uint(out, "bytes", item->size);
        if (item->proof.branches != NULL) {
            write_branches(item->proof.branches, item->proof.branch_count, out);
        }
    } else {
        gs_json_uint(out, "firstSeq", item->batch.first_seq);
        gs_json_uint(out, "lastSeq", item->batch.last_seq);
        gs_json_uint(out, "bytes", item->size);
        gs_json_time(out, "heldAt", item->batch.held_ms);
        if (item->reason == GS_ESKEW) {
            gs_json_time(out, "dueAt", item->batch.due_ms);
        }
    }
    if (with_record) {
        write_record(item->record, out);
    }
    gs_json_end_object(out);
}

void gs_render_quarantine(const struct gs_quarantine_request *request, const struct gs_quarantine_result *result,
                          struct gs_buffer *out) {
    if (request->id.length > 0) {
        write_item(&result->items[0], result->items[0].record.length > 0, out);
        return;
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < result->count; i++) {
        write_item(&result->items[i], false, out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}
