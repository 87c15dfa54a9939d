/* `globalstate erase --actor`: erases a subject. */
#ifndef GS_NODE_CLI_ERASE_SUBJECT_H
#define GS_NODE_CLI_ERASE_SUBJECT_H

#include "node/cli/request.h"
#include "node/cli/shards.h"

/* Sends an erasure, and repeats it while the node is overloaded. Returns the result of gs_cli_check. */
int gs_cli_erase_post(struct gs_cli_client *client, const char *path, const struct gs_buffer *body);

/* Erases the subject through each of the `count` URLs, and prints the results. Returns the exit status. */
int gs_cli_erase_subject(const char *name, struct gs_shards *shards, const char *const *urls, uint32_t count,
                         bool json);

#endif
