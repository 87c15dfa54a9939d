#include "node/model/actor.h"

#include "gossip/actor.h"

#include <globalstate/json.h>

enum { PREFIX_LENGTH = sizeof GS_PLAYER_PREFIX - 1 };

static struct gs_slice without_prefix(struct gs_slice player) {
    return gs_slice_make(player.bytes + PREFIX_LENGTH, player.length - PREFIX_LENGTH);
}

bool gs_actor_names_player_id(struct gs_slice name) {
    return gs_actor_is_player(name) && gs_is_player_id(without_prefix(name));
}

struct gs_actor_id gs_actor_id(struct gs_slice actor) {
    const bool is_player = gs_actor_is_player(actor);
    const struct gs_player_names names = gs_player_from_sub(is_player ? without_prefix(actor) : actor);
    struct gs_actor_id id;
    memcpy(id.text, names.id, sizeof id.text);
    if (!is_player) {
        id.text[0] = 's';
        id.text[1] = 'u';
    }
    return id;
}

struct gs_actor_id gs_actor_id_from_name(struct gs_slice name) {
    if (!gs_actor_names_player_id(name)) {
        return gs_actor_id(name);
    }
    struct gs_actor_id id;
    memcpy(id.text, without_prefix(name).bytes, sizeof id.text);
    return id;
}

struct gs_slice gs_actor_name_by_id(struct gs_slice player_id, char ret_name[GS_ACTOR_NAME_BY_ID_LENGTH]) {
    _Static_assert(GS_ACTOR_NAME_BY_ID_LENGTH == PREFIX_LENGTH + GS_PLAYER_ID_LENGTH, "the name fits exactly");
    memcpy(ret_name, GS_PLAYER_PREFIX, PREFIX_LENGTH);
    memcpy(ret_name + PREFIX_LENGTH, player_id.bytes, GS_PLAYER_ID_LENGTH);
    return gs_slice_make(ret_name, GS_ACTOR_NAME_BY_ID_LENGTH);
}

bool gs_actor_has_name(struct gs_slice actor, struct gs_slice name) {
    if (!gs_actor_is_player(actor) || !gs_actor_names_player_id(name)) {
        return gs_slice_compare(actor, name) == 0;
    }
    const struct gs_actor_id id = gs_actor_id(actor);
    return gs_slice_compare(gs_actor_id_text(&id), without_prefix(name)) == 0;
}

bool gs_actor_find_player(struct gs_slice detached, struct gs_actor_id *ret_id) {
    const struct gs_slice player = gs_map_text(gs_map_get(detached, "metadata"), "player");
    if (!gs_is_player_id(player)) {
        return false;
    }
    memcpy(ret_id->text, player.bytes, sizeof ret_id->text);
    return true;
}

bool gs_actor_owns_event(struct gs_slice actor, struct gs_slice detached, struct gs_slice name) {
    struct gs_actor_id player;
    if (gs_actor_has_name(actor, name)) {
        return true;
    }
    if (!gs_actor_is_player(name) || !gs_actor_find_player(detached, &player)) {
        return false;
    }
    const struct gs_actor_id wanted = gs_actor_id_from_name(name);
    return memcmp(wanted.text, player.text, sizeof player.text) == 0;
}
