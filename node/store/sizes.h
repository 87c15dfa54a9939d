/* Measures the space that a region's tables and files take on disk, without reading their contents. */
#ifndef GS_NODE_STORE_SIZES_H
#define GS_NODE_STORE_SIZES_H

#include <stdbool.h>
#include <stdint.h>

enum { GS_SIZES_MAX = 64, GS_SIZE_NAME_MAX = 63 };

/* The item for all of SQLite's write-ahead files. They are reused, so their size says nothing about growth. */
#define GS_SIZE_WRITE_AHEAD "(write-ahead files)"

enum gs_size_kind { GS_SIZE_HISTORY, GS_SIZE_AUDIT, GS_SIZE_STATES, GS_SIZE_OTHER, GS_SIZE_KINDS };

/* Zero-initialize it. When it is full, further items are added to the last one. */
struct gs_sizes {
    uint32_t count;
    bool has_old_log; /* among the tables */
    struct gs_size {
        char name[GS_SIZE_NAME_MAX + 1];
        bool is_file; /* a file or folder of the node; otherwise a table, with its partitions and indexes */
        enum gs_size_kind kind;
        uint64_t bytes;
    } items[GS_SIZES_MAX];
};

void gs_sizes_add(struct gs_sizes *sizes, const char *name, bool is_file, uint64_t bytes);
/* Measures the store at `url` and the data directory. It blocks. Returns 0, or the error of the database server. */
int gs_sizes_measure(const char *url, const char *directory, struct gs_sizes *ret_sizes);
/* True if the latest measurement has found a log that a release up to 0.8 has set aside. Any thread may call it. */
bool gs_sizes_found_old_log(void);

#endif
