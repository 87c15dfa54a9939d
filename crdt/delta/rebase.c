/* A delta names earlier changes by their dots, and continues its origin's totals. A rebase renames the dots of moved
 * changes, replaces the dot of an omitted change with the dots that it superseded, and starts the totals anew. */
#include "crdt/base/ordered.h"
#include "crdt/types/once.h"
#include "crdt/types/purge.h"

#include <globalstate/amounts.h>
#include <globalstate/rebase.h>

#include <stdlib.h>

/* The marks that cancel all increments of one counter up to some change: one for each origin, the latest first. */
struct marks {
    struct gs_counter_mark mark;
    struct marks *rest;
    uint32_t season;
    bool is_canceled;
};

/* What later references to a change stand for. */
struct trace {
    uint32_t index, last_index;
    const gs_dot *dots; /* of an omitted change: what it superseded */
    uint32_t dot_count;
    struct marks *marks; /* of an increment */
};

struct event {
    gs_dot id;         /* with index 0 */
    gs_dot moved;      /* its seq is 0 if the event is omitted */
    uint64_t kept_seq; /* the origin's last event on the aggregate that replicas have, or 0 */
    struct trace *traces;
    uint32_t trace_count;
};

/* What omitted changes have done. A trimming has removed only entries, so insertions and appends do not depend on it.
 */
enum { CHANGED = 1, TRIMMED = 2, REMOVED = 4, CREATED = 8 /* a bounded counter */, NAMED = 16 /* a `once` amount */ };

/* A field, or one member or element of it. */
struct place {
    struct gs_slice key;
    uint8_t here, below;
    struct marks *marks;
    gs_origin counted_by; /* the original writer of the last increment */
    gs_origin rights_of;
    int64_t rights; /* that `rights_of` has created in a bounded counter */
};

struct gs_rebase {
    struct gs_arena *arena;
    struct gs_ordered events, places;
    gs_dot last; /* the last moved event */
    bool has_omitted;
    int error;
};

/* The key of a place, and the length of the key of each place above it, beginning with the aggregate. */
struct key {
    uint8_t bytes[(GS_PATH_DEPTH_MAX + 1) * (GS_NAME_BYTES_MAX + 2)];
    size_t ends[GS_PATH_DEPTH_MAX + 2];
    uint32_t depth;
};

static int compare_places(const void *key, const void *item) {
    return gs_slice_compare(*(const struct gs_slice *)key, ((const struct place *)item)->key);
}

static void *allocate(struct gs_rebase *rebase, struct gs_arena *arena, size_t count, size_t size) {
    void *items = gs_arena_alloc(arena, count * size + 1);
    rebase->error = items == NULL ? GS_ENOMEM : rebase->error;
    return items != NULL ? memset(items, 0, count * size) : NULL;
}

struct gs_rebase *gs_rebase_new(struct gs_arena *arena) {
    return gs_arena_copy(arena, &(struct gs_rebase){.arena = arena}, sizeof(struct gs_rebase));
}

void gs_rebase_close(struct gs_rebase *rebase) {
    if (rebase != NULL) {
        gs_ordered_close(&rebase->events, NULL);
        gs_ordered_close(&rebase->places, NULL);
    }
}

static const struct gs_kind_info *info_of(const struct gs_change *change) {
    return gs_kind_find((int)change->kind);
}

/* Long elements that begin alike share a place, which can only omit more. Names and members always fit. */
static void extend_key(struct key *key, struct gs_slice name, uint8_t tag) {
    const size_t length = name.length < GS_NAME_BYTES_MAX ? name.length : GS_NAME_BYTES_MAX;
    uint8_t *end = key->bytes + key->ends[key->depth];
    end[0] = (uint8_t)(tag | length >> 8);
    end[1] = (uint8_t)length;
    if (length > 0) {
        memcpy(end + 2, name.bytes, length);
    }
    key->ends[key->depth + 1] = key->ends[key->depth] + 2 + length;
    key->depth++;
}

