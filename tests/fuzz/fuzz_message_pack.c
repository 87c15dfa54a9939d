/* MessagePack bodies, and the messages that carry requests. The first byte says how the rest is taken:
 *
 *   0  as a MessagePack body: an accepted one has the canonical form of its JSON text, and is exactly one value
 *   1  as a JSON text: converted to MessagePack, it has the same canonical form
 *   2  as a JSON message, 3 as a MessagePack message: the members of its request are those that a full parse finds */
#include "tests/fuzz/fuzz.h"

#include "node/service/pipeline/envelope.h"
#include "node/service/request/message_pack.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

enum { DEPTH = GS_VALUE_DEPTH_MAX };

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static int parse(struct gs_slice bytes, bool packed, struct gs_buffer *out) {
    struct gs_problem problem = {0};
    int error = packed ? gs_msgpack_parse(bytes, DEPTH, out, &problem)
                       : gs_json_parse((const char *)bytes.bytes, bytes.length, DEPTH, out, &problem);
    /* msgpack-c's failures are reported as GS_ENOMEM, so this also shows that it accepts all that our check does. */
    FUZZ_REQUIRE(error != GS_ENOMEM && problem.code == error);
    return error;
}

static void require_value(struct gs_slice bytes, bool packed, struct gs_slice canonical) {
    struct gs_buffer value = {0};
    FUZZ_REQUIRE(parse(bytes, packed, &value) == 0 && gs_slice_compare(slice_of(&value), canonical) == 0);
    gs_buffer_close(&value);
}

static void check_body(struct gs_slice bytes, bool packed) {
    struct gs_buffer value = {0};
    struct gs_buffer json = {0};
    struct gs_buffer converted = {0};
    if (parse(bytes, packed, &value) == 0) {
        struct gs_slice rest = bytes;
        struct gs_slice whole;
        FUZZ_REQUIRE(!packed || (gs_msgpack_take_value(&rest, &whole) && rest.length == 0));
        gs_json_write(slice_of(&value), &json);
        FUZZ_REQUIRE(json.failed == 0);
        require_value(slice_of(&json), false, slice_of(&value));
        gs_msgpack_from_json(packed ? slice_of(&json) : bytes, &converted);
        require_value(slice_of(&converted), true, slice_of(&value));
    }
    gs_buffer_close(&value);
    gs_buffer_close(&json);
    gs_buffer_close(&converted);
}

static void compare_request(const struct gs_envelope *envelope, bool packed, struct gs_slice request) {
    const struct gs_slice body = gs_map_get(request, "body");
    struct gs_buffer target = {0};
    require_value(envelope->id, packed, gs_map_get(request, "id"));
    FUZZ_REQUIRE((body.bytes == NULL) == (envelope->body.bytes == NULL));
    if (body.bytes != NULL) {
        require_value(envelope->body, packed, body);
    }
    FUZZ_REQUIRE(gs_slice_is(gs_map_text(request, "method"), envelope->head.method));
    gs_buffer_printf(&target, "%s%s%s", envelope->head.path, envelope->head.query != NULL ? "?" : "",
                     envelope->head.query != NULL ? envelope->head.query : "");
    FUZZ_REQUIRE(gs_slice_compare(slice_of(&target), gs_map_text(request, "path")) == 0);
    for (uint32_t i = packed ? 2 : 0; i < envelope->head.header_count; i++) {
        const struct gs_header *header = &envelope->headers[i];
        FUZZ_REQUIRE(gs_slice_is(gs_map_text(gs_map_get(request, "headers"), header->name), header->value));
        FUZZ_REQUIRE(strpbrk(header->value, "\r\n") == NULL);
    }
    gs_buffer_close(&target);
}

static void check_message(struct gs_slice message, bool packed) {
    struct gs_slice request = {0};
    if (gs_envelope_classify(message, packed, &request) != GS_ENVELOPE_REQUEST) {
        return;
    }
    struct gs_buffer value = {0};
    struct gs_envelope envelope;
    struct gs_problem problem = {0};
    uint8_t *copy = malloc(request.length);
    FUZZ_REQUIRE(copy != NULL);
    memcpy(copy, request.bytes, request.length);
    int error = gs_envelope_read(copy, request.length, packed, &envelope, &problem);
    FUZZ_REQUIRE(problem.code == error && (error != 0 || envelope.id.length > 0));
    if (parse(message, packed, &value) == 0) {
        FUZZ_REQUIRE(error != GS_EJSON && error != GS_EDUPKEY);
        if (error == 0) {
            compare_request(&envelope, packed, gs_map_get(slice_of(&value), "request"));
        }
    }
    gs_buffer_close(&value);
    free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size > 0 && data[0] % 4 < 2) {
        check_body(gs_slice_make(data + 1, size - 1), data[0] % 4 == 0);
    } else if (size > 0) {
        check_message(gs_slice_make(data + 1, size - 1), data[0] % 4 == 3);
    }
    return 0;
}
