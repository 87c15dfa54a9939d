#include "node/store/audit/pack.h"

#include "node/store/index/version_list.h"

#include <string.h>

enum { TARGET, SUBJECT, ADDRESS, ACTION, CODE, REQUEST_ID };
enum { HAS_ID = 1 << 1, HAS_OUTCOME = 1 << 5, HAS_GAP = 1 << 6, FLAGS_END = 1 << 9, ID_BYTES = 8 };

static const unsigned text_flags[GS_AUDIT_PACK_TEXTS] = {[TARGET] = 1 << 0, [SUBJECT] = 1 << 2, [ADDRESS] = 1 << 3,
                                                         [ACTION] = 1 << 4, [CODE] = 1 << 7,    [REQUEST_ID] = 1 << 8};
static const char digits[] = "0123456789abcdef";

/* Returns false if the text is not 16 lowercase hexadecimal digits. The digits are random, so this does not branch. */
static bool parse_id(struct gs_slice text, uint8_t ret_bytes[ID_BYTES]) {
    unsigned wrong = 0;
    if (text.length != (size_t)2 * ID_BYTES) {
        return false;
    }
    for (size_t i = 0; i < text.length; i++) {
        unsigned value = ((text.bytes[i] & 15U) + 9U * (text.bytes[i] >> 6)) & 15U;
        wrong |= text.bytes[i] ^ (uint8_t)digits[value];
        ret_bytes[i / 2] = (uint8_t)(i % 2 == 0 ? value << 4 : ret_bytes[i / 2] | value);
    }
    return wrong == 0;
}

static bool differs(const struct gs_audit_pack_cursor *cursor, int which, struct gs_slice text) {
    return text.length != cursor->lengths[which] ||
           (text.length > 0 && memcmp(text.bytes, cursor->texts[which], text.length) != 0);
}

static void write_text(struct gs_audit_pack_cursor *cursor, int which, struct gs_slice text, struct gs_buffer *out) {
    size_t shared = 0;
    while (shared < text.length && shared < cursor->lengths[which] &&
           text.bytes[shared] == cursor->texts[which][shared]) {
        shared++;
    }
    gs_version_number_write(shared, out);
    gs_version_number_write(text.length - shared, out);
    if (text.length > shared) {
        gs_buffer_append(out, text.bytes + shared, text.length - shared);
        memcpy(cursor->texts[which] + shared, text.bytes + shared, text.length - shared);
    }
    cursor->lengths[which] = text.length;
}

void gs_audit_pack_write(struct gs_audit_pack_cursor *cursor, const struct gs_audit_packed *packed,
                         struct gs_buffer *out) {
    const struct gs_audit_entry *entry = &packed->entry;
    const struct gs_slice texts[GS_AUDIT_PACK_TEXTS] = {entry->target, entry->subject, entry->address,
                                                        entry->action, entry->code,    entry->request_id};
    uint8_t id[ID_BYTES];
    const bool has_id = parse_id(entry->request_id, id);
    const uint64_t later_ms = entry->time_ms - cursor->time_ms; /* modulo 2^64 */
    const bool same_outcome = cursor->kind == (uint64_t)entry->kind && cursor->status == (uint32_t)entry->status &&
                              cursor->count == packed->count;
    unsigned flags = has_id ? HAS_ID : 0;
    flags |= same_outcome ? 0 : HAS_OUTCOME;
    flags |= packed->number == cursor->number + 1 ? 0 : HAS_GAP;
    for (int i = 0; i < (has_id ? REQUEST_ID : GS_AUDIT_PACK_TEXTS); i++) {
        flags |= differs(cursor, i, texts[i]) ? text_flags[i] : 0;
    }
    gs_version_number_write(flags, out);
    gs_version_number_write(later_ms << 1 ^ (0 - (later_ms >> 63)), out);
    if ((flags & HAS_GAP) != 0) {
        gs_version_number_write(packed->number - cursor->number - 1, out);
    }
    cursor->number = packed->number;
    cursor->time_ms = entry->time_ms;
    if (!same_outcome) {
        cursor->kind = (uint64_t)entry->kind;
        cursor->status = (uint32_t)entry->status;
        cursor->count = packed->count;
        gs_version_number_write(cursor->kind, out);
        gs_version_number_write(cursor->status, out);
        gs_version_number_write(cursor->count, out);
    }
    for (int i = 0; i < GS_AUDIT_PACK_TEXTS; i++) {
        if ((flags & text_flags[i]) != 0) {
            write_text(cursor, i, texts[i], out);
        }
    }
    if (has_id) {
        gs_buffer_append(out, id, sizeof id);
    }
}

