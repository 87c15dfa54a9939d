/* The entries of a leaderboard in both orders. Members with equal scores have the same order in both, so
 * the ascending order reverses the groups of equal scores, and not the members within a group. */
#include "crdt/types/board.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

/* The number of members with a greater score, and with at least this score. */
static uint32_t count_above(const struct gs_dot_map *board, int64_t score) {
    return gs_board_before(board, score, (struct gs_slice){0});
}

static uint32_t count_from(const struct gs_dot_map *board, int64_t score) {
    return score > INT64_MIN ? count_above(board, score - 1) : gs_board_count(board);
}

/* The ascending place that corresponds to a descending one within, or at the end of, the group of this score. */
static uint32_t to_ascending(const struct gs_dot_map *board, int64_t score, uint32_t place) {
    return gs_board_count(board) - count_from(board, score) + (place - count_above(board, score));
}

/* Replaces the `count` members that have one score by those at the ascending places from `from` on. */
static bool read_group(const struct gs_dot_map *board, uint32_t from, uint32_t count, struct gs_leader *leaders,
                       struct gs_memory *memory) {
    uint32_t above = count_above(board, leaders[0].score);
    struct gs_leader *group =
        gs_board_read(board, above + (from - to_ascending(board, leaders[0].score, above)), count, memory);
    if (group) {
        memcpy(leaders, group, count * sizeof(*group));
        gs_memory_free(memory, group, count * sizeof(*group));
    }
    return group != NULL;
}

static void reverse(struct gs_leader *leaders, uint32_t count) {
    for (uint32_t i = 0; i < count / 2; i++) {
        const struct gs_leader other = leaders[count - 1 - i];
        leaders[count - 1 - i] = leaders[i];
        leaders[i] = other;
    }
}

/* As gs_board_read. The mirrored range has the right scores. Its first and last group may be partial, and then have
 * other members. */
static struct gs_leader *read_ascending(const struct gs_dot_map *board, uint32_t from, uint32_t count,
                                        struct gs_memory *memory) {
    struct gs_leader *leaders = gs_board_read(board, gs_board_count(board) - from - count, count, memory);
    if (!leaders) {
        return NULL;
    }
    reverse(leaders, count);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && leaders[end].score == leaders[first].score) {
            end++;
        }
        if (first > 0 && end < count) {
            reverse(leaders + first, end - first);
        } else if (!read_group(board, from + first, end - first, leaders + first, memory)) {
            gs_memory_free(memory, leaders, count * sizeof(*leaders));
            return NULL;
        }
    }
    return leaders;
}

/* Frees `leaders`, which are NULL after a failed allocation. */
static void write_leaders(struct gs_leader *leaders, uint32_t from, uint32_t count, struct gs_buffer *out) {
    out->failed = out->failed || leaders || count == 0 ? out->failed : GS_ENOMEM;
    for (uint32_t i = 0; leaders && i < count; i++) {
        gs_json_object(out, NULL);
        gs_json_uint(out, "rank", (uint64_t)from + i + 1);
        gs_json_slice(out, "member", leaders[i].member);
        gs_json_int(out, "score", leaders[i].score);
        gs_json_end_object(out);
    }
    gs_memory_free(out->memory, leaders, count * sizeof(*leaders));
}

static bool find_member(const struct gs_dot_map *board, struct gs_slice name, struct gs_standing *ret_standing) {
    struct gs_member member;
    bool found = gs_board_find(board, name, &member);
    if (found) {
        *ret_standing = gs_board_standing(&member);
    }
    return found;
}

/* The key is the score, the name and any time of the member before the gap. Frees `last`, as above. */
static void write_key(const struct gs_dot_map *board, struct gs_leader *last, struct gs_buffer *out) {
    struct gs_standing standing;
    if (!last) {
        out->failed = out->failed ? out->failed : GS_ENOMEM;
        return;
    }
    gs_write_int(out, last->score);
    gs_write_str(out, last->member.bytes, last->member.length);
    if (find_member(board, last->member, &standing) && standing.reached > 0) {
        gs_write_uint(out, standing.reached);
    }
    gs_memory_free(out->memory, last, sizeof(*last));
}

static bool find_place(const union gs_store *store, struct gs_slice value, bool ascending, uint32_t *ret_place) {
    struct gs_slice name;
    struct gs_standing standing;
    if (!gs_text_read(value, &name) || !find_member(store->map, name, &standing)) {
        return false;
    }
    uint32_t place = gs_board_place(store->map, &standing);
    *ret_place = ascending ? to_ascending(store->map, standing.score, place) : place;
    return true;
}

static bool seek_place(const union gs_store *store, struct gs_slice key, bool ascending, uint32_t *ret_place) {
    struct gs_reader reader;
    struct gs_standing then;
    struct gs_standing now;
    gs_reader_init(&reader, key.bytes, key.length);
    then.score = gs_read_int(&reader);
    then.name = gs_read_str(&reader, GS_NAME_BYTES_MAX);
    then.reached = reader.at != reader.end ? gs_read_uint(&reader) : 0;
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    bool stays = find_member(store->map, then.name, &now) && now.score == then.score && now.reached == then.reached;
    uint32_t place = gs_board_place(store->map, &then) + stays;
    *ret_place = ascending ? to_ascending(store->map, then.score, place) : place;
    return true;
}

static uint32_t count_entries(const union gs_store *store) {
    return gs_board_count(store->map);
}

static bool find_descending(const union gs_store *store, struct gs_slice value, uint32_t *ret_place) {
    return find_place(store, value, false, ret_place);
}

static void write_descending(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    write_leaders(gs_board_read(store->map, from, count, out->memory), from, count, out);
}

static void mark_descending(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    write_key(store->map, gs_board_read(store->map, place - 1, 1, out->memory), out);
}

static bool seek_descending(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return seek_place(store, key, false, ret_place);
}

static bool find_ascending(const union gs_store *store, struct gs_slice value, uint32_t *ret_place) {
    return find_place(store, value, true, ret_place);
}

static void write_ascending(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    write_leaders(read_ascending(store->map, from, count, out->memory), from, count, out);
}

static void mark_ascending(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    write_key(store->map, read_ascending(store->map, place - 1, 1, out->memory), out);
}

static bool seek_ascending(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return seek_place(store, key, true, ret_place);
}

const struct gs_type_entries gs_board_descending = {.count = count_entries,
                                                    .find = find_descending,
                                                    .write = write_descending,
                                                    .mark = mark_descending,
                                                    .seek = seek_descending};

const struct gs_type_entries gs_board_ascending = {.count = count_entries,
                                                   .find = find_ascending,
                                                   .write = write_ascending,
                                                   .mark = mark_ascending,
                                                   .seek = seek_ascending};
