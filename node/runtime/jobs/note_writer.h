/* Writes notes (node/store/notes.h) off the loop, one after another, in the order in which they were given. */
#ifndef GS_NODE_SERVE_NOTE_WRITER_H
#define GS_NODE_SERVE_NOTE_WRITER_H

#include "node/base/system/background_pool.h"
#include "node/store/shared.h"

struct gs_note_writer;

enum { GS_NOTE_QUEUE_MAX = 4096 };

/* When `pool` is stopped, the writer finishes what is queued and frees itself. `place` is borrowed until then. `failed`
 * is called on the loop when a note could not be written: it is lost. While the database is unavailable, notes stay
 * queued until the writer is stopped. NULL: out of memory. */
struct gs_note_writer *gs_note_writer_new(struct gs_background_pool *pool, const struct gs_note_place *place,
                                          void (*failed)(void *context, const char *name, int error), void *context);
/* Takes the buffer; empty: the note is removed. A note that finds no room in the queue is lost, and reported so. */
void gs_note_writer_put(struct gs_note_writer *writer, const char *name, struct gs_buffer *bytes);
/* True if no note waits to be written. */
bool gs_note_writer_is_idle(const struct gs_note_writer *writer);

#endif
