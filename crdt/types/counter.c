/* Counter: increments add up, concurrent or not; an unset cancels exactly the increments that its writer saw. One that
 * has a name counts once under it (once.h). Nothing is ever a conflict. Store: per origin the marks `last` and `reset`;
 * join: the greater of each (crdt/SEMANTICS.md, "Counters, exactly"). Sums over origins are exact and shown saturated
 * at int64. */
#include "crdt/types/counter.h"
#include "crdt/base/integer_text.h"
#include "crdt/delta/path.h"
#include "crdt/encoding/number.h"
#include "crdt/types/release.h"
#include "crdt/types/type.h"

#include <globalstate/json_document.h>

#include <stdio.h>

/* Index of the first tally whose origin is not less. */
static uint32_t find_index(const struct gs_counter *counter, const gs_origin *origin) {
    uint32_t low = 0;
    uint32_t high = counter->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_origin_compare(&counter->tallies[middle].origin, origin) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The tally of `origin`, or NULL. */
static const struct gs_tally *find_tally(const struct gs_counter *counter, const gs_origin *origin) {
    uint32_t index = find_index(counter, origin);
    bool found = index < counter->count && gs_origin_equal(&counter->tallies[index].origin, origin);
    return found ? &counter->tallies[index] : NULL;
}

static void raise_mark(struct gs_mark *mark, const struct gs_mark *other) {
    int order = gs_point_compare(other->at, mark->at);
    if (order > 0 || (order == 0 && other->total > mark->total)) {
        *mark = *other;
    }
}

/* Raises the marks of `tally->origin` to at least those of `tally`. 0 or GS_ENOMEM (then unchanged). */
static int raise_tally(struct gs_counter *counter, struct gs_memory *memory, const struct gs_tally *tally) {
    uint32_t index = find_index(counter, &tally->origin);
    if (index == counter->count || !gs_origin_equal(&counter->tallies[index].origin, &tally->origin)) {
        if (gs_array_grow(memory, &counter->tallies, counter->count, &counter->capacity, 1,
                          sizeof(*counter->tallies)) != 0) {
            return GS_ENOMEM;
        }
        memmove(&counter->tallies[index + 1], &counter->tallies[index],
                (counter->count - index) * sizeof(struct gs_tally));
        counter->tallies[index] = (struct gs_tally){.origin = tally->origin};
        counter->count++;
    }
    raise_mark(&counter->tallies[index].last, &tally->last);
    raise_mark(&counter->tallies[index].reset, &tally->reset);
    return 0;
}

gs_wide gs_counter_sum(const struct gs_counter *counter) {
    bool on = false;
    gs_wide total = gs_once_added(counter->once, &on);
    for (uint32_t i = 0; i < counter->count; i++) {
        const struct gs_tally *tally = &counter->tallies[i];
        if (gs_tally_alive(tally)) {
            total += (gs_wide)tally->last.total - tally->reset.total;
            total -= gs_line_taken(gs_once_find(counter->once, false, &tally->origin), &tally->reset, &tally->last);
        }
    }
    return total;
}

static int64_t shown(const union gs_store *store) {
    return gs_wide_clamp(gs_counter_sum(&store->counter));
}

static void drop_tallies(struct gs_counter *counter, struct gs_memory *memory) {
    gs_memory_free(memory, counter->tallies, counter->capacity * sizeof(struct gs_tally));
    *counter = (struct gs_counter){.once = counter->once};
}

static void drop_once(struct gs_counter *counter, struct gs_memory *memory) {
    if (counter->once) {
        gs_once_close(counter->once, memory);
        gs_memory_free(memory, counter->once, sizeof(*counter->once));
        counter->once = NULL;
    }
}

static void close_store(union gs_store *store, struct gs_memory *memory) {
    drop_tallies(&store->counter, memory);
    drop_once(&store->counter, memory);
}

/* once := once ⊔ other. 0 or GS_ENOMEM (then partly joined). */
static int join_once(struct gs_counter *counter, struct gs_memory *memory, const struct gs_once *other) {
    if (!other || other->count == 0) {
        return 0;
    }
    if (!counter->once) {
        counter->once = gs_memory_zalloc(memory, sizeof(*counter->once));
    }
    int error = counter->once ? gs_once_join(counter->once, memory, other) : GS_ENOMEM;
    if (counter->once && counter->once->count == 0) {
        drop_once(counter, memory);
    }
    return error;
}

static bool is_empty(const union gs_store *store) {
    return store->counter.count == 0 && !store->counter.once;
}

static uint32_t count_alive(const struct gs_counter *counter) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < counter->count; i++) {
        count += gs_tally_alive(&counter->tallies[i]);
    }
    return count;
}

