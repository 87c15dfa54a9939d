/* Bans: subjects whose requests no region answers.
 *
 * What was decided about a subject is the one register of the aggregate gs.ban/ID, a list that holds one map: "at",
 * "banned", "by", "reason", "subject", "until". A lifting is such a decision, too, with "banned" false. So of a ban and
 * a lifting that did not know of each other the same one holds everywhere, and the other is in the conflict ledger,
 * whole. Nobody writes that a ban is over: each region compares `until` with its clock. */
#ifndef GS_NODE_MODEL_BAN_H
#define GS_NODE_MODEL_BAN_H

#include "gossip/batch.h"

#include <globalstate/memory.h>

#define GS_BAN_TYPE "gs.ban"
#define GS_BAN_MEMBER "ban" /* the register */

enum {
    GS_BAN_SUBJECT_MAX = 256, /* bytes, as in tokens */
    GS_BAN_REASON_MAX = 1024, /* bytes */
    GS_BAN_ID_SIZE = GS_ID_BYTES_MAX + 1
};

#define GS_BAN_FOR_EVER UINT64_MAX

/* A decision; slices are borrowed. */
struct gs_ban {
    struct gs_slice subject;
    struct gs_slice reason; /* may be empty in a lifting */
    struct gs_slice by;     /* the subject of who decided */
    uint64_t at_ms;         /* since 1970 */
    uint64_t until_ms;      /* no longer from then on; GS_BAN_FOR_EVER */
    bool banned;            /* false: lifted */
};

/* The id of the aggregate, in `ret_id`: the subject itself where that is an id without ":". Other bytes become ":" and
 * two hexadecimal digits; what is too long then, "::" and a hash. No two subjects share one. */
struct gs_slice gs_ban_id(struct gs_slice subject, char ret_id[GS_BAN_ID_SIZE]);

/* Appends the register's value. */
void gs_ban_write(const struct gs_ban *ban, struct gs_buffer *out);
/* Reads one; `ret_ban` borrows from it. GS_EFORMAT for what gs_ban_write would not have written, or of a subject whose
 * decisions belong to another id. */
int gs_ban_read(struct gs_slice id, struct gs_slice value, struct gs_ban *ret_ban);

#endif
