/* The player id has its own file, so that other users of the blocking client need not link libcrypto. */
#include <globalstate/client.h>

#include "digest.h"

#include <stdio.h>
#include <string.h>

int gs_client_player_id(const char *subject, char ret_id[GS_CLIENT_PLAYER_ID_SIZE]) {
    static const char prefix[] = "pl_";
    uint8_t digest[GS_SHA256_SIZE];
    if (subject == NULL) {
        return GS_EINVAL;
    }
    if (!gs_text_sha256(subject, digest)) {
        return GS_ENOMEM;
    }
    memcpy(ret_id, prefix, sizeof prefix);
    for (size_t i = 0; i < (GS_CLIENT_PLAYER_ID_SIZE - sizeof prefix) / 2; i++) {
        snprintf(ret_id + strlen(prefix) + 2 * i, 3, "%02x", digest[i]);
    }
    return 0;
}
