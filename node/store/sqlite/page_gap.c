/* Zeros the unallocated space of each b-tree page that is written to the database file.
 *
 * `secure_delete` overwrites a row where it is deleted. When SQLite rebalances pages, however, it leaves copies of the
 * rows that it moves in the space between a page's cell pointers and its cells (sqlite.org/fileformat.html, 1.6). An
 * erasure could not find those copies without reading the whole file. SQLite never reads that space. */
#include "gossip/bytes.h"
#include "node/store/sqlite/impl.h"

#include <string.h>

enum {
    AUTO_VACUUM_AT = 52, /* in the file's header: not zero if the file has pointer-map pages */
    PAGE_BYTES_MIN = 512,
    PAGE_BYTES_MAX = 65536,
    INTERIOR_INDEX = 2,
    INTERIOR_TABLE = 5,
    LEAF_INDEX = 10,
    LEAF_TABLE = 13
};

/* Overflow and freelist pages begin with a page number. The first bytes of a b-tree page, read as a page number, are at
 * least 2^25, so a page is left alone only if the file is nearly large enough for that number. */
static bool find_gap(const uint8_t *page, uint32_t size, uint64_t file_pages, uint32_t *ret_begin, uint32_t *ret_end) {
    const bool is_leaf = page[0] == LEAF_INDEX || page[0] == LEAF_TABLE;
    if ((!is_leaf && page[0] != INTERIOR_INDEX && page[0] != INTERIOR_TABLE) || gs_get_be(page, 4) / 2 <= file_pages) {
        return false;
    }
    const uint32_t cells_at = (uint32_t)gs_get_be(page + 5, 2);
    *ret_begin = (is_leaf ? 8U : 12U) + 2 * (uint32_t)gs_get_be(page + 3, 2);
    *ret_end = cells_at == 0 ? PAGE_BYTES_MAX : cells_at;
    return *ret_begin < *ret_end && *ret_end <= size;
}

static int write_page(sqlite3_file *file, const void *bytes, int length, sqlite3_int64 offset) {
    struct gs_page_file *pages = gs_sqlite_file_data(file);
    const uint8_t *page = bytes;
    const bool is_page =
        length >= PAGE_BYTES_MIN && length <= PAGE_BYTES_MAX && (length & (length - 1)) == 0 && offset % length == 0;
    uint32_t begin = 0;
    uint32_t end = 0;
    pages->size = offset + length > pages->size ? offset + length : pages->size;
    if (is_page && offset == 0) { /* the first page has only the header and the schema */
        pages->has_pointer_map = gs_get_be(page + AUTO_VACUUM_AT, 4) != 0;
    } else if (is_page && !pages->has_pointer_map &&
               find_gap(page, (uint32_t)length, (uint64_t)(pages->size / length), &begin, &end)) {
        memcpy(pages->copy, page, begin);
        memset(pages->copy + begin, 0, end - begin);
        memcpy(pages->copy + end, page + end, (uint32_t)length - end);
        page = pages->copy;
    }
    return pages->real->xWrite(file, page, length, offset);
}

static int close_file(sqlite3_file *file) {
    const struct gs_page_file *pages = gs_sqlite_file_data(file);
    sqlite3_free(pages->copy);
    return pages->real->xClose(file);
}

int gs_sqlite_wrap_pages(sqlite3_file *file) {
    struct gs_page_file *pages = gs_sqlite_file_data(file);
    uint8_t auto_vacuum[4] = {0};
    *pages = (struct gs_page_file){.real = file->pMethods, .methods = *file->pMethods};
    int result = pages->real->xFileSize(file, &pages->size);
    if (result == SQLITE_OK && pages->size >= PAGE_BYTES_MIN) {
        result = pages->real->xRead(file, auto_vacuum, sizeof auto_vacuum, AUTO_VACUUM_AT);
    }
    pages->copy = result == SQLITE_OK ? sqlite3_malloc(PAGE_BYTES_MAX) : NULL;
    if (pages->copy == NULL) {
        return result != SQLITE_OK ? result : SQLITE_NOMEM; /* SQLite closes the file */
    }
    pages->has_pointer_map = gs_get_be(auto_vacuum, 4) != 0;
    pages->methods.xWrite = write_page;
    pages->methods.xClose = close_file;
    file->pMethods = &pages->methods;
    return SQLITE_OK;
}
