/* Finds what an event needed, and the twin lacks. It only reads states, so the caller can still omit the event. */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"
#include "crdt/twin/impl.h"
#include "crdt/types/board.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/log_store.h"
#include "crdt/types/once.h"

#include <globalstate/fields.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

#include <stdlib.h>

struct search {
    struct gs_twin *twin;
    struct gs_twin *reference;
    const struct gs_twin_question *question;
    struct gs_arena *arena;
    struct gs_lack *lack;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    bool is_deletion;     /* the current change removes the whole aggregate */
    bool spares_deletion; /* such a change can lack only the timer that it runs */
};

/* Always returns true. */
static bool report(struct search *search, enum gs_lack_kind kind, const struct gs_path *path) {
    search->lack->kind = kind;
    gs_twin_check(search->twin, gs_path_copy(path, search->arena, &search->lack->path));
    return true;
}

static const struct gs_field *find_alive_in(const struct gs_aggregate *state, const struct gs_path *path, int type) {
    const struct gs_field *field = gs_dot_map_field_at(&state->root, path, type);
    return field != NULL && gs_field_is_alive(field) ? field : NULL;
}

static const struct gs_field *find_alive(const struct gs_twin *twin, const struct gs_path *path, int type) {
    return find_alive_in(twin->merged, path, type);
}

/* True if a dot is that of an event which only the reference has. */
static bool names_canceled(const struct search *search, const gs_dot *dots, uint32_t count) {
    bool any = false;
    for (uint32_t i = 0; i < count && !any; i++) {
        any = gs_context_contains(&search->twin->omitted, &dots[i]) &&
              !gs_context_contains(&search->reference->omitted, &dots[i]);
    }
    return any;
}

/* Also true for the dot of a rollback that both twins omit. It may have restored what a canceled event had added. */
static bool names_omitted(const struct search *search, const struct gs_cleared *node) {
    bool any = false;
    for (uint32_t i = 0; i < node->dot_count && !any; i++) {
        any = gs_context_contains(&search->twin->omitted, &node->dots[i]);
    }
    return any;
}

static bool is_counter(int type) {
    return type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER;
}

static gs_wide read_amount(const struct gs_field *field, gs_wide if_absent) {
    if (field == NULL || (field->type == GS_TYPE_BOUNDED_COUNTER && field->store.bounded == NULL)) {
        return if_absent;
    }
    return field->type == GS_TYPE_COUNTER ? gs_counter_sum(&field->store.counter)
                                          : gs_bounded_counter_value(field->store.bounded);
}

/* --- timers --- */

/* True if the event is the run of the timer at `path`, and the twin does not have that timer. */
static bool lacks_fired_timer(struct search *search, const struct gs_path *path) {
    const struct gs_twin_question *question = search->question;
    struct gs_timer fired;
    struct gs_timer own;
    if (!question->is_timer_run || !gs_aggregate_timer(search->reference->merged, path->names[1], &fired) ||
        (question->timer_action.length > 0 && gs_slice_compare(fired.action, question->timer_action) != 0) ||
        fired.at_ms > gs_hlc_ms(question->event.delta->clock)) {
        return false;
    }
    const bool is_same = gs_aggregate_timer(search->twin->merged, fired.key, &own) && own.at_ms == fired.at_ms &&
                         gs_slice_compare(own.action, fired.action) == 0 && gs_slice_compare(own.args, fired.args) == 0;
    return !is_same && report(search, GS_LACK_TIMER, path);
}

/* --- removals --- */

/* `key` is the dot of an entry of a list or log, the value of a set's element, or the name of a member. */
static bool has_entry(const struct gs_twin *twin, const struct gs_field *field, const gs_dot *id, struct gs_slice key) {
    uint32_t index = 0;
    struct gs_member member;
    switch (field != NULL ? field->type : 0) {
    case GS_TYPE_LIST:
        return gs_twin_find_element(twin, field->store.list, id, &index);
    case GS_TYPE_LOG:
        return gs_log_store_find(field->store.own, id, &index) != NULL;
    case GS_TYPE_LEADERBOARD:
        return gs_board_find(field->store.map, key, &member);
    case GS_TYPE_SET:
    case GS_TYPE_SET_RW:
        return gs_type_find(field->type)->has(&field->store, key);
    default:
        return false;
    }
}

