/* The files of notes: those that stay outside the store (node/model/note_kinds.h), and those of releases up to 0.6,
 * which have no checksum.
 *
 * A note is replaced whole or not at all: written under another name, synced, renamed. Functions block. */
#ifndef GS_NODE_STORE_NOTES_H
#define GS_NODE_STORE_NOTES_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_NOTES_CHECKSUM_SIZE = 32,
    GS_NOTES_MAX = 4096,                  /* files that are read */
    GS_NOTES_NAME_MAX = 80,               /* bytes of a name, [a-z0-9-] */
    GS_NOTES_BYTES_MAX = 16 * 1024 * 1024 /* of one note */
};

/* Bytes are borrowed. Non-zero stops the walk and is returned by it. */
typedef int (*gs_notes_fn)(void *context, const char *name, struct gs_slice bytes);

bool gs_notes_name_valid(const char *name);
/* The SHA-256 of the name, a zero byte and the bytes, which a migration can also compute in SQL. */
void gs_notes_checksum(const char *name, struct gs_slice bytes, uint8_t ret_checksum[GS_NOTES_CHECKSUM_SIZE]);
/* Visits the names of all notes, in no particular order, and creates the directory if it is absent. Files with other
 * names are not notes. Returns 0, the visitor's result, or GS_EIO or GS_ETOOBIG with a line in `problem`. */
int gs_notes_list(const char *directory, int (*visit)(void *context, const char *name), void *context,
                  struct gs_problem *problem);
/* Appends one note, and nothing after an error. Returns 0, GS_ENOTFOUND, GS_EIO, GS_ECORRUPT (its checksum does not
 * match), GS_EINVAL or GS_ETOOBIG. */
int gs_notes_read(const char *directory, const char *name, struct gs_buffer *out);
/* True if the note is readable, and was written by a release up to 0.6. */
bool gs_notes_lacks_checksum(const char *directory, const char *name);
/* 0 once the note survives a power cut; GS_EIO, GS_EINVAL (name, size). */
int gs_notes_put(const char *directory, const char *name, struct gs_slice bytes);
/* 0, also if there is no such note. */
int gs_notes_remove(const char *directory, const char *name);

#endif
