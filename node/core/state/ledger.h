/* The conflict ledger: this region's record of concurrent writes and their resolution (G7 of consistency.md).
 *
 * When an event is applied whose value ends up beside another one in a field, the meeting is recorded: all values, the
 * vector clock that each of their writers had of the aggregate, the rule, and the window of concurrency (from the first
 * of the writes to the last). So are requests with one Idempotency-Key that crossed in two regions, with the ids of
 * both events as the values: "crossed_requests", or "crossed_keys" if their bodies differ. The ledger is bounded in
 * entries and bytes; the oldest go first.
 *
 * It survives every start: its entries are a journal of keep.h, written with each checkpoint, and what the log has
 * after the checkpoint meets again as it did, since checkpoints know what origins had witnessed. Without a checkpoint
 * all of it is made again from the log. Entries keep their numbers; those that the log makes again follow its order, so
 * that two meetings of one group commit on different aggregates may trade theirs. */
#ifndef GS_NODE_CORE_LEDGER_H
#define GS_NODE_CORE_LEDGER_H

#include "node/model/commands/conflicts.h"

#include <globalstate/dot.h>
#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_LEDGER_ENTRIES_MAX = 10000, GS_LEDGER_BYTES_MAX = 16 * 1024 * 1024 };

/* What follows the names in the entry of an erased aggregate: ["", 0, "", 0, []]. */
#define GS_LEDGER_EMPTY \
    { 0x95, 0xa0, 0x00, 0xa0, 0x00, 0x90 }

struct gs_core;
struct gs_reader;
struct gs_keep_entries;
struct gs_core_stats;
struct gs_cell;
struct gs_command;
struct gs_report;
struct gs_update;
struct gs_delta;
struct gs_event;
struct gs_idempotency_entry;

/* One meeting. */
struct gs_ledger_entry {
    struct gs_ledger_entry *older, *newer;
    uint64_t number;      /* 1, 2, 3 … */
    uint64_t group;       /* of the event that met: shown once it is stored */
    uint64_t fingerprint; /* of aggregate, path and values */
    struct gs_slice type; /* of the aggregate */
    struct gs_slice id;
    size_t length;
    uint8_t bytes[]; /* see ledger.c; type and id point in here */
};

struct gs_ledger;

/* An event was just applied to `cell`: records what it met there. `alone`: its writer had not seen all that its own
 * origin had written, so one origin may have written both sides. */
void gs_ledger_meet(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta, bool alone);
/* An event was just applied whose request is known already, from another region: the two crossed (G9). `same` is false
 * if only the keys are. Records it for each aggregate that the event has changed. */
void gs_ledger_duplicate(struct gs_core *core, const gs_origin *origin, const struct gs_event *event,
                         const struct gs_idempotency_entry *first, bool same);
/* Removes the paths and values from the entries of erased aggregates. The entries stay, because the journal numbers
 * them consecutively, and readers skip them. */
void gs_ledger_erase(struct gs_core *core);
/* GS_COMMAND_CONFLICTS. */
void gs_ledger_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Copies the names that rendering needs into a page, and one entry into an item. */
void gs_ledger_report_names(struct gs_report *report, struct gs_conflicts_result *page);
struct gs_conflict_item gs_ledger_report_entry(struct gs_report *report, const struct gs_ledger_entry *entry);
/* Puts back an entry that was kept: it is stored, and numbered after the last. */
void gs_ledger_restore(struct gs_ledger *ledger, uint64_t fingerprint, size_t type_length, size_t id_length,
                       struct gs_slice bytes);
void gs_ledger_close(struct gs_ledger *ledger);

/* Encodes the entries whose number is above `after`, for a checkpoint. */
void gs_ledger_write_journal(const struct gs_core *core, uint64_t after, struct gs_keep_entries *journal);
/* Restores the entry of a checkpoint with this number. Returns 0 or a decoding error. */
int gs_ledger_read_entry(struct gs_core *core, struct gs_reader *reader, uint64_t number);
/* Sets the statistics of conflicts. */
void gs_ledger_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the number of conflicts that were ever recorded. */
uint64_t gs_ledger_recorded_count(const struct gs_core *core);
/* Returns the newest entry, or NULL. */
const struct gs_ledger_entry *gs_ledger_newest(const struct gs_core *core);

#endif
