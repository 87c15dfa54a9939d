/* The input of a sheet: a file, or memory in tests. It must support random access, because inferring column types takes
 * a separate pass. */
#ifndef GS_NODE_SHEET_SOURCE_H
#define GS_NODE_SHEET_SOURCE_H

#include <globalstate/error.h>

#include <stddef.h>
#include <stdint.h>

struct gs_sheet_source {
    /* Copies `size` bytes from offset `at`. Returns their number, which is smaller only at the end, or GS_EIO. */
    ptrdiff_t (*read)(void *context, uint64_t at, void *out, size_t size);
    void *context; /* The first argument of `read`; borrowed. */
};

#endif
