#include "node/core/peers/forms.h"

#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/write.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <sodium.h>
#include <string.h>

enum { KEY_TEXT_SIZE = 2 * GS_PUBLIC_KEY_SIZE + 1, VERSION_MAX = 64, LOCATION_MAX = 64 };

struct declared {
    bool present;
    uint32_t reads;
    char version[VERSION_MAX + 1];   /* "" if there is none, or it is no plain text */
    char location[LOCATION_MAX + 1]; /* "" if there is none, or it has control characters */
};

static struct gs_slice name_member(const gs_public_key *key, char ret_id[KEY_TEXT_SIZE]) {
    sodium_bin2hex(ret_id, KEY_TEXT_SIZE, key->bytes, GS_PUBLIC_KEY_SIZE);
    return gs_slice_make(ret_id, KEY_TEXT_SIZE - 1);
}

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

static struct declared find_declared(const struct gs_core *core, const gs_public_key *key) {
    struct declared declared = {0};
    struct gs_buffer value = {0};
    struct gs_reader reader;
    char id[KEY_TEXT_SIZE];
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), name_member(key, id));
    if (cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0) {
        struct gs_slice all = gs_slice_make(value.bytes, value.length);
        struct gs_slice reads = gs_map_get(all, "reads");
        if (reads.length > 0 && gs_value_kind(reads) == GS_KIND_INT) {
            gs_reader_init(&reader, reads.bytes, reads.length);
            declared.reads = gs_read_u32(&reader, UINT32_MAX);
            declared.present = reader.error == 0;
            read_version(gs_map_get(all, "version"), declared.version);
            read_text(gs_map_get(all, "location"), LOCATION_MAX, declared.location);
        }
    }
    gs_buffer_close(&value);
    return declared;
}

/* It was declared by a newer version, and now an older one runs there. */
static bool went_back(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = gs_members_link(core, key);
    return peer != NULL && peer->clock.untold;
}

bool gs_forms_may_send(const struct gs_core *core, const gs_public_key *to, uint32_t form) {
    struct declared declared = find_declared(core, to);
    return form == GS_FORM_BASE || (declared.present && declared.reads >= form && !went_back(core, to));
}

const char *gs_forms_who_lacks(const struct gs_core *core, uint32_t form) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !gs_forms_may_send(core, &trusted->key, form)) {
            return trusted->region;
        }
    }
    return NULL;
}

static bool has_written(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origin_count; i++) {
        const struct gs_origin_state *origin = core->origins[i];
        if (memcmp(&origin->key, key, sizeof *key) == 0 && gs_vector_seq(&core->applied, &origin->origin) > 0) {
            return true;
        }
    }
    return false;
}

const char *gs_forms_who_is_too_old(const struct gs_core *core, uint32_t form) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !gs_forms_may_send(core, &trusted->key, form) &&
            has_written(core, &trusted->key)) {
            return trusted->region;
        }
    }
    return NULL;
}

bool gs_forms_may_write(const struct gs_core *core, uint32_t form) {
    return form <= core->config.reads && gs_forms_who_lacks(core, form) == NULL;
}

/* A declaration is never taken back, so its existence is enough, and the document need not be read. */
static bool has_declared(const struct gs_core *core, const gs_public_key *key) {
    char id[KEY_TEXT_SIZE];
    return gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), name_member(key, id)) != NULL;
}

enum gs_undeclared gs_forms_undeclared(const struct gs_core *core) {
    enum gs_undeclared undeclared = GS_UNDECLARED_NONE;
    for (uint32_t i = 0; core->config.version != NULL && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (has_declared(core, &trusted->key) || !gs_stable_counts(core, trusted)) {
            continue;
        }
        if (went_back(core, &trusted->key)) {
            return GS_UNDECLARED_NONE;
        }
        bool is_self = memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0;
        bool linked = is_self || gs_detector_hears(core, gs_members_link(core, &trusted->key));
        undeclared = linked && undeclared != GS_UNDECLARED_UNLINKED ? GS_UNDECLARED_LINKED : GS_UNDECLARED_UNLINKED;
    }
    return undeclared;
}

static const char *own_location(const struct gs_core *core) {
    return core->config.location != NULL ? core->config.location : "";
}

