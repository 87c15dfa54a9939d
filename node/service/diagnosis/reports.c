#include "node/service/diagnosis/reports.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/core/show/trouble_text.h"
#include "node/runtime/health/findings.h"
#include "node/service/admin/health.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    EVERY_US = 10000000,
    OUTDATED_US = 3 * EVERY_US, /* an older report causes no notice */
    NONCE_SIZE = crypto_shorthash_KEYBYTES,
    BODY_MAX = 128 * 1024,
    DEPTH_MAX = 8
};

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes

struct question {
    uint8_t nonce[NONCE_SIZE];
    int64_t now_s; /* both sides ignore the revocations that have expired by then */
};

struct peer {
    struct gs_region_report report; /* without the body and the setup */
    struct gs_buffer body;
    struct gs_buffer other_settings; /* the names of those that differ from the ones of this node */
    uint64_t link, seen_us;          /* when the link was last offered */
    uint64_t asked_us, report_us;    /* the times of the open question, and of the one that `body` responds to */
    struct question question;
};

struct gs_reports {
    struct gs_service *service;
    struct gs_buffer setup; /* a canonical map */
    _Atomic uint64_t wanted_us;
    pthread_mutex_t lock; /* guards the peers; only the event loop changes them */
    struct peer peers[GS_NODE_PEERS_SHOWN];
};

struct gs_reports *gs_reports_new(struct gs_service *service, const struct gs_service_config *config) {
    struct gs_reports *reports = calloc(1, sizeof *reports);
    const char *setup = config->setup != NULL ? config->setup : "{}";
    reports->service = service;
    pthread_mutex_init(&reports->lock, NULL);
    if (gs_json_parse(setup, strlen(setup), DEPTH_MAX, &reports->setup, NULL) != 0) {
        gs_reports_free(reports);
        return NULL;
    }
    return reports;
}

void gs_reports_free(struct gs_reports *reports) {
    if (reports != NULL) {
        for (size_t i = 0; i < GS_NODE_PEERS_SHOWN; i++) {
            gs_buffer_close(&reports->peers[i].body);
            gs_buffer_close(&reports->peers[i].other_settings);
        }
        gs_buffer_close(&reports->setup);
        pthread_mutex_destroy(&reports->lock);
        free(reports);
    }
}

static void write_report(const struct gs_reports *reports, const char *name, struct gs_buffer *out) {
    struct gs_health health;
    gs_health_read(reports->service, &health);
    const uint64_t backup_ms = gs_health_backup_ms(&health);
    const uint64_t now_ms = gs_wall_ms();
    gs_json_object(out, name);
    gs_json_text(out, "version", reports->service->version);
    gs_json_text(out, "status", gs_health_status(&health));
    gs_json_int(out, "backupAgeSeconds",
                backup_ms == 0       ? -1
                : now_ms > backup_ms ? (int64_t)(now_ms - backup_ms) / 1000
                                     : 0);
    gs_json_int(out, "clockAheadMs", health.node.core.clock_ahead_ms);
    gs_json_value(out, "setup", gs_contents_of(&reports->setup));
    gs_health_write_conditions(&health.node, out);
    gs_json_array(out, "findings");
    gs_setup_warnings_write(reports->service->region, out);
    gs_json_end_array(out);
    gs_json_end_object(out);
}

/* The signed part of a token has no space or NUL, so the result signs no token. The responder's name keeps a peer from
 * passing another region's proof off as its own. */
