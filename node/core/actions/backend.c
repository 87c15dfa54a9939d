#include "node/core/actions/backend.h"

#include "node/base/action_type.h"
#include "node/core/actions/private.h"
#include "node/core/replica.h"

#include <globalstate/fields.h>

#include <stdlib.h>
#include <string.h>

struct page {
    struct gs_slice part;
    struct gs_buffer bytes; /* empty until the page is used */
};

struct open_table {
    struct gs_table_entry link; /* key: the name, in `entry` */
    struct gs_core *core;
    struct gs_buffer entry; /* the name, and then the array of its parts */
    struct gs_data_table table;
    struct page pages[];
};

struct gs_cell *gs_backend_cell(const struct gs_core *core, struct gs_slice id) {
    struct gs_cell *cell = gs_id_valid(id) ? gs_cell_find(core, gs_characters_of(GS_ACTION_TYPE), id) : NULL;
    return cell != NULL && cell->aggregate != NULL && gs_aggregate_exists(cell->aggregate) ? cell : NULL;
}

struct gs_cell *gs_backend_part_cell(const struct gs_core *core, struct gs_slice name) {
    char id[sizeof GS_PART_PREFIX + GS_PART_NAME_SIZE] = GS_PART_PREFIX;
    if (name.length != GS_PART_NAME_SIZE - 1) {
        return NULL;
    }
    memcpy(id + strlen(GS_PART_PREFIX), name.bytes, name.length);
    return gs_backend_cell(core, gs_characters_of(id));
}

static void read_member(const struct gs_cell *cell, const char *member, struct gs_buffer *out) {
    const struct gs_slice name = gs_characters_of(member);
    if (cell != NULL) {
        (void)gs_aggregate_field(cell->aggregate, &(struct gs_path){.depth = 1, .names = &name}, out);
    }
}

int gs_backend_read_part(void *core, struct gs_slice name, struct gs_buffer *out) {
    const size_t start = out->length;
    struct gs_reader reader;
    read_member(gs_backend_part_cell(core, name), GS_PART_MEMBER, out);
    if (out->length == start) {
        return GS_ENOTFOUND;
    }
    gs_reader_init(&reader, out->bytes + start, out->length - start);
    gs_read_array_exact(&reader, 1);
    const struct gs_slice bytes = gs_read_bin(&reader, SIZE_MAX);
    if (bytes.length > 0) {
        memmove(out->bytes + start, bytes.bytes, bytes.length);
    }
    out->length = start + bytes.length;
    return reader.error == 0 ? 0 : GS_ENOTFOUND;
}

struct gs_slice gs_backend_unwrap(struct gs_slice value) {
    struct gs_items element = gs_items_of(value);
    return gs_items_next(&element) ? element.value : (struct gs_slice){0};
}

void gs_backend_read_head(const struct gs_core *core, const char *member, struct gs_backend_head *ret_head) {
    const struct gs_cell *cell = gs_backend_cell(core, gs_characters_of(GS_BACKEND_HEAD));
    *ret_head = (struct gs_backend_head){0};
    read_member(cell, "current", &ret_head->current);
    read_member(cell, member, &ret_head->entries);
    const struct gs_slice current = gs_backend_unwrap(gs_contents_of(&ret_head->current));
    ret_head->key = gs_map_text(current, "key");
    ret_head->exclusive = gs_map_text(current, "exclusive");
    ret_head->pruned = gs_map_text(current, "pruned");
}

void gs_backend_head_close(struct gs_backend_head *head) {
    gs_buffer_close(&head->current);
    gs_buffer_close(&head->entries);
    *head = (struct gs_backend_head){0};
}

/* The keys of concurrent deployments need not sort as their events do, so the one in force voids all others. */
static bool is_voided_by(const struct gs_backend_head *head, struct gs_slice entry, struct gs_slice key) {
    const int order = gs_slice_compare(gs_map_text(gs_backend_unwrap(entry), "key"), key);
    return order < 0 || (order > 0 && gs_slice_compare(key, head->key) == 0);
}

