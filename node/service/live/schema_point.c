#include "node/service/live/schema_point.h"

#include "node/core/rules/rules.h"
#include "node/history/locate.h"
#include "node/service/request/text.h"

int gs_schema_point_find(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                         uint64_t schema_version, struct gs_schema_point *ret_point) {
    const struct gs_slice schemas = gs_text_slice(GS_SCHEMA_TYPE);
    struct gs_history_entry schema = {0};
    const struct gs_history_range range = {.first = schema_version, .last = schema_version};
    uint64_t newest = 0;
    uint64_t version = 0;
    int error = reader->methods->version(reader, schemas, type, &newest);
    if (error != 0 || newest < schema_version) {
        return error != 0 ? error : GS_ENOTFOUND;
    }
    error = gs_locate_version(reader, schemas, type, range, &schema);
    error = error == 0 ? reader->methods->version(reader, type, id, &newest) : error;
    error = error == 0 ? gs_locate_before(reader, type, id, schema.position, schema.event, newest, &version) : error;
    if (error == 0) {
        *ret_point = (struct gs_schema_point){.position = schema.position, .version = version};
    }
    return error == GS_ENOTFOUND ? GS_EGONE : error;
}
