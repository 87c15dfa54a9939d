#include "gossip/packet.h"

#include "gossip/bytes.h"
#include "gossip/message.h"

#include <string.h>

static const char context[] = "globalstate/packet/v1";
static const char personal[] = "gs-packet-v1";

enum {
    FROM_AT = GS_CLUSTER_SIZE,
    TO_AT = FROM_AT + GS_PUBLIC_KEY_SIZE,
    PURPOSE_AT = TO_AT + GS_PUBLIC_KEY_SIZE,
    STAMP_AT = PURPOSE_AT + 1,
    ECHO_AT = STAMP_AT + 16,
    SEQ_AT = ECHO_AT + 16,
    HEAD_SIZE = SEQ_AT + 8
};

int gs_packet_position(const struct gs_packet *packet, const gs_public_key *key) {
    for (uint32_t i = 0; i <= packet->path.count; i++) {
        if (memcmp(i == 0 ? &packet->from : &packet->path.keys[i - 1], key, sizeof *key) == 0) {
            return (int)i;
        }
    }
    return -1;
}

void gs_packet_sign(struct gs_packet *packet, const gs_cluster *cluster, const struct gs_key_pair *keys,
                    struct gs_buffer *storage) {
    uint8_t head[HEAD_SIZE];
    uint8_t signature[GS_SIGNATURE_SIZE];
    gs_hash hash;
    memcpy(head, cluster->bytes, GS_CLUSTER_SIZE);
    memcpy(head + FROM_AT, packet->from.bytes, GS_PUBLIC_KEY_SIZE);
    memcpy(head + TO_AT, packet->to.bytes, GS_PUBLIC_KEY_SIZE);
    head[PURPOSE_AT] = (uint8_t)packet->purpose;
    gs_put_be(head + STAMP_AT, packet->stamp.session, 8);
    gs_put_be(head + STAMP_AT + 8, packet->stamp.number, 8);
    gs_put_be(head + ECHO_AT, packet->echo.session, 8);
    gs_put_be(head + ECHO_AT + 8, packet->echo.number, 8);
    gs_put_be(head + SEQ_AT, packet->seq, 8);
    gs_buffer_append(storage, head, sizeof head);
    gs_buffer_append(storage, packet->messages.bytes, packet->messages.length);
    gs_hash_bytes(personal, storage->bytes, storage->length, &hash);
    gs_sign(keys, context, &hash, signature);
    gs_buffer_append(storage, signature, sizeof signature);
    packet->content = gs_slice_make(storage->bytes, storage->length);
}

int gs_packet_verify(const struct gs_packet *packet, const gs_cluster *cluster) {
    const size_t length = packet->content.length - GS_SIGNATURE_SIZE;
    gs_hash hash;
    if (memcmp(packet->content.bytes, cluster->bytes, GS_CLUSTER_SIZE) != 0) {
        return GS_ECLUSTER;
    }
    gs_hash_bytes(personal, packet->content.bytes, length, &hash);
    return gs_verify(&packet->from, context, &hash, packet->content.bytes + length);
}

int gs_packet_read(struct gs_reader *reader, uint32_t length, struct gs_packet *ret_packet) {
    struct gs_packet packet = {.path.count = gs_read_array(reader, GS_PACKET_RELAYS_MAX)};
    for (uint32_t i = 0; i < packet.path.count; i++) {
        gs_read_bin_exact(reader, packet.path.keys[i].bytes, GS_PUBLIC_KEY_SIZE);
    }
    packet.content = gs_read_bin(reader, HEAD_SIZE + GS_PACKET_MESSAGES_MAX + GS_SIGNATURE_SIZE);
    const uint8_t *head = packet.content.bytes;
    if (length != 3 || reader->error != 0 || packet.content.length < HEAD_SIZE + GS_SIGNATURE_SIZE ||
        head[PURPOSE_AT] > GS_PACKET_CARRY) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    memcpy(packet.from.bytes, head + FROM_AT, GS_PUBLIC_KEY_SIZE);
    memcpy(packet.to.bytes, head + TO_AT, GS_PUBLIC_KEY_SIZE);
    packet.purpose = (enum gs_packet_purpose)head[PURPOSE_AT];
    packet.stamp = (struct gs_packet_stamp){gs_get_be(head + STAMP_AT, 8), gs_get_be(head + STAMP_AT + 8, 8)};
    packet.echo = (struct gs_packet_stamp){gs_get_be(head + ECHO_AT, 8), gs_get_be(head + ECHO_AT + 8, 8)};
    packet.seq = gs_get_be(head + SEQ_AT, 8);
    packet.messages = gs_slice_make(head + HEAD_SIZE, packet.content.length - HEAD_SIZE - GS_SIGNATURE_SIZE);
    bool is_valid = gs_packet_position(&packet, &packet.to) < 0 &&
                    (packet.purpose == GS_PACKET_CARRY || packet.messages.length == 0);
    for (uint32_t i = 0; is_valid && i < packet.path.count; i++) {
        is_valid = gs_packet_position(&packet, &packet.path.keys[i]) == (int)i + 1;
    }
    if (!is_valid) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_packet = packet;
    return 0;
}

void gs_message_write_packet(const struct gs_packet *packet, struct gs_buffer *out) {
    gs_write_array(out, 3);
    gs_write_uint(out, GS_MESSAGE_PACKET);
    gs_write_array(out, packet->path.count);
    for (uint32_t i = 0; i < packet->path.count; i++) {
        gs_write_bin(out, packet->path.keys[i].bytes, GS_PUBLIC_KEY_SIZE);
    }
    gs_write_bin(out, packet->content.bytes, packet->content.length);
}
