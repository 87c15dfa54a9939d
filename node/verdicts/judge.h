/* The judge: writes verdicts on events that were valid where they were written, and break a rule together with what
 * other regions wrote. README.md in this folder describes the decisions.
 *
 * It is a step function over the core's answers and a reader of the log; it uses no clock, thread, file or randomness.
 * The shell runs it in rounds:
 *
 *     command = gs_judge_begin(judge);
 *     while (command != NULL) {
 *         ... the core answers the command ...
 *         command = gs_judge_step(judge, gs_judge_needs_log(judge) ? reader : NULL);
 *     }
 *
 * Commands belong to the judge, and are valid until its next call. The shell may abandon a round after any answer. One
 * thread uses a judge at a time. It may outlive its core: it notices another one, and starts from the saved progress.
 */
#ifndef GS_NODE_VERDICTS_JUDGE_H
#define GS_NODE_VERDICTS_JUDGE_H

#include "node/model/command.h"
#include "node/store/history.h"

struct gs_judge;
struct gs_script_calls;

/* `calls` is borrowed, and runs the checks of types; NULL: none is run. NULL when out of memory. */
struct gs_judge *gs_judge_new(const struct gs_script_calls *calls);
/* The core must no longer hold one of its commands. NULL is allowed. */
void gs_judge_free(struct gs_judge *judge);

/* The first command of a round; NULL when out of memory. */
struct gs_command *gs_judge_begin(struct gs_judge *judge);
/* True if the step after the answered command reads the log. */
bool gs_judge_needs_log(const struct gs_judge *judge);
/* Takes the answer to the last command, and returns the next one, or NULL at the end of the round. `reader` is borrowed
 * for the call, and has indexed everything that was stored when the answer came; NULL ends the round if one is needed.
 * After an error the round ends, and a later one repeats the work. */
struct gs_command *gs_judge_step(struct gs_judge *judge, struct gs_history_reader *reader);

/* True if the command that was returned last is a further attempt at the same verdict. A shell that limits the time of
 * its rounds still sends it: the first attempt may take all of that time in every round. */
bool gs_judge_is_repeating(const struct gs_judge *judge);
/* True if work is left that needs no waiting: the next round should begin at once. */
bool gs_judge_is_behind(const struct gs_judge *judge);
/* True if the last round met damage in the log, and the one before it did not. */
bool gs_judge_found_damage(const struct gs_judge *judge);
/* True if, as of the last round, every event is judged and every breach has its verdict. */
bool gs_judge_is_idle(const struct gs_judge *judge);

#endif
