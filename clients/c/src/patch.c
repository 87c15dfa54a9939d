#include <globalstate/client_patch.h>

#include "json.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { INTEGER = 1, NUMBER, TEXT, JSON };
enum { DEPTH_MAX = 64 };

struct gs_patch {
    struct gs_text ops; /* the last operation lacks its closing brace */
    struct gs_text members, json;
    bool invalid;
};

struct gs_operand gs_of_integer(int64_t value) {
    return (struct gs_operand){.kind = INTEGER, .integer = value};
}

struct gs_operand gs_of_number(double value) {
    return (struct gs_operand){.kind = NUMBER, .number = value};
}

struct gs_operand gs_of_bool(bool value) {
    return gs_of_json(value ? "true" : "false");
}

struct gs_operand gs_of_text(const char *value) {
    return value != NULL ? (struct gs_operand){.kind = TEXT, .text = value} : gs_of_json("null");
}

struct gs_operand gs_of_json(const char *json) {
    return (struct gs_operand){.kind = JSON, .text = json};
}

struct gs_patch *gs_patch_new(void) {
    return calloc(1, sizeof(struct gs_patch));
}

void gs_patch_free(struct gs_patch *patch) {
    if (patch != NULL) {
        free(patch->ops.bytes);
        free(patch->members.bytes);
        free(patch->json.bytes);
        free(patch);
    }
}

const char *gs_patch_json(struct gs_patch *patch) {
    if (patch == NULL || patch->invalid || patch->ops.failed || patch->members.failed) {
        return NULL;
    }
    gs_text_clear(&patch->json);
    gs_text_add(&patch->json, "{\"ops\":[");
    gs_text_add(&patch->json, gs_text_or_empty(&patch->ops));
    gs_text_add(&patch->json, patch->ops.length > 0 ? "}]" : "]");
    gs_text_add(&patch->json, gs_text_or_empty(&patch->members));
    gs_text_add(&patch->json, "}");
    return patch->json.failed ? NULL : patch->json.bytes;
}

/* The locale decides which decimal separator snprintf writes, but JSON requires a period. */
static void add_number(struct gs_text *out, double number) {
    char digits[40];
    snprintf(digits, sizeof digits, "%.17g", number);
    size_t whole = strspn(digits, "+-0123456789e");
    gs_text_append(out, digits, whole);
    if (digits[whole] != '\0') {
        gs_text_add(out, ".");
        gs_text_add(out, digits + whole + strcspn(digits + whole, "0123456789"));
    }
}

/* Returns false for an invalid argument. */
static bool add_member(struct gs_text *out, const char *name, struct gs_operand value) {
    if (name == NULL) {
        return false;
    }
    gs_text_add_quoted(out, ",", name);
    gs_text_add(out, ":");
    if (value.kind == INTEGER) {
        gs_text_add_integer(out, value.integer);
    } else if (value.kind == NUMBER && isfinite(value.number)) {
        add_number(out, value.number);
    } else if (value.kind == TEXT) {
        gs_text_add_quoted(out, "", value.text);
    } else if (value.kind == JSON && value.text != NULL && gs_json_is_valid(value.text, DEPTH_MAX)) {
        gs_text_add(out, value.text);
    } else {
        return false;
    }
    return true;
}

void gs_patch_member(struct gs_patch *patch, const char *name, struct gs_operand value) {
    if (patch != NULL && !add_member(&patch->members, name, value)) {
        patch->invalid = true;
    }
}

void gs_patch_option(struct gs_patch *patch, const char *name, struct gs_operand value) {
    if (patch != NULL && (patch->ops.length == 0 || !add_member(&patch->ops, name, value))) {
        patch->invalid = true;
    }
}

static void begin(struct gs_patch *patch, const char *op) {
    if (patch != NULL) {
        gs_text_add_quoted(&patch->ops, patch->ops.length > 0 ? "},{\"op\":" : "{\"op\":", op);
    }
}

static void begin_at(struct gs_patch *patch, const char *op, const char *path) {
    begin(patch, op);
    gs_patch_option(patch, path != NULL ? "path" : NULL, gs_of_text(path));
}

static void add_op(struct gs_patch *patch, const char *op, const char *path, const char *name,
                   struct gs_operand value) {
    begin_at(patch, op, path);
    gs_patch_option(patch, name, value);
}

void gs_patch_set(struct gs_patch *patch, const char *path, struct gs_operand value) {
    add_op(patch, "set", path, "value", value);
}

