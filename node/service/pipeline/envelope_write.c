#include "node/service/pipeline/envelope.h"

#include "node/service/request/message_pack.h"
#include "node/service/request/problem.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

/* Removes the first line, "Name: value" and CR LF, from `lines`. */
static inline bool next_header(struct gs_slice *lines, struct gs_slice *ret_name, struct gs_slice *ret_value) {
    const uint8_t *end = lines->length > 0 ? memchr(lines->bytes, '\r', lines->length) : NULL;
    const uint8_t *colon = end != NULL ? memchr(lines->bytes, ':', (size_t)(end - lines->bytes)) : NULL;
    if (colon == NULL) {
        return false;
    }
    *ret_name = gs_slice_make(lines->bytes, (size_t)(colon - lines->bytes));
    *ret_value = gs_slice_make(colon + 2, (size_t)(end - colon - 2));
    *lines = gs_slice_make(end + 2, lines->length - (size_t)(end + 2 - lines->bytes));
    return true;
}

static inline uint8_t *put(uint8_t *at, const void *bytes, size_t length) {
    memcpy(at, bytes, length);
    return at + length;
}

static uint8_t *put_escaped(uint8_t *at, struct gs_slice value) {
    for (size_t i = 0; i < value.length; i++) {
        if (value.bytes[i] == '"' || value.bytes[i] == '\\') {
            *at++ = '\\';
        }
        *at++ = value.bytes[i];
    }
    return at;
}

/* Quotes and backslashes are the only characters of a header that need an escape. Usually only the ETag has any. */
static const uint8_t *find_escape(struct gs_slice lines) {
    const uint8_t *quote = memchr(lines.bytes, '"', lines.length);
    const uint8_t *end = quote != NULL ? quote : lines.bytes + lines.length;
    const uint8_t *backslash = memchr(lines.bytes, '\\', (size_t)(end - lines.bytes));
    return backslash != NULL ? backslash : end;
}

static void write_json_headers(struct gs_slice lines, struct gs_buffer *out) {
    struct gs_slice name;
    struct gs_slice value;
    const uint8_t *escape = find_escape(lines);
    uint8_t *begin = gs_buffer_reserve(out, 2 * lines.length); /* every byte escaped, and a line's punctuation */
    uint8_t *at = begin;
    while (next_header(&lines, &name, &value)) {
        *at++ = '"';
        at = put(put(at, name.bytes, name.length), "\":\"", 3);
        if (escape < lines.bytes) {
            at = put_escaped(at, value);
            escape = find_escape(lines);
        } else {
            at = put(at, value.bytes, value.length);
        }
        at = put(at, "\",", 2);
    }
    out->length = (size_t)(at - out->bytes) - (at > begin ? 1 : 0); /* without the last comma */
}

static void write_json(struct gs_slice id, int status, struct gs_slice lines, struct gs_content body,
                       struct gs_buffer *out) {
    gs_buffer_text(out, "{\"response\":{\"id\":");
    gs_buffer_append(out, id.bytes, id.length);
    gs_buffer_text(out, ",\"status\":");
    gs_buffer_number(out, (uint64_t)status);
    gs_buffer_text(out, ",\"headers\":{");
    write_json_headers(lines, out);
    gs_buffer_text(out, body.rest.length > 0 ? "},\"body\":" : "}");
    const size_t length = body.lead.length + body.rest.length + 2;
    gs_buffer_reserve(out, length); /* at once, because the braces would double the buffer */
    out->length -= length;
    gs_content_write(body, out);
    gs_buffer_text(out, "}}");
}

static void write_packed(struct gs_slice id, int status, struct gs_slice lines, struct gs_content body,
                         struct gs_buffer *out) {
    struct gs_slice name;
    struct gs_slice value;
    uint32_t count = 0;
    for (struct gs_slice rest = lines; next_header(&rest, &name, &value);) {
        count++;
    }
    gs_msgpack_write_map(out, 1);
    gs_msgpack_write_text(out, gs_text_slice("response"));
    gs_msgpack_write_map(out, body.rest.length > 0 ? 4 : 3);
    gs_msgpack_write_text(out, gs_text_slice("id"));
    gs_buffer_append(out, id.bytes, id.length);
    gs_msgpack_write_text(out, gs_text_slice("status"));
    gs_msgpack_write_uint(out, (uint64_t)status);
    gs_msgpack_write_text(out, gs_text_slice("headers"));
    gs_msgpack_write_map(out, count);
    while (next_header(&lines, &name, &value)) {
        gs_msgpack_write_text(out, name);
        gs_msgpack_write_text(out, value);
    }
    if (body.rest.length > 0) {
        gs_msgpack_write_text(out, gs_text_slice("body"));
        gs_content_write(body, out);
    }
}

void gs_envelope_write_response(const struct gs_request *request, struct gs_slice id, bool packed,
                                struct gs_buffer *scratch, struct gs_buffer *out) {
    const struct gs_response *response = &request->response;
    const bool has_content = response->status != 204 && response->status != 304;
    const struct gs_content body =
        has_content && request->method != GS_METHOD_HEAD ? gs_response_content(response) : (struct gs_content){0};
    scratch->length = 0;
    if (has_content) {
        gs_buffer_text(scratch, "Content-Type: ");
        gs_buffer_text(scratch, response->content_type != NULL ? response->content_type : "application/json");
        gs_buffer_text(scratch, "\r\n");
    }
    gs_response_write_headers(request, scratch);
    if (packed && body.rest.length > 0 &&
        (response->content_type == NULL || strcmp(response->content_type, GS_MSGPACK_MEDIA_TYPE) != 0)) {
        out->failed = GS_EINVAL; /* the body could not be converted, so the connection must end */
        return;
    }
    (packed ? write_packed : write_json)(id, response->status, gs_slice_make(scratch->bytes, scratch->length), body,
                                         out);
}

void gs_envelope_write_fault(const char *id, const struct gs_fault *fault, struct gs_buffer *out) {
    struct gs_buffer document = {0};
    gs_fault_write(fault, NULL, &document);
    gs_buffer_text(out, "{\"error\":{");
    if (id[0] != '\0') {
        gs_json_text(out, "id", id);
        gs_buffer_byte(out, ',');
    }
    gs_buffer_append(out, document.bytes + 1, document.length - 1);
    gs_buffer_byte(out, '}');
    gs_buffer_close(&document);
}