static void make_key(const struct gs_change *change, struct key *key) {
    const struct gs_kind_info *info = info_of(change);
    key->depth = 0;
    key->ends[0] = 0;
    for (uint32_t i = 0; i < change->path.depth; i++) {
        extend_key(key, change->path.names[i], 0);
    }
    if ((info->parts & GS_PART_MEMBER) || info->type == GS_TYPE_SET || info->type == GS_TYPE_SET_RW) {
        extend_key(key, info->parts & GS_PART_MEMBER ? change->member : change->value, 0x80);
    }
}

static struct place *find_place(const struct gs_rebase *rebase, const struct key *key, uint32_t depth) {
    const struct gs_slice bytes = gs_slice_make(key->bytes, key->ends[depth]);
    return gs_ordered_find(&rebase->places, compare_places, &bytes);
}

static struct place *obtain_place(struct gs_rebase *rebase, const struct key *key, uint32_t depth) {
    struct place *place = find_place(rebase, key, depth);
    if (place == NULL && (place = allocate(rebase, rebase->arena, 1, sizeof *place + key->ends[depth])) != NULL) {
        place->key = gs_slice_make(memcpy(place + 1, key->bytes, key->ends[depth]), key->ends[depth]);
        if (gs_ordered_insert(&rebase->places, NULL, compare_places, &place->key, place) != 0) {
            rebase->error = GS_ENOMEM;
        }
    }
    return place;
}

/* Returns NULL for an event that replicas have. */
static const struct event *find_event(const struct gs_rebase *rebase, const gs_origin *origin, uint64_t seq) {
    return gs_ordered_find(&rebase->events, gs_dot_order, &(gs_dot){*origin, {seq, 0}});
}

static int compare_traces(const void *key, const void *item) {
    const uint32_t index = *(const uint32_t *)key;
    const struct trace *trace = item;
    return index < trace->index ? -1 : index > trace->last_index;
}

static const struct trace *find_trace(const struct event *event, uint32_t index) {
    static const struct trace nothing;
    const struct trace *trace = bsearch(&index, event->traces, event->trace_count, sizeof *trace, compare_traces);
    return trace != NULL ? trace : &nothing;
}

static bool names_omitted(const struct gs_rebase *rebase, const gs_dot *dots, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        const struct event *event = find_event(rebase, &dots[i].origin, dots[i].at.seq);
        if (event != NULL && event->moved.at.seq == 0) {
            return true;
        }
    }
    return false;
}

static bool reverts(const struct gs_once *once, const struct gs_cleared *nodes, uint32_t count) {
    bool any = once != NULL && gs_once_count_series(once) < once->count;
    for (uint32_t i = 0; !any && i < count; i++) {
        any = reverts(nodes[i].once, nodes[i].children, nodes[i].child_count);
    }
    return any;
}

/* Such a removal would use up the `once` names of omitted increments. */
static bool removes_names(const struct gs_cleared *nodes, uint32_t count) {
    bool any = false;
    for (uint32_t i = 0; !any && i < count; i++) {
        any = nodes[i].once != NULL || removes_names(nodes[i].children, nodes[i].child_count);
    }
    return any;
}

/* Returns what omitted changes have done to the change's place, and above and below it. */
static unsigned find_omitted(const struct gs_rebase *rebase, const struct gs_change *change) {
    struct key key;
    unsigned found = 0;
    make_key(change, &key);
    for (uint32_t depth = 0; rebase->has_omitted && depth <= key.depth; depth++) {
        const struct place *place = find_place(rebase, &key, depth);
        if (place != NULL) {
            found |= depth == key.depth ? (unsigned)(place->here | place->below) : place->here & ~(unsigned)CHANGED;
        }
    }
    return found;
}

