/* The timeline of a region (backup.h): what its links carry in place of the cluster's id once all regions were taken
 * back to an earlier moment. A note beside the log remembers it; a region that begins empty is told (GS_TIMELINE). */
#ifndef GS_NODE_BACKUP_TIMELINE_H
#define GS_NODE_BACKUP_TIMELINE_H

#include "gossip/batch.h"
#include "node/store/shared.h"

enum { GS_TIMELINE_MAX = 32 }; /* bytes of a name, [a-z0-9-] */

bool gs_timeline_valid(const char *name);
/* A name that nobody has used. */
void gs_timeline_draw(char ret_name[GS_TIMELINE_MAX + 1]);

/* The timeline that the notes remember; "" for the first one. GS_EIO, GS_EFORMAT, GS_ESTORE. */
int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1], struct gs_problem *problem);
/* Remembers it, durably. */
int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem);

/* What links say in place of the cluster's id; the cluster's id itself for "". */
gs_cluster gs_timeline_cluster(const gs_cluster *cluster, const char *name);

#endif
