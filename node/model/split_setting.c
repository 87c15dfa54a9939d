#include "node/model/split_setting.h"

#include <stdio.h>
#include <string.h>

static const char unsharded[] = "unsharded";

static const char *format_shard(struct gs_shard shard, char text[GS_SHARD_TEXT_SIZE]) {
    gs_shard_format(shard, text);
    return shard.count > 0 ? text : unsharded;
}

void gs_split_setting_format(const struct gs_lineage *lineage, char ret_text[GS_SPLIT_SETTING_SIZE]) {
    char shards[2][GS_SHARD_TEXT_SIZE];
    const char *predecessor = format_shard(lineage->predecessor, shards[0]);
    ret_text[0] = '\0';
    if (lineage->predecessor_name[0] != '\0') {
        (void)snprintf(ret_text, GS_SPLIT_SETTING_SIZE, "%s:%s:%s:%s", lineage->name, predecessor,
                       lineage->predecessor_name, format_shard(lineage->root, shards[1]));
    } else if (gs_lineage_is_successor(lineage)) {
        (void)snprintf(ret_text, GS_SPLIT_SETTING_SIZE, "%s:%s", lineage->name, predecessor);
    }
}

/* Parses NAME:SHARD into zeroed outputs. Returns the text that follows, or NULL. */
static const char *parse_pair(const char *text, char name[GS_SPLIT_NAME_MAX + 1], struct gs_shard *shard) {
    const size_t name_length = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-");
    if (name_length == 0 || name_length > GS_SPLIT_NAME_MAX || text[name_length] != ':') {
        return NULL;
    }
    memcpy(name, text, name_length);
    text += name_length + 1;
    const size_t length = strcspn(text, ":");
    const bool is_unsharded = length == strlen(unsharded) && memcmp(text, unsharded, length) == 0;
    return is_unsharded || gs_shard_parse(gs_slice_make(text, length), shard) ? text + length : NULL;
}

bool gs_split_setting_parse(const char *text, struct gs_lineage *ret_lineage) {
    struct gs_lineage lineage = {0};
    const char *rest = parse_pair(text, lineage.name, &lineage.predecessor);
    if (rest == NULL) {
        return false;
    }
    if (*rest == '\0') {
        lineage.root = lineage.predecessor;
    } else {
        rest = parse_pair(rest + 1, lineage.predecessor_name, &lineage.root);
        if (rest == NULL || *rest != '\0' || !gs_shard_descends(lineage.predecessor, lineage.root)) {
            return false;
        }
    }
    *ret_lineage = lineage;
    return true;
}
