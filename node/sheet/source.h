/* Where a sheet's bytes come from: a file, or memory in tests. It can be read again from any place, because what a
 * column means is known only when all of it was seen. */
#ifndef GS_NODE_SHEET_SOURCE_H
#define GS_NODE_SHEET_SOURCE_H

#include <globalstate/error.h>

#include <stddef.h>
#include <stdint.h>

struct gs_sheet_source {
    /* Copies `size` bytes from offset `at` on. How many there were: fewer only at the end; GS_EIO. */
    ptrdiff_t (*read)(void *context, uint64_t at, void *out, size_t size);
    void *context; /* borrowed */
};

#endif
