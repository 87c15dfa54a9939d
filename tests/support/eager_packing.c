/* Linked with --wrap=gs_core_new. If TEST_EAGER_PACKING contains its region, the node packs aggregates of any size
 * after every step, so that tests with small states also cover crdt/packed. */
#include "node/core/core.h"

#include <stdlib.h>
#include <string.h>

int real_core_new(const struct gs_core_config *config, struct gs_core **ret_core) __asm__("__real_gs_core_new");
int wrap_core_new(const struct gs_core_config *config, struct gs_core **ret_core) __asm__("__wrap_gs_core_new");

int wrap_core_new(const struct gs_core_config *config, struct gs_core **ret_core) {
    struct gs_core_config changed = *config;
    const char *regions = getenv("TEST_EAGER_PACKING");
    const char *region = getenv("GS_REGION");
    changed.packs_eagerly = regions != NULL && region != NULL && strstr(regions, region) != NULL;
    return real_core_new(&changed, ret_core);
}
