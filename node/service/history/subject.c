#include "node/service/history/subject.h"

#include "node/base/clock.h"
#include "node/history/finding.h"
#include "node/store/log_subjects.h"

#include <globalstate/json.h>

/* A scan of large records would otherwise outlast the client's timeout, and be repeated from the same cursor. */
enum { PAGE_MS = 5000 };

int gs_subject_read(const struct gs_request *request, struct gs_slice *ret_subject, struct gs_fault *fault) {
    struct gs_slice subject = request->target.segments[1];
    if (subject.length == 0 || subject.length > GS_SUBJECT_BYTES_MAX || !gs_utf8_valid(subject.bytes, subject.length)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "subject", "must be a string of 1 to %d bytes",
                              GS_SUBJECT_BYTES_MAX);
    }
    *ret_subject = subject;
    return 0;
}

int gs_subject_search_begin(const struct gs_request *request, const struct gs_look *look, struct gs_slice subject,
                            struct gs_subject_search *search) {
    struct gs_history_reader *reader = look->past.reader;
    uint64_t unused = 0;
    uint64_t left = 0;
    /* Responses give this name to the events of all erased subjects, so no index has it. */
    const bool is_indexed = !gs_slice_is(subject, GS_ERASED_ACTOR);
    struct gs_finder *finder = is_indexed ? gs_finding_finder(request->service->finding) : NULL;
    const int error = finder != NULL ? gs_finder_follow(finder, reader, &left) : GS_ENOTFOUND;
    *search = (struct gs_subject_search){.reader = is_indexed && (error != 0 || left > 0) ? reader : NULL,
                                         .finder = error == 0 ? finder : NULL,
                                         .id = gs_actor_id_from_name(subject),
                                         .end_ms = gs_mono_ms() + PAGE_MS};
    return error == GS_ESTORE ? error : reader->methods->extent(reader, &unused, &search->last);
}

uint64_t gs_subject_search_next(struct gs_subject_search *search, uint64_t position) {
    if (position > search->last) {
        return position;
    }
    uint64_t next = search->reader != NULL ? gs_history_next_of_subject(search->reader, &search->id, position) : 0;
    search->reader = next > 0 ? search->reader : NULL;
    if (next == 0 && (search->finder == NULL ||
                      gs_finder_next_of_subject(search->finder, &search->id, position, true, &next) != 0)) {
        search->finder = NULL;
        return position;
    }
    return next <= search->last ? next : search->last + 1;
}

bool gs_subject_search_has_time(const struct gs_subject_search *search) {
    return gs_mono_ms() < search->end_ms;
}
