/* Leaderboard: members with scores. A score is the last `to` and the increments that it did not see. A `to` supersedes
 * the `to`s and cancels the increments of the member that its writer saw; `to`s side by side are all kept, the last
 * writer wins, the others are reported as a conflict (last_writer_wins). Increments add up and survive a concurrent
 * `to` or remove, on top of what it leaves; a remove takes away what its writer saw. (Compare Redis Active-Active
 * sorted sets, where ZINCRBY beside ZREM leaves the increment alone.) Store: a DotMap with a register and a counter for
 * each member.
 *
 * A `max` or `min` that improves the score acts as a `to`. Among writes side by side, the kind of the latest one
 * decides: of `max` writes the greatest counts, and of `min` writes the smallest.
 *
 * All of that holds within a season. Of two seasons the greater one wins whole (a lexicographic pair), so a reset names
 * no member, and what was scored beside it belongs to the season that is over. */
#include "crdt/delta/path.h"
#include "crdt/encoding/number.h"
#include "crdt/types/board.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool has(const union gs_store *store, struct gs_slice value) {
    struct gs_slice name;
    struct gs_member member;
    return gs_text_read(value, &name) && gs_board_find(store->map, name, &member);
}

static bool holds(int type) {
    return type == GS_TYPE_REGISTER || type == GS_TYPE_COUNTER;
}

/* The members from place `from` on, in memory of `out`; NULL if there are none or `out` failed: then `*count` is 0. */
static struct gs_leader *read_leaders(const struct gs_dot_map *board, uint32_t from, uint32_t *count,
                                      struct gs_buffer *out) {
    struct gs_leader *leaders = gs_board_read(board, from, *count, out->memory);
    if (*count > 0 && !leaders) {
        out->failed = out->failed ? out->failed : GS_ENOMEM;
        *count = 0;
    }
    return leaders;
}

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    uint32_t count = gs_board_count(store->map);
    struct gs_leader *leaders = read_leaders(store->map, 0, &count, out);
    gs_write_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_map(out, 2);
        gs_write_str(out, "member", 6);
        gs_write_str(out, leaders[i].member.bytes, leaders[i].member.length);
        gs_write_str(out, "score", 5);
        gs_write_int(out, leaders[i].score);
    }
    gs_memory_free(out->memory, leaders, count * sizeof(*leaders));
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    uint32_t count = gs_board_count(store->map);
    struct gs_leader *leaders = read_leaders(store->map, 0, &count, out);
    gs_buffer_byte(out, '[');
    for (uint32_t i = 0; i < count; i++) {
        gs_buffer_text(out, i > 0 ? ",{\"member\":" : "{\"member\":");
        gs_json_write_string(leaders[i].member.bytes, leaders[i].member.length, out);
        gs_buffer_printf(out, ",\"score\":%" PRId64 "}", leaders[i].score);
    }
    gs_buffer_byte(out, ']');
    gs_memory_free(out->memory, leaders, count * sizeof(*leaders));
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_store_map_decode(store, decoding, holds);
    struct gs_ordered_cursor cursor = {.ordered = &store->map->fields};
    const struct gs_field *field = NULL;
    while ((field = gs_ordered_next(&cursor))) {
        for (uint32_t i = 0; field->type == GS_TYPE_REGISTER && i < field->store.fun.count; i++) {
            if (!gs_board_read_write(gs_dot_fun_at(&field->store.fun, i), &(struct gs_score_write){0})) {
                gs_reader_fail(decoding->reader, GS_EFORMAT);
            }
        }
    }
    if (decoding->reader->error == 0) {
        gs_board_rank_all(store->map, decoding->memory);
    }
}

static int count_up(struct gs_dot_map *board, const struct gs_applying *applying) {
    struct gs_field *by = gs_dot_map_obtain(board, applying->memory, applying->change->member, GS_TYPE_COUNTER);
    if (!by) {
        return GS_ENOMEM;
    }
    int error = gs_field_apply(by, applying);
    gs_dot_map_prune(board, applying->memory, by);
    return error;
}

