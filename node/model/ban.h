/* Bans. Every region rejects the requests of a banned subject.
 *
 * The decision about a subject is the only register of the aggregate gs.ban/ID, a list that holds one map: "at",
 * "banned", "by", "reason", "subject", "until". Lifting a ban is also a decision, with "banned" false. Of two
 * concurrent decisions, the same one therefore wins everywhere, and the conflict ledger has the other in full. No event
 * ends a temporary ban: each region compares `until` with its clock. */
#ifndef GS_NODE_MODEL_BAN_H
#define GS_NODE_MODEL_BAN_H

#include "gossip/batch.h"
#include "node/base/secret_types.h"

#include <globalstate/memory.h>

#define GS_BAN_MEMBER "ban" /* the register of a gs.ban aggregate that holds the decision */

enum {
    GS_BAN_SUBJECT_MAX = 256, /* in bytes; equal to the limit for a token's subject */
    GS_BAN_REASON_MAX = 1024, /* the maximum length of a ban's reason, in bytes */
    GS_BAN_ID_SIZE = GS_ID_BYTES_MAX + 1
};

#define GS_BAN_FOR_EVER UINT64_MAX

/* A decision to ban a subject or to lift its ban. The slices are borrowed. */
struct gs_ban {
    struct gs_slice subject;
    struct gs_slice reason; /* may be empty if the ban is lifted */
    struct gs_slice by;     /* the subject that made the decision */
    uint64_t at_ms;         /* the time of the decision, in milliseconds since 1970 */
    uint64_t until_ms;      /* when the ban ends, or GS_BAN_FOR_EVER */
    bool banned;            /* false if the decision lifts the ban */
};

/* Writes the id of the gs.ban aggregate for `subject` to `ret_id`, and returns it. The id is the subject itself if that
 * is a valid id without ":". Other bytes are escaped as ":" and two hexadecimal digits. If the result is too long, the
 * id is "::" and a hash. Each subject has a different id. */
struct gs_slice gs_ban_id(struct gs_slice subject, char ret_id[GS_BAN_ID_SIZE]);

/* Encodes `ban` as the value that its gs.ban aggregate stores, and appends it to `out`. */
void gs_ban_write(const struct gs_ban *ban, struct gs_buffer *out);
/* Decodes the `value` that the aggregate gs.ban/`id` stores. `ret_ban` borrows from it. Returns GS_EFORMAT if it is
 * malformed, or if its subject does not match `id`. */
int gs_ban_read(struct gs_slice id, struct gs_slice value, struct gs_ban *ret_ban);

#endif
