/* The causal queue: verified batches that came before what they build on. One list an origin, by first_seq; bounded in
 * bytes over all origins. What finds no room is dropped: it will be asked for again, because the vector says that it is
 * missing. */
#include "node/core/receive/causal.h"
#include "node/base/assertion.h"
#include "node/core/forks/old_deps.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <stdlib.h>
#include <string.h>

enum { BACKLOG_BYTES = GS_CREDIT_PARTS / 2 * GS_CORE_PULL_BYTES, BACKLOG_MS = 10000 };

/* True if a log read has shown that a dependency of the batch, `*ret_dep`, is on another branch. */
static bool find_refuted(const struct gs_core *core, const struct gs_batch_head *head, struct gs_head *ret_dep) {
    const struct gs_origin_state *writer = gs_registry_find(core, &head->origin);
    if (writer == NULL || !writer->old_deps.is_refuted ||
        memcmp(&writer->old_deps.batch, &head->hash, sizeof head->hash) != 0) {
        return false;
    }
    *ret_dep = writer->old_deps.wanted;
    return true;
}

bool gs_causal_unblocked(const struct gs_core *core, const struct gs_batch_head *head, struct gs_head *ret_blocker) {
    for (uint32_t i = 0; i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        const struct gs_origin_state *origin = gs_registry_find(core, &dep.origin);
        if (gs_vector_seq(&core->origins.applied, &dep.origin) < dep.seq ||
            gs_registry_check_end(origin, dep.seq, &dep.hash) != 0) {
            *ret_blocker = dep;
            return false;
        }
    }
    return !find_refuted(core, head, ret_blocker);
}

bool gs_causal_ready(const struct gs_core *core, const struct gs_batch_head *head) {
    struct gs_head blocker;
    return gs_causal_unblocked(core, head, &blocker);
}

static bool has_room(const struct gs_core *core, const struct gs_origin_state *origin, size_t size) {
    return core->stats.causal_bytes + size <= GS_CORE_CAUSAL_BYTES_MAX &&
           origin->waiting_bytes + size <= GS_CORE_CAUSAL_ORIGIN_BYTES_MAX;
}

static void remove_batch(struct gs_core *core, struct gs_origin_state *origin, struct gs_waiting **link) {
    struct gs_waiting *waiting = *link;
    struct gs_waiting *finger = origin->waiting->finger;
    *link = waiting->next;
    if (origin->waiting != NULL) {
        origin->waiting->finger = finger != waiting ? finger : NULL;
    }
    core->stats.causal_bytes -= sizeof *waiting + waiting->length;
    origin->waiting_bytes -= sizeof *waiting + waiting->length;
    free(waiting);
}

/* Later batches are of no use before an earlier one, so they must not keep it out of the queue. */
static void drop_after(struct gs_core *core, struct gs_origin_state *origin, uint64_t first_seq) {
    struct gs_waiting **link = &origin->waiting;
    for (; *link != NULL && (*link)->first_seq < first_seq; link = &(*link)->next) {
        origin->waiting_last = *link;
    }
    while (*link != NULL) {
        remove_batch(core, origin, link);
    }
}

void gs_causal_put(struct gs_core *core, struct gs_origin_state *origin, const struct gs_batch_head *head,
                   struct gs_slice record) {
    struct gs_waiting **link = &origin->waiting;
    if (origin->waiting != NULL && origin->waiting_last->first_seq < head->first_seq) {
        link = &origin->waiting_last->next; /* as a rule they come in order */
    } else if (origin->waiting != NULL && origin->waiting->finger != NULL &&
               origin->waiting->finger->first_seq < head->first_seq) {
        link = &origin->waiting->finger->next;
    }
    while (*link != NULL && (*link)->first_seq < head->first_seq) {
        link = &(*link)->next;
    }
    if (*link != NULL && (*link)->first_seq == head->first_seq) {
        origin->waiting->finger = *link;
        core->stats.batches_duplicate++;
        return;
    }
    size_t size = sizeof **link + record.length;
    if (*link != NULL && !has_room(core, origin, size)) {
        drop_after(core, origin, head->first_seq);
    }
    if (!has_room(core, origin, size)) {
        return;
    }
    struct gs_waiting *waiting = malloc(sizeof *waiting + record.length);
    waiting->first_seq = head->first_seq;
    waiting->last_seq = gs_batch_last_seq(head);
    waiting->length = record.length;
    waiting->blocker = (struct gs_head){0};
    waiting->is_cold = false;
    waiting->arrivals = 0;
    waiting->backlog_mono_ms = 0;
    memcpy(waiting->record, record.bytes, record.length);
    waiting->next = *link;
    *link = waiting;
    origin->waiting->finger = waiting;
    origin->waiting_last = waiting->next == NULL ? waiting : origin->waiting_last;
    core->stats.causal_bytes += size;
    origin->waiting_bytes += size;
}

void gs_causal_note_delay(const struct gs_core *core, struct gs_origin_state *origin) {
    if (origin->waiting != NULL && origin->waiting->backlog_mono_ms == 0) {
        origin->waiting->backlog_mono_ms = core->mono_ms + BACKLOG_MS;
    }
}

bool gs_causal_is_backlogged(const struct gs_core *core) {
    for (uint32_t i = 0; core->stats.causal_bytes >= BACKLOG_BYTES && i < core->origins.count; i++) {
        const struct gs_waiting *first = core->origins.list[i]->waiting;
        if (first != NULL && core->mono_ms < first->backlog_mono_ms) {
            return true;
        }
    }
    return false;
}

void gs_causal_wake(struct gs_origin_state *origin) {
    if (origin->waiting != NULL) {
        origin->waiting->is_cold = false;
    }
}

void gs_causal_pop(struct gs_core *core, struct gs_origin_state *origin) {
    GS_ASSERT(origin->waiting != NULL);
    remove_batch(core, origin, &origin->waiting);
}

void gs_causal_clear(struct gs_core *core, struct gs_origin_state *origin) {
    while (origin->waiting != NULL) {
        gs_causal_pop(core, origin);
    }
}

bool gs_causal_peek(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_batch_head *ret_head) {
    const struct gs_waiting *first = origin->waiting;
    return first != NULL && first->first_seq <= gs_vector_seq(&core->origins.applied, &origin->origin) + 1 &&
           gs_record_parse_head(gs_slice_make(first->record, first->length), NULL, ret_head) == 0;
}
