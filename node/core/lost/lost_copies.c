#include "node/core/lost/lost_copies.h"

#include "gossip/message.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/removed_events.h"
#include "node/core/forks/saved_records.h"
#include "node/core/lost/private.h"
#include "node/core/replica.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { OFFER = 0, REQUEST = 1, PART = 2, SETTLED = 3 };

enum {
    OFFER_MS = 5000,
    PATIENCE_MS = 15000, /* for a part */
    PART_BYTES = 1024 * 1024,
    COPY_BYTES_MAX = 16 * 1024 * 1024,
    DISMISSALS_MAX = 16384 /* further ones have an effect only in the region that makes them */
};

static bool is_offered(const struct gs_import_note *note) {
    return note->is_listed && !note->finished;
}

static bool has_id(const struct gs_import_note *note, const uint8_t *id) {
    return note->is_suspension && memcmp(note->id, id, GS_LIST_ID_SIZE) == 0;
}

/* Prefers an original to its copy. Returns NULL if this node has loaded neither. */
static const struct gs_import_note *find_note(const struct gs_import *import, const uint8_t *id) {
    const struct gs_import_note *found = NULL;
    for (uint32_t i = 0; i < import->note_count; i++) {
        found = has_id(&import->notes[i], id) && (found == NULL || found->is_copy) ? &import->notes[i] : found;
    }
    return found;
}

static void add_dismissal(struct gs_lost_copies *copies, const struct gs_lost_dismissal *wanted, bool *has_changed) {
    for (uint32_t i = 0; i < copies->count; i++) {
        struct gs_lost_dismissal *known = &copies->dismissals[i];
        if (memcmp(known->id, wanted->id, GS_LIST_ID_SIZE) == 0 && gs_origin_equal(&known->origin, &wanted->origin)) {
            *has_changed = *has_changed || wanted->seq > known->seq;
            known->seq = wanted->seq > known->seq ? wanted->seq : known->seq;
            return;
        }
    }
    if (copies->count == DISMISSALS_MAX) {
        return;
    }
    gs_array_reserve((void **)&copies->dismissals, &copies->capacity, copies->count, sizeof *wanted);
    copies->dismissals[copies->count++] = *wanted;
    *has_changed = true;
}

static void read_dismissals(struct gs_lost_copies *copies, struct gs_reader *reader, bool *has_changed) {
    for (uint32_t left = gs_read_array(reader, 3 * DISMISSALS_MAX) / 3; left > 0; left--) {
        struct gs_lost_dismissal dismissal;
        gs_read_bin_exact(reader, dismissal.id, GS_LIST_ID_SIZE);
        gs_read_bin_exact(reader, dismissal.origin.bytes, GS_ORIGIN_SIZE);
        dismissal.seq = gs_read_uint(reader);
        if (reader->error == 0) {
            add_dismissal(copies, &dismissal, has_changed);
        }
    }
}

