#include "node/runtime/config/type_list.h"

#include "gossip/batch.h"
#include "node/model/internal_types.h"

/* Returns an empty slice at the end of the list. */
static struct gs_slice take_item(const char **list) {
    static const char separators[] = ", \t\r\n";
    const char *item = *list + strspn(*list, separators);
    *list = item + strcspn(item, separators);
    return gs_slice_make(item, (size_t)(*list - item));
}

static bool is_internal(struct gs_slice type) {
    const size_t length = strlen(GS_HOME_PREFIX);
    return gs_type_is_internal(type) || (type.length >= length && memcmp(type.bytes, GS_HOME_PREFIX, length) == 0);
}

int gs_type_list_check(const char *list, const char *setting, struct gs_problem *problem) {
    for (struct gs_slice item = take_item(&list); item.length > 0; item = take_item(&list)) {
        if (!gs_slice_is(item, "*") && (!gs_id_valid(item) || is_internal(item))) {
            return gs_problem_set(problem, GS_EINVAL, setting, "must be * or types such as player,guild, not \"%.*s\"",
                                  (int)item.length, (const char *)item.bytes);
        }
    }
    return 0;
}

bool gs_type_list_has(const char *list, struct gs_slice type) {
    for (struct gs_slice item = take_item(&list); item.length > 0; item = take_item(&list)) {
        if (gs_slice_is(item, "*") || gs_slice_compare(item, type) == 0) {
            return !is_internal(type);
        }
    }
    return false;
}
