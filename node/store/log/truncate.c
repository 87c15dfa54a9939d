#include "node/store/log/truncate.h"

#include "node/base/table.h"
#include "node/model/ownership.h"
#include "node/store/history.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES_MAX = GS_FLOORS_MAX + 1, ENOUGH = 1 };

struct name {
    const char *type; /* borrowed: of the retention, of the base, or "*" */
    uint64_t ms;
    uint64_t floor;
    uint64_t limit; /* the last position that its floor may reach */
    bool walks;     /* in the walk under way */
    bool done;
};

/* An aggregate of which something leaves the index. */
struct touched {
    struct gs_table_entry entry; /* key: "type/id" */
    struct touched *next;
    size_t type_length;
    uint64_t first, last; /* the positions of the records that change it */
    uint8_t key[];
};

struct step {
    const struct gs_truncate_engine *engine;
    const struct gs_truncation *truncation;
    struct gs_base base; /* as it is going to be */
    struct name names[NAMES_MAX];
    uint32_t name_count;
    uint32_t records_left;
    uint32_t changes_left;
    uint64_t removed;
    bool more;
    /* of the walk under way */
    uint64_t ms;
    uint64_t limit; /* the last position that it may pass */
    uint64_t at;    /* the last position that it passed */
    struct gs_table touched;
    struct touched *oldest, *newest; /* the same, in the order of the log; owned */
    uint64_t drops[GS_TRUNCATE_RECORDS_MAX];
    uint32_t drop_count;
};

static struct gs_slice slice_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static void add_name(struct step *step, const char *type) {
    struct gs_slice name = slice_of(type);
    for (uint32_t i = 0; i < step->name_count; i++) {
        if (strcmp(step->names[i].type, type) == 0) {
            return;
        }
    }
    if (step->name_count < NAMES_MAX) {
        step->names[step->name_count++] = (struct name){.type = type,
                                                        .ms = gs_retention_ms(step->truncation->retention, name),
                                                        .floor = gs_base_floor(step->engine->base, name),
                                                        .limit = step->truncation->low};
    }
}

static void list_names(struct step *step) {
    const struct gs_retention *retention = step->truncation->retention;
    add_name(step, GS_FLOOR_OTHERS);
    for (uint32_t i = 0; i < step->engine->base->floor_count; i++) {
        add_name(step, step->engine->base->floors[i].type);
    }
    for (uint32_t i = 0; i < retention->count; i++) {
        add_name(step, retention->rules[i].type);
    }
}

static const struct name *name_of(const struct step *step, struct gs_slice type) {
    for (uint32_t i = 1; i < step->name_count; i++) {
        if (gs_slice_compare(slice_of(step->names[i].type), type) == 0) {
            return &step->names[i];
        }
    }
    return &step->names[0];
}

static void apply_holds(struct step *step) {
    const struct gs_truncation_hold *holds = (const void *)step->truncation->holds.bytes;
    for (size_t i = 0; i < step->truncation->holds.length / sizeof *holds; i++) {
        const struct name *held = holds[i].type[0] != '\0' ? name_of(step, slice_of(holds[i].type)) : NULL;
        for (struct name *name = step->names; name < step->names + step->name_count; name++) {
            if ((held == NULL || held == name) && holds[i].position < name->limit) {
                name->limit = holds[i].position;
            }
        }
    }
}

static void touch(struct step *step, uint64_t position, const struct gs_event_change *change) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    struct gs_slice type = change->aggregate_type;
    const size_t length = gs_history_name(type, change->aggregate_id, bytes).length;
    struct touched *touched = (struct touched *)gs_table_find(&step->touched, gs_slice_make(bytes, length));
    if (touched != NULL) {
        touched->last = position;
        return;
    }
    touched = calloc(1, sizeof *touched + length);
    memcpy(touched->key, bytes, length);
    touched->type_length = type.length;
    touched->first = touched->last = position;
    touched->entry.key = gs_slice_make(touched->key, length);
    gs_table_insert(&step->touched, &touched->entry);
    *(step->oldest != NULL ? &step->newest->next : &step->oldest) = touched;
    step->newest = touched;
}

