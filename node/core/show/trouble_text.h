/* Formats the detail or the remedy of a health condition like snprintf, truncated to fit in `size` bytes. */
#ifndef GS_NODE_CORE_SHOW_TROUBLE_TEXT_H
#define GS_NODE_CORE_SHOW_TROUBLE_TEXT_H

#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 3, 4))) static inline void gs_trouble_format(char *text, size_t size, const char *format,
                                                                           ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, size, format, arguments);
    va_end(arguments);
}

#define DETAIL(trouble, ...) gs_trouble_format((trouble)->detail, sizeof(trouble)->detail, __VA_ARGS__)
#define REMEDY(trouble, ...) gs_trouble_format((trouble)->remedy, sizeof(trouble)->remedy, __VA_ARGS__)

#endif
