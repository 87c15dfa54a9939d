#include "node/core/actions/data.h"

#include "node/base/items.h"
#include "node/core/actions/backend.h"

#include <globalstate/map_keys.h>
#include <globalstate/whole.h>

#include <inttypes.h>
#include <stdio.h>

enum { WHOLE_BYTES_MAX = 1024 * 1024 /* of a list that is read at once */ };

/* A table, or a list of its rows. In the source's paths, the first name stands for the view, and the second is an id.
 */
struct view {
    struct gs_script_source source;
    struct gs_action_run *run;
    struct gs_data_table *table;
    uint64_t generation; /* a scout's run may pause while a revision arrives */
    struct gs_data_rows rows;
};

static bool is_current(const struct view *view) {
    return view->generation == gs_backend_generation(view->run->core);
}

/* Moves the buffer to the run's arena, and turns a table's error into that of a source. */
static int yield(const struct view *view, int error, struct gs_buffer *buffer, struct gs_slice *ret_value) {
    const void *copy = error == 0 ? gs_arena_copy(view->run->arena, buffer->bytes, buffer->length) : NULL;
    *ret_value = gs_slice_make(copy, copy != NULL ? buffer->length : 0);
    gs_buffer_close(buffer);
    return error == GS_EFORMAT ? GS_ECHECK : error;
}

static int read_element(void *context, uint32_t index, struct gs_slice *ret_value) {
    const struct view *view = context;
    struct gs_buffer row = {0};
    return yield(view, is_current(view) ? gs_data_table_row(view->table, &view->rows, index, &row) : GS_EFORMAT, &row,
                 ret_value);
}

static int find(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    const struct view *view = context;
    struct gs_buffer value = {0};
    struct gs_data_rows rows = view->rows;
    int error = is_current(view) ? 0 : GS_EFORMAT;
    if (path->depth == 1) {
        gs_write_array(&value, rows.count);
    } else if (path->names[1].length > GS_ID_BYTES_MAX) {
        rows.count = 0;
    } else if (error == 0) {
        error = gs_data_table_find(view->table, path->names[1], &rows);
    }
    for (uint32_t i = 0; error == 0 && i < rows.count; i++) {
        error = value.length > WHOLE_BYTES_MAX ? GS_ETOOBIG : gs_data_table_row(view->table, &rows, i, &value);
    }
    ret_found->kind = value.length > 0 ? GS_SCRIPT_VALUE : GS_SCRIPT_ABSENT;
    return yield(view, error, &value, &ret_found->value);
}

static int list_ids(void *context, const struct gs_path *path, struct gs_slice *ret_names) {
    const struct view *view = context;
    struct gs_buffer ids = {0};
    (void)path;
    return yield(view, is_current(view) ? gs_data_table_ids(view->table, &ids) : GS_EFORMAT, &ids, ret_names);
}

static int count(void *context, const struct gs_path *path, uint32_t *ret_count) {
    const struct view *view = context;
    *ret_count = path->depth == 1 ? view->rows.count : 0;
    return 0;
}

/* As for a key, 7 finds "7" if no row has 7, and vice versa. */
static int select_rows(struct view *view, const struct gs_script_selection *selection) {
    int error = gs_data_table_select(view->table, selection->column, selection->value, &view->rows);
    if (error != 0 || view->rows.count > 0) {
        return error;
    }
    struct gs_buffer other = {0};
    int64_t integer = 0;
    if (gs_whole_read(selection->value, &integer)) {
        char digits[sizeof "-9223372036854775808"];
        gs_write_str(&other, digits, (size_t)snprintf(digits, sizeof digits, "%" PRId64, integer));
    } else if (gs_key_read_integer(gs_item_text(selection->value), &integer)) {
        gs_write_int(&other, integer);
    }
    if (other.length > 0) {
        error = gs_data_table_select(view->table, selection->column, gs_contents_of(&other), &view->rows);
    }
    gs_buffer_close(&other);
    return error;
}

int gs_action_data(void *context, const struct gs_script_selection *selection,
                   const struct gs_script_source **ret_source, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    const struct gs_slice name = selection->table;
    struct view *view = gs_arena_alloc(run->arena, sizeof *view);
    *view = (struct view){.source = {.context = view, .find = find, .names = list_ids, .peek = find, .count = count},
                          .run = run,
                          .generation = gs_backend_generation(run->core)};
    int error = gs_backend_table(run->core, name, &view->table);
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(problem, GS_ECHECK, NULL, "ctx.data: there is no table \"%.*s\" in data/",
                              (int)name.length, (const char *)name.bytes);
    }
    if (error == 0 && selection->value.length > 0) {
        view->source.element = read_element;
        error = select_rows(view, selection);
    } else if (error == 0) {
        view->source.element = selection->column.length > 0 ? read_element : NULL; /* ctx.data(NAME, "*") */
        view->rows.count = view->table->row_count;
    }
    if (error == GS_ETOOBIG) {
        return gs_problem_set(problem, GS_ECHECK, NULL,
                              "ctx.data: only the first %d nested columns of a table are indexed", GS_DATA_NESTED_MAX);
    }
    *ret_source = &view->source;
    return error != GS_EFORMAT
               ? error
               : gs_problem_set(problem, GS_ECHECK, NULL, "ctx.data: this version cannot read the table \"%.*s\"",
                                (int)name.length, (const char *)name.bytes);
}
