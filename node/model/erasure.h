/* The erasure of one aggregate, as an event of the log.
 *
 * The event has two changes. The first erases the aggregate (gs_delta.erases). The second records the decision in the
 * aggregate gs.erasure/ID, whose register holds a list with one map: "at", "by", "id", "reason", "type". */
#ifndef GS_NODE_MODEL_ERASURE_H
#define GS_NODE_MODEL_ERASURE_H

#include "node/model/ban.h"
#include "node/model/commands/write.h"

#define GS_ERASURE_TYPE "gs.erasure"
#define GS_ERASE_EVENT_TYPE "gs.erase"
#define GS_ERASURE_MEMBER "erasure" /* the register of an operator's decision */
/* The register that a node writes when the operator's event is lost. It is separate so that it never replaces the
 * operator's reason, should that event arrive after all. */
#define GS_ERASURE_REPEATED_MEMBER "repeated"

enum { GS_ERASURE_REASON_MAX = 1024 /* bytes */, GS_ERASURE_ID_SIZE = GS_BAN_ID_SIZE };

/* All slices are borrowed. */
struct gs_erasure_record {
    struct gs_slice type, id;
    struct gs_slice reason;
    struct gs_slice by; /* the subject of the request's token */
    uint64_t at_ms;     /* the time of the erasure, in milliseconds since 1970 */
    bool is_repeated;   /* it is in the register GS_ERASURE_REPEATED_MEMBER */
};

/* True for the node's own types, whose aggregates cannot be erased. */
bool gs_erasure_is_forbidden(struct gs_slice type);
/* Fills in the problem for a request that names an erased aggregate, and returns GS_EERASED. */
int gs_erasure_reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem);
/* The id of the record for the valid names `type` and `id`, in `ret_id`. */
struct gs_slice gs_erasure_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_ERASURE_ID_SIZE]);
/* Builds the write in `arena`. It borrows the slices of `erasure`. 0 or GS_ENOMEM. */
int gs_erasure_write(const struct gs_erasure_record *erasure, struct gs_arena *arena, struct gs_write *ret_write);
/* Reads the value of either register; the result borrows from it. 0 or GS_EFORMAT. */
int gs_erasure_read(struct gs_slice value, struct gs_erasure_record *ret_erasure);

#endif
