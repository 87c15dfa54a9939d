#include "node/runtime/config/setup_report.h"

#include "node/base/items.h"
#include "node/store/engine.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { ITEMS_MAX = 128 };

static int compare_items(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* Returns the number of items, which are sorted. `list` may be NULL. */
static size_t split(const char *list, struct gs_slice ret_items[ITEMS_MAX]) {
    static const char separators[] = ", \t\r\n";
    size_t count = 0;
    for (const char *at = list != NULL ? list : ""; count < ITEMS_MAX && *(at += strspn(at, separators)) != '\0';) {
        ret_items[count] = gs_slice_make(at, strcspn(at, separators));
        at += ret_items[count++].length;
    }
    qsort(ret_items, count, sizeof *ret_items, compare_items);
    return count;
}

static void write_text(const char *name, struct gs_slice text, struct gs_buffer *out) {
    gs_json_slice(out, name, gs_utf8_valid(text.bytes, text.length) ? text : gs_characters_of("(not UTF-8)"));
}

static void write_list(const char *name, const char *list, struct gs_buffer *out) {
    struct gs_slice items[ITEMS_MAX];
    struct gs_buffer text = {0};
    const size_t count = split(list, items);
    for (size_t i = 0; i < count; i++) {
        gs_buffer_text(&text, i > 0 ? "," : "");
        gs_buffer_append(&text, items[i].bytes, items[i].length);
    }
    write_text(name, gs_contents_of(&text), out);
    gs_buffer_close(&text);
}

static void append_rule(const char *type, uint64_t ms, struct gs_buffer *text) {
    static const struct {
        uint64_t ms;
        char unit;
    } units[] = {{86400000, 'd'}, {3600000, 'h'}, {60000, 'm'}, {1000, 's'}};
    size_t i = 0;
    while (units[i].unit != 's' && ms % units[i].ms != 0) {
        i++;
    }
    if (ms == GS_RETENTION_FOREVER) {
        gs_buffer_printf(text, "%s=forever,", type);
    } else {
        gs_buffer_printf(text, "%s=%" PRIu64 "%c,", type, ms / units[i].ms, units[i].unit);
    }
}

static void write_retention(const struct gs_retention *retention, struct gs_buffer *out) {
    struct gs_buffer text = {0};
    const uint64_t others_ms = gs_retention_ms(retention, gs_characters_of(GS_RETENTION_OTHERS));
    append_rule(GS_RETENTION_OTHERS, others_ms, &text);
    for (uint32_t i = 0; i < retention->count; i++) {
        if (retention->rules[i].ms != others_ms) {
            append_rule(retention->rules[i].type, retention->rules[i].ms, &text);
        }
    }
    gs_buffer_byte(&text, '\0');
    write_list("GS_RETENTION", (const char *)text.bytes, out);
    gs_buffer_close(&text);
}

static void write_settings(const struct gs_serve_config *config, struct gs_buffer *out) {
    const struct {
        const char *name, *text;
    } texts[] = {{"GS_AUTH", config->auth_off ? "off" : "on"},
                 {"GS_AWAIT_PEER", config->awaits_peer ? "on" : "off"},
                 {"GS_JWKS_SCOPE_PREFIX", config->jwks.scope_prefix},
                 {"GS_JWT_AUDIENCE", config->jwt_audience},
                 {"GS_JWT_ISSUER", config->jwt_issuer},
                 {"GS_PLAYER_ID_SUBJECTS", config->trusts_id_subjects ? "on" : "off"}};
    gs_json_object(out, "settings");
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        write_text(texts[i].name, gs_characters_of(texts[i].text != NULL ? texts[i].text : ""), out);
    }
    gs_json_format(out, "GS_AUDIT_DAYS", "%" PRIu64, config->audit_days);
    if (config->suspend_after_ms > 0) { /* otherwise it has no effect, and is not compared */
        gs_json_format(out, "GS_FENCE_AFTER", "%" PRIu64, config->fence_after_ms);
    }
    gs_json_format(out, "GS_MAX_SKEW", "%" PRIu64, config->max_skew_ms);
    gs_json_format(out, "GS_SUSPEND_AFTER", "%" PRIu64, config->suspend_after_ms);
    write_list("GS_CORS_ORIGINS", config->cors_origins, out);
    write_list("GS_JWKS_AUDIENCE", config->jwks.audience, out);
    write_list("GS_JWKS_ISSUER", config->jwks.issuer, out);
    write_retention(&config->retention, out);
    gs_json_end_object(out);
}

static void write_types(const struct gs_serve_config *config, struct gs_buffer *out) {
    struct gs_slice items[ITEMS_MAX];
    const size_t count = split(config->sql_states, items);
    gs_json_object(out, "types");
    gs_json_array(out, "GS_SQL_STATES");
    for (size_t i = 0; i < count; i++) {
        write_text(NULL, items[i], out);
    }
    gs_json_end_array(out);
    gs_json_array(out, "GS_RETENTION");
    for (uint32_t i = 0; i < config->retention.count; i++) {
        gs_json_text(out, NULL, config->retention.rules[i].type);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

/* A region with standbys has several addresses, which one process does not know. */
static void write_addresses(const struct gs_serve_config *config, struct gs_buffer *out) {
    write_text("address", gs_characters_of(config->standby ? "" : config->advertise_addr), out);
    gs_json_array(out, "seeds");
    for (uint32_t i = 0; i < config->seed_count; i++) {
        write_text(NULL, gs_characters_of(config->seeds[i]), out);
    }
    gs_json_end_array(out);
}

const char *gs_setup_report(struct gs_serve_config *config) {
    const struct gs_store_engine *engine = gs_store_engine_of(config->database_url, NULL);
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    gs_json_text(&out, "url", config->public_url);
    gs_json_text(&out, "store", engine != NULL ? engine->name : "");
    write_settings(config, &out);
    write_types(config, &out);
    write_addresses(config, &out);
    gs_json_end_object(&out);
    gs_buffer_byte(&out, '\0');
    const char *text = gs_arena_copy(&config->arena, out.bytes, out.length);
    gs_buffer_close(&out);
    return text;
}