static bool can_move(const struct gs_rebase *rebase, const struct gs_change *change) {
    const struct gs_kind_info *info = info_of(change);
    const bool uses_rights = (info->parts & GS_PART_SPAN) && (change->by < 0 || !(info->traits & GS_KIND_PRESENT));
    const unsigned obstacles = removes_names(change->cleared, change->cleared_count) ? CHANGED
                               : info->traits & GS_KIND_RUN                          ? REMOVED
                                                                                     : REMOVED | TRIMMED;
    return !uses_rights && !reverts(change->once, change->cleared, change->cleared_count) &&
           (find_omitted(rebase, change) & (obstacles | REMOVED | (change->kind == GS_OP_UNSET ? NAMED : 0))) == 0 &&
           (change->anchor == NULL || !names_omitted(rebase, &change->anchor->dot, 1));
}

bool gs_rebase_can_move(const struct gs_rebase *rebase, const struct gs_delta *delta) {
    bool can = true;
    for (uint32_t i = 0; can && i < delta->count; i++) {
        can = can_move(rebase, &delta->changes[i]);
    }
    for (uint32_t i = 0; can && i < delta->attempt_count; i++) { /* it might have had an effect */
        const struct gs_change *attempt = &delta->attempts[i];
        can = gs_change_is_purge(attempt) || gs_attempt_is_amount(attempt) || find_omitted(rebase, attempt) == 0;
    }
    return can;
}

/* Writes what the dots stand for to `out`, unless that is NULL, and returns their number. */
static uint32_t expand_dots(const struct gs_rebase *rebase, const gs_dot *dots, uint32_t count, gs_dot *out) {
    uint32_t length = 0;
    for (const gs_dot *dot = dots; count > 0 && dot < dots + count; dot++) {
        const struct event *event = find_event(rebase, &dot->origin, dot->at.seq);
        const gs_dot moved = event != NULL ? (gs_dot){event->moved.origin, {event->moved.at.seq, dot->at.index}} : *dot;
        const struct trace *trace = event == NULL || moved.at.seq > 0 ? &(struct trace){.dots = &moved, .dot_count = 1}
                                                                      : find_trace(event, dot->at.index);
        for (uint32_t i = 0; out != NULL && i < trace->dot_count; i++) {
            out[length + i] = trace->dots[i];
        }
        length += trace->dot_count;
    }
    return length;
}

static void move_dots(struct gs_rebase *rebase, struct gs_arena *arena, const gs_dot **dots, uint32_t *count) {
    gs_dot *moved = allocate(rebase, arena, expand_dots(rebase, *dots, *count, NULL), sizeof *moved);
    const uint32_t length = moved != NULL ? expand_dots(rebase, *dots, *count, moved) : 0;
    if (length > 1) {
        qsort(moved, length, sizeof *moved, gs_dot_order);
    }
    *dots = moved;
    *count = 0;
    for (uint32_t i = 0; i < length; i++) {
        if (*count == 0 || gs_dot_compare(&moved[*count - 1], &moved[i]) != 0) {
            moved[(*count)++] = moved[i];
        }
    }
}

/* The same as expand_dots. The increments that a written mark covers are canceled from then on. */
static uint32_t expand_marks(const struct gs_rebase *rebase, const struct gs_counter_mark *marks, uint32_t count,
                             struct gs_counter_mark *out) {
    uint32_t length = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct event *event = find_event(rebase, &marks[i].origin, marks[i].at.seq);
        struct marks kept = {.mark = marks[i]};
        for (struct marks *it = event != NULL ? find_trace(event, marks[i].at.index)->marks : &kept; it != NULL;
             it = it->rest, length++) {
            if (out != NULL) {
                out[length] = it->mark;
                it->is_canceled = true;
            }
        }
    }
    return length;
}

/* An origin's latest mark comes first. */
static int compare_marks(const void *a, const void *b) {
    const struct gs_counter_mark *left = a;
    const struct gs_counter_mark *right = b;
    const int order = gs_origin_compare(&left->origin, &right->origin);
    return order != 0 ? order : gs_point_compare(right->at, left->at);
}

