/* Records the idempotency keys of executed requests, with one entry for each write.
 *
 * The newest `idempotency_max` entries are in memory. The core passes older ones to the runtime (update.requests) in
 * *runs* of at least `idempotency_run` entries. The runtime stores them, and attaches the matching entry to a retried
 * write (gs_write_request.recalled). An entry leaves memory once it is stored, or if storage lags too far.
 *
 * If storage lags, three runs and `idempotency_spare` more entries stay in memory, and so in the checkpoints. When half
 * of this reserve is used, writes with a key are rejected. The other half is for the keys of other regions. */
#ifndef GS_NODE_CORE_STATE_IDEMPOTENCY_H
#define GS_NODE_CORE_STATE_IDEMPOTENCY_H

#include "node/base/table.h"
#include "node/model/command.h"
#include "node/model/internal_types.h"

struct gs_batch_head;
struct gs_core;
struct gs_keep_entries;
struct gs_update;

/* An entry with this `seq` *revokes* the stored entry with the same name and origin whose clock is `versions[0]`,
 * because its event was removed from the log. Only the runtime's files contain such entries. */
#define GS_IDEMPOTENCY_REVOKED UINT64_MAX

/* Names one of the runtime's files. They are ordered by these members. */
struct gs_key_file {
    uint64_t newest_ms; /* the time of its newest entry */
    uint64_t number;
};

/* The core's own access to the stored entries, for the rare cases that the lookup before a write does not cover. */
struct gs_key_files {
    void *context;
    /* Sets `*ret_entry` to the key's newest entry, in the arena, or to NULL. The others follow through `older`, because
     * the log may lack the newest one's event. It may skip the files that were added before `since_mono_ms`. Unless
     * `may_block`, it also skips what would take long. Returns 0 or GS_EIO if the key may have an entry that cannot be
     * read; `*ret_entry` is then NULL unless it is newer than that one. */
    int (*find)(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry);
    /* Appends about `count` of the newest valid entries to `out`, oldest first. Returns their number. If some
     * cannot be read, `out->failed` is GS_EIO. */
    uint32_t (*read_newest)(void *context, uint32_t count, struct gs_buffer *out);
    /* Advances `*file`, which is zeroed at first, and appends all entries of that file, including revocations. Returns
     * 0, GS_ENOTFOUND if there is no further file, or GS_EIO if it cannot be read. */
    int (*read_next)(void *context, struct gs_key_file *file, struct gs_buffer *out);
};

/* A walk over the entries in memory, oldest first, during which entries may leave. Only `until` is set at first. */
struct gs_idempotency_cursor {
    uint64_t until;  /* the number of the last entry to visit */
    uint64_t number; /* this and `name` are those of the entry that was visited last */
    uint8_t name[20];
};

/* The old idempotency entries that the core is passing to the runtime, which stores them so that they can leave
 * memory. */
struct gs_leaving_requests {
    struct gs_idempotency_entry *next; /* the oldest entry not yet added to `entries`; NULL: the list's oldest */
    struct gs_buffer entries;
    uint32_t count;
    /* The serial number of the newest idempotency entry that was encoded into `entries`. `handed_out` is the number of
     * the newest entry that was passed to the runtime. */
    uint64_t last;
    uint64_t handed_out;
    uint64_t elsewhere, elsewhere_mono_ms; /* the runtime had stored all entries up to this number at this time */
    /* The same for the entries that may leave memory. It follows later, so that few writes need a second lookup. */
    uint64_t released, released_mono_ms;
    bool under_way; /* the runtime has not yet confirmed that it stored the entries last passed to it */
};

enum { GS_REQUEST_ERASED = 0xff };

struct gs_idempotency_entry {
    struct gs_table_entry entry; /* key: `name` */
    union {
        struct gs_idempotency_entry *newer; /* in the core's memory */
        struct gs_idempotency_entry *older; /* in the result of a lookup: another entry of this key */
    };
    uint64_t number; /* entries are numbered consecutively from 1 */
    uint32_t version_count;
    uint8_t name[20];    /* the idempotency key, then the write's big-endian index in its request */
    uint8_t request[16]; /* all bytes are GS_REQUEST_ERASED if the event arrived without it, after an erasure */
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    uint64_t versions[]; /* the versions of the changed aggregates after the event */
};

/* True if the entry belongs to a request that was rejected or changed nothing. `*ret_error` is then the request's error
 * code, or 0. If the response gave the reason of a failed `require` operation, `*ret_guard` is its index among the
 * write's operations; otherwise it is UINT32_MAX. */
bool gs_idempotency_is_answer(const struct gs_idempotency_entry *entry, int *ret_error, uint32_t *ret_guard);
/* True for the rejection of a marked retry (GS_EVENT_FINAL). */
bool gs_idempotency_is_final(const struct gs_idempotency_entry *entry);
/* Builds, in `ret_name`, the id of the gs.request aggregate that records the outcome of a request that changed nothing.
 * `guard` is the index of a failed `require` operation, or UINT32_MAX. */
struct gs_slice gs_idempotency_name_answer(int error, uint32_t guard, char ret_name[GS_ID_BYTES_MAX]);

struct gs_idempotency_entry *gs_idempotency_find(const struct gs_core *core, const struct gs_idempotency *key);
/* Looks up the idempotency key of the command's write `index`, first in memory and then among the stored entries that
 * the runtime attached to the command. Returns NULL if the key is unknown. */
