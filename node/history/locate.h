/* Finds where events are in the log, without decoding them; event_cursor.h then reads them. The results have no values
 * and no actors, so no erasure applies. Besides the stated errors, all functions return those of the reader. */
#ifndef GS_NODE_HISTORY_LOCATE_H
#define GS_NODE_HISTORY_LOCATE_H

#include "node/store/history.h"

/* A record's position and the head of its batch. The caller zeroes it, and may set `bytes` and `needs_hash`. */
struct gs_located {
    struct gs_buffer *bytes; /* borrowed storage for the record; if NULL, the slices in `head` must not be used */
    bool needs_hash;         /* otherwise `head.hash` is zero */
    uint64_t position;
    struct gs_batch_head head;
};

/* Reads the head of the record at `position`, even if it is not indexed yet. GS_ENOTFOUND if there is none, which
 * leaves `found` unchanged. */
int gs_locate_record(struct gs_history_reader *reader, uint64_t position, struct gs_located *found);
/* The same for the record with the event `seq` of `origin`, or else for that origin's next retained record. */
int gs_locate_event(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, struct gs_located *found);

/* Finds the first retained entry of an aggregate in `range`, in its order. GS_ENOTFOUND if there is none. */
int gs_locate_version(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                      struct gs_history_range range, struct gs_history_entry *ret_entry);
/* Finds the last retained version, up to `newest`, that precedes the event `number` of the record at `position`. The
 * result is 0 if there is none. */
int gs_locate_before(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t position,
                     uint32_t number, uint64_t newest, uint64_t *ret_version);

/* The position up to which retention may have removed events of `types`, or of any type if `count` is 0. */
uint64_t gs_locate_floor(const struct gs_base *base, const struct gs_slice *types, uint32_t count);

enum { GS_VERSIONS_PAGE_MAX = 256 };

/* An iterator over the retained index entries of one aggregate. It owns nothing. */
struct gs_versions {
    struct gs_history_reader *reader;
    struct gs_slice type, id;
    struct gs_history_range range; /* the versions after the current page; the caller may narrow it */
    uint32_t page, count, next;
    struct gs_history_entry entries[GS_VERSIONS_PAGE_MAX];
};

/* Begins to iterate over `range`, reading `page` entries at a time. The reader and the names are borrowed. */
void gs_versions_begin(struct gs_versions *versions, struct gs_history_reader *reader, struct gs_slice type,
                       struct gs_slice id, struct gs_history_range range, uint32_t page);
/* Returns the next entry, which is valid until the next call. Returns NULL at the end, or if `*error` is not 0. A
 * failure sets `*error`, and so does a gap that only damage explains (index_check.h). */
const struct gs_history_entry *gs_versions_next(struct gs_versions *versions, int *error);

/* True if the entry that was returned last ends a page. */
static inline bool gs_versions_ends_page(const struct gs_versions *versions) {
    return versions->next == versions->count;
}

#endif