static void move_marks(struct gs_rebase *rebase, struct gs_arena *arena, const struct gs_counter_mark **marks,
                       uint32_t *count) {
    struct gs_counter_mark *moved = allocate(rebase, arena, expand_marks(rebase, *marks, *count, NULL), sizeof *moved);
    const uint32_t length = moved != NULL ? expand_marks(rebase, *marks, *count, moved) : 0;
    if (length > 1) {
        qsort(moved, length, sizeof *moved, compare_marks);
    }
    *marks = moved;
    *count = 0;
    for (uint32_t i = 0; i < length; i++) {
        if (*count == 0 || !gs_origin_equal(&moved[*count - 1].origin, &moved[i].origin)) {
            moved[(*count)++] = moved[i];
        }
    }
}

/* Drops the nodes that removed only what omitted changes had added. */
static void move_nodes(struct gs_rebase *rebase, struct gs_arena *arena, const struct gs_cleared **nodes,
                       uint32_t *count) {
    struct gs_cleared *moved = *count > 0 ? allocate(rebase, arena, *count, sizeof *moved) : NULL;
    uint32_t length = 0;
    for (uint32_t i = 0; moved != NULL && i < *count; i++) {
        struct gs_cleared *node = &moved[length];
        *node = (*nodes)[i];
        move_dots(rebase, arena, &node->dots, &node->dot_count);
        move_dots(rebase, arena, &node->presence, &node->presence_count);
        move_marks(rebase, arena, &node->marks, &node->mark_count);
        move_nodes(rebase, arena, &node->children, &node->child_count);
        length += node->dot_count + node->presence_count + node->mark_count + node->child_count > 0 || node->once;
    }
    *nodes = moved;
    *count = length;
}

static void push_mark(struct gs_rebase *rebase, struct place *place, struct marks *rest, struct gs_counter_mark mark,
                      uint32_t season) {
    place->marks = allocate(rebase, rebase->arena, 1, sizeof *place->marks);
    if (place->marks != NULL) {
        *place->marks = (struct marks){.mark = mark, .rest = rest, .season = season};
    }
}

/* Follows an increment, and gives a moved one the total of its new origin. Returns the marks that cancel it. */
static struct marks *count(struct gs_rebase *rebase, const struct event *event, struct place *place,
                           struct gs_change *change) {
    struct marks *last = place->marks;
    place->marks = last != NULL && !last->is_canceled && last->season == change->season ? last : NULL;
    if (!gs_origin_equal(&place->counted_by, &event->id.origin) && !change->fresh && event->kept_seq > 0) {
        const struct gs_counter_mark kept = {event->id.origin, gs_point_end(event->kept_seq), change->before};
        push_mark(rebase, place, place->marks, kept, change->season);
    }
    place->counted_by = event->id.origin;
    if (event->moved.at.seq == 0) {
        return place->marks;
    }
    last = place->marks;
    struct gs_counter_mark mark = {.origin = event->moved.origin, .at = {event->moved.at.seq, change->index}};
    const bool continues = last != NULL && gs_origin_equal(&last->mark.origin, &mark.origin);
    change->fresh = !continues;
    change->before = continues ? last->mark.total : 0;
    rebase->error = __builtin_add_overflow(change->before, change->by, &mark.total) ? GS_EOVERFLOW : rebase->error;
    push_mark(rebase, place, continues ? last->rest : last, mark, change->season);
    return place->marks;
}

static void create_rights(struct gs_rebase *rebase, const struct event *event, struct place *place,
                          struct gs_change *change) {
    change->before = gs_origin_equal(&place->rights_of, &event->moved.origin) ? place->rights : 0;
    place->rights_of = event->moved.origin;
    rebase->error = __builtin_add_overflow(change->before, change->by, &place->rights) ? GS_EOVERFLOW : rebase->error;
}