/* An event of ours that sets the members; the last one only if `moved`. */
static int declare(struct gs_core *core, bool moved) {
    static const char type[] = "gs.member.reads";
    struct gs_slice paths[3] = {gs_slice_make("reads", 5), gs_slice_make("version", 7), gs_slice_make("location", 8)};
    struct gs_buffer values[3] = {{0}, {0}, {0}};
    struct gs_op ops[3];
    char id[KEY_TEXT_SIZE];
    gs_write_uint(&values[0], core->config.reads);
    gs_write_str(&values[1], core->config.version, strlen(core->config.version));
    gs_write_str(&values[2], own_location(core), strlen(own_location(core)));
    for (int i = 0; i < 3; i++) {
        ops[i] = (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &paths[i]}};
        ops[i].value = gs_slice_make(values[i].bytes, values[i].length);
    }
    struct gs_write_change change = {
        .aggregate_type = gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)),
        .aggregate_id = name_member(&core->config.keys.public_key, id),
        .kind = GS_WRITE_OPS,
        .ops = ops,
        .op_count = moved ? 3 : 2,
    };
    struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1),
        .internal = true,
        .change_count = 1,
        .changes = &change,
    };
    bool failed = values[0].failed != 0 || values[1].failed != 0 || values[2].failed != 0;
    int error = failed ? GS_ENOMEM : gs_write_own(core, &write);
    gs_buffer_close(&values[0]);
    gs_buffer_close(&values[1]);
    gs_buffer_close(&values[2]);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* another time */
}

static int declare_unless_current(struct gs_core *core) {
    struct declared ours = find_declared(core, &core->config.keys.public_key);
    bool moved = strcmp(ours.location, own_location(core)) != 0;
    core->declared =
        ours.present && ours.reads == core->config.reads && strcmp(ours.version, core->config.version) == 0 && !moved;
    return core->declared ? 0 : declare(core, moved);
}

int gs_forms_join(struct gs_core *core) {
    return core->declared || core->config.version == NULL ? 0 : declare_unless_current(core);
}

int gs_forms_tick(struct gs_core *core) {
    if (core->config.version == NULL || core->waiting_for_peers || core->store_away || core->retired ||
        core->must_reload || core->halted || core->bootstrap.active || core->stored.count == 0) {
        return 0;
    }
    return declare_unless_current(core);
}

bool gs_forms_are_too_new(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    for (const struct gs_held *held = core->held; held != NULL; held = held->next) {
        const struct gs_origin_state *origin = gs_registry_find(core, &held->origin);
        if (origin != NULL && gs_held_is_unreadable(held->reason) &&
            memcmp(&origin->key, &trusted->key, sizeof origin->key) == 0) {
            return true;
        }
    }
    return false;
}

const char *gs_forms_notice(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    if (gs_forms_are_too_new(core, trusted)) {
        return "the peer writes a format that this region's version cannot read: upgrade this region";
    }
    const struct gs_peer_state *peer = gs_members_link(core, &trusted->key);
    /* A new region of a version like ours declares itself with its first event: by its pings it is known before. */
    bool silent = peer == NULL || (!peer->clock.untold && !find_declared(core, &trusted->key).present);
    if (!gs_stable_counts(core, trusted) || silent || gs_forms_may_send(core, &trusted->key, core->config.reads)) {
        return NULL;
    }
    return "the peer's version supports a lower feature level: this region uses that level until the peer is upgraded";
}

void gs_forms_write_peer(const struct gs_core *core, const struct gs_trust_entry *trusted, struct gs_buffer *out) {
    struct declared declared = find_declared(core, &trusted->key);
    bool known = declared.version[0] != '\0' && !went_back(core, &trusted->key);
    gs_json_text(out, "version", known ? declared.version : NULL);
    gs_json_text(out, "notice", gs_forms_notice(core, trusted));
    if (gs_stable_counts(core, trusted) &&
        (went_back(core, &trusted->key) || (!declared.present && has_written(core, &trusted->key)))) {
        gs_json_bool(out, "enforcesSchemas", false);
    }
    gs_json_text(out, "location", declared.location[0] != '\0' ? declared.location : NULL);
}