const struct gs_idempotency_entry *gs_idempotency_known(const struct gs_core *core, const struct gs_command *command,
                                                        uint32_t index);
/* Looks up the write command's keys in the files that were added since its last lookup, and attaches the entries.
 * `mono_ms` is the current time. Returns false if the files cannot be read. */
bool gs_idempotency_recall(const struct gs_key_files *files, struct gs_command *command, uint64_t mono_ms);
/* Calls gs_idempotency_recall if entries may have left memory since the last lookup. Call it before each attempt.
 * Returns false if an unknown key may be among those that cannot be read. The write must then be rejected. */
bool gs_idempotency_refresh(const struct gs_core *core, struct gs_command *command);
/* True if the batch's origin had not received all events whose keys have left memory, so it may have used one again. */
bool gs_idempotency_may_cross(const struct gs_core *core, const struct gs_batch_head *head);
/* Returns the key's stored entry, in the arena, or NULL. It does not wait for the disk, so it may miss the entry. */
const struct gs_idempotency_entry *gs_idempotency_find_stored(const struct gs_core *core,
                                                              const struct gs_idempotency *key, struct gs_arena *arena);
/* Looks the key up in memory and on disk, which blocks. `*ret_entry` is NULL if it is unknown. Returns 0 or GS_EIO. */
int gs_idempotency_search(const struct gs_core *core, const struct gs_idempotency *key, struct gs_arena *arena,
                          const struct gs_idempotency_entry **ret_entry);
/* Records the key of an applied event. `versions` are those of the changed aggregates, in order. */
void gs_idempotency_add(struct gs_core *core, const struct gs_event *event, const gs_origin *origin,
                        const uint64_t *versions);
/* Returns the upper limit of entries in memory. */
uint64_t gs_idempotency_most(const struct gs_core *core);
/* True if the write must be rejected because it has an idempotency key, and too many older keys still wait in memory to
 * be stored. */
bool gs_idempotency_is_full(const struct gs_core *core, const struct gs_command *command);
int gs_idempotency_tick(struct gs_core *core, struct gs_update *update);
/* Passes old idempotency entries to the runtime for storage, in `update->requests`. Does nothing until
 * `idempotency_run` entries are collected and the previous ones are stored. */
void gs_idempotency_hand_out(struct gs_core *core, struct gs_update *update);
/* Call when the runtime has tried to store the entries from gs_idempotency_hand_out. After an error, they are collected
 * and passed to it again. */
void gs_idempotency_handed_out(struct gs_core *core, int error);

/* Appends the entry's canonical binary encoding to `out`. */
void gs_idempotency_write(const struct gs_idempotency_entry *entry, struct gs_buffer *out);
/* Appends to `out` the entries that revoke the keys of a record's events. Once they are stored, the record may be
 * removed from the log even if another history reuses its sequence numbers. Returns 0 or a decoding error. */
int gs_idempotency_revoke(struct gs_slice bytes, uint64_t now_ms, struct gs_buffer *out);
/* Decodes an entry and adds it to the core. Returns 0 or a decoding error. */
int gs_idempotency_restore(struct gs_core *core, struct gs_reader *reader);
/* Decodes an entry into the arena. Returns NULL if it is malformed (see `reader->error`). */
struct gs_idempotency_entry *gs_idempotency_read(struct gs_reader *reader, struct gs_arena *arena);
/* Computes the table key of an entry. */
void gs_idempotency_name(const struct gs_idempotency *key, uint8_t ret_name[20]);
void gs_idempotency_close(struct gs_core *core);

/* Encodes into `journal` the idempotency entries that are in no checkpoint yet. `after` is the number of the last entry
 * in the previous checkpoint. For a snapshot, pass a nonzero `newest` to encode that many of the newest entries
 * instead, including stored ones. */
void gs_idempotency_write_journal(const struct gs_core *core, uint64_t after, uint32_t newest,
                                  struct gs_keep_entries *journal);
/* Appends the cursor's next entries until `out` has at least `bytes`. */
void gs_idempotency_write_next(const struct gs_core *core, struct gs_idempotency_cursor *cursor, size_t bytes,
                               struct gs_buffer *out);
/* Decodes an idempotency entry from a checkpoint, and adds it to the core with the serial number `number`. Returns 0 or
 * a decoding error. */
int gs_idempotency_restore_numbered(struct gs_core *core, uint64_t number, struct gs_reader *reader);
/* Makes `number` + 1 the serial number of the next entry. */
void gs_idempotency_continue_after(struct gs_core *core, uint64_t number);
/* Call when a checkpoint's version vector is restored: the keys of its events may have left memory. */
void gs_idempotency_note_restored(struct gs_core *core);
/* Records that a checkpoint contains all entries. */
void gs_idempotency_note_checkpoint(struct gs_core *core);
/* Call after a checkpoint has failed. The next checkpoint then includes all idempotency entries with numbers above
 * `stored`. */
void gs_idempotency_undo_checkpoint(struct gs_core *core, uint64_t stored);
/* Returns the number of the newest entry that was ever added. */
uint64_t gs_idempotency_last_number(const struct gs_core *core);
/* Returns the number of entries in memory. */
size_t gs_idempotency_count(const struct gs_core *core);

#endif
