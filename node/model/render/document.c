#include "node/model/render/document.h"

#include "gossip/identity.h"
#include "node/base/local_memory.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/json_document.h>
#include <globalstate/rights.h>

#include <sodium.h>
#include <string.h>

void gs_document_etag(struct gs_slice key, const struct gs_context *context, char ret_etag[GS_ETAG_SIZE]) {
    /* The causal context names the state exactly: equal contexts, equal states (G2). */
    crypto_generichash_state hash;
    uint8_t digest[16];
    crypto_generichash_init(&hash, NULL, 0, sizeof digest);
    crypto_generichash_update(&hash, key.bytes, key.length);
    for (uint32_t i = 0; i < context->count; i++) {
        const struct gs_context_entry *entry = &context->entries[i];
        const struct gs_interval *intervals = gs_context_intervals(entry);
        crypto_generichash_update(&hash, entry->origin.bytes, GS_ORIGIN_SIZE);
        for (uint32_t j = 0; j < entry->count; j++) {
            uint64_t bounds[4] = {intervals[j].first.seq, intervals[j].first.index, intervals[j].last.seq,
                                  intervals[j].last.index};
            crypto_generichash_update(&hash, (const uint8_t *)bounds, sizeof bounds);
        }
    }
    crypto_generichash_final(&hash, digest, sizeof digest);
    ret_etag[0] = '"';
    for (size_t i = 0; i < sizeof digest; i++) {
        ret_etag[1 + 2 * i] = "0123456789abcdef"[digest[i] >> 4];
        ret_etag[2 + 2 * i] = "0123456789abcdef"[digest[i] & 15];
    }
    memcpy(ret_etag + 1 + 2 * sizeof digest, "\"", 2);
}

/* Little end first, seven bits a byte. */
static void write_seq(uint64_t seq, struct gs_buffer *out) {
    for (; seq >= 0x80; seq >>= 7) {
        gs_buffer_byte(out, (uint8_t)(0x80 | (seq & 0x7f)));
    }
    gs_buffer_byte(out, (uint8_t)seq);
}

uint64_t gs_document_aliases(const struct gs_schema *schema, const struct gs_aggregate *aggregate) {
    uint64_t sum = 0; /* independent of the order of the names, as the document is */
    for (uint32_t i = 0; schema != NULL && i < schema->rename_count; i++) {
        const struct gs_rename *rename = &schema->renames[i];
        for (uint32_t j = 0; j < rename->count; j++) {
            struct gs_slice name = rename->names[j];
            struct gs_slice stored = gs_rename_resolve(rename, aggregate, name);
            uint8_t hash[16];
            if (gs_slice_compare(name, stored) == 0 || !gs_aggregate_has_name(aggregate, stored)) {
                continue;
            }
            gs_hash16("gs-alias-v1", name.bytes, name.length, stored.bytes, stored.length, hash);
            for (size_t at = 0; at < sizeof sum; at++) {
                sum += (uint64_t)hash[at] << 8 * at;
            }
        }
    }
    return sum;
}

/* Origins are sorted, so this one begins with the greatest bytes. */
static void write_aliases(uint64_t aliases, struct gs_buffer *out) {
    for (size_t at = GS_ORIGIN_SIZE; at-- > 0;) {
        gs_buffer_byte(out, at < sizeof aliases ? (uint8_t)(aliases >> 8 * at) : UINT8_MAX);
    }
    write_seq(0, out);
}

/* RFC 4648, section 5, without padding. libsodium's encoder runs in constant time and takes ten times as long. */
static void write_base64url(struct gs_slice bytes, struct gs_buffer *out) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    uint8_t *to = gs_buffer_reserve(out, (bytes.length * 8 + 5) / 6);
    uint32_t bits = 0;
    uint32_t count = 0;
    for (size_t i = 0; to != NULL && i < bytes.length; i++) {
        bits = (bits & 0xFF) << 8 | bytes.bytes[i];
        for (count += 8; count >= 6; count -= 6) {
            *to++ = (uint8_t)digits[bits >> (count - 6) & 63];
        }
    }
    if (count > 0) {
        *to = (uint8_t)digits[bits << (6 - count) & 63];
    }
}

