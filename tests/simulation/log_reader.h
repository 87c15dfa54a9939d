/* A reader of the past (node/store/history.h) over a simulated disk. Like a store, it hides what a truncation has
 * removed: records, the index entries of a type below its floor, and the stored states that only they needed. */
#ifndef GS_TESTS_SIMULATION_LOG_READER_H
#define GS_TESTS_SIMULATION_LOG_READER_H

#include "node/store/history.h"
#include "tests/simulation/world.h"

/* Borrows the disk, which may grow but must not lose records while the reader lives. The caller frees the reader with
 * its method `close`. */
struct gs_history_reader *sim_log_reader_new(const struct sim_disk *disk);

/* Decodes a disk's record into `arena`, even if truncation has removed it. The events borrow from the record. */
struct gs_event *sim_record_decode(const struct sim_record *record, struct gs_arena *arena,
                                   struct gs_batch_head *ret_head);

#endif
