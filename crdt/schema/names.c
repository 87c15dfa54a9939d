/* The names of renamed fields: which names belong to one field, and which of them an aggregate stores it under. */
#include "crdt/encoding/number.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/schema.h>

#include <stdlib.h>

/* An earlier schema stored the field `name` under `stored`. */
struct link {
    struct gs_slice name, stored;
};

struct binding {
    struct gs_schema *schema;
    struct gs_rename *renames; /* the schema's, with room for one for each field */
    const struct link *links;  /* sorted by name */
    uint32_t link_count;
};

static bool is_same(struct gs_slice a, struct gs_slice b) {
    return gs_slice_compare(a, b) == 0;
}

bool gs_rename_has(const struct gs_rename *rename, struct gs_slice name) {
    bool has = false;
    for (uint32_t i = 0; i < rename->count && !has; i++) {
        has = is_same(rename->names[i], name);
    }
    return has;
}

const struct gs_rename *gs_schema_rename(const struct gs_schema *schema, struct gs_slice name) {
    for (uint32_t i = 0; schema && i < schema->rename_count; i++) {
        if (gs_rename_has(&schema->renames[i], name)) {
            return &schema->renames[i];
        }
    }
    return NULL;
}

bool gs_aggregate_has_name(const struct gs_aggregate *aggregate, struct gs_slice name) {
    return gs_aggregate_field(aggregate, &(struct gs_path){.depth = 1, .names = &name}, NULL) != 0;
}

struct gs_slice gs_rename_resolve(const struct gs_rename *rename, const struct gs_aggregate *aggregate,
                                  struct gs_slice name) {
    if (aggregate && gs_aggregate_has_name(aggregate, name)) {
        return name;
    }
    for (uint32_t i = 0; aggregate && i < rename->count; i++) {
        if (gs_aggregate_has_name(aggregate, rename->names[i])) {
            return rename->names[i];
        }
    }
    return rename->stored;
}

static int compare_links(const void *a, const void *b) {
    return gs_slice_compare(((const struct link *)a)->name, ((const struct link *)b)->name);
}

/* Concurrent schemas can leave a chain of links, or a cycle, so the walk is bounded. */
static struct gs_slice follow_links(const struct binding *binding, struct gs_slice name) {
    for (int step = 0; step < GS_SCHEMA_NAMES_MAX && binding->link_count > 0; step++) {
        const struct link key = {.name = name};
        const struct link *link = bsearch(&key, binding->links, binding->link_count, sizeof(key), compare_links);
        if (!link) {
            break;
        }
        name = link->stored;
    }
    return name;
}

static int read_links(struct gs_slice map, struct gs_arena *arena, struct binding *binding) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    uint32_t count = gs_value_kind(map) == GS_KIND_MAP ? gs_read_map(&reader, UINT32_MAX) : 0;
    struct link *links = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*links));
    if (!links) {
        return GS_ENOMEM;
    }
    for (; count > 0 && reader.error == 0; count--) {
        struct link *link = &links[binding->link_count];
        link->name = gs_read_str(&reader, SIZE_MAX);
        binding->link_count += gs_text_read(gs_read_value(&reader), &link->stored);
    }
    qsort(links, binding->link_count, sizeof(*links), compare_links);
    binding->links = links;
    return 0;
}

/* True if the name belongs to a field of the root other than `own`. */
static bool is_taken(const struct gs_schema *schema, const struct gs_schema_field *own, struct gs_slice name) {
    bool taken = gs_schema_rename(schema, name) != NULL;
    for (uint32_t i = 0; i < schema->count && !taken; i++) {
        const struct gs_schema_field *other = &schema->fields[i];
        taken = other != own && other->path.depth == 1 &&
                (is_same(other->declared, name) || (other->was.bytes && is_same(other->was, name)));
    }
    return taken;
}

static void add_name(struct gs_rename *rename, struct gs_slice name, uint32_t room) {
    if (rename->count < room && !gs_rename_has(rename, name)) {
        rename->names[rename->count++] = name;
    }
}