static int add_score(struct gs_dot_map *board, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    if (applying->seen && gs_context_contains(applying->seen, &applying->dot)) {
        return 0;
    }
    struct gs_buffer tagged = {.memory = applying->memory};
    struct gs_slice value = change->value;
    if (change->kind != GS_OP_SCORE_TO || change->reached > 0) {
        gs_board_encode_write(change, &tagged);
        value = gs_slice_make(tagged.bytes, tagged.length);
    }
    struct gs_field *to =
        tagged.failed ? NULL : gs_dot_map_obtain(board, applying->memory, change->member, GS_TYPE_REGISTER);
    int error =
        to ? gs_dot_fun_add(&to->store.fun, applying->memory, &applying->dot, applying->clock, value) : GS_ENOMEM;
    if (to) {
        gs_dot_map_prune(board, applying->memory, to);
    }
    gs_buffer_close(&tagged);
    return error;
}

/* What a `to`, a `max`, a `min` and a remove do, and a `by` with its time. */
static int supersede(struct gs_dot_map *board, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    int error = change->kind != GS_OP_REMOVE_MEMBER ? add_score(board, applying) : 0;
    struct gs_cleared taken[] = {
        {.name = change->member, .type = GS_TYPE_COUNTER, .mark_count = change->mark_count, .marks = change->marks},
        {.name = change->member, .type = GS_TYPE_REGISTER, .dot_count = change->dot_count, .dots = change->dots}};
    struct gs_cleared tree = {.type = GS_TYPE_LEADERBOARD, .child_count = 2, .children = taken};
    return error != 0 ? error : gs_dot_map_clear(board, &tree, applying->memory);
}

bool gs_board_enter_season(struct gs_dot_map *board, struct gs_memory *memory, uint32_t season) {
    if (season > board->season) {
        gs_board_unrank_all(board, memory);
        gs_dot_map_close(board, memory);
        *board = (struct gs_dot_map){.season = season};
    }
    return season == board->season;
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    struct gs_slice member = applying->change->member;
    if (!gs_board_enter_season(store->map, applying->memory, gs_season_of(applying->change)) ||
        applying->change->kind == GS_OP_RESET || applying->change->kind == GS_OP_STRIKE) {
        return 0;
    }
    gs_board_unrank(store->map, applying->memory, member);
    int error =
        applying->change->kind == GS_OP_SCORE_BY ? count_up(store->map, applying) : supersede(store->map, applying);
    if (error == 0 && applying->change->kind == GS_OP_SCORE_BY && applying->change->reached > 0) {
        /* The time has its own dot, because superseding it must not mark the increment as seen. */
        struct gs_applying timing = *applying;
        timing.dot.at.index++;
        error = supersede(store->map, &timing);
    }
    gs_board_rank(store->map, applying->memory, member);
    return error;
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    if (!gs_board_enter_season(store->map, memory, cleared->season)) {
        return 0;
    }
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        gs_board_unrank(store->map, memory, cleared->children[i].name);
    }
    int error = gs_dot_map_clear(store->map, cleared, memory);
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        gs_board_rank(store->map, memory, cleared->children[i].name);
    }
    return error;
}

static void close_board(union gs_store *store, struct gs_memory *memory) {
    if (store->map) {
        gs_board_unrank_all(store->map, memory);
    }
    gs_store_map_close(store, memory);
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    static const struct gs_dot_map over;
    gs_board_unrank_all(store->map, joining->memory);
    bool counts = gs_board_enter_season(store->map, joining->memory, other->map->season);
    int error = gs_dot_map_join(store->map, counts ? other->map : &over, joining);
    gs_board_rank_all(store->map, joining->memory);
    return error;
}

static void retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    gs_board_unrank_all(store->map, memory);
    gs_store_map_retain(store, memory, seen);
    gs_board_rank_all(store->map, memory);
}

/* Behind a reset lie as many members that are cancelled and still remembered. */
static bool is_alive(const union gs_store *store) {
    return store->map->ranking ? gs_board_count(store->map) > 0 : gs_store_map_is_alive(store);
}

/* What a `to` and a remove take away: all of the member that the writer sees. 0 or GS_ENOMEM. */
static int see_member(const struct gs_member *member, struct gs_arena *arena, struct gs_change *change) {
    struct gs_collecting all = {.arena = arena, .left = SIZE_MAX};
    struct gs_cleared marks = {.mark_count = 0};
    struct gs_cleared dots = {.dot_count = 0};
    int error = member->by ? gs_type_counter.collect(&member->by->store, &all, &marks) : 0;
    if (error == 0 && member->to) {
        error = gs_store_fun_collect(&member->to->store, &all, &dots);
    }
    change->marks = marks.marks;
    change->mark_count = marks.mark_count;
    change->dots = dots.dots;
    change->dot_count = dots.dot_count;
    return error;
}

