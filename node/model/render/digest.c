/* GET /cluster/digest. */
#include "gossip/trust.h"
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_statement(const gs_cluster *cluster, const struct gs_attestation *attestation, struct gs_buffer *out) {
    char key[45];
    gs_public_key_text(&attestation->key, key);
    gs_json_object(out, NULL);
    gs_json_hex(out, "cluster", cluster->bytes, GS_CLUSTER_SIZE);
    gs_json_text(out, "key", key);
    gs_json_hex(out, "root", attestation->root.bytes, GS_HASH_SIZE);
    gs_json_uint(out, "aggregates", attestation->count);
    gs_json_array(out, "heads");
    for (uint32_t i = 0; i < attestation->vector->count; i++) {
        const struct gs_head *head = &attestation->vector->heads[i];
        gs_json_object(out, NULL);
        gs_json_hex(out, "origin", head->origin.bytes, GS_ORIGIN_SIZE);
        gs_json_uint(out, "seq", head->seq);
        gs_json_hex(out, "hash", head->hash.bytes, GS_HASH_SIZE);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_json_hex(out, "signature", attestation->signature, GS_SIGNATURE_SIZE);
    gs_json_end_object(out);
}

void gs_render_digest(const struct gs_digest_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "region", result->region);
    gs_render_vector("vector", result->vector, out);
    gs_json_hex(out, "root", result->attestation.root.bytes, GS_HASH_SIZE);
    gs_json_uint(out, "aggregates", result->attestation.count);
    gs_json_name(out, "statement");
    gs_render_statement(&result->cluster, &result->attestation, out);
    gs_json_end_object(out);
}
