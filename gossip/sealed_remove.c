/* Removal proofs, and the removal of parts from a record. */
#include "gossip/bytes.h"
#include "gossip/sealed_impl.h"

#include <string.h>

#define REMOVAL_CONTEXT "globalstate/removal/v1"

static gs_hash hash_names(const gs_cluster *cluster, struct gs_slice type, struct gs_slice id) {
    uint8_t bytes[GS_CLUSTER_SIZE + 2 * GS_ID_BYTES_MAX + 1];
    gs_hash hash;
    memcpy(bytes, cluster->bytes, GS_CLUSTER_SIZE);
    memcpy(bytes + GS_CLUSTER_SIZE, type.bytes, type.length);
    bytes[GS_CLUSTER_SIZE + type.length] = '/';
    memcpy(bytes + GS_CLUSTER_SIZE + type.length + 1, id.bytes, id.length);
    gs_hash_bytes("gs-removal-v1", bytes, GS_CLUSTER_SIZE + type.length + 1 + id.length, &hash);
    return hash;
}

struct gs_removal gs_removal_sign(const struct gs_key_pair *keys, const gs_cluster *cluster, struct gs_slice type,
                                  struct gs_slice id) {
    struct gs_removal removal = {.type = type, .id = id, .proof.key = keys->public_key};
    const gs_hash hash = hash_names(cluster, type, id);
    gs_sign(keys, REMOVAL_CONTEXT, &hash, removal.proof.signature);
    return removal;
}

static int verify(const gs_cluster *cluster, const struct gs_event_change *change, gs_public_key *ret_key) {
    const gs_hash hash = hash_names(cluster, change->aggregate_type, change->aggregate_id);
    gs_public_key key;
    memcpy(key.bytes, change->sealed, GS_PUBLIC_KEY_SIZE);
    int error = gs_verify(&key, REMOVAL_CONTEXT, &hash, change->sealed + GS_PUBLIC_KEY_SIZE);
    if (error == 0) {
        *ret_key = key;
    }
    return error;
}

static bool has_same_proof(const struct gs_event_change *a, const struct gs_event_change *b) {
    return memcmp(a->sealed, b->sealed, GS_PUBLIC_KEY_SIZE + GS_SIGNATURE_SIZE) == 0 &&
           gs_slice_compare(a->aggregate_type, b->aggregate_type) == 0 &&
           gs_slice_compare(a->aggregate_id, b->aggregate_id) == 0;
}

int gs_removals_verify(const struct gs_trust *trust, const struct gs_batch_head *head, const struct gs_event *events) {
    const struct gs_event_change *verified = NULL;
    for (uint32_t i = 0; i < head->count; i++) {
        for (uint32_t j = 0; events[i].sealed != NULL && j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            gs_public_key key;
            if (change->seal != GS_SEAL_REMOVED || (verified != NULL && has_same_proof(verified, change))) {
                continue;
            }
            if (verify(&head->cluster, change, &key) != 0) {
                return GS_ESIGNATURE;
            }
            if (trust != NULL && gs_trust_find_key(trust, &key) == NULL) {
                return GS_EUNTRUSTED;
            }
            verified = change;
        }
    }
    return 0;
}

/* Reads the parts of a record that gs_record_parse has accepted. */
struct parts {
    struct gs_reader reader;
    uint32_t left;
    uint32_t index; /* of the current part's event */
    struct gs_slice bytes;
};

static void open_parts(const struct gs_record *record, struct parts *ret_parts) {
    *ret_parts = (struct parts){.left = 0};
    gs_reader_init(&ret_parts->reader, record->detached.bytes, record->detached.length);
    ret_parts->left = gs_read_array(&ret_parts->reader, 2 * GS_RECORD_PARTS_MAX) / 2;
}

static bool next_part(struct parts *parts) {
    if (parts->left == 0) {
        return false;
    }
    parts->left--;
    parts->index = gs_read_u32(&parts->reader, GS_BATCH_EVENTS_MAX - 1);
    parts->bytes = gs_read_bin(&parts->reader, GS_PART_BYTES_MAX);
    return parts->reader.error == 0;
}

static const struct gs_removal *find(const struct gs_strip *strip, const struct gs_event_change *change) {
    return strip->find != NULL ? strip->find(strip->context, change) : NULL;
}