/* The member that an op names. False if it is no text. */
static bool read_member(const struct gs_op *op, struct gs_slice *ret_name) {
    if (gs_op_names_member((int)op->kind)) {
        *ret_name = op->member;
        return true;
    }
    struct gs_reader reader; /* the `remove` that sets share */
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    *ret_name = gs_read_str(&reader, SIZE_MAX);
    return gs_reader_finish(&reader) == 0;
}

/* True of a `max` or `min` that would not improve the member's score. */
static bool is_no_better(const struct gs_change *change, const struct gs_member *member) {
    int64_t score = 0;
    if ((change->kind != GS_OP_SCORE_MAX && change->kind != GS_OP_SCORE_MIN) ||
        !gs_integer_read(change->value, &score)) {
        return false;
    }
    return change->kind == GS_OP_SCORE_MAX ? score <= gs_board_score(member) : score >= gs_board_score(member);
}

static int resolve_runner_up(const union gs_store *store, struct gs_arena *arena, struct gs_change *change) {
    struct gs_member member;
    int64_t score = 0;
    if (!gs_board_find(store->map, change->member, &member) || member.by || !gs_integer_read(change->value, &score)) {
        return 0;
    }
    const struct gs_dot_fun *writes = &member.to->store.fun;
    const struct gs_entry *winner = gs_board_winner(writes);
    for (uint32_t i = 0; i < writes->count; i++) {
        const struct gs_score_write write = gs_board_write_of(gs_dot_fun_at(writes, i));
        bool is_worse = change->kind == GS_OP_SCORE_MAX ? score < write.score : score > write.score;
        if (write.kind != (int)change->kind || score == write.score ||
            (is_worse && gs_dot_fun_at(writes, i) != winner)) {
            return 0;
        }
    }
    return gs_store_fun_resolve_beside(writes, winner, arena, change);
}

/* The time of an increment supersedes those of earlier ones. 0 or GS_ENOMEM. */
static int see_times(const struct gs_dot_fun *writes, struct gs_arena *arena, struct gs_change *change) {
    gs_dot *dots = gs_arena_alloc(arena, writes->count * sizeof(*dots));
    for (uint32_t i = 0; dots && i < writes->count; i++) {
        if (gs_board_write_of(gs_dot_fun_at(writes, i)).kind == GS_OP_SCORE_BY) {
            dots[change->dot_count++] = gs_dot_fun_at(writes, i)->dot;
        }
    }
    change->dots = dots;
    return dots ? 0 : GS_ENOMEM;
}

/* A write that leaves the score as it is also leaves the time at which it was reached. */
static void keep_time(const struct gs_op *op, const struct gs_member *member, struct gs_change *change) {
    int64_t number = 0;
    if (change->reached == 0 || op->reached > 0 || !gs_integer_read(op->value, &number)) {
        return;
    }
    if (change->kind == GS_OP_SCORE_BY && number == 0) {
        change->reached = 0;
    } else if (change->kind == GS_OP_SCORE_TO && number == gs_board_score(member)) {
        change->reached = gs_board_standing(member).reached;
    }
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    struct gs_member member = {.to = NULL};
    struct gs_slice name;
    uint32_t season = store ? store->map->season : 0;
    if (change->kind == GS_OP_STRIKE) {
        change->season = op->again ? op->again->season : op->season;
        return change->season < season ? 1 : GS_ESEASON;
    }
    if (op->has_season && op->season != season) {
        return GS_ESEASON;
    }
    if (op->again && gs_season_of(op->again) < season) {
        return 0;
    }
    if (change->kind == GS_OP_RESET) {
        return gs_season_of(change) < season ? GS_EINVAL : gs_season_of(change) > season;
    }
    change->season = season;
    if (!read_member(op, &name)) {
        return GS_ETYPE;
    }
    bool is_there = store && gs_board_find(store->map, name, &member);
    change->member = name;
    if (is_there && is_no_better(change, &member)) {
        return 0;
    }
    if (is_there) {
        keep_time(op, &member, change);
    }
    if (change->kind != GS_OP_SCORE_BY) {
        int error = is_there ? see_member(&member, arena, change) : 0;
        return error != 0 ? error : is_there || change->kind != GS_OP_REMOVE_MEMBER;
    }
    int64_t by = 0;
    if (!gs_integer_read(op->value, &by)) {
        return GS_EINVAL;
    }
    if (change->reached > 0 && member.to && see_times(&member.to->store.fun, arena, change) != 0) {
        return GS_ENOMEM;
    }
    /* A counter that is dead may still have marks, which a new frame passes over. */
    const struct gs_counter *counter = member.by ? &member.by->store.counter : NULL;
    return gs_counter_continue(counter, writer, gs_board_score(&member), by, change);
}

