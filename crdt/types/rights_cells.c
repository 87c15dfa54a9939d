#include "crdt/types/rights_cells.h"
#include "crdt/types/type.h"

#include <string.h>

static int compare_cell(const struct gs_rights_cell *cell, const gs_origin *from, const gs_origin *to) {
    int order = gs_origin_compare(&cell->from, from);
    return order != 0 ? order : gs_origin_compare(&cell->to, to);
}

/* Index of the first cell that is not less. */
static uint32_t find_index(const struct gs_rights_cells *cells, const gs_origin *from, const gs_origin *to) {
    uint32_t low = 0;
    uint32_t high = cells->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (compare_cell(&cells->list[middle], from, to) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int64_t gs_rights_cells_find(const struct gs_rights_cells *cells, const gs_origin *from, const gs_origin *to) {
    uint32_t index = find_index(cells, from, to);
    bool found = index < cells->count && compare_cell(&cells->list[index], from, to) == 0;
    return found ? cells->list[index].total : 0;
}

int gs_rights_cells_raise(struct gs_rights_cells *cells, struct gs_memory *memory, const struct gs_rights_cell *cell) {
    if (cell->total <= 0) {
        return 0;
    }
    uint32_t index = find_index(cells, &cell->from, &cell->to);
    if (index < cells->count && compare_cell(&cells->list[index], &cell->from, &cell->to) == 0) {
        int64_t *total = &cells->list[index].total;
        *total = cell->total > *total ? cell->total : *total;
        return 0;
    }
    if (gs_array_grow(memory, &cells->list, cells->count, &cells->capacity, 1, sizeof(*cell)) != 0) {
        return GS_ENOMEM;
    }
    memmove(&cells->list[index + 1], &cells->list[index], (cells->count - index) * sizeof(*cell));
    cells->list[index] = *cell;
    cells->count++;
    return 0;
}

int gs_rights_cells_join(struct gs_rights_cells *cells, const struct gs_rights_cells *other, struct gs_memory *memory) {
    int error = 0;
    for (uint32_t i = 0; i < other->count && error == 0; i++) {
        error = gs_rights_cells_raise(cells, memory, &other->list[i]);
    }
    return error;
}

void gs_rights_cells_close(struct gs_rights_cells *cells, struct gs_memory *memory) {
    gs_memory_free(memory, cells->list, cells->capacity * sizeof(*cells->list));
    *cells = (struct gs_rights_cells){0};
}

void gs_rights_cells_encode(const struct gs_rights_cells *cells, bool own, const struct gs_encoding *encoding) {
    gs_write_array(encoding->out, (own ? 2 : 3) * cells->count);
    for (uint32_t i = 0; i < cells->count; i++) {
        gs_origin_encode(&cells->list[i].from, encoding);
        if (!own) {
            gs_origin_encode(&cells->list[i].to, encoding);
        }
        gs_write_int(encoding->out, cells->list[i].total);
    }
}

void gs_rights_cells_decode(struct gs_rights_cells *cells, bool own, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    const uint32_t members = own ? 2 : 3;
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    if (count % members != 0) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    struct gs_rights_cell cell;
    for (uint32_t i = 0; i < count / members && gs_origin_decode(decoding, &cell.from); i++) {
        cell.to = cell.from;
        if (!own && !gs_origin_decode(decoding, &cell.to)) {
            return;
        }
        cell.total = gs_read_int(reader);
        bool is_ordered = cells->count == 0 || compare_cell(&cells->list[cells->count - 1], &cell.from, &cell.to) < 0;
        if (!is_ordered || cell.total <= 0) {
            gs_reader_fail(reader, GS_EFORMAT);
        } else if (gs_rights_cells_raise(cells, decoding->memory, &cell) != 0) {
            gs_reader_fail(reader, GS_ENOMEM);
        }
    }
}

int gs_rights_cells_visit(const struct gs_rights_cells *cells, int (*visit)(void *context, const gs_origin *origin),
                          void *context) {
    int error = 0;
    for (uint32_t i = 0; i < cells->count && error == 0; i++) {
        error = visit(context, &cells->list[i].from);
        error = error != 0 ? error : visit(context, &cells->list[i].to);
    }
    return error;
}
