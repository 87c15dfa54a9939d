#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/base/order.h"
#include "node/core/closing/failover.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/log/group.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/volatile/volatile.h"
#include "node/model/internal_types.h"
#include "node/model/render/document.h"
#include "node/model/render/hidden.h"
#include "node/model/view.h"

#include <globalstate/expiry.h>
#include <globalstate/once.h>

#include <string.h>

enum { LIST_MAX = 1000, LIST_BYTES_MAX = 4 * 1024 * 1024 /* the item that goes past it is the last */ };

/* A view of now: it may show the open group's events, so it leaves when they are stored. */
static int take_view(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                     const struct gs_view_fields *fields, struct gs_view **ret_view, uint64_t *group, uint8_t *level) {
    if (gs_volatile_ttl_ms(core, type) > 0) {
        *ret_view = gs_volatile_view(core, gs_volatile_find(core, type, id), type, id);
        return *ret_view != NULL ? 0 : GS_ENOMEM;
    }
    struct gs_cell *cell = gs_cell_find(core, type, id);
    bool was_cold = cell != NULL && cell->warm->loaded_mono_ms != 0; /* and nobody has used it since */
    *level = was_cold && cell->warm->level > *level ? cell->warm->level : *level;
    *ret_view = gs_cell_show(core, cell, type, id, fields);
    if (cell != NULL && cell->last_group > *group) {
        *group = cell->last_group;
    }
    return *ret_view != NULL ? 0 : GS_ENOMEM;
}

/* The name under which a view may be published, as long-lived as its aggregate; NULL: it may not. */
static const struct gs_table_entry *publishable(struct gs_core *core, const struct gs_read_key *key,
                                                const struct gs_view *view) {
    if (view->is_volatile) {
        struct gs_volatile_cell *cell = gs_volatile_find(core, key->aggregate_type, key->aggregate_id);
        return cell != NULL ? &cell->entry : NULL;
    }
    struct gs_cell *cell = gs_cell_find(core, key->aggregate_type, key->aggregate_id);
    return cell != NULL && cell->last_group <= core->log.stored_group ? &cell->entry : NULL;
}

/* What is stored already may be kept by the request threads for the next reader. */
static void publish_stored(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    for (uint32_t i = 0; i < command->request.read.count; i++) {
        const struct gs_table_entry *entry =
            publishable(core, &command->request.read.keys[i], command->result.read.views[i]);
        if (entry == NULL || command->result.read.views[i]->is_part) {
            continue;
        }
        struct gs_view *view = gs_view_retain(command->result.read.views[i]);
        gs_update_publish(update, view, entry->key);
    }
}

/* The aggregate that a key names, and a view that may lack its document; the aggregate is NULL where nothing was ever
 * written. */
static const struct gs_aggregate *find_whole(struct gs_core *core, const struct gs_read_key *key, uint64_t *ret_group,
                                             struct gs_view **ret_view) {
    struct gs_slice type = key->aggregate_type;
    struct gs_slice id = key->aggregate_id;
    if (gs_volatile_ttl_ms(core, type) > 0) {
        const struct gs_volatile_cell *cell = gs_volatile_find(core, type, id);
        *ret_view = gs_volatile_view(core, cell, type, id);
        return cell != NULL ? cell->aggregate : NULL;
    }
    struct gs_cell *cell = gs_cell_find(core, type, id);
    *ret_view = cell != NULL ? gs_cell_tag(core, cell) : gs_cell_view(core, NULL, type, id);
    *ret_group = cell != NULL ? cell->last_group : 0;
    if (cell != NULL && gs_cell_quotes_erased(core, cell)) {
        return core->cells.empty;
    }
    return cell != NULL ? cell->aggregate : NULL;
}

static void read_entries(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    const struct gs_read_key *key = &command->request.read.keys[0];
    const struct gs_rules *rules = gs_rules_find(core, key->aggregate_type);
    const struct gs_cell *cell = gs_cell_find(core, key->aggregate_type, key->aggregate_id);
    uint64_t group = 0;
    command->result.read.level = cell != NULL && cell->warm->loaded_mono_ms != 0 ? cell->warm->level : 1;
    const struct gs_aggregate *aggregate = find_whole(core, key, &group, &command->result.read.views[0]);
    command->error = command->result.read.views[0] != NULL ? 0 : GS_ENOMEM;
    if (command->error == 0 && command->result.read.views[0]->exists) {
        command->error = gs_merges_write_entries(gs_merged_list(core), aggregate, rules != NULL ? &rules->schema : NULL,
                                                 &command->request.read.entries_path, command->request.read.entries,
                                                 &command->result.read.entries, &command->problem);
    }
    if (cell != NULL) {
        cell->warm->loaded_mono_ms = 0;
    }
    gs_group_answer(core, command, group, update);
}

