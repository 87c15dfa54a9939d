#include "node/service/state/event_item.h"

#include "node/base/items.h"
#include "node/model/import.h"
#include "node/service/request/members.h"
#include "node/service/request/text.h"
#include "node/service/state/new_ids.h"
#include "node/service/state/writing.h"

#include <stdio.h>

/* Names of an item's members, in the order of `enum member`. A change of several has the first five. */
static const char *const member_names[] = {"aggregateType",   "aggregateId", "prefix",    "ops",
                                           "expectedVersion", "eventType",   "changes",   "data",
                                           "metadata",        "once",        "usedNames", "home"};

enum member {
    TYPE,
    ID,
    ID_PREFIX,
    OPS,
    EXPECTED_VERSION,
    EVENT_TYPE,
    CHANGES,
    DATA,
    METADATA,
    ONCE,
    USED_NAMES,
    HOME,
    MEMBER_COUNT
};

enum { CHANGE_MEMBER_COUNT = EXPECTED_VERSION + 1 };

struct parsing {
    const struct gs_request *request;
    struct gs_command *command;
    struct gs_arena *arena;
    struct gs_problem *problem;
};

static char *copy_prefix(struct gs_arena *arena, const char *prefix, const char *member) {
    char field[GS_FIELD_SIZE];
    gs_field_join(field, prefix, gs_text_slice(member));
    return gs_arena_copy(arena, field, strlen(field) + 1);
}

static int parse_ops(const struct parsing *parsing, struct gs_slice array, const char *prefix,
                     struct gs_write_change *change) {
    change->prefix = copy_prefix(parsing->arena, prefix, "ops");
    if (array.bytes == NULL) {
        return 0; /* an event that says something happened, and changes nothing */
    }
    struct gs_op *ops = NULL;
    int error = gs_ops_parse(array, change->prefix, parsing->arena, &ops, &change->op_count, parsing->problem);
    change->ops = ops;
    return error;
}

static int parse_id(const struct parsing *parsing, struct gs_slice value, const char *prefix,
                    struct gs_write_change *change) {
    struct gs_problem *problem = parsing->problem;
    int error = gs_member_name(value, prefix, member_names[ID], &change->aggregate_id, problem);
    if (error == 0 && !gs_principal_covers(parsing->request->principal, change->aggregate_type, change->aggregate_id)) {
        error = gs_problem_set(problem, GS_EFORBIDDEN, prefix, "the token's aggregates do not include %.*s/%.*s",
                               (int)change->aggregate_type.length, (const char *)change->aggregate_type.bytes,
                               (int)change->aggregate_id.length, (const char *)change->aggregate_id.bytes);
    }
    return error;
}

static int parse_new_id(const struct parsing *parsing, const struct gs_slice members[CHANGE_MEMBER_COUNT],
                        const char *prefix, struct gs_write_change *change) {
    struct gs_problem *problem = parsing->problem;
    struct gs_reader reader;
    char field[GS_FIELD_SIZE];
    gs_field_join(field, prefix, gs_text_slice(member_names[ID_PREFIX]));
    gs_reader_init(&reader, members[ID_PREFIX].bytes, members[ID_PREFIX].length);
    const struct gs_slice start = gs_read_str(&reader, GS_NEW_ID_PREFIX_MAX);
    if (members[ID].bytes != NULL) {
        return gs_problem_set(problem, GS_EINVAL, field, "is not allowed beside \"aggregateId\"");
    }
    if (reader.error != 0 || (start.length > 0 && !gs_id_valid(start))) {
        return gs_problem_set(problem, GS_EINVAL, field,
                              "must be a string of 0 to %d of the characters A-Z a-z 0-9 _ . : -",
                              GS_NEW_ID_PREFIX_MAX);
    }
    if (!gs_principal_covers_prefix(parsing->request->principal, change->aggregate_type, start)) {
        return gs_problem_set(problem, GS_EFORBIDDEN, prefix, "the token's aggregates do not include %.*s/%.*s*",
                              (int)change->aggregate_type.length, (const char *)change->aggregate_type.bytes,
                              (int)start.length, (const char *)start.bytes);
    }
    gs_new_ids_add(parsing->request, parsing->command, start, change);
    return 0;
}

