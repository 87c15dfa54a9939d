#include "node/model/action.h"

#include "gossip/batch.h"
#include "node/base/items.h"

#include <globalstate/json.h>
#include <globalstate/whole.h>

#include <string.h>

static bool begins_with(struct gs_slice text, const char *prefix) {
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

int gs_action_check_name(struct gs_slice name, struct gs_problem *problem) {
    if (!gs_id_valid(name)) {
        return gs_problem_set(problem, GS_EINVAL, "name", "must be 1 to %d letters, digits or the characters _ . : -",
                              GS_ID_BYTES_MAX);
    }
    return begins_with(name, "gs.") || begins_with(name, "state.")
               ? gs_problem_set(problem, GS_EINVAL, "name", "names that begin with \"gs.\" or \"state.\" are reserved")
               : 0;
}

/* Rejects the top-level member `name`. */
static int reject_member(struct gs_slice name, const char *detail, struct gs_problem *problem) {
    struct gs_buffer field = {0};
    gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &field);
    gs_buffer_byte(&field, '\0');
    (void)gs_problem_set(problem, GS_EINVAL, (const char *)field.bytes, "%s", detail);
    gs_buffer_close(&field);
    return GS_EINVAL;
}

static int read_member(struct gs_slice name, struct gs_slice value, struct gs_arena *arena,
                       struct gs_action_definition *definition, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (gs_slice_is(name, "source")) {
        definition->source = gs_read_str(&reader, SIZE_MAX);
        return 0;
    }
    if (gs_slice_is(name, "players")) {
        definition->players = gs_read_bool(&reader);
        return reader.error == 0 ? 0 : reject_member(name, "must be true or false", problem);
    }
    if (gs_slice_is(name, "redraw")) {
        definition->redraws = gs_read_bool(&reader);
        return reader.error == 0 ? 0 : reject_member(name, "must be true or false", problem);
    }
    if (gs_slice_is(name, GS_ONE_KEY_FORM)) {
        definition->has_one_key_form = gs_read_bool(&reader);
        return reader.error == 0 ? 0 : reject_member(name, "must be true or false", problem);
    }
    if (gs_slice_is(name, "keys")) {
        const struct gs_slice kind = gs_read_str(&reader, SIZE_MAX);
        definition->keys = gs_slice_is(kind, "integer") ? GS_ACTION_KEYS_INTEGER : GS_ACTION_KEYS_STRING;
        return gs_slice_is(kind, "integer") || gs_slice_is(kind, "string")
                   ? 0
                   : reject_member(name, "must be \"integer\" or \"string\"", problem);
    }
    if (gs_slice_is(name, "storedIn")) {
        int64_t regions = 0;
        const bool is_valid = gs_whole_read(value, &regions) && regions >= 1 && regions <= GS_ACTION_STORED_IN_MAX;
        definition->stored_in = (uint32_t)regions;
        return is_valid ? 0 : reject_member(name, "must be a number of regions from 1 to 999", problem);
    }
    if (gs_slice_is(name, "lib")) { /* the compiler validates its members */
        definition->lib = value;
        return gs_value_kind(value) == GS_KIND_MAP
                   ? 0
                   : reject_member(name, "must be an object that maps names to sources", problem);
    }
    if (gs_slice_is(name, "args")) {
        definition->args = value;
        return gs_declarations_read("args", value, arena, &definition->arguments, problem);
    }
    if (gs_slice_is(name, "result")) {
        definition->result = value;
        return gs_declarations_read("result", value, arena, &definition->results, problem);
    }
    return reject_member(
        name, "is unknown: an action may have source, players, args, result, keys, storedIn, redraw and lib", problem);
}

int gs_action_definition_read(struct gs_slice document, struct gs_arena *arena,
                              struct gs_action_definition *ret_definition, struct gs_problem *problem) {
    struct gs_action_definition definition = {0};
    struct gs_reader reader;
    if (document.length > GS_ACTION_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "the definition has more than %d bytes", GS_ACTION_BYTES_MAX);
    }
    gs_reader_init(&reader, document.bytes, document.length);
    uint32_t left = gs_read_map(&reader, UINT32_MAX);
    int error =
        reader.error == 0 ? 0 : gs_problem_set(problem, GS_EINVAL, NULL, "an action must be an object with \"source\"");
    for (; left > 0 && error == 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        error = read_member(name, gs_skip_value(&reader), arena, &definition, problem);
    }
    if (error == 0 && definition.source.length == 0) {
        error = gs_problem_set(problem, GS_EINVAL, "/source", "must be a string: function run(ctx, args) … end");
    }
    if (error == 0) {
        gs_hash hash;
        gs_hash_bytes("gs-action-v1", document.bytes, document.length, &hash);
        memcpy(definition.hash, hash.bytes, sizeof definition.hash);
        *ret_definition = definition;
    }
    return error;
}

int gs_action_definition_complete(struct gs_buffer *document, struct gs_problem *problem) {
    const struct gs_slice name = gs_characters_of(GS_ONE_KEY_FORM);
    const struct gs_slice declared = gs_items_find(gs_contents_of(document), name);
    if (declared.length > 0 && !gs_item_is_true(declared)) {
        return reject_member(name, "can only be true, because 7 and \"7\" are one key in every action: remove it",
                             problem);
    }
    gs_items_set(document, name, gs_characters_of("\xc3"));
    return 0;
}