static void read_readers(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    const struct gs_read_request *read = &command->request.read;
    const struct gs_slice type = read->keys[0].aggregate_type;
    const struct gs_slice id = read->keys[0].aggregate_id;
    const struct gs_cell *cell = gs_cell_find(core, type, id);
    uint8_t key[GS_CELL_KEY_MAX];
    struct gs_view *view = gs_view_new(gs_cell_key(type, id, key), (struct gs_slice){0}, (struct gs_slice){0});
    view->readers = gs_readers_among(gs_rules_find(core, type), id, gs_access_state(core, type, id), read->players,
                                     read->player_count);
    if (cell != NULL) {
        cell->warm->loaded_mono_ms = 0;
    }
    command->result.read.views[0] = view;
    gs_group_answer(core, command, cell != NULL ? cell->last_group : 0, update);
}

static void read_earlier(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    struct gs_document document = *command->request.read.earlier;
    const struct gs_rules *rules = gs_rules_find(core, document.type);
    struct gs_buffer json = {0};
    uint8_t key[GS_CELL_KEY_MAX];
    document.region = core->origins.self->region;
    document.home = gs_home_region(core, document.type, document.id);
    document.schema = rules != NULL ? &rules->schema : NULL;
    gs_document_write(&document, gs_registry_namer(core), &json);
    command->result.read.views[0] = gs_view_new(gs_cell_key(document.type, document.id, key),
                                                gs_slice_make(json.bytes, json.length), (struct gs_slice){0});
    gs_buffer_close(&json);
    command->result.read.views[0]->exists = gs_aggregate_is_visible(document.aggregate);
    command->result.read.views[0]->version = document.version;
    gs_update_answer(update, command);
}

/* Ends a player's read of several aggregates as soon as their views exceed the size of a response. The service cuts
 * small views down to the wanted fields, and checks the response itself. */
static int count_view(struct gs_command *command, const struct gs_view *view, uint64_t *bytes) {
    const struct gs_read_request *read = &command->request.read;
    if (command->meter == NULL || read->count == 1 || (read->fields.count > 0 && !view->is_part)) {
        return 0;
    }
    *bytes += view->json.length;
    return command->meter->methods->admit_size(command->meter, *bytes, &command->problem);
}

int gs_read_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_READ);
    if (command->request.read.region.length > 0) {
        command->result.read.failover = gs_failover_find(core, command->request.read.region);
        gs_update_answer(update, command);
        return 0;
    }
    /* The load comes first, because it brings the home, too. */
    if (gs_cold_holds_keys(core, command, command->request.read.keys, command->request.read.count, update) ||
        gs_home_holds_read(core, command, update)) {
        return 0;
    }
    size_t size = command->request.read.count * sizeof(struct gs_view *);
    struct gs_view **views = gs_arena_alloc(&command->arena, size + 1);
    uint64_t group = 0;
    command->result.read.level = 1;
    memset(views, 0, size);
    command->result.read.views = views;
    if (command->request.read.earlier != NULL) {
        read_earlier(core, command, update);
        return 0;
    }
    for (uint32_t i = 0; i < command->request.read.count && gs_expiry_any(core); i++) {
        const struct gs_read_key *key = &command->request.read.keys[i];
        gs_expiry_check(core, gs_cell_find(core, key->aggregate_type, key->aggregate_id));
    }
    command->error = gs_access_admit_read(core, command);
    if (command->error == 0 && command->request.read.players != NULL) {
        read_readers(core, command, update);
        return 0;
    }
    if (command->error == 0 && command->request.read.entries != NULL) {
        read_entries(core, command, update);
        return 0;
    }
    uint64_t bytes = 0;
    for (uint32_t i = 0; command->error == 0 && i < command->request.read.count; i++) {
        command->error = take_view(core, command->request.read.keys[i].aggregate_type,
                                   command->request.read.keys[i].aggregate_id, &command->request.read.fields,
                                   &command->result.read.views[i], &group, &command->result.read.level);
        command->error = command->error != 0 ? command->error : count_view(command, views[i], &bytes);
    }
    if (command->error != 0) {
        gs_update_answer(update, command);
        return 0;
    }
    publish_stored(core, command, update);
    gs_group_answer(core, command, group, update);
    return 0;
}