static int parse_change(const struct parsing *parsing, const struct gs_slice members[CHANGE_MEMBER_COUNT],
                        const char *prefix, struct gs_write_change *change) {
    struct gs_problem *problem = parsing->problem;
    *change = (struct gs_write_change){0};
    int error = gs_member_name(members[TYPE], prefix, member_names[TYPE], &change->aggregate_type, problem);
    if (error == 0) {
        error = members[ID_PREFIX].bytes != NULL ? parse_new_id(parsing, members, prefix, change)
                                                 : parse_id(parsing, members[ID], prefix, change);
    }
    if (error == 0 && members[EXPECTED_VERSION].bytes != NULL) {
        change->precondition.has_version = true;
        error = gs_member_uint(members[EXPECTED_VERSION], prefix, member_names[EXPECTED_VERSION],
                               &change->precondition.version, problem);
    }
    return error != 0 ? error : parse_ops(parsing, members[OPS], prefix, change);
}

/* Each aggregate once, and no more ops than an event may have. */
static int check_changes(const struct gs_write_change *changes, uint32_t count, const char *prefix,
                         struct gs_problem *problem) {
    uint32_t ops = 0;
    for (uint32_t i = 0; i < count; i++) {
        ops += changes[i].op_count;
        for (uint32_t j = 0; j < i && !changes[i].has_new_id; j++) {
            if (!changes[j].has_new_id && gs_slice_compare(changes[i].aggregate_type, changes[j].aggregate_type) == 0 &&
                gs_slice_compare(changes[i].aggregate_id, changes[j].aggregate_id) == 0) {
                char field[GS_FIELD_SIZE];
                snprintf(field, sizeof field, "%s/changes/%u", prefix, (unsigned)i);
                return gs_problem_set(problem, GS_EINVAL, field, "the aggregate appears more than once in the event");
            }
        }
    }
    if (ops > GS_OPS_PER_EVENT_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, prefix, "the event has %u ops; the maximum is %d", (unsigned)ops,
                              GS_OPS_PER_EVENT_MAX);
    }
    return 0;
}

static int parse_several(const struct parsing *parsing, struct gs_event_item *item, struct gs_slice array,
                         struct gs_write *write) {
    struct gs_reader reader;
    uint32_t count = 0;
    char prefix[GS_FIELD_SIZE];
    gs_field_join(prefix, item->prefix, gs_text_slice("changes"));
    int error = gs_member_array(array, item->prefix, "changes", &reader, &count, parsing->problem);
    if (error == 0 && (count < 1 || count > GS_EVENT_AGGREGATES_MAX)) {
        error = gs_problem_set(parsing->problem, count < 1 ? GS_EINVAL : GS_ETOOBIG, prefix, "must have 1 to %d items",
                               GS_EVENT_AGGREGATES_MAX);
    }
    if (error != 0) {
        return error;
    }
    struct gs_write_change *changes = gs_arena_alloc(parsing->arena, count * sizeof *changes);
    struct gs_slice *ops = gs_arena_alloc(parsing->arena, count * sizeof *ops);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_slice members[CHANGE_MEMBER_COUNT];
        snprintf(prefix, sizeof prefix, "%s/changes/%u", item->prefix, (unsigned)i);
        error = gs_members_read(gs_skip_value(&reader), prefix, member_names, CHANGE_MEMBER_COUNT, members,
                                parsing->problem);
        if (error == 0) {
            error = parse_change(parsing, members, prefix, &changes[i]);
        }
        ops[i] = error == 0 ? members[OPS] : (struct gs_slice){0};
    }
    item->several = true;
    item->ops = ops;
    write->changes = changes;
    write->change_count = count;
    return error != 0 ? error : check_changes(changes, count, item->prefix, parsing->problem);
}

static int parse_one(const struct parsing *parsing, struct gs_event_item *item,
                     const struct gs_slice members[MEMBER_COUNT], struct gs_write *write) {
    struct gs_write_change *change = gs_arena_alloc(parsing->arena, sizeof *change);
    item->ops = gs_arena_copy(parsing->arena, &members[OPS], sizeof members[OPS]);
    write->changes = change;
    write->change_count = 1;
    return parse_change(parsing, members, item->prefix, change);
}

