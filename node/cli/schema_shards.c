#include "node/cli/schema_shards.h"

#include "node/cli/command_line.h"
#include "node/cli/schema_text.h"

#include <globalstate/json.h>

static uint32_t open_items(const struct gs_buffer *list, struct gs_reader *ret_reader) {
    const struct gs_slice items = gs_map_get(gs_slice_make(list->bytes, list->length), "items");
    gs_reader_init(ret_reader, items.bytes, items.length);
    ret_reader->nodes_left = UINT32_MAX;
    return gs_value_kind(items) == GS_KIND_ARRAY ? gs_read_array(ret_reader, UINT32_MAX) : 0;
}

static struct gs_slice find_schema(const struct gs_buffer *list, struct gs_slice type) {
    struct gs_reader reader;
    for (uint32_t left = open_items(list, &reader); left > 0; left--) {
        const struct gs_slice item = gs_skip_value(&reader);
        if (gs_slice_compare(gs_map_text(item, "aggregateType"), type) == 0) {
            return gs_map_get(item, "schema");
        }
    }
    return (struct gs_slice){0};
}

bool gs_schema_shards_equal(struct gs_slice a, struct gs_slice b) {
    struct gs_buffer differences = {0};
    if (a.length == 0 || b.length == 0) {
        return a.length == b.length;
    }
    gs_schema_text_compare(a, b, &differences);
    const bool is_equal = differences.length == 0 && differences.failed == 0;
    gs_buffer_close(&differences);
    return is_equal;
}

/* Reports the type of an item from the list of shard `owner`, unless an earlier shard lists that type too. */
static bool report_type(const struct gs_shards *shards, const struct gs_buffer *lists, uint32_t owner,
                        struct gs_slice item) {
    const struct gs_slice type = gs_map_text(item, "aggregateType");
    uint64_t differing = 0;
    for (uint32_t i = shards->first; i < shards->end; i++) {
        const struct gs_slice schema = find_schema(&lists[i], type);
        if (i < owner && schema.length > 0) {
            return false;
        }
        differing |= (uint64_t)!gs_schema_shards_equal(gs_map_get(item, "schema"), schema) << i;
    }
    if (differing != 0) {
        char same[GS_SHARDS_LIST_SIZE];
        char others[GS_SHARDS_LIST_SIZE];
        (void)gs_cli_fail(shards->command, "the schema of %.*s in %s is different or missing in %s", (int)type.length,
                          (const char *)type.bytes, gs_shards_list(gs_shards_selected(shards) & ~differing, same),
                          gs_shards_list(differing, others));
    }
    return differing != 0;
}

uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_buffer *lists) {
    uint32_t count = 0;
    for (uint32_t i = shards->first; i < shards->end && gs_shards_are_several(shards); i++) {
        struct gs_reader reader;
        for (uint32_t left = open_items(&lists[i], &reader); left > 0; left--) {
            count += report_type(shards, lists, i, gs_skip_value(&reader)) ? 1 : 0;
        }
    }
    return count;
}