/* Whether the walk may pass a record. */
static bool may_pass(const struct step *step, uint64_t position, const struct gs_batch_head *head) {
    const struct gs_truncation *truncation = step->truncation;
    const struct gs_head *stable = gs_vector_find(&truncation->stable, &head->origin);
    uint64_t last = gs_batch_last_seq(head);
    uint64_t written_ms = gs_hlc_ms(head->clock_last);
    bool old = written_ms < truncation->now_ms && truncation->now_ms - written_ms >= step->ms;
    bool same = stable != NULL &&
                (stable->seq > last || (stable->seq == last && memcmp(&stable->hash, &head->hash, GS_HASH_SIZE) == 0));
    bool is_audited = truncation->unaudited == 0 || head->clock_last < truncation->unaudited;
    return old && same && is_audited && position <= step->limit && position <= step->engine->indexed;
}

/* The base moves on to the record, which was the first one after it. */
static int move_base(struct step *step, uint64_t position, const struct gs_batch_head *head) {
    struct gs_head now = {.origin = head->origin, .seq = gs_batch_last_seq(head), .hash = head->hash};
    if (position != step->base.position + 1) {
        return GS_ECORRUPT; /* after the base the log is whole */
    }
    step->base.position = position;
    step->base.cluster = head->cluster;
    step->base.clock = head->clock_last > step->base.clock ? head->clock_last : step->base.clock;
    return gs_vector_set(&step->base.heads, &now);
}

static int pass(struct step *step, uint64_t position, const struct gs_batch_head *head, const struct gs_event *events) {
    bool goes = true;
    int error = position > step->base.position ? move_base(step, position, head) : 0;
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            const struct name *name = name_of(step, change->aggregate_type);
            if (name->walks) {
                touch(step, position, change);
            }
            goes = goes && (name->walks || name->floor >= position);
            step->changes_left -= step->changes_left > 0 ? 1 : 0;
        }
    }
    if (error == 0 && goes) {
        step->drops[step->drop_count++] = position;
    }
    step->at = position;
    return error;
}

static int visit(void *context, uint64_t position, struct gs_slice bytes) {
    struct step *step = context;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    if (step->records_left == 0 || step->changes_left == 0) {
        step->more = true;
        return ENOUGH;
    }
    int error = gs_record_parse_head(bytes, NULL, &head);
    if (error == 0 && !may_pass(step, position, &head)) {
        return ENOUGH;
    }
    step->records_left--;
    error = error == 0 ? gs_batch_decode(&head, &arena, &events) : error;
    error = error == 0 ? error : GS_ECORRUPT;
    error = error == 0 ? pass(step, position, &head, events) : error;
    gs_arena_close(&arena);
    return error;
}

static struct gs_truncate_need need_of(const struct gs_table_entry *entry) {
    const struct touched *touched = (const struct touched *)entry;
    const size_t id_at = touched->type_length + 1;
    return (struct gs_truncate_need){.type = gs_slice_make(touched->key, touched->type_length),
                                     .id = gs_slice_make(touched->key + id_at, entry->key.length - id_at),
                                     .position = touched->last};
}

/* Lowers the limit to before each aggregate whose events only a state after the rewind point could replace. */
static int limit_to_rewind_point(struct step *step) {
    struct gs_truncate_need *needs = malloc(step->touched.count * sizeof *needs);
    uint32_t count = 0;
    for (const struct touched *each = step->oldest; each != NULL; each = each->next) {
        needs[count++] = need_of(&each->entry);
    }
    const int error = step->engine->find_states(step->engine->context, needs, count);
    const struct touched *touched = step->oldest;
    for (uint32_t i = 0; error == 0 && i < count; i++, touched = touched->next) {
        const uint64_t before = touched->first - 1;
        if (needs[i].state_position > step->truncation->rewind_position && before < step->limit) {
            step->limit = before;
        }
    }
    free(needs);
    return error;
}

/* What the walk has passed leaves index and log. */
static int carry_out(struct step *step) {
    int error = 0;
    for (const struct touched *each = step->oldest; error == 0 && each != NULL; each = each->next) {
        const struct gs_truncate_need need = need_of(&each->entry);
        error = step->engine->cut(step->engine->context, need.type, need.id, step->at,
                                  !gs_is_foreign(step->truncation->scope, need.type, need.id));
    }
    for (uint32_t i = 0; error == 0 && i < step->drop_count; i++) {
        error = step->engine->drop(step->engine->context, step->drops[i]);
        step->removed++;
    }
    for (uint32_t i = 0; error == 0 && i < step->name_count; i++) {
        struct name *name = &step->names[i];
        name->floor = name->walks ? step->at : name->floor;
    }
    return error;
}

