/* The value of the setting GS_SPLIT, which gives an empty region the lineage of the shard that it joins.
 *
 * The value is one word that needs no quoting in a shell: NAME:PREDECESSOR after the first split, and
 * NAME:PREDECESSOR:PREDECESSOR_NAME:ROOT after later ones. A shard is written as I/N or as "unsharded". */
#ifndef GS_NODE_MODEL_SPLIT_SETTING_H
#define GS_NODE_MODEL_SPLIT_SETTING_H

#include "node/model/split.h"

enum { GS_SPLIT_SETTING_SIZE = 2 * (GS_SPLIT_NAME_MAX + 1 + sizeof "unsharded") };

/* Writes the value, or an empty string for a shard that no split created. */
void gs_split_setting_format(const struct gs_lineage *lineage, char ret_text[GS_SPLIT_SETTING_SIZE]);

/* Returns false if the text is malformed, or if no split of its root can create its predecessor. */
bool gs_split_setting_parse(const char *text, struct gs_lineage *ret_lineage);

#endif
