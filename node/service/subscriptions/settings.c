#include "node/service/subscriptions/settings.h"

#include "gossip/identity.h"
#include "node/base/items.h"
#include "node/base/secret_types.h"
#include "node/model/command.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/service/subscriptions/reach.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/whole.h>

#include <string.h>

enum { TYPES, EVENT_TYPES, REGIONS, FROM, RETRIES, ACK_SECONDS, STORED_IN, AGGREGATES, MEMBERS };

static const char *const names[MEMBERS] = {"types",   "eventTypes", "regions",  "from",
                                           "retries", "ackSeconds", "storedIn", "aggregates"};

static int read_list(struct gs_slice value, const char *field, uint32_t max, bool (*valid)(struct gs_slice),
                     struct gs_arena *arena, struct gs_slice **ret_texts, uint32_t *ret_count,
                     struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    uint32_t count = gs_value_kind(value) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
    if (count == 0) {
        return value.bytes == NULL ? 0
                                   : gs_problem_set(problem, GS_EINVAL, field,
                                                    "must be an array of at least one name; omit it to select all");
    }
    if (count > max) {
        return gs_problem_set(problem, GS_ETOOBIG, field, "has more than %u names", (unsigned)max);
    }
    struct gs_slice *texts = gs_arena_alloc(arena, count * sizeof *texts);
    for (uint32_t i = 0; i < count; i++) {
        texts[i] = gs_item_text(gs_skip_value(&reader));
        if (!valid(texts[i])) {
            return gs_problem_set(problem, GS_EINVAL, field,
                                  "item %u must be a string of 1 to 128 of the characters A-Z a-z 0-9 _ . : -",
                                  (unsigned)i);
        }
    }
    *ret_texts = texts;
    *ret_count = count;
    return 0;
}

static int read_number(struct gs_slice value, const char *field, int64_t min, int64_t max, uint32_t *ret_number,
                       struct gs_problem *problem) {
    int64_t number = 0;
    if (value.bytes == NULL) {
        return 0;
    }
    if (!gs_whole_read(value, &number) || number < min || number > max) {
        return gs_problem_set(problem, GS_EINVAL, field, "must be an integer from %lld to %lld", (long long)min,
                              (long long)max);
    }
    *ret_number = (uint32_t)number;
    return 0;
}

static int read_members(struct gs_slice value, bool stored, struct gs_slice ret_values[MEMBERS],
                        struct gs_problem *problem) {
    if (gs_value_kind(value) != GS_KIND_MAP) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "must be an object");
    }
    for (struct gs_items member = gs_items_of(value); gs_items_next(&member);) {
        const struct gs_slice name = member.name;
        uint32_t at = 0;
        while (at < MEMBERS && !gs_slice_is(name, names[at])) {
            at++;
        }
        if (at == MEMBERS || (at == AGGREGATES && !stored)) {
            char field[GS_PROBLEM_FIELD_MAX] = "/";
            size_t length = name.length < 64 ? name.length : 64;
            memcpy(field + 1, name.bytes, length);
            field[length + 1] = '\0';
            return gs_problem_set(
                problem, GS_EINVAL, gs_utf8_valid(field, length + 1) ? field : NULL,
                "a subscription may have types, eventTypes, regions, from, retries, ackSeconds and storedIn");
        }
        ret_values[at] = member.value;
    }
    return 0;
}

static int read_from(struct gs_slice value, struct gs_slice *ret_from, struct gs_problem *problem) {
    *ret_from = gs_item_text(value);
    if (value.bytes == NULL || gs_slice_is(*ret_from, "now") || gs_slice_is(*ret_from, "start") ||
        gs_reach_is_cursor(*ret_from)) {
        return 0;
    }
    return gs_problem_set(problem, GS_EINVAL, "/from", "must be \"now\", \"start\" or a cursor");
}

static bool is_region(struct gs_slice name) {
    return name.length > 0 && gs_region_name_valid((const char *)name.bytes, name.length);
}

static int read_regions(struct gs_slice value, struct gs_arena *arena, struct gs_queue_settings *settings,
                        struct gs_problem *problem) {
    settings->own_region = value.bytes != NULL && gs_slice_is(gs_item_text(value), "own");
    int error = settings->own_region ? 0
                                     : read_list(value, "/regions", GS_QUEUE_NAMES_MAX, is_region, arena,
                                                 &settings->regions, &settings->region_count, problem);
    return error != GS_EINVAL ? error
                              : gs_problem_set(problem, error, "/regions",
                                               "must be \"own\" or an array of region names, such as [\"eu-west\"]");
}

