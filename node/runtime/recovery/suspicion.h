/* Weighs the reports of damage in a running node's store, and decides when the log is scanned and when the history
 * index counts as damaged. Like machine.h, it is pure. All times are monotonic. */
#ifndef GS_NODE_RUNTIME_RECOVERY_SUSPICION_H
#define GS_NODE_RUNTIME_RECOVERY_SUSPICION_H

#include <stdbool.h>
#include <stdint.h>

/* All zeros is the initial state. Only the functions below write it. */
struct gs_suspicion {
    uint32_t records; /* that the last scan has left damaged */
    uint64_t reindexed_ms, reindex_pause_ms;
    struct gs_findings {
        bool is_unexplained; /* a reader has met damage, and no scan has ended since */
        bool is_unreadable;  /* the structure of the database is damaged where the log is */
        bool is_beside_log;  /* the log is intact, so data that is derived from it is damaged */
        bool is_in_index;    /* a reader of the history index has met damage */
        uint64_t met_ms, begun_ms, scanned_ms, healed_ms;
        uint32_t links; /* how many links were asked in vain; fewer once one has ended */
    } findings;
};

struct gs_suspicion_poll {
    bool met_index_damage, met_other_damage; /* since the previous poll */
    bool has_core, is_scanning;
    uint32_t links;
};

/* Returns true if a scan is due. Call it several times a second. */
bool gs_suspicion_poll(struct gs_suspicion *suspicion, struct gs_suspicion_poll poll, uint64_t now_ms);
void gs_suspicion_begin_scan(struct gs_suspicion *suspicion, uint64_t now_ms);
/* `healed`, `left` and `error` are the healer's result. */
void gs_suspicion_end_scan(struct gs_suspicion *suspicion, uint32_t healed, uint32_t left, int error, uint32_t links,
                           uint64_t now_ms);
/* Returns true if the history index is to be rebuilt now, and then begins the pause before the next rebuild. */
bool gs_suspicion_take_reindex(struct gs_suspicion *suspicion, uint64_t now_ms);
/* Call it when the derived data has been replaced. */
void gs_suspicion_forget(struct gs_suspicion *suspicion);

#endif
