/* Parses the names with which a header declares a column's type, as designers' tools spell them: `int`, `Float`,
 * `bool?`, `varchar(20)`, `string[]`, `List<int>`. */
#ifndef GS_NODE_SHEET_TYPE_NAMES_H
#define GS_NODE_SHEET_TYPE_NAMES_H

#include "node/sheet/column.h"

/* Returns false if the text names no type. A type such as `Vector3` or `map<int,int>` has the kind GS_SHEET_ANY. */
bool gs_sheet_type_read(struct gs_slice text, struct gs_sheet_type *ret_type);

/* If `name` ends with a colon and a type, as in "price:int", removes that suffix and returns true. */
bool gs_sheet_type_strip(struct gs_slice *name, struct gs_sheet_type *ret_type);

#endif
