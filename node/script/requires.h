/* Finds the libraries that a Lua source loads, without running it. syntax.c has the implementation. */
#ifndef GS_NODE_SCRIPT_REQUIRES_H
#define GS_NODE_SCRIPT_REQUIRES_H

#include <globalstate/memory.h>

/* One use of the global `require`. Zero-initialize the struct to find the first one. */
struct gs_require {
    struct gs_slice name; /* points into the source; empty unless the argument is a plain string literal */
    int line;
    size_t end; /* the offset at which the search continues */
};

/* Advances `found` to the next use outside comments and strings. Returns false if there is none. */
bool gs_require_find_next(struct gs_slice source, struct gs_require *found);

#endif
