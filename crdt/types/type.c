/* Types and kinds of changes by number, and the changes that go to fields of any type. */
#include "crdt/types/type.h"
#include "crdt/types/purge.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>

#define TYPE_ENTRY(number, ops) [number] = &(ops),
#define KIND_ENTRY(number, info) [number] = &(info),
#define NOTHING(number, thing)

static const struct gs_type_ops *const types[GS_TYPE_COUNT] = {GS_TYPE_TABLE(TYPE_ENTRY, NOTHING)};
static const struct gs_kind_info *const kinds[GS_OP_KIND_COUNT] = {GS_TYPE_TABLE(NOTHING, KIND_ENTRY)};

const struct gs_type_ops *gs_type_find(int type) {
    return type >= 0 && type < GS_TYPE_COUNT ? types[type] : NULL;
}

bool gs_type_has(int type, uint32_t traits) {
    const struct gs_type_ops *ops = gs_type_find(type);
    return ops && (ops->traits & traits) != 0;
}

bool gs_type_has_presence(int type) {
    const struct gs_type_ops *ops = gs_type_find(type);
    return ops && (!ops->first || ops->clears == GS_CLEARS_PRESENCE);
}

int gs_type_set_kind(int type, bool in_document) {
    return types[type]->set_kind ? types[type]->set_kind(in_document) : -1;
}

const struct gs_type_ops *gs_field_ops(const struct gs_field *field) {
    return types[field->type];
}

const char *gs_type_name(int type) {
    const struct gs_type_ops *ops = gs_type_find(type);
    return ops ? ops->name : "unknown";
}

int gs_type_named(struct gs_slice name) {
    for (int i = 0; i < GS_TYPE_COUNT; i++) {
        if (types[i] && gs_slice_is(name, types[i]->name)) {
            return i;
        }
    }
    return 0;
}

const struct gs_kind_info *gs_kind_find(int kind) {
    return kind >= 0 && kind < GS_OP_KIND_COUNT ? kinds[kind]
           : kind == GS_KIND_PURGE_POSITIONS    ? &gs_kind_purge_positions
           : kind == GS_KIND_PURGE_MEMBERS      ? &gs_kind_purge_members
                                                : NULL;
}

int gs_kind_on_type(int kind, int type) {
    const struct gs_kind_info *wanted = gs_kind_find(kind);
    if (wanted && wanted->type == type) {
        return kind;
    }
    if (wanted && strcmp(wanted->op, "set") == 0) { /* what it becomes depends on its value too */
        return -1;
    }
    for (int i = 0; wanted && i < GS_OP_KIND_COUNT; i++) {
        /* What counts once does so as a change of its own kind, which not all types have. */
        bool alike = kinds[i] && ((kinds[i]->parts ^ wanted->parts) & GS_PART_ONCE) == 0;
        if (alike && kinds[i]->type == type && strcmp(kinds[i]->op, wanted->op) == 0) {
            return i;
        }
    }
    return -1;
}

/* Several kinds may share an op: the ones that ask for it by one name follow each other. What makes a field says
 * nothing to one that is there. */
void gs_type_list_ops(int type, char *ret_text, size_t size) {
    size_t length = 0;
    ret_text[0] = '\0';
    for (int i = 0; i < GS_OP_KIND_COUNT && length < size; i++) {
        bool asked = kinds[i] && kinds[i]->type == type && !(kinds[i]->traits & GS_KIND_OWN);
        if (asked && strcmp(kinds[i]->op, "create") != 0 && strstr(ret_text, kinds[i]->op) == NULL) {
            length += (size_t)snprintf(ret_text + length, size - length, "%s%s", length > 0 ? ", " : "", kinds[i]->op);
        }
    }
}

int gs_kind_asked(struct gs_slice name) {
    for (int i = 0; i < GS_OP_KIND_COUNT; i++) {
        if (kinds[i] && kinds[i]->form && gs_slice_is(name, kinds[i]->op)) {
            return i;
        }
    }
    return -1;
}

int gs_type_of_kind(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return info ? info->type : 0;
}

int gs_change_type(const struct gs_change *change) {
    return change->kind == GS_OP_CREATE ? (int)change->type : gs_type_of_kind((int)change->kind);
}

