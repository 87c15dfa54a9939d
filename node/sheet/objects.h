/* Reads objects of JSON one after the other, however they are put into a file: a line each, over several lines, in one
 * long array, with commas between them or behind the last one, with lines of remarks. Memory follows the largest
 * object, not the file. */
#ifndef GS_NODE_SHEET_OBJECTS_H
#define GS_NODE_SHEET_OBJECTS_H

#include "node/sheet/row.h"
#include "node/sheet/text.h"

#include <stdbool.h>

struct gs_sheet_objects {
    struct gs_sheet_text *text; /* borrowed */
    uint64_t line;              /* of what comes next, from 1 on */
    bool in_array;
    bool array_ended;
    struct gs_buffer value; /* the object, as gs_json_parse gives it */
};

/* The next object: 1, with a canonical map in `*ret_object`, valid until the next call, or a problem in `ret_row`; 0 at
 * the end; GS_EIO, GS_ENOMEM. Behind a broken object reading goes on with the next line, or, in an array, not at all.
 */
int gs_sheet_objects_next(struct gs_sheet_objects *objects, struct gs_sheet_row *ret_row, struct gs_slice *ret_object);
/* True if a line begins here that is not JSON, but often stands beside it: "# …", "// …", "```". */
bool gs_sheet_objects_is_remark(struct gs_slice text);
void gs_sheet_objects_close(struct gs_sheet_objects *objects);

#endif