/* Gives the first name of the field's path its other names, if it has any. */
static void add_rename(struct binding *binding, const struct gs_schema_field *field) {
    struct gs_schema *schema = binding->schema;
    struct gs_slice literal = field->was.bytes ? field->was : field->declared;
    struct gs_slice linked = follow_links(binding, literal);
    bool inherits = !is_same(linked, literal) && !is_taken(schema, field, linked);
    struct gs_rename rename = {.count = 1, .names = {field->declared}, .stored = inherits ? linked : literal};
    add_name(&rename, literal, GS_SCHEMA_NAMES_MAX);
    for (uint32_t i = 0; inherits && i < binding->link_count; i++) {
        struct gs_slice name = binding->links[i].name;
        if (is_same(follow_links(binding, name), linked) && !is_taken(schema, field, name)) {
            add_name(&rename, name, GS_SCHEMA_NAMES_MAX - 1); /* the last place is for the stored name */
        }
    }
    add_name(&rename, rename.stored, GS_SCHEMA_NAMES_MAX);
    if (rename.count > 1) {
        binding->renames[schema->rename_count++] = rename;
        schema->inherits_names = schema->inherits_names || inherits;
    }
}

static int bind_field(const struct gs_schema *schema, struct gs_arena *arena, struct gs_schema_field *field) {
    struct gs_slice *names = gs_arena_copy(arena, field->path.names, field->path.depth * sizeof(*names));
    if (!names) {
        return GS_ENOMEM;
    }
    field->rename = gs_schema_rename(schema, field->declared);
    names[0] = field->rename ? field->rename->stored : field->declared;
    field->path.names = names;
    return 0;
}

/* Sorts by name with "*" last, because the first match wins. Of two rules for one field, the one that uses the stored
 * name is first. */
static int compare_fields(const void *a, const void *b) {
    const struct gs_schema_field *x = a;
    const struct gs_schema_field *y = b;
    for (uint32_t i = 0; i < x->path.depth && i < y->path.depth; i++) {
        int any = (int)gs_slice_is(x->path.names[i], "*") - (int)gs_slice_is(y->path.names[i], "*");
        int compared = any != 0 ? any : gs_slice_compare(x->path.names[i], y->path.names[i]);
        if (compared != 0) {
            return compared;
        }
    }
    if (x->path.depth != y->path.depth) {
        return x->path.depth < y->path.depth ? -1 : 1;
    }
    int stored = (int)is_same(y->declared, y->path.names[0]) - (int)is_same(x->declared, x->path.names[0]);
    return stored != 0 ? stored : gs_slice_compare(x->declared, y->declared);
}

int gs_schema_inherit(struct gs_schema *schema, struct gs_slice links, struct gs_arena *arena) {
    struct gs_schema bound = {.count = schema->count, .fields = schema->fields, .closed = schema->closed};
    struct binding binding = {.schema = &bound};
    if (schema->count == 0) {
        return 0;
    }
    struct gs_schema_field *fields = gs_arena_copy(arena, schema->fields, schema->count * sizeof(*fields));
    bound.renames = binding.renames = gs_arena_alloc(arena, schema->count * sizeof(*binding.renames));
    int error = fields && binding.renames ? read_links(links, arena, &binding) : GS_ENOMEM;
    /* Fields of the root come first: a deeper path gets its own rename only if none of them has its first name. */
    for (int deeper = 0; deeper < 2 && error == 0; deeper++) {
        for (uint32_t i = 0; i < schema->count; i++) {
            const struct gs_schema_field *field = &schema->fields[i];
            if (deeper ? field->path.depth > 1 && !is_taken(&bound, field, field->declared) : field->path.depth == 1) {
                add_rename(&binding, field);
            }
        }
    }
    for (uint32_t i = 0; i < schema->count && error == 0; i++) {
        error = bind_field(&bound, arena, &fields[i]);
    }
    if (error == 0) {
        qsort(fields, schema->count, sizeof(*fields), compare_fields);
        bound.fields = fields;
        *schema = bound;
    }
    return error;
}

int gs_schema_links(const struct gs_schema *schema, struct gs_arena *arena, struct gs_slice *ret_links) {
    uint32_t count = 0;
    if (!schema || schema->rename_count == 0) {
        *ret_links = (struct gs_slice){0};
        return 0;
    }
    struct link *links = gs_arena_alloc(arena, (size_t)schema->rename_count * GS_SCHEMA_NAMES_MAX * sizeof(*links));
    if (!links) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < schema->rename_count; i++) {
        const struct gs_rename *rename = &schema->renames[i];
        for (uint32_t j = 0; j < rename->count; j++) {
            if (!is_same(rename->names[j], rename->stored)) {
                links[count++] = (struct link){.name = rename->names[j], .stored = rename->stored};
            }
        }
    }
    qsort(links, count, sizeof(*links), compare_links);
    struct gs_buffer map = {0};
    gs_write_map(&map, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_str(&map, links[i].name.bytes, links[i].name.length);
        gs_write_str(&map, links[i].stored.bytes, links[i].stored.length);
    }
    return gs_value_keep(&map, arena, ret_links);
}
