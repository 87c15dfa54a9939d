#include "crdt/types/release.h"
#include "crdt/dots/dot_map.h"
#include "crdt/types/bounded_counter.h"

#include <globalstate/error.h>

#include <string.h>

/* A derived id is the prefix of the name's series, two bytes that say what it is, and a number, big-endian. */
enum { PREFIX_SIZE = GS_SERIES_PREFIX_SIZE, TAG_AT = PREFIX_SIZE + 1, NUMBER_AT = PREFIX_SIZE + 2, NUMBER_SIZE = 4 };
enum tag { TAG_GENERATION = 1, TAG_MARKER = 2 };
enum marker { MARKER_RELEASES = 0, MARKER_RESERVATIONS = 1, MARKER_BOUNDED = 2 /* added to either */ };
enum { MARKER_CHANGE = 4 }; /* of the name of a whole change */

static struct gs_memory *const libc = NULL;
const gs_origin gs_once_converted = {{1}};

static gs_origin derive(const gs_origin *series, enum tag tag, uint32_t number) {
    gs_origin id = {{0}};
    memcpy(id.bytes, series->bytes, PREFIX_SIZE);
    id.bytes[TAG_AT] = (uint8_t)tag;
    for (int i = 0; i < NUMBER_SIZE; i++) {
        id.bytes[NUMBER_AT + i] = (uint8_t)(number >> (8 * (NUMBER_SIZE - 1 - i)));
    }
    return id;
}

bool gs_series_are_related(const gs_origin *a, const gs_origin *b) {
    return memcmp(a->bytes, b->bytes, PREFIX_SIZE) == 0;
}

static gs_origin marker_id(const gs_origin *series, enum marker marker, bool bounded) {
    return derive(series, TAG_MARKER, (uint32_t)marker + (bounded ? MARKER_BOUNDED : 0U));
}

static bool is_marker(const struct gs_line *line, enum marker marker) {
    const gs_origin plain = marker_id(&line->id, marker, false);
    const gs_origin bounded = marker_id(&line->id, marker, true);
    return line->series && (gs_origin_equal(&line->id, &plain) || gs_origin_equal(&line->id, &bounded));
}

static bool is_change_marker(const struct gs_line *line) {
    const gs_origin id = derive(&line->id, TAG_MARKER, MARKER_CHANGE);
    return line->series && gs_origin_equal(&line->id, &id);
}

static bool is_any_marker(const struct gs_line *line) {
    return is_marker(line, MARKER_RELEASES) || is_marker(line, MARKER_RESERVATIONS) || is_change_marker(line);
}

static bool are_markers(const struct gs_once *once, bool only_releases) {
    bool all = once != NULL && once->count > 0;
    for (uint32_t i = 0; all && i < once->count; i++) {
        const struct gs_line *line = &once->lines[i];
        all = only_releases ? is_marker(line, MARKER_RELEASES) || is_change_marker(line) : is_any_marker(line);
        for (uint32_t j = 0; all && j < line->count; j++) { /* a peer must not hide an amount in a marker */
            all = !gs_step_is_used(gs_line_at(line, j)) && gs_line_at(line, j).amount == 0;
        }
    }
    return all;
}

bool gs_once_is_markers(const struct gs_once *once) {
    return are_markers(once, false);
}

bool gs_once_is_releases(const struct gs_once *once) {
    return are_markers(once, true);
}

struct gs_names gs_names_find(const struct gs_dot_map *parent, struct gs_slice field, bool bounded) {
    const struct gs_field *plain = parent ? gs_dot_map_find(parent, field, GS_TYPE_COUNTER) : NULL;
    struct gs_names names = {.bounded = bounded, .markers = plain ? plain->store.counter.once : NULL};
    if (!bounded) {
        names.uses = names.markers;
        return names;
    }
    const struct gs_field *held = parent ? gs_dot_map_find(parent, field, GS_TYPE_BOUNDED_COUNTER) : NULL;
    const struct gs_pool *pool = held && held->store.bounded ? held->store.bounded->pool : NULL;
    names.uses = pool ? &pool->granted : NULL;
    return names;
}

