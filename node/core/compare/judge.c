/* Who is right? The log at the cut says what both sides should have: the side whose state is something else is at
 * fault. */
#include "node/base/secret_types.h"
#include "node/core/compare/compare.h"
#include "node/core/compare/session.h"
#include "node/core/compare/verify.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/state/erasure.h"

#include <string.h>

enum { FIELDS_SHOWN = 8, ERASED_BYTES_MAX = 16 /* of the encoded erased state */ };

static bool same(const gs_hash *a, const gs_hash *b, size_t bytes) {
    return memcmp(a->bytes, b->bytes, bytes) == 0;
}

void gs_verify_note_repaired(struct gs_verify *verify, const char *name) {
    verify->repaired++;
    for (uint32_t i = 0; i < verify->difference_count; i++) {
        if (strcmp(verify->differences[i].name, name) == 0) {
            verify->differences[i].repaired = true;
        }
    }
}

static uint32_t find_fault(const struct gs_comparison *c, const struct gs_verify_item *item,
                           const struct gs_core_event *event) {
    struct gs_slice name = gs_slice_make(item->name, strlen(item->name));
    bool made = event->rebuilt.version > 0;
    gs_hash log = {{0}};
    int error = event->rebuilt.error;
    if (error == 0 && made) {
        error = gs_rebuilt_hash(c, name, event->rebuilt.state, &log);
    }
    if (error != 0) {
        return GS_FAULT_LOG;
    }
    bool ours = item->here == made && (!made || same(&item->ours, &log, GS_HASH_SIZE));
    bool theirs = item->there == made &&
                  (!made || same(&item->theirs, &log, item->there_in_full ? GS_HASH_SIZE : GS_COMPARE_HASH_SIZE));
    return (ours ? 0 : GS_FAULT_LOCAL) | (theirs ? 0 : GS_FAULT_REMOTE);
}

/* What differs between what we have (or, where memory went on, should have) and what the peer has. */
static void describe(struct gs_core *core, const struct gs_comparison *c, const struct gs_verify_item *item,
                     const struct gs_core_event *event, struct gs_buffer *out) {
    struct gs_slice name = gs_slice_make(item->name, strlen(item->name));
    gs_digest_path path = gs_digest_path_of(c->tree.key, name);
    struct gs_digest_leaf leaf;
    struct gs_aggregate *rebuilt = NULL;
    struct gs_aggregate *theirs = NULL;
    const struct gs_aggregate *ours =
        gs_digest_tree_find(&c->tree, &path, &leaf) ? gs_comparison_memory(core, c, &leaf) : NULL;
    int error = 0;
    if (ours == NULL && item->here && event->rebuilt.error == 0 && event->rebuilt.version > 0) {
        error = gs_aggregate_decode(event->rebuilt.state.bytes, event->rebuilt.state.length, NULL, &rebuilt);
        ours = rebuilt;
    }
    if (error == 0 && item->there_in_full) {
        error = gs_aggregate_decode(item->state.bytes, item->state.length, NULL, &theirs);
    }
    /* A report does not need the scope admin, so it must not quote the source of an action, a seed or a reason. */
    const bool is_secret = gs_type_is_confidential(gs_slice_make(item->name, strcspn(item->name, "/")));
    if (error == 0 && !is_secret) {
        gs_field_diff(ours, theirs, FIELDS_SHOWN, out);
    } else {
        gs_buffer_text(out, "[]");
    }
    gs_aggregate_free(rebuilt);
    gs_aggregate_free(theirs);
}

static void note_mends(struct gs_verify *verify, const char *name, uint32_t fault) {
    for (uint32_t side = GS_FAULT_LOCAL; side <= GS_FAULT_REMOTE; side <<= 1) {
        if ((fault & side) == 0) {
            continue;
        }
        gs_array_reserve((void **)&verify->mends, &verify->mend_capacity, verify->mend_count, sizeof *verify->mends);
        struct gs_verify_mend *mend = &verify->mends[verify->mend_count++];
        *mend = (struct gs_verify_mend){.ours = side == GS_FAULT_LOCAL};
        memcpy(mend->name, name, sizeof mend->name);
    }
}

/* An erasure can take effect ahead of the cut, on either side. The other side then receives it with later events. */
static bool is_erased_ahead(struct gs_core *core, const struct gs_comparison *c, const struct gs_verify_item *item) {
    struct gs_slice type;
    struct gs_slice id;
    struct gs_aggregate *theirs = NULL;
    if (gs_name_split(gs_slice_make(item->name, strlen(item->name)), &type, &id) && gs_erasure_has(core, type, id)) {
        return !gs_erasures_are_within(core, &c->cut);
    }
    bool erased = item->there_in_full && !gs_vector_covers(&c->cut, &c->theirs) &&
                  item->state.length <= ERASED_BYTES_MAX &&
                  gs_aggregate_decode(item->state.bytes, item->state.length, NULL, &theirs) == 0 &&
                  gs_aggregate_is_erased(theirs);
    gs_aggregate_free(theirs);
    return erased;
}

void gs_verify_judge(struct gs_core *core, const struct gs_comparison *c, const struct gs_verify_item *item,
                     const struct gs_core_event *event) {
    struct gs_verify *verify = c->verify;
    if (is_erased_ahead(core, c, item)) {
        verify->erased++;
        return;
    }
    const uint32_t fault = find_fault(c, item, event);
    if (fault == 0) {
        return; /* a few bytes of hash that differed by where they were cut */
    }
    verify->differing++;
    core->stats.verify_differing++;
    if (verify->difference_count < GS_VERIFY_SHOWN) {
        gs_array_reserve((void **)&verify->differences, &verify->difference_capacity, verify->difference_count,
                         sizeof *verify->differences);
        struct gs_difference *difference = &verify->differences[verify->difference_count++];
        *difference = (struct gs_difference){.fault = fault};
        memcpy(difference->name, item->name, sizeof difference->name);
        describe(core, c, item, event, &difference->fields);
    }
    if (verify->mend) {
        note_mends(verify, item->name, fault);
    }
}
