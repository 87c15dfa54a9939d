/* The idempotency keys of executed requests.
 *
 * The newest `idempotency_max` entries are in memory. Older ones are passed to the runtime in runs of `idempotency_run`
 * (update.requests). The runtime stores them, and attaches the matching entry to a write (gs_write_request.recalled).
 * An entry is evicted once the runtime has stored it, or if the runtime is several runs behind. Fork imports
 * (node/core/forks/fork_import.c) consult only the entries in memory.
 *
 * With `idempotency_spare`, that many more entries stay in memory, and so in the checkpoints, until the runtime has
 * them. When half of the spare is used, writes with a key are rejected. The other half is for the keys of other
 * regions. */
#ifndef GS_NODE_CORE_STATE_IDEMPOTENCY_H
#define GS_NODE_CORE_STATE_IDEMPOTENCY_H

#include "node/base/table.h"
#include "node/model/command.h"

struct gs_core;
struct gs_keep_entries;
struct gs_update;

/* The old entries that are being passed to the runtime for storage. */
struct gs_leaving_requests {
    struct gs_idempotency_entry *next; /* the oldest entry not yet added to `entries`; NULL: the list's oldest */
    struct gs_buffer entries;
    uint32_t count;
    /* The number of the newest entry in `entries`. `handed_out` is that of the newest one passed to the runtime. */
    uint64_t last;
    uint64_t handed_out;
    /* The runtime has stored all entries up to this number, and attaches them to all writes from `sure_mono_ms` on. */
    uint64_t elsewhere;
    uint64_t sure_mono_ms;
    bool under_way; /* the runtime has not confirmed the last run yet */
};

struct gs_idempotency_entry {
    struct gs_table_entry entry; /* key: `name` */
    struct gs_idempotency_entry *newer;
    uint64_t number; /* entries are numbered consecutively from 1 */
    uint32_t version_count;
    uint8_t name[20]; /* the key followed by the big-endian item number */
    uint8_t request[16];
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    uint64_t versions[]; /* the versions of the changed aggregates after the event */
};

/* A request that was rejected or had nothing to do still gets an event if its key must be recorded. That event changes
 * nothing. It names an aggregate of this type, whose id is the response: the error's name or "ok". */
#define GS_REQUEST_TYPE "gs.request"

/* True if the entry records only a response (GS_REQUEST_TYPE), whose code is then in `*ret_error`. `*ret_guard` is the
 * index, among all ops of the write, of the `require` whose reason it returned, or UINT32_MAX. */
bool gs_idempotency_is_answer(const struct gs_idempotency_entry *entry, int *ret_error, uint32_t *ret_guard);
/* Encodes a response as an id of GS_REQUEST_TYPE, in `ret_name`. A `guard` other than UINT32_MAX needs
 * GS_FORM_NAMES. */
struct gs_slice gs_idempotency_name_answer(int error, uint32_t guard, char ret_name[GS_ID_BYTES_MAX]);

struct gs_idempotency_entry *gs_idempotency_find(const struct gs_core *core, const struct gs_idempotency *key);
/* Returns the entry for one write of the command, from memory or from those that the runtime attached, or NULL. */
const struct gs_idempotency_entry *gs_idempotency_known(const struct gs_core *core, const struct gs_command *command,
                                                        uint32_t index);
/* Records the key of an applied event. `versions` are those of the changed aggregates, in order. Returns 0 or
 * GS_ENOMEM. */
int gs_idempotency_add(struct gs_core *core, const struct gs_event *event, const gs_origin *origin,
                       const uint64_t *versions);
/* Returns the upper limit of entries in memory. */
uint64_t gs_idempotency_most(const struct gs_core *core);
/* True if the write must be rejected because it has a key and the runtime is too far behind in storing old entries. */
bool gs_idempotency_is_full(const struct gs_core *core, const struct gs_command *command);
int gs_idempotency_tick(struct gs_core *core, struct gs_update *update);
/* Adds a complete run of old entries to the update, if the previous run is stored. Returns 0 or GS_ENOMEM. */
int gs_idempotency_hand_out(struct gs_core *core, struct gs_update *update);
/* Handles the runtime's result of storing a run. */
void gs_idempotency_handed_out(struct gs_core *core, int error);

/* Encodes an entry as a canonical value. */
void gs_idempotency_write(const struct gs_idempotency_entry *entry, struct gs_buffer *out);
/* Decodes an entry and adds it to the core. Returns 0, GS_ENOMEM, or a decoding error. */
int gs_idempotency_restore(struct gs_core *core, struct gs_reader *reader);
/* Decodes an entry into the arena. Returns NULL if it is malformed (see `reader->error`), or when out of memory. */
struct gs_idempotency_entry *gs_idempotency_read(struct gs_reader *reader, struct gs_arena *arena);
/* Computes the table key of an entry. */
void gs_idempotency_name(const struct gs_idempotency *key, uint8_t ret_name[20]);
void gs_idempotency_close(struct gs_core *core);

/* Encodes the entries for a checkpoint, whose predecessor ended with number `after`. If `newest` is not 0, it encodes
 * that many of the newest entries instead, for a snapshot. */
void gs_idempotency_write_journal(const struct gs_core *core, uint64_t after, uint32_t newest,
                                  struct gs_keep_entries *journal);
/* As gs_idempotency_restore, for the entry of a checkpoint with this number. */
int gs_idempotency_restore_numbered(struct gs_core *core, uint64_t number, struct gs_reader *reader);
/* Records that a checkpoint contains all entries. */
void gs_idempotency_note_checkpoint(struct gs_core *core);
/* Makes the entries after number `stored` due again, because their checkpoint failed. */
void gs_idempotency_undo_checkpoint(struct gs_core *core, uint64_t stored);
/* Returns the number of the newest entry that was ever added. */
uint64_t gs_idempotency_last_number(const struct gs_core *core);
/* Returns the number of entries in memory. */
size_t gs_idempotency_count(const struct gs_core *core);

#endif
