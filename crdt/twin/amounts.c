/* Counters and bounded counters in a twin.
 *
 * A bounded counter adds the recorded amounts whatever rights their writers have, so a holder's rights can be negative.
 * A removal spent the real rights, and an *adjustment* discards the difference. Each holder has its own origin for
 * adjustments, so concurrent removals discard an amount once. */
#include "crdt/delta/path.h"
#include "crdt/twin/impl.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/release.h"

static const gs_origin pool_holder;

static const struct gs_field *find_bounded(const struct gs_dot_map *root, const struct gs_path *path) {
    return gs_dot_map_field_at(root, path, GS_TYPE_BOUNDED_COUNTER);
}

static const struct gs_bounded_counter *counter_of(const struct gs_field *field) {
    static const struct gs_bounded_counter nothing;
    return field != NULL && field->store.bounded != NULL ? field->store.bounded : &nothing;
}

static bool is_present(const struct gs_field *field) {
    return field != NULL && field->presence != NULL;
}

static gs_wide count_rights(const struct gs_field *field) {
    return gs_bounded_counter_value(counter_of(field)) - counter_of(field)->bound;
}

/* Continues the cell of `writer` that the change raises, and supersedes the presence that it sees. */
static void emit_bounded(struct gs_rerun *run, const gs_origin *writer, struct gs_change change) {
    const struct gs_field *field = find_bounded(&run->state->root, &change.path);
    const struct gs_bounded_counter *counter = counter_of(field);
    const struct gs_kind_info *info = gs_kind_find((int)change.kind);
    const struct gs_rights_cells *cells = change.kind == GS_OP_TAKEOVER ? &counter->taken
                                          : change.by < 0               ? &counter->spent
                                                                        : &counter->rights;
    change.before = change.kind == GS_OP_DRAW
                        ? gs_pool_drawn(counter->pool, writer)
                        : gs_rights_cells_find(cells, writer, info->parts & GS_PART_TARGET ? &change.target : writer);
    change.dot_count = (info->traits & GS_KIND_PRESENT) && is_present(field) ? field->presence->count : 0;
    gs_dot *dots = gs_twin_alloc(run->twin, change.dot_count, sizeof *dots);
    if (dots != NULL && change.dot_count > 0) {
        change.dots = memcpy(dots, gs_dot_set_dots(field->presence), change.dot_count * sizeof *dots);
    }
    const gs_wide size = change.by < 0 ? -(gs_wide)change.by : change.by;
    gs_twin_check(run->twin, change.before + size > INT64_MAX ? GS_EOVERFLOW : 0);
    gs_rerun_emit(run, writer, &change);
}

/* The mapping is its own inverse. */
static gs_origin adjuster_of(gs_origin holder) {
    holder.bytes[GS_ORIGIN_SIZE / 2] ^= UINT8_MAX;
    return holder;
}

static gs_wide rights_of(const struct gs_field *field, const gs_origin *holder) {
    const struct gs_bounded_counter *counter = counter_of(field);
    const gs_origin adjuster = adjuster_of(*holder);
    const bool is_pool = gs_origin_equal(holder, &pool_holder) || gs_origin_equal(&adjuster, &pool_holder);
    return gs_bounded_counter_rights_of(counter, holder) + gs_bounded_counter_rights_of(counter, &adjuster) +
           (is_pool ? gs_pool_left(counter->pool) : 0);
}

/* A transfer to oneself changes the amount, and leaves the presence as it is. */
static void adjust(struct gs_rerun *run, const struct gs_path *path, const gs_origin *holder, gs_wide by) {
    struct gs_change change = {.kind = GS_OP_TRANSFER,
                               .index = run->spare_index,
                               .bound = INT64_MAX,
                               .target = adjuster_of(*holder),
                               .by = gs_wide_clamp(by)};
    if (by != 0 && gs_twin_check(run->twin, gs_path_copy(path, &run->twin->arena, &change.path))) {
        emit_bounded(run, &change.target, change);
    }
}

static int add_holder(void *holders, const gs_origin *origin) {
    return gs_origins_add(holders, NULL, origin);
}