static struct trace *add_trace(struct event *event, const struct gs_change *change) {
    struct trace *trace = &event->traces[event->trace_count++];
    *trace = (struct trace){.index = change->index, .last_index = gs_change_last_index(change)};
    return trace;
}

/* Returns false if nothing is left of the change. */
static bool move_change(struct gs_rebase *rebase, struct event *event, struct gs_arena *arena,
                        struct gs_change *change) {
    const struct gs_kind_info *info = info_of(change);
    if (change->kind == GS_OP_APPEND && find_omitted(rebase, change) != 0) {
        change->dot_count = 0; /* it counted omitted entries toward `keep`, which hides the surplus ones anyway */
    }
    if (change->kind == GS_OP_INCREMENT_BC && (find_omitted(rebase, change) & CREATED)) {
        change->kind = GS_OP_GRANT; /* the same, but it needs no counter */
    }
    move_dots(rebase, arena, &change->dots, &change->dot_count);
    move_marks(rebase, arena, &change->marks, &change->mark_count);
    move_nodes(rebase, arena, &change->cleared, &change->cleared_count);
    struct gs_list_anchor *anchor = change->anchor != NULL ? allocate(rebase, arena, 1, sizeof *anchor) : NULL;
    if (anchor != NULL) {
        anchor->side = change->anchor->side;
        expand_dots(rebase, &change->anchor->dot, 1, &anchor->dot);
        change->anchor = anchor;
    }
    gs_dot *ids = info->parts & GS_PART_IDS ? allocate(rebase, arena, change->id_count, sizeof *ids) : NULL;
    if (ids != NULL) {
        change->id_count = expand_dots(rebase, change->ids, change->id_count, ids);
        change->ids = ids;
    }
    struct key key;
    make_key(change, &key);
    struct place *place = info->parts & (GS_PART_TALLY | GS_PART_SPAN) ? obtain_place(rebase, &key, key.depth) : NULL;
    if (place != NULL && (info->parts & GS_PART_TALLY)) {
        add_trace(event, change)->marks = count(rebase, event, place, change);
    } else if (place != NULL) {
        create_rights(rebase, event, place, change);
    }
    return change->kind == GS_OP_UNSET ? change->cleared_count > 0
                                       : !(info->traits & GS_KIND_TAKES) || change->dot_count + change->mark_count > 0;
}

static struct event *add_event(struct gs_rebase *rebase, const struct gs_delta *delta, gs_dot moved) {
    const struct event *previous = find_event(rebase, &delta->origin, delta->previous);
    struct event *event = allocate(rebase, rebase->arena, 1, sizeof *event + delta->count * sizeof(struct trace));
    if (event != NULL) {
        *event = (struct event){.id = {delta->origin, {delta->seq, 0}},
                                .moved = moved,
                                .kept_seq = previous != NULL ? previous->kept_seq : delta->previous,
                                .traces = (struct trace *)(event + 1)};
        const int error = gs_ordered_insert(&rebase->events, NULL, gs_dot_order, event, event);
        rebase->error = error != 0 ? GS_ENOMEM : rebase->error;
    }
    return event;
}

static bool is_kept(const struct gs_rebase *rebase, const gs_dot *dots, uint32_t count) {
    bool all = true;
    for (uint32_t i = 0; all && i < count; i++) {
        all = find_event(rebase, &dots[i].origin, dots[i].at.seq) == NULL;
    }
    return all;
}

void gs_rebase_append(struct gs_rebase *rebase, struct gs_delta *delta) {
    delta->previous = !delta->erases && gs_origin_equal(&rebase->last.origin, &delta->origin) ? rebase->last.at.seq : 0;
    rebase->last = (gs_dot){delta->origin, {delta->seq, 0}};
}

