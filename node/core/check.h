/* Runtime checks of the invariants that the modules' READMEs state about the core's memory.
 *
 * The checks of GS_CHECK_STEP take constant time. gs_core_step runs them before it returns its update. If one fails,
 * nothing of the step is stored, sent or published, and the update sets `halt` and names the invariant. GS_CHECK_ALL
 * adds the checks that scan all memory, which the simulator runs. */
#ifndef GS_NODE_CORE_CHECK_H
#define GS_NODE_CORE_CHECK_H

struct gs_core;

struct gs_invariant {
    const char *name; /* an identifier of lowercase letters and hyphens */
    const char *says; /* the invariant as a sentence */
};

enum gs_check { GS_CHECK_STEP, GS_CHECK_ALL };

/* Checks the core's in-memory state, and returns the first invariant that does not hold, or NULL. The core must have
 * finished startup, and must not be about to be reloaded from the store. */
const struct gs_invariant *gs_core_check(const struct gs_core *core, enum gs_check depth);

#endif