struct gs_once_name gs_name_generation(const struct gs_once_name *name, uint32_t uses) {
    return (struct gs_once_name){.series = uses > 0 ? derive(&name->series, TAG_GENERATION, uses) : name->series,
                                 .place = name->place};
}

/* The state of a name, which holds for all places of its series up to `last`. */
struct usage {
    uint32_t uses;
    uint32_t reservations;
    uint32_t releases;
    bool on;        /* in a plain counter */
    int64_t amount; /* of the last use */
    uint64_t last;
};

static struct gs_step read_step(const struct gs_once *once, const gs_origin *id, uint64_t place, struct usage *usage) {
    const struct gs_step step = gs_line_step(gs_once_find(once, true, id), (gs_point){.seq = place});
    usage->last = step.to.seq > 0 && step.to.seq < usage->last ? step.to.seq : usage->last;
    return step;
}

static struct usage read_usage(const struct gs_names *names, const struct gs_once_name *name) {
    struct usage usage = {.last = GS_PLACE_MAX};
    struct gs_step step = read_step(names->uses, &name->series, name->place, &usage);
    if (!names->bounded) {
        usage.uses = (step.turn + 1) / 2;
        usage.on = gs_step_is_used(step);
    }
    while (names->bounded && step.turn > 0) {
        const struct gs_once_name next = gs_name_generation(name, ++usage.uses);
        usage.amount = step.amount;
        step = read_step(names->uses, &next.series, name->place, &usage);
    }
    const gs_origin releases = marker_id(&name->series, MARKER_RELEASES, names->bounded);
    const gs_origin reservations = marker_id(&name->series, MARKER_RESERVATIONS, names->bounded);
    usage.releases = read_step(names->markers, &releases, name->place, &usage).turn / 2;
    usage.reservations = read_step(names->markers, &reservations, name->place, &usage).turn / 2;
    return usage;
}

static bool is_used(const struct usage *usage) {
    return usage->on || usage->uses + usage->reservations > usage->releases;
}

bool gs_name_is_used(const struct gs_names *names, const struct gs_once_name *name, uint32_t *ret_uses) {
    const struct usage usage = read_usage(names, name);
    *ret_uses = usage.uses;
    return is_used(&usage);
}

/* The number in the marker of a whole change's name. It holds for all places up to `usage->last`, which it may lower.
 */
static uint32_t read_change_number(const struct gs_once *markers, const struct gs_once_name *name,
                                   struct usage *usage) {
    const gs_origin id = derive(&name->series, TAG_MARKER, MARKER_CHANGE);
    return read_step(markers, &id, name->place, usage).turn / 2;
}

bool gs_change_name_is_used(const struct gs_once *markers, const struct gs_once_name *name) {
    return read_change_number(markers, name, &(struct usage){0}) % 2 == 1;
}

int gs_change_name_use(const struct gs_once *markers, const struct gs_once_name *name, struct gs_arena *arena,
                       const struct gs_once **ret_marker) {
    const struct gs_once_name marker = {.series = derive(&name->series, TAG_MARKER, MARKER_CHANGE),
                                        .place = name->place};
    uint32_t number = read_change_number(markers, name, &(struct usage){0}); /* even, so below the greatest one */
    return gs_once_make(&marker, 2 * (number + 1), 0, arena, ret_marker);
}

/* Consecutive places of one series. */
struct run {
    uint64_t first;
    uint64_t last;
};

static int add_run(struct gs_once *once, const gs_origin *id, struct run run, uint32_t turn, int64_t amount) {
    struct gs_step steps[2] = {{.to.seq = run.first - 1}, {.to.seq = run.last, .turn = turn, .amount = amount}};
    bool first = run.first == 1;
    const struct gs_line line = {.id = *id, .series = true, .count = 2U - first, .steps = &steps[first]};
    return gs_once_join_line(once, libc, &line);
}

