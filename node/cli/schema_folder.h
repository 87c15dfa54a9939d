/* A directory of schemas: one file TYPE.json for each aggregate type. Other files are ignored. */
#ifndef GS_NODE_CLI_SCHEMA_FOLDER_H
#define GS_NODE_CLI_SCHEMA_FOLDER_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

enum { GS_SCHEMA_FILE_BYTES_MAX = 1 << 20, GS_SCHEMA_FILES_MAX = 10000 };

struct gs_schema_file {
    const char *type;
    struct gs_slice schema; /* the file's content as a canonical MessagePack map */
};

/* The schema files of one directory. Zero-initialize the struct. `arena` owns all its memory. */
struct gs_schema_folder {
    struct gs_arena arena;
    struct gs_schema_file *files; /* sorted by type */
    uint32_t count;
};

/* Reads every TYPE.json file of `directory` into `folder`, which must be closed even after an error. Returns 0, GS_EIO,
 * GS_EINVAL, GS_ETOOBIG, GS_ENOMEM, or an error of the JSON parser. The problem's detail names the file that failed. */
int gs_schema_folder_read(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem);
void gs_schema_folder_close(struct gs_schema_folder *folder);

/* Writes the schema to TYPE.json in `directory`, unless that file already has an equal schema, however it is formatted.
 * Returns 0, GS_EINVAL, GS_EIO or GS_ENOMEM. */
int gs_schema_folder_write(const char *directory, struct gs_slice type, struct gs_slice schema, bool *ret_written,
                           struct gs_problem *problem);

#endif