/* The reference may have lost the entry to a concurrent removal. `dots` are those that the change supersedes. */
static bool lacks_entry(struct search *search, const struct gs_change *change, struct gs_slice key, const gs_dot *dots,
                        uint32_t count) {
    const int type = gs_change_type(change);
    return !has_entry(search->twin, find_alive(search->twin, &change->path, type), dots, key) &&
           (has_entry(search->reference, find_alive(search->reference, &change->path, type), dots, key) ||
            names_canceled(search, dots, count)) &&
           report(search, GS_LACK_ABSENT, &change->path);
}

static bool lacks_entries(struct search *search, const struct gs_change *change, const gs_dot *ids, uint32_t count) {
    bool any = false;
    for (uint32_t i = 0; i < count && !any; i++) {
        any = lacks_entry(search, change, (struct gs_slice){0}, &ids[i], 1);
    }
    return any;
}

static bool lacks_any_element(struct search *search, const struct gs_path *path, const struct gs_field *own) {
    struct gs_buffer elements = {0};
    bool any = false;
    (void)gs_aggregate_field(search->reference->merged, path, &elements);
    gs_twin_check(search->twin, elements.failed);
    struct gs_reader reader = gs_value_open(gs_slice_make(elements.bytes, elements.length));
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && !any && reader.error == 0; left--) {
        any = !has_entry(search->twin, own, NULL, gs_skip_value(&reader));
    }
    gs_buffer_close(&elements);
    return any;
}

/* True if the removed set had an element that an omitted event added, and the twin lacks. After a canceled rollback,
 * the reference can have elements that the writer never saw. */
static bool lacks_added_element(const struct gs_twin *twin, const struct gs_cleared *node, const struct gs_field *own) {
    bool any = false;
    for (uint32_t i = twin->count; !any && i-- > 0;) {
        const struct gs_delta *delta = twin->entries[i].delta;
        for (uint32_t j = 0; twin->entries[i].is_omitted && j < delta->count && !any; j++) {
            const gs_dot dot = {.origin = delta->origin, .at = {delta->seq, delta->changes[j].index}};
            any = bsearch(&dot, node->dots, node->dot_count, sizeof dot, gs_dot_order) != NULL &&
                  !has_entry(twin, own, NULL, delta->changes[j].value);
        }
    }
    return any;
}

static struct gs_slice read_register(const struct gs_field *field) {
    return gs_entry_value(gs_store_fun_latest(&field->store.fun));
}

/* True if a field that is removed as a whole has an entry, or a value such as an item in a slot, only in the reference.
 * The deletion of an aggregate moves no single value. */
static bool lacks_contents(struct search *search, const struct gs_cleared *node, const struct gs_path *path,
                           const struct gs_field *own, const struct gs_field *other) {
    if (node->type == GS_TYPE_REGISTER) {
        return !search->is_deletion && !gs_path_is_timer(path) && names_omitted(search, node) &&
               gs_slice_compare(read_register(own), read_register(other)) != 0;
    }
    if (node->type == GS_TYPE_SET || node->type == GS_TYPE_SET_RW) {
        return names_omitted(search, node) && lacks_any_element(search, path, own) &&
               (names_canceled(search, node->dots, node->dot_count) || lacks_added_element(search->twin, node, own));
    }
    bool any = false;
    for (uint32_t i = 0; (node->type == GS_TYPE_LIST || node->type == GS_TYPE_LOG) && i < node->dot_count && !any;
         i++) {
        any = !has_entry(search->twin, own, &node->dots[i], (struct gs_slice){0}) &&
              has_entry(search->reference, other, &node->dots[i], (struct gs_slice){0});
    }
    return any;
}