static void prove_key(const struct gs_jwt_key *key, const struct question *question, const char *responder,
                      char ret_proof[2 * crypto_auth_hmacsha256_BYTES + 1]) {
    static const char domain[] = "globalstate token key comparison v1";
    const uint8_t algorithm = (uint8_t)key->algorithm;
    uint8_t mac[crypto_auth_hmacsha256_BYTES];
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key->bytes.bytes, key->bytes.length);
    crypto_auth_hmacsha256_update(&state, (const uint8_t *)domain, sizeof domain);
    crypto_auth_hmacsha256_update(&state, &algorithm, 1);
    crypto_auth_hmacsha256_update(&state, question->nonce, sizeof question->nonce);
    crypto_auth_hmacsha256_update(&state, (const uint8_t *)responder, strlen(responder));
    crypto_auth_hmacsha256_final(&state, mac);
    sodium_bin2hex(ret_proof, 2 * sizeof mac + 1, mac, sizeof mac);
    sodium_memzero(&state, sizeof state);
}

/* Writes the members "keys" and "revoked" that `responder` would send if it had this node's keys. */
static void write_proofs(struct gs_keyring *keyring, const struct question *question, const char *responder,
                         struct gs_buffer *out) {
    const struct gs_auth *auth = &keyring->auth;
    char proof[2 * crypto_auth_hmacsha256_BYTES + 1];
    uint64_t sum = 0;
    pthread_rwlock_rdlock(&keyring->lock);
    gs_json_array(out, "keys");
    for (const struct gs_jwt_key *key = auth->policy.keys; key < auth->policy.keys + auth->policy.key_count; key++) {
        prove_key(key, question, responder, proof);
        gs_json_object(out, NULL);
        gs_json_hex(out, "id", key->kid.bytes, key->kid.length);
        gs_json_text(out, "proof", proof);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    for (uint32_t i = 0; i < auth->denied.count; i++) {
        const struct gs_denied *entry = &auth->denied.entries[i];
        const bool is_repeated =
            i > 0 && entry[-1].expires_s > question->now_s && gs_slice_compare(entry[-1].id, entry->id) == 0;
        uint8_t hash[crypto_shorthash_BYTES];
        uint64_t term = 0;
        crypto_shorthash(hash, entry->id.bytes, entry->id.length, question->nonce);
        for (size_t j = 0; j < sizeof hash; j++) {
            term = term << 8 | hash[j];
        }
        sum += entry->expires_s > question->now_s && !is_repeated ? term : 0;
    }
    pthread_rwlock_unlock(&keyring->lock);
    gs_json_uint(out, "revoked", sum >> 1);
}

/* A key without an id accepts the tokens of every id. */
static bool lacks_any_key(struct gs_slice keys, struct gs_slice wanted) {
    for (struct gs_items one = gs_items_of(wanted); gs_items_next(&one);) {
        const struct gs_slice id = gs_map_text(one.value, "id");
        bool has = false;
        for (struct gs_items other = gs_items_of(keys); gs_items_next(&other);) {
            const struct gs_slice other_id = gs_map_text(other.value, "id");
            has = has || (gs_slice_compare(gs_map_text(one.value, "proof"), gs_map_text(other.value, "proof")) == 0 &&
                          (id.length == 0 || other_id.length == 0 || gs_slice_compare(id, other_id) == 0));
        }
        if (!has) {
            return true;
        }
    }
    return false;
}

/* Returns the region's place. A new region replaces the one that has had no link for longest. */
static struct peer *find_peer(struct gs_reports *reports, const char *region) {
    struct peer *oldest = reports->peers;
    for (struct peer *peer = reports->peers; peer < reports->peers + GS_NODE_PEERS_SHOWN; peer++) {
        if (strcmp(peer->report.region, region) == 0) {
            return peer;
        }
        oldest = peer->seen_us < oldest->seen_us ? peer : oldest;
    }
    return oldest;
}

static void ask(void *context, uint64_t link, const char *region, struct gs_buffer *out) {
    struct gs_reports *reports = context;
    const uint64_t now_us = gs_mono_us();
    pthread_mutex_lock(&reports->lock);
    struct peer *peer = find_peer(reports, region);
    if (link > peer->link || strcmp(peer->report.region, region) != 0) { /* link ids rise */
        gs_buffer_close(&peer->body);
        gs_buffer_close(&peer->other_settings);
        *peer = (struct peer){.link = link};
        snprintf(peer->report.region, sizeof peer->report.region, "%s", region);
    }
    peer->seen_us = now_us;
    /* A question stays open, or a distant region could never respond to a doctor that asks often. */
    const bool is_wanted = peer->asked_us < reports->wanted_us && peer->report_us == peer->asked_us;
    if (link == peer->link && (peer->asked_us == 0 || now_us - peer->asked_us >= EVERY_US || is_wanted)) {
        peer->asked_us = now_us;
        peer->question.now_s = (int64_t)(gs_machine_ms() / 1000) + GS_JWT_LEEWAY_S;
        randombytes_buf(peer->question.nonce, NONCE_SIZE);
        gs_json_object(out, NULL);
        gs_json_hex(out, "nonce", peer->question.nonce, NONCE_SIZE);
        gs_json_int(out, "time", peer->question.now_s);
        gs_json_end_object(out);
    }
    pthread_mutex_unlock(&reports->lock);
}

/* An empty `setting` stands for the kind of store. */
static struct gs_slice value_of(const struct gs_region_report *report, struct gs_slice setting) {
    return setting.length > 0 ? gs_items_find(gs_map_get(report->setup, "settings"), setting)
                              : gs_map_get(report->setup, "store");
}

/* Names each region with its value. The finding concerns the regions outside the largest group. Returns true if
 * there are any. */
static bool compare_setting(const struct gs_region_report *reports, uint32_t count, struct gs_slice setting,
                            struct gs_buffer *out) {
    const char *regions[GS_NODE_PEERS_SHOWN + 1];
    const char *code = setting.length > 0 ? "settings_differ" : "stores_differ";
    struct gs_setup_finding finding = {.code = gs_characters_of(code), .setting = setting, .regions = regions};
    struct gs_buffer detail = {0};
    struct gs_slice usual = {0};
    uint32_t most = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_slice value = value_of(&reports[i], setting);
        uint32_t same = 0;
        for (uint32_t j = 0; value.length > 0 && j < count; j++) {
            same += gs_slice_compare(value, value_of(&reports[j], setting)) == 0 ? 1 : 0;
        }
        usual = same > most ? value : usual;
        most = same > most ? same : most;
    }
    gs_buffer_printf(&detail, "%.*s is", TEXT(setting.length > 0 ? setting : gs_characters_of("the store")));
    for (const struct gs_region_report *report = reports; report < reports + count; report++) {
        const struct gs_slice value = value_of(report, setting);
        const struct gs_slice text = gs_item_text(value).length > 0 ? gs_item_text(value) : gs_characters_of("not set");
        if (value.length > 0) {
            gs_buffer_printf(&detail, "%s %.*s in %s", report > reports ? "," : "", TEXT(text), report->region);
            regions[finding.region_count] = report->region;
            finding.region_count += gs_slice_compare(value, usual) != 0 ? 1 : 0;
        }
    }
    finding.detail = gs_contents_of(&detail);
    if (finding.region_count > 0 && out != NULL) {
        gs_setup_finding_write(&finding, out);
    }
    gs_buffer_close(&detail);
    return finding.region_count > 0;
}

