/* The core's side of verdicts (node/verdicts): it tells the judge which events are final and whose verdicts this region
 * writes, saves the judge's progress in a note, and stops truncation at the records that the judge still needs. */
#ifndef GS_NODE_CORE_RULES_JUDGING_H
#define GS_NODE_CORE_RULES_JUDGING_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_command;
struct gs_core;
struct gs_retention;
struct gs_update;

#define GS_NOTE_VERDICTS "verdicts"

/* Zero-initialise; owned by the core. */
struct gs_judging {
    bool has_schemas;          /* some type has a schema, or had one */
    bool has_acknowledged;     /* what a restart may have left unacknowledged was dealt with */
    uint64_t instance;         /* names this core to the judge; 0 before the first command */
    struct gs_buffer progress; /* as last saved; owned */
    uint64_t position;         /* with that progress the judge needs no record up to this one */
    uint64_t judged_ms;        /* ... and has judged the events up to this time */
    uint64_t limit;            /* the log may be truncated up to here, ... */
    uint64_t next_limit;       /* ... and up to here ... */
    uint64_t next_position;    /* ... once `position` has reached this; 0: none is chosen */
};

/* Fills in `command->request.origins.verdicts` (node/model/verdicts.h) and answers the command. 0 or GS_ENOMEM. */
int gs_judging_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Copies the note GS_NOTE_VERDICTS. 0 or GS_ENOMEM. */
int gs_judging_restore(struct gs_judging *judging, struct gs_slice bytes);
/* The last position that a truncation may remove now. */
uint64_t gs_judging_truncation_limit(struct gs_core *core);
/* The configured retention, extended for each type with a `maxGain` to the gains that a restart or a verdict counts. */
void gs_judging_retention(const struct gs_core *core, struct gs_retention *ret_retention);
void gs_judging_close(struct gs_judging *judging);

#endif