/* The path of `node` is in the first `depth` names of the search. */
static bool lacks_removed(struct search *search, const struct gs_cleared *node, uint32_t depth) {
    const struct gs_path path = {depth, search->names};
    if (gs_path_is_timer(&path) && lacks_fired_timer(search, &path)) {
        return true;
    }
    for (uint32_t i = 0; node->type == GS_TYPE_MAP && depth < GS_PATH_DEPTH_MAX && i < node->child_count; i++) {
        search->names[depth] = node->children[i].name;
        if (gs_twin_is_touched(search->twin, search->names[0]) &&
            lacks_removed(search, &node->children[i], depth + 1)) {
            return true;
        }
    }
    if (search->is_deletion && search->spares_deletion) {
        return false;
    }
    if (depth == 0 || node->type == GS_TYPE_LEADERBOARD || (depth == 1 && gs_expiry_is_at(&path))) {
        return false;
    }
    const int type = (int)node->type;
    const struct gs_field *own = find_alive(search->twin, &path, type);
    const struct gs_field *other = find_alive(search->reference, &path, type);
    if (other != NULL && is_counter(type)) {
        const gs_wide gain = read_amount(other, 0) - read_amount(own, 0);
        search->lack->overwrites |= gain < 0;
        if (gain > 0) {
            return report(search, GS_LACK_GAIN, &path);
        }
    }
    const bool is_absent = own == NULL ? gs_dot_map_shown_at(&search->twin->merged->root, &path) == NULL &&
                                             (other != NULL || names_canceled(search, node->dots, node->dot_count))
                                       : other != NULL && lacks_contents(search, node, &path, own, other);
    return is_absent && report(search, GS_LACK_ABSENT, &path);
}

static bool lacks_target(struct search *search, const struct gs_change *change) {
    bool any = false;
    switch (change->kind) {
    case GS_OP_UNSET:
        search->is_deletion = change->path.depth == 0;
        for (uint32_t i = 0; i < change->path.depth; i++) {
            search->names[i] = change->path.names[i];
        }
        for (uint32_t i = 0; i < change->cleared_count && !any; i++) {
            any = lacks_removed(search, &change->cleared[i], change->path.depth);
        }
        return any;
    case GS_OP_REMOVE:
    case GS_OP_REMOVE_RW:
        return change->dot_count > 0 && lacks_entry(search, change, change->value, change->dots, change->dot_count);
    case GS_OP_REMOVE_MEMBER:
        return lacks_entry(search, change, change->member, change->dots, change->dot_count);
    case GS_OP_DELETE:
    case GS_OP_DELETE_ENTRIES:
        return lacks_entries(search, change, change->dots, change->dot_count);
    case GS_OP_DELETE_IDS:
    case GS_OP_UPDATE:
        return lacks_entries(search, change, change->ids, change->kind == GS_OP_UPDATE ? 1 : change->id_count);
    case GS_OP_SET:
    case GS_OP_WRITE:
        search->lack->overwrites |=
            !gs_expiry_is_at(&change->path) && names_canceled(search, change->dots, change->dot_count);
        return gs_path_is_timer(&change->path) && lacks_fired_timer(search, &change->path);
    default:
        return false;
    }
}

/* --- bounds --- */

static bool passes_limit(gs_wide amount, struct gs_slice limit, int direction) {
    struct gs_buffer number = {0};
    if (limit.length > 0) {
        gs_write_int(&number, gs_wide_clamp(amount));
    }
    const bool passes =
        number.length > 0 && gs_number_compare(gs_slice_make(number.bytes, number.length), limit) * direction > 0;
    gs_buffer_close(&number);
    return passes;
}

/* The amount to which `change` adds. */
static gs_wide read_start(const struct gs_aggregate *state, const struct gs_schema_field *rule,
                          const struct gs_change *change) {
    const int type = gs_change_type(change);
    const bool is_bounded = type == GS_TYPE_BOUNDED_COUNTER;
    const gs_wide initial = !is_bounded ? 0 : rule != NULL && (int)rule->type == type ? rule->initial : change->bound;
    return read_amount(find_alive_in(state, &change->path, type), initial);
}

/* True if adding `by` takes the counter of `change` beyond a bound, or further beyond it. */
static bool breaks_bound(const struct gs_aggregate *state, const struct gs_schema_field *rule,
                         const struct gs_change *change, gs_wide by) {
    const bool is_bounded = gs_change_type(change) == GS_TYPE_BOUNDED_COUNTER;
    const gs_wide after = read_start(state, rule, change) + by;
    return by < 0 ? (is_bounded && after < change->bound) || (rule != NULL && passes_limit(after, rule->min, -1))
                  : by > 0 && rule != NULL && passes_limit(after, rule->max, 1);
}

/* Concurrent writes can together break a bound in the reference too. The event then lacks an amount if it kept the
 * bound as its writer saw the reference, and the omitted events had left it more room. */
