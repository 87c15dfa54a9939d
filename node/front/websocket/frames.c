#include "node/front/websocket/frames.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <stdlib.h>
#include <string.h>
#include <wslay/wslay.h>

enum { CONTROL_MAX = 125 /* bytes of a control frame's payload */ };

struct gs_frame_parser {
    wslay_frame_context_ptr wslay;
    struct gs_slice *input; /* during gs_frame_decode */
    uint64_t pending;       /* bytes that wslay has taken since the end of the last complete frame */
    uint64_t offset;        /* in the payload of the current frame */
    bool in_message;        /* a message has begun, and its last byte has not arrived */
    struct gs_buffer message;
    uint8_t control[CONTROL_MAX];
};

static ssize_t supply_input(uint8_t *bytes, size_t capacity, int flags, void *context) {
    struct gs_frame_parser *parser = context;
    struct gs_slice *input = parser->input;
    const size_t length = input->length < capacity ? input->length : capacity;
    (void)flags;
    if (length == 0) {
        return -1;
    }
    memcpy(bytes, input->bytes, length);
    *input = gs_slice_make(input->bytes + length, input->length - length);
    parser->pending += length;
    return (ssize_t)length;
}

static void free_parser(struct gs_frame_parser *parser) {
    if (parser != NULL) {
        wslay_frame_context_free(parser->wslay);
        gs_buffer_close(&parser->message);
        free(parser);
    }
}

static struct gs_frame_parser *take_parser(struct gs_frame_codec *codec) {
    static const struct wslay_frame_callbacks callbacks = {.recv_callback = supply_input};
    struct gs_frame_parser *parser = codec->spare;
    if (parser != NULL) {
        codec->spare = NULL;
        return parser;
    }
    parser = calloc(1, sizeof *parser);
    (void)wslay_frame_context_init(&parser->wslay, &callbacks, parser); /* it only allocates */
    return parser;
}

static void reject(int code, const char *reason, struct gs_frame_event *event) {
    *event = (struct gs_frame_event){.kind = GS_FRAME_INVALID, .code = code, .reason = reason};
}

static void check_header(const struct gs_frame_decoder *decoder, const struct wslay_frame_iocb *frame,
                         struct gs_frame_event *event) {
    const bool is_data = frame->opcode <= GS_OPCODE_BINARY;
    const bool continues = frame->opcode == WSLAY_CONTINUATION_FRAME;
    if (frame->mask == 0) {
        reject(GS_CLOSE_PROTOCOL, "a client must mask its frames", event);
    } else if (frame->rsv != 0) {
        reject(GS_CLOSE_PROTOCOL, "a reserved bit is set, but no extension was negotiated", event);
    } else if (!is_data && (frame->opcode < GS_OPCODE_CLOSE || frame->opcode > GS_OPCODE_PONG)) {
        reject(GS_CLOSE_PROTOCOL, "the opcode is reserved", event);
    } else if (is_data && continues != decoder->parser->in_message) {
        reject(GS_CLOSE_PROTOCOL,
               continues ? "a continuation frame has no first fragment" : "the previous message has no final fragment",
               event);
    } else if (is_data && !continues && (frame->opcode == GS_OPCODE_BINARY) != decoder->binary) {
        reject(GS_CLOSE_FRAME_TYPE, decoder->binary ? "messages must be binary frames" : "messages must be text frames",
               event);
    } else if (is_data && frame->payload_length > decoder->message_max - decoder->parser->message.length) {
        reject(GS_CLOSE_TOO_LARGE,
               "the message is too large: the body of a request can have at most 1 MiB, or 16 KiB for a player", event);
    }
}

/* RFC 6455 section 7.4, and the codes that IANA has registered since. */
static bool is_sendable(int code) {
    return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
}

static void finish_control(uint8_t opcode, struct gs_slice payload, struct gs_frame_event *event) {
    const int code = payload.length >= 2 ? payload.bytes[0] << 8 | payload.bytes[1] : GS_CLOSE_NO_CODE;
    if (opcode != GS_OPCODE_CLOSE) {
        event->kind = opcode == GS_OPCODE_PING ? GS_FRAME_PING : GS_FRAME_PONG;
        event->payload = payload;
    } else if (payload.length > 0 && !is_sendable(code)) {
        reject(GS_CLOSE_PROTOCOL, "the close code is not valid", event);
    } else if (payload.length > 2 && !gs_utf8_valid(payload.bytes + 2, payload.length - 2)) {
        reject(GS_CLOSE_ENCODING, "the close reason must be UTF-8", event);
    } else {
        *event = (struct gs_frame_event){.kind = GS_FRAME_CLOSE, .code = code};
    }
}

static const char *encoding_reason(struct gs_slice message) {
    const char *wide = gs_text_wide_encoding(message);
    if (wide == NULL) {
        return "messages must be UTF-8; this one may be Latin-1 or Windows-1252";
    }
    return strstr(wide, "16") != NULL ? "messages must be UTF-8, not UTF-16" : "messages must be UTF-8, not UTF-32";
}

