#include "node/model/heads.h"

void gs_heads_write(const struct gs_vector *vector, struct gs_buffer *out) {
    gs_write_array(out, 3 * vector->count);
    for (uint32_t i = 0; i < vector->count; i++) {
        gs_write_bin(out, vector->heads[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(out, vector->heads[i].seq);
        gs_write_bin(out, vector->heads[i].hash.bytes, GS_HASH_SIZE);
    }
}

int gs_heads_read(struct gs_reader *reader, struct gs_vector *vector) {
    int error = 0;
    for (uint32_t left = gs_read_array(reader, 3 * GS_VECTOR_MAX); left >= 3 && error == 0 && reader->error == 0;
         left -= 3) {
        struct gs_head head;
        gs_read_bin_exact(reader, head.origin.bytes, GS_ORIGIN_SIZE);
        head.seq = gs_read_uint(reader);
        gs_read_bin_exact(reader, head.hash.bytes, GS_HASH_SIZE);
        error = reader->error == 0 ? gs_vector_set(vector, &head) : 0;
    }
    return error;
}
