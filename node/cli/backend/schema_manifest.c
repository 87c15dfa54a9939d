#include "node/cli/backend/schema_manifest.h"

#include "node/base/items.h"
#include "node/cli/backend/schema_table.h"

#include <stdio.h>
#include <string.h>

static void write_text(struct gs_buffer *out, const char *text) {
    gs_write_str(out, text, strlen(text));
}

/* Adds a part, and appends its name to `out`. An empty `name` is computed. */
static struct gs_manifest_part *add_part(struct gs_manifest *manifest, struct gs_slice name, struct gs_slice bytes,
                                         struct gs_buffer *out) {
    struct gs_manifest_part fresh = {.bytes = bytes, .next = manifest->parts};
    if (name.length > 0) {
        (void)snprintf(fresh.name, sizeof fresh.name, "%.*s", (int)name.length, (const char *)name.bytes);
    } else {
        gs_part_name(bytes, fresh.name);
    }
    write_text(out, fresh.name);
    struct gs_manifest_part *part =
        (struct gs_manifest_part *)gs_table_find(&manifest->by_name, gs_characters_of(fresh.name));
    if (part == NULL) {
        part = gs_arena_copy(&manifest->arena, &fresh, sizeof fresh);
        part->entry.key = gs_characters_of(part->name);
        manifest->parts = part;
        gs_table_insert(&manifest->by_name, &part->entry);
    }
    return part;
}

/* The same with the contents of a buffer, which it closes. */
static struct gs_manifest_part *add_buffer(struct gs_manifest *manifest, struct gs_buffer *buffer,
                                           struct gs_buffer *out) {
    const void *copy = gs_arena_copy(&manifest->arena, buffer->bytes, buffer->length);
    const struct gs_slice bytes = gs_slice_make(copy, buffer->length);
    gs_buffer_close(buffer);
    return add_part(manifest, (struct gs_slice){0}, bytes, out);
}

static void add_action(struct gs_manifest *manifest, struct gs_slice definition, struct gs_buffer *out) {
    struct gs_buffer skeleton = {0};
    struct gs_items member = gs_items_of(definition);
    gs_write_map(&skeleton, member.left);
    while (gs_items_next(&member)) {
        struct gs_items library = gs_items_of(member.value);
        gs_write_str(&skeleton, member.name.bytes, member.name.length);
        if (gs_slice_is(member.name, "source")) {
            (void)add_part(manifest, (struct gs_slice){0}, gs_item_text(member.value), &skeleton);
        } else if (gs_slice_is(member.name, "lib")) {
            for (gs_write_map(&skeleton, library.left); gs_items_next(&library);) {
                gs_write_str(&skeleton, library.name.bytes, library.name.length);
                (void)add_part(manifest, (struct gs_slice){0}, gs_item_text(library.value), &skeleton);
            }
        } else {
            gs_buffer_append(&skeleton, member.value.bytes, member.value.length);
        }
    }
    (void)add_buffer(manifest, &skeleton, out);
}

/* Adds a definition to the text from which the id is computed. Version control may convert line endings, so they do
 * not count. */
static void describe(const char *kind, const char *name, struct gs_slice value, struct gs_buffer *text) {
    size_t kept = text->length;
    gs_buffer_printf(text, "%s %s ", kind, name);
    gs_json_write(value, text);
    for (size_t i = kept; i < text->length; i++) {
        if (text->bytes[i] == '\\' && text->length - i >= 4 && memcmp(text->bytes + i, "\\r\\n", 4) == 0) {
            i += 2;
        }
        if (text->bytes[i] == '\\') {
            text->bytes[kept++] = text->bytes[i++];
        }
        text->bytes[kept++] = text->bytes[i];
    }
    text->length = kept;
}

static bool has_file(const struct gs_schema_folder *folder, const struct gs_schema_file *file) {
    const struct gs_schema_file *found = gs_schema_folder_find(folder, file);
    return found != NULL && found->error == NULL;
}