static int read_text(struct gs_audit_pack_cursor *cursor, int which, struct gs_slice *bytes) {
    uint64_t shared = 0;
    uint64_t rest = 0;
    if (gs_version_number_read(bytes, &shared) != 0 || gs_version_number_read(bytes, &rest) != 0 ||
        shared > cursor->lengths[which] || rest > bytes->length || rest > sizeof cursor->texts[which] - shared) {
        return GS_ECORRUPT;
    }
    memcpy(cursor->texts[which] + shared, bytes->bytes, rest);
    cursor->lengths[which] = shared + rest;
    *bytes = gs_slice_make(bytes->bytes + rest, bytes->length - rest);
    return 0;
}

static int read_id(struct gs_audit_pack_cursor *cursor, struct gs_slice *bytes) {
    if (bytes->length < ID_BYTES) {
        return GS_ECORRUPT;
    }
    for (size_t i = 0; i < ID_BYTES; i++) {
        cursor->id[2 * i] = (uint8_t)digits[bytes->bytes[i] >> 4];
        cursor->id[2 * i + 1] = (uint8_t)digits[bytes->bytes[i] & 15];
    }
    *bytes = gs_slice_make(bytes->bytes + ID_BYTES, bytes->length - ID_BYTES);
    return 0;
}

static int read_numbers(struct gs_audit_pack_cursor *cursor, uint64_t flags, struct gs_slice *bytes) {
    uint64_t zigzag = 0;
    uint64_t gap = 0;
    int error = gs_version_number_read(bytes, &zigzag);
    if (error == 0 && (flags & HAS_GAP) != 0) {
        error = gs_version_number_read(bytes, &gap);
    }
    if (error == 0 && (flags & HAS_OUTCOME) != 0) {
        error = gs_version_number_read(bytes, &cursor->kind);
        error = error == 0 ? gs_version_number_read(bytes, &cursor->status) : error;
        error = error == 0 ? gs_version_number_read(bytes, &cursor->count) : error;
    }
    if (error != 0 || cursor->kind >= GS_AUDIT_KINDS || gap >= INT64_MAX - cursor->number) {
        return GS_ECORRUPT;
    }
    cursor->time_ms += zigzag >> 1 ^ (0 - (zigzag & 1));
    cursor->number += gap + 1;
    return 0;
}

static struct gs_slice text_of(const struct gs_audit_pack_cursor *cursor, int which) {
    return gs_slice_make(cursor->texts[which], cursor->lengths[which]);
}

int gs_audit_pack_read(struct gs_audit_pack_cursor *cursor, struct gs_slice *bytes,
                       struct gs_audit_packed *ret_packed) {
    uint64_t flags = 0;
    int error = gs_version_number_read(bytes, &flags);
    error = error == 0 && flags < FLAGS_END ? read_numbers(cursor, flags, bytes) : GS_ECORRUPT;
    for (int i = 0; error == 0 && i < GS_AUDIT_PACK_TEXTS; i++) {
        error = (flags & text_flags[i]) != 0 ? read_text(cursor, i, bytes) : 0;
    }
    error = error == 0 && (flags & HAS_ID) != 0 ? read_id(cursor, bytes) : error;
    if (error != 0) {
        return error;
    }
    *ret_packed = (struct gs_audit_packed){.number = cursor->number,
                                           .count = cursor->count,
                                           .entry = {.kind = (enum gs_audit_kind)cursor->kind,
                                                     .time_ms = cursor->time_ms,
                                                     .subject = text_of(cursor, SUBJECT),
                                                     .address = text_of(cursor, ADDRESS),
                                                     .action = text_of(cursor, ACTION),
                                                     .target = text_of(cursor, TARGET),
                                                     .status = (int)(uint32_t)cursor->status,
                                                     .code = text_of(cursor, CODE),
                                                     .request_id = (flags & HAS_ID) != 0
                                                                       ? gs_slice_make(cursor->id, sizeof cursor->id)
                                                                       : text_of(cursor, REQUEST_ID)}};
    return 0;
}
