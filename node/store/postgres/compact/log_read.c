/* Answers the plain statements that read the log, by merging rows and segments into results of the same form. */
#include "gossip/bytes.h"
#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>
#include <string.h>

enum column { POSITION, ORIGIN, FIRST_SEQ, LAST_SEQ, CHECKSUM, RECORD, PROJECTED, COLUMNS };
enum { SEARCH_ROWS = 256, SEARCH_BYTES = 256 * 1024 }; /* of a page in which only some rows may be wanted */
enum { ARRAY_HEAD_SIZE = 20, LENGTH_SIZE = 4 };

/* A decoded value. It is used again only if the server returns the same bytes, so it cannot be outdated. */
struct opened {
    struct gs_buffer bytes;
    uint64_t last, until;
    struct gs_segment segment;
};

struct gs_pg_opened_segment {
    struct opened records, lists;
    bool all_lists_count; /* in the reader's snapshot, at whose end the link forgets the segment */
};

struct query {
    struct gs_pg_link *link;
    uint64_t after, last; /* the positions that are still to be read */
    uint64_t rows_max, bytes_max;
    struct gs_vector *had; /* unless NULL, only later records of these origins are wanted */
    PGresult *result;
    uint64_t bytes; /* of the records in `result` */
};

int gs_pg_segment_after(struct gs_pg_link *link, uint64_t after, struct gs_pg_stored_segment *ret_stored) {
    PQclear(ret_stored->result);
    *ret_stored = (struct gs_pg_stored_segment){.first = UINT64_MAX, .last = UINT64_MAX};
    const int error = gs_pg_run_numbers(link, "segment_after", &after, 1, &ret_stored->result);
    if (error == 0 && PQntuples(ret_stored->result) > 0) {
        ret_stored->first = gs_pg_number(ret_stored->result, 0, 0);
        ret_stored->last = gs_pg_number(ret_stored->result, 0, 1);
        ret_stored->records = gs_pg_bytes(ret_stored->result, 0, 2);
        ret_stored->lists = gs_pg_bytes(ret_stored->result, 0, 3);
    }
    return error;
}

static void close_opened(struct opened *opened) {
    gs_buffer_close(&opened->bytes);
    gs_segment_close(&opened->segment);
    opened->last = 0;
}

uint64_t gs_pg_log_opened(const struct gs_pg_link *link, uint64_t position) {
    const struct opened *opened = link->opened != NULL ? &link->opened->records : NULL;
    return opened != NULL && (position == 0 || gs_segment_find(&opened->segment, position) != NULL) ? opened->last : 0;
}

void gs_pg_log_forget(struct gs_pg_link *link) {
    if (link->opened != NULL) {
        close_opened(&link->opened->records);
        close_opened(&link->opened->lists);
        free(link->opened);
        link->opened = NULL;
    }
}

/* Decodes at least up to the position `until`. `*ret_segment` is valid until the link is used again. */
static int open_value(struct gs_pg_link *link, bool is_lists, struct gs_slice bytes, uint64_t last, uint64_t until,
                      const struct gs_segment **ret_segment) {
    if (link->opened == NULL) {
        link->opened = calloc(1, sizeof *link->opened);
    }
    struct opened *opened = is_lists ? &link->opened->lists : &link->opened->records;
    const bool is_same =
        opened->last == last && gs_slice_compare(bytes, gs_slice_make(opened->bytes.bytes, opened->bytes.length)) == 0;
    *ret_segment = &opened->segment;
    if (is_same && until <= opened->until) {
        return 0;
    }
    close_opened(opened);
    opened->until = is_same || until >= last ? UINT64_MAX : until;
    const int error = is_lists ? gs_segment_decode_lists(bytes, last, &opened->segment)
                               : gs_segment_decode_records(bytes, last, opened->until, &opened->segment);
    gs_buffer_append(&opened->bytes, bytes.bytes, bytes.length);
    opened->last = error == 0 ? last : 0;
    return error;
}

bool gs_pg_log_open(struct gs_pg_link *link, struct gs_slice records, uint64_t last, struct gs_log_row *row) {
    const struct gs_segment *segment = NULL;
    const int error = open_value(link, false, records, last, row->position, &segment);
    const struct gs_log_row *found = error == 0 ? gs_segment_find(segment, row->position) : NULL;
    *row = found != NULL ? *found : *row;
    return found != NULL;
}

static uint64_t number_at(const void *bytes) {
    return gs_get_be(bytes, 8);
}