static void write_dismissals(const struct gs_lost_copies *copies, struct gs_buffer *out) {
    gs_write_array(out, 3 * copies->count);
    for (uint32_t i = 0; i < copies->count; i++) {
        gs_write_bin(out, copies->dismissals[i].id, GS_LIST_ID_SIZE);
        gs_write_bin(out, copies->dismissals[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(out, copies->dismissals[i].seq);
    }
}

/* Call it before the notes change. If only they survived a crash, a peer's copy would bring the events back. */
static void save_dismissals(struct gs_core *core) {
    struct gs_buffer bytes = {0};
    core->lost_copies->offer_mono_ms = 0;
    write_dismissals(core->lost_copies, &bytes);
    gs_update_note(&core->later, GS_NOTE_LOST_DISMISSALS, &bytes);
}

/* Also removes a copy of a note that this region has made again, because it was restored to a time before its return.
 */
static void apply_dismissals(struct gs_core *core) {
    const struct gs_import *import = core->import;
    for (uint32_t i = 0; i < import->note_count; i++) {
        const struct gs_import_note *note = &import->notes[i];
        if (is_offered(note) && find_note(import, note->id) != note) {
            gs_import_dismiss(core, note, NULL, UINT64_MAX);
        }
        for (uint32_t j = 0; is_offered(note) && j < core->lost_copies->count; j++) {
            const struct gs_lost_dismissal *dismissal = &core->lost_copies->dismissals[j];
            if (has_id(note, dismissal->id)) {
                gs_import_dismiss(core, note, &dismissal->origin, dismissal->seq);
            }
        }
    }
}

void gs_lost_copies_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    read_dismissals(core->lost_copies, &reader, &(bool){false});
}

void gs_lost_copies_dismiss(struct gs_core *core, struct gs_slice origin, uint64_t last_seq) {
    struct gs_import *import = core->import;
    struct gs_lost_dismissal dismissal = {0};
    bool has_changed = false;
    if (!gs_hex_parse(origin, dismissal.origin.bytes, GS_ORIGIN_SIZE)) {
        return;
    }
    for (uint32_t i = 0; i < import->item_count; i++) {
        const struct gs_import_item *item = &import->items[i];
        if (!item->done && import->notes[item->note].is_listed && item->seq <= last_seq &&
            gs_origin_equal(&item->origin, &dismissal.origin)) {
            memcpy(dismissal.id, import->notes[item->note].id, GS_LIST_ID_SIZE);
            dismissal.seq = item->seq;
            add_dismissal(core->lost_copies, &dismissal, &has_changed);
        }
    }
    if (has_changed) {
        save_dismissals(core);
    }
    gs_import_dismiss(core, NULL, &dismissal.origin, last_seq);
}

/* Takes `body`. */
static void send_body(gs_peer peer, struct gs_buffer *body, struct gs_update *update) {
    struct gs_buffer message = {0};
    gs_message_write_lost(gs_slice_make(body->bytes, body->length), &message);
    gs_buffer_close(body);
    gs_update_send_in(update, peer, GS_LANE_BULK, &message);
}

static void offer(const struct gs_core *core, gs_peer peer, struct gs_update *update) {
    const struct gs_import *import = core->import;
    struct gs_buffer body = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < import->note_count; i++) {
        count += is_offered(&import->notes[i]) ? 1 : 0;
    }
    if (count == 0 && core->lost_copies->count == 0) {
        return;
    }
    gs_write_array(&body, 3);
    gs_write_uint(&body, OFFER);
    write_dismissals(core->lost_copies, &body);
    gs_write_array(&body, count);
    for (uint32_t i = 0; i < import->note_count; i++) {
        if (is_offered(&import->notes[i])) {
            gs_write_bin(&body, import->notes[i].id, GS_LIST_ID_SIZE);
        }
    }
    send_body(peer, &body, update);
}

/* Writes the message that says which events of a note are no longer listed. [first, end) are its items. */
static void write_marks(const struct gs_import_note *note, const struct gs_import_item *first,
                        const struct gs_import_item *end, struct gs_buffer *out) {
    const size_t size = ((size_t)note->event_count + 7) / 8;
    uint8_t *bits = calloc(size, 1);
    for (const struct gs_import_item *item = first; item < end; item++) {
        bits[item->position / 8] |= (uint8_t)(item->done << item->position % 8);
    }
    gs_write_array(out, 4);
    gs_write_uint(out, SETTLED);
    gs_write_bin(out, note->id, GS_LIST_ID_SIZE);
    gs_write_uint(out, note->event_count);
    gs_write_bin(out, bits, size);
    free(bits);
}

/* Takes `bytes`. */
static void save_marks(struct gs_core *core, const uint8_t id[GS_LIST_ID_SIZE], struct gs_buffer *bytes) {
    char name[GS_NOTE_NAME_MAX + 1] = GS_NOTE_LOST_MARKS;
    sodium_bin2hex(name + strlen(GS_NOTE_LOST_MARKS), 2 * GS_LIST_ID_SIZE + 1, id, GS_LIST_ID_SIZE);
    gs_update_note(&core->later, name, bytes);
}