/* Writes the findings to `out`, unless that is NULL, and appends the names of the settings that differ to `names`. */
static void compare_settings(const struct gs_region_report *reports, uint32_t count, struct gs_buffer *out,
                             struct gs_buffer *names) {
    if (compare_setting(reports, count, (struct gs_slice){0}, out)) {
        gs_buffer_text(names, "the kind of DATABASE_URL");
    }
    for (struct gs_items each = gs_items_of(gs_map_get(reports[0].setup, "settings")); gs_items_next(&each);) {
        if (compare_setting(reports, count, each.name, out)) {
            gs_buffer_printf(names, "%s%.*s", names->length > 0 ? ", " : "", TEXT(each.name));
        }
    }
}

void gs_reports_compare(const struct gs_region_report *reports, uint32_t count, struct gs_buffer *out) {
    const char *own = reports[0].region;
    struct gs_buffer names = {0};
    compare_settings(reports, count, out, &names);
    gs_buffer_close(&names);
    for (const struct gs_region_report *report = reports; report < reports + count; report++) {
        const char *region = report->region;
        if (report->lacks_our_key || report->has_other_key) {
            gs_setup_finding_add(out, region, "token_keys_differ", "%s lacks a token key of %s",
                                 report->lacks_our_key ? region : own, report->lacks_our_key ? own : region);
        }
        if (report->has_other_revocations) {
            gs_setup_finding_add(out, region, "revocations_differ", "%s and %s have not revoked the same tokens",
                                 region, own);
        }
    }
}

