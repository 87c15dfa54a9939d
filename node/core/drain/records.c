/* Reads the drains from the aggregates of their origins, and answers which regions are drained. */
#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/drain/private.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

bool gs_drain_read(struct gs_slice value, struct gs_drain *ret_drain) {
    struct gs_reader reader;
    if (value.length == 0) {
        return false;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 4);
    ret_drain->number = gs_read_uint(&reader);
    struct gs_slice to = gs_read_str(&reader, 2 * (size_t)GS_ORIGIN_SIZE);
    ret_drain->run = gs_read_uint(&reader);
    ret_drain->since_ms = gs_read_uint(&reader);
    return reader.error == 0 && gs_hex_parse(to, ret_drain->to.bytes, GS_ORIGIN_SIZE);
}

static uint64_t read_number(struct gs_slice map, const char *name) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 ? gs_read_uint(&reader) : 0;
}

bool gs_drain_is_open(const struct gs_drain *drain) {
    return drain->number > drain->ended;
}

static void store(struct gs_core *core, const struct gs_drain *drain) {
    struct gs_drains *drains = core->drains;
    uint32_t at = 0;
    while (at < drains->count && !gs_origin_equal(&drains->list[at].of, &drain->of)) {
        at++;
    }
    if (at == drains->count) {
        gs_array_reserve((void **)&drains->list, &drains->capacity, drains->count, sizeof *drains->list);
        drains->list[drains->count++] = (struct gs_drain){0};
    }
    drains->open_count -= gs_drain_is_open(&drains->list[at]) ? 1 : 0;
    drains->open_count += gs_drain_is_open(drain) ? 1 : 0;
    drains->list[at] = *drain;
}

void gs_drains_follow(struct gs_core *core, const struct gs_cell *cell) {
    struct gs_drain drain = {0};
    struct gs_buffer value = {0};
    if (!gs_slice_is(gs_cell_type(cell), GS_ORIGIN_TYPE) ||
        !gs_hex_parse(gs_cell_id(cell), drain.of.bytes, GS_ORIGIN_SIZE) || !gs_aggregate_exists(cell->aggregate)) {
        return;
    }
    gs_aggregate_write_value(cell->aggregate, &value);
    const struct gs_slice map = gs_slice_make(value.bytes, value.length);
    bool has_drain = gs_drain_read(gs_map_get(map, GS_DRAIN_FIELD), &drain);
    if (has_drain) {
        drain.recalled = read_number(map, GS_DRAIN_RECALLED_FIELD);
        drain.ended = read_number(map, GS_DRAIN_ENDED_FIELD);
        store(core, &drain);
    }
    gs_buffer_close(&value);
    if (has_drain || core->drains->open_count > 0) { /* a closing changes paths, too */
        core->drains->changed = true;
        gs_waits_wake(core);
        if (gs_homes_are_used(core)) {
            gs_cells_invalidate_views(core);
        }
    }
}

const struct gs_drain *gs_drain_of_origin(const struct gs_core *core, const gs_origin *origin) {
    for (uint32_t i = 0; core->drains->open_count > 0 && i < core->drains->count; i++) {
        const struct gs_drain *drain = &core->drains->list[i];
        if (gs_drain_is_open(drain) && gs_origin_equal(&drain->of, origin)) {
            return drain;
        }
    }
    return NULL;
}

const struct gs_drain *gs_drain_of_region(const struct gs_core *core, const char *region) {
    const struct gs_drain *found = NULL;
    for (uint32_t i = 0; core->drains->open_count > 0 && i < core->drains->count; i++) {
        const struct gs_drain *drain = &core->drains->list[i];
        const struct gs_origin_state *of = gs_drain_is_open(drain) ? gs_registry_find(core, &drain->of) : NULL;
        if (of != NULL && strcmp(of->region, region) == 0 && !gs_closing_is_retired(core, &of->key) &&
            (found == NULL || of->is_latest)) {
            found = drain;
        }
    }
    return found;
}

uint32_t gs_drains_count_regions(const struct gs_core *core) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->drains->count; i++) {
        const struct gs_origin_state *of = gs_registry_find(core, &core->drains->list[i].of);
        count += of != NULL && gs_drain_of_region(core, of->region) == &core->drains->list[i] ? 1 : 0;
    }
    return count;
}

bool gs_drain_is_on(const struct gs_core *core) {
    const struct gs_origin_state *self = core->origins.self;
    return core->drains->open_count > 0 && self != NULL &&
           (gs_drain_of_region(core, self->region) != NULL || gs_drain_of_origin(core, &self->origin) != NULL);
}

bool gs_drain_blocks(const struct gs_core *core, const struct gs_write *write) {
    bool blocks = false;
    for (uint32_t i = 0; gs_drain_is_on(core) && i < write->change_count && !blocks; i++) {
        struct gs_slice type = write->changes[i].aggregate_type;
        blocks = !gs_slice_is(type, GS_ORIGIN_TYPE) && !gs_slice_is(type, GS_MEMBER_TYPE) &&
                 !gs_slice_is(type, GS_HOMES_TYPE) && !gs_slice_is(type, GS_TURN_TYPE) &&
                 !gs_slice_is(type, GS_FORK_TYPE);
    }
    return blocks;
}

int gs_drain_admit_write(const struct gs_core *core, struct gs_problem *problem) {
    if (!gs_drain_is_on(core)) {
        return 0;
    }
    const struct gs_drain *drain = gs_drain_of_region(core, core->origins.self->region);
    const struct gs_origin_state *actor =
        drain != NULL ? gs_drain_actor(core, gs_registry_find(core, &drain->of)) : NULL;
    return gs_problem_set(problem, GS_EDRAINING, NULL, "this region is drained: send writes to %s",
                          actor != NULL && actor != core->origins.self ? actor->region : "another region");
}

/* A recall of a drain also covers its renewal, which the recall's writer may not have applied. */
bool gs_drain_is_recalled(const struct gs_core *core, const struct gs_drain *drain) {
    for (uint32_t i = 0; i < core->drains->count; i++) {
        const struct gs_drain *other = &core->drains->list[i];
        if (other->run == drain->run && other->since_ms == drain->since_ms && other->recalled >= other->number) {
            return true;
        }
    }
    const struct gs_origin_state *of = gs_registry_find(core, &drain->of);
    bool is_ours = of != NULL && strcmp(of->region, core->origins.self->region) == 0;
    return is_ours && drain->run != core->config.run && drain->since_ms < core->config.recalls_drains_before_ms;
}

void gs_drains_close(struct gs_core *core) {
    free(core->drains->list);
    *core->drains = (struct gs_drains){0};
}
