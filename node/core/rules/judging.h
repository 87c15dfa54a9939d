/* The core's side of violation detection (node/verdicts). It tells the validator which events are final and for which
 * origins this region records violations. It also saves the validator's progress in a note, and stops truncation at the
 * records that the validator still needs. */
#ifndef GS_NODE_CORE_RULES_JUDGING_H
#define GS_NODE_CORE_RULES_JUDGING_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_command;
struct gs_core;
struct gs_retention;
struct gs_update;

#define GS_NOTE_VERDICTS "verdicts"

/* The core owns this state, which starts zeroed. */
struct gs_judging {
    bool has_schemas;          /* some type has a schema, or had one */
    bool has_acknowledged;     /* events that a restart may have left unacknowledged have been handled */
    uint64_t instance;         /* identifies this core to the validator; 0 before the first command */
    struct gs_buffer progress; /* owned; the validator's last saved progress */
    uint64_t position;         /* with that progress, the validator needs no record up to this position */
    uint64_t judged_ms;        /* the events up to this time are validated */
    uint64_t limit;            /* the log may be truncated up to this position */
    uint64_t next_limit;       /* the next value of `limit` */
    uint64_t next_position;    /* `next_limit` takes effect when `position` reaches this; 0: none is chosen */
};

/* Fills in the violation data of a GS_COMMAND_ORIGINS (node/model/verdicts.h), and responds. Returns 0 or GS_ENOMEM. */
int gs_judging_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Copies the note GS_NOTE_VERDICTS. 0 or GS_ENOMEM. */
int gs_judging_restore(struct gs_judging *judging, struct gs_slice bytes);
/* The last position that a truncation may remove now. */
uint64_t gs_judging_truncation_limit(struct gs_core *core);
/* Returns the configured retention, extended for each type with a `maxGain` to cover the gains that a restart or the
 * validator counts. */
void gs_judging_retention(const struct gs_core *core, struct gs_retention *ret_retention);
void gs_judging_close(struct gs_judging *judging);

#endif