/* Discards the twin's rights of each holder that has none in `real`, which may be NULL. */
static void discard(struct gs_rerun *run, const struct gs_path *path, const struct gs_field *field,
                    const struct gs_field *real) {
    struct gs_twin *twin = run->twin;
    const struct gs_field *names = find_bounded(run->real, path);
    struct gs_origins holders = {0};
    bool differs = false;
    gs_twin_check(twin, add_holder(&holders, &pool_holder));
    for (uint32_t i = 0; i < twin->writer_count; i++) {
        gs_twin_check(twin, add_holder(&holders, &twin->writers[i].origin));
    }
    if (names != NULL) {
        gs_twin_check(twin, gs_type_bounded_counter.visit_origins(&names->store, GS_ENCODE_FULL, add_holder, &holders));
    }
    for (uint32_t i = 0; i < holders.count; i++) {
        const gs_wide held = rights_of(field, &holders.list[i]);
        const gs_wide left = rights_of(real, &holders.list[i]);
        differs |= held != left;
        adjust(run, path, &holders.list[i], left == 0 ? -held : 0);
    }
    gs_origins_close(&holders, NULL);
    if (differs && count_rights(real) != 0) {
        gs_twin_doubt(twin, path, "concurrent_removal");
    }
}

struct walk {
    struct gs_rerun *run;
    int (*visit)(struct walk *walk, const struct gs_path *path, const struct gs_field *field);
    const struct gs_path *below;
    struct gs_problem *problem;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

/* Visits the twin's bounded counters at and below a path, visible or not. */
static int walk_counters(struct walk *walk, const struct gs_dot_map *map, uint32_t depth) {
    const bool is_named = depth < walk->below->depth;
    int error = 0;
    for (const struct gs_field *f = NULL;
         error == 0 &&
         (f = is_named ? gs_dot_map_next_named(map, walk->below->names[depth], f) : gs_dot_map_next(map, f));) {
        walk->names[depth] = gs_field_name(f);
        if (f->type == GS_TYPE_MAP) {
            error = walk_counters(walk, f->store.map, depth + 1);
        } else if (f->type == GS_TYPE_BOUNDED_COUNTER && depth + 1 >= walk->below->depth) {
            error = walk->visit(walk, &(struct gs_path){depth + 1, walk->names}, f);
        }
    }
    return error;
}

static int discard_if_removed(struct walk *walk, const struct gs_path *path, const struct gs_field *field) {
    if (!is_present(field)) {
        discard(walk->run, path, field, find_bounded(walk->run->real, path));
    }
    return 0;
}

void gs_rerun_discard_rights(struct gs_rerun *run, const struct gs_path *path) {
    walk_counters(&(struct walk){.run = run, .visit = discard_if_removed, .below = path}, &run->state->root, 0);
}

static int settle(struct walk *walk, const struct gs_path *path, const struct gs_field *field) {
    const struct gs_field *real = find_bounded(walk->run->real, path);
    if (!is_present(field)) {
        adjust(walk->run, path, &pool_holder, (is_present(real) ? 0 : count_rights(real)) - count_rights(field));
    }
    if (count_rights(field) >= 0 || is_present(real)) {
        return 0; /* a decrement that overdraws the real counter is rejected when it is written */
    }
    return gs_path_fail(path, GS_EBOUND,
                        "would be restored below its bound: also cancel the events that spent the amount",
                        walk->problem);
}

static int doubt_if_touched(struct walk *walk, const struct gs_path *path, const struct gs_field *field) {
    (void)field;
    if (gs_twin_is_touched(walk->run->twin, path->names[0])) {
        gs_twin_doubt(walk->run->twin, path, "concurrent_removal");
    }
    return 0;
}

/* Beside concurrent events, what a removal takes depends on where the rights are, and on when it arrives. */
int gs_rerun_settle_rights(struct gs_rerun *run, struct gs_problem *problem) {
    for (uint32_t i = 0; run->twin->has_concurrency && i < run->twin->count; i++) {
        const struct gs_twin_entry *entry = &run->twin->entries[i];
        for (uint32_t j = 0; !entry->is_omitted && j < entry->step_count; j++) {
            const struct gs_change *change = entry->steps[j].change;
            if (change->kind == GS_OP_UNSET) {
                walk_counters(&(struct walk){.run = run, .visit = doubt_if_touched, .below = &change->path},
                              &run->state->root, 0);
            }
        }
    }
    struct walk walk = {.run = run, .visit = settle, .below = &(struct gs_path){0}, .problem = problem};
    return walk_counters(&walk, &run->state->root, 0);
}

static const struct gs_schema *find_schema(struct gs_rerun *run) {
    const struct gs_schema *schema = NULL;
    gs_twin_check(run->twin, run->twin->find_schema(run->twin->context, run->entry->delta, &schema));
    return schema;
}

static const struct gs_schema_field *find_declared(struct gs_rerun *run, const struct gs_path *path) {
    const struct gs_schema_field *declared = gs_schema_find(find_schema(run), path);
    return declared != NULL && declared->type == GS_TYPE_BOUNDED_COUNTER ? declared : NULL;
}

static int64_t initial_rights(const struct gs_schema_field *declared) {
    return gs_wide_clamp((gs_wide)declared->initial - declared->bound);
}

/* An initial grant takes the name that is next in the twin. */
static void create(struct gs_rerun *run, struct gs_change change) {
    struct gs_twin *twin = run->twin;
    if (change.kind == GS_OP_GRANT_ONCE) {
        change.member =
            gs_pool_name_first(counter_of(find_bounded(&run->state->root, &change.path))->pool, &twin->arena);
        const struct gs_once_name name = gs_once_name_read(change.member);
        gs_twin_check(twin, change.member.length > 0 ? gs_once_make(&name, 1, change.by, &twin->arena, &change.once)
                                                     : GS_ENOMEM);
    }
    gs_twin_touch(twin, &change);
    emit_bounded(run, &run->entry->delta->origin, change);
}

static void create_declared(struct gs_rerun *run, const struct gs_path *path, const struct gs_schema_field *declared) {
    if (declared != NULL && initial_rights(declared) > 0) {
        create(run, (struct gs_change){.kind = declared->once ? GS_OP_GRANT_ONCE : GS_OP_GRANT,
                                       .index = run->spare_index++,
                                       .path = *path,
                                       .bound = declared->bound,
                                       .by = initial_rights(declared)});
    }
}

void gs_rerun_give_fields(struct gs_rerun *run) {
    const struct gs_schema *schema = find_schema(run);
    for (uint32_t i = 0; schema != NULL && i < schema->count; i++) {
        const struct gs_schema_field *declared = &schema->fields[i];
        if (gs_schema_gives(declared) && gs_dot_map_shown_at(&run->state->root, &declared->path) == NULL &&
            find_bounded(run->real, &declared->path) != NULL) {
            create_declared(run, &declared->path, declared);
            if (run->event->may_have_base && !is_present(find_bounded(run->real, &declared->path))) {
                gs_twin_doubt(run->twin, &declared->path, "older_base"); /* a base gets no starting values */
            }
        }
    }
}

/* Gives a grant the next use of its name in the twin. Returns false if the name is used there. */
static bool use_name(struct gs_rerun *run, struct gs_change *change, bool was_bounded) {
    const struct gs_slice field = change->path.names[change->path.depth - 1];
    const struct gs_dot_map *parent = gs_dot_map_parent(&run->state->root, &change->path);
    const struct gs_names real = gs_names_find(gs_dot_map_parent(run->real, &change->path), field, was_bounded);
    const struct gs_names plain = gs_names_find(parent, field, false);
    const struct gs_names bounded = gs_names_find(parent, field, true);
    struct gs_once_name name = gs_names_identify(&real, change->once->lines);
    uint32_t uses = 0;
    uint32_t grants = 0;
    if (gs_name_is_used(&plain, &name, &uses) || gs_name_is_used(&bounded, &name, &grants)) {
        run->depends = true;
        return false;
    }
    const bool is_bounded = change->kind == GS_OP_GRANT_ONCE;
    name = gs_name_generation(&name, is_bounded ? grants : 0);
    return gs_twin_check(run->twin, gs_once_make(&name, is_bounded ? 1 : gs_turn_next(2 * uses), change->by,
                                                 &run->twin->arena, &change->once));
}

/* Holders spend their rights of a removed counter when they apply the removal. If the real counter stayed, the history
 * has no such events. They are taken to have happened unless the writer alone had kept the real counter. */
static void discard_leftover(struct gs_rerun *run, const struct gs_path *path, const struct gs_field *field,
                             const struct gs_field *real) {
    if (is_present(field) || count_rights(field) == 0 || (!is_present(real) && count_rights(real) > 0)) {
        return;
    }
    gs_twin_doubt(run->twin, path, "concurrent_removal");
    if (!is_present(real) || real->presence->count > 1 ||
        !gs_origin_equal(&gs_dot_set_dots(real->presence)->origin, &run->entry->delta->origin)) {
        discard(run, path, field, NULL);
    }
}

/* True if the schema, and not the writer, created the counter together with an aggregate that the twin has already. */
static bool is_given(struct gs_rerun *run, const struct gs_change *change) {
    const struct gs_schema_field *declared = run->was_created ? find_declared(run, &change->path) : NULL;
    return declared != NULL && gs_schema_gives(declared) && change->by == initial_rights(declared);
}

/* The counter exists in the twin, so only an amount that the writer chose is added. */
static void skip_creation(struct gs_rerun *run, struct gs_change change) {
    const struct gs_schema_field *declared = find_declared(run, &change.path);
    change.kind = GS_OP_INCREMENT_BC;
    change.by = declared != NULL ? change.by - initial_rights(declared) : 0;
    if (change.by != 0) {
        gs_twin_doubt(run->twin, &change.path, "created_again");
        emit_bounded(run, &run->entry->delta->origin, change);
    }
}

static void rerun_bounded(struct gs_rerun *run, struct gs_change change, bool was_bounded) {
    const struct gs_field *field = find_bounded(&run->state->root, &change.path);
    const struct gs_field *real = find_bounded(run->real, &change.path);
    const bool renews = gs_kind_find((int)change.kind)->traits & GS_KIND_PRESENT;
    if (renews) {
        discard_leftover(run, &change.path, field, real);
    }
    const bool exists = is_present(field) || count_rights(field) > 0;
    change.bound = was_bounded ? change.bound : counter_of(field)->bound;
    if (was_bounded && renews && change.kind != GS_OP_INCREMENT_BC && !is_present(real) && count_rights(real) <= 0) {
        (exists || is_given(run, &change) ? skip_creation : create)(run, change);
        return;
    }
    if (change.once != NULL && !use_name(run, &change, was_bounded)) {
        return;
    }
    if (renews && !exists && !run->event->is_cleanup) {
        create_declared(run, &change.path, find_declared(run, &change.path));
    }
    emit_bounded(run, &run->entry->delta->origin, change);
    run->depends |= change.by < 0 && count_rights(find_bounded(&run->state->root, &change.path)) < 0;
}

void gs_rerun_amount(struct gs_rerun *run, struct gs_change change, int recorded_type) {
    const bool is_bounded = gs_change_type(&change) == GS_TYPE_BOUNDED_COUNTER;
    change.by = change.once != NULL ? gs_wide_clamp(gs_once_effect(change.once)) : change.by;
    if (change.once != NULL && (run->event->is_rollback || change.once->count != 1 || (is_bounded && change.by <= 0))) {
        change.kind = is_bounded ? GS_OP_INCREMENT_BC : GS_OP_INCREMENT;
        change.member = (struct gs_slice){0};
        change.once = NULL;
    }
    if (is_bounded) {
        rerun_bounded(run, change, recorded_type == GS_TYPE_BOUNDED_COUNTER);
        return;
    }
    const struct gs_field *field = gs_dot_map_field_at(&run->state->root, &change.path, GS_TYPE_COUNTER);
    if (change.once != NULL
            ? use_name(run, &change, false)
            : gs_twin_check(run->twin, gs_counter_continue(field != NULL ? &field->store.counter : NULL,
                                                           &run->entry->delta->origin, 0, change.by, &change))) {
        gs_rerun_emit(run, NULL, &change);
    }
}