/* A purge is optional, and no other attempt has dots. */
static void move_attempt(const struct gs_rebase *rebase, const struct gs_change *attempt, struct gs_change *attempts,
                         uint32_t *count) {
    if (!gs_change_is_purge(attempt) ||
        (is_kept(rebase, attempt->dots, attempt->dot_count) && is_kept(rebase, attempt->ids, attempt->id_count))) {
        attempts[(*count)++] = *attempt;
    }
}

int gs_rebase_move(struct gs_rebase *rebase, const struct gs_delta *delta, struct gs_arena *arena,
                   struct gs_delta *moved) {
    struct event *event = add_event(rebase, delta, (gs_dot){moved->origin, {moved->seq, 0}});
    struct gs_change *changes = allocate(rebase, arena, delta->count, sizeof *changes);
    struct gs_change *attempts = allocate(rebase, arena, delta->count + delta->attempt_count, sizeof *attempts);
    if (event == NULL || changes == NULL || attempts == NULL) {
        return GS_ENOMEM;
    }
    moved->erases = delta->erases;
    gs_rebase_append(rebase, moved);
    moved->changes = changes;
    moved->attempts = attempts;
    moved->count = moved->attempt_count = 0;
    uint32_t next = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        struct gs_change change = delta->changes[i];
        for (; next < delta->attempt_count && delta->attempts[next].index <= change.index; next++) {
            move_attempt(rebase, &delta->attempts[next], attempts, &moved->attempt_count);
        }
        if (move_change(rebase, event, arena, &change)) {
            changes[moved->count++] = change;
        } else if (change.path.depth > 0 && gs_op_may_be_attempt((int)change.kind)) {
            attempts[moved->attempt_count++] = change; /* it removed only what omitted changes had added */
        }
    }
    for (; next < delta->attempt_count; next++) {
        move_attempt(rebase, &delta->attempts[next], attempts, &moved->attempt_count);
    }
    return rebase->error;
}

/* A later change cannot supersede what it no longer saw, or know an initial amount that it found. The dots of a log's
 * change mix its presence with its entries, so they cannot be passed on. */
static uint8_t find_effect(const struct gs_change *change) {
    const struct gs_kind_info *info = info_of(change);
    if (info->type == GS_TYPE_LOG || change->kind == GS_OP_DELETE) {
        return CHANGED | TRIMMED;
    }
    const bool removes = (info->traits & GS_KIND_TAKES) || change->cleared_count > 0 || change->mark_count > 0;
    const bool begins = change->kind == GS_OP_RESET || (change->kind == GS_OP_GRANT && change->by > 0);
    const bool creates = change->kind == GS_OP_GRANT || change->kind == GS_OP_GRANT_ONCE;
    return CHANGED | (removes || begins ? REMOVED : 0) | (creates ? CREATED : 0) | (change->once != NULL ? NAMED : 0);
}

int gs_rebase_omit(struct gs_rebase *rebase, const struct gs_delta *delta) {
    struct event *event = add_event(rebase, delta, (gs_dot){0});
    rebase->has_omitted = true;
    for (uint32_t i = 0; rebase->error == 0 && i < delta->count; i++) {
        struct gs_change change = delta->changes[i];
        struct key key;
        struct place *place = NULL;
        make_key(&change, &key);
        for (uint32_t depth = 0; depth <= key.depth && (place = obtain_place(rebase, &key, depth)) != NULL; depth++) {
            *(depth == key.depth ? &place->here : &place->below) |= find_effect(&change);
        }
        if (info_of(&change)->type == GS_TYPE_LOG) {
            change.dot_count = 0;
        }
        move_dots(rebase, rebase->arena, &change.dots, &change.dot_count);
        struct trace *trace = add_trace(event, &change);
        trace->dots = change.dots;
        trace->dot_count = change.dot_count;
        if (place != NULL && (info_of(&change)->parts & GS_PART_TALLY)) {
            trace->marks = count(rebase, event, place, &change);
        }
    }
    return rebase->error;
}
