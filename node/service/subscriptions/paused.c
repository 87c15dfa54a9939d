#include "node/service/subscriptions/paused.h"

#include "node/service/subscriptions/statement.h"

#include <stdlib.h>

enum { ENTRY_MEMBERS = 3 };

void gs_paused_close(struct gs_paused *paused) {
    free(paused->origins);
    *paused = (struct gs_paused){0};
}

static uint32_t find(const struct gs_paused *paused, const gs_origin *origin) {
    uint32_t at = 0;
    while (at < paused->count && !gs_origin_equal(&paused->origins[at].origin, origin)) {
        at++;
    }
    return at;
}

struct gs_paused_origin gs_paused_get(const struct gs_paused *paused, const gs_origin *origin) {
    uint32_t at = find(paused, origin);
    return at < paused->count ? paused->origins[at] : (struct gs_paused_origin){.origin = *origin};
}

void gs_paused_set(struct gs_paused *paused, const struct gs_paused_origin *entry) {
    uint32_t at = find(paused, &entry->origin);
    if (at == paused->count) {
        gs_array_grow(NULL, &paused->origins, paused->count, &paused->capacity, 8, sizeof *entry);
        paused->count++;
    }
    paused->origins[at] = *entry;
}

void gs_paused_write(const struct gs_paused *paused, struct gs_buffer *out) {
    gs_write_array(out, paused->count);
    for (uint32_t i = 0; i < paused->count; i++) {
        gs_write_array(out, ENTRY_MEMBERS);
        gs_statement_write_origin(&paused->origins[i].origin, out);
        gs_write_uint(out, paused->origins[i].seq);
        gs_write_uint(out, paused->origins[i].stopped_ms);
    }
}

int gs_paused_read(struct gs_slice value, struct gs_paused *paused) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    int error = 0;
    for (uint32_t left = value.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0 && error == 0; left--) {
        struct gs_paused_origin entry;
        gs_read_array_exact(&reader, ENTRY_MEMBERS);
        entry.origin = gs_statement_read_origin(&reader);
        entry.seq = gs_read_uint(&reader);
        entry.stopped_ms = gs_read_uint(&reader);
        if (reader.error != 0) {
            error = GS_ECORRUPT;
        } else {
            gs_paused_set(paused, &entry);
        }
    }
    return error == 0 && reader.error != 0 ? GS_ECORRUPT : error;
}
