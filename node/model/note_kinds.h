/* The kinds of notes, which are the metadata that a node stores beside its log and does not replicate. The table in
 * note_kinds.c is the only place that decides where a note is stored, and how damage, restores, splits and erasures
 * treat it. */
#ifndef GS_NODE_MODEL_NOTE_KINDS_H
#define GS_NODE_MODEL_NOTE_KINDS_H

#include <stdbool.h>
#include <stddef.h>

/* This note says that the store has received the files in which releases up to 0.6 stored their notes. */
#define GS_NOTE_MIGRATED "migrated"
#define GS_NOTE_TIMELINE "timeline"
/* The files of old idempotency keys that must exist. */
#define GS_NOTE_KEY_FILES "key-files"
/* The aggregates that a process had in memory. */
#define GS_NOTE_WARM "warm"
/* The progress of removing the data of erased subjects from the log and from the local search index. */
#define GS_NOTE_SUBJECTS "subjects-removed"

enum gs_note_location {
    GS_NOTE_IN_STORE,
    /* In the store. A region without standbys also has a copy in the folder `notes`, which a new store receives. */
    GS_NOTE_IN_STORE_WITH_COPY,
    GS_NOTE_IN_FOLDER,        /* a file in the folder `notes` */
    GS_NOTE_IN_DATA_DIRECTORY /* a file directly in the data directory */
};

enum gs_note_damage {
    GS_NOTE_REQUIRED,  /* a node does not start, because a loss could change results */
    GS_NOTE_DISPOSABLE /* the note is discarded; the node repeats work, or its peers supply the contents again */
};

enum gs_note_restore {
    GS_NOTE_NEVER_RESTORED,
    GS_NOTE_RESTORED_IN_PLACE, /* only for the same region and shard, and not in a point-in-time recovery */
    GS_NOTE_ALWAYS_RESTORED    /* unless the restore replaces it */
};

enum gs_note_split { GS_NOTE_INHERITED, GS_NOTE_NOT_INHERITED }; /* by the successors of a split */

enum gs_note_erasure {
    GS_NOTE_WITHOUT_VALUES,
    GS_NOTE_STRIPPED_BY_CORE,   /* the core has its records in memory, and rewrites the note */
    GS_NOTE_STRIPPED_BY_REMOVER /* node/runtime/jobs/remover.h rewrites the note */
};

struct gs_note_kind {
    const char *name; /* A name that ends with a hyphen stands for all names that begin with it. */
    enum gs_note_location location;
    enum gs_note_damage damage;
    enum gs_note_restore restore;
    enum gs_note_split split;
    enum gs_note_erasure erasure;
};

extern const struct gs_note_kind gs_note_kinds[];
extern const size_t gs_note_kind_count;

/* Returns NULL if the table lacks the name. */
const struct gs_note_kind *gs_note_kind_find(const char *name);
/* Never returns NULL. An unknown name counts as a required note in the store, so that it is not lost. */
const struct gs_note_kind *gs_note_kind_of(const char *name);
bool gs_note_is_stored(const char *name);

#endif
