/* A backup's manifest records its source and lists its files, with a hash for every GS_MANIFEST_BLOCK bytes so that
 * damage can be located. It is JSON, with a checksum over all its values. */
#ifndef GS_NODE_BACKUP_MANIFEST_H
#define GS_NODE_BACKUP_MANIFEST_H

#include "node/backup/backup.h"

enum { GS_MANIFEST_BLOCK = 4 * 1024 * 1024 };

/* Writes manifest.json for the files in the folder and its direct subfolders, syncs them to disk, and sets
 * `backup->bytes`. The caller must sync the folder. Errors: GS_EIO. */
int gs_manifest_write(const char *folder, struct gs_backup *backup, struct gs_problem *problem);
/* Compares every file with the manifest, and records each mismatch as a finding. Errors: GS_EIO (the manifest or folder
 * is missing), GS_EVERSION (a newer version wrote it). */
int gs_manifest_check(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem);
/* Like gs_manifest_check, but reads only the manifest. */
int gs_manifest_read(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem);
/* Like gs_manifest_check, but returns the first finding as GS_ECORRUPT. */
int gs_manifest_require_intact(const char *folder, struct gs_backup *ret_backup, struct gs_problem *problem);

void gs_backup_add_finding(struct gs_backup *backup, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
