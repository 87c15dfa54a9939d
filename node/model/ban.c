#include "node/model/ban.h"

#include "gossip/identity.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>

#include <sodium.h>
#include <string.h>

enum { MEMBERS = 6 };

static bool is_plain(uint8_t c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '.' ||
           c == '-';
}

struct gs_slice gs_ban_id(struct gs_slice subject, char ret_id[GS_BAN_ID_SIZE]) {
    static const char digits[] = "0123456789ABCDEF";
    size_t length = 0;
    size_t i = 0;
    for (; i < subject.length && length + (is_plain(subject.bytes[i]) ? 1 : 3) < GS_BAN_ID_SIZE; i++) {
        uint8_t c = subject.bytes[i];
        ret_id[length++] = is_plain(c) ? (char)c : ':';
        if (!is_plain(c)) {
            ret_id[length++] = digits[c >> 4];
            ret_id[length++] = digits[c & 15];
        }
    }
    if (i < subject.length) {
        gs_hash hash;
        gs_hash_bytes("gs-ban-v1", subject.bytes, subject.length, &hash);
        ret_id[0] = ret_id[1] = ':';
        sodium_bin2hex(ret_id + 2, GS_BAN_ID_SIZE - 2, hash.bytes, sizeof hash.bytes);
        length = 2 + 2 * sizeof hash.bytes;
    }
    ret_id[length] = '\0';
    return gs_slice_make(ret_id, length);
}

static void write_text(const char *name, struct gs_slice text, struct gs_buffer *out) {
    gs_write_str(out, name, strlen(name));
    gs_write_str(out, text.bytes, text.length);
}

void gs_ban_write(const struct gs_ban *ban, struct gs_buffer *out) {
    gs_write_array(out, 1);
    gs_write_map(out, MEMBERS); /* names in their order: the encoding is canonical */
    gs_write_str(out, "at", 2);
    gs_write_uint(out, ban->at_ms);
    gs_write_str(out, "banned", 6);
    gs_write_bool(out, ban->banned);
    write_text("by", ban->by, out);
    write_text("reason", ban->reason, out);
    write_text("subject", ban->subject, out);
    gs_write_str(out, "until", 5);
    if (ban->until_ms == GS_BAN_FOR_EVER) {
        gs_write_nil(out);
    } else {
        gs_write_uint(out, ban->until_ms);
    }
}

static void read_name(struct gs_reader *reader, const char *name) {
    if (!gs_slice_is(gs_read_str(reader, GS_BAN_SUBJECT_MAX), name)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
}

static struct gs_slice read_text(struct gs_reader *reader, const char *name, size_t max) {
    read_name(reader, name);
    return gs_read_str(reader, max);
}

int gs_ban_read(struct gs_slice id, struct gs_slice value, struct gs_ban *ret_ban) {
    struct gs_reader reader;
    struct gs_ban ban = {.until_ms = GS_BAN_FOR_EVER};
    char own_id[GS_BAN_ID_SIZE];
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 1);
    if (gs_read_map(&reader, MEMBERS) != MEMBERS) {
        return GS_EFORMAT;
    }
    read_name(&reader, "at");
    ban.at_ms = gs_read_uint(&reader);
    read_name(&reader, "banned");
    ban.banned = gs_read_bool(&reader);
    ban.by = read_text(&reader, "by", GS_BAN_SUBJECT_MAX);
    ban.reason = read_text(&reader, "reason", GS_BAN_REASON_MAX);
    ban.subject = read_text(&reader, "subject", GS_BAN_SUBJECT_MAX);
    read_name(&reader, "until");
    if (gs_peek_kind(&reader) == GS_KIND_NIL) {
        gs_read_nil(&reader);
    } else {
        ban.until_ms = gs_read_uint(&reader);
    }
    if (gs_reader_finish(&reader) != 0 || gs_slice_compare(gs_ban_id(ban.subject, own_id), id) != 0) {
        return GS_EFORMAT;
    }
    *ret_ban = ban;
    return 0;
}