bool gs_op_names_member(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return info && (info->parts & GS_PART_MEMBER);
}

bool gs_op_keeps_best(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return info && (info->traits & GS_KIND_BEST);
}

bool gs_op_may_be_attempt(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return info && (info->traits & GS_KIND_ATTEMPT);
}

bool gs_op_is_idempotent(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return !info || !(info->traits & GS_KIND_NOT_IDEMPOTENT);
}

const char *gs_op_name(int kind) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    return info ? info->op : "unknown";
}

uint32_t gs_change_last_index(const struct gs_change *change) {
    if (change->kind == GS_OP_SCORE_BY && change->reached > 0) {
        return change->index + 1; /* the dot of its time */
    }
    const struct gs_kind_info *info = gs_kind_find((int)change->kind);
    if (!info || !(info->traits & GS_KIND_RUN)) {
        return change->index;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, change->value.bytes, change->value.length);
    return change->index + gs_read_array(&reader, UINT32_MAX) - 1;
}

uint32_t gs_kind_length(const struct gs_kind_info *info, bool fresh) {
    uint32_t length = 3 + (uint32_t)__builtin_popcount(info->parts);
    length += (info->parts & (GS_PART_SPAN | GS_PART_ONCE | GS_PART_KEEP)) != 0;
    return length + ((info->parts & GS_PART_TALLY) != 0 && !fresh);
}

void gs_dot_write_key(const gs_dot *dot, struct gs_buffer *out) {
    gs_write_bin(out, dot->origin.bytes, sizeof(dot->origin.bytes));
    gs_write_uint(out, dot->at.seq);
    gs_write_uint(out, dot->at.index);
}

gs_dot gs_dot_read_key(struct gs_reader *reader) {
    gs_dot dot = {.at.seq = 0};
    gs_read_bin_exact(reader, dot.origin.bytes, sizeof(dot.origin.bytes));
    dot.at.seq = gs_read_uint(reader);
    dot.at.index = gs_read_u32(reader, UINT32_MAX);
    return dot;
}

static int read_nothing(const struct gs_asked *asked, struct gs_op *op) {
    (void)asked;
    (void)op;
    return 0;
}

const struct gs_op_form gs_form_plain = {.read = read_nothing};

static int read_unset(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice force = gs_asked_member(asked, "force");
    struct gs_reader reader;
    if (force.length == 0) {
        return 0;
    }
    if (gs_value_kind(force) != GS_KIND_BOOL) {
        return gs_asked_refuse(asked, GS_EINVAL, "/force", "\"force\" must be true or false");
    }
    gs_reader_init(&reader, force.bytes, force.length);
    op->leaves_rights = gs_read_bool(&reader);
    return 0;
}

static void write_unset(const struct gs_op *op, struct gs_buffer *out) {
    if (op->leaves_rights) {
        gs_json_bool(out, "force", true);
    }
}

static const struct gs_op_form unset_form = {.may = {"force"}, .read = read_unset};

const struct gs_kind_info gs_kind_unset = {.op = "unset",
                                           .parts = GS_PART_CLEARED,
                                           .traits = GS_KIND_AT_ROOT | GS_KIND_ATTEMPT,
                                           .form = &unset_form,
                                           .write_op = write_unset};

/* An optional integer; `*ret_integer` keeps what it is where the member is absent. */
static int read_integer(const struct gs_asked *asked, const char *name, int64_t *ret_integer) {
    struct gs_slice value = gs_asked_member(asked, name);
    if (value.length == 0 || gs_whole_read(value, ret_integer)) {
        return 0;
    }
    char place[16];
    char message[48];
    snprintf(place, sizeof(place), "/%s", name);
    snprintf(message, sizeof(message), "\"%s\" must be a 64-bit integer", name);
    return gs_asked_refuse(asked, GS_ETYPE, place, message);
}

/* Who misspells a type gets to know all of them. */
static int refuse_type(const struct gs_asked *asked) {
    char message[GS_PROBLEM_DETAIL_MAX];
    int length = snprintf(message, sizeof(message), "unknown field type; the types are ");
    for (int type = 1; type < GS_TYPE_COUNT && length < (int)sizeof(message); type++) {
        length += snprintf(message + length, sizeof(message) - (size_t)length, "%s%s", type > 1 ? ", " : "",
                           gs_type_name(type));
    }
    return gs_asked_refuse(asked, GS_EINVAL, "/type", message);
}