/* True if the event changes an erased aggregate. With `sealed_only`, that change must be sealed. */
static bool changes_erased(const struct gs_strip *strip, const struct gs_event *event, bool sealed_only) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        if ((!sealed_only || event->changes[i].seal != GS_SEAL_NONE) && find(strip, &event->changes[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Appends the current part, a proof in its place, or nothing. Returns true if it appended the part itself. */
static bool strip_part(const struct gs_strip *strip, const struct gs_event *event, const struct parts *parts,
                       struct gs_buffer *out, uint32_t *count) {
    struct gs_joint joint = {};
    const bool is_joint = gs_event_is_joint(event) && gs_joint_parse(parts->bytes, &joint);
    const uint32_t slot = is_joint ? GS_SLOT_CHANGE : event->sealed != NULL ? gs_part_slot(parts->bytes) : GS_SLOT_DATA;
    const bool loses_data = strip->events != NULL && strip->events[parts->index];
    if (slot == GS_SLOT_DATA && (loses_data || changes_erased(strip, event, false))) {
        return false;
    }
    if (slot == GS_SLOT_REQUEST && changes_erased(strip, event, true)) {
        return false;
    }
    const bool is_change = slot >= GS_SLOT_CHANGE && slot < GS_SLOT_CHANGE + event->change_count;
    const struct gs_removal *removal = is_change ? find(strip, &event->changes[slot - GS_SLOT_CHANGE]) : NULL;
    (*count)++;
    gs_write_uint(out, parts->index);
    if (removal == NULL && loses_data && joint.data.length > 0) {
        struct gs_buffer rest = {};
        gs_joint_write_without_data(&joint, &rest);
        gs_write_bin(out, rest.bytes, rest.length);
        gs_buffer_close(&rest);
        return false;
    }
    if (removal == NULL) {
        gs_write_bin(out, parts->bytes.bytes, parts->bytes.length);
        return true;
    }
    uint8_t proof[GS_PART_PROOF_SIZE];
    gs_put_be(proof, slot | GS_SLOT_PROOF, GS_PART_SLOT_SIZE);
    memcpy(proof + GS_PART_SLOT_SIZE, removal->proof.key.bytes, GS_PUBLIC_KEY_SIZE);
    memcpy(proof + GS_PART_SLOT_SIZE + GS_PUBLIC_KEY_SIZE, removal->proof.signature, GS_SIGNATURE_SIZE);
    gs_write_bin(out, proof, sizeof proof);
    return false;
}

int gs_record_strip(struct gs_slice bytes, const struct gs_strip *strip, struct gs_buffer *out, bool *ret_changed) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_buffer remaining = {0};
    struct parts parts = {.left = 0};
    uint32_t count = 0;
    bool changed = false;
    int error = gs_record_parse(bytes, &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    if (error == 0) {
        open_parts(&record, &parts);
    }
    while (error == 0 && next_part(&parts)) {
        error = parts.index < head.count ? 0 : GS_EFORMAT;
        changed = (error == 0 && !strip_part(strip, &events[parts.index], &parts, &remaining, &count)) || changed;
    }
    if (error == 0 && changed) {
        const size_t begin = out->length;
        gs_write_array(out, 2);
        gs_write_bin(out, record.batch.bytes, record.batch.length);
        gs_write_array(out, 2 * count);
        gs_buffer_append(out, remaining.bytes, remaining.length);
        error = out->length - begin > GS_RECORD_BYTES_MAX ? GS_ETOOBIG : 0;
        out->length = error == 0 ? out->length : begin;
    }
    gs_buffer_close(&remaining);
    gs_arena_close(&arena);
    if (error == 0) {
        *ret_changed = changed;
    }
    return error;
}

static bool is_without_data(const struct gs_joint *joint, struct gs_slice after) {
    struct gs_buffer rest = {};
    gs_joint_write_without_data(joint, &rest);
    const bool is_same = gs_slice_compare(gs_slice_make(rest.bytes, rest.length), after) == 0;
    gs_buffer_close(&rest);
    return is_same;
}

static bool is_same_or_erased(const struct parts *before, const struct parts *after) {
    struct gs_joint joint;
    const bool is_joint = gs_joint_parse(before->bytes, &joint);
    const uint32_t slot = is_joint ? GS_SLOT_CHANGE : gs_part_slot(before->bytes);
    const bool is_proof = after->bytes.length == GS_PART_PROOF_SIZE && slot >= GS_SLOT_CHANGE &&
                          slot < GS_SLOT_CHANGE + GS_EVENT_AGGREGATES_MAX &&
                          gs_part_slot(after->bytes) == (slot | GS_SLOT_PROOF);
    return before->index == after->index && (is_proof || gs_slice_compare(before->bytes, after->bytes) == 0 ||
                                             (is_joint && is_without_data(&joint, after->bytes)));
}

bool gs_record_is_stripped_from(struct gs_slice before, struct gs_slice after) {
    struct gs_record records[2];
    struct parts has;
    struct parts wants;
    if (gs_record_parse(before, &records[0]) != 0 || gs_record_parse(after, &records[1]) != 0 ||
        gs_slice_compare(records[0].batch, records[1].batch) != 0) {
        return false;
    }
    open_parts(&records[0], &has);
    open_parts(&records[1], &wants);
    while (next_part(&wants)) { /* both ascend */
        bool found = false;
        while (!found && next_part(&has)) {
            found = is_same_or_erased(&has, &wants);
        }
        if (!found) {
            return false;
        }
    }
    return true;
}
