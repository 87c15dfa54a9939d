/* Supports the validator (node/verdicts), which detects schema violations after the regions' events have merged. This
 * module tells the validator which events are final, and for which origins this region records violations. It also
 * saves the validator's progress in a metadata file, and keeps log truncation from removing records that the validator
 * still needs. */
#ifndef GS_NODE_CORE_RULES_JUDGING_H
#define GS_NODE_CORE_RULES_JUDGING_H

#include "gossip/vector.h"

#include <stdbool.h>

struct gs_command;
struct gs_core;
struct gs_retention;
struct gs_truncation;
struct gs_update;

#define GS_NOTE_VERDICTS "verdicts"

struct gs_truncation_bound {
    uint64_t position;
    struct gs_vector stable;
};

/* The progress of the validator that detects violations in merged events, and the resulting limit on log truncation.
 * The core owns this state, which starts zeroed. */
struct gs_judging {
    bool has_schemas;          /* some type has a schema, or had one */
    bool has_acknowledged;     /* the node has checked since startup whether it owes other regions an acknowledgment */
    uint64_t instance;         /* identifies this core to the validator; 0 before the first command */
    struct gs_buffer progress; /* owned; the validator's last saved progress */
    uint64_t position;         /* the validator needs no log record up to this position to resume from `progress` */
    uint64_t judged_ms;        /* the events up to this time are validated */
    struct gs_truncation_bound bound;      /* the log may be truncated within it */
    struct gs_truncation_bound next_bound; /* the next value of `bound` */
    uint64_t next_position;                /* the end of the log when `next_bound` was chosen; 0: none is chosen */
    uint32_t rounds;                       /* of repairs that have begun since `position` has reached `next_position` */
    struct gs_vector awaited;              /* the last rollbacks of the current round */
    struct gs_vector first_rollbacks, last_rollbacks; /* the ranges of unchecked.h */
    bool has_unsaved_rollbacks;
    struct gs_duplicate *duplicates; /* owned; the unsettled ones of duplicates.h, oldest first */
    uint32_t duplicate_count, duplicate_capacity;
    bool has_duplicates_file; /* the next checkpoint must write or clear it */
};

/* Responds to a GS_COMMAND_ORIGINS from the validator that detects violations (node/model/verdicts.h). Saves the
 * validator's progress, and reports which events of each origin are final. */
void gs_judging_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Restores the progress of violation detection by copying `bytes`, the contents of the metadata file
 * GS_NOTE_VERDICTS. */
void gs_judging_restore(struct gs_judging *judging, struct gs_slice bytes);
/* Lowers `low` and `stable` to the records that neither violation detection nor a repair needs any more. */
void gs_judging_limit_truncation(struct gs_core *core, struct gs_truncation *truncation);
/* Returns the configured retention periods of the log. The period of a type with a `maxGain` rule is extended, so that
 * a restart and violation detection still find all events in the rule's time window. */
void gs_judging_retention(const struct gs_core *core, struct gs_retention *ret_retention);
void gs_judging_close(struct gs_judging *judging);

#endif