void gs_document_tag(const char *etag, const struct gs_context *context, uint64_t aliases, struct gs_buffer *out) {
    enum { FORMAT = 1 };
    bool has_context = context != NULL && context->count <= GS_TAG_ORIGINS_MAX;
    gs_buffer_append(out, etag, GS_ETAG_SIZE - 2);
    if (has_context || aliases != 0) {
        struct gs_buffer bytes = {.memory = out->memory};
        gs_buffer_byte(&bytes, FORMAT);
        for (uint32_t i = 0; has_context && i < context->count; i++) {
            const gs_origin *origin = &context->entries[i].origin;
            gs_buffer_append(&bytes, origin->bytes, GS_ORIGIN_SIZE);
            write_seq(gs_context_seq(context, origin), &bytes);
        }
        if (aliases != 0) {
            write_aliases(aliases, &bytes);
        }
        gs_buffer_byte(out, '.');
        write_base64url(gs_slice_make(bytes.bytes, bytes.length), out);
        gs_buffer_close(&bytes);
    }
    gs_buffer_byte(out, '"');
}

struct conflict_writer {
    const struct gs_document *document;
    struct gs_namer namer;
    struct gs_buffer *out;
};

static void write_conflict_value(const struct conflict_writer *writer, const struct gs_conflict_value *value) {
    struct gs_buffer *out = writer->out;
    gs_json_object(out, NULL);
    gs_json_value(out, "value", value->value);
    if (value->value.length == 0) {
        gs_json_text(out, "type", gs_type_name((int)value->type));
    }
    gs_json_open_text(out, "region");
    writer->namer.write(writer->namer.context, &value->dot.origin, out);
    gs_json_close_text(out);
    gs_json_uint(out, "seq", value->dot.at.seq);
    if (value->clock != 0) {
        gs_json_clock(out, "timestamp", value->clock);
    }
    gs_json_end_object(out);
}

static int write_conflict(void *context, const struct gs_conflict *conflict) {
    struct conflict_writer *writer = context;
    struct gs_buffer *out = writer->out;
    struct gs_buffer path = {0};
    gs_path_write(&conflict->path, &path);
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", writer->document->type);
    gs_json_slice(out, "aggregateId", writer->document->id);
    gs_json_slice(out, "path", gs_slice_make(path.bytes, path.length));
    gs_json_text(out, "type", gs_type_name((int)conflict->type));
    gs_json_text(out, "rule", conflict->rule);
    gs_hlc detected = 0;
    for (uint32_t i = 0; i < conflict->count; i++) {
        if (i == 0) {
            gs_json_name(out, "winner");
        } else if (i == 1) {
            gs_json_array(out, "losers");
        }
        write_conflict_value(writer, &conflict->values[i]);
        detected = gs_hlc_observe(detected, conflict->values[i].clock);
    }
    gs_json_end_array(out);
    /* The two met no earlier than the later one was written; types without clocks borrow the aggregate's last change.
     */
    gs_json_clock(out, "detectedAt", detected != 0 ? detected : writer->document->updated);
    gs_json_end_object(out);
    gs_buffer_close(&path);
    return 0;
}

/* An origin's name as the name of a member. */
static void write_name_key(struct gs_namer namer, const gs_origin *origin, struct gs_buffer *out) {
    gs_json_open_text(out, NULL);
    namer.write(namer.context, origin, out);
    gs_json_close_key(out);
}

struct rights_writer {
    struct gs_namer namer;
    struct gs_buffer *out;
    bool any;
};

