/* Paths of calls about a subject. */
#ifndef GS_NODE_CLI_SUBJECT_PATH_H
#define GS_NODE_CLI_SUBJECT_PATH_H

#include <globalstate/memory.h>

/* Appends a segment of a path, or the value of a query parameter, without a NUL. */
void gs_percent_encode(const char *text, struct gs_buffer *out);
/* Appends "/subjects/SUBJECT/CALL", the subject percent-encoded, without a NUL. */
void gs_subject_path_write(const char *subject, const char *call, struct gs_buffer *out);

#endif