/* A note is deleted with its last listed event, so dismissals must then replace its marks. */
static void review_note(struct gs_core *core, const struct gs_import_item *first, const struct gs_import_item *end,
                        struct gs_update *update) {
    struct gs_import_note *note = &core->import->notes[first->note];
    bool was_listed = false;
    bool has_changed = false;
    ptrdiff_t done = 0;
    for (const struct gs_import_item *item = first; item < end; item++) {
        was_listed = was_listed || item->error != 0;
        done += item->done;
    }
    const bool is_empty = done == end - first && was_listed && find_note(core->import, note->id) == note;
    for (const struct gs_import_item *item = first; is_empty && item < end; item++) {
        struct gs_lost_dismissal dismissal = {.origin = item->origin, .seq = item->seq};
        memcpy(dismissal.id, note->id, GS_LIST_ID_SIZE);
        const bool is_last = item + 1 == end || !gs_origin_equal(&item->origin, &item[1].origin);
        if (is_last) {
            add_dismissal(core->lost_copies, &dismissal, &has_changed);
        }
    }
    if (has_changed) {
        save_dismissals(core);
    }
    if (note->is_unsaved && done < end - first) {
        struct gs_buffer bytes = {0};
        note->is_unsaved = false;
        write_marks(note, first, end, &bytes);
        save_marks(core, note->id, &bytes);
    }
    if (note->is_unsaved) {
        gs_import_save_note(core, first->note);
    }
    const bool tells = update != NULL && done > 0 && is_offered(note) && note->event_count <= 8 * PART_BYTES;
    for (uint32_t i = 0; tells && i < core->peers.count; i++) {
        struct gs_buffer body = {0};
        write_marks(note, first, end, &body);
        send_body(core->peers.list[i].id, &body, update);
    }
}

/* Without `update`, this tells no peer. */
static void review_notes(struct gs_core *core, struct gs_update *update) {
    const struct gs_import *import = core->import;
    for (uint32_t first = 0, end = 0; first < import->item_count; first = end) {
        while (end < import->item_count && import->items[end].note == import->items[first].note) {
            end++;
        }
        review_note(core, import->items + first, import->items + end, update);
    }
}

void gs_lost_copies_hasten(struct gs_core *core) {
    core->lost_copies->offer_mono_ms = 0;
}

void gs_lost_copies_save(struct gs_core *core) {
    core->lost_copies->offer_mono_ms = 0;
    review_notes(core, NULL);
}

void gs_lost_copies_settle(struct gs_core *core, const struct gs_lost_place *place) {
    struct gs_import_item *item = place->index < core->import->item_count ? &core->import->items[place->index] : NULL;
    if (item != NULL && !item->done && gs_import_is_only_listed(item) && item->seq == place->event.seq &&
        gs_origin_equal(&item->origin, &place->event.origin)) {
        gs_import_settle(core->import, item);
    }
}

int gs_lost_copies_tick(struct gs_core *core, struct gs_update *update) {
    if (core->mono_ms < core->lost_copies->offer_mono_ms) {
        return 0;
    }
    apply_dismissals(core);
    review_notes(core, update);
    core->lost_copies->offer_mono_ms = core->mono_ms + OFFER_MS;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        offer(core, core->peers.list[i].id, update);
    }
    return 0;
}

static void request_part(struct gs_core *core, gs_peer peer, struct gs_update *update) {
    struct gs_lost_copies *copies = core->lost_copies;
    struct gs_buffer body = {0};
    copies->fetch_mono_ms = core->mono_ms + PATIENCE_MS;
    gs_write_array(&body, 3);
    gs_write_uint(&body, REQUEST);
    gs_write_bin(&body, copies->wanted, GS_LIST_ID_SIZE);
    gs_write_uint(&body, copies->received.length);
    send_body(peer, &body, update);
}

