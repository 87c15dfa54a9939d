/* Writes the narrow rows of events, and the labels that they refer to (README.md). */
#include "node/base/items.h"
#include "node/store/postgres/compact/event_template.h"
#include "node/store/postgres/compact/phrases.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/project.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* The node begins with new labels after either of these. The first bounds its memory. The second keeps the index
     * entries of the actors that are active now on few pages. */
    LABEL_BYTES_MAX = 16 * 1024 * 1024,
    LABELED_ROWS_MAX = 4 * 1000 * 1000,
    CANDIDATES = 4096,
    CHANGE_FIELD = 6,
    TEMPLATE_AGGREGATES_MIN = 4 /* so many aggregates use a template before it is stored */
};

enum label_kind { ACTOR, WHOLE, TEMPLATE };

struct label {
    struct gs_table_entry entry;
    uint64_t number;
    uint8_t key[];
};

/* A template that too few aggregates have used so far. */
struct candidate {
    uint64_t hash;
    uint64_t aggregates[TEMPLATE_AGGREGATES_MIN - 1]; /* 0 where there is none yet */
};

struct gs_pg_labels {
    uint64_t first, next; /* numbers; `first` is stored as projection.open_labels */
    uint64_t rows;
    size_t bytes;
    struct gs_table table;
    struct gs_arena arena; /* owns the labels */
    struct candidate candidates[CANDIDATES];
    struct gs_buffer new_actors, new_shapes; /* COPY data */
    struct gs_event_template template;
    struct gs_buffer key, text; /* of the event under way */
};

static void forget(struct gs_pg_projector *projector) {
    struct gs_pg_labels *labels = projector->labels;
    if (labels != NULL) {
        gs_table_close(&labels->table);
        gs_arena_close(&labels->arena);
        gs_buffer_close(&labels->new_actors);
        gs_buffer_close(&labels->new_shapes);
        gs_event_template_close(&labels->template);
        gs_buffer_close(&labels->key);
        gs_buffer_close(&labels->text);
        free(labels);
        projector->labels = NULL;
    }
}

static int begin(struct gs_pg_projector *projector) {
    struct gs_pg_labels *labels = projector->labels;
    uint64_t first = 0;
    int error = gs_pg_query_number(&projector->link, "open_labels", &first);
    if (error != 0 || (labels != NULL && labels->first == first && labels->bytes < LABEL_BYTES_MAX &&
                       labels->rows < LABELED_ROWS_MAX)) {
        return error;
    }
    forget(projector);
    projector->labels = labels = calloc(1, sizeof *labels);
    randombytes_buf(labels->table.secret, sizeof labels->table.secret);
    error = gs_pg_query_number(&projector->link, "renew_labels", &labels->first);
    labels->next = labels->first;
    return error;
}

/* Counts a use of the template in `labels->key`, and returns whether enough aggregates have used it. */
static bool is_common(struct gs_pg_labels *labels, uint64_t aggregate) {
    uint64_t hash = 0;
    crypto_shorthash((uint8_t *)&hash, labels->key.bytes, labels->key.length, labels->table.secret);
    struct candidate *candidate = &labels->candidates[hash % CANDIDATES];
    if (candidate->hash != hash) {
        *candidate = (struct candidate){.hash = hash};
    }
    for (int i = 0; i < TEMPLATE_AGGREGATES_MIN - 1; i++) {
        if (candidate->aggregates[i] == 0 || candidate->aggregates[i] == aggregate) {
            candidate->aggregates[i] = aggregate;
            return false;
        }
    }
    return true;
}

static void put_label(struct gs_pg_labels *labels, const struct gs_pg_event *event, enum label_kind kind) {
    struct gs_buffer *rows = kind == ACTOR ? &labels->new_actors : &labels->new_shapes;
    gs_pg_copy_row(rows, kind == ACTOR ? 3 : 6);
    gs_pg_put_int8(rows, labels->next);
    gs_pg_put_time(rows, gs_pg_month_start(event->month));
    gs_pg_put_text(rows, kind == ACTOR ? event->actor : event->event->event_type);
    if (kind == TEMPLATE) {
        gs_event_template_put(&labels->template, rows);
    }
    for (int i = 0; kind == WHOLE && i < GS_PG_EVENT_PARTS; i++) {
        gs_pg_put_null(rows);
    }
}

