#include "crdt/types/board.h"

#include "crdt/aggregate/impl.h"
#include "crdt/types/ranking.h"

#include <stdlib.h>

bool gs_board_next(struct gs_member_cursor *cursor, struct gs_member *ret_member) {
    const struct gs_field *field = cursor->ahead ? cursor->ahead : gs_ordered_next(&cursor->fields);
    cursor->ahead = NULL;
    while (field && !gs_field_is_alive(field)) {
        field = gs_ordered_next(&cursor->fields);
    }
    if (!field) {
        return false;
    }
    *ret_member = (struct gs_member){.name = gs_field_name(field)};
    while (field && gs_slice_compare(gs_field_name(field), ret_member->name) == 0) {
        const struct gs_field **side = field->type == GS_TYPE_REGISTER ? &ret_member->to : &ret_member->by;
        *side = gs_field_is_alive(field) ? field : NULL;
        field = gs_ordered_next(&cursor->fields);
    }
    cursor->ahead = field;
    return true;
}

bool gs_board_find(const struct gs_dot_map *board, struct gs_slice name, struct gs_member *ret_member) {
    ret_member->name = name;
    ret_member->to = gs_dot_map_find_alive(board, name, GS_TYPE_REGISTER);
    ret_member->by = gs_dot_map_find_alive(board, name, GS_TYPE_COUNTER);
    return ret_member->to || ret_member->by;
}

enum { PAIR = 0x92, TRIPLE = 0x93 }; /* MessagePack */
enum { HEAD_BYTES = 2, TAGS = 4 };

static const int kind_of_tag[TAGS] = {GS_OP_SCORE_TO, GS_OP_SCORE_MAX, GS_OP_SCORE_MIN, GS_OP_SCORE_BY};

bool gs_board_read_write(const struct gs_entry *entry, struct gs_score_write *ret_write) {
    struct gs_slice value = gs_entry_value(entry);
    *ret_write = (struct gs_score_write){.kind = GS_OP_SCORE_TO};
    if (value.length <= HEAD_BYTES || (value.bytes[0] != PAIR && value.bytes[0] != TRIPLE) || value.bytes[1] >= TAGS) {
        return gs_integer_read(value, &ret_write->score);
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes + HEAD_BYTES, value.length - HEAD_BYTES);
    ret_write->kind = kind_of_tag[value.bytes[1]];
    ret_write->score = gs_read_int(&reader);
    if (value.bytes[0] == PAIR) {
        return gs_reader_finish(&reader) == 0 && gs_op_keeps_best(ret_write->kind);
    }
    ret_write->reached = gs_read_uint(&reader);
    return gs_reader_finish(&reader) == 0 && ret_write->reached > 0 &&
           (ret_write->kind != GS_OP_SCORE_BY || ret_write->score == 0);
}

void gs_board_encode_write(const struct gs_change *change, struct gs_buffer *out) {
    uint8_t tag = 0;
    while (tag + 1 < TAGS && kind_of_tag[tag] != (int)change->kind) {
        tag++;
    }
    gs_buffer_byte(out, change->reached > 0 ? TRIPLE : PAIR);
    gs_buffer_byte(out, tag);
    if (change->kind == GS_OP_SCORE_BY) {
        gs_write_uint(out, 0);
    } else {
        gs_buffer_append(out, change->value.bytes, change->value.length);
    }
    if (change->reached > 0) {
        gs_write_uint(out, change->reached);
    }
}

struct gs_score_write gs_board_write_of(const struct gs_entry *entry) {
    struct gs_score_write write;
    gs_board_read_write(entry, &write);
    return write;
}

/* Entries are in the order of their dots, which decides between equal clocks. */
static const struct gs_entry *find_latest_write(const struct gs_dot_fun *writes) {
    const struct gs_entry *latest = NULL;
    for (uint32_t i = 0; i < writes->count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(writes, i);
        if ((!latest || entry->clock >= latest->clock) && gs_board_write_of(entry).kind != GS_OP_SCORE_BY) {
            latest = entry;
        }
    }
    return latest;
}

const struct gs_entry *gs_board_winner(const struct gs_dot_fun *writes) {
    const struct gs_entry *winner = writes->count > 1 ? find_latest_write(writes) : NULL;
    if (!winner) {
        return gs_dot_fun_at(writes, 0);
    }
    struct gs_score_write best = gs_board_write_of(winner);
    for (uint32_t i = 0; best.kind != GS_OP_SCORE_TO && i < writes->count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(writes, i);
        const struct gs_score_write write = gs_board_write_of(entry);
        bool is_better = best.kind == GS_OP_SCORE_MAX ? write.score > best.score : write.score < best.score;
        bool wins_tie = write.reached != best.reached ? write.reached < best.reached : entry->clock >= winner->clock;
        if (write.kind == best.kind && (is_better || (write.score == best.score && wins_tie))) {
            best = write;
            winner = entry;
        }
    }
    return winner;
}

