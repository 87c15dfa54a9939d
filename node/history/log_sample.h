/* Estimates how the retained log divides among the aggregate types, from a bounded sample of its records. */
#ifndef GS_NODE_HISTORY_LOG_SAMPLE_H
#define GS_NODE_HISTORY_LOG_SAMPLE_H

#include "node/store/history.h"

enum { GS_LOG_SAMPLE_RECORDS = 2000, GS_LOG_SAMPLE_MS = 1000 };

struct gs_log_sample {
    /* Receives each change of a sampled record, with its gs_change_log_bytes. */
    void (*visit)(void *context, struct gs_slice type, uint64_t bytes);
    void *context;
    uint64_t positions, sampled; /* set by gs_log_sample; if they are equal, the sample is the whole log */
    uint64_t progress;           /* set too: it grows with each record that is appended or removed */
    uint64_t generation;         /* set too: that of the reader */
    bool is_reused;              /* set too: nothing was visited, because the visits of the earlier sample still hold */
};

/* Returns 0 or an error of the reader. It skips damaged records. It reuses the sample `earlier`, which may be zeroed,
 * if at most 3% of the log has changed since. */
int gs_log_sample(struct gs_history_reader *reader, const struct gs_log_sample *earlier, struct gs_log_sample *sample);

#endif