static bool has_table(const struct gs_schema_folder *folder, const char *name) {
    const struct gs_schema_table *found = gs_schema_folder_find_table(folder, name);
    return found != NULL && found->error == NULL;
}

/* Sets the member `name` of the member `kind` of `set` to `value`, which it empties. */
static void add_to_set(struct gs_buffer *set, const char *kind, const char *name, struct gs_buffer *value) {
    struct gs_buffer names = {0};
    const struct gs_slice present = gs_map_get(gs_contents_of(set), kind);
    gs_buffer_append(&names, present.bytes, present.length);
    gs_items_set(&names, gs_characters_of(name), gs_contents_of(value));
    gs_items_set(set, gs_characters_of(kind), gs_contents_of(&names));
    gs_buffer_close(&names);
    value->length = 0;
}

/* Appends the set of the folder's definitions, or of those that are kept beside it. */
static void write_set(struct gs_manifest *manifest, const struct gs_deployment *deployment, bool is_kept,
                      struct gs_buffer *text, struct gs_buffer *out) {
    const struct gs_schema_folder *folder = is_kept ? deployment->stored : deployment->folder;
    struct gs_buffer set = {0};
    struct gs_buffer value = {0};
    gs_write_map(&set, 0);
    for (const struct gs_schema_file *file = folder->files; file != NULL && file < folder->files + folder->count;
         file++) {
        const char *kind = file->kind == GS_FILE_ACTION ? "actions" : "schemas";
        if (file->error != NULL || (is_kept && (has_file(deployment->folder, file) ||
                                                gs_schema_folder_find(deployment->removed, file) != NULL))) {
            continue;
        }
        if (file->kind == GS_FILE_ACTION) {
            add_action(manifest, file->definition, &value);
        } else {
            (void)add_part(manifest, (struct gs_slice){0}, file->definition, &value);
        }
        add_to_set(&set, kind, file->name, &value);
        describe(kind, file->name, file->definition, text);
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        const struct gs_schema_table *table = &folder->tables[i];
        struct gs_items part = gs_items_of(table->parts);
        if (table->error != NULL ||
            (is_kept && (has_table(deployment->folder, table->name) || has_table(deployment->removed, table->name)))) {
            continue;
        }
        gs_write_array(&value, part.left);
        for (uint32_t page = 0; gs_items_next(&part); page++) {
            (void)add_part(manifest, gs_item_text(part.value), gs_schema_table_page(table->image, page), &value);
        }
        add_to_set(&set, "tables", table->name, &value);
        describe("tables", table->name, table->parts, text);
    }
    gs_buffer_append(out, set.bytes, set.length);
    gs_buffer_close(&set);
    gs_buffer_close(&value);
}

void gs_manifest_build(const struct gs_deployment *deployment, struct gs_manifest *manifest) {
    struct gs_buffer out = {0};
    struct gs_buffer own = {0};
    struct gs_buffer kept = {0};
    char hash[GS_PART_NAME_SIZE];
    gs_write_map(&out, 4);
    write_text(&out, "kept");
    write_set(manifest, deployment, true, &kept, &out);
    write_text(&out, "own");
    write_set(manifest, deployment, false, &own, &out);
    write_text(&out, "parts");
    gs_write_array(&out, (uint32_t)manifest->by_name.count);
    for (const struct gs_manifest_part *part = manifest->parts; part != NULL; part = part->next) {
        write_text(&out, part->name);
    }
    gs_part_name(gs_contents_of(own.length > 0 ? &own : &kept), hash);
    memcpy(manifest->revision, hash, sizeof manifest->revision - 1);
    write_text(&out, "revision");
    write_text(&out, manifest->revision);
    manifest->own = add_buffer(manifest, &out, &own);
    gs_buffer_close(&own);
    gs_buffer_close(&kept);
}

void gs_manifest_close(struct gs_manifest *manifest) {
    gs_table_close(&manifest->by_name);
    gs_arena_close(&manifest->arena);
}
