/* All or nothing: an atomic command is carried out on copies of the aggregates first. If every write would be accepted,
 * the same writes on the real ones are bound to be: nothing else runs in between. An aggregate is copied when a second
 * write comes to it. */
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/prepare.h"

#include <stdlib.h>
#include <string.h>

struct copy {
    struct gs_slice type;
    struct gs_slice id;
    const struct gs_aggregate *real;
    const struct gs_delta *first;   /* of the first write, until there is a copy to apply it to */
    struct gs_aggregate *aggregate; /* owned; NULL until then */
    uint64_t version;
};

struct gs_write_scratch {
    const struct gs_core *core;
    struct copy *copies;
    uint32_t count, capacity;
};

static struct copy *find_copy(const struct gs_write_scratch *scratch, const struct gs_write_change *change) {
    for (uint32_t i = 0; i < scratch->count; i++) {
        if (gs_slice_compare(scratch->copies[i].type, change->aggregate_type) == 0 &&
            gs_slice_compare(scratch->copies[i].id, change->aggregate_id) == 0) {
            return &scratch->copies[i];
        }
    }
    return NULL;
}

const struct gs_aggregate *gs_scratch_aggregate(const struct gs_write_scratch *scratch,
                                                const struct gs_write_change *change, uint64_t *ret_version) {
    const struct copy *copy = find_copy(scratch, change);
    *ret_version = copy->version;
    return copy->aggregate != NULL ? copy->aggregate : copy->real;
}

static int catch_up(struct copy *copy) {
    if (copy->aggregate != NULL || copy->first == NULL) {
        return 0;
    }
    copy->aggregate = gs_aggregate_clone(copy->real, NULL);
    return copy->aggregate != NULL ? gs_aggregate_apply(copy->aggregate, copy->first) : GS_ENOMEM;
}

static int add_copies(struct gs_write_scratch *scratch, const struct gs_write *write) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct copy *copy = find_copy(scratch, change);
        if (copy != NULL) {
            if (catch_up(copy) != 0) {
                return GS_ENOMEM;
            }
            continue;
        }
        if (gs_array_reserve((void **)&scratch->copies, &scratch->capacity, scratch->count, sizeof *scratch->copies) !=
            0) {
            return GS_ENOMEM;
        }
        const struct gs_cell *cell = gs_cell_find(scratch->core, change->aggregate_type, change->aggregate_id);
        scratch->copies[scratch->count++] = (struct copy){.type = change->aggregate_type,
                                                          .id = change->aggregate_id,
                                                          .real = cell != NULL ? cell->aggregate : scratch->core->empty,
                                                          .version = cell != NULL ? cell->version : 0};
    }
    return 0;
}

/* The rehearsal encodes the events, too: a batch that would be full counts as a refusal. */
static int rehearse_one(struct gs_core *core, struct gs_write_scratch *scratch, const struct gs_write *write,
                        struct gs_arena *arena, struct gs_batch_writer *writer, struct gs_write_result *result) {
    int error = add_copies(scratch, write);
    struct gs_prepared prepared = {0};
    if (error == 0) {
        error = gs_write_prepare(core, scratch, write, arena, &prepared, result);
    }
    if (error == 0) {
        prepared.event.seq = writer->first_seq + writer->count;
        error = gs_batch_writer_add(writer, &prepared.event);
    }
    for (uint32_t i = 0; error == 0 && i < write->change_count; i++) {
        struct copy *copy = find_copy(scratch, &write->changes[i]);
        const struct gs_delta *delta = &prepared.event.changes[i].delta;
        copy->first = copy->aggregate == NULL ? delta : NULL;
        error = copy->aggregate != NULL ? gs_aggregate_apply(copy->aggregate, delta) : 0;
        copy->version++;
    }
    if (error == 0) {
        core->clock = prepared.event.clock;
    }
    return error;
}

int gs_write_rehearse(struct gs_core *core, struct gs_command *command, struct gs_arena *arena, uint32_t *ret_failed) {
    struct gs_write_scratch scratch = {.core = core};
    struct gs_batch_writer writer = {0};
    struct gs_batch_writer real = core->writer;
    gs_hlc clock = core->clock;
    gs_batch_writer_begin(&writer, &core->self->origin, real.first_seq + real.count);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < command->write_count; i++) {
        core->writer.count = real.count + i;
        error = rehearse_one(core, &scratch, &command->writes[i], arena, &writer, &command->results[i]);
        *ret_failed = i;
    }
    core->writer = real;
    core->clock = clock;
    bool fits = real.events.length + writer.events.length <= GS_BATCH_BYTES_MAX / 2 &&
                real.detached.length + writer.detached.length <= GROUP_DETACHED_MAX;
    if (error == 0 && !fits) {
        error = GS_EBUSY;
    }
    for (uint32_t i = 0; i < scratch.count; i++) {
        gs_aggregate_free(scratch.copies[i].aggregate);
    }
    free(scratch.copies);
    gs_batch_writer_close(&writer);
    return error;
}
