/* The validator writes violation records for events that were valid in their own region, but break a rule together with
 * other regions' writes. README.md in this folder describes the decisions.
 *
 * It is a step function over the core's responses and a reader of the log, and uses no clock, thread, file or
 * randomness. The shell runs it in rounds:
 *
 *     command = gs_validator_begin(validator);
 *     while (command != NULL) {
 *         ... the core responds to the command ...
 *         command = gs_validator_step(validator, gs_validator_needs_log(validator) ? reader : NULL);
 *     }
 *
 * The validator owns the commands, which are valid until its next call. The shell may abandon a round after any
 * response. One thread at a time may use a validator. If the core is replaced, it restarts from the saved progress. */
#ifndef GS_NODE_VERDICTS_VALIDATOR_H
#define GS_NODE_VERDICTS_VALIDATOR_H

#include "node/model/command.h"
#include "node/store/history.h"

struct gs_validator;
struct gs_script_calls;

/* Borrows `calls`, which runs the Lua checks; NULL skips them. Returns NULL when out of memory. */
struct gs_validator *gs_validator_new(const struct gs_script_calls *calls);
/* The core must no longer hold one of its commands. NULL is allowed. */
void gs_validator_free(struct gs_validator *validator);

/* The first command of a round; NULL when out of memory. */
struct gs_command *gs_validator_begin(struct gs_validator *validator);
/* True if the next gs_validator_step reads the log. */
bool gs_validator_needs_log(const struct gs_validator *validator);
/* Handles the response to the last command, and returns the next command, or NULL at the end of the round. `reader` is
 * borrowed for the call, and must have indexed everything stored before the response. If a reader is needed, NULL ends
 * the round. An error also ends it, and a later round repeats the work. */
struct gs_command *gs_validator_step(struct gs_validator *validator, struct gs_history_reader *reader);

/* True if the last returned command retries the same violation record. A shell that limits the time of its rounds must
 * still send it, because the first attempt may take all of that time in every round. */
bool gs_validator_is_repeating(const struct gs_validator *validator);
/* True if work is left that needs no waiting: the next round should begin at once. */
bool gs_validator_is_behind(const struct gs_validator *validator);
/* True if the last round met damage in the log, and the one before it did not. */
bool gs_validator_found_damage(const struct gs_validator *validator);
/* True if, as of the last round, every event is validated and every violation is recorded. */
bool gs_validator_is_idle(const struct gs_validator *validator);

#endif
