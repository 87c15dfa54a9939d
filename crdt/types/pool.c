#include "crdt/types/pool.h"
#include "crdt/types/type.h"

#include <stdio.h>

gs_wide gs_pool_granted(const struct gs_pool *pool) {
    bool on = false;
    return pool ? gs_once_added(&pool->granted, &on) : 0;
}

gs_wide gs_pool_left(const struct gs_pool *pool) {
    gs_wide left = gs_pool_granted(pool);
    for (uint32_t i = 0; pool && i < pool->drawn.count; i++) {
        left -= pool->drawn.list[i].total;
    }
    return left;
}

int64_t gs_pool_drawn(const struct gs_pool *pool, const gs_origin *origin) {
    return pool ? gs_rights_cells_find(&pool->drawn, origin, origin) : 0;
}

bool gs_pool_has(const struct gs_pool *pool, const struct gs_once_name *name) {
    const struct gs_line *line = pool ? gs_once_find(&pool->granted, true, &name->series) : NULL;
    return gs_step_is_used(gs_line_step(line, (gs_point){.seq = name->place}));
}

enum { NAME_SIZE = 32 };

/* Returns the name of the initial grant for the field's creation with this number. */
static struct gs_slice name_initial_grant(uint64_t number, char ret_name[NAME_SIZE]) {
    int length = number == 1 ? snprintf(ret_name, NAME_SIZE, "initial")
                             : snprintf(ret_name, NAME_SIZE, "initial/%llu", (unsigned long long)number);
    return gs_slice_make(ret_name, (size_t)length);
}

/* Returns the last used creation number with as many digits as `first`, the smallest such number, or first - 1 if there
 * is none. Numbers are assigned consecutively. */
static uint64_t find_last(const struct gs_pool *pool, uint64_t first) {
    char name[NAME_SIZE];
    const struct gs_once_name read = gs_once_name_read(name_initial_grant(first, name));
    const struct gs_line *line = gs_once_find(&pool->granted, true, &read.series);
    uint64_t last = line ? gs_line_last_place(line) - 1 : 0;
    return last >= first ? last : first - 1;
}

struct gs_slice gs_pool_name_first(const struct gs_pool *pool, struct gs_arena *arena) {
    char text[NAME_SIZE];
    uint64_t number = 1;
    const struct gs_once_name plain = gs_once_name_read(name_initial_grant(number, text));
    bool used = gs_pool_has(pool, &plain);
    for (uint64_t first = 2, end = 10; used && end <= GS_PLACE_MAX; first = end, end *= 10) {
        number = find_last(pool, first) + 1;
        used = number >= end;
    }
    struct gs_slice name = name_initial_grant(number, text);
    name.bytes = used ? NULL : gs_arena_copy(arena, name.bytes, name.length);
    return name.bytes ? name : (struct gs_slice){0};
}

bool gs_pool_takes(const struct gs_once *once) {
    bool fits = once != NULL;
    for (uint32_t i = 0; fits && i < once->count; i++) {
        const struct gs_line *line = &once->lines[i];
        fits = line->series;
        for (uint32_t j = 0; fits && j < line->count; j++) {
            const struct gs_step step = gs_line_at(line, j);
            fits = step.turn == 0 || (step.turn == 1 && step.amount > 0);
        }
    }
    return fits;
}

void gs_pool_close(struct gs_pool **pool, struct gs_memory *memory) {
    if (*pool) {
        gs_once_close(&(*pool)->granted, memory);
        gs_rights_cells_close(&(*pool)->drawn, memory);
        gs_memory_free(memory, *pool, sizeof(**pool));
        *pool = NULL;
    }
}

static struct gs_pool *obtain(struct gs_pool **pool, struct gs_memory *memory) {
    *pool = *pool ? *pool : gs_memory_zalloc(memory, sizeof(**pool));
    return *pool;
}

/* Frees an empty pool, including one left by a failed update. */
static int settle(struct gs_pool **pool, struct gs_memory *memory, int error) {
    if (*pool && (*pool)->granted.count == 0 && (*pool)->drawn.count == 0) {
        gs_pool_close(pool, memory);
    }
    return error;
}

int gs_pool_grant(struct gs_pool **pool, struct gs_memory *memory, const struct gs_once *once) {
    return settle(pool, memory, obtain(pool, memory) ? gs_once_join(&(*pool)->granted, memory, once) : GS_ENOMEM);
}

int gs_pool_draw(struct gs_pool **pool, struct gs_memory *memory, const struct gs_rights_cell *cell) {
    return settle(pool, memory,
                  obtain(pool, memory) ? gs_rights_cells_raise(&(*pool)->drawn, memory, cell) : GS_ENOMEM);
}

int gs_pool_join(struct gs_pool **pool, struct gs_memory *memory, const struct gs_pool *other) {
    if (!other) {
        return 0;
    }
    int error = obtain(pool, memory) ? gs_once_join(&(*pool)->granted, memory, &other->granted) : GS_ENOMEM;
    error = error != 0 ? error : gs_rights_cells_join(&(*pool)->drawn, &other->drawn, memory);
    return settle(pool, memory, error);
}

void gs_pool_encode(const struct gs_pool *pool, const struct gs_encoding *encoding) {
    gs_write_array(encoding->out, 2 * pool->granted.count);
    for (uint32_t i = 0; i < pool->granted.count; i++) {
        const struct gs_line *line = &pool->granted.lines[i];
        gs_write_bin(encoding->out, line->id.bytes, sizeof(line->id.bytes));
        gs_line_write_steps(line, encoding->out);
    }
    gs_rights_cells_encode(&pool->drawn, true, encoding);
}

static void decode_series(struct gs_pool **pool, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    struct gs_line line = {.series = true};
    gs_read_bin_exact(reader, line.id.bytes, sizeof(line.id.bytes));
    gs_line_read(reader, decoding->memory, &line);
    const struct gs_once once = {.lines = &line, .count = 1};
    const struct gs_once *before = *pool ? &(*pool)->granted : NULL;
    bool ordered =
        !before || before->count == 0 || gs_origin_compare(&before->lines[before->count - 1].id, &line.id) < 0;
    if (reader->error == 0 && (!ordered || !gs_pool_takes(&once))) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    if (reader->error == 0 && gs_pool_grant(pool, decoding->memory, &once) != 0) {
        gs_reader_fail(reader, GS_ENOMEM);
    }
    gs_line_close(&line, decoding->memory);
}

void gs_pool_decode(struct gs_pool **pool, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    if (count % 2 != 0) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    for (uint32_t i = 0; i < count / 2 && reader->error == 0; i++) {
        decode_series(pool, decoding);
    }
    struct gs_pool *there = reader->error == 0 ? obtain(pool, decoding->memory) : NULL;
    if (!there) {
        gs_reader_fail(reader, GS_ENOMEM); /* unless it has failed before */
        return;
    }
    gs_rights_cells_decode(&there->drawn, true, decoding);
    if (there->granted.count == 0 && there->drawn.count == 0) {
        gs_reader_fail(reader, GS_EFORMAT); /* An empty pool is never encoded. */
    }
}
