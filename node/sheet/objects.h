/* Reads a sequence of JSON objects: one per line, spanning lines, or in one array. It tolerates separating and trailing
 * commas, and comment lines. Memory use depends on the largest object, not on the file. */
#ifndef GS_NODE_SHEET_OBJECTS_H
#define GS_NODE_SHEET_OBJECTS_H

#include "node/sheet/row.h"
#include "node/sheet/text.h"

#include <stdbool.h>

struct gs_sheet_objects {
    struct gs_sheet_text *text; /* The input text; borrowed. */
    uint64_t line;              /* The 1-based line number of the read position. */
    uint64_t elements;          /* The number of the array's elements that have begun. */
    bool in_array;
    bool may_round; /* A number may have more digits than a double keeps. */
    bool array_ended;
    struct gs_buffer value; /* The object that was read last, as encoded by gs_json_parse. */
};

/* Reads the next object. Returns 1 with either a canonical map in `*ret_object`, valid until the next call, or a
 * problem in `ret_row`. Returns 0 at the end or GS_EIO. After a malformed object, reading resumes at the next line, or
 * ends if the object is in an array. */
int gs_sheet_objects_next(struct gs_sheet_objects *objects, struct gs_sheet_row *ret_row, struct gs_slice *ret_object);
/* True if the text starts a comment or code fence: "# …", "// …" or "```". */
bool gs_sheet_objects_is_remark(struct gs_slice text);
void gs_sheet_objects_close(struct gs_sheet_objects *objects);

#endif