static int read_create(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice name;
    if (!gs_asked_text(asked, "type", &name)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/type", "\"type\" must be a string");
    }
    op->type = (enum gs_type)gs_type_named(name);
    if (op->type == 0) {
        return refuse_type(asked);
    }
    bool bound = gs_asked_member(asked, "bound").length > 0;
    if (!types[op->type]->needs_create && (bound || gs_asked_member(asked, "initial").length > 0)) {
        return gs_asked_refuse(asked, GS_EINVAL, bound ? "/bound" : "/initial",
                               "this member applies only to a bounded_counter");
    }
    int error = read_integer(asked, "bound", &op->bound);
    op->initial = op->bound;
    error = error != 0 ? error : read_integer(asked, "initial", &op->initial);
    return error != 0 || op->initial >= op->bound
               ? error
               : gs_asked_refuse(asked, GS_EINVAL, "/initial", "\"initial\" is below the bound");
}

static void write_create(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_text(out, "type", gs_type_name((int)op->type));
    if (types[op->type]->needs_create) {
        gs_json_int(out, "bound", op->bound);
        gs_json_int(out, "initial", op->initial);
    }
}

static const struct gs_op_form create_form = {.needs = {"type"}, .may = {"bound", "initial"}, .read = read_create};

const struct gs_kind_info gs_kind_create = {.op = "create",
                                            .parts = GS_PART_DOTS | GS_PART_TYPE,
                                            .traits = GS_KIND_PRESENT,
                                            .form = &create_form,
                                            .write_op = write_create};

int gs_field_lead_to(const struct gs_field *field, const struct gs_path *path, struct gs_slice value,
                     struct gs_op_list *list) {
    const struct gs_type_ops *ops = gs_field_ops(field);
    struct gs_op create = {.kind = GS_OP_CREATE, .path = *path, .type = (enum gs_type)field->type};
    bool empties = gs_is_array(value) && value.length == 1 && !ops->first;
    if (empties && ops->count && ops->count(&field->store) > GS_OPS_PER_EVENT_MAX) {
        /* All at once: an op for each element would be more than an event holds, and nothing that people read. */
        struct gs_op unset = {.kind = GS_OP_UNSET, .path = *path, .type = (enum gs_type)field->type};
        int error = gs_op_list_append(list, &unset);
        return error != 0 ? error : gs_op_list_append(list, &create);
    }
    /* First, so that the field does not vanish with its last element. Also where it has presence: the ops may be for a
     * later state, in which somebody has unset it. */
    int error = empties && ops->is_alive(&field->store) ? gs_op_list_append(list, &create) : 0;
    uint32_t count = list->count;
    error = error != 0 ? error : ops->diff(&field->store, path, value, list);
    /* Unset, and shown only until all have spent their rights: who wants to see that value wants it to stay. */
    bool goes = field->type == GS_TYPE_BOUNDED_COUNTER && !field->presence && list->count == count;
    return error == 0 && goes ? gs_op_list_push_integer(list, GS_OP_INCREMENT, path, 0) : error;
}

int gs_op_list_append(struct gs_op_list *list, const struct gs_op *op) {
    if (gs_arena_grow(list->arena, &list->ops, list->count, &list->capacity, 8, sizeof(*op)) != 0) {
        return GS_ENOMEM;
    }
    list->ops[list->count++] = *op;
    return 0;
}

int gs_op_list_push(struct gs_op_list *list, enum gs_op_kind kind, const struct gs_path *path, struct gs_slice value) {
    return gs_op_list_append(list, &(struct gs_op){.kind = kind, .path = *path, .value = value});
}

int gs_op_list_push_integer(struct gs_op_list *list, enum gs_op_kind kind, const struct gs_path *path,
                            int64_t integer) {
    struct gs_buffer encoded = {.memory = list->arena->memory};
    gs_write_int(&encoded, integer);
    struct gs_slice value;
    const int error = gs_value_keep(&encoded, list->arena, &value);
    return error != 0 ? error : gs_op_list_push(list, kind, path, value);
}
