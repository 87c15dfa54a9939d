#include "node/service/live/live_query.h"

#include "node/service/access/player.h"
#include "node/service/live/hub.h"
#include "node/service/request/fault.h"
#include "node/service/request/members.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIELD_MAX = 512 };

bool gs_selector_matches(const struct gs_selector *selector, struct gs_slice type, struct gs_slice id) {
    if (gs_slice_compare(selector->type, type) != 0) {
        return false;
    }
    return selector->is_prefix
               ? id.length >= selector->id.length &&
                     (selector->id.length == 0 || memcmp(id.bytes, selector->id.bytes, selector->id.length) == 0)
               : gs_slice_compare(selector->id, id) == 0;
}

static int compare_hashes(const void *a, const void *b) {
    uint64_t left = (*(struct gs_selector *const *)a)->hash;
    uint64_t right = (*(struct gs_selector *const *)b)->hash;
    return (left > right) - (left < right);
}

void gs_live_query_sort_selectors(struct gs_live_query *query) {
    qsort(query->by_hash, query->selector_count, sizeof(struct gs_selector *), compare_hashes);
    for (uint32_t i = 0; i < query->selector_count; i++) {
        query->hash_bits |= gs_hash_bit(query->selectors[i].hash);
    }
}

static bool has_selector(const struct gs_live_query *query, uint64_t hash, struct gs_slice type, struct gs_slice id) {
    uint32_t low = 0;
    for (uint32_t high = query->selector_count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (query->by_hash[middle]->hash < hash) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low < query->selector_count && query->by_hash[low]->hash == hash; low++) {
        if (gs_selector_matches(query->by_hash[low], type, id)) {
            return true;
        }
    }
    return false;
}

bool gs_live_query_wants(const struct gs_live_query *query, uint64_t hash, uint64_t type_hash, struct gs_slice type,
                         struct gs_slice id) {
    return (has_selector(query, hash, type, id) || (query->has_patterns && has_selector(query, type_hash, type, id))) &&
           gs_principal_covers(query->client->principal, type, id);
}

bool gs_live_query_takes_states(const struct gs_live_query *query, const struct gs_principal *principal) {
    return query->content != GS_CONTENT_VERSIONS &&
           (principal->player || gs_principal_has(principal, GS_SCOPE_STATE_READ));
}

void gs_live_query_free(struct gs_live_query *query) {
    if (query != NULL) {
        for (uint32_t i = 0; i < query->selector_count; i++) {
            const struct gs_access_loss *loss = query->selectors[i].loss;
            gs_view_release(loss != NULL ? loss->state : NULL);
        }
        gs_live_position_release(query->place);
        gs_live_progress_close(&query->progress);
        gs_shown_close(&query->shown);
        free(query->since);
        gs_arena_close(&query->arena);
        free(query);
    }
}

/* False: the value is missing, or no text of at most `max` bytes. */
static bool read_text(struct gs_slice value, size_t max, struct gs_slice *ret_text) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    *ret_text = value.bytes == NULL ? (struct gs_slice){0} : gs_read_str(&reader, max);
    return value.bytes != NULL && reader.error == 0;
}

/* What follows the name of the type: "id", where "*" is all of them, or "prefix". */
static int read_id(struct gs_slice id, struct gs_slice prefix, const char *at, struct gs_selector *selector,
                   struct gs_problem *problem) {
    struct gs_slice text = {0};
    if ((id.bytes == NULL) == (prefix.bytes == NULL)) {
        return gs_problem_set(problem, GS_EINVAL, at, "requires either an id (\"*\" for all) or a prefix");
    }
    bool is_text = read_text(id.bytes != NULL ? id : prefix, GS_ID_BYTES_MAX, &text);
    selector->is_prefix = id.bytes == NULL || gs_slice_is(text, "*");
    selector->id = id.bytes != NULL && selector->is_prefix ? gs_slice_make(text.bytes, 0) : text;
    if (!is_text || ((selector->id.length > 0 || !selector->is_prefix) && !gs_id_valid(selector->id))) {
        return gs_problem_set(problem, GS_EINVAL, at, "must consist of letters, digits and _.:- (or be \"*\")");
    }
    return 0;
}

static bool covers(const struct gs_principal *principal, const struct gs_selector *selector) {
    return selector->is_prefix || gs_principal_covers(principal, selector->type, selector->id);
}