static bool is_alive(const union gs_store *store) {
    bool on = false;
    if (store->counter.once) {
        gs_once_added(store->counter.once, &on);
    }
    return on || count_alive(&store->counter) > 0;
}

static bool is_settled(const union gs_store *store) {
    return !store->counter.once && count_alive(&store->counter) == store->counter.count;
}

/* A tally that the other side has seen (its newest increment is in the other's context) and yet does not hold was
 * cancelled there, and its marks dropped since. */
static bool was_dropped(const struct gs_tally *tally, const struct gs_counter *other, const struct gs_context *seen) {
    const gs_dot last = {.origin = tally->origin, .at = tally->last.at};
    return last.at.seq > 0 && !find_tally(other, &tally->origin) && gs_context_contains(seen, &last);
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    struct gs_counter *mine = &store->counter;
    const struct gs_counter *theirs = &other->counter;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < mine->count; i++) {
        if (!was_dropped(&mine->tallies[i], theirs, joining->theirs)) {
            mine->tallies[kept++] = mine->tallies[i];
        }
    }
    mine->count = kept;
    int error = 0;
    for (uint32_t i = 0; i < theirs->count && error == 0; i++) {
        if (!was_dropped(&theirs->tallies[i], mine, joining->mine)) {
            error = raise_tally(mine, joining->memory, &theirs->tallies[i]);
        }
    }
    if (mine->count == 0) {
        drop_tallies(mine, joining->memory);
    }
    return error != 0 ? error : join_once(mine, joining->memory, theirs->once);
}

/* True if no increment that the line reverts can count again. */
static bool is_spent(const struct gs_counter *counter, const struct gs_line *line) {
    const struct gs_tally *tally = line->series ? NULL : find_tally(counter, &line->id);
    return !line->series && (!tally || gs_point_compare(line->steps[line->count - 1].to, tally->reset.at) <= 0);
}

static void compact_once(struct gs_counter *counter, struct gs_memory *memory) {
    for (uint32_t i = counter->once->count; i > 0 && !counter->once->lines[i - 1].series; i--) {
        if (is_spent(counter, &counter->once->lines[i - 1])) {
            gs_once_remove(counter->once, memory, i - 1);
        }
    }
    if (counter->once->count == 0) {
        drop_once(counter, memory);
    }
}

/* Every member has applied the event that canceled the marks, so each origin's next increment begins a new frame. Names
 * remain, so that a repeated grant is recognized. */
static void compact(union gs_store *store, const struct gs_compacting *compacting) {
    struct gs_counter *counter = &store->counter;
    uint32_t kept = 0;
    for (uint32_t i = 0; compacting->all && i < counter->count; i++) {
        if (gs_tally_alive(&counter->tallies[i])) {
            counter->tallies[kept++] = counter->tallies[i];
        }
    }
    if (compacting->all) {
        counter->count = kept;
    }
    if (counter->count == 0) {
        drop_tallies(counter, compacting->memory);
    }
    if (compacting->all && counter->once) {
        compact_once(counter, compacting->memory);
    }
}

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    gs_write_int(out, shown(store));
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    gs_buffer_integer(out, shown(store));
}