static void forget_walk(struct step *step) {
    while (step->oldest != NULL) {
        struct touched *touched = step->oldest;
        step->oldest = touched->next;
        free(touched);
    }
    gs_table_close(&step->touched);
    step->drop_count = 0;
}

static int read_from(struct step *step, uint64_t floor) {
    step->at = floor;
    uint32_t max = step->records_left + 1; /* one more, to learn whether there is more */
    int error = step->engine->read(step->engine->context, floor, max, visit, step);
    return error == ENOUGH ? 0 : error;
}

/* A walk that has gone too far for the rewind point is repeated with a lower limit. */
static int read_within_rewind_point(struct step *step, uint64_t floor) {
    const uint32_t records_left = step->records_left;
    const uint32_t changes_left = step->changes_left;
    const bool more = step->more;
    struct gs_base base = {0};
    gs_base_copy(&base, &step->base);
    int error = read_from(step, floor);
    error = error == 0 && step->touched.count > 0 ? limit_to_rewind_point(step) : error;
    if (error == 0 && step->limit < step->at && step->at > floor) {
        forget_walk(step);
        step->records_left = records_left;
        step->changes_left = changes_left;
        step->more = more;
        gs_base_copy(&step->base, &base);
        error = read_from(step, floor);
    }
    gs_base_close(&base);
    return error;
}

/* With all that have the same period, floor and limit. */
static int walk(struct step *step, const struct name *first) {
    uint64_t ms = first->ms;
    uint64_t floor = first->floor;
    for (uint32_t i = 0; i < step->name_count; i++) {
        struct name *name = &step->names[i];
        name->walks = !name->done && name->ms == ms && name->floor == floor && name->limit == first->limit;
        name->done = name->done || name->walks;
    }
    step->ms = ms;
    step->limit = first->limit;
    int error = step->truncation->rewind_position > 0 ? read_within_rewind_point(step, floor) : read_from(step, floor);
    if (error == 0 && step->at > floor) {
        error = carry_out(step);
    }
    forget_walk(step);
    return error;
}

/* Every name has a floor of its own from now on, so that none rises with that of the others. */
static int set_floors(struct step *step) {
    int error = 0;
    for (uint32_t i = step->name_count; error == 0 && i-- > 0;) {
        error = gs_base_raise_floor(&step->base, step->names[i].type, step->names[i].floor);
    }
    return error;
}

int gs_truncate_step(const struct gs_truncate_engine *engine, const struct gs_truncation *truncation,
                     struct gs_base *ret_base, struct gs_truncated *ret_truncated) {
    struct step *step = calloc(1, sizeof *step);
    step->engine = engine;
    step->truncation = truncation;
    step->records_left = GS_TRUNCATE_RECORDS_MAX;
    step->changes_left = GS_TRUNCATE_CHANGES_MAX;
    randombytes_buf(step->touched.secret, sizeof step->touched.secret);
    list_names(step);
    apply_holds(step);
    gs_base_copy(&step->base, engine->base);
    int error = 0;
    bool moved = false;
    for (uint32_t i = 0; error == 0 && i < step->name_count; i++) {
        struct name *name = &step->names[(truncation->turn + i) % step->name_count];
        uint64_t floor = name->floor;
        if (name->done || name->ms == GS_RETENTION_FOREVER) {
            continue;
        }
        error = walk(step, name);
        moved = moved || name->floor > floor;
    }
    error = error == 0 && moved ? set_floors(step) : error;
    error = error == 0 && moved ? engine->set_base(engine->context, &step->base) : error;
    if (error == 0) {
        ret_truncated->records = step->removed;
        ret_truncated->more = step->more;
    }
    if (error == 0 && moved) {
        *ret_base = step->base;
    } else {
        gs_base_close(&step->base);
    }
    free(step);
    return error;
}

void gs_truncated_describe(const struct gs_base *base, struct gs_truncated *truncated) {
    truncated->position = base->position;
    truncated->clock = base->clock;
    gs_vector_copy(&truncated->heads, &base->heads);
}
