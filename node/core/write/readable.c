/* Ops that some members cannot read yet: increments that count once, released names, seasons, best scores, and new
 * field types. */
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/write/prepare.h"

#include <globalstate/traits.h>

#include <stdio.h>

static int reject(const struct gs_core *core, const struct gs_write_change *change, uint32_t number, enum gs_form form,
                  struct gs_problem *problem) {
    const char *region = gs_forms_who_lacks(core, form);
    char field[GS_PROBLEM_FIELD_MAX];
    const char *what = form == GS_FORM_SEASONS  ? "leaderboard seasons"
                       : form == GS_FORM_GRANTS ? "grants (increments with \"once\") on bounded counters"
                                                : "grants (increments with \"once\")";
    snprintf(field, sizeof field, "%s/%u/%s", change->prefix != NULL ? change->prefix : "", (unsigned)number,
             form == GS_FORM_SEASONS ? "season" : "once");
    return gs_problem_set(problem, GS_EOLDREGION, field,
                          "region %s has not yet declared support for %s: upgrade, start or retire that region",
                          region != NULL ? region : "this", what);
}

/* Removes from a rollback the effects on `once` names that some member cannot read. Returns 0 or GS_ENOMEM. */
static int admit_names(const struct gs_core *core, struct gs_arena *arena, const struct gs_op **ops, uint32_t *count) {
    if (*count == 0 || gs_forms_may_write(core, GS_FORM_RELEASES)) {
        return 0;
    }
    bool readable = gs_forms_may_write(core, GS_FORM_GRANTS);
    struct gs_op *kept = gs_arena_alloc(arena, *count * sizeof *kept);
    uint32_t left = 0;
    if (kept == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < *count; i++) {
        const struct gs_op *op = &(*ops)[i];
        if (op->kind == GS_OP_GRANT_ONCE && !readable) {
            kept[left++] = (struct gs_op){.kind = GS_OP_INCREMENT, .path = op->path, .value = op->value};
        } else if (!(readable ? gs_op_releases_names(op) : gs_op_is_marker(op))) {
            kept[left++] = *op;
        }
    }
    *ops = kept;
    *count = left;
    return 0;
}

static int reject_score(const struct gs_core *core, const struct gs_write_change *change, uint32_t number,
                        enum gs_form form, const char *member, struct gs_problem *problem) {
    const char *region = gs_forms_who_lacks(core, form);
    char field[GS_PROBLEM_FIELD_MAX];
    snprintf(field, sizeof field, "%s/%u/%s", change->prefix != NULL ? change->prefix : "", (unsigned)number, member);
    return gs_problem_set(problem, GS_EOLDREGION, field,
                          "region %s has not yet declared support for scores with \"%s\": upgrade, start or retire "
                          "that region",
                          region != NULL ? region : "this", member);
}

static int reject_update(const struct gs_core *core, const struct gs_write_change *change, uint32_t number,
                         struct gs_problem *problem) {
    const char *region = gs_forms_who_lacks(core, GS_FORM_ENTRIES);
    char field[GS_PROBLEM_FIELD_MAX];
    snprintf(field, sizeof field, "%s/%u/op", change->prefix != NULL ? change->prefix : "", (unsigned)number);
    return gs_problem_set(problem, GS_EOLDREGION, field,
                          "region %s has not yet declared support for \"update\": upgrade, start or retire that region",
                          region != NULL ? region : "this");
}

static int admit_ops(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                     const struct gs_op **ops, uint32_t count, struct gs_problem *problem) {
    struct gs_op *plain = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if ((*ops)[i].kind == GS_OP_RESET && !gs_forms_may_write(core, GS_FORM_SEASONS)) {
            return reject(core, change, i, GS_FORM_SEASONS, problem);
        }
        if ((*ops)[i].kind == GS_OP_UPDATE && change->kind == GS_WRITE_OPS &&
            !gs_forms_may_write(core, GS_FORM_ENTRIES)) {
            return reject_update(core, change, i, problem);
        }
        if ((*ops)[i].has_season && !gs_forms_may_write(core, GS_FORM_LADDERS)) {
            return reject_score(core, change, i, GS_FORM_LADDERS, "season", problem);
        }
        bool is_max = (*ops)[i].kind == GS_OP_SCORE_MAX;
        if ((is_max || (*ops)[i].kind == GS_OP_SCORE_MIN) && !gs_forms_may_write(core, GS_FORM_LOGS)) {
            return reject_score(core, change, i, GS_FORM_LOGS, is_max ? "max" : "min", problem);
        }
        if ((*ops)[i].kind != GS_OP_INCREMENT_ONCE || gs_forms_may_write(core, GS_FORM_ONCE)) {
            continue;
        }
        if ((*ops)[i].once == NULL) {
            return reject(core, change, i, GS_FORM_ONCE, problem);
        }
        plain = plain != NULL ? plain : gs_arena_copy(arena, *ops, count * sizeof *plain);
        if (plain == NULL) {
            return GS_ENOMEM;
        }
        plain[i].kind = GS_OP_INCREMENT;
        plain[i].once = NULL;
    }
    *ops = plain != NULL ? plain : *ops;
    return 0;
}

int gs_readable_admit(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                      const struct gs_op **ops, uint32_t *count, struct gs_problem *problem) {
    int error = change->kind == GS_WRITE_BACK ? admit_names(core, arena, ops, count) : 0;
    return error != 0 ? error : admit_ops(core, change, arena, ops, *count, problem);
}

bool gs_readable_records_attempts(const struct gs_core *core, const struct gs_write *write,
                                  const struct gs_write_change *change) {
    bool any = false;
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && !write->internal && i < change->op_count && !any; i++) {
        any = gs_op_may_be_attempt((int)change->ops[i].kind);
    }
    return any && gs_volatile_ttl_ms(core, change->aggregate_type) == 0 && gs_forms_may_write(core, GS_FORM_LADDERS);
}

int gs_readable_check(const struct gs_core *core, const struct gs_write_change *change, const struct gs_op *ops,
                      uint32_t count, const struct gs_delta *delta, struct gs_problem *problem) {
    const struct gs_change *granted = NULL;
    uint32_t number = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *next = &delta->changes[i];
        int error =
            gs_forms_admit_type(core, gs_change_type(next), change->prefix != NULL ? change->prefix : "", problem);
        if (error != 0) {
            return error;
        }
        granted = granted == NULL && next->kind == GS_OP_GRANT_ONCE ? next : granted;
    }
    if (granted == NULL || gs_forms_may_write(core, GS_FORM_GRANTS)) {
        return 0;
    }
    while (number + 1 < count && gs_slice_compare(ops[number].member, granted->member) != 0) {
        number++;
    }
    return reject(core, change, number, GS_FORM_GRANTS, problem);
}