static void explain(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, int error,
                    struct gs_refusal *refusal) {
    (void)writer;
    if (op->kind == GS_OP_RESET && error == GS_EINVAL) {
        refusal->member = "/season";
        snprintf(refusal->text, sizeof(refusal->text),
                 "is already in season %" PRIu32 ": the season number must increase", store->map->season);
    } else if (error == GS_ESEASON) {
        uint32_t season = store ? store->map->season : 0;
        refusal->member = "/season";
        snprintf(refusal->text, sizeof(refusal->text), "is in season %" PRIu32 ": season %" PRIu32 " %s", season,
                 op->season,
                 op->season < season   ? "has ended"
                 : op->season > season ? "has not begun in this region"
                                       : "has not ended, so use remove");
    }
}

/* An entry of a board that is to be. */
struct wanted {
    struct gs_slice member;
    struct gs_slice score; /* canonical */
    uint32_t number;
};

static int compare_wanted(const void *a, const void *b) {
    return gs_slice_compare(((const struct wanted *)a)->member, ((const struct wanted *)b)->member);
}

/* {"member": text, "score": integer}, and nothing else. */
static bool read_wanted(struct gs_reader *reader, struct wanted *ret_wanted) {
    static const uint8_t member[] = "member", score[] = "score";
    if (gs_peek_kind(reader) != GS_KIND_MAP || gs_read_map(reader, UINT32_MAX) != 2 ||
        gs_slice_compare(gs_read_str(reader, SIZE_MAX), gs_slice_make(member, sizeof(member) - 1)) != 0 ||
        gs_peek_kind(reader) != GS_KIND_STR) {
        return false;
    }
    ret_wanted->member = gs_read_str(reader, SIZE_MAX);
    if (gs_slice_compare(gs_read_str(reader, SIZE_MAX), gs_slice_make(score, sizeof(score) - 1)) != 0) {
        return false;
    }
    ret_wanted->score = gs_read_value(reader);
    return reader->error == 0 && gs_whole_read(ret_wanted->score, &(int64_t){0}) && gs_name_valid(ret_wanted->member);
}

/* The board that a value describes, sorted by member. GS_ETYPE, with a reason, or GS_ENOMEM. */
static int read_board(struct gs_slice value, struct gs_op_list *list, struct wanted **ret_wanted, uint32_t *ret_count) {
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return GS_ETYPE;
    }
    struct gs_reader reader = gs_value_open(value); /* the caller limits the size of the value */
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    struct wanted *wanted = gs_arena_alloc(list->arena, ((size_t)count + 1) * sizeof(*wanted));
    if (!wanted) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        wanted[i].number = i;
        if (!read_wanted(&reader, &wanted[i])) {
            snprintf(list->reason, sizeof(list->reason),
                     "has an invalid entry %" PRIu32 ": not {member: string, score: int64}", i);
            return GS_ETYPE;
        }
    }
    qsort(wanted, count, sizeof(*wanted), compare_wanted);
    for (uint32_t i = 1; i < count; i++) {
        if (gs_slice_compare(wanted[i - 1].member, wanted[i].member) == 0) {
            snprintf(list->reason, sizeof(list->reason), "has the same member in entries %" PRIu32 " and %" PRIu32,
                     wanted[i - 1].number, wanted[i].number);
            return GS_ETYPE;
        }
    }
    *ret_wanted = wanted;
    *ret_count = count;
    return 0;
}

static int push(struct gs_op_list *list, enum gs_op_kind kind, const struct gs_path *path, struct gs_slice member,
                struct gs_slice value) {
    return gs_op_list_append(list, &(struct gs_op){.kind = kind, .path = *path, .member = member, .value = value});
}

