/* Stores the name of a region's timeline (backup.h) in a metadata file (note). After a point-in-time recovery, the name
 * changes the cluster id on the region's links to its peers. A region that starts empty takes the name from
 * GS_TIMELINE. */
#ifndef GS_NODE_BACKUP_TIMELINE_H
#define GS_NODE_BACKUP_TIMELINE_H

#include "gossip/batch.h"
#include "node/store/shared.h"

enum { GS_TIMELINE_MAX = 32 }; /* the maximum length in bytes of a timeline's name, which uses [a-z0-9-] */

bool gs_timeline_valid(const char *name);
/* Generates a new random timeline name. */
void gs_timeline_generate(char ret_name[GS_TIMELINE_MAX + 1]);

/* Reads the name of the region's timeline, which is "" for the original one. Errors: GS_EIO, GS_EFORMAT, GS_ESTORE. */
int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1], struct gs_problem *problem);
/* Stores the timeline's name durably. */
int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem);

/* Returns the cluster id that links use on this timeline. For "", that is `cluster` itself. */
gs_cluster gs_timeline_cluster(const gs_cluster *cluster, const char *name);

#endif