int gs_queue_settings_read(struct gs_slice value, bool stored, struct gs_arena *arena,
                           struct gs_queue_settings *ret_settings, struct gs_problem *problem) {
    struct gs_slice values[MEMBERS] = {{0}};
    struct gs_queue_settings settings = {
        .retries = GS_QUEUE_RETRIES_DEFAULT, .ack_s = GS_QUEUE_ACK_S_DEFAULT, .stored_in = GS_QUEUE_STORED_IN_DEFAULT};
    int error = read_members(value, stored, values, problem);
    error = error != 0 ? error
                       : read_list(values[TYPES], "/types", GS_QUEUE_NAMES_MAX, gs_id_valid, arena, &settings.types,
                                   &settings.type_count, problem);
    error = error != 0 ? error
                       : read_list(values[EVENT_TYPES], "/eventTypes", GS_QUEUE_NAMES_MAX, gs_id_valid, arena,
                                   &settings.event_types, &settings.event_type_count, problem);
    error = error != 0 || gs_value_kind(values[AGGREGATES]) == GS_KIND_BOOL
                ? error
                : read_list(values[AGGREGATES], "/aggregates", GS_AGGREGATE_PATTERNS_MAX, gs_pattern_valid, arena,
                            &settings.patterns, &settings.pattern_count, problem);
    error = error != 0 ? error : read_regions(values[REGIONS], arena, &settings, problem);
    error = error != 0 ? error : read_from(values[FROM], &settings.from, problem);
    error = error != 0 ? error
                       : read_number(values[RETRIES], "/retries", 0, GS_QUEUE_RETRIES_MAX, &settings.retries, problem);
    error = error != 0
                ? error
                : read_number(values[ACK_SECONDS], "/ackSeconds", 1, GS_QUEUE_ACK_S_MAX, &settings.ack_s, problem);
    error = error != 0
                ? error
                : read_number(values[STORED_IN], "/storedIn", 1, GS_QUEUE_STORED_IN_MAX, &settings.stored_in, problem);
    settings.limited = values[AGGREGATES].bytes != NULL;
    if (error == 0) {
        *ret_settings = settings;
    }
    return error;
}

static void write_key(const char *name, struct gs_buffer *out) {
    gs_write_str(out, name, strlen(name));
}

static void write_texts(const char *name, const struct gs_slice *texts, uint32_t count, struct gs_buffer *out) {
    write_key(name, out);
    gs_write_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_str(out, texts[i].bytes, texts[i].length);
    }
}

/* In the order of the names, as canonical maps are. */
void gs_queue_settings_write(const struct gs_queue_settings *settings, struct gs_buffer *out) {
    uint32_t count = 3;
    count += settings->limited ? 1 : 0;
    count += settings->event_type_count > 0 ? 1 : 0;
    count += settings->from.length > 0 ? 1 : 0;
    count += gs_queue_settings_has_regions(settings) ? 1 : 0;
    count += settings->type_count > 0 ? 1 : 0;
    gs_write_map(out, count);
    write_key(names[ACK_SECONDS], out);
    gs_write_uint(out, settings->ack_s);
    if (settings->limited && settings->pattern_count == 0) {
        write_key(names[AGGREGATES], out); /* an empty list would read as everything */
        gs_write_bool(out, false);
    } else if (settings->limited) {
        write_texts(names[AGGREGATES], settings->patterns, settings->pattern_count, out);
    }
    if (settings->event_type_count > 0) {
        write_texts(names[EVENT_TYPES], settings->event_types, settings->event_type_count, out);
    }
    if (settings->from.length > 0) {
        write_key(names[FROM], out);
        gs_write_str(out, settings->from.bytes, settings->from.length);
    }
    if (settings->own_region) {
        write_key(names[REGIONS], out);
        write_key("own", out);
    } else if (settings->region_count > 0) {
        write_texts(names[REGIONS], settings->regions, settings->region_count, out);
    }
    write_key(names[RETRIES], out);
    gs_write_uint(out, settings->retries);
    write_key(names[STORED_IN], out); /* also the default, because that of release 0.8 is 1 */
    gs_write_uint(out, settings->stored_in);
    if (settings->type_count > 0) {
        write_texts(names[TYPES], settings->types, settings->type_count, out);
    }
}

static void show_texts(const char *name, const struct gs_slice *texts, uint32_t count, struct gs_buffer *out) {
    if (count > 0) {
        gs_json_array(out, name);
        for (uint32_t i = 0; i < count; i++) {
            gs_json_slice(out, NULL, texts[i]);
        }
        gs_json_end_array(out);
    }
}

