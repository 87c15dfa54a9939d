#include "node/runtime/recovery/census.h"

#include "node/model/manifest.h"
#include "node/model/ownership.h"

struct census {
    struct gs_shard scope;
    uint64_t sum;
    void (*beat)(void *context);
    void *context;
};

static int add_record(void *context, uint64_t position, struct gs_slice bytes) {
    struct census *census = context;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    (void)position;
    int error = gs_record_parse_head(bytes, NULL, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            if (!gs_is_foreign(census->scope, change->aggregate_type, change->aggregate_id)) {
                census->sum += gs_census_term(change->aggregate_type, change->aggregate_id, 1);
            }
        }
    }
    gs_arena_close(&arena);
    census->beat(census->context);
    return error == 0 ? error : GS_ECORRUPT;
}

static int check_after(struct gs_store *store, uint64_t position, struct census *census, uint64_t sum) {
    const int error = store->methods->replay_after(store, position, add_record, census);
    return error == 0 && census->sum != sum ? GS_ECORRUPT : error;
}

int gs_census_check(struct gs_store *store, struct gs_shard scope, uint64_t sum, void (*beat)(void *context),
                    void *context) {
    struct census census = {.scope = scope, .beat = beat, .context = context};
    uint64_t position = 0;
    if (store->methods->read_census != NULL) {
        int error = store->methods->read_census(store, scope, &position, &census.sum);
        error = error != 0 ? error : check_after(store, position, &census, sum);
        if (error != GS_ECORRUPT) {
            return error;
        }
    }
    census.sum = 0;
    return check_after(store, 0, &census, sum);
}