/* Finds or adds the event's label of that kind. The number is 0 for a template that is not common. */
static uint64_t find_label(struct gs_pg_labels *labels, const struct gs_pg_event *event, enum label_kind kind) {
    const struct gs_slice name = kind == ACTOR ? event->actor : event->event->event_type;
    const int32_t prefix[] = {(int32_t)kind, event->month, (int32_t)name.length};
    struct gs_buffer *key = &labels->key;
    key->length = 0;
    gs_buffer_append(key, prefix, sizeof prefix);
    gs_buffer_append(key, name.bytes, name.length);
    gs_buffer_append(key, labels->template.pattern.bytes, kind == TEMPLATE ? labels->template.pattern.length : 0);
    struct label *label = (struct label *)gs_table_find(&labels->table, gs_contents_of(key));
    if (label != NULL || (kind == TEMPLATE && !is_common(labels, event->aggregate))) {
        return label != NULL ? label->number : 0;
    }
    label = gs_arena_alloc(&labels->arena, sizeof *label + key->length);
    put_label(labels, event, kind);
    memcpy(label->key, key->bytes, key->length);
    label->entry.key = gs_slice_make(label->key, key->length);
    label->number = labels->next;
    labels->next += 2;
    labels->bytes += sizeof *label + key->length;
    gs_table_insert(&labels->table, &label->entry);
    return label->number;
}

static uint8_t nibble_of(uint8_t character) {
    switch (character) {
    case ',':
        return 0xa;
    case '-':
        return 0xb;
    case '.':
        return 0xc;
    case '+':
        return 0xd;
    case 'e':
    case 'E':
        return 0xe;
    default:
        return (uint8_t)(character - '0');
    }
}

/* Appends a column with two characters in each byte, and overwrites `text`. A comma fills the last byte. */
static void put_nibbles(struct gs_buffer *row, struct gs_buffer *text) {
    for (size_t at = 0; at < text->length; at += 2) {
        const uint8_t second = at + 1 < text->length ? text->bytes[at + 1] : ',';
        text->bytes[at / 2] = (uint8_t)(nibble_of(text->bytes[at]) << 4 | nibble_of(second));
    }
    gs_pg_put_bytes(row, gs_slice_make(text->bytes, (text->length + 1) / 2));
}

static void write_decimal(struct gs_buffer *text, uint64_t number, uint8_t terminator) {
    uint8_t digits[21];
    size_t at = sizeof digits;
    digits[--at] = terminator;
    do {
        digits[--at] = (uint8_t)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    gs_buffer_append(text, digits + at, sizeof digits - at);
}

/* Whether the vector consists of the event itself. */
static bool has_own_vector(const struct gs_pg_event *event) {
    const struct gs_version_pair *pairs = event->vector->pairs;
    return event->vector->count == 1 && pairs[0].origin == event->origin && pairs[0].seq == event->event->seq;
}

/* The view event_heads reads the fields in this order. A complete row has "00" as its change, in place of "0". */
static void put_head(struct gs_buffer *row, struct gs_buffer *text, const struct gs_pg_event *event, uint64_t shape,
                     uint64_t actor) {
    const struct gs_history_entry *entry = &event->entry;
    const uint64_t fields[] = {shape,        actor,         event->aggregate, entry->version,    entry->position,
                               entry->event, event->change, event->origin,    event->event->seq, entry->clock & 0xffff};
    const uint32_t origins = has_own_vector(event) ? 0 : gs_pg_vector_length(event->vector);
    text->length = 0;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (i == CHANGE_FIELD && event->is_complete) {
            gs_buffer_byte(text, '0');
        }
        write_decimal(text, fields[i], ',');
    }
    for (uint32_t origin = 1; origin <= origins; origin++) {
        write_decimal(text, gs_pg_vector_seq(event->vector, origin), '-');
    }
    text->length -= 1;
    put_nibbles(row, text);
}