static int read_selector(struct gs_slice value, uint32_t index, const struct gs_principal *principal,
                         struct gs_live_query *query, struct gs_problem *problem) {
    static const char *const names[] = {"type", "id", "prefix"};
    struct gs_selector *selector = &query->selectors[index];
    struct gs_slice members[3];
    char prefix[GS_FIELD_SIZE];
    snprintf(prefix, sizeof prefix, "/aggregates/%u", (unsigned)index);
    int error = gs_members_read(value, prefix, names, 3, members, problem);
    error = error == 0 ? gs_member_name(members[0], prefix, names[0], &selector->type, problem) : error;
    error = error == 0 ? read_id(members[1], members[2], prefix, selector, problem) : error;
    if (error == 0) {
        selector->type = gs_text_copy(&query->arena, selector->type);
        selector->id = gs_text_copy(&query->arena, selector->id);
    }
    if (error == 0 && !covers(principal, selector)) {
        error = gs_problem_set(problem, GS_EFORBIDDEN, prefix, "the token's aggregates do not include this aggregate");
    }
    if (error == 0 && principal->player && selector->is_prefix) {
        error = gs_problem_set(problem, GS_EFORBIDDEN, prefix, "a player must name each aggregate by its id");
    }
    selector->query = query;
    query->by_hash[index] = selector;
    query->has_patterns = query->has_patterns || selector->is_prefix;
    return error;
}

static int read_aggregates(struct gs_slice value, const struct gs_principal *principal, struct gs_live_query *query,
                           struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_member_array(value, "", "aggregates", &reader, &count, problem);
    if (error == 0 && principal->player && count > GS_PLAYER_AGGREGATES_MAX) {
        error = gs_problem_set(problem, GS_ETOOBIG, "/aggregates", "has more than %d items", GS_PLAYER_AGGREGATES_MAX);
    }
    if (error == 0 && (count == 0 || count > GS_LIVE_QUERY_AGGREGATES_MAX)) {
        error =
            gs_problem_set(problem, GS_EINVAL, "/aggregates", "must have 1 to %d items", GS_LIVE_QUERY_AGGREGATES_MAX);
    }
    if (error == 0) {
        query->selectors = gs_arena_alloc(&query->arena, count * sizeof *query->selectors);
        query->by_hash = gs_arena_alloc(&query->arena, count * sizeof(struct gs_selector *));
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        query->selectors[i] = (struct gs_selector){0};
        error = read_selector(gs_skip_value(&reader), i, principal, query, problem);
        query->selector_count = i + 1;
    }
    return error;
}

static int read_fields(struct gs_slice value, struct gs_live_query *query, struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_member_array(value, "", "fields", &reader, &count, problem);
    if (error == 0 && (count == 0 || count > GS_LIVE_QUERY_FIELDS_MAX)) {
        error = gs_problem_set(problem, GS_EINVAL, "/fields", "must have 1 to %d items", GS_LIVE_QUERY_FIELDS_MAX);
    }
    if (error == 0) {
        query->fields = gs_arena_alloc(&query->arena, count * sizeof *query->fields);
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_slice field = {0};
        if (!read_text(gs_skip_value(&reader), FIELD_MAX, &field) || field.length == 0 || field.bytes[0] != '/') {
            return gs_problem_set(problem, GS_EINVAL, "/fields", "must be paths like \"/hp\"");
        }
        query->fields[i] = gs_text_copy(&query->arena, field);
        query->field_count = i + 1;
    }
    return error;
}

/* Folds a value into a hash that is the same in every region. */
static uint64_t mix(uint64_t hash, struct gs_slice value) {
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t result[crypto_shorthash_BYTES];
    for (size_t i = 0; i < sizeof hash; i++) {
        key[i] = (uint8_t)(hash >> (8 * i));
    }
    crypto_shorthash(result, value.bytes != NULL ? value.bytes : key, value.length, key);
    for (size_t i = 0; i < sizeof hash; i++) {
        hash = hash << 8 | result[i];
    }
    return hash;
}

static int read_show(struct gs_slice value, struct gs_live_query *query, struct gs_problem *problem) {
    struct gs_fields *show = &query->show;
    struct gs_arena *arena = &query->arena;
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_member_array(value, "", "show", &reader, &count, problem);
    if (error == 0 && (count == 0 || count > GS_FIELDS_MAX)) {
        error = gs_problem_set(problem, GS_EINVAL, "/show", "must have 1 to %d items", GS_FIELDS_MAX);
    }
    if (error == 0) {
        show->items = gs_arena_alloc(arena, count * sizeof *show->items);
        show->paths = gs_arena_alloc(arena, count * sizeof *show->paths);
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_slice text = {0};
        error = read_text(gs_skip_value(&reader), SIZE_MAX, &text) && text.length > 0 ? 0 : GS_EINVAL;
        if (error == 0) {
            text = gs_text_copy(&query->arena, text);
        }
        error = error == 0 ? gs_field_parse(text, arena, &show->items[i]) : error;
        error = error == 0 ? gs_path_parse(text, arena, &show->paths[i]) : error;
        if (error != 0) {
            return gs_problem_set(problem, GS_EINVAL, "/show", "must be JSON Pointers like \"/bag/iron\"");
        }
    }
    show->count = count;
    query->show_hash = mix(0, value);
    return error;
}

