#include "node/service/live/schema_point.h"

#include "node/core/rules/rules.h"
#include "node/service/request/text.h"

/* The first retained event from version `first` to `last`, or GS_EGONE. */
static int find_entry(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t first,
                      uint64_t last, struct gs_history_entry *ret_entry) {
    const struct gs_history_range range = {.first = first, .last = last};
    uint32_t count = 0;
    const int error = reader->methods->entries(reader, type, id, &range, ret_entry, 1, &count);
    return error == 0 && count == 0 ? GS_EGONE : error;
}

static bool precedes(const struct gs_history_entry *a, const struct gs_history_entry *b) {
    return a->position < b->position || (a->position == b->position && a->event < b->event);
}

int gs_schema_point_find(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                         uint64_t schema_version, struct gs_schema_point *ret_point) {
    const struct gs_slice schemas = gs_text_slice(GS_SCHEMA_TYPE);
    struct gs_history_entry schema = {0};
    uint64_t newest_schema = 0;
    uint64_t low = 0;
    uint64_t high = 0;
    int error = reader->methods->version(reader, schemas, type, &newest_schema);
    error = error == 0 && newest_schema < schema_version ? GS_ENOTFOUND : error;
    error = error == 0 ? find_entry(reader, schemas, type, schema_version, schema_version, &schema) : error;
    error = error == 0 ? reader->methods->version(reader, type, id, &high) : error;
    while (error == 0 && low < high) {
        const uint64_t middle = high - ((high - low) / 2);
        struct gs_history_entry entry = {0};
        error = find_entry(reader, type, id, middle, high, &entry);
        if (error == 0 && precedes(&entry, &schema)) {
            low = entry.version;
        } else {
            high = middle - 1;
            error = error == GS_EGONE ? 0 : error;
        }
    }
    if (error == 0) {
        *ret_point = (struct gs_schema_point){.position = schema.position, .version = low};
    }
    return error;
}
