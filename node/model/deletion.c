#include "node/model/deletion.h"

#include <globalstate/expiry.h>
#include <globalstate/rights.h>

bool gs_aggregate_has_data(const struct gs_aggregate *state) {
    return gs_aggregate_exists(state) && !gs_aggregate_has_only_rights(state);
}

uint64_t gs_aggregate_announced_ms(const struct gs_aggregate *state) {
    struct gs_expiry expiry;
    const bool is_hidden = gs_aggregate_exists(state) && !gs_aggregate_is_visible(state);
    return is_hidden && gs_aggregate_expiry(state, &expiry) ? expiry.at_ms + (expiry.at_ms == 0) : 0;
}

uint64_t gs_change_expiry_ms(const struct gs_change *change) {
    struct gs_reader reader;
    gs_reader_init(&reader, change->value.bytes, change->value.length);
    if (gs_change_announces_expiry(change)) {
        (void)gs_read_array(&reader, 2);
    }
    const uint64_t ms = gs_read_uint(&reader);
    return reader.error != 0 ? 0 : ms + (ms == 0);
}

/* The map under the same name has the timers. */
bool gs_change_sets_or_cancels_expiry(const struct gs_change *change) {
    return change->path.depth == 1 && gs_slice_is(change->path.names[0], GS_EXPIRY_NAME) &&
           !gs_change_announces_expiry(change) && !gs_change_marks_deletion(change) &&
           (change->kind == GS_OP_SET || change->cleared_count > 1 ||
            (change->cleared_count == 1 && change->cleared->type != GS_TYPE_MAP));
}

static int is_dot(void *context, const gs_origin *origin, gs_point at) {
    return gs_dot_compare(context, &(gs_dot){.origin = *origin, .at = at}) == 0 ? 1 : 0;
}

bool gs_delta_supersedes(const struct gs_delta *delta, gs_dot dot) {
    return gs_delta_visit_claims(delta, is_dot, &dot) != 0;
}

struct spending {
    const gs_origin *spared; /* may be NULL */
    struct gs_aggregate *state;
};

/* Applies operations that another region will write. It takes the rights that it lacks from `holder`, which may be
 * NULL, or from the pool. */
static void predict(struct gs_aggregate *state, const gs_origin *holder, const struct gs_op *ops, uint32_t count) {
    static const gs_origin writer;
    struct gs_arena arena = {0};
    struct gs_delta delta;
    const struct gs_stamp stamp = {.origin = writer,
                                   .seq = gs_context_seq(gs_aggregate_context(state), &writer) + 1,
                                   .draws = holder == NULL,
                                   .takes_from = holder,
                                   .takes_count = holder != NULL};
    /* Unspendable rights remain, as they will in the real state. */
    if (gs_aggregate_prepare(state, ops, count, &stamp, "", &arena, &delta, NULL) == 0) {
        gs_aggregate_apply(state, &delta);
    }
    gs_arena_close(&arena);
}

static void spend_share(struct gs_aggregate *state, const gs_origin *holder, const struct gs_path *path,
                        int64_t amount) {
    struct gs_buffer number = {0};
    gs_write_int(&number, -amount);
    const struct gs_op ops[] = {
        {.kind = GS_OP_INCREMENT, .path = *path, .value = gs_slice_make(number.bytes, number.length)},
        {.kind = GS_OP_UNSET, .path = *path, .type = GS_TYPE_BOUNDED_COUNTER, .leaves_rights = true}};
    predict(state, holder, ops, 2);
    gs_buffer_close(&number);
}

static int spend_shares(void *context, const struct gs_rights *rights) {
    const struct spending *spending = context;
    if (rights->pool > 0) {
        spend_share(spending->state, NULL, &rights->path, rights->pool);
    }
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        if (holder->rights > 0 && (spending->spared == NULL || !gs_origin_equal(&holder->origin, spending->spared))) {
            spend_share(spending->state, &holder->origin, &rights->path, holder->rights);
        }
    }
    return 0;
}

void gs_deletion_predict(const struct gs_aggregate *aggregate, const gs_origin *own, struct gs_aggregate **ret_state) {
    static const struct gs_op unset = {.kind = GS_OP_UNSET, .leaves_rights = true};
    const bool is_deleted = gs_aggregate_has_only_rights(aggregate);
    struct spending spending = {.spared = is_deleted ? own : NULL, .state = gs_aggregate_clone(aggregate, NULL)};
    gs_aggregate_visit_rights(aggregate, spend_shares, &spending);
    if (!is_deleted) {
        predict(spending.state, NULL, &unset, 1);
    }
    *ret_state = spending.state;
}