void gs_queue_settings_show(const struct gs_queue_settings *settings, struct gs_buffer *out) {
    show_texts(names[TYPES], settings->types, settings->type_count, out);
    show_texts(names[EVENT_TYPES], settings->event_types, settings->event_type_count, out);
    show_texts(names[REGIONS], settings->regions, settings->region_count, out);
    if (settings->own_region) {
        gs_json_text(out, names[REGIONS], "own");
    }
    gs_json_slice(out, names[FROM], settings->from);
    gs_json_uint(out, names[RETRIES], settings->retries);
    gs_json_uint(out, names[ACK_SECONDS], settings->ack_s);
    gs_json_uint(out, names[STORED_IN], settings->stored_in);
}

void gs_queue_settings_limit(struct gs_queue_settings *settings, const struct gs_principal *principal) {
    settings->limited = principal->limited;
    settings->patterns = principal->patterns;
    settings->pattern_count = principal->limited ? principal->pattern_count : 0;
}

/* Returns true if one of the principal's patterns matches everything that `pattern` does. No name contains "*", so only
 * another "*" matches it. */
static bool includes(const struct gs_principal *principal, struct gs_slice pattern) {
    const uint8_t *slash = memchr(pattern.bytes, '/', pattern.length);
    size_t length = slash == NULL ? pattern.length : (size_t)(slash - pattern.bytes);
    struct gs_slice id = slash == NULL ? pattern : gs_slice_make(slash + 1, pattern.length - length - 1);
    return gs_principal_covers(principal, gs_slice_make(pattern.bytes, length), id);
}

bool gs_queue_settings_open_to(const struct gs_queue_settings *settings, const struct gs_principal *principal) {
    bool open = !principal->limited || settings->limited;
    for (uint32_t i = 0; i < settings->pattern_count && open && principal->limited; i++) {
        open = includes(principal, settings->patterns[i]);
    }
    return open;
}

static bool is_among(struct gs_slice text, const struct gs_slice *texts, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (gs_slice_compare(text, texts[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool are_among(const struct gs_slice *texts, uint32_t count, const struct gs_slice *all, uint32_t all_count) {
    bool are = true;
    for (uint32_t i = 0; i < count && are; i++) {
        are = is_among(texts[i], all, all_count);
    }
    return are;
}

static bool is_filter_among(const struct gs_queue_settings *a, const struct gs_queue_settings *b) {
    return are_among(a->types, a->type_count, b->types, b->type_count) &&
           are_among(a->event_types, a->event_type_count, b->event_types, b->event_type_count) &&
           are_among(a->patterns, a->pattern_count, b->patterns, b->pattern_count);
}

bool gs_queue_settings_filter_alike(const struct gs_queue_settings *a, const struct gs_queue_settings *b) {
    return a->limited == b->limited && is_filter_among(a, b) && is_filter_among(b, a);
}

bool gs_queue_settings_has_regions(const struct gs_queue_settings *settings) {
    return settings->own_region || settings->region_count > 0;
}

bool gs_queue_settings_deliver(const struct gs_queue_settings *settings, struct gs_slice here, const char *writer) {
    if (settings->own_region) {
        return gs_slice_is(here, writer);
    }
    return settings->region_count == 0 ||
           is_among(gs_slice_make(writer, strlen(writer)), settings->regions, settings->region_count);
}

static bool wants_change(const struct gs_queue_settings *settings, const struct gs_event_change *change) {
    struct gs_slice type = change->aggregate_type;
    bool own = gs_name_is_reserved(type);
    if (settings->type_count > 0 ? !is_among(type, settings->types, settings->type_count) : own) {
        return false;
    }
    if (gs_type_is_secret(type)) { /* a subscription's consumers need not have the scope admin */
        return false;
    }
    bool covered = !settings->limited;
    for (uint32_t i = 0; i < settings->pattern_count && !covered; i++) {
        covered = gs_pattern_matches(settings->patterns[i], type, change->aggregate_id);
    }
    return covered && !gs_slice_is(type, GS_SUBSCRIPTION_TYPE); /* or each acknowledgment would create more work */
}

bool gs_queue_settings_want(const struct gs_queue_settings *settings, const struct gs_event *event) {
    if (settings->event_type_count > 0 ? !is_among(event->event_type, settings->event_types, settings->event_type_count)
                                       : gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE) &&
                                             !gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE)) {
        return false;
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (wants_change(settings, &event->changes[i])) {
            return true;
        }
    }
    return false;
}