static bool set_bytes(PGresult *result, int row, int column, const void *bytes, size_t length) {
    return PQsetvalue(result, row, column, length > 0 ? (char *)bytes : (char *)"", (int)length) != 0;
}

static bool set_number(PGresult *result, int row, int column, uint64_t number) {
    uint8_t bytes[8];
    gs_put_be(bytes, number, 8);
    return set_bytes(result, row, column, bytes, sizeof bytes);
}

static bool is_full(const struct query *query) {
    const uint64_t count = (uint64_t)PQntuples(query->result);
    return count >= query->rows_max || (count > 0 && query->bytes >= query->bytes_max);
}

/* Adds a row to the result if it is wanted. A NULL `checksum` is computed. A row without a name is always wanted. */
static int offer(struct query *query, const struct gs_log_row *row, const struct gs_slice *checksum) {
    uint8_t computed[GS_LOG_CHECKSUM_SIZE];
    if (query->had != NULL && row->last_seq != 0) {
        const struct gs_head *had = gs_vector_find(query->had, &row->origin);
        if (had == NULL || had->seq >= row->last_seq) {
            return 0;
        }
        ((struct gs_head *)had)->seq = row->last_seq;
    }
    if (checksum == NULL) {
        gs_log_row_checksum(row, computed);
    }
    const struct gs_slice sum = checksum != NULL ? *checksum : gs_slice_make(computed, sizeof computed);
    PGresult *result = query->result;
    const int at = PQntuples(result);
    query->bytes += row->record.length;
    return set_number(result, at, POSITION, row->position) &&
                   set_bytes(result, at, ORIGIN, &row->origin, GS_ORIGIN_SIZE) &&
                   set_number(result, at, FIRST_SEQ, row->first_seq) &&
                   set_number(result, at, LAST_SEQ, row->last_seq) &&
                   set_bytes(result, at, CHECKSUM, sum.bytes, sum.length) &&
                   set_bytes(result, at, RECORD, row->record.bytes, row->record.length)
               ? 0
               : GS_ENOMEM;
}

static int offer_row(struct query *query, const PGresult *page, int index) {
    const struct gs_slice checksum = gs_pg_bytes(page, index, CHECKSUM);
    struct gs_log_row row = {.position = gs_pg_number(page, index, POSITION),
                             .first_seq = gs_pg_number(page, index, FIRST_SEQ),
                             .last_seq = gs_pg_number(page, index, LAST_SEQ),
                             .record = gs_pg_bytes(page, index, RECORD)};
    if (PQgetlength(page, index, ORIGIN) == GS_ORIGIN_SIZE) {
        memcpy(&row.origin, PQgetvalue(page, index, ORIGIN), GS_ORIGIN_SIZE);
    }
    return offer(query, &row, &checksum);
}

/* Makes an empty row for each position of a damaged segment, with the name that its outlines give. */
static int describe_damage(struct gs_pg_link *link, uint64_t first, uint64_t last, struct gs_segment *ret_rows) {
    PGresult *outlines = NULL;
    int error = gs_pg_run_numbers(link, "outlines", &last, 1, &outlines);
    for (uint64_t at = first; error == 0 && at <= last && ret_rows->count < GS_SEGMENT_ROWS_MAX; at++) {
        gs_segment_add(ret_rows, &(struct gs_log_row){.position = at});
    }
    for (int i = 0; error == 0 && i < PQntuples(outlines); i++) {
        struct gs_slice outline = gs_pg_bytes(outlines, i, 1);
        struct gs_log_row named = {0};
        while (PQgetlength(outlines, i, 0) == GS_ORIGIN_SIZE && gs_segment_outline_next(&outline, &named)) {
            struct gs_log_row *row = gs_segment_find(ret_rows, named.position);
            memcpy(&named.origin, PQgetvalue(outlines, i, 0), GS_ORIGIN_SIZE);
            if (row != NULL) {
                *row = named;
            }
        }
    }
    PQclear(outlines);
    return error;
}

