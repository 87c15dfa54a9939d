/* Copies a log between any two engines, in bounded memory. Records retain their positions. */
#ifndef GS_NODE_BACKUP_LOG_COPY_H
#define GS_NODE_BACKUP_LOG_COPY_H

#include "node/store/conversion.h"

/* Appends the records after the base to `to`, which must have the same base and no later record. Checksums and hash
 * chains are verified. `*ret_last` is the last position of the log. Returns GS_ECORRUPT or an error of either store,
 * and fills in `problem`. */
int gs_log_copy(struct gs_history_reader *from, struct gs_store *to, const struct gs_copy_progress *progress,
                uint64_t *ret_last, struct gs_problem *problem);

#endif
