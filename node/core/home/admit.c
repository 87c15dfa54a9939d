/* Decides whether a switch to homes may begin. It stops the type's writes until every member has taken part. */
#include "node/core/closing/failure.h"
#include "node/core/closing/suspension.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"

const char *gs_homes_find_absent(const struct gs_core *core, const char **ret_why) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const gs_public_key *key = &trusted->key;
        if (!gs_homes_await(core, trusted)) {
            continue;
        }
        const bool is_reached = gs_relay_surely_reaches(core, key);
        const char *why = gs_suspension_holds(core, key)                      ? "is suspended"
                          : !is_reached && !gs_joining_has_written(core, key) ? "has never joined the cluster"
                          : !is_reached                                       ? "is unreachable"
                          : gs_failure_reason(core, key) != NULL              ? "cannot write"
                                                                              : NULL;
        if (why != NULL) {
            *ret_why = why;
            return trusted->region;
        }
    }
    return NULL;
}

int gs_homes_admit(const struct gs_core *core, struct gs_slice type, struct gs_problem *problem) {
    if (type.length > GS_HOME_TYPE_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "/writes", "\"home\" requires a type name of at most %d bytes",
                              GS_HOME_TYPE_MAX);
    }
    const struct gs_home_type *home = gs_home_type_find(core, type);
    const char *why = NULL;
    const char *region = home != NULL && home->wanted ? NULL : gs_homes_find_absent(core, &why);
    return region == NULL ? 0
                          : gs_problem_set(problem, GS_EHOME, "/writes",
                                           "every region must confirm new homes, but %s %s; see docs/guides/homes.md, "
                                           "\"Enable or disable homes\"",
                                           region, why);
}
