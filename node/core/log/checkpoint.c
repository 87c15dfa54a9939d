/* The checkpoint of keep.h, written and read back.
 *
 *   checkpoint := [5, cluster, clock, [origin, …], nil | [key, root, aggregates, signature], closings]
 *                  (closings: closing_keep.c)
 *   origin     := [origin id, incarnation, key, clock_last, seq, hash, signature, [id, seq, hash, …], known_from,
 *                  [first_seq, number of the origin, seq, …],     what it had witnessed; how that grew (witness.c)
 *                  end_count, [seq, hash, …]]                    where its newest batches ended, oldest first
 *                  A further nil at its end says that the dependency history is written as differences.
 *   idempotency entry := [name, request, origin, seq, clock, [version, …]]
 *   ledger entry      := [fingerprint, bytes of the type, bytes of the id, bytes]
 *
 * Whoever reads one takes its heads for the log's: START verifies the signature of each. Where records may be gone, the
 * states are the only copy: then the checkpoint has the attestation (gossip/attestation.h) of what they make at its
 * heads, and a start believes them only if they do. Version 3 had none. */
#include "node/core/log/checkpoint.h"
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/redo.h"
#include "node/core/digest/digest.h"
#include "node/core/index/stored.h"
#include "node/core/log/base.h"
#include "node/core/log/keeping.h"
#include "node/core/log/private.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/witness.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/write/spend.h"
#include "node/model/heads.h"
#include "node/model/split.h"

#include <stdlib.h>
#include <string.h>

enum { CHECKPOINT_VERSION = 5, CHECKPOINT_VERSION_OPEN = 4, CHECKPOINT_VERSION_BARE = 3, COLD_AT_ONCE = 64 };
enum { ORIGIN_PARTS = 12 };

static void write_bin(struct gs_buffer *out, const void *bytes, size_t size) {
    gs_write_bin(out, bytes, size);
}

static void write_origin(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_buffer *out) {
    static const struct gs_head none;
    const struct gs_head *found = gs_vector_find(&core->origins.applied, &origin->origin);
    const struct gs_head *head = found != NULL ? found : &none;
    gs_write_array(out, ORIGIN_PARTS + 1);
    write_bin(out, origin->origin.bytes, GS_ORIGIN_SIZE);
    write_bin(out, origin->incarnation.bytes, GS_INCARNATION_SIZE);
    write_bin(out, origin->key.bytes, sizeof origin->key.bytes);
    gs_write_uint(out, origin->clock_last);
    gs_write_uint(out, head->seq);
    write_bin(out, head->hash.bytes, GS_HASH_SIZE);
    write_bin(out, origin->tail_signature, GS_SIGNATURE_SIZE);
    gs_heads_write(&origin->witnessed, out);
    gs_witness_write(&origin->witness, out);
    uint64_t kept = origin->end_count < ENDS_KEPT ? origin->end_count : ENDS_KEPT;
    gs_write_uint(out, origin->end_count);
    gs_write_array(out, (uint32_t)(2 * kept));
    for (uint64_t i = origin->end_count - kept; i < origin->end_count; i++) {
        gs_write_uint(out, origin->ends[i % ENDS_KEPT].seq);
        write_bin(out, origin->ends[i % ENDS_KEPT].hash.bytes, GS_HASH_SIZE);
    }
    gs_write_nil(out); /* marks a dependency history that is encoded as differences */
}

/* The journals of `keep` have been written. */
static void write_core(struct gs_core *core, const struct gs_digest_tree *attested, struct gs_keep *keep) {
    struct gs_buffer *out = &keep->core;
    gs_manifest_write_scope(gs_core_scope(core), out);
    gs_write_array(out, 6);
    gs_write_uint(out, CHECKPOINT_VERSION);
    write_bin(out, core->config.cluster.bytes, GS_CLUSTER_SIZE);
    gs_write_uint(out, gs_clocks_hlc(core));
    gs_write_array(out, gs_witness_number(core)); /* those without a batch are not in the log yet */
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (gs_vector_seq(&core->origins.applied, &core->origins.list[i]->origin) > 0) {
            write_origin(core, core->origins.list[i], out);
        }
    }
    gs_base_write_attestation(core, attested, out);
    gs_closing_write(core, out);
}

