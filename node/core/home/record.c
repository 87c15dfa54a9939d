/* Reads the home record of an aggregate: the bounded counter whose single right is the home. */
#include "node/core/home/home.h"

#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/rights.h>

#include <string.h>

bool gs_home_names(struct gs_slice record_type, struct gs_slice *ret_type) {
    enum { LENGTH = sizeof GS_HOME_PREFIX - 1 };
    if (record_type.length <= LENGTH || memcmp(record_type.bytes, GS_HOME_PREFIX, LENGTH) != 0) {
        return false;
    }
    *ret_type = gs_slice_make(record_type.bytes + LENGTH, record_type.length - LENGTH);
    return true;
}

struct gs_slice gs_home_record_type(struct gs_slice type, char ret_type[GS_ID_BYTES_MAX]) {
    enum { LENGTH = sizeof GS_HOME_PREFIX - 1 };
    if (type.length > GS_HOME_TYPE_MAX) {
        return (struct gs_slice){0};
    }
    memcpy(ret_type, GS_HOME_PREFIX, LENGTH);
    memcpy(ret_type + LENGTH, type.bytes, type.length);
    return gs_slice_make(ret_type, LENGTH + type.length);
}

struct gs_cell *gs_home_record(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    char record[GS_ID_BYTES_MAX];
    return gs_cell_find(core, gs_home_record_type(type, record), id);
}

int gs_home_load(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_cell *record = gs_home_record(core, type, id);
    if (record == NULL || record->aggregate != NULL) {
        return 0;
    }
    gs_cold_ask(core, record);
    return GS_EBUSY;
}

uint64_t gs_home_name(struct gs_slice type, struct gs_slice id) {
    uint8_t hash[16];
    uint64_t name = 0;
    gs_hash16("gs-home-v1", type.bytes, type.length, id.bytes, id.length, hash);
    memcpy(&name, hash, sizeof name);
    return name;
}

struct holding {
    const struct gs_core *core;
    const struct gs_origin_state *holder;
    bool held; /* some origin holds the home, even if it is unknown here */
};

/* There is normally one right, and so one holder. If regions that ran separately each created one, every node chooses
 * the first in origin order. */
static int find_holder(void *context, const struct gs_rights *rights) {
    struct holding *holding = context;
    for (uint32_t i = 0; i < rights->count && !holding->held; i++) {
        if (rights->holders[i].rights > 0) {
            holding->held = true;
            holding->holder = gs_registry_find(holding->core, &rights->holders[i].origin);
        }
    }
    return 0;
}

/* `record` may be NULL. If this node is the holder, `held_here` caches that as the number of known origins, which a new
 * incarnation of this node increases. */
static int read_record(const struct gs_core *core, const struct gs_cell *record,
                       const struct gs_origin_state **ret_holder) {
    struct gs_warm *warm = record != NULL && core->origins.self != NULL ? record->warm : NULL;
    if (warm != NULL && warm->held_here == core->origins.count) {
        *ret_holder = core->origins.self;
        return 0;
    }
    struct holding holding = {.core = core};
    struct gs_aggregate *copy = NULL;
    int error = record != NULL && record->aggregate == NULL ? gs_cold_read(core, record, &copy) : 0;
    if (error == 0 && record != NULL) {
        error = gs_aggregate_visit_rights(copy != NULL ? copy : record->aggregate, find_holder, &holding);
    }
    gs_aggregate_free(copy);
    if (warm != NULL && holding.holder == core->origins.self) {
        warm->held_here = (uint8_t)core->origins.count; /* a truncated count never matches */
    }
    *ret_holder = holding.holder;
    return error == 0 && holding.held && holding.holder == NULL ? GS_EBUSY : error;
}

static int read_actor(const struct gs_core *core, const struct gs_cell *record,
                      const struct gs_origin_state **ret_holder) {
    int error = read_record(core, record, ret_holder);
    *ret_holder = gs_drain_actor(core, *ret_holder);
    return error;
}

int gs_home_recorded_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                            const struct gs_origin_state **ret_holder) {
    return read_record(core, gs_home_record(core, type, id), ret_holder);
}

int gs_home_read_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                        const struct gs_origin_state **ret_holder) {
    return read_actor(core, gs_home_record(core, type, id), ret_holder);
}

int gs_home_holder(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                   const struct gs_origin_state **ret_holder) {
    struct gs_cell *record = gs_home_record(core, type, id);
    int error = record != NULL ? gs_cold_fetch(core, record) : 0;
    *ret_holder = NULL;
    return error != 0 ? error : read_actor(core, record, ret_holder);
}

bool gs_home_is_here(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_origin_state *holder = NULL;
    enum gs_home_step step = gs_home_step_of(core, type);
    if (step != GS_HOME_OWNED) {
        return step < GS_HOME_STOPS;
    }
    if (gs_home_holder(core, type, id, &holder) != 0) {
        return false;
    }
    return holder != NULL ? holder == core->origins.self : gs_keeper_is_self(core, type, id);
}