/* "type/id", which is how the names are ordered: the first of the page is the first name after it. */
static const uint8_t *list_key(const struct gs_list_request *request, struct gs_arena *arena, size_t *ret_length) {
    struct gs_slice type = request->type;
    struct gs_slice prefix = request->prefix;
    bool at_prefix = prefix.length > 0 && gs_slice_compare(request->after, prefix) < 0;
    struct gs_slice after = at_prefix ? prefix : request->after;
    uint8_t *key = gs_arena_alloc(arena, type.length + 1 + after.length + 1);
    *ret_length = type.length + 1 + after.length + (at_prefix ? 1 : 0);
    memcpy(key, type.bytes, type.length);
    key[type.length] = '/';
    if (after.length > 0) {
        memcpy(key + type.length + 1, after.bytes, after.length);
    }
    if (at_prefix) { /* the greatest below it: no id has such a byte */
        key[*ret_length - 2]--;
        key[*ret_length - 1] = 0xff;
    }
    return key;
}

/* The id in the entry's name if it is one that is listed; else empty. */
static struct gs_slice id_in(const struct gs_command *command, const struct gs_table_entry *entry) {
    size_t length = command->request.list.type.length;
    struct gs_slice prefix = command->request.list.prefix;
    if (entry == NULL || entry->key.length <= length + prefix.length || entry->key.bytes[length] != '/' ||
        memcmp(entry->key.bytes, command->request.list.type.bytes, length) != 0 ||
        (prefix.length > 0 && memcmp(entry->key.bytes + length + 1, prefix.bytes, prefix.length) != 0)) {
        return (struct gs_slice){0};
    }
    return gs_slice_make(entry->key.bytes + length + 1, entry->key.length - length - 1);
}

uint32_t gs_list_limit(const struct gs_command *command) {
    return command->request.list.limit < LIST_MAX ? command->request.list.limit : LIST_MAX;
}

static void begin_page(struct gs_command *command, uint32_t capacity) {
    command->result.list.views = gs_arena_alloc(&command->arena, capacity * sizeof(struct gs_view *));
    command->result.list.extras = gs_arena_alloc(&command->arena, capacity * sizeof(struct gs_slice));
    command->result.list.updated = gs_arena_alloc(&command->arena, capacity * sizeof(gs_hlc));
}

static void copy_fields(const struct gs_schema *schema, struct gs_command *command) {
    struct gs_list_result *page = &command->result.list;
    page->fields = gs_arena_alloc(&command->arena, schema->count * sizeof *page->fields);
    for (page->field_count = 0; page->field_count < schema->count; page->field_count++) {
        struct gs_schema_field *field = &page->fields[page->field_count];
        *field = (struct gs_schema_field){};
        gs_path_copy(&schema->fields[page->field_count].path, &command->arena, &field->path);
    }
}

enum { SURVEYED_BYTES_MAX = 4096 }; /* the packer leaves smaller aggregates unpacked */

/* Visiting all fields would unpack a large aggregate, so the service does that with a copy. */
static void add_extras(struct gs_core *core, struct gs_command *command, struct gs_slice id, uint32_t index) {
    const struct gs_slice type = command->request.list.type;
    const struct gs_rules *rules = gs_rules_find(core, type);
    const bool is_volatile = gs_volatile_ttl_ms(core, type) > 0;
    const struct gs_volatile_cell *brief = is_volatile ? gs_volatile_find(core, type, id) : NULL;
    struct gs_cell *cell = is_volatile ? NULL : gs_cell_find(core, type, id);
    const struct gs_aggregate *aggregate = brief != NULL ? brief->aggregate : cell != NULL ? cell->aggregate : NULL;
    aggregate = aggregate != NULL ? aggregate : core->cells.empty;
    struct gs_buffer extra = {0};
    struct gs_report report = {.core = core, .arena = &command->arena};
    const struct gs_schema *schema = rules != NULL ? &rules->schema : NULL;
    if (!command->request.list.with_states) {
        gs_aggregate_write_used_names(aggregate, schema, &extra);
    } else if (gs_aggregate_unpacked_bytes(aggregate) < SURVEYED_BYTES_MAX) {
        gs_hidden_write(aggregate, schema, &extra);
    } else {
        gs_aggregate_encode(aggregate, GS_ENCODE_FULL, &extra);
    }
    command->result.list.extras[index] = gs_report_slice(&report, gs_contents_of(&extra));
    command->result.list.updated[index] = cell != NULL ? cell->updated : 0;
    if (cell != NULL && cell->aggregate != NULL) {
        gs_cell_recount(core, cell); /* the aggregate caches parts of its encoding */
    }
    gs_buffer_close(&extra);
}

