/* Keys of requests that were carried out, for as long as they are remembered.
 *
 * The newest `idempotency_max` are here. Older ones leave in runs of `idempotency_run`: the shell keeps them
 * (update.requests) and brings with a write what it has of its key (gs_command.recalled). An entry goes out of memory
 * once the shell has it; if the shell is some runs behind, it goes all the same. What the core writes again by itself
 * (node/core/forks/fork_import.c) is known by memory alone.
 *
 * With `idempotency_spare`, that many more entries stay in memory, and so in the checkpoints, until the shell has them.
 * When half of the spare is used, writes with a key are rejected. The other half is for the keys of other regions. */
#ifndef GS_NODE_CORE_STATE_IDEMPOTENCY_H
#define GS_NODE_CORE_STATE_IDEMPOTENCY_H

#include "node/base/table.h"
#include "node/model/command.h"

struct gs_core;
struct gs_keep_entries;
struct gs_update;

/* Entries on their way out of memory. */
struct gs_leaving_requests {
    struct gs_idempotency_entry *next; /* the oldest that is not in `entries` and was not; NULL: as in the list */
    struct gs_buffer entries;
    uint32_t count;
    uint64_t last; /* number of the newest of them; … of those that were handed out: */
    uint64_t handed_out;
    uint64_t elsewhere; /* the shell has all up to this number, and lets all know from then on: */
    uint64_t sure_mono_ms;
    bool under_way; /* the shell has not answered for a run yet */
};

struct gs_idempotency_entry {
    struct gs_table_entry entry; /* key: `name` */
    struct gs_idempotency_entry *newer;
    uint64_t number; /* 1, 2, 3 … */
    uint32_t version_count;
    uint8_t name[20]; /* key ‖ item, big-endian */
    uint8_t request[16];
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    uint64_t versions[]; /* of the aggregates it changed, after it */
};

/* A request that was answered without an event, because there was nothing to do or it was refused, has one of its own
 * if its key must be remembered: it changes nothing, and names what the answer was as an aggregate of this type, by the
 * error's name or "ok". */
#define GS_REQUEST_TYPE "gs.request"

/* True if the entry is of such a request: `*ret_error` is what its answer was. `*ret_guard` is the number, among all
 * ops of the write, of the `require` whose reason it returned, or UINT32_MAX. */
bool gs_idempotency_is_answer(const struct gs_idempotency_entry *entry, int *ret_error, uint32_t *ret_guard);
/* The id of that aggregate, in `ret_name`. A `guard` other than UINT32_MAX needs GS_FORM_NAMES. */
struct gs_slice gs_idempotency_name_answer(int error, uint32_t guard, char ret_name[GS_ID_BYTES_MAX]);

struct gs_idempotency_entry *gs_idempotency_find(const struct gs_core *core, const struct gs_idempotency *key);
/* What is known of a write of the command, here or by what the shell has brought; NULL: nothing. */
const struct gs_idempotency_entry *gs_idempotency_known(const struct gs_core *core, const struct gs_command *command,
                                                        uint32_t index);
/* Remembers an event that was applied; `versions` of the aggregates it changed, in order. 0 or GS_ENOMEM. */
int gs_idempotency_add(struct gs_core *core, const struct gs_event *event, const gs_origin *origin,
                       const uint64_t *versions);
/* More than so many are never here. */
uint64_t gs_idempotency_most(const struct gs_core *core);
/* True if the WRITE must be rejected because it has a key and the shell is too far behind. */
bool gs_idempotency_is_full(const struct gs_core *core, const struct gs_command *command);
int gs_idempotency_tick(struct gs_core *core, struct gs_update *update);
/* Hands out a run of old entries that is complete, if the last one is kept. 0 or GS_ENOMEM. */
int gs_idempotency_hand_out(struct gs_core *core, struct gs_update *update);
/* The shell keeps the run that was handed out, or cannot. */
void gs_idempotency_handed_out(struct gs_core *core, int error);

/* An entry as bytes: a canonical value. */
void gs_idempotency_write(const struct gs_idempotency_entry *entry, struct gs_buffer *out);
/* Remembers what was written so. 0, GS_ENOMEM, or what is wrong with it. */
int gs_idempotency_restore(struct gs_core *core, struct gs_reader *reader);
/* One entry that was written so, in the arena; NULL: it is not one (`reader->error`), or there is no memory. */
struct gs_idempotency_entry *gs_idempotency_read(struct gs_reader *reader, struct gs_arena *arena);
/* The name by which an entry is found. */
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
