/* Segments: consecutive log records, or their version lists, in one compressed value. SEGMENTS.md has the format.
 *
 * Decoding returns exactly the rows that were encoded, whatever their records contain. A value belongs to the
 * position `last`, under which it is stored, and counts as damaged under any other. These functions do no I/O. */
#ifndef GS_NODE_STORE_LOG_SEGMENT_H
#define GS_NODE_STORE_LOG_SEGMENT_H

#include "node/store/log/row.h"

enum {
    GS_SEGMENT_ROWS_MAX = 1024,
    GS_SEGMENT_BYTES_MAX = 64 * 1024 * 1024 /* of all records, or of all lists */
};

/* Rows in ascending order of position. A row of a version list has only `position`, and the list as its `record`.
 * Zero-initialize. */
struct gs_segment {
    struct gs_log_row *rows;
    uint32_t count, capacity;
    struct gs_arena arena; /* has the bytes of decoded rows */
};

/* Appends a row, which continues to borrow its bytes. */
void gs_segment_add(struct gs_segment *segment, const struct gs_log_row *row);
/* The row at `position`, or NULL. */
struct gs_log_row *gs_segment_find(const struct gs_segment *segment, uint64_t position);
void gs_segment_close(struct gs_segment *segment);

/* These fill the empty buffer `out`. They then decode it, and compare every row with its original. GS_ECORRUPT (a row
 * differs), GS_ETOOBIG. */
int gs_segment_encode_records(const struct gs_segment *segment, uint64_t last, struct gs_buffer *out);
int gs_segment_encode_lists(const struct gs_segment *segment, uint64_t last, struct gs_buffer *out);

/* These replace the contents of `ret_segment`, which is empty after an error. Records after the position `until` are
 * omitted, which saves most of their cost. GS_ECORRUPT. */
int gs_segment_decode_records(struct gs_slice bytes, uint64_t last, uint64_t until, struct gs_segment *ret_segment);
int gs_segment_decode_lists(struct gs_slice bytes, uint64_t last, struct gs_segment *ret_segment);

/* Appends the outline of one origin's records in a segment: their positions and sequence numbers. It is stored apart,
 * and tells which records a damaged segment had. */
void gs_segment_outline(const struct gs_segment *segment, const gs_origin *origin, struct gs_buffer *out);
/* Advances `row`, which is zeroed at first, to the next record of an outline. False at its end, or at damage. */
bool gs_segment_outline_next(struct gs_slice *outline, struct gs_log_row *row);

#endif