static int add_item(struct gs_core *core, struct gs_command *command, struct gs_slice id, uint64_t *group) {
    const struct gs_list_request *request = &command->request.list;
    struct gs_list_result *page = &command->result.list;
    uint8_t level = 0;
    int error = take_view(core, request->type, id, &request->fields, &page->views[page->view_count], group, &level);
    page->view_count += error == 0 ? 1 : 0;
    const bool has_extras = request->with_names || request->with_states;
    if (error == 0 && has_extras) {
        add_extras(core, command, id, page->view_count - 1);
    }
    return error;
}

void gs_list_found(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys, uint32_t count,
                   const char *next, uint64_t group, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_LIST);
    begin_page(command, count);
    for (uint32_t i = 0; i < count && command->error == 0; i++) {
        command->error = add_item(core, command, keys[i].aggregate_id, &group);
    }
    command->result.list.next = gs_slice_make(next, next != NULL ? strlen(next) : 0);
    gs_group_answer(core, command, command->error == 0 ? group : 0, update);
}

/* `group`: what is shown, or is shown no more, may be lost until that is stored. */
static int add_items(struct gs_core *core, struct gs_command *command, uint64_t *group) {
    uint32_t limit = gs_list_limit(command);
    size_t length = 0;
    const uint8_t *key = list_key(&command->request.list, &command->arena, &length);
    const struct gs_list_request *request = &command->request.list;
    const struct gs_rules *rules = request->with_states ? gs_rules_find(core, request->type) : NULL;
    begin_page(command, limit);
    if (rules != NULL) {
        copy_fields(&rules->schema, command);
    }
    struct gs_order_place place;
    struct gs_slice last = {0};
    const struct gs_order *listed =
        gs_volatile_ttl_ms(core, command->request.list.type) > 0 ? gs_volatile_listed(core) : &core->cells.listed;
    struct gs_slice id = id_in(command, gs_order_after(listed, gs_slice_make(key, length), &place));
    struct gs_list_result *page = &command->result.list;
    size_t bytes = strlen("{\"items\":["); /* of the response so far */
    struct gs_report report = {.core = core, .arena = &command->arena};
    const bool ids_only = command->request.list.ids_only;
    page->ids = ids_only ? gs_arena_alloc(&command->arena, limit * sizeof *page->ids) : NULL;
    for (; ids_only && id.length > 0 && page->id_count < limit; id = id_in(command, gs_order_next(listed, &place))) {
        last = page->ids[page->id_count++] = gs_report_slice(&report, id);
    }
    while (!ids_only && id.length > 0 && page->view_count < limit && bytes < LIST_BYTES_MAX) {
        if (listed == &core->cells.listed && core->stats.cold > 0 &&
            gs_cell_find(core, command->request.list.type, id)->aggregate == NULL) {
            GS_ASSERT(page->view_count > 0);
            break; /* gs_cold_holds_page has found that the page's states fill the cache */
        }
        int error = add_item(core, command, id, group);
        if (error != 0) {
            return error;
        }
        bytes += page->views[page->view_count - 1]->json.length + (page->view_count > 1 ? 1 : 0);
        bytes += request->with_names || request->with_states ? page->extras[page->view_count - 1].length : 0;
        last = id;
        id = id_in(command, gs_order_next(listed, &place));
    }
    page->next = id.length > 0 ? gs_report_slice(&report, last) : (struct gs_slice){0};
    return 0;
}

/* Names have a '/' behind the type, so all those of a type lie between the type with a '/' and with what comes next. */
void gs_list_count(const struct gs_core *core, const struct gs_list_request *request, struct gs_arena *arena,
                   uint64_t *ret_count) {
    static const struct gs_slice own[2] = {{(const uint8_t *)"gs.", 3}, {(const uint8_t *)"gs/", 3}};
    struct gs_slice type = request->type;
    struct gs_slice prefix = request->prefix;
    bool is_volatile = type.length > 0 && gs_volatile_ttl_ms(core, type) > 0;
    const struct gs_order *listed = is_volatile ? gs_volatile_listed(core) : &core->cells.listed;
    if (type.length == 0) {
        *ret_count = listed->count - gs_order_count(listed, own[0], own[1]);
        return;
    }
    size_t length = 0;
    const uint8_t *first = list_key(request, arena, &length);
    uint8_t *last = gs_arena_alloc(arena, type.length + 1 + prefix.length + 1);
    memcpy(last, type.bytes, type.length);
    last[type.length] = '/';
    if (prefix.length > 0) {
        memcpy(last + type.length + 1, prefix.bytes, prefix.length);
    }
    last[type.length + 1 + prefix.length] = 0xff;
    *ret_count =
        gs_order_count(listed, gs_slice_make(first, length), gs_slice_make(last, type.length + 1 + prefix.length + 1));
}

