#include "node/service/access/audit_filter.h"

#include "node/model/actor.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum { SCAN_ENTRIES = 1000, SCANS_MAX = 10 };

struct page {
    const struct gs_principal *principal;
    struct gs_buffer subject; /* the principal's subject, as a JSON string */
    uint32_t room;            /* entries that still fit */
    uint64_t last;            /* the number of the last entry on the page */
};

static bool covers(const struct page *page, struct gs_slice entry) {
    struct gs_slice rest = gs_json_string(gs_json_member(entry, "target"));
    struct gs_slice segments[4] = {{0}}; /* the first one precedes the leading slash */
    uint32_t count = 0;
    while (count < 4 && gs_slice_next(&rest, '/', &segments[count])) {
        count++;
    }
    if (count < 3) {
        struct gs_slice subject = gs_slice_make(page->subject.bytes, page->subject.length);
        return gs_slice_compare(gs_json_member(entry, "subject"), subject) == 0;
    }
    bool names_type =
        gs_slice_is(segments[1], "state") || gs_slice_is(segments[1], "events") || gs_slice_is(segments[1], "schema");
    if (!names_type || !gs_id_valid(segments[2])) {
        return false;
    }
    return count == 3 ? gs_principal_covers_type(page->principal, segments[2])
                      : gs_id_valid(segments[3]) && gs_principal_covers(page->principal, segments[2], segments[3]);
}

/* Appends the covered ones of `entries`. Returns false if one of them does not fit. */
static bool add_covered(struct page *page, struct gs_slice entries, struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(entries);
    while (gs_json_walk_next(&walk)) {
        struct gs_slice entry = gs_json_walk_value(&walk);
        if (!covers(page, entry)) {
            continue;
        }
        if (page->room == 0) {
            return false;
        }
        page->room--;
        (void)gs_digits_parse(gs_json_member(entry, "number"), &page->last);
        gs_json_raw(out, NULL, entry);
    }
    return true;
}

static int query_covered(const struct gs_service *service, const struct gs_principal *principal,
                         const struct gs_audit_query *query, struct gs_buffer *out, uint64_t *ret_next) {
    if (!principal->limited) {
        return gs_audit_query_redacted(service, query, out, ret_next);
    }
    struct page page = {.principal = principal, .room = query->limit};
    struct gs_audit_query scan = *query;
    struct gs_buffer entries = {0};
    gs_json_write_string(principal->subject.bytes, principal->subject.length, &page.subject);
    int error = page.subject.failed;
    bool more = true;
    scan.limit = SCAN_ENTRIES;
    gs_json_array(out, NULL);
    for (int i = 0; i < SCANS_MAX && more && error == 0; i++) {
        uint64_t next = 0;
        entries.length = 0;
        error = gs_audit_query_redacted(service, &scan, &entries, &next);
        error = error != 0 ? error : entries.failed;
        bool fits = error == 0 && add_covered(&page, gs_slice_make(entries.bytes, entries.length), out);
        scan.before = fits ? next : page.last;
        more = fits && next != 0;
    }
    gs_json_end_array(out);
    gs_buffer_close(&entries);
    gs_buffer_close(&page.subject);
    *ret_next = error == 0 ? scan.before : *ret_next;
    return error;
}

/* If the subject of one of the `entries` has this name, sets `ret_subject`, which borrows from `value`. */
static int find_subject(struct gs_slice entries, struct gs_slice name, struct gs_buffer *value,
                        struct gs_slice *ret_subject) {
    struct gs_json_walk walk = gs_json_walk_into(entries);
    while (gs_json_walk_next(&walk)) {
        const struct gs_slice json = gs_json_member(gs_json_walk_value(&walk), "subject");
        value->length = 0;
        const int error = gs_json_parse((const char *)json.bytes, json.length, 1, value, NULL);
        if (error != 0) {
            return error;
        }
        struct gs_reader reader;
        gs_reader_init(&reader, value->bytes, value->length);
        const struct gs_slice subject = gs_read_str(&reader, SIZE_MAX);
        if (gs_actor_has_name(subject, name)) {
            *ret_subject = subject;
            break;
        }
    }
    return 0;
}

/* A hash cannot be reversed, so this scans for one entry of the player, and then uses the index of subjects. */
static int query_player_id(const struct gs_service *service, const struct gs_principal *principal,
                           const struct gs_audit_query *query, struct gs_buffer *out, uint64_t *ret_next) {
    struct gs_audit_query scan = *query;
    struct gs_audit_query resolved = *query;
    struct gs_buffer entries = {0};
    struct gs_buffer subject = {0};
    int error = 0;
    scan.subject = resolved.subject = (struct gs_slice){0};
    scan.limit = SCAN_ENTRIES;
    for (int i = 0; i < SCANS_MAX && error == 0 && resolved.subject.length == 0 && (i == 0 || scan.before != 0); i++) {
        uint64_t next = 0;
        entries.length = 0;
        error = gs_audit_query(service->audit, &scan, &entries, &next);
        error = error != 0 ? error
                           : find_subject(gs_slice_make(entries.bytes, entries.length), query->subject, &subject,
                                          &resolved.subject);
        scan.before = next;
    }
    if (error == 0 && resolved.subject.length > 0) {
        error = query_covered(service, principal, &resolved, out, ret_next);
    } else if (error == 0) {
        gs_buffer_text(out, "[]");
        *ret_next = scan.before;
    }
    gs_buffer_close(&entries);
    gs_buffer_close(&subject);
    return error;
}

int gs_audit_query_covered(const struct gs_service *service, const struct gs_principal *principal,
                           const struct gs_audit_query *query, struct gs_buffer *out, uint64_t *ret_next) {
    return gs_actor_names_player_id(query->subject) ? query_player_id(service, principal, query, out, ret_next)
                                                    : query_covered(service, principal, query, out, ret_next);
}