void gs_checkpoint_write(struct gs_core *core, const struct gs_digest_tree *attested, struct gs_keep *keep) {
    gs_idempotency_write_journal(core, core->keep->idempotency, 0, &keep->journals[GS_KEEP_IDEMPOTENCY]);
    gs_ledger_write_journal(core, core->keep->ledger, &keep->journals[GS_KEEP_LEDGER]);
    core->keep->idempotency = keep->journals[GS_KEEP_IDEMPOTENCY].last;
    core->keep->ledger = keep->journals[GS_KEEP_LEDGER].last;
    gs_idempotency_note_checkpoint(core);
    write_core(core, attested, keep);
}

static void read_ends(struct gs_reader *reader, struct gs_origin_state *state) {
    state->end_count = gs_read_uint(reader);
    uint64_t kept = state->end_count < ENDS_KEPT ? state->end_count : ENDS_KEPT;
    gs_read_array_exact(reader, (uint32_t)(2 * kept));
    for (uint64_t i = state->end_count - kept; i < state->end_count && reader->error == 0; i++) {
        state->ends[i % ENDS_KEPT].seq = gs_read_uint(reader);
        gs_read_bin_exact(reader, state->ends[i % ENDS_KEPT].hash.bytes, GS_HASH_SIZE);
    }
}

static int read_origin(struct gs_core *core, struct gs_reader *reader) {
    struct gs_head head;
    gs_incarnation incarnation;
    gs_public_key key;
    const uint32_t parts = gs_read_array(reader, ORIGIN_PARTS + 1);
    if (parts < ORIGIN_PARTS) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    gs_read_bin_exact(reader, head.origin.bytes, GS_ORIGIN_SIZE);
    gs_read_bin_exact(reader, incarnation.bytes, GS_INCARNATION_SIZE);
    gs_read_bin_exact(reader, key.bytes, sizeof key.bytes);
    if (reader->error != 0) {
        return reader->error;
    }
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &key);
    gs_origin derived = gs_origin_derive(&key, &incarnation);
    if (trusted == NULL || !gs_origin_equal(&derived, &head.origin)) {
        return trusted == NULL ? GS_EUNTRUSTED : GS_ECORRUPT;
    }
    struct gs_origin_state *state = gs_registry_find(core, &head.origin); /* a note may have told of it */
    state = state != NULL ? state : gs_registry_add(core, &head.origin, &incarnation, trusted);
    if (state == NULL) {
        return GS_ENOMEM;
    }
    state->clock_last = gs_read_uint(reader);
    head.seq = gs_read_uint(reader);
    gs_read_bin_exact(reader, head.hash.bytes, GS_HASH_SIZE);
    gs_read_bin_exact(reader, state->tail_signature, GS_SIGNATURE_SIZE);
    state->anchor_hash = head.hash;
    memcpy(state->anchor_signature, state->tail_signature, GS_SIGNATURE_SIZE);
    int error = gs_heads_read(reader, &state->witnessed);
    if (error == 0) {
        gs_witness_read(reader, parts > ORIGIN_PARTS, &state->witness);
        read_ends(reader, state);
    }
    if (parts > ORIGIN_PARTS) {
        gs_read_nil(reader);
    }
    if (error == 0 && reader->error == 0) {
        error = gs_registry_restore_head(core, &head);
    }
    return error != 0 ? error : reader->error;
}

int gs_checkpoint_read(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes) {
    struct gs_reader reader;
    uint8_t cluster[GS_CLUSTER_SIZE];
    bytes = gs_manifest_check_begin(&core->keep->restored, bytes);
    core->keep->is_inherited = !gs_shard_equal(gs_core_scope(core), core->keep->restored.scope);
    if (core->keep->is_inherited && !gs_shard_descends(gs_core_scope(core), core->keep->restored.scope)) {
        return GS_ECORRUPT; /* it lacks some of this core's aggregates */
    }
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t parts = gs_read_array(&reader, 6);
    uint64_t version = gs_read_uint(&reader);
    if (version > CHECKPOINT_VERSION || version < CHECKPOINT_VERSION_BARE) {
        return GS_EVERSION;
    }
    if (parts != version + 1) {
        return GS_ECORRUPT;
    }
    gs_read_bin_exact(&reader, cluster, sizeof cluster);
    gs_clocks_restore(core, gs_read_uint(&reader));
    if (reader.error == 0 && memcmp(cluster, core->config.cluster.bytes, sizeof cluster) != 0) {
        return GS_ECORRUPT;
    }
    int error = 0;
    for (uint32_t left = gs_read_array(&reader, GS_VECTOR_MAX); left > 0 && error == 0; left--) {
        error = reader.error != 0 ? reader.error : read_origin(core, &reader);
    }
    if (error == 0 && version >= CHECKPOINT_VERSION_OPEN) {
        error = gs_base_read_attestation(core, &reader);
    }
    if (error == 0 && version == CHECKPOINT_VERSION) {
        error = gs_closing_read(core, &reader);
        gs_closing_restored(core);
    }
    error = error != 0 ? error : gs_reader_finish(&reader);
    if (error == 0) {
        error = gs_witness_resolve(core);
    }
    if (error == 0) {
        /* which batch changed what is not remembered */
        gs_digest_note_heads_restored(core);
        gs_idempotency_note_restored(core);
    }
    error = error != 0 ? error : gs_rewinding_restore_checkpoint(core, low, position, bytes);
    core->log.position = low;
    core->keep->checkpoint_position = position;
    core->truncation->low = core->base->attested ? low : 0;
    if (error == 0 && low < core->base->position) {
        error = GS_ECORRUPT; /* what lies between is gone */
    }
    return error == 0 || error == GS_ENOMEM || error == GS_EUNTRUSTED ? error : GS_ECORRUPT;
}