/* "/gold":{"bound":0,"regions":{"eu-west":5},"pool":100} */
static int write_rights(void *context, const struct gs_rights *rights) {
    struct rights_writer *writer = context;
    struct gs_buffer *out = writer->out;
    GS_LOCAL_MEMORY(local, 256);
    struct gs_buffer path = {.memory = &local.memory};
    gs_path_write(&rights->path, &path);
    if (!writer->any) {
        gs_json_object(out, "rights");
    }
    writer->any = true;
    gs_json_key(out, gs_slice_make(path.bytes, path.length));
    gs_json_object(out, NULL);
    gs_json_int(out, "bound", rights->bound);
    gs_json_object(out, "regions");
    for (uint32_t i = 0; i < rights->count; i++) {
        write_name_key(writer->namer, &rights->holders[i].origin, out);
        gs_json_int(out, NULL, rights->holders[i].rights);
    }
    gs_json_end_object(out);
    if (rights->pool > 0) {
        gs_json_int(out, "pool", rights->pool);
    }
    gs_json_end_object(out);
    gs_buffer_close(&path);
    return 0;
}

void gs_document_write_vector(const struct gs_context *context, struct gs_namer namer, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    for (uint32_t i = 0; i < context->count; i++) {
        uint64_t seq = gs_context_seq(context, &context->entries[i].origin);
        if (seq > 0) {
            write_name_key(namer, &context->entries[i].origin, out);
            gs_json_uint(out, NULL, seq);
        }
    }
    gs_json_end_object(out);
}

static void write_open(const struct gs_document *document, struct gs_namer namer, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", document->type);
    gs_json_slice(out, "aggregateId", document->id);
    gs_json_uint(out, "version", document->version);
    gs_json_name(out, "vectorClock");
    const struct gs_context nothing = {0};
    gs_document_write_vector(document->is_volatile ? &nothing : gs_aggregate_context(document->aggregate), namer, out);
    gs_json_name(out, "state");
    const struct gs_aggregate *shown = document->shown != NULL ? document->shown : document->aggregate;
    gs_schema_write_json(document->schema, shown, out);
    const size_t state_end = out->length;
    gs_json_array(out, "conflicts");
    struct conflict_writer writer = {.document = document, .namer = namer, .out = out};
    gs_aggregate_visit_conflicts(shown, write_conflict, &writer);
    gs_json_end_array(out);
    struct rights_writer rights = {.namer = namer, .out = out};
    if (!document->is_volatile) {
        gs_aggregate_visit_rights(shown, write_rights, &rights);
    }
    if (rights.any) {
        gs_json_end_object(out);
    }
    if (document->ret_servers_part != NULL) { /* players see all other members */
        *document->ret_servers_part = (struct gs_servers_part){.begin = state_end, .end = out->length};
    }
    gs_json_clock(out, "updatedAt", document->updated);
    struct gs_expiry expiry;
    if (!document->is_expired && gs_aggregate_expiry(document->aggregate, &expiry) && !expiry.is_left) {
        gs_json_time(out, "expiresAt", expiry.at_ms);
    }
    gs_json_text(out, "region", document->region);
    if (document->home != NULL) {
        gs_json_object(out, "home");
        gs_json_text(out, "region", document->home);
        gs_json_end_object(out);
    }
}

void gs_document_write_open(const struct gs_document *document, struct gs_namer namer, struct gs_buffer *out) {
    if (document->is_expired || !gs_aggregate_exists(document->aggregate) ||
        gs_aggregate_is_visible(document->aggregate)) {
        write_open(document, namer, out);
        return;
    }
    struct gs_aggregate *empty = gs_aggregate_new(NULL);
    struct gs_document hidden = *document;
    hidden.shown = empty;
    hidden.is_expired = true;
    write_open(&hidden, namer, out);
    gs_aggregate_free(empty);
}

void gs_document_write(const struct gs_document *document, struct gs_namer namer, struct gs_buffer *out) {
    gs_document_write_open(document, namer, out);
    gs_json_end_object(out);
}
