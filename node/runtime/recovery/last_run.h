/* The note of what was numbered last (node/core/identity/numbered.h), in a file on tmpfs: it outlives the process, and
 * neither the machine nor a copy of its disk has it. A start whose log ends where it says goes on at once, whoever is
 * away.
 *
 * The file is named after the region's key and locked while a node runs. It counts only for the key, the cluster and
 * the boot that it was written in. Where there is none (no tmpfs, no rights, another run has it) the node does without:
 * it asks the other regions, as any start on a new machine does. */
#ifndef GS_NODE_SERVE_LAST_RUN_H
#define GS_NODE_SERVE_LAST_RUN_H

#include "gossip/statement.h"
#include "node/base/shard.h"
#include "node/core/identity/numbered.h"

struct gs_last_run;

/* Opens the key's file in the folder, which must be on tmpfs. NULL, with the reason, if that cannot be. `ret_reason`
 * has static storage. */
struct gs_last_run *gs_last_run_open(const char *folder, const gs_public_key *key, const gs_cluster *cluster,
                                     struct gs_shard shard, const char **ret_reason);
/* A name for this machine, made of /etc/machine-id; as it was if there is none. */
void gs_last_run_name_machine(gs_instance *machine);
/* What is noted; NULL: nothing. Borrowed until the next call. */
const struct gs_numbered *gs_last_run_read(const struct gs_last_run *last_run);
/* Notes it, if it is news. What cannot be written ends the file: nothing stale must stay. */
void gs_last_run_write(struct gs_last_run *last_run, const struct gs_numbered *numbered);
/* Empties and closes the file. Later calls read and write nothing. NULL is allowed. */
void gs_last_run_erase(struct gs_last_run *last_run);
/* The file stays. */
void gs_last_run_free(struct gs_last_run *last_run);

#endif