static void put_arguments(struct gs_buffer *row, struct gs_buffer *text, struct gs_event_template *template) {
    template->numbers.length -= template->numbers.length > 0 ? 1 : 0;
    put_nibbles(row, &template->numbers);
    text->length = 0;
    for (uint32_t i = 1; i < template->text_count; i++) {
        gs_buffer_append(text, template->texts[i].bytes, template->texts[i].length);
        gs_buffer_byte(text, GS_TEMPLATE_SEPARATOR);
    }
    if (text->length > 0) {
        gs_pg_put_bytes(row, gs_slice_make(text->bytes, text->length - 1));
    } else {
        gs_pg_put_null(row);
    }
}

static void put(struct gs_pg_slice *slice, const struct gs_pg_event *event) {
    struct gs_pg_labels *labels = slice->projector->labels;
    struct gs_buffer *json = &slice->json[GS_PG_OPS];
    struct gs_buffer *row = &slice->events;
    uint64_t shape = 0;
    for (int i = GS_PG_OPS + 1; i < GS_PG_EVENT_PARTS; i++) {
        gs_buffer_byte(json, GS_TEMPLATE_SEPARATOR);
        gs_buffer_append(json, slice->json[i].bytes, slice->json[i].length);
    }
    gs_pg_replace_nul_escapes(json);
    const uint64_t actor = find_label(labels, event, ACTOR);
    if (gs_event_template_split(&labels->template, gs_contents_of(json),
                                event->event->changes[event->change].aggregate_id)) {
        shape = find_label(labels, event, TEMPLATE);
    }
    const bool is_whole = shape == 0;
    if (is_whole) {
        shape = find_label(labels, event, WHOLE);
    }
    labels->rows++;
    gs_pg_copy_row(row, 4);
    gs_pg_put_time(row, gs_hlc_ms(event->entry.clock));
    put_head(row, &labels->text, event, shape, actor);
    if (is_whole) {
        gs_pg_pack_phrases(json);
        gs_pg_put_null(row);
        gs_pg_put_bytes(row, gs_contents_of(json));
    } else {
        put_arguments(row, &labels->text, &labels->template);
    }
}

static int add_month(struct gs_pg_projector *projector, int month) {
    const uint64_t seconds = gs_pg_month_start(month) / 1000;
    return gs_pg_run_numbers(&projector->link, "add_month", &seconds, 1, NULL);
}

static int send_rows(struct gs_pg_slice *slice) {
    struct gs_pg_link *link = &slice->projector->link;
    struct gs_pg_labels *labels = slice->projector->labels;
    int error = gs_pg_copy(link, "COPY event_actors FROM STDIN (FORMAT binary)", &labels->new_actors);
    error = error != 0 ? error : gs_pg_copy(link, "COPY event_shapes FROM STDIN (FORMAT binary)", &labels->new_shapes);
    labels->new_actors.length = labels->new_shapes.length = 0;
    return error != 0 ? error : gs_pg_copy(link, "COPY event_data FROM STDIN (FORMAT binary)", &slice->events);
}

/* Each step has a transaction of its own, so that the lock of a dropped month is brief. */
static int tidy(struct gs_pg_projector *projector, bool *ret_more) {
    uint64_t released = 0;
    projector->months.length = 0;
    int error = gs_pg_link_command(&projector->link, "SELECT drop_empty_event_months()");
    error = error != 0 ? error : gs_pg_query_number(&projector->link, "release_dropped_labels", &released);
    *ret_more = released > 0;
    return error;
}

const struct gs_pg_event_format gs_pg_compact_events = {
    .begin = begin, .put = put, .add_month = add_month, .send = send_rows, .tidy = tidy, .forget = forget};
