/* Converts between bytes and WebSocket messages (RFC 6455 section 5), on the frame layer of wslay.
 *
 * The decoder joins fragments, and checks masking, opcodes, sizes, UTF-8 and close codes. wslay's event layer is not
 * used, because it answers a close frame before queued responses, and keeps 8 KiB for each idle connection.
 * The functions do no I/O. One thread uses a codec and all of its decoders. */
#ifndef GS_NODE_FRONT_WEBSOCKET_FRAMES_H
#define GS_NODE_FRONT_WEBSOCKET_FRAMES_H

#include <globalstate/memory.h>

enum gs_opcode { GS_OPCODE_TEXT = 1, GS_OPCODE_BINARY = 2, GS_OPCODE_CLOSE = 8, GS_OPCODE_PING, GS_OPCODE_PONG };

enum gs_close_code {
    GS_CLOSE_GOING_AWAY = 1001,
    GS_CLOSE_PROTOCOL = 1002,
    GS_CLOSE_FRAME_TYPE = 1003,
    GS_CLOSE_NO_CODE = 1005, /* stands for a close frame without a payload */
    GS_CLOSE_ENCODING = 1007,
    GS_CLOSE_TOO_LARGE = 1009,
    GS_CLOSE_TOKEN = 4001,
    GS_CLOSE_REPLACED = 4002
};

/* The WebSocket frame encoder and spare parser that all connections share. Zero-initialize it, and do not move it
 * afterward. */
struct gs_frame_codec {
    struct gs_frame_parser *spare;
    struct wslay_frame_context *encoder;
    struct gs_buffer *out; /* the output buffer during gs_frame_encode */
};

/* The state for decoding one connection's incoming frames. It holds no memory between messages. */
struct gs_frame_decoder {
    size_t message_max;
    bool binary;                    /* true if messages must be binary, false if they must be text */
    struct gs_frame_parser *parser; /* owned; begins as NULL */
};

struct gs_frame_event {
    enum {
        GS_FRAME_NEEDS_INPUT,
        GS_FRAME_MESSAGE,
        GS_FRAME_PING,
        GS_FRAME_PONG,
        GS_FRAME_CLOSE,
        GS_FRAME_INVALID
    } kind;
    struct gs_slice payload; /* borrowed until the next call for the decoder */
    int code;                /* the close code that was received, or the one to send after invalid input */
    const char *reason;      /* a static description of invalid input */
};

/* Returns the next event, and removes bytes from the front of `input`. The decoder reads ahead, so more events may
 * follow even if `input` is empty. Decoding ends with GS_FRAME_CLOSE or GS_FRAME_INVALID. */
struct gs_frame_event gs_frame_decode(struct gs_frame_codec *codec, struct gs_frame_decoder *decoder,
                                      struct gs_slice *input);
void gs_frame_decoder_close(struct gs_frame_decoder *decoder);

/* gs_frame_encode and gs_frame_encode_close append one WebSocket frame to `out`, and set out->failed if the frame is
 * invalid. A close reason is truncated to fit in a control frame. */
void gs_frame_encode(struct gs_frame_codec *codec, enum gs_opcode opcode, struct gs_slice payload,
                     struct gs_buffer *out);
void gs_frame_encode_close(struct gs_frame_codec *codec, int code, const char *reason, struct gs_buffer *out);

void gs_frame_codec_close(struct gs_frame_codec *codec);

#endif
