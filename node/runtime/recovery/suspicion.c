#include "node/runtime/recovery/suspicion.h"

#include "node/base/system/background.h"

#include <globalstate/error.h>

enum {
    SCAN_AGAIN_MS = 60000,   /* the pause between scans of an intact log, whatever else is damaged */
    SCAN_PAUSE_FACTOR = 20,  /* a damaged log is scanned again after that, plus this multiple of a scan's duration */
    QUIET_MS = 30000,        /* damage outside the log and the index is over if no reader has met it for so long */
    REINDEX_FIRST_MS = 5000, /* between two rebuilds of the history index; it doubles up to REINDEX_MS */
    REINDEX_MS = 3600000,
    HEALED_MS = 15000 /* a reader may have met a record before it was repaired, and report that late */
};

bool gs_suspicion_poll(struct gs_suspicion *suspicion, struct gs_suspicion_poll poll, uint64_t now_ms) {
    struct gs_findings *found = &suspicion->findings;
    const bool met = poll.met_index_damage || poll.met_other_damage;
    const uint64_t age_ms = now_ms - found->scanned_ms;
    found->is_in_index = found->is_in_index || poll.met_index_damage;
    found->met_ms = met ? now_ms : found->met_ms;
    if (!found->is_in_index && now_ms - found->met_ms >= QUIET_MS && age_ms >= QUIET_MS) {
        found->is_beside_log = false;
    }
    const bool is_known = (found->is_beside_log || found->is_unreadable) && age_ms < SCAN_AGAIN_MS;
    /* A new peer may have the records that no earlier one had. */
    found->links = found->links < poll.links ? found->links : poll.links;
    const bool has_new_peer = suspicion->records > 0 && poll.links > found->links;
    /* A health condition must end when its cause has, which only another scan can show. */
    const uint64_t took_ms = found->scanned_ms > found->begun_ms ? found->scanned_ms - found->begun_ms : 0;
    const bool is_outdated = (suspicion->records > 0 || found->is_unexplained) && !poll.is_scanning &&
                             age_ms >= SCAN_AGAIN_MS + took_ms * SCAN_PAUSE_FACTOR;
    const bool is_due = poll.has_core && ((met && !is_known) || has_new_peer || is_outdated);
    found->is_unexplained = found->is_unexplained || (is_due && met);
    return is_due;
}

void gs_suspicion_begin_scan(struct gs_suspicion *suspicion, uint64_t now_ms) {
    suspicion->findings.begun_ms = now_ms;
}

void gs_suspicion_end_scan(struct gs_suspicion *suspicion, uint32_t healed, uint32_t left, int error, uint32_t links,
                           uint64_t now_ms) {
    struct gs_findings *found = &suspicion->findings;
    found->scanned_ms = now_ms;
    if (error != 0 && error != GS_ECORRUPT) {
        return; /* a scan that has failed proves no damage, and is repeated */
    }
    suspicion->records = left;
    found->healed_ms = healed > 0 ? now_ms : found->healed_ms;
    const bool is_late = found->healed_ms > 0 && now_ms - found->healed_ms < HEALED_MS;
    found->is_unreadable = error == GS_ECORRUPT;
    found->links = links;
    found->is_beside_log = found->is_beside_log || (found->is_unexplained && left == 0 && !is_late);
    found->is_in_index = found->is_in_index && !is_late;
    found->is_unexplained = false;
}

/* The index is rebuilt from the log, so a scan must have found the log intact. */
bool gs_suspicion_take_reindex(struct gs_suspicion *suspicion, uint64_t now_ms) {
    const struct gs_findings *found = &suspicion->findings;
    if (!found->is_in_index || !found->is_beside_log || suspicion->records > 0 || found->is_unreadable ||
        now_ms - suspicion->reindexed_ms < suspicion->reindex_pause_ms) {
        return false;
    }
    suspicion->reindexed_ms = now_ms;
    suspicion->reindex_pause_ms = gs_backoff_ms(suspicion->reindex_pause_ms, REINDEX_FIRST_MS, REINDEX_MS);
    return true;
}

void gs_suspicion_forget(struct gs_suspicion *suspicion) {
    suspicion->findings = (struct gs_findings){0};
}
