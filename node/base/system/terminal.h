/* Output that may reach a terminal. Text from users cannot control the terminal or begin a line of its own.
 *
 * Control characters (C0, DEL, C1), line and paragraph separators and bidirectional overrides are written as \uXXXX,
 * and bytes that are not UTF-8 as \xXX. A compact JSON document keeps its value, because such characters can occur
 * only in its strings. All arguments are borrowed. */
#ifndef GS_NODE_SERVE_TERMINAL_H
#define GS_NODE_SERVE_TERMINAL_H

#include <globalstate/memory.h>

#include <stdarg.h>
#include <stdio.h>

/* Appends `text` to `out`, and escapes invalid UTF-8 and all characters that could control a terminal, including line
 * feeds. */
void gs_terminal_escape(struct gs_slice text, struct gs_buffer *out);

/* Appends `value` as one word for a shell, in quotes if it needs them. */
void gs_terminal_quote(const char *value, struct gs_buffer *out);

/* These work like printf, fprintf and vfprintf, but escape the control characters in their arguments. Control
 * characters in `format` are written unchanged. */
void gs_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
void gs_print_to(FILE *stream, const char *format, ...) __attribute__((format(printf, 2, 3)));
void gs_print_list(FILE *stream, const char *format, va_list arguments) __attribute__((format(printf, 2, 0)));

/* Prints multi-line text that the program has assembled, and escapes all control characters except line feeds. */
void gs_print_lines(FILE *stream, struct gs_slice lines);

#endif
