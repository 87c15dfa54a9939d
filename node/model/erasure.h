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
#define GS_ERASURE_MEMBER "erasure" /* the register of a gs.erasure aggregate that holds the operator's decision */
/* The register of a gs.erasure aggregate in which a node repeats an erasure whose original event was lost, or whose
 * removal an earlier release has done. It is separate from GS_ERASURE_MEMBER so that it never replaces the operator's
 * reason if the original event arrives after all. */
#define GS_ERASURE_REPEATED_MEMBER "repeated"

enum { GS_ERASURE_REASON_MAX = 1024 /* bytes */, GS_ERASURE_ID_SIZE = GS_BAN_ID_SIZE };

/* The record of a decision to erase the aggregate `type`/`id`. All slices are borrowed. */
struct gs_erasure_record {
    struct gs_slice type, id;
    struct gs_slice reason;
    struct gs_slice by; /* the subject of the request's token */
    uint64_t at_ms;     /* the time of the erasure, in milliseconds since 1970 */
    bool is_repeated; /* a node repeated the erasure because the original event was lost (GS_ERASURE_REPEATED_MEMBER) */
};

/* True for the node's own types, whose aggregates cannot be erased. */
bool gs_erasure_is_forbidden(struct gs_slice type);
/* Fills in the problem for a request that names an erased aggregate, and returns GS_EERASED. */
int gs_erasure_reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem);
/* Writes to `ret_id`, and returns, the id of the gs.erasure aggregate that records the erasure of `type`/`id`. Both
 * names must be valid. */
struct gs_slice gs_erasure_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_ERASURE_ID_SIZE]);
/* Builds, in `arena`, the write that erases an aggregate and records the decision. The write borrows the slices of
 * `erasure`. */
void gs_erasure_write(const struct gs_erasure_record *erasure, struct gs_arena *arena, struct gs_write *ret_write);
/* Decodes an erasure record from the value of the register GS_ERASURE_MEMBER or GS_ERASURE_REPEATED_MEMBER. The result
 * borrows from `value`. Returns 0 or GS_EFORMAT. */
int gs_erasure_read(struct gs_slice value, struct gs_erasure_record *ret_erasure);
/* Like gs_erasure_read, for the whole state of a gs.erasure aggregate. It prefers the operator's decision. */
int gs_erasure_read_state(struct gs_slice state, struct gs_erasure_record *ret_erasure);

#endif
