/* A history reader (node/store/history.h) for a simulated disk. Like a real store, it hides what log truncation has
 * removed: records, index entries before their type's retained history, and stored states that only the removed history
 * needed. */
#ifndef GS_TESTS_SIMULATION_LOG_READER_H
#define GS_TESTS_SIMULATION_LOG_READER_H

#include "node/store/history.h"
#include "tests/simulation/world.h"

/* Creates a history reader for a simulated disk. The disk is borrowed, and may grow but must not lose records while the
 * reader exists. The caller frees the reader with its method `close`. */
struct gs_history_reader *sim_log_reader_new(const struct sim_disk *disk);

/* Decodes a disk's record with its parts into `arena`, even if truncation has removed it. The events borrow from the
 * record. */
struct gs_event *sim_record_decode(const struct sim_record *record, struct gs_arena *arena,
                                   struct gs_batch_head *ret_head);

#endif