/* Offers a page's records in order, and advances `after`. A row takes the place of a segment's record. */
static int take_page(struct query *query, const PGresult *page) {
    static const struct gs_slice no_checksum = {0};
    const int count = PQntuples(page);
    const bool has_segment = count > 0 && PQgetisnull(page, 0, ORIGIN);
    uint64_t end = count == 0 ? query->last : gs_pg_number(page, has_segment ? 0 : count - 1, POSITION);
    struct gs_segment damaged = {0};
    const struct gs_segment *segment = &damaged;
    int error =
        has_segment ? open_value(query->link, false, gs_pg_bytes(page, 0, RECORD), end, query->last, &segment) : 0;
    if (error == GS_ECORRUPT) {
        const uint64_t first = gs_pg_number(page, 0, FIRST_SEQ);
        segment = &damaged;
        error = describe_damage(query->link, first > query->after ? first : query->after + 1, end, &damaged);
        end = damaged.count > 0 ? damaged.rows[damaged.count - 1].position : end;
    }
    end = end < query->last ? end : query->last;
    uint32_t sealed = 0;
    for (int loose = has_segment ? 1 : 0; error == 0 && !is_full(query);) {
        while (sealed < segment->count && segment->rows[sealed].position <= query->after) {
            sealed++;
        }
        const uint64_t sealed_at = sealed < segment->count ? segment->rows[sealed].position : UINT64_MAX;
        const uint64_t loose_at = loose < count ? gs_pg_number(page, loose, POSITION) : UINT64_MAX;
        if (sealed_at > end && loose_at > end) {
            query->after = end;
            break;
        }
        query->after = loose_at <= sealed_at ? loose_at : sealed_at;
        error = loose_at <= sealed_at ? offer_row(query, page, loose++)
                                      : offer(query, &segment->rows[sealed], segment == &damaged ? &no_checksum : NULL);
    }
    gs_segment_close(&damaged);
    return error;
}

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static int read_page(struct query *query, uint64_t rows_max, uint64_t bytes_max) {
    const uint64_t numbers[] = {query->after, query->last,
                                least(rows_max, query->rows_max - (uint64_t)PQntuples(query->result)),
                                least(bytes_max, query->bytes_max - query->bytes)};
    PGresult *page = NULL;
    int error = gs_pg_run_numbers(query->link, "log_page", numbers, 4, &page);
    error = error != 0 ? error : take_page(query, page);
    PQclear(page);
    return error;
}

static int read_range(struct query *query) {
    int error = 0;
    while (error == 0 && query->after < query->last && !is_full(query)) {
        error = read_page(query, INT64_MAX, INT64_MAX);
    }
    return error;
}

static int answer_inspect(struct query *query, const struct gs_pg_parameters *given) {
    query->after = number_at(given->values[0]);
    query->rows_max = number_at(given->values[1]);
    return read_range(query);
}

static int answer_slice(struct query *query, const struct gs_pg_parameters *given) {
    query->bytes_max = number_at(given->values[2]);
    return answer_inspect(query, given);
}

static int answer_rows(struct query *query, const struct gs_pg_parameters *given) {
    query->after = number_at(given->values[0]) - 1;
    query->last = number_at(given->values[1]) - 1;
    query->bytes_max = number_at(given->values[2]);
    return read_range(query);
}

static int read_row(struct query *query, const char *name, const struct gs_pg_parameters *given) {
    PGresult *page = NULL;
    query->last = number_at(given->values[0]);
    query->after = query->last - 1;
    int error = gs_pg_link_run(query->link, name, given, &page);
    error = error != 0 ? error : take_page(query, page);
    if (error == 0 && PQntuples(query->result) == 1 && PQnfields(page) > PROJECTED &&
        !set_number(query->result, 0, PROJECTED, gs_pg_number(page, 0, PROJECTED))) {
        error = GS_ENOMEM;
    }
    PQclear(page);
    return error;
}

static int answer_row(struct query *query, const struct gs_pg_parameters *given) {
    return read_row(query, "log_row", given);
}

static int answer_row_to_rewrite(struct query *query, const struct gs_pg_parameters *given) {
    return read_row(query, "row_to_rewrite", given);
}

static int find_lacking(struct query *query, uint64_t *ret_position) {
    struct gs_buffer origins = {0}, seqs = {0};
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *found = NULL;
    for (uint32_t i = 0; i < query->had->count; i++) {
        gs_pg_put_bytes(&origins, gs_slice_make(&query->had->heads[i].origin, GS_ORIGIN_SIZE));
        gs_pg_put_int8(&seqs, query->had->heads[i].seq);
    }
    gs_pg_add_array(&parameters, &origins, query->had->count, GS_PG_OID_BYTEA);
    gs_pg_add_array(&parameters, &seqs, query->had->count, GS_PG_OID_INT8);
    int error = gs_pg_link_run(query->link, "first_lacking", &parameters, &found);
    *ret_position = error == 0 ? gs_pg_number(found, 0, 0) : 0;
    PQclear(found);
    gs_buffer_close(&origins);
    gs_buffer_close(&seqs);
    return error;
}

