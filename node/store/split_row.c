#include "node/store/split_row.h"

#include <globalstate/error.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    STAGE,
    SEAL_NAME,
    SEAL_COUNT,
    SEAL_POSITION,
    NAME,
    POSITION,
    ROOT,
    PREDECESSOR = ROOT + 2,
    PREDECESSOR_NAME = PREDECESSOR + 2,
    SHARD
};

static bool is_name_or_empty(const char *name) {
    return name[0] == '\0' || gs_split_name_valid(name);
}

static bool is_shard(struct gs_shard shard) {
    return shard.count <= GS_SHARDS_MAX && (shard.index < shard.count || shard.index == 0);
}

static bool is_valid(const struct gs_split_state *state) {
    const struct gs_lineage *lineage = &state->lineage;
    return state->stage <= GS_SPLIT_READY && state->seal.count <= GS_SHARDS_MAX && is_name_or_empty(state->seal.name) &&
           is_name_or_empty(lineage->name) && is_name_or_empty(lineage->predecessor_name) && is_shard(lineage->root) &&
           is_shard(lineage->predecessor) && is_shard(state->shard);
}

static struct gs_shard parse_shard(const char *const *columns) {
    return (struct gs_shard){.index = (uint32_t)strtoul(columns[0], NULL, 10),
                             .count = (uint32_t)strtoul(columns[1], NULL, 10)};
}

int gs_split_row_parse(const char *const columns[GS_SPLIT_ROW_COLUMNS], struct gs_split_state *ret_state) {
    for (int i = 0; i < GS_SPLIT_ROW_COLUMNS; i++) {
        if (columns[i] == NULL || strlen(columns[i]) > GS_SPLIT_NAME_MAX) {
            return GS_ECORRUPT;
        }
    }
    struct gs_split_state state = {
        .stage = (enum gs_split_stage)strtoul(columns[STAGE], NULL, 10),
        .seal = {.count = (uint32_t)strtoul(columns[SEAL_COUNT], NULL, 10),
                 .position = strtoull(columns[SEAL_POSITION], NULL, 10)},
        .lineage = {.root = parse_shard(columns + ROOT), .predecessor = parse_shard(columns + PREDECESSOR)},
        .position = strtoull(columns[POSITION], NULL, 10),
        .shard = parse_shard(columns + SHARD),
    };
    (void)snprintf(state.seal.name, sizeof state.seal.name, "%s", columns[SEAL_NAME]);
    (void)snprintf(state.lineage.name, sizeof state.lineage.name, "%s", columns[NAME]);
    (void)snprintf(state.lineage.predecessor_name, sizeof state.lineage.predecessor_name, "%s",
                   columns[PREDECESSOR_NAME]);
    if (!is_valid(&state)) {
        return GS_ECORRUPT;
    }
    *ret_state = state;
    return 0;
}

/* Valid names need no quoting. */
int gs_split_row_format(const struct gs_split_state *state, const char *only_row, char ret_sql[GS_SPLIT_ROW_SQL_SIZE]) {
    const struct gs_lineage *lineage = &state->lineage;
    if (!is_valid(state)) {
        return GS_EINVAL;
    }
    (void)snprintf(ret_sql, GS_SPLIT_ROW_SQL_SIZE,
                   "DELETE FROM split; INSERT INTO split VALUES (1, %d, '%s', %u, %" PRIu64 ", '%s', %" PRIu64
                   ", %u, %u, %u, %u, '%s'); DELETE FROM shard; INSERT INTO shard VALUES (%s, %u, %u)%s",
                   (int)state->stage, state->seal.name, state->seal.count, state->seal.position, lineage->name,
                   state->position, lineage->root.index, lineage->root.count, lineage->predecessor.index,
                   lineage->predecessor.count, lineage->predecessor_name, only_row, state->shard.index,
                   state->shard.count, state->stage == GS_SPLIT_NONE ? "; DELETE FROM split_files" : "");
    return 0;
}

int gs_split_row_load_part(const char *path, struct gs_slice bytes, struct gs_split_part *part) {
    if (path == NULL || strlen(path) > GS_SPLIT_PATH_MAX || bytes.length > GS_SPLIT_PART_BYTES_MAX) {
        return GS_ECORRUPT;
    }
    (void)snprintf(part->path, sizeof part->path, "%s", path);
    part->bytes.length = 0;
    gs_buffer_append(&part->bytes, bytes.bytes, bytes.length);
    return 0;
}
