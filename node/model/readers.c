#include "node/model/readers.h"

#include <stdlib.h>
#include <string.h>

static int compare(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

struct gs_readers *gs_readers_new(bool anybody, const struct gs_slice *players, uint32_t count) {
    size_t size = sizeof(struct gs_readers) + (count * sizeof *players);
    for (uint32_t i = 0; i < count; i++) {
        size += players[i].length;
    }
    struct gs_readers *readers = malloc(size);
    *readers = (struct gs_readers){.size = size, .count = count, .anybody = anybody};
    uint8_t *at = (uint8_t *)&readers->players[count];
    for (uint32_t i = 0; i < count; i++) {
        readers->players[i] = gs_slice_make(at, players[i].length);
        if (players[i].length > 0) {
            memcpy(at, players[i].bytes, players[i].length);
        }
        at += players[i].length;
    }
    qsort(readers->players, count, sizeof *players, compare);
    return readers;
}

bool gs_readers_have_name(const struct gs_readers *readers, struct gs_slice name) {
    return bsearch(&name, readers->players, readers->count, sizeof name, compare) != NULL;
}

bool gs_readers_include(const struct gs_readers *readers, const struct gs_player_names *player) {
    return readers != NULL && (readers->anybody || gs_readers_have_name(readers, gs_player_id(player)) ||
                               (player->sub.length > 0 && gs_readers_have_name(readers, player->sub)));
}

int gs_readers_reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EACCESS, NULL, "the access rules do not allow this player to read %.*s/%.*s",
                          (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
}

void gs_reader_change_write(const struct gs_reader_change *change, struct gs_buffer *out) {
    if (out->length + change->player.length >= GS_READER_CHANGES_BYTES_MAX) {
        out->failed = GS_ETOOBIG;
        return;
    }
    gs_write_str(out, change->type.bytes, change->type.length);
    gs_write_str(out, change->id.bytes, change->id.length);
    gs_write_str(out, change->player.bytes, change->player.length);
    gs_write_bool(out, change->is_loss);
    gs_write_bool(out, change->is_volatile);
    gs_write_uint(out, change->version);
    gs_write_bool(out, change->repeats_state);
    if (!change->repeats_state) {
        const bool fits = out->length + change->document.length <= (size_t)GS_READER_CHANGES_BYTES_MAX / 4 * 3;
        gs_write_bin(out, change->etag.bytes, change->etag.length);
        gs_write_bin(out, change->document.bytes, fits ? change->document.length : 0);
    }
}

bool gs_reader_change_read(struct gs_reader *reader, struct gs_reader_change *change) {
    if (reader->at == reader->end) {
        return false;
    }
    reader->nodes_left = UINT32_MAX;
    change->type = gs_read_str(reader, SIZE_MAX);
    change->id = gs_read_str(reader, SIZE_MAX);
    change->player = gs_read_str(reader, SIZE_MAX);
    change->is_loss = gs_read_bool(reader);
    change->is_volatile = gs_read_bool(reader);
    change->version = gs_read_uint(reader);
    change->repeats_state = gs_read_bool(reader);
    if (!change->repeats_state) {
        change->etag = gs_read_bin(reader, SIZE_MAX);
        change->document = gs_read_bin(reader, SIZE_MAX);
    }
    return reader->error == 0;
}
