/* Backs up and restores the notes and the files of old idempotency keys, and restores the audit log's file. The table
 * in node/model/note_kinds.c decides about each note. A backup and a data directory use the same folder names.
 *
 * The functions return 0, GS_EIO, GS_ESTORE, GS_ECORRUPT or GS_EINVAL, and fill in `problem`. */
#ifndef GS_NODE_BACKUP_DATA_FILES_H
#define GS_NODE_BACKUP_DATA_FILES_H

#include "node/backup/destination.h"

/* Copies the notes that the store does not have to the backup in `folder`, and sets its timeline. The files retain
 * their format, so the release that wrote them can restore the backup too. */
int gs_data_files_copy_notes(const struct gs_backup_location *from, const char *folder, struct gs_backup *backup,
                             struct gs_problem *problem);
/* Copies the idempotency files of the data directory and of a database server to the backup in `folder`. A node
 * validates each key against its log, so files from another time or region do no harm. */
int gs_data_files_copy_keys(const struct gs_backup_location *from, const char *folder, struct gs_problem *problem);
/* Adds a finding for each damaged note or idempotency file of the backup in `folder`. */
int gs_data_files_verify(const char *folder, gs_key_file_check check_keys, struct gs_backup *backup,
                         struct gs_problem *problem);

/* Durably restores everything of the backup at `path` that the open store lacks, and removes the notes that are not
 * restored from the store and from the data directory. It can be repeated after the store was loaded again. */
int gs_data_files_restore(const char *path, const struct gs_backup *backup, const struct gs_destination *destination,
                          struct gs_problem *problem);

#endif
