#include "node/cli/schema_shards.h"

#include "node/cli/command_line.h"
#include "node/cli/schema_text.h"

/* Reports a definition of shard `owner`, unless an earlier shard lists it too. */
static bool report_definition(const struct gs_shards *shards, const struct gs_schema_folder *lists, uint32_t owner,
                              const struct gs_schema_file *file) {
    uint64_t differing = 0;
    for (uint32_t i = shards->first; i < shards->end; i++) {
        const struct gs_schema_file *other = gs_schema_folder_find(&lists[i], file);
        if (i < owner && other != NULL) {
            return false;
        }
        differing |= (uint64_t)(other == NULL || !gs_schema_text_equal(file->definition, other->definition)) << i;
    }
    if (differing != 0) {
        char same[GS_SHARDS_LIST_SIZE];
        char others[GS_SHARDS_LIST_SIZE];
        (void)gs_cli_fail(shards->command, "the %s %s in %s is different or missing in %s",
                          file->kind == GS_FILE_TYPE ? "schema of" : "action", file->name,
                          gs_shards_list(gs_shards_selected(shards) & ~differing, same),
                          gs_shards_list(differing, others));
    }
    return differing != 0;
}

uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_schema_folder *lists) {
    uint32_t count = 0;
    for (uint32_t i = shards->first; i < shards->end && gs_shards_are_several(shards); i++) {
        for (uint32_t j = 0; j < lists[i].count; j++) {
            count += report_definition(shards, lists, i, &lists[i].files[j]) ? 1 : 0;
        }
    }
    return count;
}