/* A message that arrives in one part is not copied. */
static void add_data(const struct gs_frame_decoder *decoder, struct gs_slice part, bool is_last,
                     struct gs_frame_event *event) {
    struct gs_buffer *message = &decoder->parser->message;
    decoder->parser->in_message = !is_last;
    if (!is_last || message->length > 0) {
        gs_buffer_append(message, part.bytes, part.length);
        part = gs_slice_make(message->bytes, message->length);
    }
    if (is_last && !decoder->binary && !gs_utf8_valid(part.bytes, part.length)) {
        reject(GS_CLOSE_ENCODING, encoding_reason(part), event);
    } else if (is_last) {
        *event = (struct gs_frame_event){.kind = GS_FRAME_MESSAGE, .payload = part};
    }
}

/* The size follows from the length, because wslay accepts only its shortest encoding. */
static uint64_t masked_frame_size(uint64_t payload_length) {
    return payload_length + (payload_length <= CONTROL_MAX ? 6 : payload_length <= UINT16_MAX ? 8 : 14);
}

static void add_part(const struct gs_frame_decoder *decoder, const struct wslay_frame_iocb *frame,
                     struct gs_frame_event *event) {
    struct gs_frame_parser *parser = decoder->parser;
    const uint64_t offset = parser->offset;
    const bool ends_frame = offset + frame->data_length == frame->payload_length;
    if (offset == 0) {
        check_header(decoder, frame, event);
    }
    if (event->kind == GS_FRAME_INVALID) {
        return;
    }
    parser->offset = ends_frame ? 0 : offset + frame->data_length;
    parser->pending -= ends_frame ? masked_frame_size(frame->payload_length) : 0;
    if (frame->opcode < GS_OPCODE_CLOSE) {
        add_data(decoder, gs_slice_make(frame->data, frame->data_length), ends_frame && frame->fin != 0, event);
        return;
    }
    memcpy(parser->control + offset, frame->data, frame->data_length); /* wslay enforces CONTROL_MAX */
    if (ends_frame) {
        finish_control(frame->opcode, gs_slice_make(parser->control, (size_t)frame->payload_length), event);
    }
}

struct gs_frame_event gs_frame_decode(struct gs_frame_codec *codec, struct gs_frame_decoder *decoder,
                                      struct gs_slice *input) {
    struct gs_frame_event event = {.kind = GS_FRAME_NEEDS_INPUT};
    struct gs_frame_parser *parser = decoder->parser != NULL ? decoder->parser : take_parser(codec);
    decoder->parser = parser;
    parser->input = input;
    if (!parser->in_message && parser->message.capacity > 0) {
        gs_buffer_close(&parser->message);
    }
    for (ssize_t result = 0; result >= 0 && event.kind == GS_FRAME_NEEDS_INPUT;) {
        struct wslay_frame_iocb frame;
        result = wslay_frame_recv(parser->wslay, &frame);
        if (result >= 0) {
            add_part(decoder, &frame, &event);
        } else if (result != WSLAY_ERR_WANT_READ) {
            reject(GS_CLOSE_PROTOCOL,
                   "a length is not in its shortest form, or a control frame is fragmented or exceeds 125 bytes",
                   &event);
        }
    }
    if (event.kind == GS_FRAME_NEEDS_INPUT && parser->pending == 0 && !parser->in_message) {
        free_parser(codec->spare);
        codec->spare = parser;
        decoder->parser = NULL;
    }
    return event;
}

void gs_frame_decoder_close(struct gs_frame_decoder *decoder) {
    free_parser(decoder->parser);
    decoder->parser = NULL;
}

static ssize_t append_output(const uint8_t *bytes, size_t length, int flags, void *context) {
    const struct gs_frame_codec *codec = context;
    (void)flags;
    gs_buffer_append(codec->out, bytes, length);
    return (ssize_t)length;
}

void gs_frame_encode(struct gs_frame_codec *codec, enum gs_opcode opcode, struct gs_slice payload,
                     struct gs_buffer *out) {
    static const struct wslay_frame_callbacks callbacks = {.send_callback = append_output};
    struct wslay_frame_iocb frame = {.fin = 1,
                                     .opcode = (uint8_t)opcode,
                                     .payload_length = payload.length,
                                     .data = payload.bytes,
                                     .data_length = payload.length};
    codec->out = out;
    if (codec->encoder == NULL) {
        (void)wslay_frame_context_init(&codec->encoder, &callbacks, codec);
    }
    if (wslay_frame_send(codec->encoder, &frame) < 0) {
        out->failed = GS_EINVAL;
    }
}

void gs_frame_encode_close(struct gs_frame_codec *codec, int code, const char *reason, struct gs_buffer *out) {
    uint8_t payload[CONTROL_MAX] = {(uint8_t)(code >> 8), (uint8_t)code};
    const size_t length = strnlen(reason, sizeof payload - 2);
    memcpy(payload + 2, reason, length);
    gs_frame_encode(codec, GS_OPCODE_CLOSE, gs_slice_make(payload, code == GS_CLOSE_NO_CODE ? 0 : length + 2), out);
}

void gs_frame_codec_close(struct gs_frame_codec *codec) {
    free_parser(codec->spare);
    wslay_frame_context_free(codec->encoder);
    *codec = (struct gs_frame_codec){0};
}
