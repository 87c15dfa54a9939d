/* Turns a register into the counter that the schema declares in its place. */
#include "crdt/aggregate/preparing.h"
#include "crdt/encoding/number.h"
#include "crdt/types/counter.h"
#include "crdt/types/release.h"

#include <globalstate/amounts.h>

bool gs_change_is_conversion(const struct gs_change *change) {
    return change->kind == GS_OP_INCREMENT_ONCE && change->once && change->once->count == 1 &&
           gs_origin_equal(&change->once->lines->id, &gs_once_converted) && gs_once_effect(change->once) != 0 &&
           gs_step_is_used(gs_line_at(change->once->lines, change->once->lines->count - 1));
}

bool gs_preparing_converts(const struct gs_dot_map *root, const struct gs_stamp *stamp, const struct gs_op *op,
                           int64_t *ret_number) {
    if ((op->kind != GS_OP_INCREMENT && op->kind != GS_OP_INCREMENT_ONCE) || op->once || op->path.depth == 0 || !root ||
        !stamp->schema || stamp->base) {
        return false;
    }
    const struct gs_field *shown = gs_dot_map_shown_at(root, &op->path);
    if (!shown || shown->type != GS_TYPE_REGISTER) {
        return false;
    }
    const struct gs_schema_field *declared = gs_schema_find(stamp->schema, &op->path);
    return declared && declared->type == GS_TYPE_COUNTER &&
           gs_whole_read(gs_entry_value(gs_store_fun_latest(&shown->store.fun)), ret_number);
}

int gs_preparing_convert(struct gs_preparing *preparing, const struct gs_op *op) {
    struct gs_op_list list = {.arena = preparing->arena};
    int64_t number = 0;
    if (!gs_preparing_converts(preparing->view, preparing->stamp, op, &number)) {
        return 0;
    }
    int error = gs_op_list_push(&list, GS_OP_UNSET, &op->path, (struct gs_slice){0});
    error = error != 0 ? error : gs_op_list_push_integer(&list, GS_OP_INCREMENT, &op->path, number);
    return error != 0 ? error : gs_preparing_resolve_list(preparing, &list);
}

int gs_preparing_carry(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *dead) {
    int64_t number = 0;
    int64_t by = 0;
    if (op->kind != GS_OP_INCREMENT || !gs_preparing_converts(preparing->root, preparing->stamp, op, &number) ||
        number == 0 || !gs_integer_read(op->value, &by) || __builtin_sub_overflow(by, number, &by)) {
        return 1;
    }
    const struct gs_line *line = dead ? gs_once_find(dead->store.counter.once, true, &gs_once_converted) : NULL;
    const struct gs_once_name name = {gs_once_converted, line ? gs_line_last_place(line) + 1 : 1};
    struct gs_change change = {.kind = GS_OP_INCREMENT_ONCE, .path = op->path};
    struct gs_op_list rest = {.arena = preparing->arena};
    int error = gs_once_make(&name, 1, number, preparing->arena, &change.once);
    error = error != 0 ? error : gs_preparing_emit(preparing, &change);
    error = error != 0 ? error : gs_op_list_push_integer(&rest, GS_OP_INCREMENT, &op->path, by);
    return error != 0 || by == 0 ? error : gs_preparing_resolve_list(preparing, &rest);
}