bool gs_backend_is_in_force(const struct gs_backend_head *head, struct gs_slice entry) {
    return entry.length > 0 && !is_voided_by(head, entry, head->exclusive);
}

bool gs_backend_is_pruned(const struct gs_backend_head *head, struct gs_slice entry) {
    return is_voided_by(head, entry, head->pruned);
}

uint64_t gs_backend_key_ms(struct gs_slice key) {
    char digits[13] = "";
    if (key.length >= sizeof digits) {
        memcpy(digits, key.bytes, sizeof digits - 1);
    }
    return strtoull(digits, NULL, 16);
}

static int load_page(void *context, uint32_t number, struct gs_slice *ret_bytes) {
    struct open_table *open = context;
    struct page *page = &open->pages[number];
    const int error = page->bytes.length > 0 ? 0 : gs_backend_read_part(open->core, page->part, &page->bytes);
    if (error != 0) {
        gs_buffer_close(&page->bytes);
        return GS_EFORMAT;
    }
    *ret_bytes = gs_contents_of(&page->bytes);
    return 0;
}

static void free_table(struct open_table *open) {
    for (uint32_t i = 0; i < open->table.page_count; i++) {
        gs_buffer_close(&open->pages[i].bytes);
    }
    gs_data_table_close(&open->table);
    gs_buffer_close(&open->entry);
    free(open);
}

static int open_table(struct gs_core *core, struct gs_slice name, struct gs_slice entry, struct open_table **ret_open) {
    const struct gs_slice parts = gs_map_get(gs_backend_unwrap(entry), "parts");
    struct open_table *open = calloc(1, sizeof *open + gs_items_of(parts).left * sizeof(struct page));
    open->core = core;
    open->table = (struct gs_data_table){.page = load_page, .context = open};
    gs_buffer_append(&open->entry, name.bytes, name.length);
    gs_buffer_append(&open->entry, parts.bytes, parts.length);
    open->link.key = gs_slice_make(open->entry.bytes, name.length);
    struct gs_items part = gs_items_of(gs_slice_make(open->entry.bytes + name.length, parts.length));
    while (gs_items_next(&part)) {
        open->pages[open->table.page_count++].part = gs_item_text(part.value);
    }
    int error = gs_data_table_open(&open->table);
    if (error != 0) {
        free_table(open);
        return error;
    }
    gs_table_insert(&core->backend->tables, &open->link);
    *ret_open = open;
    return 0;
}

int gs_backend_table(struct gs_core *core, struct gs_slice name, struct gs_data_table **ret_table) {
    struct open_table *open = (struct open_table *)gs_table_find(&core->backend->tables, name);
    int error = 0;
    if (open == NULL) {
        struct gs_backend_head head;
        gs_backend_read_head(core, "tables", &head);
        const struct gs_slice entry = gs_items_find(gs_contents_of(&head.entries), name);
        error = gs_backend_is_in_force(&head, entry) ? open_table(core, name, entry, &open) : GS_ENOTFOUND;
        gs_backend_head_close(&head);
    }
    if (error == 0) {
        *ret_table = &open->table;
    }
    return error;
}

uint64_t gs_backend_generation(const struct gs_core *core) {
    return core->backend->generation;
}

void gs_backend_close(struct gs_core *core) {
    struct gs_table *tables = &core->backend->tables;
    for (struct gs_table_entry *link = gs_table_next(tables, NULL); link != NULL;) {
        struct open_table *open = (struct open_table *)link;
        link = gs_table_next(tables, link);
        free_table(open);
    }
    gs_table_close(tables);
    *tables = (struct gs_table){0};
}

void gs_backend_follow(struct gs_core *core, const struct gs_cell *cell) {
    core->backend->may_have_garbage = true;
    if (gs_slice_is(gs_cell_id(cell), GS_BACKEND_HEAD)) {
        gs_backend_close(core);
        core->backend->generation++;
        core->backend->may_have_void_schemas = true;
    }
}
