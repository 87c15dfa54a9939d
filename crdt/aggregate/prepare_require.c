/* The op `require` is a precondition. It is evaluated against the state after the preceding ops, and changes nothing.
 * An absent field contains nothing; for `min` and `max` it counts as 0, or as the schema's `initial` value if the
 * aggregate existed before the event. A path without a defined meaning (locate.h) fails. */
#include "crdt/aggregate/locate.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

static const char *const conditions[] = {"min", "max", "equals", "exists", "contains"};
enum { MIN, MAX, EQUALS, EXISTS, CONTAINS, CONDITIONS };
enum { SHOWN_MAX = 60 };

/* The conditions as a map, each value as the client spelled it. */
static int read_require(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_buffer map = {0};
    uint32_t count = 0;
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_asked_member(asked, conditions[i]);
        bool bound = i == MIN || i == MAX;
        if (value.length > 0 && (bound ? !gs_is_number(value) : i == EXISTS && gs_value_kind(value) != GS_KIND_BOOL)) {
            char place[16];
            snprintf(place, sizeof(place), "/%s", conditions[i]);
            return gs_asked_refuse(asked, GS_ETYPE, place,
                                   bound ? "the bound must be a number" : "\"exists\" must be true or false");
        }
        count += value.length > 0;
    }
    if (count == 0) {
        return gs_asked_refuse(asked, GS_EINVAL, "", "require needs a condition: min, max, equals, exists or contains");
    }
    bool has_reason = gs_asked_member(asked, "reason").length > 0;
    if (has_reason &&
        (!gs_asked_text(asked, "reason", &op->member) || op->member.length == 0 || !gs_name_valid(op->member))) {
        return gs_asked_refuse(asked, GS_EINVAL, "/reason",
                               "\"reason\" must be a string of 1 to 256 bytes, like \"nickname_taken\"");
    }
    gs_write_map(&map, count);
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_asked_member(asked, conditions[i]);
        if (value.length > 0) {
            gs_write_str(&map, conditions[i], strlen(conditions[i]));
            gs_buffer_append(&map, value.bytes, value.length);
        }
    }
    const int error = gs_value_keep(&map, gs_asked_arena(asked), &op->value);
    return error == 0 ? 0 : gs_asked_refuse(asked, error, "", gs_error_message(error));
}

static void write_require(const struct gs_op *op, struct gs_buffer *out) {
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_map_get(op->value, conditions[i]);
        if (value.length > 0) {
            gs_json_value(out, conditions[i], value);
        }
    }
    if (op->member.length > 0) {
        gs_json_slice(out, "reason", op->member);
    }
}

struct gs_slice gs_op_reason(const struct gs_op *op) {
    return op->kind == GS_OP_REQUIRE ? op->member : (struct gs_slice){0};
}

/* This op never appears as a change in the log. */
static bool is_never_valid(const struct gs_change *change) {
    (void)change;
    return false;
}

static const struct gs_op_form form = {.may = {"min", "max", "equals", "exists", "contains", "reason"},
                                       .read = read_require};

const struct gs_kind_info gs_kind_require = {
    .op = "require", .traits = GS_KIND_AT_ROOT, .form = &form, .is_valid = is_never_valid, .write_op = write_require};

/* What the path of a `require` names. */
struct subject {
    struct gs_located at;
    struct gs_buffer buffer;        /* The storage that `at.value` may borrow from. */
    const struct gs_dot_map *root;  /* if it is the aggregate itself; else NULL */
    const struct gs_schema *schema; /* may be NULL */
    struct gs_preparing *preparing;
    const struct gs_op *op;
};

static bool is_there(const struct subject *subject) {
    return subject->at.kind == GS_LOCATED_FIELD || subject->at.kind == GS_LOCATED_VALUE;
}

/* The type of a field that has entries; NULL for anything else. */
static const struct gs_type_ops *collection_type(const struct subject *subject) {
    const struct gs_type_ops *ops = subject->at.field ? gs_field_ops(subject->at.field) : NULL;
    return ops && ops->entries ? ops : NULL;
}

/* The whole value, written once and only if a condition needs it: a collection may be large. Empty if there is none,
 * or if the buffer has failed. */
