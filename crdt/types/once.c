#include "crdt/types/once.h"

#include <globalstate/error.h>

#include <sodium.h>

enum { DIGITS_MAX = 9 /* Every number with this many digits, plus one, is a valid position. */ };
enum { COLLECTED_LINE = 22, COLLECTED_STEP = 20 /* about, in encoded bytes; a step includes the gap before it */ };

const gs_origin gs_once_restored = {{0}};

static struct gs_memory *const libc = NULL;

static int compare_lines(const struct gs_line *line, bool series, const gs_origin *id) {
    return line->series != series ? (series ? 1 : -1) : gs_origin_compare(&line->id, id);
}

uint32_t gs_once_lower_bound(const struct gs_once *once, bool series, const gs_origin *id) {
    uint32_t low = 0;
    uint32_t high = once->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (compare_lines(&once->lines[middle], series, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct gs_line *gs_once_find(const struct gs_once *once, bool series, const gs_origin *id) {
    uint32_t index = once ? gs_once_lower_bound(once, series, id) : 0;
    return once && index < once->count && compare_lines(&once->lines[index], series, id) == 0 ? &once->lines[index]
                                                                                              : NULL;
}

uint32_t gs_once_count_series(const struct gs_once *once) {
    return once ? gs_once_lower_bound(once, false, &(gs_origin){{0}}) : 0;
}

size_t gs_once_bytes(const struct gs_once *once) {
    return once->capacity * sizeof(struct gs_line) + once->step_capacity * sizeof(struct gs_step);
}

struct gs_step gs_line_at(const struct gs_line *line, uint32_t index) {
    if (line->packed_turn == 0) {
        return line->steps[index];
    }
    if (index + 1 < line->count) {
        return (struct gs_step){.to.seq = line->packed.place - 1};
    }
    return (struct gs_step){.to.seq = line->packed.place, .turn = line->packed_turn, .amount = line->packed.amount};
}

uint64_t gs_line_last_place(const struct gs_line *line) {
    return gs_line_at(line, line->count - 1).to.seq;
}

/* Returns the index of the step that contains the position, or line->count. */
static uint32_t step_index(const struct gs_line *line, gs_point at) {
    uint32_t low = 0;
    uint32_t high = line->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_point_compare(gs_line_at(line, middle).to, at) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct gs_step gs_line_step(const struct gs_line *line, gs_point at) {
    uint32_t index = line ? step_index(line, at) : 0;
    return line && index < line->count ? gs_line_at(line, index) : (struct gs_step){0};
}

static uint32_t capacity_of(const struct gs_line *line) {
    return line->packed_turn == 0 && line->steps ? UINT32_C(1) << line->capacity_bits : 0;
}

void gs_line_close(struct gs_line *line, struct gs_memory *memory) {
    if (line->packed_turn == 0) {
        gs_memory_free(memory, line->steps, capacity_of(line) * sizeof(*line->steps));
    }
}

/* Makes room for `count` steps in a line that is not packed. 0 or GS_ENOMEM (then unchanged). */
static int reserve_steps(struct gs_line *line, struct gs_memory *memory, uint32_t count) {
    uint8_t bits = 0;
    if (count <= capacity_of(line)) {
        return 0;
    }
    while (bits < 31 && UINT32_C(1) << bits < count) {
        bits++;
    }
    const size_t size = sizeof(*line->steps);
    struct gs_step *steps =
        bits < 31 ? gs_memory_resize(memory, line->steps, capacity_of(line) * size, size << bits) : NULL;
    if (!steps) {
        return GS_ENOMEM;
    }
    line->steps = steps;
    line->capacity_bits = bits;
    return 0;
}

/* Returns the line in its packed form, if it is a series with one name whose numbers fit. Otherwise returns it as it
 * is. */
static struct gs_line packed_form(const struct gs_line *line) {
    if (line->packed_turn > 0 || !line->series || line->count == 0 || line->count > 2) {
        return *line;
    }
    const struct gs_step *last = &line->steps[line->count - 1];
    const struct gs_step before = line->count == 2 ? line->steps[0] : (struct gs_step){0};
    if (before.turn > 0 || before.amount != 0 || last->to.seq != before.to.seq + 1 || last->to.seq > GS_PLACE_MAX ||
        last->turn == 0 || last->turn > UINT16_MAX || last->amount < INT32_MIN || last->amount > INT32_MAX) {
        return *line;
    }
    return (struct gs_line){.id = line->id,
                            .series = true,
                            .packed_turn = (uint16_t)last->turn,
                            .count = line->count,
                            .packed = {.place = (uint32_t)last->to.seq, .amount = (int32_t)last->amount}};
}

void gs_once_close(struct gs_once *once, struct gs_memory *memory) {
    for (uint32_t i = 0; i < once->count; i++) {
        gs_line_close(&once->lines[i], memory);
    }
    gs_memory_free(memory, once->lines, once->capacity * sizeof(*once->lines));
    *once = (struct gs_once){0};
}

int gs_line_push(struct gs_line *line, struct gs_memory *memory, const struct gs_step *step) {
    struct gs_step *last = line->count > 0 ? &line->steps[line->count - 1] : NULL;
    if (line->series && last && last->turn == step->turn && last->amount == step->amount) {
        last->to = step->to;
        return 0;
    }
    if (reserve_steps(line, memory, line->count + 1) != 0) {
        return GS_ENOMEM;
    }
    line->steps[line->count++] = *step;
    return 0;
}

/* Joins two steps up to the nearer of their ends. One of them may be NULL. */
static struct gs_step meet(bool series, const struct gs_step *a, const struct gs_step *b) {
    static const struct gs_step nothing;
    int order = !a ? 1 : !b ? -1 : gs_point_compare(a->to, b->to);
    const struct gs_step *x = a ? a : &nothing;
    const struct gs_step *y = b ? b : &nothing;
    struct gs_step step = {.to = order <= 0 ? x->to : y->to, .turn = x->turn > y->turn ? x->turn : y->turn};
    if (series) {
        bool first = x->turn != y->turn ? x->turn > y->turn : x->amount > y->amount;
        step.amount = first ? x->amount : y->amount;
    } else { /* a total is known at the ends of steps only */
        step.amount = order < 0 || (order == 0 && x->amount > y->amount) ? x->amount : y->amount;
    }
    return step;
}

static int join_steps(struct gs_line *line, struct gs_memory *memory, const struct gs_line *mine,
                      const struct gs_line *other) {
    int error = 0;
    uint32_t i = 0;
    uint32_t j = 0;
    while (error == 0 && (i < mine->count || j < other->count)) {
        const struct gs_step a = i < mine->count ? gs_line_at(mine, i) : (struct gs_step){0};
        const struct gs_step b = j < other->count ? gs_line_at(other, j) : (struct gs_step){0};
        const struct gs_step *own = i < mine->count ? &a : NULL;
        const struct gs_step *theirs = j < other->count ? &b : NULL;
        const struct gs_step step = meet(line->series, own, theirs);
        i += own && gs_point_compare(own->to, step.to) == 0;
        j += theirs && gs_point_compare(theirs->to, step.to) == 0;
        error = gs_line_push(line, memory, &step);
    }
    return error;
}

/* Returns the sum of a series' positions after `before` through the end of the step. */
static gs_wide step_sum(const struct gs_step *step, gs_point before) {
    return (gs_wide)(step->to.seq - before.seq) * step->amount;
}

/* Adds the steps of a series, which begin behind `before`, to the totals (`sign` 1) or subtracts them (-1). */
static void sum_steps(struct gs_once *totals, const struct gs_line *line, gs_point before, int sign) {
    for (uint32_t i = 0; line->series && i < line->count; i++) {
        const struct gs_step step = gs_line_at(line, i);
        if (gs_step_is_used(step)) {
            totals->added += sign * step_sum(&step, before);
            totals->places_on += (uint64_t)sign * (step.to.seq - before.seq);
        }
        before = step.to;
    }
}

/* The steps of a line that a join with `other` can change: those at the places that `other` uses, and a neighbour on
 * each side with which they may merge. */
static struct gs_line affected_steps(const struct gs_line *line, const struct gs_line *other) {
    struct gs_line part = *line;
    if (line->packed_turn == 0 && line->count > 0 && other->count > 0) {
        const struct gs_step head = gs_line_at(other, 0);
        uint32_t first = head.turn == 0 && (head.amount == 0 || !line->series) ? step_index(line, head.to) : 0;
        uint32_t end = step_index(line, gs_line_at(other, other->count - 1).to) + 2;
        first -= first > 0;
        part.steps += first;
        part.count = (end < line->count ? end : line->count) - first;
    }
    return part;
}

/* Joins `other` into a line of `once`. 0 or GS_ENOMEM (then unchanged). */
static int join_into(struct gs_once *once, struct gs_line *line, struct gs_memory *memory,
                     const struct gs_line *other) {
    struct gs_line part = affected_steps(line, other);
    struct gs_line made = {.id = line->id, .series = line->series};
    bool is_whole = part.count == line->count;
    uint32_t first = is_whole ? 0 : (uint32_t)(part.steps - line->steps);
    uint32_t behind = line->count - first - part.count;
    int error = join_steps(&made, memory, &part, other);
    if (error == 0 && !is_whole) {
        error = reserve_steps(line, memory, first + made.count + behind);
        part.steps = &line->steps[first];
    }
    if (error != 0) {
        gs_line_close(&made, memory);
        return error;
    }
    gs_point before = first > 0 ? line->steps[first - 1].to : (gs_point){0};
    sum_steps(once, &part, before, -1);
    sum_steps(once, &made, before, 1);
    if (is_whole) {
        gs_line_close(line, memory);
        *line = packed_form(&made);
        if (line->packed_turn > 0) {
            gs_line_close(&made, memory);
        }
        return 0;
    }
    memmove(part.steps + made.count, part.steps + part.count, behind * sizeof(*part.steps));
    memcpy(part.steps, made.steps, made.count * sizeof(*part.steps));
    line->count = first + made.count + behind;
    gs_line_close(&made, memory);
    return 0;
}

/* The array grows by an eighth, because it stays for as long as its aggregate. 0 or GS_ENOMEM (then unchanged). */
static int reserve_lines(struct gs_once *once, struct gs_memory *memory, uint32_t count) {
    if (count <= once->capacity) {
        return 0;
    }
    const uint32_t grown = once->capacity + once->capacity / 8;
    const uint32_t capacity = count > grown ? count : grown;
    struct gs_line *lines =
        gs_memory_resize(memory, once->lines, once->capacity * sizeof(*lines), capacity * sizeof(*lines));
    if (!lines) {
        return GS_ENOMEM;
    }
    once->lines = lines;
    once->capacity = capacity;
    return 0;
}

int gs_once_join_line(struct gs_once *once, struct gs_memory *memory, const struct gs_line *line) {
    const bool is_last = once->count == 0 || compare_lines(&once->lines[once->count - 1], line->series, &line->id) < 0;
    uint32_t index = is_last ? once->count : gs_once_lower_bound(once, line->series, &line->id);
    once->is_summed = once->is_summed || once->count == 0;
    if (index < once->count && compare_lines(&once->lines[index], line->series, &line->id) == 0) {
        once->step_capacity -= capacity_of(&once->lines[index]);
        int error = join_into(once, &once->lines[index], memory, line);
        once->step_capacity += capacity_of(&once->lines[index]);
        return error;
    }
    struct gs_line made = packed_form(line);
    if (reserve_lines(once, memory, once->count + 1) != 0) {
        return GS_ENOMEM;
    }
    if (made.packed_turn > 0) {
        sum_steps(once, &made, (gs_point){0}, 1);
    } else {
        made = (struct gs_line){.id = line->id, .series = line->series};
        if (join_into(once, &made, memory, line) != 0) {
            return GS_ENOMEM;
        }
    }
    once->step_capacity += capacity_of(&made);
    memmove(&once->lines[index + 1], &once->lines[index], (once->count - index) * sizeof(*line));
    once->lines[index] = made;
    once->count++;
    return 0;
}

int gs_once_join(struct gs_once *once, struct gs_memory *memory, const struct gs_once *other) {
    int error = other ? reserve_lines(once, memory, other->count) : 0;
    for (uint32_t i = 0; other && i < other->count && error == 0; i++) {
        error = gs_once_join_line(once, memory, &other->lines[i]);
    }
    return error;
}

const struct gs_once *gs_once_copy(const struct gs_once *once, struct gs_arena *arena) {
    struct gs_once *copy = gs_arena_copy(arena, once, sizeof(*once));
    struct gs_line *lines = gs_arena_copy(arena, once->lines, once->count * sizeof(*lines));
    bool complete = copy && lines;
    for (uint32_t i = 0; complete && i < once->count; i++) {
        lines[i].packed_turn = 0;
        lines[i].steps = gs_arena_alloc(arena, lines[i].count * sizeof(*lines[i].steps));
        complete = lines[i].steps != NULL;
        for (uint32_t j = 0; complete && j < lines[i].count; j++) {
            lines[i].steps[j] = gs_line_at(&once->lines[i], j);
        }
    }
    if (complete) {
        copy->lines = lines;
    }
    return complete ? copy : NULL;
}

gs_wide gs_once_added(const struct gs_once *once, bool *ret_on) {
    struct gs_once totals = {0};
    if (once && once->is_summed) {
        totals = *once;
    }
    for (uint32_t i = 0; once && !once->is_summed && i < once->count; i++) {
        sum_steps(&totals, &once->lines[i], (gs_point){0}, 1);
    }
    *ret_on = totals.places_on > 0;
    return totals.added;
}

gs_wide gs_line_taken(const struct gs_line *line, const struct gs_mark *reset, const struct gs_mark *last) {
    struct gs_mark from = *reset;
    gs_wide taken = 0;
    for (uint32_t i = 0; line && i < line->count && gs_point_compare(from.at, last->at) < 0; i++) {
        const struct gs_step *step = &line->steps[i];
        if (gs_point_compare(step->to, from.at) <= 0) {
            continue; /* cancelled, or of an earlier frame */
        }
        const struct gs_mark to =
            gs_point_compare(step->to, last->at) > 0 ? *last : (struct gs_mark){step->to, step->amount};
        taken += gs_step_is_used(*step) ? (gs_wide)to.total - from.total : 0;
        from = to;
    }
    return taken;
}

gs_wide gs_once_effect(const struct gs_once *once) {
    gs_wide effect = 0;
    for (uint32_t i = 0; i < once->count; i++) {
        const struct gs_line *line = &once->lines[i];
        struct gs_step before = {0};
        for (uint32_t j = 0; j < line->count; j++) {
            const struct gs_step step = gs_line_at(line, j);
            gs_wide sum = line->series ? step_sum(&step, before.to) : (gs_wide)before.amount - step.amount;
            effect += step.turn == 0 ? 0 : gs_step_is_used(step) ? sum : -sum;
            before = step;
        }
    }
    return effect;
}

void gs_once_remove(struct gs_once *once, struct gs_memory *memory, uint32_t index) {
    once->step_capacity -= capacity_of(&once->lines[index]);
    gs_line_close(&once->lines[index], memory);
    once->count--;
    memmove(&once->lines[index], &once->lines[index + 1], (once->count - index) * sizeof(*once->lines));
}

const struct gs_once *gs_once_collect(const struct gs_once *once, size_t *left, struct gs_arena *arena,
                                      int *ret_error) {
    struct gs_once taken = {0};
    bool is_full = false;
    *ret_error = 0;
    for (uint32_t i = 0; once && i < once->count && once->lines[i].series && !is_full && *ret_error == 0; i++) {
        struct gs_line line = {.id = once->lines[i].id, .series = true};
        size_t cost = COLLECTED_LINE + COLLECTED_STEP;
        for (uint32_t j = 0; j < once->lines[i].count && !is_full && *ret_error == 0; j++) {
            struct gs_step step = gs_line_at(&once->lines[i], j);
            bool on = gs_step_is_used(step);
            step.turn = on ? gs_turn_next(step.turn) : 0;
            step.amount = on ? step.amount : 0;
            *ret_error = gs_line_push(&line, libc, &step);
            if (on && *left < SIZE_MAX) {
                *left -= cost < *left ? cost : *left;
                cost = COLLECTED_STEP;
                is_full = *left == 0;
            }
        }
        gs_line_trim(&line);
        *ret_error = *ret_error == 0 && line.count > 0 ? gs_once_join_line(&taken, libc, &line) : *ret_error;
        gs_line_close(&line, libc);
    }
    const struct gs_once *copy = *ret_error == 0 && taken.count > 0 ? gs_once_copy(&taken, arena) : NULL;
    *ret_error = *ret_error == 0 && taken.count > 0 && !copy ? GS_ENOMEM : *ret_error;
    gs_once_close(&taken, libc);
    return copy;
}

void gs_line_trim(struct gs_line *line) {
    while (line->count > 0 && line->steps[line->count - 1].turn == 0) {
        line->count--;
    }
}

struct gs_once_name gs_once_name_read(struct gs_slice name) {
    struct gs_once_name read = {.place = 1};
    uint8_t digits = 0;
    uint64_t unit = 1;
    while (digits < DIGITS_MAX && name.length > 0 && name.bytes[name.length - 1] >= '0' &&
           name.bytes[name.length - 1] <= '9') {
        read.place += unit * (uint64_t)(name.bytes[--name.length] - '0');
        unit *= 10;
        digits++;
    }
    /* How many digits there are is part of the series: "1" and "01" are two names. */
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, sizeof(read.series));
    crypto_generichash_update(&state, &digits, 1);
    crypto_generichash_update(&state, name.bytes, name.length);
    crypto_generichash_final(&state, read.series.bytes, sizeof(read.series));
    return read;
}

int gs_once_make(const struct gs_once_name *name, uint32_t turn, int64_t amount, struct gs_arena *arena,
                 const struct gs_once **ret_once) {
    struct gs_step steps[2] = {{.to = {.seq = name->place - 1}},
                               {.to = {.seq = name->place}, .turn = turn, .amount = amount}};
    bool first = name->place == 1;
    struct gs_line line = {.id = name->series, .series = true, .count = 2U - first, .steps = &steps[first]};
    struct gs_once once = {.lines = &line, .count = 1};
    *ret_once = gs_once_copy(&once, arena);
    return *ret_once ? 0 : GS_ENOMEM;
}

void gs_line_write_steps(const struct gs_line *line, struct gs_buffer *out) {
    gs_write_array(out, (line->series ? 3 : 4) * line->count);
    for (uint32_t i = 0; i < line->count; i++) {
        const struct gs_step step = gs_line_at(line, i);
        gs_write_uint(out, step.to.seq);
        if (!line->series) {
            gs_write_uint(out, step.to.index);
        }
        gs_write_uint(out, step.turn);
        gs_write_int(out, step.amount);
    }
}

uint32_t gs_line_read_count(struct gs_reader *reader, bool series) {
    const uint32_t members = series ? 3 : 4;
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    if (reader->error == 0 && (count == 0 || count % members != 0)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    return reader->error == 0 ? count / members : 0;
}

/* Accepts only the canonical form that a join produces. */
static bool step_valid(const struct gs_line *line, uint32_t index) {
    const struct gs_step *step = &line->steps[index];
    const struct gs_step *before = index > 0 ? &line->steps[index - 1] : NULL;
    if (before && gs_point_compare(before->to, step->to) >= 0) {
        return false;
    }
    if (!line->series) {
        return step->to.seq > 0 || step->amount == 0;
    }
    bool merges = before && before->turn == step->turn && before->amount == step->amount;
    bool ends = index + 1 < line->count || step->turn > 0;
    return step->to.seq > 0 && step->to.seq <= GS_PLACE_MAX && !merges && ends && (step->turn > 0 || step->amount == 0);
}

void gs_line_read_steps(struct gs_reader *reader, struct gs_line *line) {
    for (uint32_t i = 0; i < line->count && reader->error == 0; i++) {
        struct gs_step *step = &line->steps[i];
        *step = (struct gs_step){.to.seq = gs_read_uint(reader)};
        step->to.index = line->series ? 0 : gs_read_u32(reader, UINT32_MAX);
        step->turn = gs_read_u32(reader, GS_TURN_MAX);
        step->amount = gs_read_int(reader);
        if (reader->error == 0 && !step_valid(line, i)) {
            gs_reader_fail(reader, GS_EFORMAT);
        }
    }
}

void gs_line_read(struct gs_reader *reader, struct gs_memory *memory, struct gs_line *line) {
    line->count = gs_line_read_count(reader, line->series);
    if (reader->error == 0 && line->count > (size_t)(reader->end - reader->at) / GS_STEP_BYTES_MIN) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    if (reader->error == 0 && reserve_steps(line, memory, line->count) == 0) {
        gs_line_read_steps(reader, line);
    } else {
        gs_reader_fail(reader, GS_ENOMEM);
    }
}
