#include "node/cli/backend/schema_shards.h"

#include "node/cli/backend/schema_revision.h"
#include "node/cli/command_line.h"

/* Reports the definition `index` of shard `owner`, unless an earlier shard lists it too. Tables follow the files. */
static bool report_definition(const struct gs_shards *shards, const struct gs_schema_folder *lists, uint32_t owner,
                              uint32_t index) {
    const struct gs_schema_file *file = index < lists[owner].count ? &lists[owner].files[index] : NULL;
    const struct gs_schema_table *table = file == NULL ? &lists[owner].tables[index - lists[owner].count] : NULL;
    uint64_t differing = 0;
    for (uint32_t i = shards->first; i < shards->end; i++) {
        if (i < owner && (file != NULL ? gs_schema_folder_find(&lists[i], file) != NULL
                                       : gs_schema_folder_find_table(&lists[i], table->name) != NULL)) {
            return false;
        }
        differing |= (uint64_t)(file != NULL ? gs_revision_file_differs(&lists[i], file)
                                             : gs_revision_table_differs(&lists[i], table))
                     << i;
    }
    if (differing != 0) {
        char same[GS_SHARDS_LIST_SIZE];
        char others[GS_SHARDS_LIST_SIZE];
        (void)gs_cli_fail(shards->command, "the %s %s in %s is different or missing in %s",
                          file == NULL                 ? "table"
                          : file->kind == GS_FILE_TYPE ? "schema of"
                                                       : "action",
                          file == NULL ? table->name : file->name,
                          gs_shards_list(gs_shards_selected(shards) & ~differing, same),
                          gs_shards_list(differing, others));
    }
    return differing != 0;
}

uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_schema_folder *lists) {
    uint32_t count = 0;
    for (uint32_t i = shards->first; i < shards->end && gs_shards_are_several(shards); i++) {
        for (uint32_t j = 0; j < lists[i].count + lists[i].table_count; j++) {
            count += report_definition(shards, lists, i, j) ? 1 : 0;
        }
    }
    return count;
}