static bool lacks_shared_amount(struct search *search, const struct gs_schema_field *rule,
                                const struct gs_change *change, gs_wide by) {
    const struct gs_aggregate *own = gs_twin_view(search->twin, &search->question->event);
    const struct gs_aggregate *other = gs_twin_view(search->reference, &search->question->event);
    if (own == NULL || other == NULL || breaks_bound(other, rule, change, by)) {
        return false;
    }
    const gs_wide gain = read_start(other, rule, change) - read_start(own, rule, change);
    return by < 0 ? gain > 0 : gain < 0;
}

static bool is_removed(const struct gs_delta *delta, const struct gs_path *path) {
    bool any = false;
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count && !any; change++) {
        any = change->kind == GS_OP_UNSET && change->path.depth <= path->depth &&
              gs_path_compare(&change->path, &(struct gs_path){change->path.depth, path->names}) == 0;
    }
    return any;
}

static bool adds_amount(const struct gs_change *change) {
    return change->kind == GS_OP_INCREMENT || change->kind == GS_OP_INCREMENT_BC || change->kind == GS_OP_GRANT_ONCE ||
           (change->kind == GS_OP_INCREMENT_ONCE && !gs_change_is_marker(change));
}

static int compare_paths(const void *a, const void *b) {
    return gs_path_compare(&((const struct gs_change *)a)->path, &((const struct gs_change *)b)->path);
}

/* Rules apply to an event's result, so the amounts of one counter count together. Sorts `changes`. */
static bool lacks_amount(struct search *search, struct gs_change *changes, uint32_t count) {
    qsort(changes, count, sizeof *changes, compare_paths);
    for (const struct gs_change *first = changes, *end = first; first < changes + count; first = end) {
        gs_wide by = 0;
        for (; end < changes + count && compare_paths(first, end) == 0; end++) {
            by += end->once != NULL ? gs_once_effect(end->once) : end->by;
        }
        const struct gs_schema_field *rule = gs_schema_find(search->question->schema, &first->path);
        if (breaks_bound(search->twin->merged, rule, first, by) &&
            !is_removed(search->question->event.delta, &first->path) &&
            (!breaks_bound(search->reference->merged, rule, first, by) ||
             lacks_shared_amount(search, rule, first, by))) {
            return report(search, GS_LACK_BOUND, &first->path);
        }
    }
    return false;
}

static bool is_size_rule(const char *rule) {
    return strcmp(rule, "maxSize") == 0 || strcmp(rule, "maxBytes") == 0;
}

/* A field can be larger in the twin only if an omitted event has removed or replaced something in it. */
static bool may_lack_room(const struct search *search, const struct gs_path *path) {
    const struct gs_schema *schema = search->question->schema;
    const bool may_be_larger =
        path->depth > 0 && (search->twin->is_all_touched ||
                            gs_dot_map_find(&search->twin->shrunk, path->names[0], GS_TYPE_REGISTER) != NULL);
    bool any = false;
    for (uint32_t depth = 1; may_be_larger && depth <= path->depth && !any; depth++) {
        const struct gs_schema_field *rule = gs_schema_find(schema, &(struct gs_path){depth, path->names});
        any = rule != NULL && (rule->max_size > 0 || (rule->max_bytes > 0 && rule->type == GS_TYPE_MAP));
    }
    return any;
}

/* Lets a removal name the dots that `state` has, because an omitted event may have written the same member again. */
static struct gs_change adapt_removal(struct search *search, const struct gs_aggregate *state,
                                      struct gs_change change) {
    const int type = gs_change_type(&change);
    const struct gs_field *set = change.kind == GS_OP_REMOVE ? find_alive_in(state, &change.path, type) : NULL;
    struct gs_change adapted = change;
    if (change.kind == GS_OP_UNSET) {
        adapted = gs_twin_collect(search->twin, &state->root, &change.path, 0);
        adapted.index = change.index;
    } else if (set != NULL) {
        const struct gs_op op = {.kind = change.kind, .path = change.path, .value = change.value};
        gs_twin_check(search->twin,
                      gs_type_find(type)->resolve(&set->store, &op, &search->question->event.delta->origin,
                                                  &search->twin->arena, &adapted));
    }
    return change.kind == GS_OP_UNSET && adapted.cleared_count == 0 ? change : adapted;
}