static void pass_over(struct gs_reader *reader, enum gs_keep_journal journal) {
    struct gs_arena arena = {0};
    if (journal == GS_KEEP_IDEMPOTENCY) {
        (void)gs_idempotency_read(reader, &arena);
    } else {
        gs_read_array_exact(reader, 4);
        for (int i = 0; i < 3; i++) {
            (void)gs_read_uint(reader);
        }
        (void)gs_read_bin(reader, SIZE_MAX);
    }
    gs_arena_close(&arena);
}

static int read_entries(struct gs_core *core, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                        struct gs_slice entries) {
    struct gs_reader reader;
    /* A keep that failed may be there all the same: the one after it has its entries once more. */
    uint64_t known = journal == GS_KEEP_IDEMPOTENCY ? core->keep->idempotency : core->keep->ledger;
    gs_manifest_check_entries(&core->keep->restored, journal, first, last);
    gs_reader_init(&reader, entries.bytes, entries.length);
    reader.nodes_left = UINT32_MAX;
    int error = 0;
    for (uint64_t number = first; error == 0 && number <= last; number++) {
        if (number <= known) {
            pass_over(&reader, journal);
            error = reader.error;
        } else if (journal == GS_KEEP_IDEMPOTENCY) {
            error = gs_idempotency_restore_numbered(core, number, &reader);
        } else {
            error = gs_ledger_read_entry(core, &reader, number);
        }
    }
    if (last <= known) {
        return error != 0 ? GS_ECORRUPT : gs_reader_finish(&reader);
    }
    if (error == 0 && journal == GS_KEEP_IDEMPOTENCY) {
        core->keep->idempotency = last;
        gs_idempotency_note_checkpoint(core);
    } else if (error == 0) {
        core->keep->ledger = last;
    }
    error = error != 0 ? error : gs_reader_finish(&reader);
    return error == 0 ? 0 : GS_ECORRUPT;
}

int gs_checkpoint_read_journal(struct gs_core *core, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                               struct gs_slice entries) {
    int error = 0;
    if (journal == GS_KEEP_REWIND_POINT) {
        gs_rewinding_restore_point(core, entries);
    } else {
        error = read_entries(core, journal, first, last, entries);
    }
    gs_rewinding_note_journals(core);
    return error;
}

static void note_kept(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_state *state) {
    gs_manifest_check_state(&core->keep->restored, state);
    cell->version = state->version;
    cell->silent_versions = state->marks.silent_versions;
    cell->updated = state->updated;
    cell->kept_position = state->position;
    memcpy(cell->kept_hash, state->hash, sizeof cell->kept_hash);
}

static bool is_valid(const struct gs_keep_state *state) {
    return gs_id_valid(state->type) && gs_id_valid(state->id);
}

/* Up to COLD_AT_ONCE that stay where they are until somebody asks for them; `ret_count`: how many. */
static int begin_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t most, uint32_t *ret_count) {
    struct gs_cell *cells[COLD_AT_ONCE];
    uint32_t count = 0;
    while (count < most && count < COLD_AT_ONCE && gs_cold_may_begin(core, &states[count]) &&
           is_valid(&states[count]) && !gs_core_is_foreign(core, states[count].type, states[count].id)) {
        count++;
    }
    *ret_count = count;
    int error = gs_cells_add_cold(core, states, count, cells);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        note_kept(core, cells[i], &states[i]);
        gs_cold_restore(core, cells[i], &states[i]);
        gs_spend_restored(core, cells[i]);
        gs_stored_values_restore(core, cells[i], states[i].marks.indexed);
    }
    gs_digest_note_states_restored(core);
    return error == GS_EINVAL ? GS_ECORRUPT : error;
}

