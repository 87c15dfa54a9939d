#include "node/runtime/recovery/gains_reader.h"

#include "node/core/rules/gains_recall.h"
#include "node/history/locate.h"

enum {
    FIRST_STEP = 64,
    STEP_MAX = 4096,
    OLD_IN_A_ROW = 3 /* probes; a single old record may be one that arrived late */
};

struct reading {
    struct gs_core *core;
    struct gs_gains_recall recall;
    void (*beat)(void *context);
    void *context;
};

/* Probes the log backwards, and returns the position after which the recent records lie. */
static uint64_t find_start(struct gs_history_reader *reader, const struct gs_gains_recall *recall) {
    uint64_t position = recall->last;
    uint64_t step = FIRST_STEP;
    uint64_t events = 0; /* an estimate of those after `position` */
    for (uint32_t old = 0; position > 0 && old < OLD_IN_A_ROW && events < GS_GAINS_READ_EVENTS_MAX;) {
        struct gs_located probe = {0};
        position = position > step ? position - step : 0;
        bool found = gs_locate_record(reader, position, &probe) == 0;
        if (found) { /* else it may be of a type with a short retention */
            old = gs_hlc_ms(probe.head.clock_last) < recall->since_ms ? old + 1 : 0;
        }
        events += step * (found ? probe.head.count : 1);
        step = step < STEP_MAX ? 2 * step : step;
    }
    return position;
}

static int on_record(void *context, uint64_t position, struct gs_slice record) {
    struct reading *reading = context;
    reading->beat(reading->context);
    gs_gains_recall_record(reading->core, &reading->recall, position, record);
    return 0;
}

void gs_gains_read(struct gs_store *store, struct gs_core *core, void (*beat)(void *context), void *context) {
    struct reading reading = {.core = core, .recall = gs_gains_recall_range(core), .beat = beat, .context = context};
    struct gs_history_reader *reader = NULL;
    if (reading.recall.last == 0) {
        return;
    }
    uint64_t start = 0;
    int error = store->methods->open_history(store, &reader);
    if (error == 0) {
        error = reader->methods->begin(reader);
        if (error == 0) {
            start = find_start(reader, &reading.recall);
            reader->methods->end(reader);
        }
        reader->methods->close(reader);
    }
    if (error == 0) {
        (void)store->methods->replay_after(store, start, on_record, &reading);
    }
}