/* The choice is random, so that a note that this node rejects does not hold up the others. */
static void take_offer(struct gs_core *core, gs_peer peer, struct gs_reader *reader, struct gs_update *update) {
    struct gs_lost_copies *copies = core->lost_copies;
    bool has_changed = false;
    read_dismissals(copies, reader, &has_changed);
    if (has_changed) {
        save_dismissals(core);
    }
    if (has_changed) {
        apply_dismissals(core);
    }
    if (core->mono_ms < copies->fetch_mono_ms || core->import->copied_bytes + COPY_BYTES_MAX > GS_IMPORT_BYTES_MAX) {
        return;
    }
    uint32_t lacking = 0;
    gs_buffer_close(&copies->received);
    for (uint32_t left = gs_read_array(reader, UINT32_MAX); left > 0 && reader->error == 0; left--) {
        uint8_t id[GS_LIST_ID_SIZE];
        gs_read_bin_exact(reader, id, sizeof id);
        if (reader->error == 0 && find_note(core->import, id) == NULL && gs_rng_below(&core->rng, ++lacking) == 0) {
            memcpy(copies->wanted, id, sizeof id);
        }
    }
    if (lacking > 0) {
        request_part(core, peer, update);
    }
}

/* An erasure or a dismissal can change the note between two requests, so each part has a hash of the whole. */
static void take_request(struct gs_core *core, gs_peer peer, struct gs_reader *reader, struct gs_update *update) {
    uint8_t id[GS_LIST_ID_SIZE];
    struct gs_buffer whole = {0};
    struct gs_buffer body = {0};
    gs_hash hash;
    gs_read_bin_exact(reader, id, sizeof id);
    const size_t offset = gs_read_u32(reader, COPY_BYTES_MAX);
    const struct gs_import_note *note = reader->error == 0 ? find_note(core->import, id) : NULL;
    if (note == NULL || !is_offered(note)) {
        return;
    }
    gs_import_write_note(core->import, note, &whole);
    if (offset < whole.length) {
        const size_t left = whole.length - offset;
        gs_hash_bytes("gs-lost-copy-v1", whole.bytes, whole.length, &hash);
        gs_write_array(&body, 6);
        gs_write_uint(&body, PART);
        gs_write_bin(&body, id, sizeof id);
        gs_write_bin(&body, hash.bytes, GS_HASH_SIZE);
        gs_write_uint(&body, whole.length);
        gs_write_uint(&body, offset);
        gs_write_bin(&body, whole.bytes + offset, left < PART_BYTES ? left : PART_BYTES);
    }
    gs_buffer_close(&whole);
    if (body.length != 0) {
        send_body(peer, &body, update);
    }
}

static int take_part(struct gs_core *core, gs_peer peer, struct gs_reader *reader, struct gs_update *update) {
    struct gs_lost_copies *copies = core->lost_copies;
    uint8_t id[GS_LIST_ID_SIZE];
    gs_hash hash;
    gs_read_bin_exact(reader, id, sizeof id);
    gs_read_bin_exact(reader, hash.bytes, GS_HASH_SIZE);
    const size_t total = gs_read_u32(reader, COPY_BYTES_MAX);
    const size_t offset = gs_read_u32(reader, COPY_BYTES_MAX);
    const struct gs_slice part = gs_read_bin(reader, PART_BYTES);
    if (reader->error != 0 || part.length == 0 || memcmp(id, copies->wanted, sizeof id) != 0 ||
        find_note(core->import, id) != NULL || offset != copies->received.length ||
        (offset > 0 && memcmp(&hash, &copies->hash, sizeof hash) != 0)) {
        return 0;
    }
    copies->hash = hash;
    gs_buffer_append(&copies->received, part.bytes, part.length);
    int error = 0;
    if (copies->received.length < total) {
        request_part(core, peer, update);
        return 0;
    }
    const struct gs_slice note = gs_slice_make(copies->received.bytes, total);
    /* Operators repeat what is listed, so a peer must not be able to invent an event of another region. */
    if (gs_saved_records_verify(note, core->config.trust, &core->config.cluster, true) == 0) {
        copies->fetch_mono_ms = 0;
        error = gs_import_add_copy(core, id, note);
    }
    gs_buffer_close(&copies->received);
    if (error == 0) {
        apply_dismissals(core);
    }
    return error;
}