static void take_report(struct gs_reports *reports, struct peer *peer, struct gs_slice message) {
    const struct gs_slice body = gs_map_get(message, "report");
    const struct gs_region_report pair[] = {{.setup = gs_contents_of(&reports->setup)},
                                            {.setup = gs_map_get(body, "setup")}};
    struct gs_buffer text = {0};
    struct gs_buffer value = {0};
    gs_json_object(&text, NULL);
    write_proofs(&reports->service->keyring, &peer->question, peer->report.region, &text);
    gs_json_end_object(&text);
    if (gs_json_parse((const char *)text.bytes, text.length, DEPTH_MAX, &value, NULL) == 0) {
        const struct gs_slice own = gs_contents_of(&value);
        pthread_mutex_lock(&reports->lock);
        peer->report.lacks_our_key = lacks_any_key(gs_map_get(message, "keys"), gs_map_get(own, "keys"));
        peer->report.has_other_key = lacks_any_key(gs_map_get(own, "keys"), gs_map_get(message, "keys"));
        peer->report.has_other_revocations =
            gs_slice_compare(gs_map_get(own, "revoked"), gs_map_get(message, "revoked")) != 0;
        peer->other_settings.length = 0;
        compare_settings(pair, 2, NULL, &peer->other_settings);
        peer->report_us = peer->asked_us;
        gs_buffer_close(&peer->body);
        gs_buffer_append(&peer->body, body.bytes, body.length);
        pthread_mutex_unlock(&reports->lock);
    }
    gs_buffer_close(&text);
    gs_buffer_close(&value);
}

/* Anything malformed is ignored, so that later versions can extend the messages. */
static void hear(void *context, const char *region, struct gs_slice body, struct gs_buffer *out) {
    struct gs_reports *reports = context;
    struct gs_buffer value = {0};
    struct question question = {0};
    size_t length = 0;
    const bool is_valid =
        body.length <= BODY_MAX && gs_json_parse((const char *)body.bytes, body.length, DEPTH_MAX, &value, NULL) == 0;
    const struct gs_slice message = is_valid ? gs_contents_of(&value) : (struct gs_slice){0};
    const struct gs_slice nonce = gs_map_text(message, "nonce");
    const bool has_nonce =
        nonce.length > 0 &&
        sodium_hex2bin(question.nonce, NONCE_SIZE, (const char *)nonce.bytes, nonce.length, NULL, &length, NULL) == 0 &&
        length == NONCE_SIZE;
    struct peer *peer = find_peer(reports, region);
    if (has_nonce && gs_map_get(message, "report").length == 0) {
        question.now_s = gs_item_integer(gs_map_get(message, "time"));
        gs_json_object(out, NULL);
        gs_json_slice(out, "nonce", nonce);
        write_proofs(&reports->service->keyring, &question, reports->service->region, out);
        write_report(reports, "report", out);
        gs_json_end_object(out);
    } else if (has_nonce && strcmp(peer->report.region, region) == 0 &&
               memcmp(question.nonce, peer->question.nonce, NONCE_SIZE) == 0) {
        take_report(reports, peer, message);
    }
    gs_buffer_close(&value);
}