void gs_patch_unset(struct gs_patch *patch, const char *path) {
    begin_at(patch, "unset", path);
}

void gs_patch_increment(struct gs_patch *patch, const char *path, int64_t by) {
    add_op(patch, "increment", path, "by", gs_of_integer(by));
}

void gs_patch_increment_once(struct gs_patch *patch, const char *path, int64_t by, const char *name) {
    gs_patch_increment(patch, path, by);
    gs_patch_option(patch, name != NULL ? "once" : NULL, gs_of_text(name));
}

void gs_patch_add(struct gs_patch *patch, const char *path, struct gs_operand element) {
    add_op(patch, "add", path, "value", element);
}

void gs_patch_remove(struct gs_patch *patch, const char *path, struct gs_operand element) {
    add_op(patch, "remove", path, "value", element);
}

void gs_patch_observe(struct gs_patch *patch, const char *path, struct gs_operand element) {
    add_op(patch, "observe", path, "value", element);
}

void gs_patch_max(struct gs_patch *patch, const char *path, struct gs_operand number) {
    add_op(patch, "max", path, "by", number);
}

void gs_patch_min(struct gs_patch *patch, const char *path, struct gs_operand number) {
    add_op(patch, "min", path, "by", number);
}

void gs_patch_enable(struct gs_patch *patch, const char *path) {
    begin_at(patch, "enable", path);
}

void gs_patch_disable(struct gs_patch *patch, const char *path) {
    begin_at(patch, "disable", path);
}

void gs_patch_score(struct gs_patch *patch, const char *path, const char *member, enum gs_score_kind kind,
                    int64_t score) {
    static const char *const names[] = {"to", "by", "max", "min"};
    add_op(patch, "score", path, "member", gs_of_text(member));
    gs_patch_option(patch, (unsigned)kind <= GS_SCORE_MIN ? names[kind] : NULL, gs_of_integer(score));
}

void gs_patch_strike(struct gs_patch *patch, const char *path, const char *member, uint32_t season) {
    add_op(patch, "strike", path, "member", gs_of_text(member));
    gs_patch_option(patch, "season", gs_of_integer(season));
}

void gs_patch_reset(struct gs_patch *patch, const char *path, uint32_t season) {
    add_op(patch, "reset", path, "season", gs_of_integer(season));
}

void gs_patch_append(struct gs_patch *patch, const char *path, struct gs_operand value, uint32_t keep) {
    add_op(patch, "append", path, "value", value);
    if (keep != 0) {
        gs_patch_option(patch, "keep", gs_of_integer(keep));
    }
}

void gs_patch_insert(struct gs_patch *patch, const char *path, int64_t index, struct gs_operand value) {
    add_op(patch, "insert", path, "index", gs_of_integer(index));
    gs_patch_option(patch, "value", value);
}

void gs_patch_delete(struct gs_patch *patch, const char *path, int64_t index, uint32_t count) {
    add_op(patch, "delete", path, "index", gs_of_integer(index));
    gs_patch_option(patch, "count", gs_of_integer(count));
}

void gs_patch_update_entry(struct gs_patch *patch, const char *path, const char *id, struct gs_operand value) {
    add_op(patch, "update", path, "id", gs_of_text(id));
    gs_patch_option(patch, "value", value);
}

void gs_patch_delete_entry(struct gs_patch *patch, const char *path, const char *id) {
    add_op(patch, "delete", path, "id", gs_of_text(id));
}

void gs_patch_create(struct gs_patch *patch, const char *path, const char *field_type) {
    add_op(patch, "create", path, "type", gs_of_text(field_type));
}

void gs_patch_transfer(struct gs_patch *patch, const char *path, const char *region, int64_t rights) {
    add_op(patch, "transfer", path, "to", gs_of_text(region));
    gs_patch_option(patch, "by", gs_of_integer(rights));
}

void gs_patch_require(struct gs_patch *patch, const char *path, enum gs_requirement requirement,
                      struct gs_operand value, const char *reason) {
    static const char *const names[] = {"min", "max", "equals", "exists", "contains"};
    add_op(patch, "require", path, (unsigned)requirement <= GS_CONTAINS ? names[requirement] : NULL, value);
    if (reason != NULL) {
        gs_patch_option(patch, "reason", gs_of_text(reason));
    }
}

void gs_patch_expire(struct gs_patch *patch, int64_t in_seconds) {
    begin(patch, "expire");
    gs_patch_option(patch, "inSeconds", gs_of_integer(in_seconds));
}