/* Returns true if a note has the id. A stored note of a fork lists nothing until its events have been tried again. */
static bool apply_marks(struct gs_import *import, struct gs_reader *reader, bool is_stored,
                        uint8_t ret_id[GS_LIST_ID_SIZE]) {
    gs_read_bin_exact(reader, ret_id, GS_LIST_ID_SIZE);
    const uint64_t count = gs_read_u32(reader, UINT32_MAX);
    const struct gs_slice bits = gs_read_bin(reader, PART_BYTES);
    bool is_found = false;
    for (uint32_t i = 0; reader->error == 0 && bits.length == (count + 7) / 8 && i < import->item_count; i++) {
        struct gs_import_item *item = &import->items[i];
        struct gs_import_note *note = &import->notes[item->note];
        const bool fits = note->event_count == count && memcmp(note->id, ret_id, GS_LIST_ID_SIZE) == 0;
        const bool is_marked = fits && !item->done && (bits.bytes[item->position / 8] >> item->position % 8 & 1) != 0;
        if (is_marked && is_offered(note) && gs_import_is_only_listed(item)) {
            gs_import_settle(import, item);
        } else if (is_marked && is_stored && !note->is_suspension) {
            item->done = note->is_unsaved = true;
            import->untried--;
        }
        is_found = is_found || fits;
    }
    return is_found;
}

int gs_lost_copies_recover_marks(struct gs_core *core, struct gs_slice bytes) {
    gs_buffer_append(&core->lost_copies->marks, bytes.bytes, bytes.length);
    return 0;
}

void gs_lost_copies_start(struct gs_core *core) {
    struct gs_buffer *marks = &core->lost_copies->marks;
    struct gs_reader reader;
    gs_reader_init(&reader, marks->bytes, marks->length);
    while (reader.error == 0 && reader.at != reader.end) {
        uint8_t id[GS_LIST_ID_SIZE] = {0};
        (void)gs_read_array(&reader, 4);
        (void)gs_read_uint(&reader);
        if (!apply_marks(core->import, &reader, true, id)) {
            save_marks(core, id, &(struct gs_buffer){0});
        }
    }
    gs_buffer_close(marks);
}

static void take_settled(struct gs_core *core, struct gs_reader *reader) {
    if (apply_marks(core->import, reader, false, (uint8_t[GS_LIST_ID_SIZE]){0})) {
        review_notes(core, NULL);
    }
}

int gs_lost_copies_receive(struct gs_core *core, gs_peer peer, struct gs_slice body, struct gs_update *update) {
    struct gs_reader reader;
    gs_reader_init(&reader, body.bytes, body.length);
    reader.nodes_left = UINT32_MAX; /* nothing is nested */
    (void)gs_read_array(&reader, UINT32_MAX);
    const uint64_t kind = gs_read_uint(&reader);
    if (reader.error != 0) {
        return 0;
    }
    if (kind == OFFER) {
        take_offer(core, peer, &reader, update);
        return 0;
    }
    if (kind != REQUEST) {
        if (kind == PART) {
            return take_part(core, peer, &reader, update);
        }
        if (kind == SETTLED) {
            take_settled(core, &reader);
        }
        return 0;
    }
    take_request(core, peer, &reader, update);
    return 0;
}

void gs_lost_copies_close(struct gs_core *core) {
    free(core->lost_copies->dismissals);
    gs_buffer_close(&core->lost_copies->marks);
    gs_buffer_close(&core->lost_copies->received);
}
