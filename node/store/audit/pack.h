/* A pack stores consecutive audit entries in one byte string. An entry records only how it differs from the entry
 * before it, so a typical write takes about 15 bytes. Sums are not packed, because they change after they are written.
 *
 *   pack   := entry*
 *   entry  := flags, time, [gap], [kind, status, count], text*, [id]     numbers are LEB128; flags select the parts
 *   time   := the difference to the previous entry's time in milliseconds, zigzag-encoded
 *   gap    := how many entry numbers are skipped before this entry
 *   text   := length of the prefix shared with the previous value, length of the rest, the rest
 *   id     := 8 bytes that stand for a request id of 16 lowercase hexadecimal digits
 *
 * The entry before the first one has the number 0, zeros and empty texts. Flag bits, lowest first: target, id,
 * subject, address, action, kind/status/count, gap, code, request id as a text. Texts follow in that order. */
#ifndef GS_NODE_STORE_AUDIT_PACK_H
#define GS_NODE_STORE_AUDIT_PACK_H

#include "node/store/audit/engine.h"

enum { GS_AUDIT_PACK_TEXTS = 6 };

/* One entry of a pack. `entry.request_id` includes the traceparent and the reason, as in gs_audit_row. */
struct gs_audit_packed {
    uint64_t number;
    uint64_t count;
    struct gs_audit_entry entry;
};

/* The last entry written to or read from a pack (a string of delta-encoded audit entries). The next entry is encoded
 * relative to it. Zero it at the start of each pack. */
struct gs_audit_pack_cursor {
    uint64_t number, time_ms, kind, status, count;
    size_t lengths[GS_AUDIT_PACK_TEXTS];
    uint8_t texts[GS_AUDIT_PACK_TEXTS][GS_AUDIT_ID_AND_REASON_MAX];
    uint8_t id[16];
};

/* Appends an entry whose number is greater than the cursor's, and whose texts are within the limits of audit.h. */
void gs_audit_pack_write(struct gs_audit_pack_cursor *cursor, const struct gs_audit_packed *packed,
                         struct gs_buffer *out);
/* Decodes the next audit entry, and advances `bytes` past it. The entry's strings point into the cursor, and are valid
 * until the next call. Returns GS_ECORRUPT for malformed input. */
int gs_audit_pack_read(struct gs_audit_pack_cursor *cursor, struct gs_slice *bytes, struct gs_audit_packed *ret_packed);

#endif