static int parse_name(const struct parsing *parsing, const struct gs_event_item *item, struct gs_slice value,
                      struct gs_write *write) {
    if (value.bytes != NULL && write->change_count > 1) {
        return gs_member_reject(item->prefix, member_names[ONCE],
                                "is only for an event of one aggregate, like {\"aggregateType\":\"player\","
                                "\"aggregateId\":\"ada\",\"eventType\":\"reward\",\"once\":\"daily-31\",\"ops\":[…]}",
                                parsing->problem);
    }
    struct gs_write_change *change = (struct gs_write_change *)write->changes; /* in the parser's arena */
    if (value.bytes != NULL && change->has_new_id) {
        return gs_member_reject(item->prefix, member_names[ONCE],
                                "is not allowed beside \"prefix\", because each request creates another aggregate",
                                parsing->problem);
    }
    return gs_change_name_read(value, item->prefix, &change->once, parsing->problem);
}

static int parse_used_names(const struct parsing *parsing, const struct gs_event_item *item, struct gs_slice value,
                            struct gs_write *write) {
    struct gs_write_change *change = (struct gs_write_change *)write->changes; /* in the parser's arena */
    if (value.bytes == NULL) {
        return 0;
    }
    if (item->several || change->once.length > 0) {
        return gs_member_reject(item->prefix, member_names[USED_NAMES],
                                "cannot be combined with \"changes\" or \"once\"", parsing->problem);
    }
    change->used_names = value;
    return 0;
}

static int parse_home(const struct parsing *parsing, const struct gs_event_item *item, struct gs_slice value,
                      struct gs_write *write) {
    struct gs_write_change *change = (struct gs_write_change *)write->changes; /* in the parser's arena */
    if (value.bytes != NULL && item->several) {
        return gs_member_reject(item->prefix, member_names[HOME], "cannot be combined with \"changes\"",
                                parsing->problem);
    }
    return value.bytes == NULL
               ? 0
               : gs_member_name(value, item->prefix, member_names[HOME], &change->home, parsing->problem);
}

static int parse_event_type(const struct parsing *parsing, const struct gs_event_item *item, struct gs_slice value,
                            struct gs_write *write) {
    if (!gs_is_admin_import(gs_item_text(value))) {
        return gs_event_type_read(value, item->prefix, &write->event_type, parsing->problem);
    }
    if ((parsing->request->principal->scopes & GS_SCOPE_ADMIN) == 0) {
        return gs_problem_set(parsing->problem, GS_EFORBIDDEN, item->prefix,
                              "an import that skips rules needs the scope admin");
    }
    write->event_type = gs_text_slice(GS_IMPORT_EVENT_TYPE);
    return 0;
}

static int parse_item(const struct parsing *parsing, struct gs_event_item *item, struct gs_write *write) {
    struct gs_slice members[MEMBER_COUNT];
    int error = gs_members_read(item->value, item->prefix, member_names, MEMBER_COUNT, members, parsing->problem);
    if (error == 0) {
        error = parse_event_type(parsing, item, members[EVENT_TYPE], write);
    }
    if (error != 0) {
        return error;
    }
    if (members[CHANGES].bytes == NULL) {
        error = parse_one(parsing, item, members, write);
    } else {
        for (int i = TYPE; i < CHANGE_MEMBER_COUNT && error == 0; i++) {
            if (members[i].bytes != NULL) {
                error = gs_member_reject(item->prefix, member_names[i],
                                         "must be inside \"changes\" when the event has \"changes\"", parsing->problem);
            }
        }
        if (error == 0) {
            error = parse_several(parsing, item, members[CHANGES], write);
        }
    }
    error = error != 0 ? error : parse_name(parsing, item, members[ONCE], write);
    error = error != 0 ? error : parse_used_names(parsing, item, members[USED_NAMES], write);
    error = error != 0 ? error : parse_home(parsing, item, members[HOME], write);
    item->data = members[DATA];
    item->metadata = members[METADATA];
    return error != 0 ? error
                      : gs_detached_build(item->data, item->metadata, item->prefix, parsing->arena, &write->detached,
                                          parsing->problem);
}

int gs_event_item_parse(const struct gs_request *request, struct gs_event_item *item, struct gs_command *command,
                        struct gs_write *ret_write, struct gs_fault *fault) {
    struct gs_arena *arena = &command->arena;
    const struct parsing parsing = {.request = request, .command = command, .arena = arena, .problem = &fault->problem};
    struct gs_write write = {0};
    int error = parse_item(&parsing, item, &write);
    if (error != 0) {
        return error;
    }
    write.actor = gs_text_copy(arena, request->principal->subject);
    *ret_write = write;
    return 0;
}