/* Each page begins at a wanted record, so the stretches of the log that have none cost nothing. */
static int read_lacking(struct query *query) {
    int error = 0;
    while (error == 0 && !is_full(query)) {
        const int count = PQntuples(query->result);
        uint64_t position = 0;
        error = find_lacking(query, &position);
        if (position == 0) {
            break;
        }
        query->after = position - 1;
        error = read_page(query, SEARCH_ROWS, SEARCH_BYTES);
        error = error == 0 && PQntuples(query->result) == count ? GS_ECORRUPT : error;
    }
    return error;
}

static int answer_event(struct query *query, const struct gs_pg_parameters *given) {
    struct gs_head head = {.seq = number_at(given->values[1])};
    memcpy(&head.origin, given->values[0], GS_ORIGIN_SIZE);
    query->had = &(struct gs_vector){.heads = &head, .count = 1};
    query->rows_max = 1;
    const int error = read_lacking(query);
    query->had = NULL;
    return error;
}

/* The arrays are in the order of a vector. */
static int answer_lacking(struct query *query, const struct gs_pg_parameters *given) {
    struct gs_vector had = {.count = (uint32_t)(given->lengths[1] - ARRAY_HEAD_SIZE) / (LENGTH_SIZE + 8)};
    had.heads = calloc(had.count, sizeof *had.heads);
    for (size_t i = 0; i < had.count; i++) {
        const size_t at = ARRAY_HEAD_SIZE + (i + 1) * LENGTH_SIZE;
        memcpy(&had.heads[i].origin, given->values[0] + at + i * GS_ORIGIN_SIZE, GS_ORIGIN_SIZE);
        had.heads[i].seq = number_at(given->values[1] + at + i * 8);
    }
    query->had = &had;
    query->bytes_max = number_at(given->values[2]);
    query->rows_max = number_at(given->values[3]);
    const int error = read_lacking(query);
    query->had = NULL;
    free(had.heads);
    return error;
}

static int answer_versions(struct query *query, const struct gs_pg_parameters *given) {
    const struct gs_pg_opened_segment *opened = query->link->opened;
    const struct gs_log_row *known = opened != NULL && opened->all_lists_count
                                         ? gs_segment_find(&opened->lists.segment, number_at(given->values[0]))
                                         : NULL;
    if (known != NULL) {
        return set_bytes(query->result, 0, 0, known->record.bytes, known->record.length) ? 0 : GS_ENOMEM;
    }
    PGresult *found = NULL;
    int error = gs_pg_link_run(query->link, "versions", given, &found);
    if (error == 0 && PQntuples(found) > 0) {
        const uint64_t last = gs_pg_number(found, 0, 1);
        const struct gs_log_row loose = {.record = gs_pg_bytes(found, 0, 0)};
        const struct gs_segment *lists = NULL;
        error = last > 0 ? open_value(query->link, true, loose.record, last, last, &lists) : 0;
        if (lists != NULL) {
            query->link->opened->all_lists_count = error == 0 && gs_pg_number(found, 0, 2) == 1;
        }
        const struct gs_log_row *row = error != 0 ? NULL
                                       : last > 0 ? gs_segment_find(lists, number_at(given->values[0]))
                                                  : &loose;
        if (row != NULL && !set_bytes(query->result, 0, 0, row->record.bytes, row->record.length)) {
            error = GS_ENOMEM;
        }
    }
    PQclear(found);
    return error == GS_ECORRUPT ? 0 : error;
}

int gs_pg_log_run(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                  PGresult **ret_result) {
    static const struct {
        const char *name;
        int (*answer)(struct query *query, const struct gs_pg_parameters *given);
    } answers[] = {
        {"row", answer_row},         {"versions", answer_versions},
        {"rows", answer_rows},       {"slice", answer_slice},
        {"inspect", answer_inspect}, {"event", answer_event},
        {"lacking", answer_lacking}, {"row_to_rewrite", answer_row_to_rewrite},
    };
    for (size_t i = 0; link->is_compact && i < sizeof answers / sizeof answers[0]; i++) {
        if (strcmp(name, answers[i].name) == 0) {
            PGresAttDesc columns[COLUMNS] = {{0}};
            struct query query = {.link = link, .last = INT64_MAX, .rows_max = INT64_MAX, .bytes_max = INT64_MAX};
            query.result = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
            const bool is_made = query.result != NULL && PQsetResultAttrs(query.result, COLUMNS, columns) != 0;
            const int error = is_made ? answers[i].answer(&query, parameters) : GS_ENOMEM;
            if (error == 0) {
                *ret_result = query.result;
            } else {
                PQclear(query.result);
            }
            return error;
        }
    }
    return gs_pg_link_run(link, name, parameters, ret_result);
}
