/* Stores the name of a region's timeline (backup.h) in a note. After a point-in-time recovery, the name
 * changes the cluster id on the region's links to its peers. A region that starts empty takes the name from
 * GS_TIMELINE. */
#ifndef GS_NODE_BACKUP_TIMELINE_H
#define GS_NODE_BACKUP_TIMELINE_H

#include "gossip/batch.h"
#include "node/store/note_place.h"

enum { GS_TIMELINE_MAX = 32 }; /* the maximum length in bytes of a timeline's name, which uses [a-z0-9-] */

bool gs_timeline_valid(const char *name);
/* Generates a new random timeline name. */
void gs_timeline_generate(char ret_name[GS_TIMELINE_MAX + 1]);

/* Reads the name of the region's timeline, which is "" for the original one. If the place has no store, it reads
 * the file in the place's folder. Errors: GS_EFORMAT, and those of gs_note_rows_read and gs_notes_read. */
int gs_timeline_read(const struct gs_note_place *notes, char ret_name[GS_TIMELINE_MAX + 1], struct gs_problem *problem);
/* Stores the timeline's name durably. */
int gs_timeline_write(const struct gs_note_place *notes, const char *name, struct gs_problem *problem);

/* Returns the cluster id that links use on this timeline. For "", that is `cluster` itself. */
gs_cluster gs_timeline_cluster(const gs_cluster *cluster, const char *name);

#endif