/* Names are in their order: behind a type's '/' comes what is greater than all of its aggregates. */
static void add_types(struct gs_command *command, const struct gs_order *listed, bool is_volatile) {
    struct gs_order_place place;
    const struct gs_table_entry *entry = gs_order_after(listed, gs_slice_make("", 0), &place);
    while (entry != NULL && !command->result.list.has_more_types) {
        const uint8_t *slash = memchr(entry->key.bytes, '/', entry->key.length);
        size_t length = slash != NULL ? (size_t)(slash - entry->key.bytes) : entry->key.length;
        uint8_t *last = gs_arena_alloc(&command->arena, length + 1);
        memcpy(last, entry->key.bytes, length);
        last[length] = '/' + 1;
        bool is_shown = length < 3 || memcmp(last, "gs.", 3) != 0;
        command->result.list.has_more_types = is_shown && command->result.list.type_count == GS_TYPES_MAX;
        if (is_shown && !command->result.list.has_more_types) {
            command->result.list.types[command->result.list.type_count++] = (struct gs_type_count){
                .type = gs_slice_make(last, length),
                .aggregates = 1 + gs_order_count(listed, entry->key, gs_slice_make(last, length + 1)),
                .is_volatile = is_volatile};
        }
        entry = gs_order_after(listed, gs_slice_make(last, length + 1), &place);
    }
}

static void add_diagnosis(const struct gs_core *core, struct gs_command *command) {
    static const char prefix[] = GS_SCHEMA_TYPE "/";
    const size_t length = sizeof prefix - 1;
    struct gs_list_result *result = &command->result.list;
    struct gs_order_place place;
    const struct gs_table_entry *entry = gs_order_after(&core->cells.listed, gs_slice_make(prefix, length), &place);
    for (; entry != NULL && entry->key.length > length && memcmp(entry->key.bytes, prefix, length) == 0;
         entry = gs_order_after(&core->cells.listed, entry->key, &place)) {
        const void *type = gs_arena_copy(&command->arena, entry->key.bytes + length, entry->key.length - length);
        result->has_more_types = result->has_more_types || result->type_count == GS_TYPES_MAX;
        if (result->has_more_types) {
            break;
        }
        result->types[result->type_count++] = (struct gs_type_count){.type = {type, entry->key.length - length}};
    }
    result->largest = gs_arena_copy(&command->arena, &core->cells.largest, sizeof core->cells.largest);
    for (size_t i = 0; i < GS_LARGEST_MAX; i++) {
        struct gs_large *item = &result->largest->items[i];
        const char *id = item->name + strcspn(item->name, "/");
        const struct gs_cell *cell =
            item->bytes > 0
                ? gs_cell_find(core, gs_slice_make(item->name, (size_t)(id - item->name)), gs_characters_of(id + 1))
                : NULL;
        item->bytes = cell != NULL && cell->listed ? item->bytes : 0;
    }
}

static void list_types(const struct gs_core *core, struct gs_command *command) {
    command->result.list.types = gs_arena_alloc(&command->arena, GS_TYPES_MAX * sizeof *command->result.list.types);
    add_types(command, &core->cells.listed, false);
    add_types(command, gs_volatile_listed(core), true);
    if (command->request.list.is_diagnosis) {
        add_diagnosis(core, command);
    }
}

void gs_list_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_LIST);
    if (command->request.list.where_count > 0 || command->request.list.order.length > 0) {
        gs_index_command(core, command, update);
        return;
    }
    if (command->request.list.count_only || command->request.list.types_only) {
        if (command->request.list.types_only) {
            list_types(core, command);
        } else {
            gs_list_count(core, &command->request.list, &command->arena, &command->result.list.count);
        }
        /* A list at a moment looks in the log for the deletion that has emptied a type. */
        gs_group_answer(core, command, command->request.list.with_states ? core->cells.unlisted_group : 0, update);
        return;
    }
    size_t length = 0;
    const uint8_t *key = list_key(&command->request.list, &command->arena, &length);
    struct gs_list_request page = command->request.list;
    page.limit = gs_list_limit(command);
    if (!page.ids_only && gs_cold_holds_page(core, command, &page, gs_slice_make(key, length), update)) {
        return;
    }
    uint64_t group = gs_volatile_ttl_ms(core, command->request.list.type) > 0 ? 0 : core->cells.unlisted_group;
    command->error = add_items(core, command, &group);
    gs_group_answer(core, command, command->error == 0 ? group : 0, update);
}
