#include "node/store/log/cluster_id.h"

#include "node/store/log/damage.h"

#include <string.h>

static int read_record(struct gs_history_reader *reader, uint64_t position, gs_cluster *ret_cluster) {
    struct gs_buffer bytes = {0};
    struct gs_record record;
    struct gs_batch_head head = {.count = 0};
    int error = reader->methods->record(reader, position, &bytes);
    if (error == 0 && (gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record) != 0 ||
                       gs_batch_read_head(record.batch.bytes, record.batch.length, &head) != 0)) {
        error = GS_ECORRUPT;
    }
    *ret_cluster = error == 0 ? head.cluster : *ret_cluster;
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? GS_ECORRUPT : error;
}

static int read_records(struct gs_history_reader *reader, gs_cluster *ret_cluster) {
    gs_cluster cluster = {0};
    uint64_t last = UINT64_MAX;
    uint64_t indexed = 0;
    uint32_t intact = 0;
    bool is_confirmed = false;
    for (uint64_t position = 1; !is_confirmed && position <= last && position <= GS_DAMAGED_MAX; position++) {
        const gs_cluster previous = cluster;
        const int error = read_record(reader, position, &cluster);
        if (error == GS_ECORRUPT && last == UINT64_MAX) { /* only now, because this waits for a lock on the index */
            last = 0;
            const int extent_error =
                reader->methods->extent(reader, &last, &indexed); /* it also reports the index's damage */
            if (last == 0) {
                return extent_error != 0 ? extent_error : GS_ENOTFOUND;
            }
        }
        if (error != 0 && error != GS_ECORRUPT) {
            return error;
        }
        is_confirmed = error == 0 && intact++ > 0 && memcmp(&previous, &cluster, sizeof cluster) == 0;
    }
    if (!is_confirmed && intact != 1) {
        return GS_ECORRUPT;
    }
    *ret_cluster = cluster;
    return 0;
}

int gs_log_read_cluster(struct gs_history_reader *reader, gs_cluster *ret_cluster) {
    struct gs_base base = {0};
    int error = reader->methods->base(reader, &base);
    if (error == 0 && base.position > 0) {
        *ret_cluster = base.cluster;
    } else if (error == 0) {
        error = read_records(reader, ret_cluster);
    }
    gs_base_close(&base);
    return error;
}