gs_wide gs_board_score(const struct gs_member *member) {
    struct gs_score_write write = {0};
    if (member->to) {
        gs_board_read_write(gs_board_winner(&member->to->store.fun), &write);
    }
    return write.score + (member->by ? gs_counter_sum(&member->by->store.counter) : 0);
}

/* A score's time is the latest among the winning write and the increments. */
struct gs_standing gs_board_standing(const struct gs_member *member) {
    const struct gs_dot_fun *writes = member->to ? &member->to->store.fun : NULL;
    struct gs_score_write best = writes ? gs_board_write_of(gs_board_winner(writes)) : (struct gs_score_write){0};
    for (uint32_t i = 0; writes && writes->count > 1 && i < writes->count; i++) {
        const struct gs_score_write write = gs_board_write_of(gs_dot_fun_at(writes, i));
        if (write.kind == GS_OP_SCORE_BY && write.reached > best.reached) {
            best.reached = write.reached;
        }
    }
    gs_wide score = best.score + (member->by ? gs_counter_sum(&member->by->store.counter) : 0);
    return (struct gs_standing){.score = gs_wide_clamp(score), .reached = best.reached, .name = member->name};
}

static struct gs_ranked ranked_of(const struct gs_member *member) {
    const struct gs_standing standing = gs_board_standing(member);
    return (struct gs_ranked){
        .score = standing.score, .reached = standing.reached, .field = member->to ? member->to : member->by};
}

void gs_board_unrank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name) {
    struct gs_member member;
    if (board->ranking && gs_board_find(board, name, &member)) {
        const struct gs_standing standing = gs_board_standing(&member);
        gs_ranking_remove(board->ranking, memory, &standing);
    }
}

void gs_board_rank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name) {
    struct gs_member member;
    if (!board->ranking) {
        gs_board_rank_all(board, memory);
    } else if (gs_board_find(board, name, &member)) {
        struct gs_ranked entry = ranked_of(&member);
        if (gs_ranking_insert(board->ranking, memory, &entry) != 0) {
            gs_board_unrank_all(board, memory);
        }
    }
}

void gs_board_unrank_all(struct gs_dot_map *board, struct gs_memory *memory) {
    gs_ranking_free(board->ranking, memory);
    board->ranking = NULL;
}

static int compare_ranked(const void *a, const void *b) {
    const struct gs_standing other = gs_ranked_standing(b);
    return gs_ranked_compare(a, &other);
}

/* All members in order, as many as the board's fields have room for; NULL when out of memory. */
static struct gs_ranked *sort_members(const struct gs_dot_map *board, struct gs_memory *memory, uint32_t capacity,
                                      uint32_t *ret_count) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &board->fields}};
    struct gs_ranked *entries = gs_memory_alloc(memory, ((size_t)capacity + 1) * sizeof(*entries));
    struct gs_member member;
    uint32_t count = 0;
    while (entries && gs_board_next(&cursor, &member)) {
        entries[count++] = ranked_of(&member);
    }
    if (count > 0) {
        qsort(entries, count, sizeof(*entries), compare_ranked);
    }
    *ret_count = count;
    return entries;
}

void gs_board_rank_all(struct gs_dot_map *board, struct gs_memory *memory) {
    if (board->ranking || !board->fields.chunks) {
        return;
    }
    uint32_t count = 0;
    uint32_t capacity = gs_ordered_count(&board->fields);
    struct gs_ranked *entries = sort_members(board, memory, capacity, &count);
    board->ranking = entries ? gs_ranking_new(memory, entries, count) : NULL;
    gs_memory_free(memory, entries, ((size_t)capacity + 1) * sizeof(*entries));
}

uint32_t gs_board_count(const struct gs_dot_map *board) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &board->fields}};
    struct gs_member member;
    uint32_t count = 0;
    if (board->ranking) {
        return gs_ranking_count(board->ranking);
    }
    while (gs_board_next(&cursor, &member)) {
        count++;
    }
    return count;
}

uint32_t gs_board_before(const struct gs_dot_map *board, int64_t score, struct gs_slice name) {
    return gs_board_place(board, &(struct gs_standing){.score = score, .name = name});
}

uint32_t gs_board_place(const struct gs_dot_map *board, const struct gs_standing *standing) {
    struct gs_member_cursor cursor = {.fields = {.ordered = &board->fields}};
    struct gs_member member;
    uint32_t before = 0;
    if (board->ranking) {
        return gs_ranking_before(board->ranking, standing);
    }
    while (gs_board_next(&cursor, &member)) {
        struct gs_ranked other = ranked_of(&member);
        before += gs_ranked_compare(&other, standing) < 0;
    }
    return before;
}

static struct gs_leader leader_of(const struct gs_ranked *entry) {
    return (struct gs_leader){.member = gs_field_name(entry->field), .score = entry->score};
}

