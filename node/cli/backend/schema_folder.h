/* Reads a schema directory:
 *
 *     TYPE.json           the schema of an aggregate type
 *     TYPE.lua            its check (optional); a member "check" of TYPE.json must have the same text
 *     actions/NAME.lua    the source of an action
 *     actions/NAME.json   its `players`, `args`, `result`, `keys`, `storedIn` and `redraw` (optional)
 *     actions/gs.all.json `"oneKeyForm":true`, which has no effect (optional)
 *     lib/NAME.lua        a library, which actions load with require("NAME"); NAME may contain slashes
 *     data/NAME.csv       a table, which actions read with ctx.data("NAME"); or data/NAME.json
 *     data/.tables        lines NAME or !NAME, which say that a file is a table or not (optional)
 *
 * A file in data/ is a table if the code calls ctx.data with its name, if data/.tables lists it, or if the directory
 * has no types and actions. Other files are named in a message, except for hidden files, those of editors and test.sh.
 * The reader assembles the request bodies that the files stand for, and leaves their validation to the node. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_FOLDER_H
#define GS_NODE_CLI_BACKEND_SCHEMA_FOLDER_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <limits.h>

enum { GS_SCHEMA_FILE_BYTES_MAX = 1 << 20, GS_SCHEMA_FILES_MAX = 10000 /* in each directory */ };

enum gs_file_kind { GS_FILE_TYPE, GS_FILE_ACTION, GS_FILE_LIBRARY, GS_FILE_TABLE };

/* One type or one action. */
struct gs_schema_file {
    enum gs_file_kind kind; /* GS_FILE_TYPE or GS_FILE_ACTION */
    const char *name;
    /* A canonical MessagePack map. For a type, it is the body of PUT /schema/{type}, including `check`. For an action,
     * it is the body of PUT /actions/{name}, whose `lib` has only the libraries that the action needs. */
    struct gs_slice definition;
    const char *error;     /* NULL, or a message that names the invalid file; `definition` is then empty */
    bool has_inline_check; /* the check is that of the JSON file */
};

struct gs_schema_table {
    const char *name;
    struct gs_slice rows;    /* a canonical array of maps; empty unless the table is from a file */
    struct gs_slice columns; /* the same, for an array of their names */
    struct gs_slice image;   /* see node/model/data_table.h; may be empty if the table is from a node */
    struct gs_slice parts;   /* a canonical array of the names of the image's pages */
    const char *error;       /* as for a file */
    const char *path;        /* NULL unless the table is from a file */
    const uint64_t *lines;   /* the same, for the line of each row */
    bool is_numbered;        /* the file has no ids, so the rows have their positions as ids */
    const struct gs_schema_bits {
        const struct gs_schema_bits *next;
        struct gs_slice name;
        uint64_t line;
    } * bits; /* the columns that have only 0 and 1, and no suffix */
    struct gs_schema_key {
        struct gs_slice name; /* of a column that code may take for the ids */
        uint64_t line;        /* where it first differs from them; 0 if there is no such column */
        bool is_evident;      /* its name says that it is the key */
    } key;
};

struct gs_schema_messages {
    const char **texts;
    uint32_t count, capacity;
};

/* Zero-initialize the struct. `arena` owns all its memory. */
struct gs_schema_folder {
    /* The caller may set these before reading. They are borrowed during that call. */
    const char *encoding;                  /* of the tables that are not UTF-8 */
    bool lacks_options;                    /* the command has no --encoding */
    const struct gs_schema_folder *listed; /* the names of its tables count as lines of data/.tables */

    struct gs_arena arena;
    struct gs_schema_file *files; /* the types and then the actions, each sorted by name */
    uint32_t count, capacity;
    struct gs_schema_table *tables; /* sorted by name */
    uint32_t table_count, table_capacity;
    bool has_revisions;                  /* the folder is from a node, and the deployment can be a revision */
    struct gs_schema_messages undecided; /* the names of the files in data/ that neither the code nor .tables has */
    struct gs_schema_messages warnings;  /* a sentence for each source that is unused or ambiguous */
    struct gs_schema_messages misplaced; /* the paths of files that resemble sources, but are not read */
    struct gs_schema_messages ignored;   /* the paths of files that are no sources, such as README.md */
    struct gs_schema_messages notes;     /* how the files and cells in data/ were interpreted */
    struct gs_schema_messages traps;     /* advice about a line of a file, on which --strict fails */
    struct gs_schema_messages errors;    /* mistakes that give a wrong result; each one stops the deployment */
};

/* Reads `directory` into `folder`, which must be closed even after an error. Returns 0, GS_EIO, GS_ETOOBIG, or
 * GS_EINVAL if a file is invalid. The problem's detail names the file that failed, or `errors` does for tables. */
int gs_schema_folder_read(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem);
/* The same, but an invalid file only sets the `error` of the types and actions that depend on it. */
int gs_schema_folder_scan(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem);
void gs_schema_folder_close(struct gs_schema_folder *folder);

/* Appends a text to one of the folder's lists, unless the list has it. */
void gs_schema_folder_say(struct gs_schema_folder *folder, struct gs_schema_messages *list, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Appends a copy of a definition, without an action's members that have their default value. */
void gs_schema_folder_add(struct gs_schema_folder *folder, enum gs_file_kind kind, struct gs_slice name,
                          struct gs_slice definition);
/* Returns the entry of `folder` that has the kind and name of `file`, or NULL. */
const struct gs_schema_file *gs_schema_folder_find(const struct gs_schema_folder *folder,
                                                   const struct gs_schema_file *file);

/* Appends a table that has only a copy of `parts`. */
void gs_schema_folder_add_table(struct gs_schema_folder *folder, struct gs_slice name, struct gs_slice parts);
const struct gs_schema_table *gs_schema_folder_find_table(const struct gs_schema_folder *folder, const char *name);

/* Returns what precedes the name in a message. */
static inline const char *gs_schema_file_label(const struct gs_schema_file *file) {
    return file->kind == GS_FILE_ACTION ? "action " : "";
}

/* Returns "", "actions/", "lib/" or "data/". */
const char *gs_schema_folder_subdirectory(enum gs_file_kind kind);
/* Writes the path of a file, whose `suffix` is, for example, ".lua". If the file exists with capitals in that suffix,
 * it is that file's path. Returns 0, or GS_EINVAL if the name is invalid or the path is too long. */
int gs_schema_folder_path(const char *directory, enum gs_file_kind kind, struct gs_slice name, const char *suffix,
                          char ret_path[PATH_MAX], struct gs_problem *problem);

#define GS_ALL_ACTIONS_NAME "gs.all" /* no action can have this name, and an older command rejects the file */
#define GS_TABLE_LIST_NAME ".tables"

/* Writes the path of data/.tables. Unless `lines` is NULL or the file is absent, reads it into that empty buffer.
 * Returns 0, GS_EINVAL or GS_EIO. */
int gs_schema_folder_table_list(const char *directory, char ret_path[PATH_MAX], struct gs_buffer *lines,
                                struct gs_problem *problem);

/* Summarizes the names, sizes and modification times of the files that the reader would read or warn about. */
struct gs_folder_stamp {
    uint8_t hash[16];
    uint32_t file_count;
};
struct gs_folder_stamp gs_schema_folder_stamp(const char *directory);

#endif
