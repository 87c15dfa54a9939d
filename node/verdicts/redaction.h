/* Removes an aggregate's text from what a violation record says about it. The record outlives the aggregate's erasure,
 * whereas the event that it names shows the values until then. */
#ifndef GS_NODE_VERDICTS_REDACTION_H
#define GS_NODE_VERDICTS_REDACTION_H

#include "node/core/rules/rules.h"

/* Replaces the details and paths of `violations`, which break `rules` in a sealed change. For a type that is declared
 * personal, only the rules' names and the top-level fields remain. Other types keep numbers, keys that have the form of
 * an id, and the words of their check and their transitions. */
void gs_redact_violations(const struct gs_rules *rules, struct gs_violations *violations);

/* Returns the reason why a violation stays, without its quoted text. The result is in `arena`. */
const char *gs_redact_reason(const char *reason, struct gs_arena *arena);

#endif
