/* Edits stored rows of the conflict ledger's journal (checkpoint.c has their format). Any thread may call it. */
#ifndef GS_NODE_CORE_LOG_LEDGER_JOURNAL_H
#define GS_NODE_CORE_LOG_LEDGER_JOURNAL_H

#include <globalstate/memory.h>

#include <stdbool.h>

typedef bool (*gs_is_erased_fn)(void *context, struct gs_slice type, struct gs_slice id);

/* Removes the paths and values of erased aggregates from encoded conflict ledger entries, as gs_ledger_erase does in
 * memory. Returns 0 or GS_ECORRUPT. After an error, `entries` is unchanged. */
int gs_ledger_journal_erase(struct gs_buffer *entries, gs_is_erased_fn is_erased, void *context, bool *ret_changed);

#endif
