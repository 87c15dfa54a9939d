#include "node/service/access/audit_filter.h"

#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum { SCAN_ENTRIES = 1000, SCANS_MAX = 10 };

struct page {
    const struct gs_principal *principal;
    struct gs_slice path; /* unless it is empty, entries must have this target, or one below it */
    bool needs_reason;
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

/* Consumes `name` at the start of `path`. In audit entries from before release 0.4, ':' may be percent-encoded. */
static bool skip_name(struct gs_slice *path, struct gs_slice name) {
    size_t at = 0;
    for (size_t i = 0; i < name.length; i++) {
        bool is_encoded = name.bytes[i] == ':' && path->length - at >= 3 &&
                          gs_slice_is_nocase(gs_slice_make(path->bytes + at, 3), "%3a");
        if (!is_encoded && (at == path->length || path->bytes[at] != name.bytes[i])) {
            return false;
        }
        at += is_encoded ? 3 : 1;
    }
    *path = gs_slice_make(path->bytes + at, path->length - at);
    return true;
}

static bool is_wanted(const struct page *page, struct gs_slice entry) {
    struct gs_slice target = gs_json_string(gs_json_member(entry, "target"));
    return (page->path.length == 0 ||
            (skip_name(&target, page->path) && (target.length == 0 || target.bytes[0] == '/'))) &&
           (!page->needs_reason || gs_json_member(entry, "reason").length > 0) &&
           (!page->principal->limited || covers(page, entry));
}

/* Appends the wanted ones of `entries`. Returns false if one of them does not fit. */
static bool add_covered(struct page *page, struct gs_slice entries, struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(entries);
    while (gs_json_walk_next(&walk)) {
        struct gs_slice entry = gs_json_walk_value(&walk);
        if (!is_wanted(page, entry)) {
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

int gs_audit_query_covered(const struct gs_service *service, const struct gs_principal *principal,
                           const struct gs_audit_query *query, bool needs_reason, struct gs_buffer *out,
                           uint64_t *ret_next) {
    if (!principal->limited && query->path.length == 0 && !needs_reason) {
        return gs_audit_query_redacted(service, query, out, ret_next);
    }
    struct page page = {
        .principal = principal, .path = query->path, .needs_reason = needs_reason, .room = query->limit};
    struct gs_audit_query scan = *query;
    struct gs_buffer entries = {0};
    gs_json_write_string(principal->subject.bytes, principal->subject.length, &page.subject);
    int error = 0;
    bool more = true;
    /* With only a path, nearly every entry is wanted, so the first scan reads the page and the entry after it. */
    const bool starts_short = !principal->limited && !needs_reason && query->limit < SCAN_ENTRIES;
    scan.limit = starts_short ? query->limit + 1 : SCAN_ENTRIES;
    gs_json_array(out, NULL);
    for (int i = 0; i < SCANS_MAX && more && error == 0; i++) {
        uint64_t next = 0;
        entries.length = 0;
        error = gs_audit_query_redacted(service, &scan, &entries, &next);
        bool fits = error == 0 && add_covered(&page, gs_slice_make(entries.bytes, entries.length), out);
        scan.before = fits ? next : page.last;
        more = fits && next != 0;
        scan.limit = SCAN_ENTRIES;
    }
    gs_json_end_array(out);
    gs_buffer_close(&entries);
    gs_buffer_close(&page.subject);
    *ret_next = error == 0 ? scan.before : *ret_next;
    return error;
}