static int check_scope(enum gs_live_query_content content, const struct gs_principal *principal,
                       struct gs_problem *problem) {
    static const uint32_t scopes[] = {GS_SCOPE_STATE_READ, GS_SCOPE_EVENTS_READ,
                                      GS_SCOPE_STATE_READ | GS_SCOPE_EVENTS_READ,
                                      GS_SCOPE_STATE_READ | GS_SCOPE_EVENTS_READ};
    return principal->player || gs_principal_has(principal, scopes[content])
               ? 0
               : gs_problem_set(
                     problem, GS_EFORBIDDEN, "/content", "the token does not have the scope %s",
                     gs_scope_name(content == GS_CONTENT_CHANGES ? GS_SCOPE_EVENTS_READ : GS_SCOPE_STATE_READ));
}

int gs_live_query_authorize(const struct gs_live_query *query, const struct gs_principal *principal,
                            struct gs_problem *problem) {
    for (uint32_t i = 0; i < query->selector_count; i++) {
        const struct gs_selector *selector = &query->selectors[i];
        if (!covers(principal, selector)) {
            return gs_problem_set(problem, GS_EFORBIDDEN, "/aggregates",
                                  "the token's aggregates do not include %.*s/%.*s", (int)selector->type.length,
                                  (const char *)selector->type.bytes, (int)selector->id.length,
                                  (const char *)selector->id.bytes);
        }
    }
    return check_scope(query->content, principal, problem);
}

static int read_content(struct gs_slice value, const struct gs_principal *principal, struct gs_live_query *query,
                        struct gs_problem *problem) {
    static const char *const names[] = {"state", "changes", "none", "versions"};
    struct gs_slice text = gs_slice_make("state", 5);
    if (value.bytes != NULL) {
        (void)read_text(value, FIELD_MAX, &text);
    }
    for (uint32_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (gs_slice_is(text, names[i])) {
            query->content = (enum gs_live_query_content)i;
            return check_scope(query->content, principal, problem);
        }
    }
    return gs_problem_set(problem, GS_EINVAL, "/content", "must be \"state\", \"changes\", \"none\" or \"versions\"");
}

static int read_since(struct gs_slice value, const char *member, struct gs_live_query *query,
                      struct gs_problem *problem) {
    struct gs_slice text = {0};
    if (read_text(value, GS_CURSOR_MAX, &text) && gs_slice_is(text, "now")) {
        query->from_now = true;
        return 0;
    }
    query->since = malloc(sizeof *query->since);
    if (!read_text(value, GS_CURSOR_MAX, &text) || !gs_cursor_parse(text, query->since)) {
        return gs_problem_set(problem, GS_EINVAL, member, "is not a cursor issued by a node");
    }
    return 0;
}

static int read_name(struct gs_slice value, struct gs_live_query *query, struct gs_problem *problem) {
    struct gs_slice id = {0};
    if (!read_text(value, GS_LIVE_QUERY_ID_MAX, &id) || !gs_id_valid(id)) {
        return gs_problem_set(problem, GS_EINVAL, "/id", "must be a name of at most %d characters: [A-Za-z0-9_.:-]",
                              GS_LIVE_QUERY_ID_MAX);
    }
    memcpy(query->id, id.bytes, id.length);
    return 0;
}

int gs_live_query_read(struct gs_slice value, const struct gs_principal *principal, struct gs_live_query **ret_query,
                       struct gs_problem *problem) {
    static const char *const names[] = {"id", "aggregates", "content", "fields", "since", "show", "page"};
    struct gs_slice members[7];
    struct gs_live_query *query = calloc(1, sizeof *query);
    gs_arena_expect(&query->arena, sizeof(struct gs_selector) + GS_ID_BYTES_MAX); /* usually one aggregate */
    int error = gs_members_read(value, "", names, 7, members, problem);
    error = error == 0 ? read_name(members[0], query, problem) : error;
    error = error == 0 ? read_content(members[2], principal, query, problem) : error;
    error = error == 0 ? read_aggregates(members[1], principal, query, problem) : error;
    if (error == 0 && members[3].bytes != NULL) {
        error = read_fields(members[3], query, problem);
    }
    if (error == 0 && members[4].bytes != NULL) {
        error = read_since(members[4], "/since", query, problem);
    }
    if (error == 0 && members[6].bytes != NULL) {
        error = members[4].bytes == NULL ? read_since(members[6], "/page", query, problem)
                                         : gs_problem_set(problem, GS_EINVAL, "/page", "cannot be combined with since");
    }
    if (error == 0 && members[5].bytes != NULL) {
        error = read_show(members[5], query, problem);
    }
    if (error != 0) {
        gs_live_query_free(query);
        return error;
    }
    query->is_player = principal->player;
    if (query->is_player) {
        query->show_hash = mix(query->show_hash, gs_slice_make("player", 6));
    }
    query->fingerprint = mix(mix(query->show_hash + query->content, members[1]), members[3]);
    query->step = query->since != NULL ? GS_STEP_WAIT : GS_STEP_SNAPSHOT;
    *ret_query = query;
    return 0;
}
