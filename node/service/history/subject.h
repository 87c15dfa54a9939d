/* Subjects: those whose tokens write, read and ask; what the law wants to be shown and forgotten. */
#ifndef GS_NODE_SERVICE_SUBJECT_H
#define GS_NODE_SERVICE_SUBJECT_H

#include "node/service/history/look.h"
#include "node/store/subject_removal.h"

enum { GS_SUBJECT_BYTES_MAX = 256 };

/* The subject that the path names, in the request's arena. GS_EINVAL: empty, too long, or no text. */
int gs_subject_read(const struct gs_request *request, struct gs_slice *ret_subject, struct gs_fault *fault);

/* Writes the event that erases the subject in all regions, and waits until it is stored. `subject` is a token's subject
 * or player:PLAYER_ID, and is borrowed during the call. GS_EINVAL: it is the request's own subject. */
int gs_await_subject_erasure(struct gs_request *request, struct gs_slice subject);
/* Returns the status of the subject's latest erasure in this region. It does not wait. */
enum gs_subject_erasure gs_subject_erasure_status(const struct gs_request *request, struct gs_slice subject);

/* Skips the records that have no event of a subject. It is valid while its read transaction is. */
struct gs_subject_search {
    struct gs_history_reader *reader; /* unless NULL, the store's index is asked first */
    struct gs_finder *finder;         /* if both are NULL, no record is skipped */
    struct gs_actor_id id;
    uint64_t last; /* the last record that can be read */
    uint64_t end_ms;
};

/* Call it before anything else is read through `look`, because it may renew the transaction. Returns 0 or an error of
 * the reader. */
int gs_subject_search_begin(const struct gs_request *request, const struct gs_look *look, struct gs_slice subject,
                            struct gs_subject_search *search);
/* Returns the first position from `position` on that must be read. It is beyond `search->last` if none is left. */
uint64_t gs_subject_search_next(struct gs_subject_search *search, uint64_t position);
/* False once the request has read for so long that it should respond with a cursor. */
bool gs_subject_search_has_time(const struct gs_subject_search *search);

#endif
