#include "node/core/peers/forms.h"

#include "node/base/local_memory.h"
#include "node/core/closing/closing.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/state/cells.h"

#include <globalstate/json.h>

#include <string.h>

enum { VERSION_MAX = 64, LOCATION_MAX = 64 };

struct declared {
    bool present;
    uint32_t reads;
    char version[VERSION_MAX + 1];   /* "" if there is none, or it is no plain text */
    char location[LOCATION_MAX + 1]; /* "" if there is none, or it has control characters */
};

/* At most `max` bytes, and a NUL. */
static void read_text(struct gs_slice value, size_t max, char *ret_text) {
    struct gs_reader reader;
    ret_text[0] = '\0';
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_STR) {
        return;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    struct gs_slice text = gs_read_str(&reader, max);
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < ' ' || text.bytes[i] == 0x7f) {
            return;
        }
    }
    if (reader.error == 0 && text.length > 0) {
        memcpy(ret_text, text.bytes, text.length);
        ret_text[text.length] = '\0';
    }
}

static void read_version(struct gs_slice value, char ret_version[VERSION_MAX + 1]) {
    read_text(value, VERSION_MAX, ret_version);
    for (const char *at = ret_version; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == '"' || *at == '\\') {
            ret_version[0] = '\0';
            return;
        }
    }
}

/* Writes need only the feature level, so `with_texts` is optional. */
static struct declared find_declared(const struct gs_core *core, const gs_public_key *key, bool with_texts) {
    struct declared declared = {0};
    GS_LOCAL_MEMORY(local, 256);
    struct gs_buffer value = {.memory = &local.memory};
    struct gs_reader reader;
    const struct gs_slice reads = gs_member_field(core, key, "reads", &value);
    if (reads.length > 0 && gs_value_kind(reads) == GS_KIND_INT) {
        gs_reader_init(&reader, reads.bytes, reads.length);
        declared.reads = gs_read_u32(&reader, UINT32_MAX);
        declared.present = reader.error == 0;
        if (with_texts) {
            read_version(gs_member_field(core, key, "version", &value), declared.version);
            read_text(gs_member_field(core, key, "location", &value), LOCATION_MAX, declared.location);
        }
    }
    gs_buffer_close(&value);
    return declared;
}

static bool lacks(const struct gs_core *core, const struct gs_trust_entry *trusted, uint32_t form) {
    return form > GS_FORM_OLDEST_PEER && gs_stable_counts(core, trusted) &&
           find_declared(core, &trusted->key, false).reads < form && gs_joining_has_written(core, &trusted->key);
}

const char *gs_forms_who_lacks(const struct gs_core *core, uint32_t form) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        if (lacks(core, &core->config.trust->entries[i], form)) {
            return core->config.trust->entries[i].region;
        }
    }
    return NULL;
}

bool gs_forms_may_write(const struct gs_core *core, uint32_t form) {
    return form <= core->config.reads && gs_forms_who_lacks(core, form) == NULL;
}

bool gs_forms_has_reached(const struct gs_core *core, uint32_t form) {
    const gs_public_key *own = &core->config.keys.public_key;
    return gs_forms_may_write(core, form) &&
           (find_declared(core, own, false).reads >= form || !gs_joining_has_written(core, own));
}

bool gs_forms_are_declared(const struct gs_core *core, const char *location, bool *ret_moved) {
    struct declared ours = find_declared(core, &core->config.keys.public_key, true);
    *ret_moved = strcmp(ours.location, location) != 0;
    return ours.present && ours.reads == core->config.reads && strcmp(ours.version, core->config.version) == 0 &&
           !*ret_moved;
}

bool gs_forms_are_too_new(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    for (const struct gs_held *held = gs_quarantine_oldest(core); held != NULL; held = held->next) {
        const struct gs_origin_state *origin = gs_registry_find(core, &held->origin);
        if (origin != NULL && gs_held_is_unreadable(held->reason) &&
            memcmp(&origin->key, &trusted->key, sizeof origin->key) == 0) {
            return true;
        }
    }
    return false;
}

const char *gs_forms_notice(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    const struct gs_peer_state *rejected = gs_peer_find_rejected(core, &trusted->key);
    if (rejected != NULL && rejected->admission.oldest > core->config.reads) {
        return "the peer does not replicate with this region's version, which is too old: upgrade this region";
    }
    if (rejected != NULL) {
        return "the peer is rejected, because its version is older than " GS_OLDEST_PEER_NAME ": upgrade the peer";
    }
    if (gs_forms_are_too_new(core, trusted)) {
        return "the peer writes a format that this region's version cannot read: upgrade this region";
    }
    return lacks(core, trusted, core->config.reads) ? "the peer's version supports a lower feature level: this region "
                                                      "uses that level until the peer is upgraded"
                                                    : NULL;
}

void gs_forms_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted, struct gs_peer_report *peer) {
    const struct declared declared = find_declared(report->core, &trusted->key, true);
    peer->version = gs_report_text(report, declared.version[0] != '\0' ? declared.version : NULL);
    peer->notice = gs_report_text(report, gs_forms_notice(report->core, trusted));
    peer->location = gs_report_text(report, declared.location[0] != '\0' ? declared.location : NULL);
}