static int add_marker(struct gs_once *once, gs_origin id, struct run run, uint32_t number) {
    return add_run(once, &id, run, 2 * (number < GS_TURN_MAX / 2 ? number : GS_TURN_MAX / 2), 0);
}

/* What a bounded counter gets back under a name is the name's next grant, so that a concurrent use of the name is the
 * same grant and does not add to it. */
static int use_again(const gs_origin *series, bool bounded, struct run run, const struct usage *now, int64_t amount,
                     struct gs_names_change *change) {
    int64_t places = (int64_t)(run.last - run.first + 1);
    int64_t most = places > 1 ? change->budget / places : change->budget;
    int64_t each = most < amount ? most : amount;
    if (each <= 0) {
        return add_marker(&change->reservations, marker_id(series, MARKER_RESERVATIONS, bounded), run,
                          now->releases - now->uses + 1);
    }
    const struct gs_once_name next = gs_name_generation(&(struct gs_once_name){.series = *series}, now->uses);
    change->budget -= each * places;
    return add_run(&change->grants, &next.series, run, 1, each);
}

static int invert_series(const struct gs_names *now, const struct gs_names *past, const gs_origin *series,
                         struct gs_names_change *change) {
    struct gs_once_name name = {.series = *series, .place = 1};
    int error = 0;
    while (error == 0 && name.place <= GS_PLACE_MAX) {
        const struct usage is = read_usage(now, &name);
        const struct usage was = read_usage(past, &name);
        const struct run run = {.first = name.place, .last = is.last < was.last ? is.last : was.last};
        if (is_used(&is) && !is_used(&was)) {
            error = add_marker(&change->releases, marker_id(series, MARKER_RELEASES, now->bounded), run,
                               is.uses + is.reservations);
        } else if (!is_used(&is) && is_used(&was) && !was.on) {
            error = use_again(series, now->bounded, run, &is, was.amount, change);
        }
        name.place = run.last + 1;
    }
    return error;
}

static int invert_change_names(const struct gs_names *now, const struct gs_names *past, const struct gs_line *line,
                               struct gs_names_change *change) {
    struct gs_once_name name = {.series = line->id, .place = 1};
    int error = 0;
    while (error == 0 && name.place <= gs_line_last_place(line)) {
        struct usage both = {.last = GS_PLACE_MAX};
        uint32_t is = read_change_number(now->markers, &name, &both);
        uint32_t was = read_change_number(past->markers, &name, &both);
        if (is % 2 != was % 2) {
            error = add_marker(&change->releases, line->id, (struct run){name.place, both.last}, is + 1);
        }
        name.place = both.last + 1;
    }
    return error;
}

/* True if the line is the series of a client's name: not a generation, a marker or a reserved series. */
static bool is_named(const struct gs_line *line) {
    const gs_origin generation = derive(&line->id, TAG_GENERATION, 0);
    bool is_generation = memcmp(line->id.bytes, generation.bytes, NUMBER_AT + 1) == 0;
    return line->series && !is_generation && !is_any_marker(line) && !gs_origin_equal(&line->id, &gs_once_restored) &&
           !gs_origin_equal(&line->id, &gs_once_converted);
}

static gs_origin prefix_of(const gs_origin *id) {
    gs_origin prefix = {{0}};
    memcpy(prefix.bytes, id->bytes, PREFIX_SIZE);
    return prefix;
}

/* The series of the names that `id` is related to; or its prefix, if none of these names has counted. */
static gs_origin find_series(const struct gs_once *uses, const gs_origin *id) {
    const gs_origin prefix = prefix_of(id);
    for (uint32_t i = uses ? gs_once_lower_bound(uses, true, &prefix) : 0;
         uses && i < uses->count && gs_series_are_related(&uses->lines[i].id, id); i++) {
        if (is_named(&uses->lines[i])) {
            return uses->lines[i].id;
        }
    }
    return prefix;
}