static struct gs_slice read_value(struct subject *subject) {
    const struct gs_field *field = subject->at.field;
    if (!field || subject->at.value.length > 0) {
        return subject->at.value;
    }
    if (subject->root) {
        struct gs_buffer stored = {0};
        gs_root_write_value(subject->root, &stored);
        subject->buffer.failed =
            stored.failed
                ? stored.failed
                : gs_schema_add_names(subject->schema, gs_slice_make(stored.bytes, stored.length), &subject->buffer);
        gs_buffer_close(&stored);
    } else {
        gs_field_ops(field)->write_value(&field->store, &subject->buffer);
    }
    subject->at.value = gs_slice_make(subject->buffer.bytes, subject->buffer.failed ? 0 : subject->buffer.length);
    return subject->at.value;
}

/* An element of an array, or the name of a member of an object. */
static bool is_in(struct gs_slice shown, struct gs_slice wanted) {
    struct gs_reader reader = gs_value_open(shown);
    bool is_map = gs_value_kind(shown) == GS_KIND_MAP;
    uint32_t left = is_map               ? gs_read_map(&reader, UINT32_MAX)
                    : gs_is_array(shown) ? gs_read_array(&reader, UINT32_MAX)
                                         : 0;
    for (; left > 0 && reader.error == 0; left--) {
        if (gs_value_same(gs_read_nested(&reader), wanted)) {
            return true;
        }
        if (is_map) {
            (void)gs_read_nested(&reader);
        }
    }
    return false;
}

static bool root_contains(const struct subject *subject, struct gs_slice wanted) {
    struct gs_slice name;
    if (!gs_text_read(wanted, &name) || gs_expiry_is_name(name)) {
        return false;
    }
    const struct gs_rename *rename = gs_schema_rename(subject->schema, name);
    bool has = gs_dot_map_shown(subject->root, name) != NULL;
    for (uint32_t i = 0; rename && i < rename->count && !has; i++) {
        has = gs_dot_map_shown(subject->root, rename->names[i]) != NULL;
    }
    return has;
}

static bool contains(struct subject *subject, struct gs_slice wanted) {
    const struct gs_type_ops *ops = collection_type(subject);
    if (subject->root) {
        return root_contains(subject, wanted);
    }
    if (ops == &gs_type_list) {
        return gs_preparing_list_contains(subject->preparing, subject->op, subject->at.field->store.list, wanted);
    }
    return ops && ops->has ? ops->has(&subject->at.field->store, wanted) : is_in(read_value(subject), wanted);
}

/* A document may have a renamed field under any of its names. */
static bool root_equals(struct subject *subject, struct gs_slice wanted) {
    struct gs_buffer named = {0};
    struct gs_slice shown = read_value(subject);
    if (shown.length == 0 || gs_value_kind(wanted) != GS_KIND_MAP) {
        return false;
    }
    subject->buffer.failed = gs_schema_add_names(subject->schema, wanted, &named);
    bool same = !subject->buffer.failed && gs_value_same(shown, gs_slice_make(named.bytes, named.length));
    gs_buffer_close(&named);
    return same;
}

static bool equals(struct subject *subject, struct gs_slice wanted) {
    const struct gs_type_ops *ops = collection_type(subject);
    if (subject->root) {
        return root_equals(subject, wanted);
    }
    if (ops) { /* a collection of another size is not written */
        uint32_t count = gs_is_scalar(wanted) ? UINT32_MAX : gs_value_count(wanted);
        if (count != ops->entries->count(&subject->at.field->store)) {
            return false;
        }
    }
    struct gs_slice shown = read_value(subject);
    return shown.length > 0 && gs_value_same(shown, wanted);
}

/* The number that an absent field counts as. */
static int64_t find_initial(const struct subject *subject) {
    const struct gs_schema_field *wanted = gs_schema_find(subject->schema, &subject->op->path);
    const struct gs_dot_map *before = subject->preparing->root;
    return wanted && wanted->has_initial && before && gs_root_is_alive(before) ? wanted->initial : 0;
}

/* That number as a value; empty if the buffer has failed. */
static struct gs_slice read_initial(struct subject *subject) {
    subject->buffer.length = 0;
    gs_write_int(&subject->buffer, find_initial(subject));
    return gs_slice_make(subject->buffer.bytes, subject->buffer.failed ? 0 : subject->buffer.length);
}

