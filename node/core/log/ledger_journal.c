#include "node/core/log/ledger_journal.h"

#include "gossip/batch.h"
#include "node/core/state/ledger.h"

#include <string.h>

/* Copies or empties the next entry. Returns true if it emptied it. */
static bool copy_entry(struct gs_reader *reader, gs_is_erased_fn is_erased, void *context, struct gs_buffer *out) {
    static const uint8_t empty[] = GS_LEDGER_EMPTY;
    uint8_t emptied[2 * GS_ID_BYTES_MAX + sizeof empty];
    const uint8_t *begin = reader->at;
    gs_read_array_exact(reader, 4);
    (void)gs_read_uint(reader);
    const uint32_t type_length = gs_read_u32(reader, GS_ID_BYTES_MAX);
    const uint32_t id_length = gs_read_u32(reader, GS_ID_BYTES_MAX);
    const struct gs_slice bytes = gs_read_bin(reader, SIZE_MAX);
    const size_t names = (size_t)type_length + id_length;
    if (reader->error != 0 || bytes.length <= names + sizeof empty ||
        !is_erased(context, gs_slice_make(bytes.bytes, type_length),
                   gs_slice_make(bytes.bytes + type_length, id_length))) {
        gs_buffer_append(out, begin, (size_t)(reader->at - begin));
        return false;
    }
    memcpy(emptied, bytes.bytes, names);
    memcpy(emptied + names, empty, sizeof empty);
    gs_write_array(out, 4);
    gs_write_uint(out, 0);
    gs_write_uint(out, type_length);
    gs_write_uint(out, id_length);
    gs_write_bin(out, emptied, names + sizeof empty);
    return true;
}

int gs_ledger_journal_erase(struct gs_buffer *entries, gs_is_erased_fn is_erased, void *context, bool *ret_changed) {
    struct gs_buffer out = {0};
    struct gs_reader reader;
    bool changed = false;
    gs_reader_init(&reader, entries->bytes, entries->length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at < reader.end) {
        changed = copy_entry(&reader, is_erased, context, &out) || changed;
    }
    if (reader.error != 0) {
        gs_buffer_close(&out);
        return GS_ECORRUPT;
    }
    gs_buffer_close(entries);
    *entries = out;
    *ret_changed = changed;
    return 0;
}
