#include "node/core/forks/saved_records.h"

#include "gossip/run.h"
#include "gossip/sealed.h"
#include "node/core/forks/fork.h"

#include <stdlib.h>
#include <string.h>

#define ENDORSEMENT_CONTEXT "globalstate/saved/v1"

struct verification {
    struct gs_batch_head *tails; /* owned; each origin's last batch so far */
    uint32_t count, capacity;
    uint64_t events;
};

static int extend_chain(struct verification *all, const struct gs_batch_head *head) {
    uint32_t at = 0;
    while (at < all->count && !gs_origin_equal(&all->tails[at].origin, &head->origin)) {
        at++;
    }
    if (at < all->count && !gs_run_continues(&all->tails[at], head)) {
        return GS_ECHAIN;
    }
    gs_array_grow(NULL, &all->tails, at, &all->capacity, 4, sizeof *head);
    all->tails[at] = *head;
    all->count += at == all->count ? 1 : 0;
    all->events += head->count;
    return 0;
}

static int verify_record(struct verification *all, struct gs_reader *reader) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_record_read(reader, &record);
    error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    error = error != 0 ? error : gs_record_attach(&record, events, head.count);
    error = error != 0 ? error : gs_removals_verify(NULL, &head, events);
    gs_arena_close(&arena);
    return error != 0 ? error : extend_chain(all, &head);
}

/* The last signature covers the chain. A relay may have corrupted the others before they were stored (gossip/run.h). */
static int verify_tail(const struct gs_batch_head *tail, const struct gs_trust *trust) {
    const struct gs_trust_entry *author = gs_trust_find_origin(trust, &tail->origin, &tail->incarnation);
    return author != NULL ? gs_batch_verify(tail, &author->key) : GS_EUNTRUSTED;
}

/* Reads the events that are done, each as a record and an index, and then the fates, if there are any. */
static int read_progress(struct gs_reader *reader, uint32_t records, uint64_t events) {
    const uint32_t flat = gs_read_array(reader, UINT32_MAX);
    bool is_valid = flat % 2 == 0;
    for (uint32_t i = 0; is_valid && i < flat && reader->error == 0; i++) {
        is_valid = gs_read_uint(reader) < (i % 2 == 0 ? records : GS_BATCH_EVENTS_MAX);
    }
    const struct gs_slice fates = reader->at != reader->end ? gs_read_bin(reader, SIZE_MAX) : (struct gs_slice){0};
    for (size_t i = 0; is_valid && i < fates.length; i++) {
        is_valid = fates.length == events && fates.bytes[i] <= GS_FATE_REPEATED;
    }
    return is_valid ? 0 : GS_EFORMAT;
}

/* Verifies all but the signatures. */
static int read_note(struct gs_slice note, struct verification *all) {
    struct gs_reader reader;
    gs_reader_init(&reader, note.bytes, note.length);
    reader.nodes_left = UINT32_MAX; /* each record is bounded by itself */
    const uint32_t members = gs_read_array(&reader, 3);
    const uint32_t version = gs_read_u32(&reader, GS_SAVED_VERSION_LISTED);
    const uint32_t records = gs_read_array(&reader, UINT32_MAX);
    int error = members < 2 || version < GS_SAVED_VERSION ? GS_EFORMAT : 0;
    for (uint32_t i = 0; error == 0 && i < records; i++) {
        error = verify_record(all, &reader);
    }
    error = error == 0 && members == 3 ? read_progress(&reader, records, all->events) : error;
    return error != 0 ? error : gs_reader_finish(&reader);
}

void gs_saved_records_endorse(struct gs_buffer *note, const struct gs_trust *trust, const struct gs_key_pair *keys) {
    struct verification all = {0};
    const int error = read_note(gs_slice_make(note->bytes, note->length), &all);
    for (uint32_t i = 0; error == 0 && i < all.count; i++) {
        const struct gs_batch_head *tail = &all.tails[i];
        if (verify_tail(tail, trust) == GS_ESIGNATURE) {
            gs_sign(keys, ENDORSEMENT_CONTEXT, &tail->hash, note->bytes + (tail->signature - note->bytes));
        }
    }
    free(all.tails);
}

int gs_saved_records_verify(struct gs_slice note, const struct gs_trust *trust, const gs_cluster *cluster,
                            bool is_copy) {
    struct verification all = {0};
    int error = read_note(note, &all);
    for (uint32_t i = 0; error == 0 && i < all.count; i++) {
        const struct gs_batch_head *tail = &all.tails[i];
        error = verify_tail(tail, trust);
        /* The region's key may have been rotated since the endorsement. */
        for (uint32_t j = 0; error == GS_ESIGNATURE && !is_copy && j < trust->count; j++) {
            error = gs_verify(&trust->entries[j].key, ENDORSEMENT_CONTEXT, &tail->hash, tail->signature);
        }
        error = error == 0 && memcmp(&tail->cluster, cluster, sizeof *cluster) != 0 ? GS_ECLUSTER : error;
    }
    free(all.tails);
    return error == 0 || error == GS_EUNTRUSTED || error == GS_ECLUSTER ? error : GS_ECORRUPT;
}
