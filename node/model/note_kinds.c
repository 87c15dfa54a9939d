#include "node/model/note_kinds.h"

#include <string.h>

#define KIND(name, location, damage, restore, split, erasure) \
    { name, GS_NOTE_##location, GS_NOTE_##damage, GS_NOTE_##restore, GS_NOTE_##split, GS_NOTE_##erasure }

const struct gs_note_kind gs_note_kinds[] = {
    /* Acknowledged writes that are not in the log. */
    KIND("import-", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, STRIPPED_BY_CORE),
    KIND("left-", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, STRIPPED_BY_REMOVER),
    KIND("lost-copy-", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, STRIPPED_BY_CORE),
    KIND("lost-dismissals", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("lost-marks-", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("held-", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, STRIPPED_BY_CORE),
    /* Decisions and repairs that the log does not record. */
    KIND("fork-", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("decided-", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("expired-rights", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("expiring-cut", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("expired-before-merge", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("rollbacks", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("duplicates", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("unsealed-", IN_STORE, REQUIRED, RESTORED_IN_PLACE, NOT_INHERITED, WITHOUT_VALUES),
    /* What a region must also know after its store was replaced by an empty one. */
    KIND("timeline", IN_STORE_WITH_COPY, REQUIRED, ALWAYS_RESTORED, INHERITED, WITHOUT_VALUES),
    KIND("dismissed", IN_STORE_WITH_COPY, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("restored", IN_STORE_WITH_COPY, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("outdated", IN_STORE_WITH_COPY, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("stale", IN_STORE_WITH_COPY, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("members", IN_STORE_WITH_COPY, DISPOSABLE, RESTORED_IN_PLACE, NOT_INHERITED, WITHOUT_VALUES),
    /* Progress and reports. With PostgreSQL, the sync jobs are in the table sync_metadata. */
    KIND("migrated", IN_STORE, DISPOSABLE, ALWAYS_RESTORED, INHERITED, WITHOUT_VALUES),
    KIND("key-files", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("unconfirmed", IN_STORE, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("doubt", IN_STORE, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("copied", IN_STORE, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("absent", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, NOT_INHERITED, WITHOUT_VALUES),
    KIND("takeover", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("verdicts", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("timer-crashes", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("rival", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("sync-", IN_STORE, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    /* A copy of the store must not have `self`, which permits a node to continue its incarnation. */
    KIND("self", IN_FOLDER, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("warm", IN_FOLDER, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("subjects-removed", IN_FOLDER, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("dev-clock", IN_FOLDER, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    /* With standbys, the store also has a copy of the provider's keys. */
    KIND("provider-keys", IN_DATA_DIRECTORY, DISPOSABLE, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES),
    KIND("last-backup", IN_DATA_DIRECTORY, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("database-server", IN_DATA_DIRECTORY, DISPOSABLE, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("split", IN_DATA_DIRECTORY, REQUIRED, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
    KIND("canceled-", IN_DATA_DIRECTORY, REQUIRED, NEVER_RESTORED, NOT_INHERITED, WITHOUT_VALUES),
};
const size_t gs_note_kind_count = sizeof gs_note_kinds / sizeof gs_note_kinds[0];

const struct gs_note_kind *gs_note_kind_find(const char *name) {
    for (size_t i = 0; i < gs_note_kind_count; i++) {
        const size_t length = strlen(gs_note_kinds[i].name);
        const bool is_prefix = gs_note_kinds[i].name[length - 1] == '-';
        if (strncmp(name, gs_note_kinds[i].name, is_prefix ? length : length + 1) == 0) {
            return &gs_note_kinds[i];
        }
    }
    return NULL;
}

const struct gs_note_kind *gs_note_kind_of(const char *name) {
    static const struct gs_note_kind unknown =
        KIND("", IN_STORE, REQUIRED, RESTORED_IN_PLACE, INHERITED, WITHOUT_VALUES);
    const struct gs_note_kind *kind = gs_note_kind_find(name);
    return kind != NULL ? kind : &unknown;
}

bool gs_note_is_stored(const char *name) {
    const enum gs_note_location location = gs_note_kind_of(name)->location;
    return location == GS_NOTE_IN_STORE || location == GS_NOTE_IN_STORE_WITH_COPY;
}