static void encode_tally(const struct gs_tally *tally, const struct gs_encoding *encoding) {
    struct gs_buffer *out = encoding->out;
    gs_write_array(out, 7);
    gs_origin_encode(&tally->origin, encoding);
    const struct gs_mark *marks[] = {&tally->last, &tally->reset};
    for (int i = 0; i < 2; i++) {
        gs_write_uint(out, marks[i]->at.seq);
        gs_write_uint(out, marks[i]->at.index);
        gs_write_int(out, marks[i]->total);
    }
}

/* Cancelled marks are bookkeeping: the canonical form leaves them out. */
static bool is_encoded(const struct gs_tally *tally, enum gs_encode_form form) {
    return form == GS_ENCODE_FULL || gs_tally_alive(tally);
}

/* Returns the part of a line to encode, which may have no steps. The canonical form omits reversals of canceled
 * increments. */
static struct gs_line encoded_line(const struct gs_counter *counter, const struct gs_line *line,
                                   enum gs_encode_form form) {
    struct gs_line shown = *line;
    const struct gs_tally *tally = line->series ? NULL : find_tally(counter, &line->id);
    if (line->series || form == GS_ENCODE_FULL) {
        return shown;
    }
    if (!tally || !gs_tally_alive(tally)) {
        shown.count = 0;
    }
    while (shown.count > 0 && gs_point_compare(shown.steps->to, tally->reset.at) <= 0) {
        shown.steps++;
        shown.count--;
    }
    return shown;
}

static uint32_t count_lines(const struct gs_counter *counter, enum gs_encode_form form) {
    uint32_t count = gs_once_count_series(counter->once);
    for (uint32_t i = count; counter->once && i < counter->once->count; i++) {
        count += encoded_line(counter, &counter->once->lines[i], form).count > 0;
    }
    return count;
}

static void encode_lines(const struct gs_counter *counter, const struct gs_encoding *encoding) {
    for (uint32_t i = 0; counter->once && i < counter->once->count; i++) {
        const struct gs_line line = encoded_line(counter, &counter->once->lines[i], encoding->form);
        if (line.count == 0) {
            continue;
        }
        gs_write_array(encoding->out, 2);
        if (line.series) {
            gs_write_bin(encoding->out, line.id.bytes, sizeof(line.id.bytes));
        } else {
            gs_origin_encode(&line.id, encoding);
        }
        gs_line_write_steps(&line, encoding->out);
    }
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    const struct gs_counter *counter = &store->counter;
    uint32_t tallies = encoding->form == GS_ENCODE_FULL ? counter->count : count_alive(counter);
    gs_write_array(encoding->out, tallies + count_lines(counter, encoding->form));
    for (uint32_t i = 0; i < counter->count; i++) {
        if (is_encoded(&counter->tallies[i], encoding->form)) {
            encode_tally(&counter->tallies[i], encoding);
        }
    }
    encode_lines(counter, encoding);
}

static int visit_origins(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                         void *context) {
    const struct gs_counter *counter = &store->counter;
    int error = 0;
    for (uint32_t i = 0; i < counter->count && error == 0; i++) {
        error = is_encoded(&counter->tallies[i], form) ? visit(context, &counter->tallies[i].origin) : 0;
    }
    for (uint32_t i = gs_once_count_series(counter->once); counter->once && i < counter->once->count && error == 0;
         i++) {
        const struct gs_line *line = &counter->once->lines[i];
        bool named = encoded_line(counter, line, form).count > 0;
        error = named ? visit(context, &line->id) : 0;
    }
    return error;
}

/* A point of an event, or, with total 0, the beginning: {0, 0} for a mark that is not set, and what lies just before
 * event 1 for a frame that starts with it. */
static bool mark_valid(const struct gs_mark *mark) {
    return mark->at.seq > 0 || (mark->total == 0 && (mark->at.index == 0 || mark->at.index == UINT32_MAX));
}