/* Returns the rules that `delta` breaks in `state`, which is NULL after a failure. */
static struct gs_violations judge_sizes(struct search *search, const struct gs_aggregate *state, struct gs_delta delta,
                                        struct gs_arena *scratch) {
    struct gs_violations violations = {.arena = scratch};
    struct gs_change *changes = state != NULL ? gs_arena_alloc(scratch, delta.count * sizeof *changes) : NULL;
    for (uint32_t i = 0; changes != NULL && i < delta.count; i++) {
        changes[i] = adapt_removal(search, state, delta.changes[i]);
    }
    delta.changes = changes;
    gs_twin_check(search->twin, changes != NULL ? gs_schema_judge_accepted(search->question->schema, state, &delta,
                                                                           NULL, NULL, &violations)
                                                : GS_ENOMEM);
    return violations;
}

static bool is_oversized(struct gs_violations violations, const struct gs_path *path) {
    bool any = false;
    for (uint32_t i = 0; i < violations.count && !any; i++) {
        any = is_size_rule(violations.items[i].rule) && gs_path_compare(&violations.items[i].path, path) == 0;
    }
    return any;
}

/* If concurrent writes have together broken a size in the reference too, the states that the writer saw decide. */
static bool lacks_room(struct search *search, const struct gs_delta *delta, struct gs_arena *scratch) {
    const struct gs_twin_event *event = &search->question->event;
    const struct gs_violations own = judge_sizes(search, search->twin->merged, *delta, scratch);
    const struct gs_violations other =
        own.count > 0 ? judge_sizes(search, search->reference->merged, *delta, scratch) : own;
    const struct gs_violations own_view =
        other.count > 0 ? judge_sizes(search, gs_twin_view(search->twin, event), *delta, scratch) : other;
    const struct gs_violations other_view =
        own_view.count > 0 ? judge_sizes(search, gs_twin_view(search->reference, event), *delta, scratch) : own_view;
    for (uint32_t i = 0; search->twin->error == 0 && i < own.count; i++) {
        const struct gs_path *path = &own.items[i].path;
        if (is_size_rule(own.items[i].rule) &&
            (!is_oversized(other, path) || (is_oversized(own_view, path) && !is_oversized(other_view, path)))) {
            return report(search, GS_LACK_BOUND, path);
        }
    }
    return false;
}

static void search_changes(struct search *search, struct gs_arena *scratch) {
    const struct gs_delta *delta = search->question->event.delta;
    struct gs_change *amounts = gs_arena_alloc(scratch, (2 * (size_t)delta->count + 1) * sizeof *amounts);
    if (amounts == NULL) {
        gs_twin_check(search->twin, GS_ENOMEM);
        return;
    }
    struct gs_change *sized = amounts + delta->count;
    struct gs_delta growth = *delta;
    uint32_t amount_count = 0;
    const bool is_affected = gs_twin_is_affected(search->twin, &search->question->event);
    growth.changes = sized;
    growth.count = growth.attempt_count = 0;
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        if (change->path.depth > 0 && !gs_twin_is_touched(search->twin, change->path.names[0])) {
            continue;
        }
        if (is_affected && lacks_target(search, change)) {
            return;
        }
        if (adds_amount(change)) {
            amounts[amount_count++] = *change;
        }
        if (!gs_change_is_marker(change) && may_lack_room(search, &change->path)) {
            sized[growth.count++] = *change;
        }
    }
    if (!lacks_amount(search, amounts, amount_count) && growth.count > 0) {
        lacks_room(search, &growth, scratch);
    }
}

int gs_twin_find_lack(struct gs_twin *twin, struct gs_twin *reference, const struct gs_twin_question *question,
                      struct gs_arena *arena, struct gs_lack *ret_lack) {
    struct search search = {
        .twin = twin, .reference = reference, .question = question, .arena = arena, .lack = ret_lack};
    struct gs_arena scratch = {0};
    *ret_lack = (struct gs_lack){0};
    if (gs_twin_state(twin) != NULL && gs_twin_state(reference) != NULL) {
        search_changes(&search, &scratch);
    }
    if (ret_lack->kind != GS_LACK_NONE && search.is_deletion && gs_root_is_alive(&twin->merged->root)) {
        struct gs_lack other = {0};
        search.lack = &other;
        search.arena = &scratch;
        search.spares_deletion = true;
        search_changes(&search, &scratch);
        ret_lack->is_only_deletion = other.kind == GS_LACK_NONE;
    }
    gs_arena_close(&scratch);
    return twin->error != 0 ? twin->error : reference->error;
}