static int read_state(struct gs_core *core, const struct gs_keep_state *state) {
    struct gs_cell *cell = gs_cell_get(core, state->type, state->id);
    struct gs_aggregate *aggregate = NULL;
    if (cell == NULL) {
        return GS_ECORRUPT; /* its name is invalid */
    }
    int error = gs_aggregate_decode(state->state.bytes, state->state.length, NULL, &aggregate);
    if (error != 0) {
        return GS_ECORRUPT;
    }
    gs_aggregate_free(cell->aggregate);
    cell->aggregate = aggregate;
    gs_cell_account(core, cell);
    note_kept(core, cell, state);
    cell->warm->kept_version = state->version;
    cell->warm->kept_bytes = (uint32_t)state->state.length;
    const bool has_expired = state->marks.has_expired || gs_expiry_list_find(core, cell, true) == 0;
    error = gs_cell_changed(core, cell) != 0 ? GS_ENOMEM : 0;
    if (error == 0 && has_expired) {
        gs_expiry_hide_rights(core, cell);
    }
    if (!state->marks.known && !gs_cold_is_off(core)) {
        gs_keep_touch(core, cell); /* so that the next start need not read it */
    }
    gs_digest_note_states_restored(core);
    if (error == 0) {
        gs_spend_restored(core, cell);
    }
    return error;
}

/* The manifest of an inherited checkpoint counts the row, but those of this core's checkpoints do not. */
static void skip_foreign(struct gs_core *core, const struct gs_keep_state *state) {
    const uint64_t before = core->keep->restored.found_sum;
    gs_manifest_check_state(&core->keep->restored, state);
    core->keep->sum_change -= core->keep->restored.found_sum - before;
    core->keep->has_foreign_states = true;
}

int gs_checkpoint_read_states(struct gs_core *core, const struct gs_keep_state *states, uint32_t count) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < count;) {
        if (gs_core_is_foreign(core, states[i].type, states[i].id)) {
            skip_foreign(core, &states[i++]);
            continue;
        }
        uint32_t cold = 0;
        error = begin_cold(core, states + i, count - i, &cold);
        i += cold;
        if (error == 0 && cold == 0) {
            error = read_state(core, &states[i++]);
        }
    }
    return error;
}

const char *gs_checkpoint_mismatch(const struct gs_core *core) {
    return core->base->position == 0 || core->keep->is_inherited ? gs_manifest_check_end(&core->keep->restored) : NULL;
}

bool gs_checkpoint_lacks_keys(const struct gs_core *core) {
    return gs_manifest_lacks_entries(&core->keep->restored, GS_KEEP_IDEMPOTENCY);
}

bool gs_checkpoint_is_verifiable(const struct gs_core *core) {
    return core->keep->restored.has_manifest || (core->base->attested && !core->keep->is_inherited);
}

uint64_t gs_checkpoint_census(const struct gs_core *core) {
    uint64_t sum = 0;
    for (const struct gs_table_entry *entry = gs_table_next(&core->cells.table, NULL); entry != NULL;
         entry = gs_table_next(&core->cells.table, entry)) {
        const struct gs_cell *cell = (const struct gs_cell *)entry;
        sum += gs_census_term(gs_cell_type(cell), gs_cell_id(cell), cell->version);
    }
    return sum;
}

int gs_checkpoint_load_state(struct gs_core *core, struct gs_cell *cell) {
    const bool had_list = cell->has_redo_list;
    const int error = gs_cold_fetch(core, cell);
    return error == 0 && had_list ? gs_cell_changed(core, cell) : error; /* it may have ceased to exist */
}

int gs_checkpoint_verify(struct gs_core *core) {
    if (gs_checkpoint_mismatch(core) != NULL) {
        return GS_ECORRUPT;
    }
    if (core->log.position != core->keep->checkpoint_position) {
        return 0;
    }
    const int error = gs_redo_visit_doubtful(core, gs_checkpoint_load_state);
    return error != 0 ? error : gs_base_check_root(core);
}

void gs_checkpoint_write_snapshot(struct gs_core *core, const struct gs_digest_tree *attested, uint32_t keys_max,
                                  struct gs_keep *keep) {
    GS_ASSERT(keys_max > 0);
    gs_idempotency_write_journal(core, 0, keys_max, &keep->journals[GS_KEEP_IDEMPOTENCY]);
    gs_ledger_write_journal(core, 0, &keep->journals[GS_KEEP_LEDGER]);
    write_core(core, attested, keep);
}
