#include "node/store/audit/coverage.h"

#include <globalstate/codec.h>

#include <stdlib.h>

/* Spans that overlap are equal. */
static int compare(const void *a, const void *b) {
    const struct gs_audit_span *left = a;
    const struct gs_audit_span *right = b;
    return left->last < right->first ? -1 : left->first > right->last;
}

void gs_audit_coverage_list(const struct gs_audit_coverage *coverage, struct gs_buffer *spans) {
    struct gs_reader reader;
    gs_reader_init(&reader, coverage->spans.bytes, coverage->spans.length);
    for (;;) {
        struct gs_audit_span span;
        span.first = gs_read_uint(&reader);
        span.last = gs_read_uint(&reader);
        span.first_seq = gs_read_uint(&reader);
        span.last_seq = gs_read_uint(&reader);
        if (reader.error != 0) {
            return;
        }
        gs_buffer_append(spans, &span, sizeof span);
    }
}

bool gs_audit_spans_have(const struct gs_buffer *spans, gs_hlc clock) {
    const struct gs_audit_span key = {.first = clock, .last = clock};
    return spans->length > 0 && bsearch(&key, spans->bytes, spans->length / sizeof key, sizeof key, compare) != NULL;
}

struct gs_audit_coverage gs_audit_coverage_extend(const struct gs_audit_coverage *old, gs_hlc clock,
                                                  struct gs_buffer *added) {
    const size_t new_count = added->length / sizeof(struct gs_audit_span);
    gs_audit_coverage_list(old, added);
    struct gs_audit_span *spans = (void *)added->bytes;
    struct gs_audit_coverage result = {.clock = old->clock};
    for (size_t i = 0; i < new_count; i++) {
        result.clock = spans[i].first <= result.clock ? spans[i].first - 1 : result.clock;
    }
    result.clock = clock > result.clock ? clock : result.clock;
    size_t count = 0;
    for (size_t i = 0; i < added->length / sizeof *spans; i++) {
        spans[count] = spans[i];
        count += spans[i].last > result.clock;
    }
    if (count > 1) {
        qsort(spans, count, sizeof *spans, compare);
    }
    for (size_t first = 0, last = 0; first < count; first = ++last) {
        while (last + 1 < count && spans[last + 1].first_seq == spans[last].last_seq + 1) {
            last++;
        }
        gs_write_uint(&result.spans, spans[first].first);
        gs_write_uint(&result.spans, spans[last].last);
        gs_write_uint(&result.spans, spans[first].first_seq);
        gs_write_uint(&result.spans, spans[last].last_seq);
    }
    return result;
}
