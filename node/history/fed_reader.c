#include "node/history/fed_reader.h"

#include <stdlib.h>

struct overlay {
    struct gs_history_methods methods; /* the reader points to this member */
    const struct gs_history_methods *engine;
    struct gs_commit_feed *feed;
    const _Atomic uint64_t *generation; /* the current one, to which the feed belongs */
    struct gs_log_span span;            /* of the transaction; zero until it is needed */
    uint64_t position;                  /* of the last record that came from the feed */
};

static struct overlay *overlay_of(const struct gs_history_reader *reader) {
    return (struct overlay *)reader->methods;
}

static bool has_position(struct gs_history_reader *reader, uint64_t position) {
    struct gs_log_span *span = &overlay_of(reader)->span;
    struct gs_base base = {0};
    uint64_t last = 0;
    if (span->last == 0 && reader->methods->extent(reader, &last, &(uint64_t){0}) == 0 &&
        reader->methods->base(reader, &base) == 0) {
        *span = (struct gs_log_span){.base = base.position, .last = last};
    }
    gs_base_close(&base);
    return span->base < position && position <= span->last;
}

static bool read_feed(struct gs_history_reader *reader, uint64_t position, const gs_origin *origin, uint64_t seq,
                      struct gs_buffer *ret_record) {
    struct overlay *overlay = overlay_of(reader);
    struct gs_fed_record found = {0};
    const bool is_valid = gs_commit_feed_find(overlay->feed, position, origin, seq, &found) &&
                          *overlay->generation == reader->generation && has_position(reader, found.row.position);
    if (is_valid) {
        gs_buffer_append(ret_record, found.row.record.bytes, found.row.record.length);
        overlay->position = found.row.position;
    }
    gs_fed_commit_release(found.commit);
    return is_valid;
}

static int record(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *ret_record) {
    return read_feed(reader, position, NULL, 0, ret_record)
               ? 0
               : overlay_of(reader)->engine->record(reader, position, ret_record);
}

static int origin_record(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position) {
    const struct overlay *overlay = overlay_of(reader);
    if (!read_feed(reader, overlay->position, origin, seq, ret_record)) {
        return overlay->engine->origin_record(reader, origin, seq, ret_record, ret_position);
    }
    if (ret_position != NULL) {
        *ret_position = overlay->position;
    }
    return 0;
}

static void end(struct gs_history_reader *reader) {
    struct overlay *overlay = overlay_of(reader);
    reader->methods = overlay->engine;
    free(overlay);
    reader->methods->end(reader);
}

void gs_fed_reader_attach(struct gs_history_reader *reader, struct gs_commit_feed *feed,
                          const _Atomic uint64_t *generation) {
    struct overlay *overlay = malloc(sizeof *overlay);
    *overlay = (struct overlay){
        .methods = *reader->methods, .engine = reader->methods, .feed = feed, .generation = generation};
    overlay->methods.record = record;
    overlay->methods.origin_record = origin_record;
    overlay->methods.end = end;
    reader->methods = &overlay->methods;
}