static bool tally_decode(struct gs_decoding *decoding, struct gs_tally *ret_tally) {
    struct gs_reader *reader = decoding->reader;
    struct gs_tally tally;
    if (!gs_origin_decode(decoding, &tally.origin)) {
        return false;
    }
    tally.last.at = gs_point_decode(reader);
    tally.last.total = gs_read_int(reader);
    tally.reset.at = gs_point_decode(reader);
    tally.reset.total = gs_read_int(reader);
    bool beginning = tally.last.at.seq == 0 && tally.last.at.index != 0; /* only a reset lies before event 1 */
    if (reader->error == 0 && (!mark_valid(&tally.last) || !mark_valid(&tally.reset) || beginning ||
                               (!gs_tally_alive(&tally) && tally.reset.at.seq == 0))) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    if (reader->error != 0) {
        return false;
    }
    *ret_tally = tally;
    return true;
}

static void decode_tally(struct gs_counter *counter, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    struct gs_tally tally;
    bool last = counter->once == NULL; /* lines come behind all tallies */
    if (!tally_decode(decoding, &tally)) {
        return;
    }
    if (!last ||
        (counter->count > 0 && gs_origin_compare(&counter->tallies[counter->count - 1].origin, &tally.origin) >= 0)) {
        gs_reader_fail(reader, GS_EFORMAT);
    } else if (raise_tally(counter, decoding->memory, &tally) != 0) {
        gs_reader_fail(reader, GS_ENOMEM);
    }
}

static void decode_line(struct gs_counter *counter, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    struct gs_line line = {.series = gs_peek_kind(reader) == GS_KIND_BIN};
    if (line.series) {
        gs_read_bin_exact(reader, line.id.bytes, sizeof(line.id.bytes));
    } else if (!gs_origin_decode(decoding, &line.id)) {
        return;
    }
    const struct gs_line *before = counter->once ? &counter->once->lines[counter->once->count - 1] : NULL;
    if (before && (before->series == line.series ? gs_origin_compare(&before->id, &line.id) >= 0 : line.series)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    gs_line_read(reader, decoding->memory, &line);
    if (reader->error == 0 &&
        join_once(counter, decoding->memory, &(struct gs_once){.lines = &line, .count = 1}) != 0) {
        gs_reader_fail(reader, GS_ENOMEM);
    }
    gs_line_close(&line, decoding->memory);
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader->error == 0; i++) {
        switch (gs_read_array(reader, 7)) {
        case 7:
            decode_tally(&store->counter, decoding);
            break;
        case 2:
            decode_line(&store->counter, decoding);
            break;
        default:
            gs_reader_fail(reader, GS_EFORMAT);
        }
    }
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    if (change->kind == GS_OP_INCREMENT_ONCE) {
        return join_once(&store->counter, applying->memory, change->once);
    }
    struct gs_tally tally = {.origin = applying->dot.origin, .last = {applying->dot.at, change->by}};
    if (change->fresh) {
        tally.reset.at = gs_point_before(applying->dot.at);
    } else if (__builtin_add_overflow(change->before, change->by, &tally.last.total)) {
        return GS_EFORMAT;
    }
    return raise_tally(&store->counter, applying->memory, &tally);
}

static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    const struct gs_counter *counter = &store->counter;
    uint32_t count = 0;
    struct gs_counter_mark *marks = gs_arena_alloc(collecting->arena, ((size_t)counter->count + 1) * sizeof(*marks));
    for (uint32_t i = 0; marks && i < counter->count; i++) {
        const struct gs_tally *tally = &counter->tallies[i];
        if (gs_tally_alive(tally)) {
            marks[count++] =
                (struct gs_counter_mark){.origin = tally->origin, .at = tally->last.at, .total = tally->last.total};
        }
    }
    ret_cleared->marks = marks;
    ret_cleared->mark_count = gs_collecting_take(collecting, count, GS_COLLECTED_MARK);
    int error = 0;
    ret_cleared->once = gs_once_collect(counter->once, &collecting->left, collecting->arena, &error);
    return marks ? error : GS_ENOMEM;
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    int error = 0;
    for (uint32_t i = 0; i < cleared->mark_count && error == 0; i++) {
        const struct gs_counter_mark *mark = &cleared->marks[i];
        struct gs_tally tally = {.origin = mark->origin, .reset = {mark->at, mark->total}};
        error = raise_tally(&store->counter, memory, &tally);
    }
    return error != 0 ? error : join_once(&store->counter, memory, cleared->once);
}