/* Members that the board has and the value lacks; their names are copied: the ops must outlive them. */
static int remove_surplus(const struct gs_dot_map *board, const struct gs_path *path, const struct wanted *wanted,
                          uint32_t count, struct gs_op_list *list) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &board->fields}};
    struct gs_member member;
    int error = 0;
    while (error == 0 && gs_board_next(&cursor, &member)) {
        struct wanted key = {.member = member.name};
        if (!bsearch(&key, wanted, count, sizeof(key), compare_wanted)) {
            const uint8_t *name = gs_arena_copy(list->arena, member.name.bytes, member.name.length);
            error = name ? push(list, GS_OP_REMOVE_MEMBER, path, gs_slice_make(name, member.name.length),
                                (struct gs_slice){0})
                         : GS_ENOMEM;
        }
    }
    return error;
}

/* Scores first, so that the board does not vanish in between. */
static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    struct wanted *wanted = NULL;
    uint32_t count = 0;
    int error = read_board(value, list, &wanted, &count);
    const bool is_new = !is_alive(store);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_member member;
        int64_t score = 0;
        gs_whole_read(wanted[i].score, &score);
        if (!gs_board_find(store->map, wanted[i].member, &member) || gs_board_score(&member) != score) {
            struct gs_op to = {.kind = GS_OP_SCORE_TO,
                               .path = *path,
                               .member = wanted[i].member,
                               .position = is_new ? wanted[i].number + 1 : 0};
            error = gs_whole_settle(wanted[i].score, list->arena, &to.value);
            error = error != 0 ? error : gs_op_list_append(list, &to);
        }
    }
    return error != 0 ? error : remove_surplus(store->map, path, wanted, count, list);
}

/* GS_OP_SCORE_MAX or GS_OP_SCORE_MIN if the write that counts is of that kind, and else `otherwise`. */
static enum gs_op_kind find_best_kind(const struct gs_member *member, enum gs_op_kind otherwise) {
    int kind = member->to ? gs_board_write_of(gs_board_winner(&member->to->store.fun)).kind : GS_OP_SCORE_TO;
    return gs_op_keeps_best(kind) ? (enum gs_op_kind)kind : otherwise;
}

/* A best score is restored with `max` or `min`, because a `to` would win over a better, concurrent one. */
static int restore(const struct gs_dot_map *board, const struct gs_member *past, const struct gs_path *path,
                   struct gs_op_list *list) {
    const struct gs_standing wanted = gs_board_standing(past);
    struct gs_member member = {.to = NULL};
    bool is_there = board && gs_board_find(board, past->name, &member);
    if (is_there && gs_board_score(&member) == wanted.score && gs_board_standing(&member).reached == wanted.reached) {
        return 0;
    }
    enum gs_op_kind kind = find_best_kind(past, find_best_kind(&member, GS_OP_SCORE_TO));
    struct gs_slice name =
        gs_slice_make(gs_arena_copy(list->arena, past->name.bytes, past->name.length), past->name.length);
    int error = name.bytes ? 0 : GS_ENOMEM;
    if (error == 0 && is_there && kind != GS_OP_SCORE_TO &&
        (kind == GS_OP_SCORE_MAX ? wanted.score <= gs_board_score(&member) : wanted.score >= gs_board_score(&member))) {
        error = push(list, GS_OP_REMOVE_MEMBER, path, name, (struct gs_slice){0});
    }
    error = error != 0 ? error : gs_op_list_push_integer(list, kind, path, wanted.score);
    if (error == 0) {
        list->ops[list->count - 1].member = name;
        list->ops[list->count - 1].reached = wanted.reached;
    }
    return error;
}

static int invert(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                  struct gs_op_list *list) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &past->map->fields}};
    struct wanted *wanted = gs_arena_alloc(list->arena, ((size_t)gs_board_count(past->map) + 1) * sizeof(*wanted));
    struct gs_member member;
    uint32_t count = 0;
    int error = wanted ? 0 : GS_ENOMEM;
    while (error == 0 && gs_board_next(&cursor, &member)) {
        wanted[count++] = (struct wanted){.member = member.name};
        error = restore(alive ? now->map : NULL, &member, path, list);
    }
    return error != 0 || !alive ? error : remove_surplus(now->map, path, wanted, count, list);
}

static int compare_entries(const void *a, const void *b) {
    const struct gs_entry *const *x = a;
    const struct gs_entry *const *y = b;
    return (*x)->clock != (*y)->clock ? ((*x)->clock < (*y)->clock ? 1 : -1) : -gs_dot_compare(&(*x)->dot, &(*y)->dot);
}

