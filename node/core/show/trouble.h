/* Health conditions. Each has a code, a region and a remedy. gs_core_troubles reports those of the core. The runtime
 * adds its own, records when each began, and logs its beginning and end (node/runtime/loop/troubles.h). */
#ifndef GS_NODE_CORE_SHOW_TROUBLE_H
#define GS_NODE_CORE_SHOW_TROUBLE_H

#include "gossip/trust.h"
#include "gossip/vector.h"

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

enum { GS_TROUBLES_MAX = 24, GS_TROUBLE_DETAIL_MAX = 240, GS_TROUBLE_REMEDY_MAX = 256 };

struct gs_trouble {
    char code[24];                       /* a stable identifier, such as "held" or "peer_dead" */
    char region[GS_REGION_NAME_MAX + 1]; /* the affected region; "" for this one */
    uint32_t number;                     /* distinguishes conditions that have the same code and no region */
    bool unready;                        /* the node should get no requests while the condition lasts */
    bool harmless;        /* the condition does not affect health, and is listed only if it is about another region */
    bool is_notice;       /* with `harmless`: it is listed apart from the problems */
    uint64_t patience_ms; /* the delay before the condition is shown and logged; `unready` applies at once */
    uint64_t since_ms;    /* the wall clock when the condition began; set by the runtime */
    char detail[GS_TROUBLE_DETAIL_MAX];
    char remedy[GS_TROUBLE_REMEDY_MAX];
};

/* Reports up to `max` current health conditions, and returns their number. */
uint32_t gs_core_troubles(const struct gs_core *core, struct gs_trouble *ret_troubles, uint32_t max);
/* True while this region is suspended and its state has events that the others have excluded. Their valid events then
 * wait in quarantine until it returns, which is no condition of its own. */
bool gs_quarantine_awaits_return(const struct gs_core *core);
/* True once a region that started empty has caught up, or if all connected peers are empty too. `aim` is the version
 * vector that the region must have stored: pass an empty one at first, and reuse it in later calls. The function sets
 * it to a peer's vector, and replaces it if no connected peer has its events any more. */
bool gs_core_has_joined(const struct gs_core *core, struct gs_vector *aim);

#endif