int gs_counter_continue(const struct gs_counter *counter, const gs_origin *writer, gs_wide shown, int64_t by,
                        struct gs_change *change) {
    int64_t total = 0;
    gs_wide after = shown + by;
    const struct gs_tally *tally = counter ? find_tally(counter, writer) : NULL;
    bool fresh = !tally || !gs_tally_alive(tally);
    int64_t before = fresh ? 0 : tally->last.total;
    /* A sum that a merge carried beyond int64 may still move back toward the range. */
    if ((after > INT64_MAX && by > 0) || (after < INT64_MIN && by < 0) || __builtin_add_overflow(before, by, &total)) {
        return GS_EOVERFLOW;
    }
    change->by = by;
    change->before = before;
    change->fresh = fresh;
    return 1;
}

/* Nothing to do where the name is used: it has counted, and no rollback has released it. */
static int resolve_once(const struct gs_counter *counter, const struct gs_op *op, int64_t by, struct gs_arena *arena,
                        struct gs_change *change) {
    const struct gs_once_name name = gs_once_name_read(op->member);
    const struct gs_once *lines = counter ? counter->once : NULL;
    uint32_t uses = 0;
    gs_wide after = (counter ? gs_counter_sum(counter) : 0) + by;
    if (gs_name_is_used(&(struct gs_names){.uses = lines, .markers = lines}, &name, &uses)) {
        return 0;
    }
    if ((after > INT64_MAX && by > 0) || (after < INT64_MIN && by < 0)) {
        return GS_EOVERFLOW;
    }
    return gs_once_make(&name, gs_turn_next(2 * uses), by, arena, &change->once) == 0 ? 1 : GS_ENOMEM;
}

/* Returns the origin's last mark, or a zero mark if it has no increments. */
static struct gs_mark counted(const struct gs_counter *counter, const gs_origin *origin) {
    for (uint32_t i = 0; counter && i < counter->count; i++) {
        if (gs_origin_equal(&counter->tallies[i].origin, origin)) {
            return counter->tallies[i].last;
        }
    }
    return (struct gs_mark){0};
}

/* Clips an origin's line to the increments that this replica has applied. */
static int clip(const struct gs_counter *counter, const struct gs_line *line, struct gs_arena *arena,
                struct gs_line *ret_line) {
    struct gs_mark end = counted(counter, &line->id);
    *ret_line = *line;
    if (line->series || line->count == 0 || gs_point_compare(line->steps[line->count - 1].to, end.at) <= 0) {
        return 0;
    }
    ret_line->steps = gs_arena_copy(arena, line->steps, line->count * sizeof(*line->steps));
    if (!ret_line->steps) {
        return GS_ENOMEM;
    }
    gs_point before = {0};
    ret_line->count = 0;
    for (uint32_t i = 0; i < line->count && gs_point_compare(before, end.at) < 0; i++) {
        struct gs_step *step = &ret_line->steps[ret_line->count++];
        before = step->to;
        if (gs_point_compare(step->to, end.at) > 0) {
            step->to = end.at;
            step->amount = end.total;
        }
    }
    gs_line_trim(ret_line);
    return 0;
}

/* Resolves lines from an inverse or from a rewritten reversal, which may name increments that were since removed from
 * the log. Returns 1, 0 if nothing remains, or GS_ENOMEM. */