/* A canonical map has its keys in order: "max", "member", "min", "to". */
static void write_rival(struct gs_slice member, const struct gs_entry *entry, struct gs_buffer *out) {
    struct gs_score_write write = {0};
    gs_board_read_write(entry, &write);
    const char *kind = gs_kind_find(write.kind)->member;
    gs_write_map(out, 2);
    for (int i = 0; i < 2; i++) {
        if ((i == 0) == (write.kind == GS_OP_SCORE_MAX)) {
            gs_write_str(out, kind, strlen(kind));
            gs_write_int(out, write.score);
        } else {
            gs_write_str(out, "member", 6);
            gs_write_str(out, member.bytes, member.length);
        }
    }
}

/* Writes that are all `max`, or all `min`, lose nothing that their writers wanted. */
static bool has_rivals(const struct gs_member *member) {
    const struct gs_dot_fun *fun = member->to ? &member->to->store.fun : NULL;
    int first = GS_OP_SCORE_BY;
    for (uint32_t i = 0; fun && fun->count > 1 && i < fun->count; i++) {
        int kind = gs_board_write_of(gs_dot_fun_at(fun, i)).kind;
        if (first == GS_OP_SCORE_BY) {
            first = kind;
        } else if (kind != GS_OP_SCORE_BY && (kind == GS_OP_SCORE_TO || kind != first)) {
            return true;
        }
    }
    return false;
}

/* Reports the writes of one member: the winner, then the others from the latest on. Each value is {"member": …, "to":
 * …}, or has "max" or "min" in place of "to". */
static int visit_member(const struct gs_member *member, const struct gs_path *path, struct gs_memory *memory,
                        gs_conflict_fn visit, void *context) {
    const struct gs_dot_fun *fun = &member->to->store.fun;
    struct gs_arena arena = {.memory = memory};
    const struct gs_entry **entries = gs_arena_alloc(&arena, fun->count * sizeof(*entries));
    struct gs_conflict_value *values = gs_arena_alloc(&arena, fun->count * sizeof(*values));
    int error = entries && values ? 0 : GS_ENOMEM;
    uint32_t count = 0;
    for (uint32_t i = 0; i < fun->count && error == 0; i++) {
        entries[count] = gs_dot_fun_at(fun, i);
        count += gs_board_write_of(entries[count]).kind != GS_OP_SCORE_BY;
    }
    if (error == 0) {
        qsort(entries, count, sizeof(struct gs_entry *), compare_entries);
        const struct gs_entry *winner = gs_board_winner(fun);
        for (uint32_t i = count - 1; i > 0; i--) {
            if (entries[i] == winner) {
                entries[i] = entries[i - 1];
                entries[i - 1] = winner;
            }
        }
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_buffer value = {.memory = memory};
        write_rival(member->name, entries[i], &value);
        values[i] = (struct gs_conflict_value){
            .op = "score", .dot = entries[i]->dot, .clock = entries[i]->clock, .type = GS_TYPE_LEADERBOARD};
        error = gs_value_keep(&value, &arena, &values[i].value);
    }
    struct gs_conflict conflict = {
        .path = *path, .type = GS_TYPE_LEADERBOARD, .rule = "last_writer_wins", .count = count, .values = values};
    int result = error != 0 ? error : visit(context, &conflict);
    gs_arena_close(&arena);
    return result;
}

static int visit_conflicts(const union gs_store *store, const struct gs_path *path, const struct gs_change *met,
                           struct gs_memory *memory, gs_conflict_fn visit, void *context) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &store->map->fields}};
    struct gs_member member;
    int result = 0;
    if (met) {
        bool found = gs_board_find(store->map, met->member, &member);
        return found && has_rivals(&member) ? visit_member(&member, path, memory, visit, context) : 0;
    }
    while (result == 0 && gs_board_next(&cursor, &member)) {
        if (has_rivals(&member)) {
            result = visit_member(&member, path, memory, visit, context);
        }
    }
    return result;
}

static uint32_t count(const union gs_store *store) {
    return gs_ordered_count(&store->map->fields);
}