struct gs_once_name gs_names_identify(const struct gs_names *names, const struct gs_line *line) {
    return (struct gs_once_name){.series = is_named(line) ? line->id : find_series(names->uses, &line->id),
                                 .place = gs_line_last_place(line)};
}

/* True for exactly one line of each series in `names->uses`. Imported names may have only reservations. */
static bool represents_series(const struct gs_names *names, const struct gs_line *line, gs_origin *ret_series) {
    const gs_origin reservations = marker_id(&line->id, MARKER_RESERVATIONS, false);
    if (!line->series || !gs_origin_equal(&line->id, &reservations)) {
        *ret_series = line->id;
        return is_named(line);
    }
    *ret_series = find_series(names->uses, &line->id);
    return gs_once_find(names->uses, true, ret_series) == NULL;
}

int gs_names_invert(const struct gs_names *now, const struct gs_names *past, struct gs_names_change *change) {
    int error = 0;
    for (uint32_t i = 0; now->uses && i < now->uses->count && error == 0; i++) {
        const struct gs_line *line = &now->uses->lines[i];
        gs_origin series;
        error = represents_series(now, line, &series) ? invert_series(now, past, &series, change) : 0;
        error = error == 0 && is_change_marker(line) ? invert_change_names(now, past, line, change) : error;
    }
    return error;
}

void gs_names_change_close(struct gs_names_change *change) {
    gs_once_close(&change->releases, libc);
    gs_once_close(&change->reservations, libc);
    gs_once_close(&change->grants, libc);
}

/* The number that a marker needs to make the name used, or 0 if it is used. The same holds up to `*ret_last`. */
static uint32_t number_to_use(const struct gs_names *names, bool of_changes, const struct gs_once_name *name,
                              uint64_t *ret_last) {
    struct usage usage = {.last = GS_PLACE_MAX};
    uint32_t number = 0;
    if (of_changes) {
        number = read_change_number(names->markers, name, &usage);
        number = number % 2 == 1 ? 0 : number + 1;
    } else {
        usage = read_usage(names, name);
        number = is_used(&usage) ? 0 : usage.releases - usage.uses + 1;
    }
    *ret_last = usage.last;
    return number;
}

int gs_names_collect(const struct gs_names *names, bool of_changes, struct gs_once *set) {
    struct gs_once found = {0};
    int error = 0;
    for (uint32_t i = 0; names->uses && i < names->uses->count && error == 0; i++) {
        const struct gs_line *line = &names->uses->lines[i];
        const gs_origin id = prefix_of(&line->id);
        struct gs_once_name name = {.series = line->id, .place = 1};
        bool is_wanted = of_changes ? is_change_marker(line) : represents_series(names, line, &name.series);
        for (uint64_t last = 0; is_wanted && error == 0 && name.place <= GS_PLACE_MAX; name.place = last + 1) {
            if (number_to_use(names, of_changes, &name, &last) == 0) {
                error = add_run(&found, &id, (struct run){name.place, last}, 1, 0);
            }
        }
    }
    error = error != 0 ? error : gs_once_join(set, libc, &found);
    gs_once_close(&found, libc);
    return error;
}

int gs_names_reserve(const struct gs_names *plain, bool of_changes, const struct gs_once_name *first, uint64_t last,
                     struct gs_once *markers) {
    struct gs_once_name name = {.series = find_series(plain->uses, &first->series), .place = first->place};
    const gs_origin id = of_changes ? derive(&name.series, TAG_MARKER, MARKER_CHANGE)
                                    : marker_id(&name.series, MARKER_RESERVATIONS, false);
    int error = 0;
    for (uint64_t end = 0; error == 0 && name.place <= last; name.place = end + 1) {
        uint32_t number = number_to_use(plain, of_changes, &name, &end);
        error = number > 0 ? add_marker(markers, id, (struct run){name.place, end < last ? end : last}, number) : 0;
    }
    return error;
}