static int resolve_lines(const struct gs_counter *counter, const struct gs_once *once, struct gs_arena *arena,
                         struct gs_change *change) {
    struct gs_once *known = gs_arena_alloc(arena, sizeof(*known));
    struct gs_line *lines = gs_arena_alloc(arena, (once->count + 1) * sizeof(*lines));
    if (!known || !lines) {
        return GS_ENOMEM;
    }
    *known = (struct gs_once){.lines = lines};
    for (uint32_t i = 0; i < once->count; i++) {
        if (clip(counter, &once->lines[i], arena, &lines[known->count]) != 0) {
            return GS_ENOMEM;
        }
        known->count += lines[known->count].count > 0;
    }
    change->once = known;
    return known->count > 0;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    int64_t by = 0;
    if (!gs_integer_read(op->value, &by)) {
        return GS_EINVAL;
    }
    const struct gs_counter *counter = store ? &store->counter : NULL;
    if (change->kind == GS_OP_INCREMENT_ONCE) {
        return op->once ? resolve_lines(counter, op->once, arena, change)
                        : resolve_once(counter, op, by, arena, change);
    }
    return gs_counter_continue(counter, writer, counter ? gs_counter_sum(counter) : 0, by, change);
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    int64_t wanted = 0;
    if (!gs_whole_read(value, &wanted)) {
        return GS_ETYPE;
    }
    gs_wide by = (gs_wide)wanted - gs_counter_sum(&store->counter);
    if (by == 0) {
        return 0;
    }
    if (by > INT64_MAX || by < INT64_MIN) {
        return GS_EOVERFLOW;
    }
    return gs_op_list_push_integer(list, GS_OP_INCREMENT, path, (int64_t)by);
}

static const uint8_t zero[] = {0x00}; /* msgpack */
static const struct gs_op first = {.kind = GS_OP_INCREMENT, .value = {zero, sizeof(zero)}};

const struct gs_type_ops gs_type_counter = {
    .name = "counter",
    .traits = GS_TRAIT_NUMERIC | GS_TRAIT_INTEGER | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_LIMIT_RULES |
              GS_TRAIT_GAIN_RULE,
    .takes = "an integer",
    .first = &first,
    .leads_back = true,
    .clears = GS_CLEARS_MARKS,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .compact = compact,
    .is_settled = is_settled,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .visit_origins = visit_origins,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .diff = diff,
    .invert = gs_counter_invert,
};

static int read_increment(const struct gs_asked *asked, struct gs_op *op) {
    int error = gs_asked_by(asked, INT64_MIN, op);
    if (error != 0 || gs_asked_member(asked, "once").length == 0) {
        return error;
    }
    op->kind = GS_OP_INCREMENT_ONCE;
    bool fits = gs_asked_text(asked, "once", &op->member) && op->member.length > 0 && gs_name_valid(op->member);
    return fits ? 0 : gs_asked_refuse(asked, GS_EINVAL, "/once", "\"once\" must be a name of 1 to 256 bytes");
}

static const struct gs_op_form form = {.needs = {"by"}, .may = {"once"}, .read = read_increment};

static void write_name(struct gs_slice name, struct gs_buffer *out) {
    if (name.length > 0) { /* A rollback's reversal has no name. */
        gs_json_slice(out, "once", name);
    }
}

void gs_counter_write_op_once(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_value(out, "by", op->value);
    write_name(op->member, out);
}

void gs_counter_write_once(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_int(out, "by", gs_wide_clamp(gs_once_effect(change->once)));
    write_name(change->member, out);
}

static int check_once(const struct gs_op *op, struct gs_refusal *refusal) {
    if (op->once || (op->member.length > 0 && gs_name_valid(op->member))) {
        return 0;
    }
    refusal->member = "/once";
    snprintf(refusal->text, sizeof(refusal->text), "cannot be incremented with \"once\" without a valid name");
    return GS_EINVAL;
}

const struct gs_kind_info gs_kind_increment = {
    .op = "increment",
    .type = GS_TYPE_COUNTER,
    .parts = GS_PART_TALLY,
    .traits = GS_KIND_MARKS | GS_KIND_NOT_IDEMPOTENT,
    .form = &form,
};

const struct gs_kind_info gs_kind_increment_once = {
    .op = "increment",
    .type = GS_TYPE_COUNTER,
    .parts = GS_PART_ONCE,
    .traits = GS_KIND_MARKS | GS_KIND_NOT_IDEMPOTENT,
    .check = check_once,
    .write_op = gs_counter_write_op_once,
    .write_change = gs_counter_write_once,
};
