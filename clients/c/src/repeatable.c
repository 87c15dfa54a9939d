#include "json.h"
#include "policy.h"

#include <string.h>

/* A `set` can act as an increment: a number on a counter, an array on a list, or an object that contains either. */
static bool is_harmless(struct gs_json_part op) {
    static const char *const always[] = {"unset",  "add",     "remove",  "max",    "min",  "observe",
                                         "enable", "disable", "require", "expire", "reset"};
    struct gs_json_part name = gs_json_at(op, "/op");
    struct gs_json_part value = gs_json_at(op, "/value");
    for (size_t i = 0; i < sizeof always / sizeof always[0]; i++) {
        if (gs_json_is_text(name, always[i])) {
            return true;
        }
    }
    return (gs_json_is_text(name, "increment") && gs_json_at(op, "/once").at != NULL) ||
           (gs_json_is_text(name, "set") && value.at != NULL && strchr("\"tfn", *value.at) != NULL);
}

/* For a change with `prefix`, each region would create an aggregate of its own. */
static bool is_harmless_change(struct gs_json_part change) {
    if (gs_json_at(change, "/prefix").at != NULL) {
        return false;
    }
    struct gs_json_items items = gs_json_items(gs_json_at(change, "/ops"));
    while (gs_json_next(&items)) {
        if (!is_harmless(items.value)) {
            return false;
        }
    }
    return true;
}

/* A region rejects a change with `once` unless it is safe to apply in two regions. */
static bool has_name(struct gs_json_part event) {
    return gs_json_at(event, "/once").at != NULL;
}

/* Returns true if all elements of the list are safe to repeat. */
static bool are_all(struct gs_json_part list) {
    struct gs_json_items items = gs_json_items(list);
    while (gs_json_next(&items)) {
        if (has_name(items.value)) {
            continue;
        }
        struct gs_json_items changes = gs_json_items(gs_json_at(items.value, "/changes"));
        while (gs_json_next(&changes)) {
            if (!is_harmless_change(changes.value)) {
                return false;
            }
        }
        if (!is_harmless_change(items.value)) {
            return false;
        }
    }
    return true;
}

bool gs_is_repeatable(const char *body) {
    struct gs_json_part event = gs_json_whole(body);
    return has_name(event) || (is_harmless_change(event) && are_all(gs_json_at(event, "/changes")) &&
                               are_all(gs_json_at(event, "/events")));
}