static bool is_within(struct subject *subject, int condition, struct gs_slice bound) {
    if (collection_type(subject)) {
        return false;
    }
    struct gs_slice number = subject->at.kind == GS_LOCATED_ABSENT ? read_initial(subject) : read_value(subject);
    return gs_is_number(number) &&
           (condition == MIN ? gs_number_compare(number, bound) >= 0 : gs_number_compare(number, bound) <= 0);
}

static bool holds(struct subject *subject, int condition, struct gs_slice wanted) {
    if (subject->at.kind == GS_LOCATED_UNKNOWN) {
        return false;
    }
    switch (condition) {
    case MIN:
    case MAX:
        return is_within(subject, condition, wanted);
    case EQUALS:
        return equals(subject, wanted);
    case EXISTS:
        return is_there(subject) == (wanted.bytes[0] == 0xc3); /* msgpack: true */
    default:
        return contains(subject, wanted);
    }
}

/* The end of "PATH …". Of a collection only the type is named, unless its value has been written already. */
static void describe(struct subject *subject, int condition, struct gs_buffer *out) {
    const struct gs_type_ops *ops = collection_type(subject);
    if (subject->at.reason) {
        gs_buffer_printf(out, "cannot be evaluated, because the path %s", subject->at.reason);
    } else if (!is_there(subject) && (condition == MIN || condition == MAX) && find_initial(subject) != 0) {
        gs_buffer_printf(out, "has its initial value %lld", (long long)find_initial(subject));
    } else if (!is_there(subject) || condition == CONTAINS) {
        gs_buffer_text(out, is_there(subject) ? "does not contain the value" : "does not exist");
    } else if (ops && subject->at.value.length == 0) {
        gs_buffer_printf(out, condition == EQUALS ? "is a %s with different entries" : "is a %s", ops->name);
    } else if (read_value(subject).length > 0) {
        gs_buffer_text(out, "is ");
        gs_json_write(subject->at.value, out);
        out->length = out->length < SHOWN_MAX + 3 ? out->length : SHOWN_MAX + 3;
    }
}

/* The problem includes the beginning of the actual value. */
static int reject(struct gs_preparing *preparing, const struct gs_op *op, struct subject *subject, int condition,
                  struct gs_slice wanted) {
    struct gs_buffer message = {0};
    describe(subject, condition, &message);
    gs_buffer_printf(&message, "; required: %s ", conditions[condition]);
    size_t most = message.length + SHOWN_MAX;
    gs_json_write(wanted, &message);
    message.length = message.length < most ? message.length : most;
    gs_buffer_byte(&message, '\0');
    int error = message.failed || subject->buffer.failed
                    ? GS_ENOMEM
                    : gs_preparing_fail(preparing, GS_EGUARD, "", &op->path, (const char *)message.bytes);
    gs_buffer_close(&message);
    return error;
}

int gs_preparing_require(struct gs_preparing *preparing, const struct gs_op *op) {
    const struct gs_field root = {.type = GS_TYPE_MAP, .store.map = (struct gs_dot_map *)(uintptr_t)preparing->view};
    struct subject subject = {.schema = preparing->stamp->schema, .preparing = preparing, .op = op};
    if (op->path.depth > 0) {
        subject.at = gs_locate(preparing->view, &op->path, &subject.buffer);
    } else if (gs_root_is_alive(preparing->view)) {
        subject.at = (struct gs_located){.kind = GS_LOCATED_FIELD, .field = &root};
        subject.root = preparing->view;
    }
    int error = subject.buffer.failed ? GS_ENOMEM : 0;
    for (int i = 0; i < CONDITIONS && error == 0; i++) {
        struct gs_slice wanted = gs_map_get(op->value, conditions[i]);
        if (wanted.length > 0 && !holds(&subject, i, wanted)) {
            error = reject(preparing, op, &subject, i, wanted);
        }
    }
    preparing->searched_bytes +=
        subject.buffer.length > subject.at.searched_bytes ? subject.buffer.length : subject.at.searched_bytes;
    gs_buffer_close(&subject.buffer);
    return error;
}

bool gs_require_is_about_entry(const struct gs_op *op, struct gs_slice *ret_entry) {
    if (op->kind != GS_OP_REQUIRE || gs_map_get(op->value, conditions[EQUALS]).length > 0) {
        return false;
    }
    *ret_entry = gs_map_get(op->value, conditions[CONTAINS]);
    return true;
}
