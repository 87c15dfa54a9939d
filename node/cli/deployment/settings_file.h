/* Files of settings, such as globalstate.env: lines of NAME=VALUE, whose value may be quoted, and comments. */
#ifndef GS_NODE_CLI_DEPLOYMENT_SETTINGS_FILE_H
#define GS_NODE_CLI_DEPLOYMENT_SETTINGS_FILE_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_SETTINGS_FILE_MAX = 1024 * 1024 };

/* Splits a line into slices of it. The name is empty for a blank line or a comment. Returns false for any other line
 * that is no assignment. */
bool gs_settings_parse_line(struct gs_slice line, struct gs_slice *ret_name, struct gs_slice *ret_value);
/* Returns the last value of a setting, or an empty slice. */
struct gs_slice gs_settings_find(struct gs_slice text, const char *name);
/* Adds a finding for each setting in the file whose line begins with a byte-order mark, which gs_file_read removes. */
void gs_settings_check_marks(const char *path, struct gs_buffer *out);

#endif
