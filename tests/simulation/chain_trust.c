#include "tests/simulation/chain_trust.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_TEXT_SIZE = 45, REGION_SIZE = 32 };

static void write_signature(const uint8_t signature[GS_SIGNATURE_SIZE], struct gs_buffer *out) {
    char text[sodium_base64_ENCODED_LEN(GS_SIGNATURE_SIZE, sodium_base64_VARIANT_ORIGINAL)];
    sodium_bin2base64(text, sizeof text, signature, GS_SIGNATURE_SIZE, sodium_base64_VARIANT_ORIGINAL);
    gs_buffer_printf(out, " %s", text);
}

static void write_line(const struct sim_trust_line *line, struct gs_buffer *out) {
    char key[KEY_TEXT_SIZE];
    gs_public_key_text(&line->key, key);
    gs_buffer_printf(out, "region-%u %s%s", line->name, key, line->is_revoked ? " revoked" : "");
    if (line->rotates) {
        gs_public_key_text(&line->rotation.old_key, key);
        gs_buffer_printf(out, " rotates %s", key);
        write_signature(line->rotation.old_signature, out);
        write_signature(line->rotation.new_signature, out);
    }
    gs_buffer_text(out, "\n");
}

static void save(struct sim_trust_file *file) {
    struct gs_buffer text = {0};
    struct gs_problem problem = {0};
    for (uint32_t i = 0; i < file->line_count; i++) {
        write_line(&file->lines[i], &text);
    }
    if (file->version_count == SIM_TRUST_VERSIONS_MAX ||
        gs_trust_parse((const char *)text.bytes, text.length, &file->versions[file->version_count], &problem) != 0) {
        abort();
    }
    file->version_count++;
    gs_buffer_close(&text);
}

void sim_trust_file_add(struct sim_trust_file *file, uint32_t name, const struct gs_key_pair *old_keys,
                        struct gs_key_pair *ret_keys) {
    if (file->line_count == SIM_TRUST_LINES_MAX) {
        abort();
    }
    struct sim_trust_line *line = &file->lines[file->line_count++];
    const uint8_t seed[GS_SEED_SIZE] = {(uint8_t)file->line_count, 0x5e};
    gs_key_pair_from_seed(seed, ret_keys);
    *line = (struct sim_trust_line){.name = name, .key = ret_keys->public_key, .rotates = old_keys != NULL};
    if (old_keys != NULL) {
        char region[REGION_SIZE];
        (void)snprintf(region, sizeof region, "region-%u", name);
        gs_rotation_sign(region, old_keys, ret_keys, &line->rotation);
    }
    save(file);
}

void sim_trust_file_revoke(struct sim_trust_file *file, const gs_public_key *key) {
    for (uint32_t i = 0; i < file->line_count; i++) {
        file->lines[i].is_revoked = file->lines[i].is_revoked || memcmp(&file->lines[i].key, key, sizeof *key) == 0;
    }
    save(file);
}

void sim_trust_file_install(struct sim_world *world, const struct sim_trust_file *file, struct sim_node *node) {
    node->trust = &file->versions[file->version_count - 1];
    if (node->core == NULL) {
        return;
    }
    gs_core_set_trust(node->core, node->trust);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != node->index && !sim_trusts(world, node->index, i)) {
            sim_link_down(world, node->index, i);
        }
    }
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_TICK});
}

void sim_trust_file_close(struct sim_trust_file *file) {
    for (uint32_t i = 0; i < file->version_count; i++) {
        gs_trust_close(&file->versions[i]);
    }
}
