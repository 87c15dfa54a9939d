/* Backs up and restores the files that a node has besides its store: the notes (node/store/notes.h) and the files of
 * old idempotency keys. A backup and a data directory use the same folder names.
 *
 * The functions can be repeated. They return 0, GS_EIO, GS_ESTORE, GS_EINVAL or GS_ENOMEM, and fill in `problem`. */
#ifndef GS_NODE_BACKUP_DATA_FILES_H
#define GS_NODE_BACKUP_DATA_FILES_H

#include "node/backup/backup.h"
#include "node/store/store.h"

/* Copies the notes of the store at `url` to the folder `to`, from its database or else from the folder `directory`. */
int gs_data_files_copy_notes(const char *url, const char *directory, const char *to, struct gs_problem *problem);
/* Adds the idempotency files of one data directory or backup to another. A node validates each key against its log, so
 * files from another time or region do no harm. */
int gs_data_files_copy_keys(const char *from, const char *to, struct gs_problem *problem);

/* Copies the notes of a data directory to a folder with the suffix GS_BEFORE_RESTORE, unless that exists. */
int gs_data_files_save_notes(const char *data_dir, struct gs_problem *problem);
/* Adds the idempotency files of the backup at `path` to a data directory. Replaces the existing notes with the timeline
 * and, if this is the same region and not a point-in-time recovery, the backup's notes. */
int gs_data_files_restore(const char *path, const char *data_dir, const struct gs_backup *backup,
                          struct gs_restore_options *back, struct gs_problem *problem);
/* Removes the notes that are not restored from the loaded store, and adds the restored files to it. */
int gs_data_files_share(struct gs_store *store, const struct gs_backup_location *to,
                        const struct gs_restore_options *options, struct gs_problem *problem);

/* What gs_data_files_restore replaces in a data directory. Zero-initialize it. */
struct gs_data_files_undo {
    const char *data_dir; /* borrowed; NULL unless gs_data_files_begin has succeeded */
    struct gs_buffer notes, split;
    bool had_keys;
};
int gs_data_files_begin(const char *data_dir, struct gs_data_files_undo *undo, struct gs_problem *problem);
/* Frees `undo`. If `reverts`, first writes the saved notes back, as far as the disk allows. */
void gs_data_files_end(struct gs_data_files_undo *undo, bool reverts);

#endif