/* /health needs no token, so a notice names no value. Each code has one notice, which names the first such region. */
static uint32_t list_notices(void *context, struct gs_trouble *ret_notices, uint32_t max) {
    static const char *const codes[] = {"settings_differ", "token_keys_differ", "revocations_differ"};
    struct gs_reports *reports = context;
    const uint64_t now_us = gs_mono_us();
    uint32_t count = 0;
    for (size_t kind = 0; kind < sizeof codes / sizeof codes[0]; kind++) {
        for (const struct peer *peer = reports->peers; count < max && peer < reports->peers + GS_NODE_PEERS_SHOWN;
             peer++) {
            const struct gs_region_report *report = &peer->report;
            const struct gs_slice subjects[] = {
                gs_contents_of(&peer->other_settings),
                gs_characters_of(report->lacks_our_key || report->has_other_key
                                     ? "the token keys, so a client that fails over can get 401"
                                     : ""),
                gs_characters_of(report->has_other_revocations ? "the revoked tokens" : "")};
            if (subjects[kind].length > 0 && now_us - peer->report_us <= OUTDATED_US) {
                struct gs_trouble *notice = &ret_notices[count++];
                *notice = (struct gs_trouble){.harmless = true, .is_notice = true};
                snprintf(notice->code, sizeof notice->code, "%s", codes[kind]);
                memcpy(notice->region, report->region, sizeof notice->region);
                DETAIL(notice, "%s differs from this region in %.*s", report->region, TEXT(subjects[kind]));
                REMEDY(notice, "run globalstate doctor, which compares all regions");
                break;
            }
        }
    }
    return count;
}

struct gs_peer_reporter gs_service_reporter(const struct gs_service *service) {
    return (struct gs_peer_reporter){
        .context = service->reports, .ask = ask, .hear = hear, .list_notices = list_notices};
}

uint64_t gs_reports_refresh(struct gs_reports *reports) {
    const uint64_t now_us = gs_mono_us();
    reports->wanted_us = now_us;
    return now_us;
}

uint32_t gs_reports_copy(struct gs_reports *reports, uint64_t refreshed_us, struct gs_arena *arena,
                         struct gs_region_report ret_reports[GS_NODE_PEERS_SHOWN + 1]) {
    struct gs_node_status node;
    struct gs_buffer text = {0};
    struct gs_buffer own = {0};
    gs_gateway_status(reports->service->gateway, &node);
    write_report(reports, NULL, &text);
    bool is_whole = gs_json_parse((const char *)text.bytes, text.length, DEPTH_MAX, &own, NULL) == 0;
    ret_reports[0] = (struct gs_region_report){.is_linked = true, .body = gs_contents_of(&own)};
    memcpy(ret_reports[0].region, reports->service->region, sizeof ret_reports[0].region);
    pthread_mutex_lock(&reports->lock);
    for (uint32_t i = 0; i < node.peer_count; i++) {
        const struct peer *peer = find_peer(reports, node.peers[i].region);
        struct gs_region_report *report = &ret_reports[i + 1];
        const bool is_fresh = strcmp(peer->report.region, node.peers[i].region) == 0 && peer->report_us >= refreshed_us;
        *report = is_fresh ? peer->report : (struct gs_region_report){0};
        memcpy(report->region, node.peers[i].region, sizeof report->region);
        report->is_linked = node.peers[i].linked;
        report->body = is_fresh ? gs_contents_of(&peer->body) : (struct gs_slice){0};
    }
    for (struct gs_region_report *report = ret_reports; report <= ret_reports + node.peer_count; report++) {
        if (report->body.length > 0) {
            report->body.bytes = gs_arena_copy(arena, report->body.bytes, report->body.length);
            report->setup = gs_map_get(report->body, "setup");
        }
    }
    pthread_mutex_unlock(&reports->lock);
    gs_buffer_close(&text);
    gs_buffer_close(&own);
    return is_whole ? node.peer_count + 1 : 0;
}
