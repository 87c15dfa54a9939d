#include "node/store/audit/erasure.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* Returns the length of the percent-encoded name at the start of `path`, or 0 unless that subject is erased. */
static size_t find_erased_name(struct gs_erased *erased, const char *path, size_t length) {
    uint8_t name[GS_AUDIT_TEXT_MAX];
    size_t used = 0;
    size_t at = 0;
    for (; at < length && used < sizeof name && path[at] != '/'; used++) {
        const bool is_escape = path[at] == '%' && at + 2 < length &&
                               sodium_hex2bin(&name[used], 1, path + at + 1, 2, nullptr, nullptr, nullptr) == 0;
        name[used] = is_escape ? name[used] : (uint8_t)path[at];
        at += is_escape ? 3 : 1;
    }
    const struct gs_slice subject = gs_slice_make(name, used);
    return !gs_slice_is(subject, GS_ERASED_ACTOR) && gs_erased_cutoff(erased, gs_actor_id_from_name(subject)) != 0 ? at
                                                                                                                   : 0;
}

bool gs_audit_entry_blank(struct gs_erased *erased, struct gs_audit_entry *entry, char space[GS_AUDIT_TARGET_SIZE]) {
    const size_t prefix = strlen(GS_AUDIT_SUBJECTS);
    const char *path = (const char *)entry->target.bytes;
    const size_t length = entry->target.length;
    const size_t name = length > prefix && memcmp(path, GS_AUDIT_SUBJECTS, prefix) == 0
                            ? find_erased_name(erased, path + prefix, length - prefix)
                            : 0;
    if (name > 0) {
        (void)snprintf(space, GS_AUDIT_TARGET_SIZE, GS_AUDIT_SUBJECTS GS_ERASED_ACTOR "%.*s",
                       (int)(length - prefix - name), path + prefix + name);
        size_t end = strlen(space);
        while (end > GS_AUDIT_TEXT_MAX || ((uint8_t)space[end] & 0xc0) == 0x80) { /* it ends with a whole character */
            end--;
        }
        entry->target = gs_slice_make(space, end);
    }
    const bool is_hidden = gs_erased_hides_actor(erased, entry->subject, gs_hlc_from_ms(entry->time_ms));
    if (is_hidden) {
        entry->subject = gs_slice_make(GS_ERASED_ACTOR, strlen(GS_ERASED_ACTOR));
        entry->address = (struct gs_slice){0};
    }
    return is_hidden || name > 0;
}
