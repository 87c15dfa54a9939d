#include "node/cli/backend/schema_homes.h"

#include "gossip/batch.h"
#include "gossip/trust.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/backend/schema_location.h"

#include <stdio.h>

static bool wants_homes(const struct gs_schema_file *file) {
    return file->kind == GS_FILE_TYPE && file->error == NULL &&
           gs_slice_is(gs_map_text(file->definition, "writes"), "home");
}

/* Sets `*ret_member` to a member of the response, which is empty if the resource is missing or hidden from the token.
 */
static bool get(struct gs_schema_client *client, const char *target, const char *name, struct gs_slice *ret_member) {
    const bool is_ok = gs_schema_client_send(client, "GET", target, (struct gs_slice){0});
    *ret_member = is_ok ? gs_map_get(gs_contents_of(&client->response), name) : (struct gs_slice){0};
    return is_ok || client->answer.status == 403 || client->answer.status == 404;
}

static void warn(const struct gs_schema_client *client, const struct gs_schema_file *file, const char *region) {
    char path[PATH_MAX];
    gs_print("warning: ");
    if (client->directory != NULL) {
        (void)snprintf(path, sizeof path, "%s/%s.json", client->directory, file->name);
        gs_print("%s:%lu: ", path, gs_schema_locate_member(path, gs_characters_of("/writes")));
    }
    gs_print("%s gets no homes while %s is suspended, so all regions write it at once, and its timers wait; deploy "
             "after the return, or accept this with --pending-homes\n",
             file->name, region);
}

bool gs_schema_homes_check(struct gs_schema_client *client, const struct gs_schema_folder *folder,
                           uint32_t *warning_count) {
    char region[GS_REGION_NAME_MAX + 1];
    struct gs_slice member = {0};
    uint32_t first = 0;
    while (first < folder->count && !wants_homes(&folder->files[first])) {
        first++;
    }
    bool is_ok = first == folder->count || get(client, "/cluster", "suspension", &member);
    const struct gs_slice suspended = gs_map_text(member, "region");
    if (suspended.length == 0) {
        return is_ok;
    }
    (void)snprintf(region, sizeof region, "%.*s", (int)suspended.length, (const char *)suspended.bytes);
    for (uint32_t i = first; is_ok && i < folder->count; i++) {
        char target[sizeof "/schema/" + GS_ID_BYTES_MAX];
        if (!wants_homes(&folder->files[i])) {
            continue;
        }
        (void)snprintf(target, sizeof target, "/schema/%s", folder->files[i].name);
        is_ok = get(client, target, "homes", &member);
        if (is_ok && !gs_slice_is(gs_map_get(member, "agreed"), "\xc3")) {
            warn(client, &folder->files[i], region);
            *warning_count += 1;
        }
    }
    return is_ok;
}
