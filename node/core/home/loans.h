/* Borrowed homes. A write that *borrows* a home (home.h) leaves it where it was.
 *
 * The request for the home says that it borrows. The holder, the *lender*, then records its region's name in the field
 * GS_LENDER_FIELD of the home record, in the event that transfers the home. A region that holds a home with that
 * field returns it as soon as none of its writes waits for it. That is at the end of the step that executes the last
 * such write, and so in the same commit (serve.c). The loan is in the log and not in a command, so it also ends if the
 * write has failed or timed out, if the node has restarted, and if another region has taken over for the borrower.
 *
 * A borrowed home moves only back to its lender, so loans do not nest. A write that does not borrow ends the loan, and
 * the home stays. So does a lender that can no longer receive it. This module is policy: no decision in it affects
 * safety, because a loan consists of two ordinary transfers.
 *
 * A write that *claims* a home borrows it, and ends the loan if it succeeds. A rejected claim thus leaves the home with
 * the region that uses it, and the holder needs no knowledge of claims. */
#ifndef GS_NODE_CORE_HOME_LOANS_H
#define GS_NODE_CORE_HOME_LOANS_H

#include "node/model/command.h"

struct gs_aggregate;
struct gs_cell;
struct gs_core;

#define GS_LENDER_FIELD "lender"

/* loans.c tracks the loans. */
/* True if the command's change borrows its aggregate's home, because of the request or of the type's `homeFollows`. */
bool gs_loan_is_wanted(const struct gs_core *core, const struct gs_command *command,
                       const struct gs_write_change *change);
/* Returns the region to which the aggregate's home must return, or NULL. Valid until the next event is applied. */
const char *gs_loan_lender(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the aggregate, which must be in memory, is a home record that names a lender. */
bool gs_loan_is_recorded(const struct gs_cell *record);
/* Reduces each draw of a delta, which was just prepared against `aggregate`, to what the delta spends. The rest of the
 * pool then returns with the home. */
void gs_loan_limit_draws(const struct gs_aggregate *aggregate, struct gs_delta *delta);
/* Call after the state of an aggregate has changed, which may be a home record. */
void gs_loans_follow(struct gs_core *core, const struct gs_cell *record);
/* Call when a write that claims has succeeded, before its response is rendered. Its homes become this region's own at
 * the end of the step, and so in the same commit. A change that names a home sends it there instead. */
void gs_loans_claim(struct gs_core *core, const struct gs_write *write);
/* Records that a write or timer of this region needs a home that is elsewhere. If the home is on loan, its return then
 * counts as contention, so that it stays for a while and a series of loans cannot starve the lender. */
void gs_loan_note_missed(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Call when a write has its result. After a version conflict, a rollback's loans last a little longer: its next plan
 * would otherwise become outdated during another round trip. */
void gs_loans_note_result(struct gs_core *core, const struct gs_write *write, int error);

/* transfer.c writes their events. These functions return the same as gs_home_give. */
/* Transfers a home from this node to `to`, as a loan. */
int gs_home_lend(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* Ends the loan of a home that this node holds, and transfers the home to the lender if possible. */
int gs_home_return(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* The same for a home that need not be on loan, and for any region. */
int gs_home_send(struct gs_core *core, struct gs_slice type, struct gs_slice id, const char *region);
/* Like gs_home_adopt, but also ends the home's loan, if any. Writes up to two events. */
int gs_home_keep(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Like gs_home_keep, for a write that is already in the open commit. Begins a further batch if necessary. */
int gs_home_claim(struct gs_core *core, struct gs_slice type, struct gs_slice id);

#endif
