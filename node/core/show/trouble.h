/* What is wrong, for whoever is called at three in the morning: what it is, of which region, and the way out in words.
 * The core names what it knows (gs_core_troubles); the shell adds what it alone sees, remembers since when, and logs
 * each once when it comes and once when it is over (node/runtime/loop/troubles.h). */
#ifndef GS_NODE_CORE_SHOW_TROUBLE_H
#define GS_NODE_CORE_SHOW_TROUBLE_H

#include "gossip/trust.h"
#include "gossip/vector.h"

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

enum { GS_TROUBLES_MAX = 24, GS_TROUBLE_DETAIL_MAX = 240, GS_TROUBLE_REMEDY_MAX = 240 };

struct gs_trouble {
    char code[24];                       /* one word that stays the same: "held", "peer_dead" … */
    char region[GS_REGION_NAME_MAX + 1]; /* that it is about; "" for this one */
    uint32_t number;                     /* tells those of one code apart that are about no region */
    bool unready;                        /* the node should get no requests while it lasts */
    bool harmless;                       /* it changes nobody's health; listed only if about another region */
    uint64_t patience_ms; /* it is shown and logged only once it has lasted so long; not ready is not ready at once */
    uint64_t since_ms;    /* wall clock; set by the shell */
    char detail[GS_TROUBLE_DETAIL_MAX];
    char remedy[GS_TROUBLE_REMEDY_MAX];
};

/* At most `max` of them; returns how many. */
uint32_t gs_core_troubles(const struct gs_core *core, struct gs_trouble *ret_troubles, uint32_t max);
/* A region that began empty joins the others: `aim`, empty at first, becomes what a linked region has. True once all
 * of it is stored here, or all who are linked have nothing either. When nobody linked has the aim any more, it becomes
 * what they do have. */
bool gs_core_has_joined(const struct gs_core *core, struct gs_vector *aim);

#endif
