/* The validator writes violation records for events that were valid in their own region, but break a rule together with
 * other regions' writes. README.md in this folder describes the decisions.
 *
 * It is a step function over the core's responses and a reader of the log, and uses no clock, thread, file or
 * randomness. The caller runs it in rounds:
 *
 *     command = gs_validator_begin(validator);
 *     while (command != NULL) {
 *         ... the core responds to the command ...
 *         command = gs_validator_step(validator, gs_validator_needs_log(validator) ? reader : NULL);
 *     }
 *
 * The validator owns the commands, which are valid until its next call. The caller may abandon a round after any
 * response. One thread at a time may use a validator. If the core is replaced, the validator restarts from its saved
 * progress. */
#ifndef GS_NODE_VERDICTS_VALIDATOR_H
#define GS_NODE_VERDICTS_VALIDATOR_H

#include "node/model/command.h"
#include "node/store/history.h"

struct gs_validator;
struct gs_script_calls;

/* Creates a validator. `calls` runs the Lua checks and is borrowed. If it is NULL, the checks are skipped. */
struct gs_validator *gs_validator_new(const struct gs_script_calls *calls);
/* Sets the key of the validator's hash tables (table.h) before the first round. No result depends on it. */
void gs_validator_set_secret(struct gs_validator *validator, const uint8_t secret[16]);
/* Lowers the limit on pending compensations (violation_set.h), for a test. All regions need the same limit. */
void gs_validator_limit_compensations(struct gs_validator *validator, uint32_t limit);
/* Shortens the time after which a region flags a violation that its writer has not recorded, for a test. */
void gs_validator_limit_patience(struct gs_validator *validator, uint64_t patience_ms);
/* Frees the validator, which may be NULL. The core must not still be processing a command of this validator. */
void gs_validator_free(struct gs_validator *validator);

/* Begins a validation round, and returns the first command to send to the core. */
struct gs_command *gs_validator_begin(struct gs_validator *validator);
/* True if the next gs_validator_step reads the log. */
bool gs_validator_needs_log(const struct gs_validator *validator);
/* Handles the core's response to the last command. Returns the next command, or NULL when the validation round ends.
 * `reader` is borrowed for the call, and must have indexed everything stored before the response. The round ends early
 * after an error, or if `reader` is needed but NULL; a later round then repeats the work. */
struct gs_command *gs_validator_step(struct gs_validator *validator, struct gs_history_reader *reader);

/* True if the last returned command retries a failed write of a violation record. The caller must send it even if its
 * time limit for the validation round has passed, because the first attempt might use up that time in every round. */
bool gs_validator_is_repeating(const struct gs_validator *validator);
/* True if the validator has more work that it can do now, so the caller should begin the next round at once. */
bool gs_validator_is_behind(const struct gs_validator *validator);
/* True if the last validation round found a corrupt log record, and the round before it did not. */
bool gs_validator_found_damage(const struct gs_validator *validator);
/* Returns the number of changes since the last call that were not validated, because their history is damaged. */
uint64_t gs_validator_take_skipped(struct gs_validator *validator);
/* True if, as of the last round, every event is validated and every violation is recorded. */
bool gs_validator_is_idle(const struct gs_validator *validator);

#endif
