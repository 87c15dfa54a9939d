/* The WebSocket frame decoder, against a direct reading of RFC 6455 that sees the whole input at once.
 *
 * The first byte chooses the message type and the size of the parts in which the input arrives. Two connections
 * receive the input in turns and share a codec, so state that leaks from one to the other changes the events. */
#include "node/front/websocket/frames.h"
#include "tests/fuzz/fuzz.h"

#include <globalstate/codec.h>

#include <string.h>

enum { MESSAGE_MAX = 6000 /* more than wslay buffers */ };

struct transcript {
    struct gs_buffer events;
    int invalid; /* the close code for invalid input, or 0 */
    bool has_ended;
};

static void record(struct transcript *transcript, struct gs_frame_event event) {
    transcript->has_ended = event.kind == GS_FRAME_CLOSE || event.kind == GS_FRAME_INVALID;
    if (event.kind == GS_FRAME_INVALID) {
        transcript->invalid = event.code;
    } else if (event.kind != GS_FRAME_NEEDS_INPUT) {
        gs_buffer_printf(&transcript->events, "%d %d %zu:", (int)event.kind, event.code, event.payload.length);
        gs_buffer_append(&transcript->events, event.payload.bytes, event.payload.length);
    }
}

struct reference {
    struct gs_slice rest;
    bool binary, in_message;
    struct gs_buffer message, payload;
};

static struct gs_frame_event invalid(int code) {
    return (struct gs_frame_event){.kind = GS_FRAME_INVALID, .code = code};
}

/* Unmasks the next frame into `payload`. Returns 0, -1 if the frame is incomplete, or a close code. */
static int take_frame(struct reference *reference, uint8_t *ret_first) {
    const uint8_t *bytes = reference->rest.bytes;
    const size_t size = reference->rest.length;
    uint64_t length = size >= 2 ? bytes[1] & 127 : 0;
    const size_t extra = length == 126 ? 2 : length == 127 ? 8 : 0;
    const size_t header = 6 + extra;
    if (size < header) {
        return -1;
    }
    for (size_t i = 0; i < extra; i++) {
        length = (i > 0 ? length << 8 : 0) | bytes[2 + i];
    }
    if (length > size - header) {
        return -1;
    }
    reference->payload.length = 0;
    for (size_t i = 0; i < length; i++) {
        gs_buffer_byte(&reference->payload, bytes[header + i] ^ bytes[header - 4 + i % 4]);
    }
    reference->rest = gs_slice_make(bytes + header + length, size - header - length);
    *ret_first = bytes[0];
    return bytes[1] < 128 || (extra == 2 && length < 126) || (extra == 8 && length < 65536) ? 1002 : 0;
}

static struct gs_frame_event read_control(uint8_t first, struct gs_slice payload) {
    if (first < 0x88 || first > 0x8a || payload.length > 125) {
        return invalid(1002);
    }
    if (first != 0x88) {
        return (struct gs_frame_event){.kind = first == 0x89 ? GS_FRAME_PING : GS_FRAME_PONG, .payload = payload};
    }
    if (payload.length == 0) {
        return (struct gs_frame_event){.kind = GS_FRAME_CLOSE, .code = 1005};
    }
    const int code = payload.length == 1 ? 0 : payload.bytes[0] * 256 + payload.bytes[1];
    if (code < 1000 || code > 4999 || (code > 1003 && code < 1007) || (code > 1014 && code < 3000)) {
        return invalid(1002);
    }
    return gs_utf8_valid(payload.bytes + 2, payload.length - 2)
               ? (struct gs_frame_event){.kind = GS_FRAME_CLOSE, .code = code}
               : invalid(1007);
}

static struct gs_frame_event read_frame(struct reference *reference, uint8_t first) {
    struct gs_buffer *message = &reference->message;
    const int opcode = first & 127; /* with the reserved bits */
    if (opcode > 2) {
        return read_control(first, gs_slice_make(reference->payload.bytes, reference->payload.length));
    }
    if ((opcode == 0) != reference->in_message) {
        return invalid(1002);
    }
    if (opcode == (reference->binary ? 1 : 2)) {
        return invalid(1003);
    }
    message->length = opcode == 0 ? message->length : 0;
    gs_buffer_append(message, reference->payload.bytes, reference->payload.length);
    reference->in_message = first < 128;
    if (message->length > MESSAGE_MAX) {
        return invalid(1009);
    }
    if (!reference->in_message && !reference->binary && !gs_utf8_valid(message->bytes, message->length)) {
        return invalid(1007);
    }
    return (struct gs_frame_event){.kind = reference->in_message ? GS_FRAME_NEEDS_INPUT : GS_FRAME_MESSAGE,
                                   .payload = gs_slice_make(message->bytes, message->length)};
}

static void feed(struct gs_frame_codec *codec, struct gs_frame_decoder *decoder, struct gs_slice part,
                 struct transcript *transcript) {
    for (bool has_more = true; has_more && !transcript->has_ended;) {
        const struct gs_frame_event event = gs_frame_decode(codec, decoder, &part);
        record(transcript, event);
        has_more = event.kind != GS_FRAME_NEEDS_INPUT;
    }
    FUZZ_REQUIRE(transcript->has_ended || part.length == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) {
        return 0;
    }
    struct reference reference = {.rest = gs_slice_make(data + 1, size - 1), .binary = data[0] % 2 != 0};
    struct transcript expected = {0};
    uint8_t first = 0;
    for (int code = 0; !expected.has_ended && (code = take_frame(&reference, &first)) >= 0;) {
        record(&expected, code != 0 ? invalid(code) : read_frame(&reference, first));
    }
    const size_t step = 1 + (size_t)(data[0] / 2) * (size_t)(data[0] / 2);
    const struct gs_frame_decoder fresh = {.message_max = MESSAGE_MAX, .binary = reference.binary};
    struct gs_frame_decoder decoders[2] = {fresh, fresh};
    struct transcript actual[2] = {0};
    struct gs_frame_codec codec = {0};
    for (size_t at = 1; at < size; at += step) {
        for (int i = 0; i < 2; i++) {
            feed(&codec, &decoders[i], gs_slice_make(data + at, step < size - at ? step : size - at), &actual[i]);
        }
    }
    /* The decoder may reject a frame that has not arrived completely. */
    const bool is_truncated = !expected.has_ended && reference.rest.length > 0;
    for (int i = 0; i < 2; i++) {
        fuzz_require_equal(&actual[i].events, expected.events.bytes, expected.events.length);
        FUZZ_REQUIRE(is_truncated || actual[i].invalid == expected.invalid);
        FUZZ_REQUIRE(is_truncated || expected.has_ended || reference.in_message || decoders[i].parser == NULL);
        gs_frame_decoder_close(&decoders[i]);
        gs_buffer_close(&actual[i].events);
    }
    gs_frame_codec_close(&codec);
    gs_buffer_close(&expected.events);
    gs_buffer_close(&reference.message);
    gs_buffer_close(&reference.payload);
    return 0;
}
