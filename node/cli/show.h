/* Reads and prints the members of a response, which is a canonical map. A member that is missing or has another type
 * counts as empty, 0 or false. */
#ifndef GS_NODE_CLI_SHOW_H
#define GS_NODE_CLI_SHOW_H

#include "node/base/items.h"

/* Copies a string, and truncates it to fit. */
void gs_show_text(struct gs_slice map, const char *member, char *ret_text, size_t size);
uint64_t gs_show_number(struct gs_slice map, const char *member);
bool gs_show_flag(struct gs_slice map, const char *member);
struct gs_items gs_show_items(struct gs_slice map, const char *member);

/* These print a string's text, or any value as JSON, and then `after`, which may contain line feeds. */
void gs_show_print_text(struct gs_slice map, const char *member, const char *after);
void gs_show_print_json(struct gs_slice map, const char *member, const char *after);
void gs_show_print_value(struct gs_slice value, const char *after);

#endif
