/* Reads the cluster id that a log signs, so that no command has to take it from a setting. */
#ifndef GS_NODE_STORE_LOG_CLUSTER_ID_H
#define GS_NODE_STORE_LOG_CLUSTER_ID_H

#include "node/store/history.h"

/* Takes the id from the base, or else from the first two intact records that agree, or from the only intact record. So
 * one damaged record never decides. The reader must be in a transaction. Returns 0, GS_ENOTFOUND for an empty log,
 * GS_ECORRUPT if damage hides the id, or an error of the reader. */
int gs_log_read_cluster(struct gs_history_reader *reader, gs_cluster *ret_cluster);

#endif
