/* Changes of notes that are written together. A list has at most one change for each name. Zero-initialize it. */
#ifndef GS_NODE_STORE_NOTE_LIST_H
#define GS_NODE_STORE_NOTE_LIST_H

#include "node/store/notes.h"

/* The limit for one note. Both databases accept larger values. */
enum { GS_NOTE_LIST_BYTES_MAX = 512 * 1024 * 1024 };

struct gs_note_change {
    struct gs_note_change *next;
    char name[GS_NOTES_NAME_MAX + 1];
    struct gs_buffer bytes; /* owned; the note is removed if this is empty */
};

struct gs_note_list {
    struct gs_note_change *first;
};

/* Copies `bytes`, and replaces an earlier change of the same note. Returns 0 or GS_EINVAL for an invalid name or
 * size. */
int gs_note_list_put(struct gs_note_list *list, const char *name, struct gs_slice bytes);
/* Moves all changes of `later` to `list`, where they replace the changes of the same notes. */
void gs_note_list_move(struct gs_note_list *list, struct gs_note_list *later);
/* Removes and frees the first change, which must exist. */
void gs_note_list_pop(struct gs_note_list *list);
void gs_note_list_close(struct gs_note_list *list);

#endif
