#include "node/store/log/row.h"

#include "gossip/bytes.h"
#include "gossip/sealed.h"

#include <string.h>

void gs_log_row_checksum(const struct gs_log_row *row, uint8_t ret_checksum[GS_LOG_CHECKSUM_SIZE]) {
    uint8_t numbers[GS_ORIGIN_SIZE + 3 * 8];
    memcpy(numbers, row->origin.bytes, GS_ORIGIN_SIZE);
    gs_put_be(numbers + GS_ORIGIN_SIZE, row->position, 8);
    gs_put_be(numbers + GS_ORIGIN_SIZE + 8, row->first_seq, 8);
    gs_put_be(numbers + GS_ORIGIN_SIZE + 16, row->last_seq, 8);
    gs_hash16("gs-log-row-v1", numbers, sizeof numbers, row->record.bytes, row->record.length, ret_checksum);
}

int gs_log_row_head(const struct gs_log_row *row, struct gs_head *ret_head) {
    struct gs_batch_head batch;
    if (gs_record_parse_head(row->record, NULL, &batch) != 0 || !gs_origin_equal(&batch.origin, &row->origin) ||
        gs_batch_last_seq(&batch) != row->last_seq) {
        return GS_ECORRUPT;
    }
    *ret_head = (struct gs_head){.origin = row->origin, .seq = row->last_seq, .hash = batch.hash};
    return 0;
}

int gs_log_row_of(uint64_t position, struct gs_slice bytes, struct gs_log_row *ret_row) {
    struct gs_batch_head head;
    if (gs_record_parse_head(bytes, NULL, &head) != 0) {
        return GS_EFORMAT;
    }
    *ret_row = (struct gs_log_row){.position = position,
                                   .origin = head.origin,
                                   .first_seq = head.first_seq,
                                   .last_seq = gs_batch_last_seq(&head),
                                   .record = bytes};
    return 0;
}

int gs_log_decode(struct gs_slice bytes, struct gs_arena *arena, struct gs_record *ret_record,
                  struct gs_batch_head *ret_head, struct gs_event **ret_events) {
    int error = gs_record_parse(bytes, ret_record);
    error = error != 0 ? error : gs_batch_read_head(ret_record->batch.bytes, ret_record->batch.length, ret_head);
    return error != 0 ? error : gs_batch_decode(ret_head, arena, ret_events);
}