const struct gs_type_ops gs_type_leaderboard = {
    .name = "leaderboard",
    .traits = GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_MEMBER_RULE,
    .takes = "an array of {member: string, score: int64}",
    .count = count,
    .clears = GS_CLEARS_TREE,
    .holds = holds,
    .visit_conflicts = visit_conflicts,
    .open = gs_store_map_open,
    .close = close_board,
    .is_empty = gs_store_map_is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .compact = gs_store_map_compact,
    .entries = &gs_board_descending,
    .has = has,
    .write_value = write_value,
    .write_json = write_json,
    .encode = gs_store_map_encode,
    .decode = decode,
    .visit_origins = gs_store_map_visit_origins,
    .apply = apply,
    .collect = gs_store_map_collect,
    .clear = clear,
    .resolve = resolve,
    .resolve_runner_up = resolve_runner_up,
    .explain = explain,
    .diff = diff,
    .invert = invert,
};

static void write_score(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_slice(out, "member", op->member);
    gs_json_value(out, op->kind == GS_OP_SCORE_BY ? "by" : gs_kind_find((int)op->kind)->member, op->value);
    if (op->has_season) {
        gs_json_uint(out, "season", op->season);
    }
}

static void write_remove(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_slice(out, "value", op->member);
}

static void write_removed(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_slice(out, "value", change->member);
}

/* The member that holds the number decides the kind. */
static int read_score(const struct gs_asked *asked, struct gs_op *op) {
    static const struct {
        const char *place, *misfit;
        enum gs_op_kind kind;
    } ways[] = {{"/to", "\"to\" must be a 64-bit integer", GS_OP_SCORE_TO},
                {"/by", "\"by\" must be a 64-bit integer", GS_OP_SCORE_BY},
                {"/max", "\"max\" must be a 64-bit integer, as in \"max\":1200", GS_OP_SCORE_MAX},
                {"/min", "\"min\" must be a 64-bit integer, as in \"min\":61234", GS_OP_SCORE_MIN}};
    if (!gs_asked_text(asked, "member", &op->member)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/member", "\"member\" must be a string");
    }
    if (!gs_name_valid(op->member)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/member",
                               "a member name can have at most 256 bytes and must not contain NUL");
    }
    int error = gs_asked_season(asked, op);
    if (error != 0) {
        return error;
    }
    size_t way = 0;
    uint32_t given = 0;
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        if (gs_asked_member(asked, ways[i].place + 1).length > 0) {
            way = i;
            given++;
        }
    }
    if (given != 1) {
        return gs_asked_refuse(asked, GS_EINVAL, "",
                               "score requires exactly one of \"to\", \"by\", \"max\" and \"min\", as in \"max\":1200");
    }
    struct gs_slice number = gs_asked_member(asked, ways[way].place + 1);
    op->kind = ways[way].kind;
    return gs_whole_read(number, &(int64_t){0}) ? gs_asked_settle(asked, number, &op->value)
                                                : gs_asked_refuse(asked, GS_ETYPE, ways[way].place, ways[way].misfit);
}

static const struct gs_op_form form = {
    .needs = {"member"}, .may = {"to", "by", "max", "min", "season"}, .read = read_score};

const struct gs_kind_info gs_kind_score_to = {
    .op = "score",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_DOTS | GS_PART_MEMBER | GS_PART_MARKS | GS_PART_VALUE,
    .traits = GS_KIND_SCORE,
    .member = "to",
    .fits = gs_is_integer,
    .form = &form,
    .write_op = write_score,
};

const struct gs_kind_info gs_kind_score_max = {
    .op = "score",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_DOTS | GS_PART_MEMBER | GS_PART_MARKS | GS_PART_VALUE,
    .traits = GS_KIND_SCORE | GS_KIND_BEST | GS_KIND_ATTEMPT,
    .member = "max",
    .fits = gs_is_integer,
    .write_op = write_score,
};

const struct gs_kind_info gs_kind_score_min = {
    .op = "score",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_DOTS | GS_PART_MEMBER | GS_PART_MARKS | GS_PART_VALUE,
    .traits = GS_KIND_SCORE | GS_KIND_BEST | GS_KIND_ATTEMPT,
    .member = "min",
    .fits = gs_is_integer,
    .write_op = write_score,
};

const struct gs_kind_info gs_kind_score_by = {
    .op = "score",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_MEMBER | GS_PART_TALLY,
    .traits = GS_KIND_MARKS | GS_KIND_NOT_IDEMPOTENT | GS_KIND_SCORE,
    .write_op = write_score,
};

const struct gs_kind_info gs_kind_remove_member = {
    .op = "remove",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_DOTS | GS_PART_MEMBER | GS_PART_MARKS,
    .traits = GS_KIND_TAKES | GS_KIND_ATTEMPT,
    .write_op = write_remove,
    .write_change = write_removed,
};
