/* The log in both layouts. With the plain one, gs_pg_log_run runs the statement, and the other functions do nothing.
 * README.md has the rules of the compact one. Errors are those of gs_pg_link_command, GS_ECORRUPT and GS_ENOMEM. */
#ifndef GS_NODE_STORE_POSTGRES_COMPACT_LOG_SEGMENTS_H
#define GS_NODE_STORE_POSTGRES_COMPACT_LOG_SEGMENTS_H

#include "node/store/log/segment.h"
#include "node/store/postgres/link.h"

struct gs_postgres;

/* log_read.c: like gs_pg_link_run, but the plain statements that read records or version lists also return those in
 * segments. A record of a damaged segment is a row whose checksum does not match. Damaged lists are absent. */
int gs_pg_log_run(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                  PGresult **ret_result);
/* Completes `row`, of which the position is set, from the records of the segment that ends at `last`. The row is valid
 * until the link is used again. Returns false if the segment is damaged or lacks it. */
bool gs_pg_log_open(struct gs_pg_link *link, struct gs_slice records, uint64_t last, struct gs_log_row *row);
/* The last position of the segment whose records the link has opened last, or 0. Unless `position` is 0, that
 * record must be among the decoded ones. */
uint64_t gs_pg_log_opened(const struct gs_pg_link *link, uint64_t position);
/* Frees the segment that the link has opened last. */
void gs_pg_log_forget(struct gs_pg_link *link);

/* log_edit.c, for the writer's open transaction. This one must precede its first read or change of the log. */
int gs_pg_segments_lock(struct gs_postgres *postgres);
/* Replaces the records at the positions of `changes` wherever a segment has them. An empty record removes one, with
 * its list. Sorts `changes`. */
int gs_pg_segments_change(struct gs_pg_link *link, struct gs_segment *changes);
/* Prepares the repair of a row: the segments that have its position or its events become rows again. If the first is
 * damaged, its records after the position `base` are missing from then on. */
int gs_pg_segments_release(struct gs_pg_link *link, const struct gs_log_row *row, uint64_t base);
/* Leaves no record after the position `after` in a segment. */
int gs_pg_segments_cut(struct gs_pg_link *link, uint64_t after);
/* Makes sure that delta_log has each origin's newest record, after rows have been deleted or replaced. */
int gs_pg_segments_show_heads(struct gs_pg_link *link);

/* For the files of this folder. */
struct gs_pg_stored_segment {
    PGresult *result; /* owns the bytes */
    uint64_t first, last;
    struct gs_slice records, lists;
};

/* Replaces `ret_stored`, which is zeroed at first, with the first segment that ends after the position `after`. If
 * there is none, `first` is UINT64_MAX. The caller clears `result`. */
int gs_pg_segment_after(struct gs_pg_link *link, uint64_t after, struct gs_pg_stored_segment *ret_stored);

/* log_write.c: the parameters of the statement "put_segment". Zero-initialize. */
struct gs_pg_new_segment {
    struct gs_pg_parameters parameters;
    struct gs_buffer records, lists, arrays[4];
    uint8_t digest[32];
};
/* Encodes and verifies a segment. Errors as gs_segment_encode_records. */
int gs_pg_new_segment_make(struct gs_pg_new_segment *made, uint64_t first, uint64_t last,
                           const struct gs_segment *records, const struct gs_segment *lists);
void gs_pg_new_segment_close(struct gs_pg_new_segment *made);

#endif
