/* A region's timeline (backup.h) changes the cluster id on its links after a point-in-time recovery. A note stores its
 * name. A region that starts empty takes it from GS_TIMELINE. */
#ifndef GS_NODE_BACKUP_TIMELINE_H
#define GS_NODE_BACKUP_TIMELINE_H

#include "gossip/batch.h"
#include "node/store/shared.h"

enum { GS_TIMELINE_MAX = 32 }; /* bytes of a name, [a-z0-9-] */

bool gs_timeline_valid(const char *name);
/* Generates a new random timeline name. */
void gs_timeline_generate(char ret_name[GS_TIMELINE_MAX + 1]);

/* Reads the stored name, which is "" for the original timeline. Errors: GS_EIO, GS_EFORMAT, GS_ESTORE. */
int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1], struct gs_problem *problem);
/* Stores the timeline's name durably. */
int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem);

/* Returns the cluster id that links use on this timeline. For "", that is `cluster` itself. */
gs_cluster gs_timeline_cluster(const gs_cluster *cluster, const char *name);

#endif