struct gs_leader *gs_board_read(const struct gs_dot_map *board, uint32_t from, uint32_t count,
                                struct gs_memory *memory) {
    enum { AT_ONCE = 64 };
    struct gs_leader *leaders = count > 0 ? gs_memory_alloc(memory, count * sizeof(*leaders)) : NULL;
    struct gs_ranked some[AT_ONCE];
    if (!leaders) {
        return NULL;
    }
    if (board->ranking) {
        for (uint32_t at = 0; at < count; at += AT_ONCE) {
            uint32_t got =
                gs_ranking_read(board->ranking, from + at, count - at < AT_ONCE ? count - at : AT_ONCE, some);
            for (uint32_t i = 0; i < got; i++) {
                leaders[at + i] = leader_of(&some[i]);
            }
        }
        return leaders;
    }
    uint32_t all = 0;
    uint32_t capacity = gs_ordered_count(&board->fields);
    struct gs_ranked *entries = sort_members(board, memory, capacity, &all);
    for (uint32_t i = 0; i < count && entries; i++) {
        leaders[i] = leader_of(&entries[from + i]);
    }
    if (!entries) {
        gs_memory_free(memory, leaders, count * sizeof(*leaders));
        leaders = NULL;
    }
    gs_memory_free(memory, entries, ((size_t)capacity + 1) * sizeof(*entries));
    return leaders;
}

const struct gs_field *gs_board_at(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *field = NULL;
    for (uint32_t i = 0; root && i < path->depth; i++) {
        field = gs_dot_map_find(root, path->names[i], i + 1 < path->depth ? GS_TYPE_MAP : GS_TYPE_LEADERBOARD);
        root = field ? field->store.map : NULL;
    }
    return field;
}

/* The board at a path, or NULL. */
static const struct gs_dot_map *find_board(const struct gs_aggregate *aggregate, const struct gs_path *path) {
    const struct gs_dot_map *map = path->depth > 0 ? &aggregate->root : NULL;
    for (uint32_t i = 0; map && i < path->depth; i++) {
        int type = i + 1 < path->depth ? GS_TYPE_MAP : GS_TYPE_LEADERBOARD;
        const struct gs_field *field = gs_dot_map_find_alive(map, path->names[i], type);
        map = field ? field->store.map : NULL;
    }
    return map;
}

int gs_leaderboard_top(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t k,
                       struct gs_leader *ret_leaders, uint32_t *ret_count) {
    return gs_leaderboard_range(aggregate, path, 1, k, ret_leaders, ret_count);
}

int gs_leaderboard_range(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t from, uint32_t k,
                         struct gs_leader *ret_leaders, uint32_t *ret_count) {
    const struct gs_dot_map *board = find_board(aggregate, path);
    struct gs_memory memory = {0};
    if (!board || from == 0) {
        return board ? GS_EINVAL : GS_ENOTFOUND;
    }
    uint32_t count = gs_board_count(board);
    count = from <= count ? count - from + 1 : 0;
    count = count < k ? count : k;
    struct gs_leader *leaders = gs_board_read(board, from - 1, count, &memory);
    if (count > 0 && !leaders) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        ret_leaders[i] = leaders[i];
    }
    gs_memory_free(&memory, leaders, count * sizeof(*leaders));
    *ret_count = count;
    return 0;
}

int gs_leaderboard_rank(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice member,
                        uint32_t *ret_rank, int64_t *ret_score) {
    const struct gs_dot_map *board = find_board(aggregate, path);
    struct gs_member wanted;
    if (!board || !gs_board_find(board, member, &wanted)) {
        return GS_ENOTFOUND;
    }
    const struct gs_standing standing = gs_board_standing(&wanted);
    *ret_rank = gs_board_place(board, &standing) + 1;
    *ret_score = standing.score;
    return 0;
}

gs_hlc gs_leaderboard_reached(const struct gs_aggregate *aggregate, const struct gs_path *path,
                              struct gs_slice member) {
    const struct gs_dot_map *board = find_board(aggregate, path);
    struct gs_member wanted;
    return board && gs_board_find(board, member, &wanted) ? gs_board_standing(&wanted).reached : 0;
}

int gs_leaderboard_count(const struct gs_aggregate *aggregate, const struct gs_path *path, int64_t min, int64_t max,
                         uint32_t *ret_first, uint32_t *ret_count) {
    static const struct gs_slice least; /* no name comes before it */
    const struct gs_dot_map *board = find_board(aggregate, path);
    if (!board) {
        return GS_ENOTFOUND;
    }
    uint32_t before = gs_board_before(board, max, least);
    uint32_t until = min > INT64_MIN ? gs_board_before(board, min - 1, least) : gs_board_count(board);
    *ret_first = before + 1;
    *ret_count = until > before ? until - before : 0;
    return 0;
}
