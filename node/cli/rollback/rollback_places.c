#include "node/cli/rollback/rollback_places.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/rollback/rollback_search.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <string.h>

/* Beyond a small group, only a new path is an example, so that many timestamps do not hide one item. */
enum { SMALL_GROUP_MAX = 3, EXAMPLES_MAX = 8 };

struct gs_place_group {
    struct gs_table_entry entry; /* the key is "type /field: reason" */
    struct gs_place_group *next;
    struct gs_slice examples[EXAMPLES_MAX]; /* each is "type/id path: reason" */
    uint32_t example_count;
    uint64_t count;
    size_t reason_length; /* of the common end of these texts */
    bool offers_keep;
};

/* Returns the entry for a type, id, path and reason. A new one has `size` zeroed bytes. The hidden first byte of the
 * key is `kind`. */
static void *find_entry(struct gs_places *places, char kind, const struct gs_slice parts[4], size_t size) {
    static const char *const separators[] = {"", "/", " ", ""};
    struct gs_buffer key = {0};
    gs_buffer_byte(&key, (uint8_t)kind);
    for (int i = 0; i < 4; i++) {
        gs_buffer_text(&key, parts[i].length > 0 ? separators[i] : "");
        gs_terminal_escape(parts[i], &key);
    }
    void *entry = gs_rollback_intern(&places->known, &places->arena, gs_contents_of(&key), size);
    gs_buffer_close(&key);
    return entry;
}

static void write_json(struct gs_slice aggregate, struct gs_slice place, struct gs_buffer *out) {
    static const char *const names[] = {"aggregateType", "aggregateId", "path", "timer", "reason", "eventType"};
    gs_json_object(out, NULL);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct gs_slice value = gs_map_get(i < 2 ? aggregate : place, names[i]);
        if (value.length > 0) {
            gs_json_value(out, names[i], value);
        }
    }
    gs_json_end_object(out);
}

static struct gs_slice top_field_of(struct gs_slice path) {
    const uint8_t *end = path.length > 1 ? memchr(path.bytes + 1, '/', path.length - 1) : NULL;
    return end != NULL ? gs_slice_make(path.bytes, (size_t)(end - path.bytes)) : path;
}

void gs_places_add(struct gs_places *places, struct gs_slice aggregate, struct gs_slice place) {
    const struct gs_slice code = gs_map_text(place, "reason");
    const bool offers_keep = gs_slice_is(code, "deleted_aggregate");
    const struct gs_slice spared = offers_keep ? gs_map_text(place, "eventType") : gs_characters_of("");
    const struct gs_slice timer = gs_map_text(place, "timer");
    char timer_name[160];
    (void)snprintf(timer_name, sizeof timer_name, "timer/%.*s", (int)timer.length,
                   timer.length > 0 ? (const char *)timer.bytes : "");
    char reason[256];
    (void)snprintf(reason, sizeof reason, ": %.*s%s%.*s", (int)code.length, (const char *)code.bytes,
                   offers_keep ? "; to spare the deleting events, add --keep " : "", (int)spared.length,
                   (const char *)spared.bytes);
    struct gs_slice parts[] = {gs_map_text(aggregate, "aggregateType"), gs_map_text(aggregate, "aggregateId"),
                               timer.length > 0 ? gs_characters_of(timer_name) : gs_map_text(place, "path"),
                               gs_characters_of(reason)};
    const size_t known = places->known.count;
    const struct gs_table_entry *entry = find_entry(places, 'e', parts, sizeof *entry);
    if (places->known.count == known) {
        return;
    }
    write_json(aggregate, place, &places->json);
    parts[1].length = 0;
    find_entry(places, 'p', parts, sizeof *entry);
    const bool is_new_path = places->known.count == known + 2;
    parts[2] = top_field_of(parts[2]);
    struct gs_place_group *group = find_entry(places, 'g', parts, sizeof *group);
    if (group->count++ == 0) {
        *(places->last != NULL ? &places->last->next : &places->first) = group;
        places->last = group;
        group->reason_length = strlen(reason);
        group->offers_keep = offers_keep;
    }
    if (group->example_count < (is_new_path ? EXAMPLES_MAX : SMALL_GROUP_MAX)) {
        group->examples[group->example_count++] = entry->key;
    }
}

static void write_group(const struct gs_place_group *group, struct gs_buffer *out) {
    const struct gs_slice key = group->entry.key;
    const bool is_one_line = group->count > SMALL_GROUP_MAX || group->offers_keep;
    for (uint32_t i = 0; i < group->example_count; i++) {
        const bool ends_line = !is_one_line || i + 1 == group->count;
        gs_buffer_text(out, i > 0 && is_one_line ? ", " : "uncertain: ");
        gs_buffer_append(out, group->examples[i].bytes + 1,
                         group->examples[i].length - 1 - (ends_line ? 0 : group->reason_length));
        gs_buffer_text(out, ends_line ? "\n" : "");
    }
    if (group->count > group->example_count) {
        gs_buffer_printf(out, " and %" PRIu64 " more in ", group->count - group->example_count);
        gs_buffer_append(out, key.bytes + 1, key.length - 1);
        gs_buffer_printf(out, " (--json lists all %" PRIu64 ")\n", group->count);
    }
}

void gs_places_write(const struct gs_places *places, struct gs_buffer *out) {
    for (const struct gs_place_group *group = places->first; group != NULL; group = group->next) {
        write_group(group, out);
    }
}

void gs_places_close(struct gs_places *places) {
    gs_table_close(&places->known);
    gs_arena_close(&places->arena);
    gs_buffer_close(&places->json);
}
